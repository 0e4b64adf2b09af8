/* For checks that look up many keys in a map that a request may have made large. */
#ifndef KUBE_STRATEGY_LOOKUP_H
#define KUBE_STRATEGY_LOOKUP_H

#include "kube/object/json/tree.h"
#include "kube/object/kinds/check.h"

/* Returns `index`; free it with kube_tree_index_fini. If out of memory it is empty, and the check's
 * errors are marked as failed. */
static inline struct kube_tree_index *
check_index_map(const struct check *c, struct kube_tree_index *index, yyjson_mut_val *map)
{
    if (kube_tree_index_init(index, map) != 0) {
        c->errors->failed = true;
    }
    return index;
}

/* The member's value; NULL if it is absent. */
static inline yyjson_mut_val *check_lookup(struct kube_tree_index *index, struct kvs_view name)
{
    const struct kube_tree_slot *slot = kube_tree_index_find(index, name);

    return slot == NULL ? NULL : kube_tree_slot_value(slot);
}

#endif
