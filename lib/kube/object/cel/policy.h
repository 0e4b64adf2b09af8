/* Admission policies and the match conditions of webhooks: compiled once, then evaluated
 * for each request that their rules match. Messages are those of Kubernetes 1.32. Constant once
 * compiled; any thread. */
#ifndef KUBE_CEL_POLICY_H
#define KUBE_CEL_POLICY_H

#include "kube/object/cel/authorizer.h"
#include "kube/object/json/json.h"
#include "kube/object/meta/field_error.h"

struct kube_cel_policy;

/* Compiles the expressions of a policy's spec; with `is_webhook`, the matchConditions of a webhook.
 * `spec` is at `path`, and may be freed afterwards. With `errors`, the policy is only checked, as
 * strictly as Kubernetes 1.`minor` does, and must not be run. With NULL, types may be left to run
 * time, as earlier releases allowed; an invalid expression fails whenever it is evaluated.
 * KVS_E_NOMEM. */
KVS_MUST_USE int kube_cel_policy_new(yyjson_mut_val *spec,
                                     const struct kube_path *path,
                                     bool is_webhook,
                                     unsigned minor,
                                     struct kube_errors *errors,
                                     struct kube_cel_policy **ret_policy);
void kube_cel_policy_free(struct kube_cel_policy *policy); /* NULL is allowed */
/* True if any expression uses `authorizer`. */
bool kube_cel_policy_asks(const struct kube_cel_policy *policy);

/* What expressions see; NULL is null. */
struct kube_cel_policy_input {
    yyjson_mut_val *object;
    yyjson_mut_val *old;
    yyjson_mut_val *request;   /* of an AdmissionReview */
    yyjson_mut_val *params;    /* the binding's parameters */
    yyjson_mut_val *namespace; /* the object's */
    const struct kube_cel_authorizer *authorizer;
};

/* Whether all matchConditions are true. KVS_E_INVALID: some failed and none was false; `message`
 * gets the reason. KVS_E_NOMEM. */
KVS_MUST_USE int kube_cel_policy_matches(const struct kube_cel_policy *policy,
                                         const struct kube_cel_policy_input *input,
                                         bool *ret_matches,
                                         struct buf *message);

/* A failed validation, or the result of an audit annotation. */
struct kube_cel_finding {
    bool is_failure; /* an evaluation error, so the policy's failurePolicy decides */
    size_t index;    /* of the validation; 0 for a condition that failed */
    struct kvs_view message;
    const char *reason;     /* "Invalid", "Forbidden", ...: the policy's */
    const char *annotation; /* its key, and `message` is its value or failure; NULL: a validation */
};

/* Calls `found` for each validation that does not hold, then for each audit annotation that has a
 * value or fails; not at all if the request does not match the policy's conditions. Stops if
 * `found` returns non-zero, and returns that. KVS_E_NOMEM. */
KVS_MUST_USE int kube_cel_policy_judge(const struct kube_cel_policy *policy,
                                       const struct kube_cel_policy_input *input,
                                       int (*found)(void *ctx,
                                                    const struct kube_cel_finding *finding),
                                       void *ctx);

size_t kube_cel_policy_n_mutations(const struct kube_cel_policy *policy);

/* Evaluates a mutation into `doc`: a list is a JSON patch, an object is an apply configuration.
 * KVS_E_INVALID with the reason in `message`; KVS_E_NOMEM. */
KVS_MUST_USE int kube_cel_policy_mutation(const struct kube_cel_policy *policy,
                                          size_t index,
                                          const struct kube_cel_policy_input *input,
                                          yyjson_mut_doc *doc,
                                          yyjson_mut_val **ret_patch,
                                          struct buf *message);

#endif
