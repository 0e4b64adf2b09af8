/* Expansion of volumes. The resizer marks the claim when the file system must be expanded:
 *
 *   claim: FileSystemResizePending --> size of the PersistentVolume
 *     --> claim: NodeResizeInProgress --> secret --> wait for turn --> NodeExpandVolume
 *     --> claim: its new size */
#include <stdio.h>

#include "base/alloc.h"
#include "base/path.h"
#include "base/utf8.h"
#include "base/view.h"
#include "base/attr.h"
#include "kube/node/kubelet/driver/csi/csi.h"
#include "kube/node/kubelet/pod/claim.h"
#include "kube/object/json/fields.h"
#include "kube/object/json/lists.h"
#include "kube/object/text/quantity.h"

struct growth {
    struct pod *pod;
    csi_mounted_fn *done;
    void *ctx;
    struct arena arena;
    yyjson_alc alc;
    yyjson_mut_doc *doc; /* in the arena; owns the fetched objects */
    yyjson_mut_val *volume;
    struct kvs_view claim; /* its name */
    struct corev1_persistent_volume_claim object;
    const char *failure; /* that keeps a new pod waiting; may be NULL */
    struct csi_source source;
    struct csi_pairs secrets;
    struct csi_turn turn;
};

static void growth_end(struct growth *g, const char *why)
{
    csi_turn_end(g->pod->kubelet, &g->turn);
    g->done(g->ctx, why);
    arena_fini(&g->arena);
    kvs_free(g);
}

enum { TEXT_BYTES = 900, CONFLICT = 409 };

static void
tell_failure(struct growth *g, const char *reason, const char *why, char text[TEXT_BYTES])
{
    struct kvs_view name = g->source.name.len > 0 ? g->source.name : g->claim;

    (void)snprintf(text, TEXT_BYTES,
                   "MountVolume.NodeExpandVolume failed for volume \"%.*s\" : %.500s",
                   PRINT_VIEW(name), why);
    if (!g->pod->kubelet->stopping) {
        pod_event(g->pod, KUBELET_WHOLE_POD, true, reason, text);
    }
}

static void growth_fail(struct growth *g, const char *why)
{
    char text[TEXT_BYTES];

    tell_failure(g, "VolumeResizeFailed", why, text);
    growth_end(g, text);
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

/* NULL if the request failed; `g` has then been freed. */
static yyjson_mut_val *take(struct growth *g, const struct kube_call *call, const char *failure)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_val *object = NULL;

    if (!kube_call_is_ok(call) || g->pod->kubelet->stopping ||
        kube_json_read_into(g->doc, call->json, &limits, &object, NULL) != 0) {
        growth_fail(g, failure);
        return NULL;
    }
    return object;
}

/* --- the claim's status ----------------------------------------------------------------------- */

/* The pod does not depend on it. After a failure the claim still asks, so a refresh retries. */
static void claim_told(void *ctx, const struct kube_call *call)
{
    struct growth *g = ctx;

    (void)call;
    growth_end(g, g->failure);
}

static void tell_claim(struct growth *g, struct buf *body, api_answer_fn *answer)
{
    struct buf path;

    buf_init(&path);
    buf_printf(&path, "/api/v1/namespaces/%s/persistentvolumeclaims/%.*s/status",
               g->pod->worker->namespace, PRINT_VIEW(g->claim));
    api_send(g->pod->kubelet, "PATCH", API_MERGE, &path, body, answer, g);
}

static struct kvs_view size_of(struct growth *g)
{
    return kube_json_get_str(kube_json_get(g->source.spec, "capacity"), "storage");
}

/* After a repeated failure, the user may ask for another size. The resizer takes that up only once
 * the present one is marked as infeasible. */
static bool is_infeasible(struct growth *g, enum rpc_status status)
{
    yyjson_mut_val *requests = FIELD(g->object, spec, resources, requests).json;
    struct kube_quantity wanted;
    struct kube_quantity size;

    if (status == RPC_INVALID_ARGUMENT || status == RPC_OUT_OF_RANGE || status == RPC_NOT_FOUND) {
        return true;
    }
    return kube_json_list_find(FIELD(g->object, status, conditions).json, "type",
                               view_str("NodeResizeError")) != NULL &&
           kube_quantity_parse(kube_json_get_str(requests, "storage"), &wanted, NULL) == 0 &&
           kube_quantity_parse(size_of(g), &size, NULL) == 0 &&
           kube_quantity_value(&wanted) != kube_quantity_value(&size);
}

/* As in Kubernetes, the pod gets the old size if the driver cannot expand a volume that is in use,
 * or rejects the request for good. */
static void expansion_failed(struct growth *g, const struct csi_result *result)
{
    char why[500];
    char text[TEXT_BYTES];
    struct buf body;

    (void)snprintf(why, sizeof why, "rpc error: code = %s desc = %.400s",
                   rpc_status_name(result->status), result->text);
    tell_failure(g, "VolumeResizeFailed", why, text);
    if (!csi_is_final(result->status)) {
        growth_end(g, text);
        return;
    }
    buf_init(&body);
    buf_append_str(&body, "{\"status\":{");
    if (is_infeasible(g, result->status)) {
        buf_append_str(&body,
                       "\"allocatedResourceStatuses\":{\"storage\":\"NodeResizeInfeasible\"},");
    } else if (result->status != RPC_FAILED_PRECONDITION) {
        g->failure = arena_printf(&g->arena, "%s", text).data;
    }
    buf_append_str(
        &body, "\"conditions\":[{\"type\":\"NodeResizeError\",\"status\":\"True\",\"message\":");
    utf8_append_json(&body, view_str(why));
    buf_append_str(&body, "}]}}");
    tell_claim(g, &body, claim_told);
}

static void expanded(void *ctx, const struct csi_result *result)
{
    struct growth *g = ctx;
    char text[600];
    struct buf body;

    csi_turn_end(g->pod->kubelet, &g->turn);
    if (result->status != RPC_OK) {
        expansion_failed(g, result);
        return;
    }
    (void)snprintf(text, sizeof text,
                   "MountVolume.NodeExpandVolume succeeded for volume \"%.250s\" ",
                   (const char *)g->source.name.data);
    pod_event(g->pod, KUBELET_WHOLE_POD, false, "FileSystemResizeSuccessful", text);
    buf_init(&body);
    buf_append_str(&body, "{\"status\":{\"capacity\":{\"storage\":");
    buf_append_json(&body, size_of(g));
    buf_append_str(&body, "},\"allocatedResourceStatuses\":{\"storage\":null},\"conditions\":["
                          "{\"$patch\":\"delete\",\"type\":\"FileSystemResizePending\"},"
                          "{\"$patch\":\"delete\",\"type\":\"NodeResizeError\"},"
                          "{\"$patch\":\"delete\",\"type\":\"ControllerResizeError\"},"
                          "{\"$patch\":\"delete\",\"type\":\"Resizing\"}]}}");
    tell_claim(g, &body, claim_told);
}

/* --- the driver ------------------------------------------------------------------------------- */

static void expand(struct csi_turn *t)
{
    struct growth *g = container_of(t, struct growth, turn);
    struct kubelet *k = g->pod->kubelet;
    struct plugin *p = plugins_find(k, g->source.driver);
    Csi__CapacityRange range = {0};
    Csi__NodeExpandVolumeRequest request = {
        .volume_id = g->source.handle.data, .capacity_range = &range, CSI_MAP(secrets, g->secrets)};
    struct kube_quantity size;
    char folder[PATH_BYTES];
    char path[PATH_BYTES + 16];
    char stage[PATH_BYTES + 16];

    if (g->pod->worker->deleting || g->pod->worker->over) {
        growth_end(g, NULL); /* the volume may have been unpublished */
        return;
    }
    if (p == NULL || kube_quantity_parse(size_of(g), &size, NULL) != 0) {
        growth_fail(g, p == NULL ? "its driver is not registered" : "cannot read the volume");
        return;
    }
    csi_read_capability(&g->source, p->can, -1, &g->arena, &request.volume_capability);
    csi_pod_folder(k, g->pod->worker->uid, g->source.name, folder);
    (void)path_format(path, sizeof path, "%s/mount", folder);
    csi_stage_folder(k, g->source.driver, g->source.handle, folder);
    (void)path_format(stage, sizeof stage, "%s/globalmount", folder);
    request.volume_path = path;
    request.staging_target_path = (p->can & 1U << CSI_CAN_STAGE) != 0 ? stage : NULL;
    range.required_bytes = kube_quantity_value(&size);
    csi_call(p->driver, CSI_EXPAND, &request, CSI_CALL_MS, expanded, g);
}

static void expand_in_turn(struct growth *g)
{
    g->turn.driver = g->source.driver;
    g->turn.handle = g->source.handle;
    g->turn.go = expand;
    if (csi_turn_take(g->pod->kubelet, &g->turn)) {
        expand(&g->turn);
    }
}

static void secret_known(void *ctx, const struct kube_call *call)
{
    struct growth *g = ctx;
    yyjson_mut_val *secret = take(g, call, "cannot fetch the secret of nodeExpandSecretRef");

    if (secret == NULL) {
        return;
    }
    if (csi_read_secret(secret, &g->arena, &g->secrets) != 0) {
        growth_fail(g, "cannot decode the secret's data");
    } else {
        expand_in_turn(g);
    }
}

static void fetch_secret(struct growth *g)
{
    yyjson_mut_val *ref = kube_json_get(g->source.source, "nodeExpandSecretRef");

    if (kube_json_is_set(ref)) {
        get(g, kube_json_get_str(ref, "namespace"), "secrets", kube_json_get_str(ref, "name"),
            secret_known);
    } else {
        expand_in_turn(g);
    }
}

/* api_send reports other failures. They do not keep the pod waiting. */
static void progress_marked(void *ctx, const struct kube_call *call)
{
    struct growth *g = ctx;

    if (g->pod->kubelet->stopping || (call->status == 0 && call->code == CONFLICT)) {
        growth_end(g, "MountVolume.NodeExpandVolume found the claim changed, and will try again");
    } else {
        fetch_secret(g);
    }
}

/* The resizer leaves a claim with this mark alone. */
static void mark_progress(struct growth *g)
{
    struct buf body;

    buf_init(&body);
    buf_append_str(&body, "{\"metadata\":{\"resourceVersion\":");
    buf_append_json(&body, kube_json_str(FIELD(g->object, metadata, resourceVersion).json));
    buf_append_str(
        &body,
        "},\"status\":{\"allocatedResourceStatuses\":{\"storage\":\"NodeResizeInProgress\"}}}");
    tell_claim(g, &body, progress_marked);
}

/* The volume is fetched again because the cached one has the old size. */
static void bound_known(void *ctx, const struct kube_call *call)
{
    struct growth *g = ctx;
    yyjson_mut_val *bound = take(g, call, "cannot fetch the PersistentVolume");
    char text[TEXT_BYTES];

    if (bound == NULL) {
        return;
    }
    if (!csi_source_read(pod_object(g->pod), g->volume, bound, &g->arena, &g->source)) {
        growth_fail(g, "cannot read the volume");
        return;
    }
    if (g->source.readonly) {
        tell_failure(g, "FileSystemResizeFailed", "requested read-only file system", text);
        growth_end(g, NULL);
    } else if (kube_json_is(FIELD(g->object, status, allocatedResourceStatuses).json, "storage",
                            "NodeResizePending")) {
        mark_progress(g);
    } else {
        fetch_secret(g);
    }
}

/* --- claims ----------------------------------------------------------------------------------- */

/* Older resizers set only the condition. */
static bool is_pending(yyjson_mut_val *claim)
{
    yyjson_mut_val *status = kube_json_get(claim, "status");
    struct kvs_view stage =
        kube_json_get_str(kube_json_get(status, "allocatedResourceStatuses"), "storage");
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(status, "conditions"));
    yyjson_mut_val *condition;

    while (stage.len == 0 && (condition = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (kube_json_is(condition, "type", "FileSystemResizePending") &&
            kube_json_is(condition, "status", "True")) {
            return true;
        }
    }
    return view_equal_str(stage, "NodeResizePending") ||
           view_equal_str(stage, "NodeResizeInProgress");
}

static void claim_known(void *ctx, const struct kube_call *call)
{
    struct growth *g = ctx;
    yyjson_mut_val *claim;

    if (!kube_call_is_ok(call)) { /* no resize is known, so none has failed */
        growth_end(g, "MountVolume.NodeExpandVolume cannot fetch the claim");
        return;
    }
    claim = take(g, call, "cannot read the claim");
    if (claim != NULL && is_pending(claim)) {
        g->object.json = claim;
        get(g, view_make(NULL, 0), "persistentvolumes",
            kube_json_get_str(kube_json_get(claim, "spec"), "volumeName"), bound_known);
    } else if (claim != NULL) {
        growth_end(g, NULL);
    }
}

void csi_grow(struct pod *p, yyjson_mut_val *volume, csi_mounted_fn *done, void *ctx)
{
    struct growth *g = kvs_calloc(1, sizeof *g);

    *g = (struct growth){.pod = p, .volume = volume, .done = done, .ctx = ctx};
    list_init(&g->turn.node);
    g->alc = kube_json_arena(&g->arena);
    g->doc = kube_json_new(&g->alc);
    g->claim = kubelet_claim_name(pod_object(p), volume, &g->arena);
    get(g, view_str(p->worker->namespace), "persistentvolumeclaims", g->claim, claim_known);
}
