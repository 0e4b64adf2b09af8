/* Keys that follow from a secret seed, so that whoever has the seed can make them again. Results
 * must stay the same in every release. The seed is borrowed. Any thread. */
#ifndef KUBE_PKI_DERIVE_H
#define KUBE_PKI_DERIVE_H

#include <stddef.h>

#include "base/attr.h"
#include "base/buf.h"
#include "kvstore/err.h"

enum {
    KUBE_PKI_SEED_MIN = 32,          /* random bytes; a password is not a seed */
    KUBE_PKI_PURPOSE_MAX = 1024,     /* OpenSSL's limit */
    KUBE_PKI_DERIVED_MAX = 255 * 32, /* the limit of RFC 5869 */
};

/* Fills `out` with `n` bytes of HKDF-SHA256, without a salt and with `purpose` as the info. Fewer
 * bytes are a prefix of more, so each use needs its own purpose. KVS_E_INVALID if `n` is 0 or an
 * argument is outside the limits above; KVS_E_TLS. After an error `out` must not be used. */
KVS_MUST_USE int
kube_pki_derive_bytes(struct kvs_view seed, const char *purpose, void *out, size_t n);

/* Appends the seed's P-256 private key to the caller's buffer, in the form of kube_pki_new_key. It
 * uses the purpose "keelson derived key 1". KVS_E_INVALID (a short seed) and KVS_E_TLS, described
 * in `error`. */
KVS_MUST_USE int
kube_pki_derive_key(struct kvs_view seed, struct buf *ret_key, struct kvs_error *error);

#endif
