/* JSON web tokens as service accounts have them (RFC 7519). The key decides the algorithm: RS256,
 * ES256, ES384 or ES512. No other is read, no unsigned tokens, no keys from elsewhere.
 *
 * A key is constant once it is open; any number of threads. */
#ifndef KUBE_AUTH_JWT_H
#define KUBE_AUTH_JWT_H

#include "base/attr.h"
#include "base/buf.h"
#include "kvstore/err.h"

struct jwt_key;

/* From a PEM file with an RSA or ECDSA private key (kube_pki_ensure_key). KVS_E_IO, KVS_E_TLS,
 * KVS_E_NOMEM, in words in `error`. */
KVS_MUST_USE int
jwt_key_open(const char *private_file, struct jwt_key **ret_key, struct kvs_error *error);
/* Also accepts tokens of each key in a PEM file: public keys, private keys or certificates. Before
 * the key is in use. Errors as above. */
KVS_MUST_USE int jwt_key_trust(struct jwt_key *key, const char *file, struct kvs_error *error);
/* NULL is allowed. */
void jwt_key_free(struct jwt_key *key);

/* Appends the token of a payload. KVS_E_TLS, KVS_E_NOMEM. Takes a millisecond. */
KVS_MUST_USE int jwt_sign(const struct jwt_key *key, struct kvs_view payload, struct buf *to);

/* Appends the payload of a token that this key or a trusted one has signed. KVS_E_INVALID for
 * anything else; KVS_E_NOMEM. Takes some 30 us. */
KVS_MUST_USE int jwt_verify(const struct jwt_key *key, struct kvs_view token, struct buf *to);

/* Appends "HEADER..SIGNATURE", the HS256 signature of `content` without it (RFC 7515, appendix F),
 * by a secret that both sides know as `id`, which is a-z and 0-9. KVS_E_TLS, KVS_E_NOMEM. */
KVS_MUST_USE int jwt_sign_detached(struct kvs_view id,
                                   struct kvs_view secret,
                                   struct kvs_view content,
                                   struct buf *to);

/* Appends the public keys as a JSON web key set (RFC 7517), for those who verify tokens by
 * themselves. Out of memory marks the buffer. */
void jwt_key_set(const struct jwt_key *key, struct buf *to);
/* Appends their algorithms as a JSON list. Likewise. */
void jwt_key_methods(const struct jwt_key *key, struct buf *to);

/* A key that only verifies: add public keys with jwt_key_add_named. NULL if out of memory. */
struct jwt_key *jwt_key_new(void);
/* `der` is a SubjectPublicKeyInfo. A hidden key is left out of jwt_key_set. Errors as jwt_key_open.
 */
KVS_MUST_USE int jwt_key_add_named(struct jwt_key *key,
                                   struct kvs_view id,
                                   struct kvs_view der,
                                   bool is_hidden,
                                   struct kvs_error *error);
bool jwt_key_has(const struct jwt_key *key, struct kvs_view id, bool *ret_is_hidden);

#endif
