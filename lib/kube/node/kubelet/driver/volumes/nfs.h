/* NFS volumes, in a pod or claimed. Each pod has its own mount, at
 * ROOT/pods/UID/volumes/kubernetes.io~nfs/NAME. The kernel's mount table is the only state.
 *
 * An unreachable server blocks whatever touches its mount, so the programs mount and umount do
 * that. */
#ifndef KUBELET_NFS_H
#define KUBELET_NFS_H

#include "kube/node/kubelet/driver/kubelet.h"

/* The mount point for a volume or PersistentVolume of this name. */
void nfs_path(const struct pod *p, struct kvs_view name, char path[PATH_BYTES]);

/* True for a result of nfs_path. */
bool nfs_is_path(const char *path);

/* Mounts the NFS volumes that the pod's containers use. Call after volumes_prepare. `done` is
 * called once, possibly before this returns; `why` is NULL on success. */
void nfs_mount(struct pod *p, void (*done)(void *ctx, const char *why), void *ctx);

/* Makes a mount that is in progress fail soon. */
void nfs_cancel(struct pod *p);

/* Unmounts the NFS volumes and local devices of a pod whose containers have stopped, with their
 * subPaths. True if none is left. Otherwise the pod is stepped after each success; without a pod,
 * the next sweep continues. */
bool nfs_release(struct kubelet *k, const char *uid);

#endif
