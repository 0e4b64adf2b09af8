/* The ciphers of stored values, in kube-apiserver's layouts:
 *
 *   aescbc     iv[16]  ciphertext, padded to blocks of 16 (PKCS #7)
 *   aesgcm     nonce[12]  ciphertext  tag[16]
 *   secretbox  nonce[24]  tag[16]  ciphertext (XSalsa20 and Poly1305)
 *   seed       info[32]  then as aesgcm, with the key HKDF-Expand(seed, info)
 *
 * `context` is the value's key in the store. It is authenticated but not stored, so that a value
 * cannot be moved to another object. aescbc and secretbox ignore it.
 *
 * All functions append to `to`. KVS_E_NOMEM. Decrypting returns KVS_E_PERMISSION and leaves `to`
 * unchanged if the value was not encrypted with this key and context. Any thread. */
#ifndef KUBE_ENCRYPTION_CIPHER_H
#define KUBE_ENCRYPTION_CIPHER_H

#include "base/attr.h"
#include "base/buf.h"
#include "kvstore/err.h"

enum { SEAL_KEY_BYTES_MAX = 64, SEAL_SEED_BYTES = 32 };

struct seal_key {
    uint8_t bytes[SEAL_KEY_BYTES_MAX];
    size_t len;
};

typedef int seal_cipher_fn(const struct seal_key *key,
                           struct kvs_view context,
                           struct kvs_view in,
                           struct buf *to);

struct seal_cipher {
    seal_cipher_fn *seal;
    seal_cipher_fn *open;
};

extern const struct seal_cipher seal_aescbc;    /* keys of 16, 24 or 32 bytes */
extern const struct seal_cipher seal_aesgcm;    /* likewise */
extern const struct seal_cipher seal_secretbox; /* 32 bytes */
extern const struct seal_cipher seal_seed;      /* SEAL_SEED_BYTES or more */

/* Random bytes from the kernel. KVS_E_INTERNAL: none are available. */
KVS_MUST_USE int seal_random(uint8_t *to, size_t len);

#endif
