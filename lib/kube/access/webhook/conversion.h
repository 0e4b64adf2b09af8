/* ConversionReview: what the webhook of a custom resource's definition is asked, and what has to be
 * right about its answer. Texts as k8s.io/apiextensions-apiserver/pkg/apiserver/conversion 1.32 has
 * them. Pure. */
#ifndef KUBE_WEBHOOK_CONVERSION_H
#define KUBE_WEBHOOK_CONVERSION_H

#include "kube/object/cache/item.h"
#include "kube/object/json/json.h"

struct kube_conversion_review {
    const char *version; /* of the review: kube_conversion_version */
    const char *uid;     /* of this question */
    const struct kube_resource *to;
    struct kube_item *const *items; /* each in its own version */
    size_t n;
};

/* The first version of the review that `webhook` (a definition's spec.conversion.webhook) lists and
 * that there is; NULL: none. */
const char *kube_conversion_version(yyjson_mut_val *webhook);

/* Appends the question. KVS_E_NOMEM. */
KVS_MUST_USE int kube_conversion_write(const struct kube_conversion_review *review, struct buf *to);

/* Reads the answer into `doc`: the objects, in order, each with the metadata that it had, labels
 * and annotations apart. KVS_E_INVALID: `why` gets the sentence for the client; KVS_E_NOMEM. */
KVS_MUST_USE int kube_conversion_read(const struct kube_conversion_review *review,
                                      struct kvs_view body,
                                      yyjson_mut_doc *doc,
                                      yyjson_mut_val **ret_objects,
                                      struct buf *why);

/* "conversion webhook for example.com/v1, Kind=Widget", with which such sentences begin: of the
 * first item. Out of memory marks the buffer. */
void kube_conversion_name(const struct kube_conversion_review *review, struct buf *to);

#endif
