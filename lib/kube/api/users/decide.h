/* May this user do that? The cluster's own roles, the rules for nodes, and webhooks, in the order
 * that the configuration gives; it is read again when its file changes. Administrators come first,
 * whatever it says.
 *
 * Asks webhooks, so it may have to be run again (users/reviewer.h). Loop thread. */
#ifndef KUBE_API_DECIDE_H
#define KUBE_API_DECIDE_H

#include "kube/api/api_int.h"
#include "kube/access/auth/access.h"

struct api_decisions;

/* Whether the configuration can be used at all, before anything is started. */
KVS_MUST_USE int api_decisions_check(const struct kube_decision_options *o,
                                     struct kvs_error *error);

/* Errors of files in words in `error`. */
KVS_MUST_USE int api_decisions_new(struct kube_api *api,
                                   const struct kube_api_options *options,
                                   struct api_decisions **ret_decisions,
                                   struct kvs_error *error);
void api_decisions_free(struct api_decisions *d); /* NULL is allowed */

struct api_decision {
    bool allowed;
    bool denied;       /* by a word that ends the matter; else nobody allows it */
    const char *error; /* why somebody could not be asked, in the call's arena; NULL */
    uint64_t *count; /* the metric of this decision, until the next turn of the loop; NULL: none */
};

/* 0, API_WAITS, KVS_E_NOMEM. `reason` (may be NULL, else it is empty) gets why, or why not. */
KVS_MUST_USE int api_decide(struct api_call *c,
                            const struct kube_user *user,
                            const struct kube_access *access,
                            struct buf *reason,
                            struct api_decision *ret_decision);

/* Appends how many requests each authorizer has allowed and denied since the configuration was
 * read. */
void api_decisions_metrics(const struct kube_api *api, struct buf *to);

/* Some decisions are a webhook's: nobody can list what a user may do. */
bool api_decisions_ask(const struct kube_api *api);

#endif
