/* Keeps a machine running when the cluster's flags for components do not work on it, for example
 * because they name a file that it lacks. */
#ifndef KEELSON_HOST_FALLBACK_H
#define KEELSON_HOST_FALLBACK_H

#include "cluster/installed/state/state.h"

/* The label of a Node whose machine uses earlier flags. */
#define FALLBACK_LABEL "keelson.io/flags-not-applied"

/* If the cluster's flags are new to this machine, restarts its components with them. If one is
 * then unhealthy, returns to the earlier flags; that is no error. They are tried again once they
 * or a file that they name have changed. */
bool fallback_try_flags(struct host *h);
bool fallback_is_active(const struct host *h);

#endif
