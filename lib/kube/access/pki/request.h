/* What somebody who wants a certificate has to make: a key, a request (PKCS #10), and a name for
 * the CertificateSigningRequest. Keys and requests are PEM. Blocking; any thread. */
#ifndef KUBE_PKI_REQUEST_H
#define KUBE_PKI_REQUEST_H

#include "kube/access/pki/pki.h"

/* Appends a new private key. KVS_E_TLS, KVS_E_NOMEM, in words in `error`. */
KVS_MUST_USE int kube_pki_new_key(struct buf *to, struct kvs_error *error);

/* Appends a request for `subject`, of which only the names count, signed with `key`. KVS_E_INVALID
 * if `key` is none; errors likewise. */
KVS_MUST_USE int kube_pki_new_request(struct kvs_view key,
                                      const struct kube_pki_subject *subject,
                                      struct buf *to,
                                      struct kvs_error *error);

/* Whether `request` was signed with `key`. */
bool kube_pki_request_is_of(struct kvs_view request, struct kvs_view key);

/* Appends "node-csr-HASH", as Kubernetes' kubelets name their first request: whoever asks for the
 * same with the same key finds the object that is there. Errors likewise. */
KVS_MUST_USE int kube_pki_request_name(struct kvs_view key,
                                       const struct kube_pki_subject *subject,
                                       const char *const *usages,
                                       size_t n_usages,
                                       struct buf *to,
                                       struct kvs_error *error);

#endif
