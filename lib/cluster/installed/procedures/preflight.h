/* Checks whether this machine can become a member, before anything on it is changed. */
#ifndef KEELSON_HOST_PREFLIGHT_H
#define KEELSON_HOST_PREFLIGHT_H

#include "cluster/installed/state/state.h"

/* Prints every problem, with what to do about it. */
bool preflight_check(const struct host *h);
/* For a server: whether it could hold the cluster's virtual address, if there is one. */
bool preflight_check_virtual_address(const struct host *h);

#endif
