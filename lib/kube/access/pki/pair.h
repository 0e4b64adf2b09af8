/* A certificate and its key in one file, as kubelets keep them:
 *
 *     DIR/kubelet-client-current.pem -> DIR/kubelet-client-2026-12-21-17-30-00.pem
 *
 * The link moves when the new file is whole: whoever opens it has a certificate with its key.
 * Blocking; any thread. */
#ifndef KUBE_PKI_PAIR_H
#define KUBE_PKI_PAIR_H

#include "kube/access/pki/pki.h"

struct kube_pki_life {
    int64_t from_s; /* since 1970 */
    int64_t until_s;
};

/* When the certificate in the PEM text `cert` holds, of which `key` is the key. `subject` (NULL:
 * anybody) has to be in it, with all of its names. KVS_E_TLS (they are none, or not a pair),
 * KVS_E_INVALID (somebody else's), in words in `error`. */
KVS_MUST_USE int kube_pki_check_pair(struct kvs_view cert,
                                     struct kvs_view key,
                                     const struct kube_pki_subject *subject,
                                     struct kube_pki_life *ret_life,
                                     struct kvs_error *error);

/* Writes DIR/NAME-TIME.pem and lets DIR/NAME-current.pem point there. KVS_E_IO, KVS_E_NOMEM,
 * likewise. */
KVS_MUST_USE int kube_pki_store_pair(const char *dir,
                                     const char *name,
                                     struct kvs_view cert,
                                     struct kvs_view key,
                                     struct kvs_error *error);

/* Writes a key for its owner alone, or any other text with a secret. Errors likewise. */
KVS_MUST_USE int
kube_pki_write_secret(const char *file, struct kvs_view text, struct kvs_error *error);

#endif
