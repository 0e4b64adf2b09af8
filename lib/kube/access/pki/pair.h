/* A certificate and its key in one file, as kubelets keep them:
 *
 *     DIR/kubelet-client-current.pem -> DIR/kubelet-client-2026-12-21-17-30-00.pem
 *
 * The link is switched once the new file is complete, so readers always get a matching pair.
 * Blocking; any thread. */
#ifndef KUBE_PKI_PAIR_H
#define KUBE_PKI_PAIR_H

#include "kube/access/pki/pki.h"

struct kube_pki_life {
    int64_t from_s; /* since 1970 */
    int64_t until_s;
};

/* Checks that the PEM texts `cert` and `key` match, and returns the validity period. The
 * certificate must have `subject` (NULL: any) with all of its names. KVS_E_TLS (unreadable, or not
 * a pair), KVS_E_INVALID (another subject), described in `error`. */
KVS_MUST_USE int kube_pki_check_pair(struct kvs_view cert,
                                     struct kvs_view key,
                                     const struct kube_pki_subject *subject,
                                     struct kube_pki_life *ret_life,
                                     struct kvs_error *error);

/* Writes DIR/NAME-TIME.pem and points DIR/NAME-current.pem to it. KVS_E_IO, KVS_E_NOMEM, described
 * in `error`. */
KVS_MUST_USE int kube_pki_store_pair(const char *dir,
                                     const char *name,
                                     struct kvs_view cert,
                                     struct kvs_view key,
                                     struct kvs_error *error);

/* Before somebody else's file is replaced: keeps it as FILE.original-N. Does nothing if `file` is
 * missing or a symbolic link, whose target stays anyway. KVS_E_IO, described in `error`. */
KVS_MUST_USE int kube_pki_keep_original(const char *file, struct kvs_error *error);

/* Writes a key or other secret to a file that only its owner can read. Errors as above. */
KVS_MUST_USE int
kube_pki_write_secret(const char *file, struct kvs_view text, struct kvs_error *error);

#endif
