/* Load balancers of services:
 *
 *   type LoadBalancer --> finalizer --> ensure --> status.loadBalancer --nodes change--> update
 *   deleted, or of another type --> get --> delete --> finalizer removed
 *
 * A service is ensured again when the fields sent to the provider change. Readiness and
 * externalTrafficPolicy are left to the load balancer's health checks, which use the service's
 * healthCheckNodePort. Services with a loadBalancerClass belong to other controllers.
 *
 * Keys are services ("namespace/name") and nodes. */
#include <string.h>

#include "base/alloc.h"
#include "base/backoff.h"
#include "base/must.h"
#include "kube/control/cloud/ask.h"
#include "kube/control/cloud/objects.h"
#include "kube/control/cloud/targets.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/text_id.h"
#include "kube/object/json/lists.h"
#include "kube/object/meta/object_meta.h"

#define GET    "loadBalancers.get"
#define ENSURE "loadBalancers.ensure"
#define UPDATE "loadBalancers.update"
#define DELETE "loadBalancers.delete"

#define FINALIZER "service.kubernetes.io/load-balancer-cleanup"

/* What was last sent to the provider for a service. A new leader starts without it and resends. */
struct told {
    uint64_t service;          /* hash of the service in the last ensure request */
    uint64_t nodes;            /* hash of the nodes */
    char *ingress;             /* the response, as JSON; NULL: no ensure has succeeded yet */
    struct kube_item *ensured; /* the service at the last ensure request; may be NULL */
    unsigned failures;
};

struct services {
    struct map told; /* by key hash */
    struct cloud_targets targets;
};

/* The service being synced. */
struct balanced {
    struct control_sync *s;
    struct services *all;
    struct kvs_view key;
    yyjson_mut_val *object;
    struct told *told;
};

static void told_free(struct told *told)
{
    if (told != NULL) {
        kube_item_unref(told->ensured);
        kvs_free(told->ingress);
        kvs_free(told);
    }
}

static void services_fini(void *state)
{
    struct services *all = state;
    struct told *told;
    size_t at = 0;

    while ((told = map_next(&all->told, &at)) != NULL) {
        told_free(told);
    }
    map_fini(&all->told);
    cloud_targets_fini(&all->targets);
}

/* Finds or creates `v->told`. */
static void remember(struct balanced *v)
{
    v->told = map_get(&v->all->told, text_id(v->key));
    if (v->told == NULL) {
        v->told = kvs_calloc(1, sizeof *v->told);
        must(map_put(&v->all->told, text_id(v->key), v->told));
    }
}

/* --- requests --------------------------------------------------------------------------------- */

static yyjson_mut_val *arguments(struct balanced *v)
{
    struct kube_edit *e = &v->s->edit;
    yyjson_mut_val *all = edit_new(e);

    edit_text(e, all, "clusterName", view_str(cloud_config(v->s)->cluster_name));
    edit_put(e, all, "service", cloud_show_service(v->s, v->object));
    return all;
}

static void ask_with_nodes(struct balanced *v, const char *method)
{
    yyjson_mut_val *all = arguments(v);
    yyjson_mut_val *nodes = cloud_targets_show(v->s);

    edit_put(&v->s->edit, all, "nodes", nodes);
    if (yyjson_mut_arr_size(nodes) == 0) {
        control_event(v->s, v->object, "Warning", "UnAvailableLoadBalancer",
                      "There are no available nodes for LoadBalancer");
    }
    control_consult(v->s, method, all);
    v->told->nodes = v->all->targets.sum;
}

/* Records that `what` failed, and retries with exponential backoff. */
static void
fail(struct balanced *v, const char *reason, const char *what, const struct cloud_answer *refusal)
{
    control_event(v->s, v->object, "Warning", reason, "%s: %.*s", what, PRINT_VIEW(refusal->why));
    control_again(v->s, backoff_after(v->told->failures++, CLOUD_RETRY_MS, CLOUD_RETRY_MAX_MS));
}

/* --- writing ---------------------------------------------------------------------------------- */

/* The resourceVersion is a precondition, because the patch replaces the whole list of
 * finalizers. */
static yyjson_mut_val *patch_finalizers(struct balanced *v, bool has_ours)
{
    struct kube_edit *e = &v->s->edit;
    yyjson_mut_val *patch = edit_new(e);
    yyjson_mut_val *metadata = edit_object(e, patch, "metadata");
    yyjson_mut_val *list = edit_list(e, metadata, "finalizers");

    edit_text(e, metadata, "resourceVersion", kube_meta_resource_version(v->object));
    JSON_EACH(finalizer, kube_json_get(kube_meta_get(v->object), "finalizers")) {
        if (!view_equal_str(kube_json_str(finalizer), FINALIZER)) {
            edit_push(e, list, kube_json_copy(e->doc, finalizer));
        }
    }
    if (has_ours) {
        edit_push(e, list, yyjson_mut_str(e->doc, FINALIZER));
    }
    return patch;
}

static struct control_effect *write_patch(struct balanced *v, yyjson_mut_val *patch)
{
    return control_patch(v->s, "services", "status", kube_meta_namespace(v->object),
                         kube_meta_name(v->object), patch);
}

static yyjson_mut_val *ingress_of(yyjson_mut_val *object)
{
    return kube_json_get(kube_json_get(kube_json_get(object, "status"), "loadBalancer"), "ingress");
}

/* Compares only ip and hostname: the API server adds other fields. */
static bool is_same_ingress(yyjson_mut_val *a, yyjson_mut_val *b)
{
    if (yyjson_mut_arr_size(a) != yyjson_mut_arr_size(b)) {
        return false;
    }
    JSON_EACH(one, a) {
        yyjson_mut_val *other = yyjson_mut_arr_get(b, JSON_INDEX(one));

        if (!view_equal(kube_json_get_str(one, "ip"), kube_json_get_str(other, "ip")) ||
            !view_equal(kube_json_get_str(one, "hostname"), kube_json_get_str(other, "hostname"))) {
            return false;
        }
    }
    return true;
}

/* Updates the status to match the provider's response. */
static void settle_status(struct balanced *v)
{
    struct kube_edit *e = &v->s->edit;
    yyjson_mut_val *ingress = edit_json(e, view_str(v->told->ingress));
    yyjson_mut_val *patch;

    if (!is_same_ingress(ingress, ingress_of(v->object))) {
        patch = edit_new(e);
        edit_put(e, edit_object(e, edit_object(e, patch, "status"), "loadBalancer"), "ingress",
                 ingress);
        (void)write_patch(v, patch);
    }
}

/* --- a service that wants a load balancer ----------------------------------------------------- */

static void hear_ensured(struct balanced *v, const struct cloud_answer *answer)
{
    yyjson_mut_val *ingress = kube_json_get(answer->result, "ingress");
    BUF(text);

    if (!answer->is_ok) {
        v->told->service = 0;
        fail(v, "SyncLoadBalancerFailed",
             "Error syncing load balancer: failed to ensure load balancer", answer);
        return;
    }
    if (yyjson_mut_arr_size(ingress) == 0) {
        buf_append_str(&text, "null");
    } else if (kube_json_write(&text, ingress) != 0) {
        text.failed = true;
    }
    kvs_free(v->told->ingress);
    v->told->ingress = text.failed ? NULL : kvs_strndup((const char *)text.data, text.len);
    if (v->told->ingress == NULL) {
        v->s->edit.failed = true;
        return;
    }
    v->told->failures = 0;
    control_event(v->s, v->object, "Normal", "EnsuredLoadBalancer", "Ensured load balancer");
    settle_status(v);
    control_again(v->s, 0); /* the service may have changed since the request */
}

/* After a failed update, the load balancer is ensured again to repair it. */
static void hear_updated(struct balanced *v, const struct cloud_answer *answer)
{
    if (answer->is_ok) {
        v->told->failures = 0;
        control_event(v->s, v->object, "Normal", "UpdatedLoadBalancer",
                      "Updated load balancer with new hosts");
        control_again(v->s, 0); /* likewise */
        return;
    }
    v->told->service = 0;
    if (answer->is_unsupported) {
        control_again(v->s, 0);
    } else {
        fail(v, "UpdateLoadBalancerFailed", "Error updating load balancer with new hosts", answer);
    }
}

static uint64_t sum_of(struct balanced *v)
{
    BUF(text);

    if (kube_json_write(&text, cloud_show_service(v->s, v->object)) != 0) {
        v->s->edit.failed = true;
    }
    return text_id(buf_view(&text));
}

static void serve(struct balanced *v, bool has_finalizer)
{
    struct cloud_answer answer;
    uint64_t sum;

    if (!has_finalizer) {
        (void)write_patch(v, patch_finalizers(v, true)); /* the update triggers another sync */
        return;
    }
    remember(v);
    if (cloud_answered(v->s, ENSURE, &answer)) {
        hear_ensured(v, &answer);
        return;
    }
    if (cloud_answered(v->s, UPDATE, &answer)) {
        hear_updated(v, &answer);
        return;
    }
    sum = sum_of(v);
    if (v->s->edit.failed) {
        return;
    }
    if (v->told->service != sum || v->told->ingress == NULL) {
        control_event(v->s, v->object, "Normal", "EnsuringLoadBalancer", "Ensuring load balancer");
        ask_with_nodes(v, ENSURE);
        v->told->service = sum;
        kube_item_unref(v->told->ensured);
        v->told->ensured =
            kube_item_ref(kube_cache_get(control_cache(v->s->control, "services"), v->key));
    } else if (v->told->nodes != v->all->targets.sum) {
        ask_with_nodes(v, UPDATE);
    } else {
        settle_status(v);
    }
}

/* --- a service that needs no load balancer ---------------------------------------------------- */

static void forget(struct balanced *v)
{
    told_free(map_remove(&v->all->told, text_id(v->key)));
}

static void clean_up(struct balanced *v)
{
    struct cloud_answer there;
    struct cloud_answer gone;
    struct control_effect *patched;
    yyjson_mut_val *patch;

    remember(v);
    if (!cloud_answered(v->s, GET, &there)) {
        control_consult(v->s, GET, arguments(v));
        return;
    }
    if (!there.is_ok && !there.is_unsupported) {
        fail(v, "SyncLoadBalancerFailed",
             "Error syncing load balancer: failed to check if load balancer exists before cleanup",
             &there);
        return;
    }
    if (there.is_unsupported || kube_json_get_bool(there.result, "exists")) {
        if (!cloud_answered(v->s, DELETE, &gone)) {
            control_event(v->s, v->object, "Normal", "DeletingLoadBalancer",
                          "Deleting load balancer");
            control_consult(v->s, DELETE, arguments(v));
            return;
        }
        if (!gone.is_ok && !gone.is_unsupported) {
            fail(v, "SyncLoadBalancerFailed",
                 "Error syncing load balancer: failed to delete load balancer", &gone);
            return;
        }
    }
    patch = patch_finalizers(v, false);
    if (ingress_of(v->object) != NULL) {
        edit_put(&v->s->edit, edit_object(&v->s->edit, patch, "status"), "loadBalancer",
                 yyjson_mut_null(v->s->edit.doc));
    }
    patched = write_patch(v, patch);
    control_event_done(v->s, patched, v->object, "DeletedLoadBalancer", "Deleted load balancer");
    forget(v);
}

/* --- syncs ------------------------------------------------------------------------------------ */

static bool has_finalizer(yyjson_mut_val *object)
{
    return kube_json_list_has(kube_json_get(kube_meta_get(object), "finalizers"),
                              view_str(FINALIZER));
}

/* Deletes the load balancer of a service that has gone because somebody removed the finalizer.
 * False if there is none. */
static bool clean_up_vanished(const struct balanced *now)
{
    struct balanced v = *now;
    struct cloud_answer gone;

    v.told = map_get(&v.all->told, text_id(v.key));
    if (v.told == NULL || v.told->ensured == NULL ||
        view_equal(v.told->ensured->uid, kube_meta_uid(v.object))) {
        return false;
    }
    v.object = control_read(v.s, v.told->ensured);
    if (!cloud_answered(v.s, DELETE, &gone)) {
        control_consult(v.s, DELETE, arguments(&v));
    } else if (!gone.is_ok && !gone.is_unsupported) {
        fail(&v, "DeleteLoadBalancerFailed", "Error deleting load balancer", &gone);
    } else {
        forget(&v);
        control_again(v.s, 0); /* for a new service of this name, without the old one's answers */
    }
    return true;
}

static void sync_service(struct balanced *v)
{
    struct kvs_view namespace;
    struct kvs_view name;
    yyjson_mut_val *spec;
    bool is_ours;
    bool is_finalized;

    control_split_key(v->key, &namespace, &name);
    v->object = control_get(v->s, "services", namespace, name);
    if (v->s->edit.failed || clean_up_vanished(v)) {
        return;
    }
    spec = kube_json_get(v->object, "spec");
    is_ours = kube_json_get_str(spec, "loadBalancerClass").len == 0;
    is_finalized = is_ours && has_finalizer(v->object);
    if (is_ours && kube_json_is(spec, "type", "LoadBalancer") &&
        !kube_meta_is_deleting(v->object)) {
        serve(v, is_finalized);
    } else if (is_finalized) {
        clean_up(v);
    } else {
        forget(v);
    }
}

static void queue_all(struct control_sync *s)
{
    const struct control_filter balanced = {.field = "spec.type",
                                            .value = VIEW_LITERAL("LoadBalancer")};
    struct kube_item **items;
    size_t n = control_find(s, "services", &balanced, &items);

    for (size_t i = 0; i < n; i++) {
        control_queue(s, sync_print(s, "%.*s/%.*s", PRINT_VIEW(items[i]->namespace),
                                    PRINT_VIEW(items[i]->name)));
    }
}

static void service_sync(struct control_sync *s, struct kvs_view key)
{
    struct services *all = s->state;
    struct balanced v = {.s = s, .all = all, .key = key};

    if (!all->targets.is_ready) {
        cloud_targets_begin(s, &all->targets);
    }
    if (s->edit.failed) {
        return;
    }
    if (memchr(key.data, '/', key.len) != NULL) {
        sync_service(&v);
    } else if (cloud_targets_note(s, &all->targets, key)) {
        queue_all(s);
    }
}

static const struct control_watch service_watches[] = {
    {"services", control_map_self},
    {"nodes", control_map_self},
    {NULL, NULL},
};

const struct controller cloud_controller_service = {
    .name = "service-controller",
    .watches = service_watches,
    .sync = service_sync,
    .state_size = sizeof(struct services),
    .state_fini = services_fini,
};
