/* `keelson upgrade --cluster`: upgrades all machines from one archive, one at a time.
 *
 * This server upgrades itself, and then offers the archive through its API server. It writes a
 * request for one machine after another into the cluster's settings. That machine's sync starts
 * rollout_serve, which downloads the archive, upgrades, and reports the result (report.h). */
#ifndef CLUSTER_INSTALLED_ROLLOUT_H
#define CLUSTER_INSTALLED_ROLLOUT_H

#include "cluster/installed/procedures/upgrade.h"

bool rollout_run(const struct upgrade_options *options);

/* `keelson run-upgrade`: ends an interrupted upgrade, or carries out a request for this machine. */
bool rollout_serve(void);
/* `keelson run-download`: fetches the requested archive. It runs as a separate process, because it
 * resets the scratch memory after each piece. */
bool rollout_download(void);

#endif
