/* The container runtime of the old installation, and its images. */
#ifndef CLUSTER_MIGRATE_OLD_RUNTIME_H
#define CLUSTER_MIGRATE_OLD_RUNTIME_H

#include "cluster/migrate/origin.h"

const char *old_runtime_socket(struct origin *origin);
/* Makes it answer. The containerd of k3s ends with k3s, and does not run while k3s waits for its
 * servers; this starts it as a service of its own, which finds the running pods. */
bool old_runtime_start(struct origin *origin);
/* Stops that service, if it runs. Prints nothing. */
void old_runtime_stop(void);
/* Exports the images of k3s' containerd to HOST_OLD_IMAGES. Fails only for those of k3s' folder of
 * archives, which may be in no registry. */
bool old_runtime_save_images(struct origin *origin);

#endif
