/* Finds out that this machine may no longer act as its member (machine/standing.h), and stops what
 * may then not run. */
#ifndef CLUSTER_INSTALLED_BARRING_H
#define CLUSTER_INSTALLED_BARRING_H

#include "cluster/installed/machine/standing.h"

/* For the service manager, before it starts the component of this name. */
bool barring_allows(const char *component);

/* Bars the machine if the cluster says so, and stops its components and pods. A cluster that does
 * not answer is no error. Also updates the description of the hardware. */
bool barring_verify(struct host *h);
/* Bars the machine if the node's kubelet answers at its saved address, which this machine lacks. */
bool barring_verify_alone(struct host *h);
/* The reason for which these two would bar it, or "". Changes nothing. */
const char *barring_find_reason(const struct host *h);
/* Stops what may not run on a barred machine. */
void barring_enforce(const struct host *h);
/* Makes this hardware the member's, unless the original runs. The caller saves the state. */
bool barring_adopt(struct host *h);

#endif
