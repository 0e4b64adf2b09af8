/* The life of nodes as the cluster sees it. A pass over all nodes each five seconds finds those
 * that have fallen silent; each node is then a key of its own:
 *
 *     silent for 40 s -> conditions Unknown, its pods not ready -> taints: no new pods, and, as
 * fast as its zone allows, NoExecute: its pods go when their tolerations end (taint_eviction.c)
 *
 * A node that is heard from again says so itself, and loses the taints. */
#include "base/view.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/nodes/node_conditions.h"
#include "kube/control/controllers/nodes/node_health.h"
#include "kube/control/controllers/nodes/taints.h"
#include "kube/control/controllers/nodes/zones.h"
#include "kube/object/json/ring.h"
#include "kube/object/meta/object_meta.h"

enum { MONITOR_PERIOD_MS = 5000 };

struct lifecycle {
    struct node_healths healths;
    struct zones zones;
    bool has_late; /* a node of this pass */
};

static void lifecycle_fini(void *state)
{
    struct lifecycle *l = state;

    node_healths_fini(&l->healths);
    zones_fini(&l->zones);
}

/* --- the pass over all nodes ------------------------------------------------------------------ */

/* Events about a node name it, whether it is still there or not. */
static void node_say(struct control_sync *s, const struct node_health *health, bool is_there)
{
    struct kvs_view name = node_health_name(health);
    yyjson_mut_val *about = edit_new(&s->edit);
    yyjson_mut_val *metadata;

    edit_text(&s->edit, about, "apiVersion", VIEW_LITERAL("v1"));
    edit_text(&s->edit, about, "kind", VIEW_LITERAL("Node"));
    metadata = edit_object(&s->edit, about, "metadata");
    edit_text(&s->edit, metadata, "name", name);
    edit_text(&s->edit, metadata, "uid", node_health_uid(health));
    control_event(s, about, "Normal", is_there ? "RegisteredNode" : "RemovingNode",
                  "Node %.*s event: %s Node %.*s %s Controller", (int)name.len,
                  (const char *)name.data, is_there ? "Registered" : "Removing", (int)name.len,
                  (const char *)name.data, is_there ? "in" : "from");
}

/* Has its own key look at a node for which something is different now. */
static void pass_node(struct control_sync *s, struct lifecycle *l, const struct kube_item *node)
{
    bool is_new;
    struct node_health *health = node_health_look(s, &l->healths, node, &is_new);
    bool is_over;
    bool is_down;

    if (health == NULL) {
        return;
    }
    if (is_new) {
        node_say(s, health, true);
    }
    is_over = node_health_is_over(s, health);
    is_down = is_over || !node->is_ready;
    if (is_over != health->is_over || is_down != health->is_down) {
        control_queue(s, node->key);
    }
    l->has_late = l->has_late || node_health_is_late(s, health);
    health->is_over = is_over;
    health->is_down = is_down;
    health->seen = l->healths.pass;
    if (!health->is_excluded) {
        zones_count(s, &l->zones, health->zone, !is_down);
    }
}

static void pass_forget_gone(struct control_sync *s, struct lifecycle *l)
{
    struct node_health *health;
    size_t at = 0;

    while ((health = map_next(&l->healths.by_name, &at)) != NULL) {
        if (health->seen != l->healths.pass) {
            node_say(s, health, false);
            node_health_forget(&l->healths, health);
            at = 0; /* the map has moved */
        }
    }
}

/* All nodes that are down look again: whether their pods go has changed. `heard`: it was us who
 * could not hear them, so their time begins now. */
static void pass_queue_down(struct control_sync *s, struct lifecycle *l, bool heard)
{
    struct node_health *health;
    size_t at = 0;

    while ((health = map_next(&l->healths.by_name, &at)) != NULL) {
        if (heard) {
            health->heard_ns = s->steady_ns;
        }
        if (health->is_down) {
            control_queue(s, node_health_name(health));
        }
    }
}

static void lifecycle_pass(struct control_sync *s, struct lifecycle *l)
{
    const struct control_filter all = {.field = NULL};
    bool was_down = l->zones.all_down;
    struct kube_item **nodes;
    size_t n = control_find(s, "nodes", &all, &nodes);
    bool recovered;

    outage_update(s, &l->healths.outage);
    l->has_late = false;
    l->healths.pass++;
    zones_begin(&l->zones);
    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        pass_node(s, l, nodes[i]);
    }
    if (s->edit.failed) {
        return;
    }
    pass_forget_gone(s, l);
    zones_decide(s, &l->zones, &recovered);
    if (was_down != l->zones.all_down) {
        pass_queue_down(s, l, recovered);
    }
    outage_probe(s, &l->healths.outage, l->has_late);
}

/* --- one node that is silent ------------------------------------------------------------------ */

static bool
node_is_silent(struct control_sync *s, struct node_health *health, yyjson_mut_val *object)
{
    if (!node_health_is_over(s, health)) {
        return false;
    }
    if (!kube_gates_is_on(controllers_config(s)->gates,
                          KUBE_GATE_NodeControllerLeaseCircuitBreaker) ||
        condition_is(kube_json_get(object, "status"), "Ready", "Unknown") ||
        node_health_confirm(s, health)) {
        return true;
    }
    health->is_over = false; /* so the next pass that finds it silent queues it again */
    return false;
}

/* Nobody knows how they are, so nobody should be sent there. */
static void pods_set_not_ready(struct control_sync *s, struct kvs_view node)
{
    const struct control_filter on_node = {.field = "spec.nodeName", .value = node};
    struct kube_item **pods;
    size_t n = control_find(s, "pods", &on_node, &pods);

    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        yyjson_mut_val *pod = pods[i]->is_ready ? control_read(s, pods[i]) : NULL;
        yyjson_mut_val *condition = condition_find(kube_json_get(pod, "status"), "Ready");

        if (condition != NULL) {
            edit_text(&s->edit, condition, "status", VIEW_LITERAL("False"));
            edit_time(&s->edit, condition, "lastTransitionTime", sync_now_s(s));
            (void)control_update(s, "pods", "status", pod);
            control_event(s, pod, "Warning", "NodeNotReady", "Node is not ready");
        }
    }
}

/* True if the conditions did not say so yet. */
static bool node_report_silence(struct control_sync *s, yyjson_mut_val *object)
{
    bool was_ready = condition_is(kube_json_get(object, "status"), "Ready", "True");
    struct kvs_view name = kube_meta_name(object);
    struct control_effect *effect;
    char text[512];

    if (!node_set_unknown(s, object)) {
        return false;
    }
    effect = control_update(s, "nodes", "status", object);
    if (was_ready) {
        (void)snprintf(text, sizeof text, "Node %.*s status is now: NodeNotReady", (int)name.len,
                       (const char *)name.data);
        control_event_done(s, effect, object, "NodeNotReady", text);
    }
    return true;
}

/* --- taints ----------------------------------------------------------------------------------- */

/* The NoExecute taint that the node should have; NULL: none. */
static const char *node_execute_taint(struct control_sync *s,
                                      struct lifecycle *l,
                                      struct node_health *health,
                                      yyjson_mut_val *object)
{
    yyjson_mut_val *taints = kube_json_get(kube_json_get(object, "spec"), "taints");
    yyjson_mut_val *ready = condition_find(kube_json_get(object, "status"), "Ready");
    uint64_t wait_ms;

    if (ready == NULL || kube_json_is(ready, "status", "True") || l->zones.all_down) {
        health->is_given_up = false;
        return NULL;
    }
    if (taint_find(taints, TAINT_NOT_READY, "NoExecute") != NULL ||
        taint_find(taints, TAINT_UNREACHABLE, "NoExecute") != NULL) {
        health->is_given_up = true;
    }
    if (!health->is_given_up && !health->is_down) {
        return NULL; /* the next pass counts it for its zone, and then it comes again */
    }
    if (!health->is_given_up && !zones_may_evict(s, &l->zones, health->zone, &wait_ms)) {
        control_again(s, wait_ms);
        return NULL;
    }
    health->is_given_up = true;
    return kube_json_is(ready, "status", "False") ? TAINT_NOT_READY : TAINT_UNREACHABLE;
}

/* Makes `taints` have this one, or not. True if that is a change. */
static bool taints_settle(
    struct control_sync *s, yyjson_mut_val *spec, const char *key, const char *effect, bool wanted)
{
    yyjson_mut_val *taints = kube_json_get(spec, "taints");
    yyjson_mut_val *taint = taint_find(taints, key, effect);
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(taints);

    if ((taint != NULL) == wanted) {
        return false;
    }
    if (wanted) {
        edit_append(&s->edit, spec, "taints", taint_make(s, key, effect));
        return true;
    }
    while (yyjson_mut_arr_iter_next(&iter) != taint) {
    }
    ring_remove_item(&iter);
    return true;
}

static bool node_settle_taints(struct control_sync *s,
                               struct lifecycle *l,
                               struct node_health *health,
                               yyjson_mut_val *object)
{
    yyjson_mut_val *spec = edit_object(&s->edit, object, "spec");
    const char *execute = node_execute_taint(s, l, health, object);
    bool changed = false;
    const char *taint;
    bool wanted;

    for (size_t i = 0; (taint = node_schedule_taint(object, i, &wanted)) != NULL; i++) {
        changed |= taints_settle(s, spec, taint, "NoSchedule", wanted);
    }
    changed |= taints_settle(s, spec, TAINT_NOT_READY, "NoExecute",
                             execute != NULL && strcmp(execute, TAINT_NOT_READY) == 0);
    changed |= taints_settle(s, spec, TAINT_UNREACHABLE, "NoExecute",
                             execute != NULL && strcmp(execute, TAINT_UNREACHABLE) == 0);
    return changed;
}

/* The names from before Kubernetes 1.14 follow the ones that took their place. */
static bool node_settle_labels(struct control_sync *s, yyjson_mut_val *object)
{
    static const char *const names[][2] = {
        {"kubernetes.io/os", "beta.kubernetes.io/os"},
        {"kubernetes.io/arch", "beta.kubernetes.io/arch"},
    };
    bool changed = false;

    for (size_t i = 0; i < 2; i++) {
        struct kvs_view value;
        struct kvs_view old = {NULL, 0};

        if (kube_meta_label(object, view_str(names[i][0]), &value) &&
            (!kube_meta_label(object, view_str(names[i][1]), &old) || !view_equal(old, value))) {
            edit_map(&s->edit, kube_meta_labels(object), view_str(names[i][1]), value);
            changed = true;
        }
    }
    return changed;
}

/* --- keys ------------------------------------------------------------------------------------- */

static void
lifecycle_node(struct control_sync *s, struct lifecycle *l, const struct kube_item *node)
{
    bool is_new;
    struct node_health *health = node_health_look(s, &l->healths, node, &is_new);
    yyjson_mut_val *object = control_read(s, node);
    bool changed;

    if (health == NULL || s->edit.failed) {
        return;
    }
    if (is_new) {
        node_say(s, health, true);
    }
    if (node_is_silent(s, health, object)) {
        pods_set_not_ready(s, node->name);
        if (node_report_silence(s, object)) {
            return; /* the change comes back, and then the taints follow from it */
        }
    }
    changed = node_settle_taints(s, l, health, object);
    changed |= node_settle_labels(s, object);
    if (changed) {
        (void)control_update(s, "nodes", NULL, object);
    }
}

static void lifecycle_sync(struct control_sync *s, struct kvs_view name)
{
    const struct kube_item *node;

    if (name.len == 0) {
        lifecycle_pass(s, s->state);
        return;
    }
    node = control_item(s->control, "nodes", view_make("", 0), name);
    if (node != NULL) { /* one that has gone is missed by the next pass */
        lifecycle_node(s, s->state, node);
    }
}

static const struct control_watch lifecycle_watches[] = {
    {"nodes", control_map_self},
    {"leases", control_map_none},
    {"pods", control_map_none},
    {NULL, NULL},
};

const struct controller controller_node_lifecycle = {
    .name = "node-controller",
    .watches = lifecycle_watches,
    .sync = lifecycle_sync,
    .may_overlap = true,
    .state_size = sizeof(struct lifecycle),
    .state_fini = lifecycle_fini,
    .period_ms = MONITOR_PERIOD_MS,
};
