/* The state that members share through the API server, as two Secrets in kube-system:
 *
 *     keelson-cluster   cluster_state.h; all nodes read it
 *     keelson-keys      keys.h, encrypted with its own seal key, which is only on
 *                       the servers' disks. Permission to read Secrets does not reveal the CA.
 *
 * Keys are written first and read last, so they are never older than the generation. */
#ifndef KEELSON_HOST_SHARED_H
#define KEELSON_HOST_SHARED_H

#include "cluster/installed/state/keys.h"
#include "cluster/installed/state/state.h"
#include "cluster/script/api.h"
#include "kube/access/auth/joining.h"
#include "kube/access/auth/proxies.h"

#define SHARED_SECRETS "/api/v1/namespaces/kube-system/secrets"
#define SHARED_CLUSTER SHARED_SECRETS "/keelson-cluster"

/* Annotations of a Node: the `id` of its machine, and the generation that is in effect there. */
#define SHARED_MACHINE    KUBE_JOINING_MACHINE
#define SHARED_GENERATION KUBE_PROXIES_GENERATION

/* These change a document. False refuses the change, with the error printed. */
typedef bool shared_cluster_fn(struct cluster_state *cluster, const void *argument);
typedef bool shared_keys_fn(struct keys *keys, const void *argument);

/* Of a response for SHARED_CLUSTER. NULL, silently, if it has none. */
struct cluster_state *shared_decode_cluster(struct api_response r);
/* These three return NULL after an error. */
struct cluster_state *shared_get_cluster(struct api *api);
struct keys *shared_get_keys(struct api *api, const char *seal_key);
/* The same with the seal in this server's own keys. */
struct keys *shared_read_keys(struct api *api, const struct keys *own);

/* Replaces this machine's copies. A server publishes its copies if the Secrets are absent. */
bool shared_fetch(struct host *h, struct api *api);
/* Replaces the Secrets with this server's copies. */
bool shared_publish(const struct host *h, struct api *api);
bool shared_publish_cluster(struct api *api, const struct cluster_state *cluster);

/* Changes the cluster's settings, retrying after conflicts, and saves them on this machine. The
 * generation grows if anything has changed. */
bool shared_change(struct host *h,
                   struct api *api,
                   shared_cluster_fn *change,
                   const void *argument);
/* The same for the keys. Always starts a new generation. */
bool shared_change_keys(struct host *h,
                        struct api *api,
                        shared_keys_fn *change,
                        const void *argument);
/* Enters this machine among the servers, with its current address. */
bool shared_add_server(struct host *h, struct api *api);
/* Takes it out again, so that it can try to join once more. */
bool shared_withdraw_server(struct host *h, struct api *api);
/* Takes any server out for good; see removal.h. */
bool shared_remove_server(struct host *h, struct api *api, const char *name);
void shared_set_trust(struct cluster_state *cluster, const struct keys *keys);

#endif
