/* Volumes that are directories of this node: VOLUME_DIRECTORIES (kube/object/volume/volume.h). */
#ifndef KUBELET_DIRECTORIES_H
#define KUBELET_DIRECTORIES_H

#include "kube/node/kubelet/driver/server/serve.h"

/* Creates the directory, writable by all users because it has no owner yet. KVS_E_IO; sets
 * `error`. */
KVS_MUST_USE int directories_make(const char *path, struct kvs_error *error);

/* DELETE /volumes/NAME. Succeeds also if the directory does not exist. */
void serve_volumes(const struct serve_request *request);

#endif
