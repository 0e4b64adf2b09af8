/* Checks files of certificates and keys that users supply. Blocking; any thread. */
#ifndef KUBE_PKI_PEM_FILE_H
#define KUBE_PKI_PEM_FILE_H

#include "base/attr.h"
#include "kvstore/err.h"

/* The file has at least one intact certificate. Otherwise KVS_E_TLS, and `error` has
 * the file and the cause. */
KVS_MUST_USE int kube_pki_check_cert_file(const char *file, struct kvs_error *error);

/* `key_file` has a private key, which belongs to the first certificate of `cert_file` unless that
 * is NULL. Errors likewise. */
KVS_MUST_USE int
kube_pki_check_key_file(const char *cert_file, const char *key_file, struct kvs_error *error);

#endif
