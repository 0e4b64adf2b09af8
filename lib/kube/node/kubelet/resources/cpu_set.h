/* Sets of logical CPUs, and their text: "0,2-3". Pure; any thread. */
#ifndef KUBE_KUBELET_CPU_SET_H
#define KUBE_KUBELET_CPU_SET_H

#include "base/buf.h"

enum { KUBELET_CPUS_MAX = 4096 };

/* All zero: empty. */
struct kubelet_cpus {
    uint64_t words[KUBELET_CPUS_MAX / 64];
};

/* `cpu` is below KUBELET_CPUS_MAX. */
static inline bool kubelet_cpus_has(const struct kubelet_cpus *set, unsigned cpu)
{
    return (set->words[cpu / 64] >> cpu % 64 & 1) != 0;
}

static inline void kubelet_cpus_put(struct kubelet_cpus *set, unsigned cpu)
{
    set->words[cpu / 64] |= UINT64_C(1) << cpu % 64;
}

void kubelet_cpus_add(struct kubelet_cpus *to, const struct kubelet_cpus *more);
void kubelet_cpus_remove(struct kubelet_cpus *from, const struct kubelet_cpus *some);
bool kubelet_cpus_contain(const struct kubelet_cpus *set, const struct kubelet_cpus *part);
unsigned kubelet_cpus_count(const struct kubelet_cpus *set);

/* False if the text is malformed or names a CPU beyond the limit. */
KVS_MUST_USE bool kubelet_cpus_parse(struct kvs_view text, struct kubelet_cpus *ret);

void kubelet_cpus_print(const struct kubelet_cpus *set, struct buf *to);

#endif
