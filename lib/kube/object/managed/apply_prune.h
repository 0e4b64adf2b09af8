/* The step of server-side apply that removes what a manager has given up. */
#ifndef KUBE_APPLY_PRUNE_H
#define KUBE_APPLY_PRUNE_H

#include "kube/object/managed/managed_fields_int.h"

/* Replaces the merged `object` by a new tree. `last` is the manager's previous entry; `m` has its
 * new one. Errors as for kube_apply, except KVS_E_INVALID. */
KVS_MUST_USE int
apply_prune(struct managed *m, const struct managed_entry *last, yyjson_mut_val **object);

#endif
