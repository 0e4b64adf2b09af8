/* Disk usage and network counters. Blocking, in disks_tree for a whole walk; for a worker
 * thread. */
#ifndef KUBELET_DISKS_H
#define KUBELET_DISKS_H

#include "kube/node/kubelet/resources/usage.h"

/* The file system of `path`; unknown if there is none. */
void disks_system(const char *path, struct kubelet_disk *ret_disk);

/* The same, but the usage is that of the tree at `path`. */
void disks_tree(const char *path, struct kubelet_disk *ret_disk);

/* The network interfaces of process `pid`; 0 means this process. None if it has exited. */
void disks_links(int pid, struct arena *arena, struct kubelet_links *ret_links);

#endif
