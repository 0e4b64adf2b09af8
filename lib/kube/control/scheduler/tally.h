/* Sums by a small number: how many pods of a kind are in each domain of a topology. Its size
 * follows what is not zero, so that a cluster of many nodes and many selectors does not pay for
 * their product. Open addressing; removal closes the gap. */
#ifndef KUBE_SCHED_TALLY_H
#define KUBE_SCHED_TALLY_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"

struct tally_slot {
    uint32_t key;
    int64_t sum; /* 0: free */
};

struct tally {
    struct tally_slot *slots;
    uint32_t capacity; /* power of two, or 0 */
    uint32_t count;    /* sums that are not zero */
};

/* All zero is an empty one. */
void tally_fini(struct tally *t);

/* Changing a sum that is not zero needs no memory. KVS_E_NOMEM leaves it as it was. */
KVS_MUST_USE int tally_add(struct tally *t, uint32_t key, int64_t amount);

static inline uint32_t tally_home(const struct tally *t, uint32_t key)
{
    return (key * UINT32_C(2654435769)) >> 7 & (t->capacity - 1);
}

static inline int64_t tally_get(const struct tally *t, uint32_t key)
{
    uint32_t i;

    if (t->count == 0) {
        return 0;
    }
    for (i = tally_home(t, key); t->slots[i].sum != 0; i = (i + 1) & (t->capacity - 1)) {
        if (t->slots[i].key == key) {
            return t->slots[i].sum;
        }
    }
    return 0;
}

/* The least sum that is not zero; 0 of an empty one. */
int64_t tally_min(const struct tally *t);

#endif
