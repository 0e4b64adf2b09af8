#include "kube/control/scheduler/hint.h"

#include "kube/control/scheduler/devices.h"
#include "kube/control/scheduler/node.h"
#include "kube/control/scheduler/plan.h"
#include "kube/control/scheduler/pod.h"
#include "kube/control/scheduler/queue.h"
#include "kube/control/scheduler/rules.h"
#include "kube/control/scheduler/scheduler_int.h"

/* Plugins whose opinion of one node depends on others. */
#define HINT_ACROSS (1U << SCHED_PLUGIN_SPREAD | 1U << SCHED_PLUGIN_INTERPOD)

#define HINT_VOLUMES                                                                               \
    (1U << SCHED_PLUGIN_RESTRICTIONS | 1U << SCHED_PLUGIN_LIMITS | 1U << SCHED_PLUGIN_VOLUMES |    \
     1U << SCHED_PLUGIN_ZONE)

/* A pod of `class` that leaves may help `blocked` on other nodes than its own. */
static bool hint_frees(const struct sched_class *blocked, const struct sched_class *class)
{
    if ((blocked->failed_by & 1U << SCHED_PLUGIN_RESTRICTIONS) != 0 && class->n_claims > 0 &&
        blocked->namespace == class->namespace) {
        return true;
    }
    return (blocked->failed_by & 1U << SCHED_PLUGIN_EXTENDER) != 0 ||
           ((blocked->failed_by & HINT_ACROSS) != 0 && sched_rules_concern(blocked, class));
}

/* Class and node by themselves would go together. */
static int
hint_fits(struct sched *s, struct sched_class *class, const struct sched_node *n, bool *ret_fits)
{
    struct sched_cycle c = {.sched = s, .class = class};
    struct sched_shared shared;
    int err;

    *ret_fits = false;
    if (!n->exists) {
        return 0;
    }
    err = sched_look(&c, n, &shared);
    *ret_fits = err == 0 && shared.verdict == SCHED_FITS;
    return err;
}

int sched_hint_node(struct sched *s, const struct sched_node *n, unsigned changes, uint64_t now_ms)
{
    bool moved = (changes & (SCHED_NODE_FACE | SCHED_NODE_GONE)) != 0;

    LIST_FOREACH_SAFE(it, after, &s->blocked)
    {
        struct sched_class *class = list_entry(it, struct sched_class, in_blocked);
        /* A domain may have come, gone, or become another one. */
        bool wake = moved && (class->failed_by & HINT_ACROSS) != 0;
        int err = wake ? 0 : hint_fits(s, class, n, &wake);

        err = err == 0 && wake ? sched_queue_wake_class(s, class, now_ms) : err;
        if (err != 0) {
            return err;
        }
    }
    return 0;
}

int sched_hint_came(struct sched *s, const struct sched_class *class, uint64_t now_ms)
{
    LIST_FOREACH_SAFE(it, after, &s->blocked)
    {
        struct sched_class *blocked = list_entry(it, struct sched_class, in_blocked);
        int err = 0;

        if ((blocked->failed_by & HINT_ACROSS) != 0 && sched_rules_concern(blocked, class)) {
            err = sched_queue_wake_class(s, blocked, now_ms);
        }
        if (err != 0) {
            return err;
        }
    }
    return 0;
}

int sched_hint_left(struct sched *s,
                    const struct sched_class *class,
                    const struct sched_node *n,
                    uint64_t now_ms)
{
    /* Whoever has been promised the place comes first. */
    LIST_FOREACH(it, &n->nominated)
    {
        int err = sched_queue_wake(s, list_entry(it, struct sched_pod, in_nominated), now_ms);

        if (err != 0) {
            return err;
        }
    }
    LIST_FOREACH_SAFE(it, after, &s->blocked)
    {
        struct sched_class *blocked = list_entry(it, struct sched_class, in_blocked);
        bool wake = hint_frees(blocked, class);
        int err = wake ? 0 : hint_fits(s, blocked, n, &wake);

        err = err == 0 && wake ? sched_queue_wake_class(s, blocked, now_ms) : err;
        if (err != 0) {
            return err;
        }
    }
    return 0;
}

int sched_hint_diverted(struct sched *s,
                        const struct sched_pod *pod,
                        const struct sched_node *n,
                        uint64_t now_ms)
{
    return pod->nominated == NULL || pod->nominated == n
               ? 0
               : sched_hint_left(s, pod->class, pod->nominated, now_ms);
}

static int hint_failed_by(struct sched *s, unsigned plugins, uint64_t now_ms)
{
    s->changes++; /* what is known of failures no longer holds */
    LIST_FOREACH_SAFE(it, after, &s->blocked)
    {
        struct sched_class *class = list_entry(it, struct sched_class, in_blocked);
        int err = 0;

        if ((class->failed_by & plugins) != 0) {
            err = sched_queue_wake_class(s, class, now_ms);
        }
        if (err != 0) {
            return err;
        }
    }
    return 0;
}

int sched_hint_volumes(struct sched *s, uint64_t now_ms)
{
    return hint_failed_by(s, HINT_VOLUMES, now_ms);
}

int sched_hint_devices(struct sched *s, uint64_t now_ms)
{
    return hint_failed_by(s, 1U << SCHED_PLUGIN_DEVICES, now_ms);
}

/* It may provide an extended resource. */
int sched_hint_device_class(struct sched *s, uint64_t now_ms)
{
    s->epoch++;
    return hint_failed_by(s, 1U << SCHED_PLUGIN_FIT, now_ms);
}

int sched_hint_device_claim(struct sched *s, struct kvs_view key, uint64_t now_ms)
{
    int err = 0;

    LIST_FOREACH_SAFE(it, after, &s->blocked)
    {
        struct sched_class *class = list_entry(it, struct sched_class, in_blocked);

        for (size_t i = 0; err == 0 && i < class->n_device_claims; i++) {
            if (view_equal(class->device_claims[i].key, key)) {
                err = sched_queue_wake_class(s, class, now_ms);
            }
        }
    }
    return err;
}

int sched_hint_extenders(struct sched *s, uint64_t now_ms)
{
    return s->config->n_extenders == 0 ? 0 : hint_failed_by(s, 1U << SCHED_PLUGIN_EXTENDER, now_ms);
}

int sched_hint_namespace(struct sched *s, uint64_t now_ms)
{
    return hint_failed_by(s, 1U << SCHED_PLUGIN_INTERPOD, now_ms);
}
