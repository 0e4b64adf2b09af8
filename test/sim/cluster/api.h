/* The API server: the real registry with its admission plugins and caches, without HTTP,
 * authentication or authorization. */
#ifndef SIM_CLUSTER_API_H
#define SIM_CLUSTER_API_H

#include "kube/storage/registry/registry.h"
#include "network.h"

/* For sim_spawn. */
void api_main(struct sim_process *p, void *ctx);
/* NULL while no API server is ready. */
struct sim_process *api_process(void);
void api_serve(struct exchange *x);

/* While the store is written: whose request that is. NULL for the server's own writes, and for the
 * parts of an eviction or of the deletion of a collection. */
const struct exchange *api_writer(void);

/* The latest attempt to write something other than a heartbeat or an event. */
struct api_write {
    uint64_t at_ms;
    char text[200];
};

const struct api_write *api_last_write(void);

/* --- api_watch.c ------------------------------------------------------------------------------ */

/* Serves a list or a watch. */
void api_watch_serve(struct kube_registry *registry,
                     struct exchange *x,
                     const struct kube_route *route,
                     const struct kube_query *query);
/* Stops the events of a process's watches of `id` (KUBE_RES_COUNT: all). After `after_ms` they end
 * with 410 Gone. */
void api_watch_lose(struct sim_process *p, enum kube_resource_id id, uint64_t after_ms);

/* --- api_computed.c --------------------------------------------------------------------------- */

/* Answers requests for tokens and metrics, which are not stored. False for any other request. */
bool api_computed_serve(struct exchange *x);

#endif
