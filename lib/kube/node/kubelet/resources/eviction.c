#include "kube/node/kubelet/resources/eviction.h"

#include "base/assert.h"

const char *kubelet_signal_resource(enum kubelet_signal signal)
{
    static const char *const resources[KUBELET_SIGNAL_COUNT] = {
        [KUBELET_MEMORY_AVAILABLE] = "memory", [KUBELET_NODEFS_AVAILABLE] = "ephemeral-storage",
        [KUBELET_NODEFS_INODES] = "inodes",    [KUBELET_IMAGEFS_AVAILABLE] = "ephemeral-storage",
        [KUBELET_IMAGEFS_INODES] = "inodes",   [KUBELET_PID_AVAILABLE] = "pids",
    };

    kvs_assert(signal < KUBELET_SIGNAL_COUNT);
    return resources[signal];
}

/* The signal's bit index in enum kubelet_pressure. */
static size_t pressure_of(enum kubelet_signal signal)
{
    return signal == KUBELET_MEMORY_AVAILABLE ? 0 : signal == KUBELET_PID_AVAILABLE ? 2 : 1;
}

/* Once eviction has begun, the minimum reclaim is added to the threshold. */
static bool
is_met(const struct kubelet_threshold *t, const struct kubelet_observation *o, bool with_reclaim)
{
    int64_t least = kubelet_part_of(&t->least, o->capacity) +
                    (with_reclaim ? kubelet_part_of(&t->reclaim, o->capacity) : 0);

    return o->capacity > 0 && o->available < least;
}

const struct kubelet_threshold *kubelet_eviction_look(struct kubelet_eviction *e,
                                                      const struct kubelet_thresholds *thresholds,
                                                      const struct kubelet_observation *observed,
                                                      int64_t now_ms)
{
    const struct kubelet_threshold *first = NULL;

    for (size_t i = 0; i < thresholds->n; i++) {
        const struct kubelet_threshold *t = &thresholds->items[i];

        if (!is_met(t, &observed[t->signal], e->acted[i])) {
            e->met_ms[i] = 0;
            e->acted[i] = false;
            continue;
        }
        e->met_ms[i] = e->met_ms[i] == 0 ? now_ms : e->met_ms[i];
        e->pressure_ms[pressure_of(t->signal)] = now_ms;
        e->acted[i] = now_ms - e->met_ms[i] >= t->grace_ms;
        /* Memory has priority: nothing else works without it. */
        if (e->acted[i] && (first == NULL || (t->signal == KUBELET_MEMORY_AVAILABLE &&
                                              first->signal != KUBELET_MEMORY_AVAILABLE))) {
            first = t;
        }
    }
    return first;
}

unsigned
kubelet_eviction_pressures(const struct kubelet_eviction *e, int64_t period_ms, int64_t now_ms)
{
    unsigned bits = 0;

    for (size_t i = 0; i < KUBELET_PRESSURES; i++) {
        /* Current pressure counts even if the period is zero. */
        if (e->pressure_ms[i] != 0 &&
            (now_ms == e->pressure_ms[i] || now_ms - e->pressure_ms[i] < period_ms)) {
            bits |= 1U << i;
        }
    }
    return bits;
}
