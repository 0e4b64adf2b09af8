/* The lock that lets one machine at a time restart its control plane or upgrade: the ConfigMap
 * kube-system/keelson-lock. It is not a Lease because nodes may only write their own Lease.
 *
 * It expires after five minutes. But a server keeps it for as long as its API server has not come
 * back, so that the next one does not fail in the same way. */
#ifndef KEELSON_HOST_LOCK_H
#define KEELSON_HOST_LOCK_H

#include "cluster/installed/state/state.h"
#include "cluster/script/api.h"

#define LOCK_PATH "/api/v1/namespaces/kube-system/configmaps/keelson-lock"

/* Waits for up to `wait_ms` while another node holds it. Succeeds at once if this one holds it for
 * another purpose. Returns NULL, or the reason why it has failed. */
const char *lock_take(const struct host *h, struct api *api, const char *purpose, unsigned wait_ms);
/* Does nothing unless `node` holds it for this purpose; NULL stands for any purpose. */
void lock_release(struct api *api, const char *node, const char *purpose);
/* In place of lock_release, if this server has not come back: the others then do not wait. */
void lock_abandon(const struct host *h, struct api *api);
/* Adds a finding while a server that has not come back holds it. */
void lock_diagnose(const struct host *h, struct api *api, yyjson_mut_val *findings);

#endif
