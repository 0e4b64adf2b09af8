/* Passes requests for built-in resources that this server lacks to another API server of the
 * cluster that has them. Each peer keeps its address and its resources in the store (presence.h).
 * Custom resources and extension servers are the same on all servers. Loop thread. */
#ifndef KUBE_API_PEERS_H
#define KUBE_API_PEERS_H

#include "kube/api/api_int.h"

/* Sets api->peers if the options have a CA for them. KVS_E_NOMEM, KVS_E_TLS with `error` set. */
KVS_MUST_USE int api_peers_open(struct kube_api *api,
                                const struct kube_api_options *options,
                                struct kvs_error *error);
void api_peers_free(struct api_peers *p); /* NULL is allowed */

/* Appends this server's announcement. Out of memory marks the buffer. */
void api_peers_announce(struct kube_api *api, const struct net_addr *address, struct buf *to);
/* Replaces the known peers with those whose announcements are in the list. */
void api_peers_set(struct kube_api *api, const struct kube_store_list *list);

/* Takes an authorized call if only a peer serves its resource, and returns true then. */
bool api_peer(struct api_call *c);

/* Adds the peers' resources to the call's APIGroupDiscoveryList, unless it asks for ours alone. Out
 * of memory marks the buffer. */
void api_peers_tell(struct api_call *c, struct buf *json);

#endif
