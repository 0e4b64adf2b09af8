/* Pods that nobody else will ever remove: those of nodes that have gone, those that were deleted
 * before they had a node, and the oldest of those that have ended, when there are too many.
 *
 * A node counts as gone when it has been missing for a while: it may be registering anew. */
#include <stdlib.h>

#include "base/map.h"
#include "base/rcbuf.h"
#include "base/view.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/text_id.h"
#include "kube/object/meta/object_meta.h"

enum { PERIOD_MS = 20000, QUARANTINE_MS = 40000 };

struct pod_gc {
    struct map missing; /* node's name -> since when, in milliseconds */
};

static void pod_gc_fini(void *state)
{
    map_fini(&((struct pod_gc *)state)->missing);
}

/* --- removing --------------------------------------------------------------------------------- */

static void pod_mark(struct control_sync *s, yyjson_mut_val *pod, const char *why)
{
    yyjson_mut_val *status = edit_object(&s->edit, pod, "status");

    if (!kube_json_is(status, "phase", "Succeeded") && !kube_json_is(status, "phase", "Failed")) {
        edit_text(&s->edit, status, "phase", VIEW_LITERAL("Failed"));
        edit_count(&s->edit, status, "observedGeneration", kube_meta_generation(pod));
    }
    if (why != NULL) {
        condition_set(s, status,
                      &(struct condition){.type = "DisruptionTarget",
                                          .status = "True",
                                          .reason = "DeletionByPodGC",
                                          .message = view_str(why)});
        edit_count(&s->edit, condition_find(status, "DisruptionTarget"), "observedGeneration",
                   kube_meta_generation(pod));
    }
}

static bool pod_has_ended(const struct kube_item *pod)
{
    struct kvs_view phase = {NULL, 0};

    (void)kube_item_field(pod, VIEW_LITERAL("status.phase"), &phase);
    return view_equal_str(phase, "Succeeded") || view_equal_str(phase, "Failed");
}

/* A patch: the controller's role allows nothing else. */
static struct control_effect *pod_write(struct control_sync *s, yyjson_mut_val *pod)
{
    yyjson_mut_val *status = kube_json_get(pod, "status");
    yyjson_mut_val *patch = edit_new(&s->edit);
    yyjson_mut_val *change = edit_object(&s->edit, patch, "status");

    edit_copy(&s->edit, edit_object(&s->edit, patch, "metadata"), "resourceVersion",
              kube_json_get(kube_json_get(pod, "metadata"), "resourceVersion"));
    edit_copy(&s->edit, change, "phase", kube_json_get(status, "phase"));
    edit_copy(&s->edit, change, "conditions", kube_json_get(status, "conditions"));
    edit_copy(&s->edit, change, "observedGeneration", kube_json_get(status, "observedGeneration"));
    return control_patch(s, "pods", "status", kube_meta_namespace(pod), kube_meta_name(pod), patch);
}

/* The status is written first: controllers count a failed pod, not one that vanishes. */
static void pods_remove(struct control_sync *s, struct kube_item **pods, size_t n, const char *why)
{
    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        struct control_effect *marked = NULL;

        if (!pod_has_ended(pods[i])) {
            yyjson_mut_val *pod = control_read(s, pods[i]);

            pod_mark(s, pod, why);
            marked = pod_write(s, pod);
        }
        (void)control_after(
            s, control_delete(s, "pods", pods[i]->namespace, pods[i]->name, pods[i]->uid, 0, NULL),
            marked);
    }
}

/* --- choosing --------------------------------------------------------------------------------- */

struct chosen {
    struct kube_item **orphaned;
    size_t n_orphaned;
    struct kube_item **unscheduled;
    size_t n_unscheduled;
    struct kube_item **out_of_service;
    size_t n_out_of_service;
    struct kube_item **ended;
    size_t n_ended;
};

/* True if the node has been missing for long enough. */
static bool node_is_gone(struct control_sync *s, struct map *seen, struct kvs_view name)
{
    struct pod_gc *gc = s->state;
    uint64_t now_ms = s->steady_ns / 1000000;
    uint64_t id = text_id(name);
    uint64_t since_ms = (uint64_t)(uintptr_t)map_get(&gc->missing, id);

    if (since_ms == 0) {
        since_ms = now_ms;
    }
    if (map_put(seen, id, (void *)(uintptr_t)since_ms) != 0) {
        s->edit.failed = true;
    }
    return now_ms - since_ms >= QUARANTINE_MS;
}

static bool node_is_out_of_service(const struct kube_item *node)
{
    static const char taint[] = "\"node.kubernetes.io/out-of-service\"";
    struct kvs_view json = kube_item_json(node);

    return !node->is_ready && memmem(json.data, json.len, taint, sizeof taint - 1) != NULL;
}

/* Nodes by their names' ids: each pod asks for one. */
static bool nodes_index(struct control_sync *s, struct map *nodes)
{
    struct kube_cache *cache = control_cache(s->control, "nodes");
    struct kube_keymap_at at = {0, 0};
    struct kube_item *node;

    while ((node = kube_keymap_next(&cache->objects, &at, NULL)) != NULL) {
        if (map_put(nodes, text_id(node->name), node) != 0) {
            return false;
        }
    }
    return true;
}

static void choose_pod(struct control_sync *s,
                       struct chosen *c,
                       const struct map *nodes,
                       struct map *seen,
                       struct kube_item *pod)
{
    struct kvs_view node_name = {NULL, 0};
    const struct kube_item *node;

    (void)kube_item_field(pod, VIEW_LITERAL("spec.nodeName"), &node_name);
    if (node_name.len == 0) {
        if (pod->is_deleting) {
            c->unscheduled[c->n_unscheduled++] = pod;
        } else if (pod_has_ended(pod)) {
            c->ended[c->n_ended++] = pod;
        }
        return;
    }
    node = map_get(nodes, text_id(node_name));
    if (node == NULL) {
        if (node_is_gone(s, seen, node_name) &&
            control_has_seen(s, control_cache(s->control, "nodes"), pod->revision)) {
            c->orphaned[c->n_orphaned++] = pod;
        }
    } else if (pod->is_deleting && node_is_out_of_service(node)) {
        c->out_of_service[c->n_out_of_service++] = pod;
    } else if (pod_has_ended(pod)) {
        c->ended[c->n_ended++] = pod;
    }
}

/* --- too many that have ended ----------------------------------------------------------------- */

struct ended {
    struct kube_item *pod;
    int64_t created_s;
    bool was_evicted;
};

/* Evicted ones first, then the oldest. */
static int ended_order(const void *a, const void *b)
{
    const struct ended *x = a;
    const struct ended *y = b;

    if (x->was_evicted != y->was_evicted) {
        return x->was_evicted ? -1 : 1;
    }
    if (x->created_s != y->created_s) {
        return x->created_s < y->created_s ? -1 : 1;
    }
    return view_compare(x->pod->key, y->pod->key);
}

static void ended_remove(struct control_sync *s, struct kube_item **pods, size_t n)
{
    size_t max = controllers_config(s)->terminated_pod_gc_threshold;
    struct ended *ended;

    if (max == 0 || n <= max) {
        return;
    }
    ended = arena_calloc(s->arena, n, sizeof *ended);
    for (size_t i = 0; ended != NULL && i < n && !s->edit.failed; i++) {
        yyjson_mut_val *pod = control_read(s, pods[i]);

        ended[i].pod = pods[i];
        ended[i].created_s = kube_json_get_time(kube_meta_get(pod), "creationTimestamp");
        ended[i].was_evicted = kube_json_is(kube_json_get(pod, "status"), "reason", "Evicted");
    }
    if (ended == NULL || s->edit.failed) {
        s->edit.failed = true;
        return;
    }
    qsort(ended, n, sizeof *ended, ended_order);
    for (size_t i = 0; i < n - max; i++) {
        pods[i] = ended[i].pod;
    }
    pods_remove(s, pods, n - max, NULL);
}

/* --- the pass --------------------------------------------------------------------------------- */

static bool chosen_init(struct control_sync *s, struct chosen *c, size_t n)
{
    c->orphaned = arena_calloc(s->arena, n + 1, sizeof *c->orphaned);
    c->unscheduled = arena_calloc(s->arena, n + 1, sizeof *c->unscheduled);
    c->out_of_service = arena_calloc(s->arena, n + 1, sizeof *c->out_of_service);
    c->ended = arena_calloc(s->arena, n + 1, sizeof *c->ended);
    return c->orphaned != NULL && c->unscheduled != NULL && c->out_of_service != NULL &&
           c->ended != NULL;
}

static void pod_gc_sync(struct control_sync *s, struct kvs_view key)
{
    const struct control_filter all = {.field = NULL};
    struct pod_gc *gc = s->state;
    struct chosen c = {0};
    struct kube_item **pods;
    struct map nodes;
    struct map seen;
    size_t n = control_find(s, "pods", &all, &pods);

    (void)key; /* there is only the pass */
    if (s->edit.failed || !chosen_init(s, &c, n)) {
        s->edit.failed = true;
        return;
    }
    map_init(&nodes);
    map_init(&seen);
    s->edit.failed = !nodes_index(s, &nodes);
    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        choose_pod(s, &c, &nodes, &seen, pods[i]);
    }
    map_fini(&nodes);
    map_fini(&gc->missing);
    gc->missing = seen; /* without those that are back, or have no pods left */
    ended_remove(s, c.ended, c.n_ended);
    pods_remove(s, c.out_of_service, c.n_out_of_service, NULL);
    pods_remove(s, c.orphaned, c.n_orphaned, "PodGC: node no longer exists");
    pods_remove(s, c.unscheduled, c.n_unscheduled, NULL);
}

static const struct control_watch pod_gc_watches[] = {
    {"pods", control_map_none},
    {"nodes", control_map_none},
    {NULL, NULL},
};

const struct controller controller_pod_gc = {
    .name = "pod-garbage-collector",
    .watches = pod_gc_watches,
    .sync = pod_gc_sync,
    .may_overlap = true,
    .state_size = sizeof(struct pod_gc),
    .state_fini = pod_gc_fini,
    .period_ms = PERIOD_MS,
};
