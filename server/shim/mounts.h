/* A container's root file system, which containerd leaves to the shim. Mounting and unmounting can
 * take seconds, so both run in a child, and end it after a failure. */
#ifndef SHIM_MOUNTS_H
#define SHIM_MOUNTS_H

#include "base/buf.h"

/* A containerd.types.Mount, as mount(2) takes it. The texts are owned. */
struct mount_plan {
    char *type;
    char *source;
    char *target; /* within the root file system */
    unsigned long flags;
    struct buf data; /* with a NUL */
    char *layers;    /* the folder to which an overlay's lower layers are relative; NULL: none */
    char *uid_map;   /* as in /proc/PID/uid_map; NULL: the IDs are not mapped */
    char *gid_map;
};

/* Returns NULL, or why the mount is refused. Call mounts_plan_fini in both cases. Pure. */
const char *mounts_plan(struct kvs_view mount, struct mount_plan *ret_plan);
void mounts_plan_fini(struct mount_plan *plan);

void mounts_apply(const struct mount_plan *plan, const char *bundle);
/* Unmounts whatever is mounted at or below the bundle's root file system. */
void mounts_remove(const char *bundle);

#endif
