/* ConversionReview: writes the request to a custom resource's conversion webhook, and validates the
 * response. Messages are those of k8s.io/apiextensions-apiserver/pkg/apiserver/conversion 1.32.
 * Pure. */
#ifndef KUBE_WEBHOOK_CONVERSION_H
#define KUBE_WEBHOOK_CONVERSION_H

#include "kube/object/cache/item.h"
#include "kube/object/json/json.h"

struct kube_conversion_review {
    const char *version; /* of the review: kube_conversion_version */
    const char *uid;     /* of this review */
    const struct kube_resource *to;
    struct kube_item *const *items; /* each in its own version */
    size_t n;
};

/* The first supported review version that `webhook` (a definition's spec.conversion.webhook) lists;
 * NULL: none. */
const char *kube_conversion_version(yyjson_mut_val *webhook);

/* Appends the request. KVS_E_NOMEM. */
KVS_MUST_USE int kube_conversion_write(const struct kube_conversion_review *review, struct buf *to);

/* Parses the response into `doc`. The objects are in order and keep their original metadata, except
 * for labels and annotations. KVS_E_INVALID: `why` gets the message for the client; KVS_E_NOMEM. */
KVS_MUST_USE int kube_conversion_read(const struct kube_conversion_review *review,
                                      struct kvs_view body,
                                      yyjson_mut_doc *doc,
                                      yyjson_mut_val **ret_objects,
                                      struct buf *why);

/* Appends the prefix of such messages, from the first item: "conversion webhook for example.com/v1,
 * Kind=Widget". Out of memory marks the buffer. */
void kube_conversion_name(const struct kube_conversion_review *review, struct buf *to);

#endif
