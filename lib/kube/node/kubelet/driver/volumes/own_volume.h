/* The directories of volumes that are removed with their pod: emptyDir, configMap, secret,
 * downwardAPI and projected. */
#ifndef KUBELET_OWN_VOLUME_H
#define KUBELET_OWN_VOLUME_H

#include "kube/node/kubelet/driver/volumes/folder.h"

/* The path of `volume`. For any other type, returns false and leaves `path` unchanged. */
bool own_volume_path(const struct pod *p, yyjson_mut_val *volume, char path[PATH_BYTES]);

/* True for the directory of such a type, like "kubernetes.io~secret". */
bool own_volume_is_directory(const char *name);

/* True for a tmpfs or huge pages. */
bool own_volume_is_in_memory(yyjson_mut_val *volume);

/* Creates the directory and mounts its tmpfs. An existing one keeps its contents, owner and mode.
 * KVS_E_UNSUPPORTED for an unknown medium, KVS_E_IO; sets `error`. */
KVS_MUST_USE int own_volume_make(struct pod *p, yyjson_mut_val *volume, struct kvs_error *error);

/* Call only while no container of the pod runs: discards secrets and tokens that an earlier release
 * has put on the disk, so that they are written again to a tmpfs. */
void own_volume_upgrade(struct pod *p, yyjson_mut_val *volume);

#endif
