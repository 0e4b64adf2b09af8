/* Reads the configuration of image credential providers at startup. */
#ifndef KUBELET_PROVIDER_FILES_H
#define KUBELET_PROVIDER_FILES_H

#include "kube/node/kubelet/driver/options.h"
#include "kvstore/err.h"

/* Sets `providers` from the file or directory `provider_config`, and checks that each program
 * exists. KVS_E_IO, KVS_E_MALFORMED, KVS_E_INVALID; sets `error`. */
KVS_MUST_USE int provider_files_read(struct kubelet_options *o, struct kvs_error *error);

#endif
