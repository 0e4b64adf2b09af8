/* The apiVersion and kind that a patch has left in an object. Clients often send those of another
 * object, or of a version that is no longer served. */
#ifndef KUBE_REQUEST_TYPE_H
#define KUBE_REQUEST_TYPE_H

#include "kube/storage/registry/registry.h"

/* Says why an object of this type cannot become one of `r`. */
void request_explain_type(const struct kube_resource *r,
                          struct kvs_view api_version,
                          struct kvs_view kind,
                          struct buf *why);

/* Gives `object` the apiVersion and kind of `*type`, which is the request's type, or becomes
 * another version of it that the object has to be converted from. KVS_E_MALFORMED: the patch is
 * invalid, for the reason in `why`. KVS_E_INVALID with q->status set. KVS_E_NOMEM. */
KVS_MUST_USE int request_settle_type(struct kube_request *q,
                                     yyjson_mut_val *object,
                                     const struct kube_resource **type,
                                     struct buf *why);

/* Sets the status for a PATCH whose content type is none that the resource takes: KVS_E_INVALID. */
KVS_MUST_USE int request_check_patch_media(struct kube_request *q);

#endif
