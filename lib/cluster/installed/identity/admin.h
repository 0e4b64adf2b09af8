/* The administrator's kubeconfig, HOST_ADMIN. It embeds its credentials, so that it can be copied.
 * Users edit it with `kubectl config`, so only the cluster and the user named "keelson" are ours.
 */
#ifndef KEELSON_HOST_ADMIN_H
#define KEELSON_HOST_ADMIN_H

#include "cluster/installed/state/state.h"

/* Creates the file, or updates our entries in it. Leaves a file without them alone. */
bool admin_write(const struct host *h);
/* Whether the file is absent or has our entries. */
bool admin_is_ours(void);
/* Removes the file unless it has other clusters or users. */
bool admin_remove(void);

#endif
