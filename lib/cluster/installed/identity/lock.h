/* The lock that lets one machine at a time restart its control plane or upgrade: the ConfigMap
 * kube-system/keelson-lock. It is not a Lease because nodes may only write their own Lease. It
 * expires after five minutes. */
#ifndef KEELSON_HOST_LOCK_H
#define KEELSON_HOST_LOCK_H

#include "cluster/script/api.h"

#define LOCK_PATH "/api/v1/namespaces/kube-system/configmaps/keelson-lock"

/* Waits for up to `wait_ms` while another node holds it. Succeeds at once if `node` holds it for
 * another purpose. Prints nothing; `ret_reason` (may be NULL) says why it failed. */
bool lock_take(struct api *api,
               const char *node,
               const char *purpose,
               unsigned wait_ms,
               const char **ret_reason);
/* Does nothing unless `node` holds it for this purpose. */
void lock_release(struct api *api, const char *node, const char *purpose);

#endif
