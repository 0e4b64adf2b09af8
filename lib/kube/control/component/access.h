/* Authenticates and authorizes requests to a component's port.
 *
 * The user is taken from the first of: front proxy headers, a client certificate, a bearer token
 * (TokenReview). Otherwise it is system:anonymous. Invalid credentials get 401.
 *
 * A request is allowed if its path is open, its user is in system:masters, it is GET /metrics by
 * system:monitoring, or a SubjectAccessReview allows it. Loop thread. */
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
    /* Must complete the call. `refusal` is NULL if the request is allowed. */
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
