/* Who may talk to the store of a cluster: a CA of its own, since whoever reaches the store is
 * beyond the API server's rules, and users' certificates must not do there. Blocking; any thread.
 */
#ifndef KUBE_PKI_STORE_H
#define KUBE_PKI_STORE_H

#include "kvstore/err.h"

enum { KUBE_PKI_PATH_MAX = 1024 };

struct kube_pki_store {
    char ca_cert[KUBE_PKI_PATH_MAX];
    char server_cert[KUBE_PKI_PATH_MAX]; /* of store nodes, towards clients and each other */
    char server_key[KUBE_PKI_PATH_MAX];
    char client_cert[KUBE_PKI_PATH_MAX]; /* of API server, scheduler, controllers */
    char client_key[KUBE_PKI_PATH_MAX];
};

/* Makes what is missing in `dir`/store ("ca.crt", "server.crt", "client.crt" and their keys).
 * KVS_E_IO, KVS_E_TLS, KVS_E_NOMEM, in words in `error`. */
KVS_MUST_USE int
kube_pki_ensure_store(const char *dir, struct kube_pki_store *ret_files, struct kvs_error *error);

#endif
