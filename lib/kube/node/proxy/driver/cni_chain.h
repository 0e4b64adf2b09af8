/* Service meshes and administrators append plugins to the network's CNI configuration. Pure. */
#ifndef KUBE_PROXY_CNI_CHAIN_H
#define KUBE_PROXY_CNI_CHAIN_H

#include "base/arena.h"

/* The text that the file should have: `ours`, followed by the foreign plugins of `present`. If
 * `present` already means that, it is the result. Borrows from the arguments, or is in `arena`.
 * `ret_is_invalid` tells that `present` is neither empty nor JSON. */
struct kvs_view cni_chain_merge(struct kvs_view ours,
                                struct kvs_view present,
                                struct arena *arena,
                                bool *ret_is_invalid);

#endif
