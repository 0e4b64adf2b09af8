/* Health checks for load balancers: whether a service with a Local traffic policy has endpoints on
 * this node. Each such service has its own port for them. Loop thread. */
#ifndef KUBE_PROXY_BALANCERS_H
#define KUBE_PROXY_BALANCERS_H

#include "base/log.h"
#include "kube/node/proxy/world.h"
#include "loop/loop.h"

struct rpc_front;

struct proxy_balancers {
    struct loop *loop;
    struct log *log;
    struct rpc_front *front;
    struct list all; /* struct balancer.node */
};

void proxy_balancers_init(struct proxy_balancers *b,
                          struct loop *l,
                          struct log *log,
                          struct rpc_front *front);
void proxy_balancers_fini(struct proxy_balancers *b);

/* Opens and closes ports, and updates the endpoint counts, to match the last script. A port that is
 * in use is logged, and retried. */
void proxy_balancers_update(struct proxy_balancers *b, const struct proxy_world *w);

#endif
