/* Who names an object as an owner. */
#ifndef KUBE_CONTROLLERS_DEPENDENTS_H
#define KUBE_CONTROLLERS_DEPENDENTS_H

#include "base/map.h"
#include "kube/control/runner/control.h"

/* How many objects name each uid as an owner. Most objects that are deleted own nothing, and to
 * know that without looking at all others is what this is for. It may count too many, after a gap
 * in the watches, but never too few. */
struct dependents {
    struct map by_owner; /* uid's hash -> count */
    bool is_incomplete;  /* there was no memory to count: everything is possible */
};

void dependents_fini(struct dependents *d);

/* An object has changed. */
void dependents_change(struct dependents *d,
                       const struct kube_item *old,
                       const struct kube_item *now);
/* False if nothing names `uid`. */
bool dependents_are_possible(const struct dependents *d, struct kvs_view uid);

/* An object and what it is. */
struct dependent {
    const struct kube_resource *resource;
    struct kube_item *item;
};

/* All objects that name `uid`, in the arena. Those of an object in a namespace are in the same one;
 * `namespace` empty: anywhere. */
size_t dependents_find(struct control_sync *s,
                       struct kvs_view namespace,
                       struct kvs_view uid,
                       struct dependent **ret);

#endif
