/* The types of whole objects, built-in and custom, for checking expressions. Any thread. */
#ifndef KUBE_CEL_RESOURCE_TYPE_H
#define KUBE_CEL_RESOURCE_TYPE_H

#include "cel/type.h"
#include "kube/object/schema/resource.h"
#include "kube/object/schema/schema.h"

/* Lives in the arena; NULL if out of memory. */
const struct cel_type *kube_cel_message_type(const struct kube_message *m, struct arena *arena);

/* Lives in the arena, and borrows a custom resource's schema. `*ret_type` is NULL if the resource
 * has no schema. KVS_E_NOMEM. */
KVS_MUST_USE int kube_cel_resource_type(const struct kube_resource *r,
                                        struct arena *arena,
                                        const struct cel_type **ret_type);

#endif
