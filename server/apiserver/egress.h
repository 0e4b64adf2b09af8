/* The file of --egress-selector-config-file. At start-up. */
#ifndef APISERVER_EGRESS_H
#define APISERVER_EGRESS_H

#include "rpc/rpc_exchange.h"

/* Reads the proxy for the network "cluster". Its address has an empty host if there is none, or if
 * `path` is NULL or empty. The caller frees its TLS context. KVS_E_INVALID, KVS_E_TLS, KVS_E_NOMEM,
 * in words in `error`. */
KVS_MUST_USE int
egress_read(const char *path, struct rpc_proxy *ret_proxy, struct kvs_error *error);

#endif
