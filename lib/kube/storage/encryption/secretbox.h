/* NaCl's secretbox: XSalsa20 and Poly1305. OpenSSL has the second of the two; the first is here.
 * Whoever seals chooses a nonce that was never used with the key: a random one will do. Any
 * thread. */
#ifndef KUBE_SEAL_SECRETBOX_H
#define KUBE_SEAL_SECRETBOX_H

#include <stdint.h>

#include "base/attr.h"
#include "kvstore/err.h"
#include "kvstore/types.h"

enum { SECRETBOX_KEY_BYTES = 32, SECRETBOX_NONCE_BYTES = 24, SECRETBOX_TAG_BYTES = 16 };

/* Writes the tag and the ciphertext: SECRETBOX_TAG_BYTES more than `plain`. KVS_E_NOMEM. */
KVS_MUST_USE int
secretbox_seal(const uint8_t *key, const uint8_t *nonce, struct kvs_view plain, uint8_t *to);

/* Writes the plain text: SECRETBOX_TAG_BYTES less than `box`, which has at least those.
 * KVS_E_PERMISSION: another key or nonce, or it was changed. KVS_E_NOMEM. */
KVS_MUST_USE int
secretbox_open(const uint8_t *key, const uint8_t *nonce, struct kvs_view box, uint8_t *to);

#endif
