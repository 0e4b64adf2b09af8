/* What a set (apply_set.h) has applied, as JSON in the ConfigMap kube-system/keelson-NAME:
 *
 *     holders   {NAME: id}
 *     objects   {KEY: {path, uid, holders: {NAME: true}, claims}}
 *
 * `uid` is that of the object if we created it, "" if someone else did, and "pending" from just
 * before its creation until the result is recorded. `claims` counts the holders that were ever
 * added. It is also in an annotation of the object, so a new holder changes the resourceVersion,
 * and a concurrent deletion by the previous holder fails. */
#ifndef KEELSON_HOST_APPLY_INVENTORY_H
#define KEELSON_HOST_APPLY_INVENTORY_H

#include "cluster/installed/content/apply_set.h"

#define INVENTORY_ANNOTATION "keelson.io/applied-from"
#define INVENTORY_PENDING    "pending"

struct inventory {
    struct apply_set *set;
    struct api *api;
    yyjson_mut_val *objects; /* as last read or written */
    yyjson_mut_val *wanted;  /* {KEY: source} of the set's items */
};

/* Reads the inventory, calls `change` (may be NULL) to modify `objects`, and writes the result if
 * it differs. Starts again if another server wrote in between. */
bool inventory_update(struct inventory *inv,
                      bool (*change)(struct inventory *inv, void *ctx),
                      void *ctx);

/* Whether an entry stands for this live object, and we created it. */
bool inventory_owns(const struct inventory *inv, yyjson_mut_val *entry, yyjson_mut_val *live);

/* Drops this holder's claims on objects that are not `wanted`, and deletes those that we created
 * and that no other server holds. */
bool inventory_prune(struct inventory *inv);

#endif
