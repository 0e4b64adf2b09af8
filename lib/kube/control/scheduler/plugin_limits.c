/* NodeVolumeLimits: enforces each CSI driver's limit of attached volumes per node, and keeps pods
 * from nodes that lack a driver which they need. */
#include "base/must.h"
#include "base/view.h"
#include "kube/control/scheduler/cycle.h"
#include "kube/control/scheduler/plugin.h"
#include "kube/control/scheduler/related.h"
#include "kube/control/scheduler/scheduler_int.h"

/* Counts each volume once, however many pods use it. Ignores NULL. */
static void count_once(struct sched *s, void *volume)
{
    for (uint32_t i = 0; i < s->counted.count; i++) {
        if (s->counted.at[i] == volume) {
            return;
        }
    }
    if (volume != NULL) {
        must(pointers_add(&s->counted, volume));
    }
}

/* The volume of claim `i`, and its driver; NULL if they are unknown. The claim itself stands for a
 * volume that is not provisioned yet. */
static void *
volume_of(struct sched *s, const struct sched_class *class, size_t i, struct kvs_view *ret_driver)
{
    struct sched_claim *claim = sched_claim_of(s, class, class->claims[i]);
    const struct sched_storage_class *storage;
    struct sched_volume *v;

    if (claim == NULL) {
        return NULL;
    }
    v = kube_keymap_get(&s->volumes, claim->face->volume);
    if (v != NULL) {
        *ret_driver = v->driver;
        return v;
    }
    storage = kube_keymap_get(&s->storage_classes, claim->face->storage_class);
    if (storage == NULL) {
        return NULL;
    }
    *ret_driver = storage->provisioner;
    return claim;
}

static void count_class(struct sched *s, const struct sched_class *class, struct kvs_view driver)
{
    for (size_t i = 0; i < class->n_claims; i++) {
        struct kvs_view own;
        void *volume = volume_of(s, class, i, &own);

        if (volume != NULL && view_equal(own, driver)) {
            count_once(s, volume);
        }
    }
}

/* Volumes that are still attached count, too, though their pods have gone. */
static void count_attached(struct sched *s, const struct sched_node *n, struct kvs_view driver)
{
    struct kube_keymap_at at = sched_attached_seek(s, n);
    struct kvs_view name;

    while (sched_attached_next(s, n, &at, &name)) {
        struct sched_volume *v = kube_keymap_get(&s->volumes, name);

        count_once(s, v != NULL && view_equal(v->driver, driver) ? v : NULL);
    }
}

static void limit_check(struct sched_cycle *c,
                        const struct sched_node *n,
                        const struct sched_limit *limit,
                        sched_verdict *ret_verdict)
{
    struct sched *s = c->sched;
    uint32_t in_use;

    s->counted.count = 0;
    LIST_FOREACH(it, &n->pods)
    {
        const struct sched_class *class = list_entry(it, struct sched_pod, on_node)->class;

        count_class(s, class, limit->driver);
    }
    in_use = s->counted.count;
    count_class(s, c->class, limit->driver);
    if (s->counted.count == in_use) {
        return; /* the pod adds no volume, so it fits even above the limit */
    }
    count_attached(s, n, limit->driver);
    if (s->counted.count > limit->max) {
        *ret_verdict = SCHED_SAID_VOLUME_LIMIT;
    }
}

static bool may_need_drivers(const struct sched *s)
{
    return s->csi_drivers.count > 0 && kube_gates_is_on(s->gates, KUBE_GATE_VolumeLimitScaling);
}

static int limits_begin(struct sched_cycle *c, sched_verdict *ret_verdict, bool *ret_idle)
{
    (void)ret_verdict;
    *ret_idle =
        c->class->n_claims == 0 || (c->sched->csi_nodes.count == 0 && !may_need_drivers(c->sched));
    return 0;
}

static int
limits_filter(struct sched_cycle *c, const struct sched_node *n, sched_verdict *ret_verdict)
{
    size_t count;
    const struct sched_limit *limits = sched_limits_of(c->sched, n, &count);
    int64_t most = (int64_t)c->class->n_claims; /* a bound that needs no look-ups */
    struct kube_keymap_at at;
    struct kvs_view name;

    for (size_t i = 0; i < c->class->n_claims && may_need_drivers(c->sched); i++) {
        if (volume_of(c->sched, c->class, i, &name) != NULL &&
            sched_lacks_driver(c->sched, n, name)) {
            BUF(text);

            buf_printf(&text, "%.*s CSI driver is not installed on the node%c", PRINT_VIEW(name),
                       0);
            return sched_verdict_get(c->sched, SCHED_PLUGIN_LIMITS, true, buf_view(&text),
                                     ret_verdict);
        }
    }
    if (count == 0) {
        return 0;
    }
    for (at = sched_attached_seek(c->sched, n); sched_attached_next(c->sched, n, &at, &name);) {
        most++;
    }
    LIST_FOREACH(it, &n->pods)
    {
        most += (int64_t)list_entry(it, struct sched_pod, on_node)->class->n_claims;
    }
    for (size_t i = 0; i < count && *ret_verdict == SCHED_FITS; i++) {
        if (most > limits[i].max) {
            limit_check(c, n, &limits[i], ret_verdict);
        }
    }
    return 0;
}

const struct sched_plugin sched_plugin_limits = {
    .begin = limits_begin,
    .filter = limits_filter,
};
