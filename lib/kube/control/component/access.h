/* Authenticates and authorizes requests to a component's port.
 *
 * The user is the first of: the one that a front proxy names, that of a client certificate, that of
 * a bearer token (TokenReview), system:anonymous. Credentials that are not valid give 401.
 *
 * Allowed are the open paths, the group system:masters, GET /metrics by system:monitoring, and what
 * a SubjectAccessReview allows. Loop thread. */
#ifndef KUBE_COMPONENT_ACCESS_H
#define KUBE_COMPONENT_ACCESS_H

#include "kube/control/component/component.h"
#include "kube/object/rest/status.h"
#include "rpc/rpc_server.h"

struct component_access;

struct component_access_options {
    struct loop *loop;
    struct log *log;
    const char *agent;
    const struct kube_component_access *how;
    /* Has to complete the call. `refusal` NULL: it is allowed. */
    void (*decided)(void *ctx, struct rpc_call *call, const struct kube_status *refusal);
    void *ctx;
};

/* Borrows what the options point to. Errors as kube_https_open. */
KVS_MUST_USE int component_access_open(const struct component_access_options *options,
                                       struct component_access **ret_access,
                                       struct kvs_error *error);

/* Runs `decided` now, or once the API server has answered; or fails the call. */
void component_access_check(struct component_access *access, struct rpc_call *call);

/* Fails the calls that wait for a review. NULL is allowed. */
void component_access_free(struct component_access *access);

#endif
