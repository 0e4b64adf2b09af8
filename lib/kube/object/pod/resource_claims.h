/* Reading ResourceClaims and a pod's references to them. Results borrow from the objects. */
#ifndef KUBE_POD_RESOURCE_CLAIMS_H
#define KUBE_POD_RESOURCE_CLAIMS_H

#include "kube/object/json/json.h"

#define KUBE_CLAIM_FINALIZER "resource.kubernetes.io/delete-protection"
/* The annotation of a claim that the scheduler has created for a pod's extended resources. */
#define KUBE_CLAIM_EXTENDED "resource.kubernetes.io/extended-resource-claim"
/* With the name of any DeviceClass, this is a resource that containers can request. */
#define KUBE_CLASS_RESOURCE_PREFIX "deviceclass.resource.kubernetes.io/"

enum {
    KUBE_CLAIM_DEVICES_MAX = 32, /* also of requests and constraints */
    KUBE_CLAIM_USERS_MAX = 256,
};

/* The claim that an entry of spec.resourceClaims stands for; empty if the pod needs none. False if
 * it has not been created from its template yet. */
bool kube_claim_name_of(yyjson_mut_val *pod, yyjson_mut_val *entry, struct kvs_view *ret_name);
bool kube_claim_is_used_by(struct kvs_view name, yyjson_mut_val *pod);

/* status.extendedResourceClaimStatus, or NULL; and whether that claim provides a resource. */
yyjson_mut_val *kube_claim_extended_status(yyjson_mut_val *pod);
bool kube_claim_provides(yyjson_mut_val *pod, struct kvs_view resource);

/* Parts of a claim; NULL if absent. */
yyjson_mut_val *kube_claim_requests(yyjson_mut_val *claim);
yyjson_mut_val *kube_claim_allocation(yyjson_mut_val *claim);
yyjson_mut_val *kube_claim_results(yyjson_mut_val *claim);
yyjson_mut_val *kube_claim_users(yyjson_mut_val *claim);

/* The first item of `list` whose member `field` is `value`; NULL if there is none. */
yyjson_mut_val *kube_claim_find(yyjson_mut_val *list, const char *field, struct kvs_view value);

/* The first allocation result or device status in `list` for the same device and share. */
yyjson_mut_val *kube_claim_find_device(yyjson_mut_val *list, yyjson_mut_val *like);

/* An entry of status.reservedFor. */
bool kube_claim_user_is_pod(yyjson_mut_val *user);

/* Splits at the first slash. Without one, returns false and `text` in `ret_after`. */
bool kube_claim_split(struct kvs_view text,
                      struct kvs_view *ret_before,
                      struct kvs_view *ret_after);

#endif
