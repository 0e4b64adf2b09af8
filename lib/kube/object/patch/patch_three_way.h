/* The patch that `kubectl apply` sends without --server-side. Any thread. */
#ifndef KUBE_PATCH_THREE_WAY_H
#define KUBE_PATCH_THREE_WAY_H

#include "kube/object/json/edit.h"
#include "kube/object/schema/schema.h"

struct kube_three_way {
    yyjson_mut_val *applied; /* last time; may be NULL */
    yyjson_mut_val *wanted;
    yyjson_mut_val *live;
};

/* Sets what differs between `wanted` and `live`, and removes what only `applied` has. The result is
 * a strategic merge patch, or without `type` a JSON merge patch. */
yyjson_mut_val *
kube_patch_three_way(struct kube_edit *e, const struct kube_message *type, struct kube_three_way v);

#endif
