/* Parts of volumes, mounted so that no container can lead them out of the volume. */
#ifndef KUBELET_SUBPATH_H
#define KUBELET_SUBPATH_H

#include "kube/node/kubelet/driver/volumes/folder.h"

/* Mounts what `path` below the folder `volume` is on `target`, which is made; folders that are
 * missing are made with the mode of the volume. KVS_E_INVALID: it leads out of the volume;
 * KVS_E_IO; in words in `error`.
 */
KVS_MUST_USE int
subpath_mount(const char *volume, const char *path, const char *target, struct kvs_error *error);

/* An O_PATH descriptor of `path` in `folder`. -1 with errno: EXDEV if it leads out of it. */
int subpath_open_below(int folder, const char *path);

#endif
