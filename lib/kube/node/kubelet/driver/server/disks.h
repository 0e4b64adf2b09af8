/* How full disks are, and what has passed through network interfaces. Blocking, a tree for as long
 * as it takes to walk: for a worker's thread. */
#ifndef KUBELET_DISKS_H
#define KUBELET_DISKS_H

#include "kube/node/kubelet/usage.h"

/* The file system of `path`; unknown if there is none. */
void disks_system(const char *path, struct kubelet_disk *ret_disk);

/* The same, but used by what is below `path`. */
void disks_tree(const char *path, struct kubelet_disk *ret_disk);

/* The interfaces that process `pid` sees; 0: our own. None if it has ended. */
void disks_links(int pid, struct arena *arena, struct kubelet_links *ret_links);

#endif
