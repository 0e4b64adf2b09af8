/* Local volumes with the mode Filesystem whose path is a block device. Each pod has its own mount.
 * A device without any signature is formatted first. nfs_release unmounts them. */
#ifndef KUBELET_LOCAL_DEVICE_H
#define KUBELET_LOCAL_DEVICE_H

#include "kube/node/kubelet/driver/kubelet.h"

#define LOCAL_DEVICES "/volumes/kubernetes.io~local-device"

/* True for the mount point of such a volume. */
bool local_device_is_path(const char *path);

/* Call after volumes_prepare, and hold the pod. `done` is called once, possibly before this
 * returns; `why` is NULL on success. */
void local_devices_mount(struct pod *p, void (*done)(void *ctx, const char *why), void *ctx);

#endif
