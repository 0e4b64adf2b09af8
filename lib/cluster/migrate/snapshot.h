/* `keelson restore --from`: creates a cluster from a snapshot of k3s or kubeadm. */
#ifndef CLUSTER_MIGRATE_SNAPSHOT_H
#define CLUSTER_MIGRATE_SNAPSHOT_H

#include "cluster/installed/procedures/settings.h"

/* `root` is a copy of the old server's files. `ignored` lists the values of --ignore. */
bool snapshot_restore(const char *file,
                      const char *root,
                      struct settings_flags flags,
                      yyjson_mut_val *ignored,
                      bool is_dry_run);

#endif
