/* AdmissionReview: the request to a webhook, and its response. Messages are those of Kubernetes
 * 1.32. Pure. */
#ifndef KUBE_WEBHOOK_REVIEW_H
#define KUBE_WEBHOOK_REVIEW_H

#include "kube/object/rest/route.h"
#include "kube/object/rest/user.h"
#include "kube/access/webhook/hooks.h"

struct kube_review {
    const struct kube_hook *hook;
    const struct kube_hook_request *request;
    const struct kube_resource *resource; /* the version in which the hook wants the object */
    const char *uid;                      /* of this review */
    struct kvs_view namespace;
    struct kvs_view name;
    const struct kube_user *user;   /* NULL: the server itself */
    const struct kube_query *query; /* its options */
    yyjson_mut_val *options;        /* of a deletion, from its body; NULL: it has none */
    bool dry_run;
    yyjson_mut_val *object; /* in that version; NULL: none */
    yyjson_mut_val *old;
};

/* Appends the request. KVS_E_NOMEM. */
KVS_MUST_USE int kube_review_write(const struct kube_review *review, struct buf *to);

struct kube_review_answer {
    yyjson_mut_val *patch; /* a JSON patch in the document; NULL: none */
    bool is_allowed;
};

/* Parses the response of `hook` into `doc`. Warnings are appended to `warnings`, each ended by a 0
 * byte. KVS_E_INVALID with `status` set: the request is denied. KVS_E_MALFORMED, with the reason in
 * `why`: the response is invalid, so the call has failed. KVS_E_NOMEM. */
KVS_MUST_USE int kube_review_read(const struct kube_hook *hook,
                                  const char *uid,
                                  struct kvs_view body,
                                  yyjson_mut_doc *doc,
                                  struct kube_review_answer *ret_answer,
                                  struct buf *warnings,
                                  struct kube_status *status,
                                  struct buf *why);

#endif
