/* Authorization: runs RBAC, the node authorizer and webhooks in the configured order. The
 * configuration is reloaded when its file changes. Administrators are always allowed first.
 *
 * A call that waits for a webhook runs its decision again (users/reviewer.h). Loop thread. */
#ifndef KUBE_API_DECIDE_H
#define KUBE_API_DECIDE_H

#include "kube/api/api_int.h"
#include "kube/access/auth/access.h"

struct api_decisions;

/* Validates the configuration without starting anything. */
KVS_MUST_USE int api_decisions_check(const struct kube_decision_options *o,
                                     struct kvs_error *error);

/* File errors are described in `error`. */
KVS_MUST_USE int api_decisions_new(struct kube_api *api,
                                   const struct kube_api_options *options,
                                   struct api_decisions **ret_decisions,
                                   struct kvs_error *error);
void api_decisions_free(struct api_decisions *d); /* NULL is allowed */

struct api_decision {
    bool allowed;
    bool denied;       /* explicitly; otherwise no authorizer allowed it */
    const char *error; /* why an authorizer failed, in the call's arena; NULL: none did */
    uint64_t *count; /* the metric of this decision, until the next turn of the loop; NULL: none */
};

/* 0, API_WAITS, KVS_E_NOMEM. `reason` (NULL or empty) gets the reason for the decision. */
KVS_MUST_USE int api_decide(struct api_call *c,
                            const struct kube_user *user,
                            const struct kube_access *access,
                            struct buf *reason,
                            struct api_decision *ret_decision);

/* Appends how many requests each authorizer has allowed and denied since the configuration was
 * read. */
void api_decisions_metrics(const struct kube_api *api, struct buf *to);

/* True if a webhook takes part, so that a user's permissions cannot be listed. */
bool api_decisions_ask(const struct kube_api *api);

#endif
