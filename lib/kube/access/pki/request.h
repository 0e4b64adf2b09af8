/* Creates what is needed to request a certificate: a key, a request (PKCS #10), and a name for the
 * CertificateSigningRequest. Keys and requests are PEM. Blocking; any thread. */
#ifndef KUBE_PKI_REQUEST_H
#define KUBE_PKI_REQUEST_H

#include "kube/access/pki/pki.h"

/* Appends a new private key. KVS_E_TLS, KVS_E_NOMEM, described in `error`. */
KVS_MUST_USE int kube_pki_new_key(struct buf *to, struct kvs_error *error);

/* Appends a request for `subject`, signed with `key`. Only the subject's names are used.
 * KVS_E_INVALID if `key` is not a key; other errors as above. */
KVS_MUST_USE int kube_pki_new_request(struct kvs_view key,
                                      const struct kube_pki_subject *subject,
                                      struct buf *to,
                                      struct kvs_error *error);

/* Appends a new key of a pod certificate's keyType, and an empty request that it has signed, as DER
 * in base64. Can take seconds. KVS_E_UNSUPPORTED, KVS_E_TLS. */
KVS_MUST_USE int kube_pki_new_stub(const char *key_type, struct buf *to_key, struct buf *to_stub);

/* Whether `request` was signed with `key`. */
bool kube_pki_request_is_of(struct kvs_view request, struct kvs_view key);

/* Appends "node-csr-HASH", as Kubernetes' kubelets name their first request. The same request with
 * the same key therefore finds the existing object. Errors as above. */
KVS_MUST_USE int kube_pki_request_name(struct kvs_view key,
                                       const struct kube_pki_subject *subject,
                                       const char *const *usages,
                                       size_t n_usages,
                                       struct buf *to,
                                       struct kvs_error *error);

#endif
