/* The state that members share through the API server, as two Secrets in kube-system:
 *
 *     keelson-cluster   `cluster` of state.h; all nodes read it
 *     keelson-keys      the document of keys.h, encrypted with its own sealKey, which is only on
 *                       the servers' disks. Permission to read Secrets does not reveal the CA.
 *
 * Keys are written first and read last, so they are never older than the generation. */
#ifndef KEELSON_HOST_SHARED_H
#define KEELSON_HOST_SHARED_H

#include "cluster/installed/state/state.h"
#include "cluster/script/api.h"
#include "kube/access/auth/joining.h"
#include "kube/access/auth/proxies.h"

#define SHARED_SECRETS "/api/v1/namespaces/kube-system/secrets"
#define SHARED_CLUSTER SHARED_SECRETS "/keelson-cluster"

/* Annotations of a Node: the `id` of its machine, and the generation that is in effect there. */
#define SHARED_MACHINE    KUBE_JOINING_MACHINE
#define SHARED_GENERATION KUBE_PROXIES_GENERATION

/* Changes a document. False refuses the change, with the error printed. */
typedef bool shared_change_fn(yyjson_mut_val *document, const void *argument);

/* Of a response for SHARED_CLUSTER. NULL, silently, if it has none. */
yyjson_mut_val *shared_decode_cluster(struct api_response r);
yyjson_mut_val *shared_get_cluster(struct api *api);
yyjson_mut_val *shared_get_keys(struct api *api, const char *seal_key);

/* Replaces this machine's copies. A server publishes its copies if the Secrets are absent. */
bool shared_fetch(struct host *h, struct api *api);
/* Replaces the Secrets with this server's copies. */
bool shared_publish(struct host *h, struct api *api);
bool shared_publish_cluster(struct api *api, yyjson_mut_val *cluster);
/* Changes the cluster's settings, retrying after conflicts, and saves them on this machine. The
 * generation grows if anything has changed. */
bool shared_change(struct host *h, struct api *api, shared_change_fn *change, const void *argument);
/* The same for the keys. Always starts a new generation. */
bool shared_change_keys(struct host *h,
                        struct api *api,
                        shared_change_fn *change,
                        const void *argument);
/* Applies settings_merge to the cluster's settings. */
bool shared_merge(struct host *h, struct api *api, yyjson_mut_val *given);
/* Sets this server's entry in `servers`. With `address` NULL, removes that of any server. */
bool shared_set_server(struct host *h, struct api *api, const char *name, const char *address);
/* Sets `trust` in `cluster`. */
void shared_set_trust(yyjson_mut_val *cluster, yyjson_mut_val *keys);

#endif
