/* The file of --egress-selector-config-file. At start-up. */
#ifndef APISERVER_EGRESS_H
#define APISERVER_EGRESS_H

#include "base/arena.h"
#include "kube/api/api.h"

/* Reads the proxy for the network "cluster"; its texts are in `arena`. It has no URL if there is
 * none, or if `path` is NULL or empty. `ret_has_egress`: the networks that the file names.
 * KVS_E_INVALID, in words in `error`; KVS_E_NOMEM. */
KVS_MUST_USE int egress_read(const char *path,
                             struct arena *arena,
                             struct kube_cluster_proxy *ret_proxy,
                             bool ret_has_egress[LOGIN_EGRESS_COUNT],
                             struct kvs_error *error);

#endif
