/* The mounts of pods' volumes that may depend on a program in another pod: those of CSI drivers,
 * NFS and disks. Scratch memory. */
#ifndef CLUSTER_MIGRATE_SERVED_MOUNTS_H
#define CLUSTER_MIGRATE_SERVED_MOUNTS_H

#include "cluster/script/scratch.h"

struct served_mount {
    struct served_mount *next;
    const char *point;
    const char *pod_uid; /* "": a driver has staged the volume here */
    const char *device;  /* "MAJOR:MINOR" */
    bool is_remote;      /* a file system of the network, which may itself lie on a served disk */
};

/* In the order in which they can be unmounted. `mountinfo` is the text of that file in /proc, and
 * `kubelet` the kubelet's folder without links. Pure. */
struct served_mount *served_mounts_find(const char *mountinfo, const char *kubelet);
/* Writes what is pending, and unmounts it for real. Gives up after two minutes. */
bool served_mount_remove(const struct served_mount *m);

#endif
