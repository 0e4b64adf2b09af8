/* Stopping and deleting a cluster from outside. These print errors, and nothing else. */
#ifndef KEELSON_ENDING_H
#define KEELSON_ENDING_H

#include "cluster/local/cluster.h"

/* Returns when its processes have ended, and what it had on the machine is gone. Also after a
 * crash. */
bool ending_stop(const struct cluster *c);

/* Stops it, and deletes its files, its record and its context in the user's kubeconfig. */
bool ending_delete(const struct cluster *c);

#endif
