/* Daemon sets: one pod on each node that their template fits. The scheduler puts the pods there, as
 * each names its node. Facts: Kubernetes 1.32. */
#include "kube/control/controllers/controllers.h"

#include "base/view.h"
#include "kube/object/cache/cache.h"
#include "kube/control/controllers/claim.h"
#include "kube/control/controllers/workloads/daemonset_int.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/workloads/node_match.h"
#include "kube/object/json/intstr.h"
#include "kube/object/meta/object_meta.h"

/* --- reading ---------------------------------------------------------------------------------- */

static int64_t daemonset_part(const struct daemonset *d, yyjson_mut_val *rolling, const char *name)
{
    struct kube_intstr part;
    int scaled;

    if (!kube_json_is_set(kube_json_get(rolling, name)) ||
        kube_intstr_read(kube_json_get(rolling, name), &part) != 0 ||
        kube_intstr_scaled(&part, (int)d->n_wanted, true, &scaled, NULL) != 0) {
        return 0;
    }
    return scaled;
}

/* How much of a rolling update may happen at a time; after the nodes are known. */
static void daemonset_read_strategy(struct daemonset *d)
{
    yyjson_mut_val *rolling =
        kube_json_get(kube_json_get(d->spec, "updateStrategy"), "rollingUpdate");

    d->surge = daemonset_part(d, rolling, "maxSurge");
    d->unavailable = daemonset_part(d, rolling, "maxUnavailable");
    if (d->surge == 0 && d->unavailable == 0) {
        d->unavailable = 1;
    }
}

static bool daemonset_read(struct daemonset *d, const struct kube_label_selector *selector)
{
    struct control_sync *s = d->s;
    const struct claim claim = {.kind = &owner_daemonset, .owner = d->object, .selector = selector};
    struct kube_item **items = NULL;

    d->spec = kube_json_get(d->object, "spec");
    d->min_ready_s = kube_json_get_int(d->spec, "minReadySeconds", 0);
    if (!history_read(s, &owner_daemonset, d->object, selector, &d->history)) {
        return false;
    }
    if (!claim_find(s, &claim, "pods", &items, &d->n_pods)) {
        return false;
    }
    d->pods = pods_make(s, items, d->n_pods);
    if (d->pods == NULL || !pods_learn(s, &d->memory->pods, d->pods, d->n_pods) ||
        !daemonset_read_nodes(d)) {
        return false;
    }
    daemonset_read_strategy(d);
    return true;
}

/* --- the status ------------------------------------------------------------------------------- */

struct daemon_counts {
    int64_t scheduled;
    int64_t misscheduled;
    int64_t ready;
    int64_t available;
    int64_t updated;
};

static struct daemon_counts daemonset_count(const struct daemonset *d)
{
    struct daemon_counts c = {0};

    for (size_t i = 0; i < d->n_nodes; i++) {
        const struct daemon_node *n = &d->nodes[i];

        if (n->n_pods == 0) {
            continue;
        }
        if (!n->should_run) {
            c.misscheduled++;
            continue;
        }
        c.scheduled++;
        c.ready += n->pods[0].item->is_ready;
        c.available += pod_is_available(d->s, &n->pods[0], d->min_ready_s);
        c.updated += daemonset_is_updated(d, &n->pods[0]);
    }
    return c;
}

static void daemonset_write_status(struct daemonset *d)
{
    struct control_sync *s = d->s;
    const struct daemon_counts c = daemonset_count(d);
    yyjson_mut_val *old = kube_json_get(d->object, "status");
    yyjson_mut_val *status = edit_new(&s->edit);

    edit_int(&s->edit, status, "currentNumberScheduled", c.scheduled);
    edit_int(&s->edit, status, "numberMisscheduled", c.misscheduled);
    edit_int(&s->edit, status, "desiredNumberScheduled", d->n_wanted);
    edit_int(&s->edit, status, "numberReady", c.ready);
    edit_count(&s->edit, status, "observedGeneration", kube_meta_generation(d->object));
    edit_count(&s->edit, status, "updatedNumberScheduled", c.updated);
    edit_count(&s->edit, status, "numberAvailable", c.available);
    edit_count(&s->edit, status, "numberUnavailable", d->n_wanted - c.available);
    if (d->history.collisions > 0) {
        edit_int(&s->edit, status, "collisionCount", d->history.collisions);
    }
    if (kube_json_is_set(kube_json_get(old, "conditions"))) {
        edit_copy(&s->edit, status, "conditions", kube_json_get(old, "conditions"));
    }
    (void)control_after(s, status_update(s, "daemonsets", d->object, status),
                        history_awaited(s, &d->history));
}

/* --- the whole -------------------------------------------------------------------------------- */

static bool revision_has_pods(void *ctx, const struct revision *r)
{
    const struct daemonset *d = ctx;
    struct kvs_view hash;

    for (size_t i = 0; i < d->n_pods; i++) {
        if (kube_item_label(d->pods[i].item, VIEW_LITERAL(REVISION_LABEL), &hash) &&
            view_equal(hash, r->hash)) {
            return true;
        }
    }
    return false;
}

static void daemonset_step(struct daemonset *d)
{
    bool rolls = kube_json_is(kube_json_get(d->spec, "updateStrategy"), "type", "RollingUpdate");

    daemonset_write_status(d);
    daemonset_manage(d);
    if (rolls) {
        daemonset_roll(d);
    }
    history_forget(d->s, d->object, &d->history, revision_has_pods, d);
}

static void daemonset_sync(struct control_sync *s, struct kvs_view key)
{
    struct kvs_view namespace;
    struct kvs_view name;
    struct kube_label_selector selector;
    struct daemonset d = {.s = s, .memory = s->state};

    control_split_key(key, &namespace, &name);
    d.object = control_get(s, "daemonsets", namespace, name);
    if (d.object == NULL || kube_meta_is_deleting(d.object) ||
        !claim_selector(s, &owner_daemonset, d.object, &selector)) {
        return;
    }
    if (daemonset_read(&d, &selector)) {
        daemonset_step(&d);
    }
    kube_label_selector_fini(&selector);
}

/* --- what concerns it ------------------------------------------------------------------------- */

static void
daemonset_map_pod(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    if (old == NULL || now == NULL || !pod_counts_as_before(old, now)) {
        claim_map(m, &owner_daemonset, old, now);
    }
}

static void daemonset_map_revision(struct control_map *m,
                                   const struct kube_item *old,
                                   const struct kube_item *now)
{
    control_map_owner(m, owner_daemonset.kind, old, now);
}

/* What kubelets say every few seconds does not matter here: labels and taints do. */
static void
daemonset_map_node(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    struct kube_cache *sets = control_cache(control_map_control(m), "daemonsets");
    struct kube_keymap_at at = {0, 0};
    struct kube_item *set;

    if (old != NULL && now != NULL && node_match_is_same(old, now)) {
        return;
    }
    while ((set = kube_keymap_next(&sets->objects, &at, NULL)) != NULL) {
        control_map_key(m, set->key);
    }
}

static const struct control_watch daemonset_watches[] = {
    {"daemonsets", control_map_self},
    {"pods", daemonset_map_pod},
    {"controllerrevisions", daemonset_map_revision},
    {"nodes", daemonset_map_node},
    {NULL, NULL},
};

const struct controller controller_daemonset = {
    .name = "daemonset-controller",
    .watches = daemonset_watches,
    .sync = daemonset_sync,
    .may_overlap = true,
    .state_size = sizeof(struct daemon_memory),
    .state_fini = daemon_memory_fini,
};
