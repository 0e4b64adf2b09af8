/* A certificate authority whose certificate and key are PEM texts, for callers that store and
 * distribute them by themselves. A text may hold both. Results are appended as PEM. Errors are
 * KVS_E_TLS, described in `error`. Blocking; any thread. */
#ifndef KUBE_PKI_AUTHORITY_H
#define KUBE_PKI_AUTHORITY_H

#include "kube/access/pki/pair.h"

/* The start of 2020. CAs are valid from then, because the clock may be ahead when they are made. */
enum { KUBE_PKI_START_S = 1577836800 };

struct kube_pki_authority {
    struct kvs_view cert;
    struct kvs_view key;
};

/* The self-signed certificate of a new CA with `key`, which expires in ten years. */
KVS_MUST_USE int kube_pki_new_authority(struct kvs_view key,
                                        const char *common_name,
                                        struct buf *to,
                                        struct kvs_error *error);

/* The same CA, valid from KUBE_PKI_START_S at the latest. */
KVS_MUST_USE int
kube_pki_backdate(const struct kube_pki_authority *ca, struct buf *to, struct kvs_error *error);

/* A revocation list with all certificates that were issued for these revocable subjects. */
KVS_MUST_USE int kube_pki_revoke(const struct kube_pki_authority *issuer,
                                 const struct kube_pki_subject *subjects,
                                 size_t n_subjects,
                                 struct buf *to,
                                 struct kvs_error *error);

/* The CA certificate `cert`, signed by `issuer`. With it in a server's chain, clients that only
 * know `issuer` accept the server. */
KVS_MUST_USE int kube_pki_cross_sign(const struct kube_pki_authority *issuer,
                                     struct kvs_view cert,
                                     struct buf *to,
                                     struct kvs_error *error);

/* A certificate for `key`. It is valid from the start of the CA's validity, so that machines whose
 * clock is behind accept it. */
KVS_MUST_USE int kube_pki_issue(const struct kube_pki_authority *issuer,
                                struct kvs_view key,
                                const struct kube_pki_subject *subject,
                                struct buf *to,
                                struct kvs_error *error);

/* Whether the first certificate in `cert` is signed by the first in `issuer`. */
bool kube_pki_is_issued_by(struct kvs_view cert, struct kvs_view issuer);

/* Whether the first certificate in `cert` has this UID of a machine. */
bool kube_pki_has_uid(struct kvs_view cert, const char *uid);

/* The validity of the first certificate in `cert`. False if there is none. */
KVS_MUST_USE bool kube_pki_read_life(struct kvs_view cert, struct kube_pki_life *ret_life);

#endif
