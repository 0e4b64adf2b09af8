/* What load balancers ask each node: has a service that takes only local endpoints any here? Each
 * such service has a port of its own for that. Loop thread. */
#ifndef KUBE_PROXY_BALANCERS_H
#define KUBE_PROXY_BALANCERS_H

#include "base/log.h"
#include "kube/node/proxy/world.h"
#include "loop/loop.h"

struct proxy_balancers {
    struct loop *loop;
    struct log *log;
    struct list all; /* struct balancer.node */
};

void proxy_balancers_init(struct proxy_balancers *b, struct loop *l, struct log *log);
void proxy_balancers_fini(struct proxy_balancers *b);

/* Opens and closes ports, and takes over the numbers, as the last script has them. A port that is
 * taken is logged, and tried again with the next change. */
void proxy_balancers_update(struct proxy_balancers *b, const struct proxy_world *w);

#endif
