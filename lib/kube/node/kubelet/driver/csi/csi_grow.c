/* Online expansion of volumes. The resizer marks the claim when the file system must be expanded:
 *
 *   claim: FileSystemResizePending --> size of the PersistentVolume --> secret
 *     --> NodeExpandVolume --> claim: its new size */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/volumes/claims.h"
#include "kube/node/kubelet/driver/csi/csi.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/quantity.h"

struct growth {
    struct pod *pod;
    struct arena arena;
    yyjson_alc alc;
    yyjson_mut_doc *doc; /* in the arena; owns the objects below */
    size_t next;         /* index into the pod's volumes */
    yyjson_mut_val *volume;
    yyjson_mut_val *claim;
    yyjson_mut_val *bound;
    struct csi_source source;
    struct csi_pairs secrets;
};

static void next_claim(struct growth *g);

static void growth_end(struct growth *g)
{
    struct pod *p = g->pod;

    kvs_assert(p->growing);
    p->growing = false;
    arena_fini(&g->arena);
    kvs_free(g);
    pod_release(p);
    pod_step(p); /* its removal may be waiting for this */
}

static void get(struct growth *g,
                struct kvs_view namespace,
                const char *kind,
                struct kvs_view name,
                api_answer_fn *answer)
{
    struct buf path;
    struct buf body;

    buf_init(&path);
    buf_init(&body);
    buf_append_str(&path, "/api/v1/");
    if (namespace.len > 0) {
        buf_printf(&path, "namespaces/%.*s/", (int)namespace.len, (const char *)namespace.data);
    }
    buf_printf(&path, "%s/%.*s", kind, (int)name.len, (const char *)name.data);
    api_send(g->pod->kubelet, "GET", NULL, &path, &body, answer, g);
}

/* NULL if the request failed. The next refresh retries. */
static yyjson_mut_val *take(struct growth *g, const struct kube_call *call)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_val *object = NULL;

    return kube_call_is_ok(call) && !g->pod->kubelet->stopping &&
                   kube_json_read_into(g->doc, call->json, &limits, &object, NULL) == 0
               ? object
               : NULL;
}

/* --- the claim's new size --------------------------------------------------------------------- */

static void claim_told(void *ctx, const struct kube_call *call)
{
    struct growth *g = ctx;

    if (!kube_call_is_ok(call) && !g->pod->kubelet->stopping) {
        log_warn(g->pod->kubelet->log, "cannot update the claim's size",
                 LOG_STR("claim", kube_meta_name(g->claim).data), LOG_U64("code", call->code));
    }
    next_claim(g);
}

static struct kvs_view size_of(struct growth *g)
{
    return kube_json_get_str(kube_json_get(g->source.spec, "capacity"), "storage");
}

static void expanded(void *ctx, const struct csi_result *result)
{
    struct growth *g = ctx;
    char text[600];
    struct buf path;
    struct buf body;

    if (result->status != RPC_OK) {
        (void)snprintf(
            text, sizeof text,
            "NodeExpandVolume failed for volume \"%.250s\" : rpc error: code = %s desc = "
            "%.250s",
            (const char *)g->source.name.data, rpc_status_name(result->status), result->text);
        if (!g->pod->kubelet->stopping) {
            pod_event(g->pod, KUBELET_WHOLE_POD, true, "VolumeResizeFailed", text);
        }
        next_claim(g);
        return;
    }
    (void)snprintf(text, sizeof text,
                   "MountVolume.NodeExpandVolume succeeded for volume \"%.250s\" ",
                   (const char *)g->source.name.data);
    pod_event(g->pod, KUBELET_WHOLE_POD, false, "FileSystemResizeSuccessful", text);
    buf_init(&path);
    buf_init(&body);
    buf_printf(&path, "/api/v1/namespaces/%s/persistentvolumeclaims/%s/status",
               g->pod->worker->namespace, (const char *)kube_meta_name(g->claim).data);
    buf_append_str(&body, "{\"status\":{\"capacity\":{\"storage\":");
    buf_append_json(&body, size_of(g));
    buf_append_str(&body, "},\"allocatedResourceStatuses\":{\"storage\":null},\"conditions\":["
                          "{\"$patch\":\"delete\",\"type\":\"FileSystemResizePending\"},"
                          "{\"$patch\":\"delete\",\"type\":\"Resizing\"}]}}");
    api_send(g->pod->kubelet, "PATCH", API_MERGE, &path, &body, claim_told, g);
}

/* --- the driver ------------------------------------------------------------------------------- */

static void expand(struct growth *g)
{
    struct kubelet *k = g->pod->kubelet;
    struct plugin *p = plugins_find(k, g->source.driver);
    Csi__CapacityRange range = {0};
    Csi__NodeExpandVolumeRequest request = {
        .volume_id = g->source.handle.data, .capacity_range = &range, CSI_MAP(secrets, g->secrets)};
    struct kube_quantity size;
    char folder[PATH_BYTES];
    char path[PATH_BYTES + 16];
    char stage[PATH_BYTES + 16];

    csi_pod_folder(k, g->pod->worker->uid, g->source.name, folder);
    (void)snprintf(path, sizeof path, "%s/mount", folder);
    if (p == NULL || (p->can & 1U << CSI_CAN_EXPAND) == 0 || !csi_is_ready(folder, "mount") ||
        kube_quantity_parse(size_of(g), &size, NULL) != 0 ||
        csi_read_capability(&g->source, p->can, -1, &g->arena, &request.volume_capability) != 0) {
        next_claim(g);
        return;
    }
    csi_stage_folder(k, g->source.driver, g->source.handle, folder);
    (void)snprintf(stage, sizeof stage, "%s/globalmount", folder);
    request.volume_path = path;
    request.staging_target_path = (p->can & 1U << CSI_CAN_STAGE) != 0 ? stage : NULL;
    range.required_bytes = kube_quantity_value(&size);
    csi_call(p->driver, CSI_EXPAND, &request, CSI_CALL_MS, expanded, g);
}

static void secret_known(void *ctx, const struct kube_call *call)
{
    struct growth *g = ctx;
    yyjson_mut_val *secret = take(g, call);

    if (secret == NULL || csi_read_secret(secret, &g->arena, &g->secrets) != 0) {
        next_claim(g);
    } else {
        expand(g);
    }
}

/* The volume is fetched again because the cached one has the old size. */
static void bound_known(void *ctx, const struct kube_call *call)
{
    struct growth *g = ctx;
    yyjson_mut_val *ref;

    g->bound = take(g, call);
    if (g->bound == NULL ||
        !csi_source_read(pod_object(g->pod), g->volume, g->bound, &g->arena, &g->source)) {
        next_claim(g);
        return;
    }
    g->secrets = (struct csi_pairs){0};
    ref = kube_json_get(g->source.source, "nodeExpandSecretRef");
    if (kube_json_is_set(ref)) {
        get(g, kube_json_get_str(ref, "namespace"), "secrets", kube_json_get_str(ref, "name"),
            secret_known);
    } else {
        expand(g);
    }
}

/* --- claims ----------------------------------------------------------------------------------- */

static bool is_pending(yyjson_mut_val *claim)
{
    yyjson_mut_val *status = kube_json_get(claim, "status");
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(status, "conditions"));
    yyjson_mut_val *condition;

    while ((condition = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (kube_json_is(condition, "type", "FileSystemResizePending") &&
            kube_json_is(condition, "status", "True")) {
            return true;
        }
    }
    return kube_json_is(kube_json_get(status, "allocatedResourceStatuses"), "storage",
                        "NodeResizePending");
}

static void claim_known(void *ctx, const struct kube_call *call)
{
    struct growth *g = ctx;

    g->claim = take(g, call);
    if (g->claim != NULL && is_pending(g->claim)) {
        get(g, view_make(NULL, 0), "persistentvolumes",
            kube_json_get_str(kube_json_get(g->claim, "spec"), "volumeName"), bound_known);
    } else {
        next_claim(g);
    }
}

static void next_claim(struct growth *g)
{
    yyjson_mut_val *volumes = kube_json_get(kube_json_get(pod_object(g->pod), "spec"), "volumes");
    struct kvs_view namespace = view_str(g->pod->worker->namespace);
    struct kvs_view name;

    while ((g->volume = yyjson_mut_arr_get(volumes, g->next)) != NULL &&
           !g->pod->kubelet->stopping) {
        g->next++;
        if (claims_is(g->volume) && claims_bound(g->pod, g->volume) != NULL &&
            kubelet_claim_name(pod_object(g->pod), g->volume, &g->arena, &name) == 0) {
            g->volume = kube_json_copy(g->doc, g->volume); /* the pod may change meanwhile */
            get(g, namespace, "persistentvolumeclaims", name, claim_known);
            return;
        }
    }
    growth_end(g);
}

static bool has_driven(struct pod *p)
{
    yyjson_mut_val *volumes = kube_json_get(kube_json_get(pod_object(p), "spec"), "volumes");
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(volumes);
    yyjson_mut_val *volume;

    while ((volume = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (claims_is(volume) && claims_bound(p, volume) != NULL) {
            return true;
        }
    }
    return false;
}

void csi_grow(struct pod *p)
{
    struct growth *g = !p->growing && has_driven(p) ? kvs_calloc(1, sizeof *g) : NULL;

    if (g == NULL) {
        return; /* retried at the next refresh */
    }
    arena_init(&g->arena, 0);
    g->alc = kube_json_arena(&g->arena);
    g->doc = kube_json_new(&g->alc);
    g->pod = p;
    if (g->doc == NULL) {
        arena_fini(&g->arena);
        kvs_free(g);
        return;
    }
    p->growing = true;
    pod_hold(p);
    next_claim(g);
}
