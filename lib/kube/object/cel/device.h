/* The CEL selectors of DeviceClasses and ResourceClaims. Any thread. */
#ifndef KUBE_CEL_DEVICE_H
#define KUBE_CEL_DEVICE_H

#include "kube/object/json/json.h"
#include "kube/object/meta/field_error.h"

struct kube_cel_devices; /* an environment and the expressions compiled in it; one thread */

/* NULL if out of memory. */
struct kube_cel_devices *kube_cel_devices_new(void);
void kube_cel_devices_free(struct kube_cel_devices *d); /* NULL is allowed */

/* Evaluates an expression on an item of a ResourceSlice's spec.devices, and adds to `cost`.
 * KVS_E_INVALID with the reason appended to `why`; KVS_E_NOMEM. */
KVS_MUST_USE int kube_cel_devices_match(struct kube_cel_devices *d,
                                        struct kvs_view expression,
                                        struct kvs_view driver,
                                        yyjson_mut_val *device,
                                        uint64_t *cost,
                                        bool *ret_matches,
                                        struct buf *why);

/* Adds the errors in the selectors of a class, claim or template. KVS_E_NOMEM. */
KVS_MUST_USE int kube_cel_devices_check(yyjson_mut_val *object, struct kube_errors *errors);

#endif
