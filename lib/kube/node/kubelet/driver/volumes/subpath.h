/* subPath mounts that cannot escape from their volume. */
#ifndef KUBELET_SUBPATH_H
#define KUBELET_SUBPATH_H

#include "kube/node/kubelet/driver/volumes/folder.h"

/* Mounts `path`, relative to the directory `volume`, on `target`, which it creates. Missing
 * directories are created with the volume's mode. KVS_E_INVALID if the path leaves the volume;
 * KVS_E_IO. Both set `error`. */
KVS_MUST_USE int
subpath_mount(const char *volume, const char *path, const char *target, struct kvs_error *error);

/* An O_PATH descriptor of `path` in `folder`, or -1 with errno: EXDEV if the path leaves
 * `folder`. */
int subpath_open_below(int folder, const char *path);

#endif
