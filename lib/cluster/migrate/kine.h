/* The SQLite file of k3s. Its table `kine` has a row for each change, whose id is the revision. */
#ifndef CLUSTER_MIGRATE_KINE_H
#define CLUSTER_MIGRATE_KINE_H

#include <stdbool.h>

/* Writes the current objects to the new file `to`, as a snapshot of etcd without its checksum.
 * SQLite may change `path` and the files beside it, so that must be a copy. */
bool kine_convert(const char *path, const char *to);

#endif
