/* Pods leave a node that has a NoExecute taint: at once, or when the time is over that they
 * tolerate it for, or never. The time begins when the taint was added or, if that is not said, when
 * it was first seen; it goes on when one taint takes the place of another.
 *
 * Keys are nodes. Of nodes without such a taint nothing is read. */
#include "base/alloc.h"
#include "base/map.h"
#include "base/rcbuf.h"
#include "base/saturate.h"
#include "base/view.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/nodes/taints.h"
#include "kube/control/controllers/text_id.h"
#include "kube/object/meta/object_meta.h"

/* A pod that is to go later. */
struct eviction {
    uint64_t pod; /* hash of its uid */
    int64_t since_s;
};

struct evictions {
    size_t count;
    struct eviction items[];
};

struct eviction_state {
    struct map by_node; /* name's hash -> struct evictions */
};

static void eviction_fini(void *state)
{
    struct eviction_state *e = state;
    struct evictions *evictions;
    size_t at = 0;

    while ((evictions = map_next(&e->by_node, &at)) != NULL) {
        kvs_free(evictions);
    }
    map_fini(&e->by_node);
}

static const struct eviction *eviction_find(const struct evictions *evictions, uint64_t pod)
{
    for (size_t i = 0; evictions != NULL && i < evictions->count; i++) {
        if (evictions->items[i].pod == pod) {
            return &evictions->items[i];
        }
    }
    return NULL;
}

/* --- one pod ---------------------------------------------------------------------------------- */

/* What the taints mean for a pod: 0 or more seconds, or -1: it may stay. */
static int64_t pod_may_stay_s(yyjson_mut_val *pod, yyjson_mut_val *taints)
{
    yyjson_mut_val *tolerations = kube_json_get(kube_json_get(pod, "spec"), "tolerations");
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(taints);
    yyjson_mut_val *taint;
    int64_t least = -1;

    while ((taint = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        int64_t seconds;

        if (!kube_json_is(taint, "effect", "NoExecute")) {
            continue;
        }
        seconds = tolerations_seconds(tolerations, taint);
        if (seconds >= 0 && (least < 0 || seconds < least)) {
            least = seconds;
        }
    }
    return least;
}

/* The latest of the taints that limit its stay, but not before there was the pod. */
static int64_t pod_since_s(struct control_sync *s, yyjson_mut_val *pod, yyjson_mut_val *taints)
{
    yyjson_mut_val *tolerations = kube_json_get(kube_json_get(pod, "spec"), "tolerations");
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(taints);
    int64_t since_s = kube_json_get_time(kube_meta_get(pod), "creationTimestamp");
    yyjson_mut_val *taint;

    while ((taint = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        int64_t added_s = kube_json_get_time(taint, "timeAdded");

        if (!kube_json_is(taint, "effect", "NoExecute") ||
            tolerations_seconds(tolerations, taint) < 0) {
            continue;
        }
        added_s = added_s == 0 ? sync_now_s(s) : added_s;
        since_s = added_s > since_s ? added_s : since_s;
    }
    return since_s;
}

static void taint_say(struct control_sync *s, yyjson_mut_val *pod, const char *what)
{
    struct kvs_view namespace = kube_meta_namespace(pod);
    struct kvs_view name = kube_meta_name(pod);

    control_event(s, pod, "Normal", "TaintManagerEviction", "%s Pod %.*s/%.*s", what,
                  (int)namespace.len, (const char *)namespace.data, (int)name.len,
                  (const char *)name.data);
}

static struct control_effect *pod_mark(struct control_sync *s, yyjson_mut_val *pod)
{
    yyjson_mut_val *condition = condition_find(kube_json_get(pod, "status"), "DisruptionTarget");

    if (condition == NULL) {
        condition = edit_new(&s->edit);
        edit_text(&s->edit, condition, "type", VIEW_LITERAL("DisruptionTarget"));
        edit_append(&s->edit, edit_object(&s->edit, pod, "status"), "conditions", condition);
    }
    if (!kube_json_is(condition, "status", "True")) {
        edit_text(&s->edit, condition, "status", VIEW_LITERAL("True"));
        edit_time(&s->edit, condition, "lastTransitionTime", sync_now_s(s));
    }
    edit_text(&s->edit, condition, "reason", VIEW_LITERAL("DeletionByTaintManager"));
    edit_text(&s->edit, condition, "message",
              VIEW_LITERAL("Taint manager: deleting due to NoExecute taint"));
    edit_count(&s->edit, condition, "observedGeneration", kube_meta_generation(pod));
    return control_update(s, "pods", "status", pod);
}

static void pod_evict(struct control_sync *s, yyjson_mut_val *pod)
{
    struct control_effect *marked = pod_mark(s, pod);
    struct control_effect *e = control_delete(s, "pods", kube_meta_namespace(pod),
                                              kube_meta_name(pod), kube_meta_uid(pod), -1, NULL);

    (void)control_after(s, e, marked);
}

/* --- a node ----------------------------------------------------------------------------------- */

/* Looks at one pod: it is evicted, or added to `later`, or stays. */
static void node_judge_pod(struct control_sync *s,
                           const struct kube_item *item,
                           yyjson_mut_val *taints,
                           const struct evictions *before,
                           struct evictions *later)
{
    yyjson_mut_val *pod = control_read(s, item);
    int64_t stay_s = pod_may_stay_s(pod, taints);
    uint64_t id = text_id(item->uid);
    const struct eviction *known = eviction_find(before, id);
    int64_t since_s;

    if (stay_s < 0) {
        if (known != NULL) {
            taint_say(s, pod, "Cancelling deletion of");
        }
        return;
    }
    since_s = known != NULL ? known->since_s : pod_since_s(s, pod, taints);
    if (stay_s == 0 || saturate_add(since_s, stay_s) <= sync_now_s(s)) {
        taint_say(s, pod, "Marking for deletion");
        pod_evict(s, pod);
        return;
    }
    sync_again_at(s, saturate_add(since_s, stay_s));
    later->items[later->count++] = (struct eviction){id, since_s};
}

static void eviction_keep(struct control_sync *s, uint64_t node, struct evictions *evictions)
{
    struct eviction_state *state = s->state;
    struct evictions *before = map_remove(&state->by_node, node);

    kvs_free(before);
    if (evictions == NULL || evictions->count == 0) {
        kvs_free(evictions);
    } else if (map_put(&state->by_node, node, evictions) != 0) {
        kvs_free(evictions);
        s->edit.failed = true;
    }
}

static bool item_evicts(const struct kube_item *node)
{
    struct kvs_view json = kube_item_json(node);

    return memmem(json.data, json.len, "\"NoExecute\"", 11) != NULL;
}

static void eviction_sync(struct control_sync *s, struct kvs_view name)
{
    const struct control_filter on_node = {.field = "spec.nodeName", .value = name};
    const struct kube_item *node = control_item(s->control, "nodes", view_make("", 0), name);
    struct eviction_state *state = s->state;
    uint64_t id = text_id(name);
    const struct evictions *before = map_get(&state->by_node, id);
    struct evictions *later;
    struct kube_item **pods;
    yyjson_mut_val *taints;
    size_t n;

    if (before == NULL && (node == NULL || !item_evicts(node))) {
        return;
    }
    taints = kube_json_get(kube_json_get(control_read(s, node), "spec"), "taints");
    n = control_find(s, "pods", &on_node, &pods);
    later = kvs_malloc(sizeof *later + n * sizeof later->items[0]);
    if (later == NULL || s->edit.failed) {
        kvs_free(later);
        s->edit.failed = true;
        return;
    }
    later->count = 0;
    for (size_t i = 0; i < n; i++) {
        if (!pods[i]->is_deleting) {
            node_judge_pod(s, pods[i], taints, before, later);
        }
    }
    eviction_keep(s, id, later);
}

/* A pod that has come to a node, or tolerates something else now. */
static void
eviction_map_pod(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    const struct kube_item *node;
    struct kvs_view name;

    (void)old;
    if (now == NULL || now->is_deleting ||
        !kube_item_field(now, VIEW_LITERAL("spec.nodeName"), &name) || name.len == 0) {
        return;
    }
    node = control_item(control_map_control(m), "nodes", view_make("", 0), name);
    if (node != NULL && item_evicts(node)) {
        control_map_key(m, name);
    }
}

static const struct control_watch eviction_watches[] = {
    {"nodes", control_map_self},
    {"pods", eviction_map_pod},
    {NULL, NULL},
};

const struct controller controller_taint_eviction = {
    .name = "taint-eviction-controller",
    .watches = eviction_watches,
    .sync = eviction_sync,
    .may_overlap = true,
    .state_size = sizeof(struct eviction_state),
    .state_fini = eviction_fini,
};
