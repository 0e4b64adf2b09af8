/* Files in HOST_ETC that look like settings, but that nothing reads. */
#ifndef CLUSTER_INSTALLED_UNREAD_H
#define CLUSTER_INSTALLED_UNREAD_H

#include "cluster/installed/state/given.h"
#include "cluster/installed/state/state.h"

/* Warns of each, with what to do. `config` is the flag --config. False if a new cluster would be
 * created without a file that was meant as its configuration. */
bool unread_check(const struct host *h, const struct given *given, const char *config);

#endif
