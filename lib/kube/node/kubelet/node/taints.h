/* The taints that a node registers with: "key=value:Effect,key:Effect". Pure; any thread. */
#ifndef KUBE_KUBELET_TAINTS_H
#define KUBE_KUBELET_TAINTS_H

#include <stdbool.h>

#include "base/attr.h"
#include "kvstore/err.h"
#include "kvstore/types.h"

/* Borrows from the list. Missing parts are empty. */
struct kubelet_taint {
    struct kvs_view key;
    struct kvs_view value;
    struct kvs_view effect;
};

/* Reads the next taint and advances `list`. False at the end. */
bool kubelet_next_taint(const char **list, struct kubelet_taint *ret_taint);

bool kubelet_taint_is_valid(const struct kubelet_taint *taint);

/* KVS_E_INVALID, with the taint named in `error`, if an API server would reject a node with these
 * taints. */
KVS_MUST_USE int kubelet_taints_check(const char *list, struct kvs_error *error);

#endif
