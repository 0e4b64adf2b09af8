/* Servers take turns with restarts of their store and API server, so that the store keeps its
 * quorum and an API server stays up. See identity/lock.h. */
#ifndef CLUSTER_INSTALLED_TURN_H
#define CLUSTER_INSTALLED_TURN_H

#include "cluster/installed/state/state.h"

/* Whether this machine may restart them now. Without the lock it may only if they do not work
 * anyway, since the restart may be what repairs them. Call turn_end after a success. */
bool turn_take(const struct host *h, const char *purpose);
/* Hands the turn on, unless this server's API server has not come back. */
void turn_end(const struct host *h, const char *purpose);

#endif
