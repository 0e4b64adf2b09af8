/* The fields of a message that have some property, computed on first use. Any thread. */
#ifndef KUBE_SCHEMA_FIELD_MASKS_H
#define KUBE_SCHEMA_FIELD_MASKS_H

#include <stdatomic.h>

#include "kube/object/schema/schema.h"

/* One static variable for each property. Every thread computes the same. */
typedef _Atomic uint64_t kube_field_masks[KUBE_N_MESSAGES];

/* Returns a bit for the flat position of each such field. */
static inline uint64_t kube_fields_where(const struct kube_message *m,
                                         bool (*has)(const struct kube_field *f),
                                         kube_field_masks masks)
{
    _Static_assert(KUBE_N_FLAT_MAX < 64, "a bit for each field, and one for `known`");
    const uint64_t known = UINT64_C(1) << 63;
    uint64_t mask = atomic_load_explicit(&masks[m - kube_table_messages], memory_order_relaxed);

    if (mask == 0) {
        for (size_t pos = 0; pos < m->n_flat; pos++) {
            mask |= (uint64_t)has(kube_field_flat(m, pos)) << pos;
        }
        atomic_store_explicit(&masks[m - kube_table_messages], mask | known, memory_order_relaxed);
    }
    return mask & ~known;
}

#endif
