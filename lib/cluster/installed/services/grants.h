/* Gives the servers' users what they need of our files and folders. */
#ifndef CLUSTER_INSTALLED_GRANTS_H
#define CLUSTER_INSTALLED_GRANTS_H

#include "cluster/installed/state/state.h"

/* In a sync, before the units are written: the way to the programs, and current keys. */
bool grants_write(const struct host *h);
/* For the service manager, before it starts the component of this name. Data changes its owner
 * only now, when no process of an earlier release uses it, and whoever has put it there. */
bool grants_before_start(const char *component);
/* Returns to root the folders that may outlast the installation. */
void grants_withdraw(void);

#endif
