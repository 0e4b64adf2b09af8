/* Authentication and authorization on port 10250. */
#ifndef KUBELET_ACCESS_H
#define KUBELET_ACCESS_H

#include "kube/node/kubelet/driver/kubelet.h"
#include "rpc/rpc_server.h"

typedef void access_allowed_fn(struct kubelet *k, struct rpc_call *call);

/* Calls `allowed` now or after the API server's reviews, or rejects the request. */
void access_check(struct kubelet *k, struct rpc_call *call, access_allowed_fn *allowed);

#endif
