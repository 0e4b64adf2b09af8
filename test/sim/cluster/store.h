/* A model of the store behind kvstore/client.h, with the calls that the registry makes. The real
 * store has its own simulator (node_sim). Leases never expire: only events have them. */
#ifndef SIM_CLUSTER_STORE_H
#define SIM_CLUSTER_STORE_H

#include "sim.h"

uint64_t store_revision(void);
/* Stops the events of the process's watches, and ends them as compacted after `after_ms`. */
void store_lose_watches(struct sim_process *p, uint64_t after_ms);

#endif
