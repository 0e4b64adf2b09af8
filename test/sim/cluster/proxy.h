/* The service proxy of the node n0: the real planner, with a mode whose kernel is a table. */
#ifndef SIM_CLUSTER_PROXY_H
#define SIM_CLUSTER_PROXY_H

#include "sim.h"

void proxy_main(struct sim_process *p, void *program);

/* The IPv4 endpoints of a service's port, each with a blank before and after it; NULL if the kernel
 * has no rule for the port. */
const char *proxy_targets_of(const char *namespace, const char *service, int port);
size_t proxy_count_rules(void);

#endif
