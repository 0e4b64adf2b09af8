/* WireGuard: this node's key, and the peers of the device. Blocking; any thread. */
#ifndef KUBE_PROXY_WIREGUARD_H
#define KUBE_PROXY_WIREGUARD_H

#include "kube/node/proxy/pod_network.h"
#include "kvstore/err.h"

/* Checks that the kernel has WireGuard, and reads FOLDER/private.key, which is created if it is
 * missing. KVS_E_UNAVAILABLE, KVS_E_IO, KVS_E_INVALID, with a message in `error`. */
KVS_MUST_USE int
wireguard_prepare(const char *folder, struct pod_key *ret_private_key, struct kvs_error *error);

/* Sets the key, port and peers of the existing device. Sessions with unchanged peers continue. 0 or
 * an errno. */
KVS_MUST_USE int wireguard_settle(const struct pod_tunnel *t,
                                  const struct pod_key *private_key,
                                  struct pod_key *ret_public_key);

#endif
