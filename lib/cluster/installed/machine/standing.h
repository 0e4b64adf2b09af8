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

/* The reason, or "" if it is not barred. These functions ask no other machine. */
const char *standing_reason(const struct host *h);
void standing_diagnose(const struct host *h, yyjson_mut_val *findings);
/* Prints the finding if it is barred. */
bool standing_require(const struct host *h);
/* Also whether it has finished joining, and with `needs_server` runs the control plane. */
bool standing_require_ready(const struct host *h, bool needs_server);
/* For a command on a member: host_lock, disks_check, host_load and standing_require_ready. */
bool standing_open(struct host *h, bool needs_server);

#endif
