/* Volumes that are directories of this node: VOLUME_DIRECTORIES (kube/object/volume/volume.h). */
#ifndef KUBELET_DIRECTORIES_H
#define KUBELET_DIRECTORIES_H

#include "kube/node/kubelet/driver/server/serve.h"

/* For the first pod that uses it; open to all users, since nobody owns it yet. KVS_E_IO, in words
 * in `error`. */
KVS_MUST_USE int directories_make(const char *path, struct kvs_error *error);

/* DELETE /volumes/NAME: one that is not there has been removed. */
void serve_volumes(const struct serve_request *request);

#endif
