/* Whether this machine may act as the member that its disk describes. It is barred while it has
 * other hardware, and for good once `barred` in its state has one of the reasons below. Then only
 * containerd and an idle agent run, and `reset` does not touch the cluster. */
#ifndef CLUSTER_INSTALLED_STANDING_H
#define CLUSTER_INSTALLED_STANDING_H

#include "cluster/installed/state/state.h"

#define STANDING_COPY      "disk-copied"
#define STANDING_DISPLACED "name-taken"
#define STANDING_REMOVED   "machine-removed"
/* Its store keeps running: for a last backup, and so that servers that return later have a quorum
 * and learn the same. */
#define STANDING_REPLACED "cluster-replaced"

/* An annotation of a Node: how often its disk has moved to other hardware. */
#define STANDING_ADOPTIONS "keelson.io/adoptions"

/* The reason, or "" if it is not barred. These three ask no other machine. */
const char *standing_reason(const struct host *h);
void standing_diagnose(const struct host *h, yyjson_mut_val *findings);
/* Prints the finding if it is barred. */
bool standing_require(const struct host *h);
/* For the service manager, before it starts the component of this name. */
bool standing_allows(const char *component);

/* Bars the machine if the cluster says so, and stops its components and pods. A cluster that does
 * not answer is no error. Also updates the description of the hardware. */
bool standing_verify(struct host *h);
/* Bars the machine if the node's kubelet answers at its saved address, which this machine lacks. */
bool standing_verify_alone(struct host *h);
/* Stops what may not run on a barred machine. */
void standing_enforce(const struct host *h);
/* Makes this hardware the member's, unless the original runs. The caller saves the state. */
bool standing_adopt(struct host *h);

#endif
