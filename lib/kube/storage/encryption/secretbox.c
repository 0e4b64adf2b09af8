/* D. J. Bernstein, "Extending the Salsa20 nonce" (2011) and "Cryptography in NaCl" (2009). */
#include "kube/storage/encryption/secretbox.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <string.h>

#include "base/bytes.h"

enum { BLOCK_BYTES = 64, WORDS = 16, DOUBLE_ROUNDS = 10, POLY_KEY_BYTES = 32 };

/* --- Salsa20 ---------------------------------------------------------------------------------- */

/* Where the words of "expand 32-byte k", of the key and of the input stand. */
static const uint8_t at_constant[4] = {0, 5, 10, 15};
static const uint8_t at_key[8] = {1, 2, 3, 4, 11, 12, 13, 14};
static const uint8_t at_input[4] = {6, 7, 8, 9};

static void salsa_fill(uint32_t *x, const uint8_t *key, const uint8_t *input)
{
    static const uint8_t constant[] = "expand 32-byte k";

    for (unsigned i = 0; i < 4; i++) {
        x[at_constant[i]] = load_le32(constant + (size_t)4 * i);
        x[at_input[i]] = load_le32(input + (size_t)4 * i);
    }
    for (unsigned i = 0; i < 8; i++) {
        x[at_key[i]] = load_le32(key + (size_t)4 * i);
    }
}

static uint32_t salsa_rotate(uint32_t x, unsigned by)
{
    return x << by | x >> (32 - by);
}

static void salsa_quarter(uint32_t *x, unsigned a, unsigned b, unsigned c, unsigned d)
{
    x[b] ^= salsa_rotate(x[a] + x[d], 7);
    x[c] ^= salsa_rotate(x[b] + x[a], 9);
    x[d] ^= salsa_rotate(x[c] + x[b], 13);
    x[a] ^= salsa_rotate(x[d] + x[c], 18);
}

/* Columns, then rows. */
static void salsa_rounds(uint32_t *x)
{
    for (unsigned i = 0; i < DOUBLE_ROUNDS; i++) {
        salsa_quarter(x, 0, 4, 8, 12);
        salsa_quarter(x, 5, 9, 13, 1);
        salsa_quarter(x, 10, 14, 2, 6);
        salsa_quarter(x, 15, 3, 7, 11);
        salsa_quarter(x, 0, 1, 2, 3);
        salsa_quarter(x, 5, 6, 7, 4);
        salsa_quarter(x, 10, 11, 8, 9);
        salsa_quarter(x, 15, 12, 13, 14);
    }
}

/* HSalsa20: a key from a key and 16 bytes of the nonce. */
static void salsa_derive(const uint8_t *key, const uint8_t *input, uint8_t *to)
{
    uint32_t x[WORDS];

    salsa_fill(x, key, input);
    salsa_rounds(x);
    for (unsigned i = 0; i < 4; i++) {
        store_le32(to + (size_t)4 * i, x[at_constant[i]]);
        store_le32(to + 16 + (size_t)4 * i, x[at_input[i]]);
    }
}

/* Block number `n` of the key stream. */
static void salsa_block(const uint8_t *key, const uint8_t *nonce, uint64_t n, uint8_t *to)
{
    uint8_t input[16];
    uint32_t start[WORDS];
    uint32_t x[WORDS];

    memcpy(input, nonce, 8);
    store_le64(input + 8, n);
    salsa_fill(start, key, input);
    memcpy(x, start, sizeof x);
    salsa_rounds(x);
    for (unsigned i = 0; i < WORDS; i++) {
        store_le32(to + (size_t)4 * i, x[i] + start[i]);
    }
}

/* --- the box ---------------------------------------------------------------------------------- */

/* The stream of one key and nonce. Its first bytes are the key of the tag; the text comes behind
 * them. */
struct box_stream {
    uint8_t key[SECRETBOX_KEY_BYTES];
    const uint8_t *nonce; /* the last 8 bytes */
    uint8_t block[BLOCK_BYTES];
};

static void box_begin(struct box_stream *s, const uint8_t *key, const uint8_t *nonce)
{
    salsa_derive(key, nonce, s->key);
    s->nonce = nonce + 16;
    salsa_block(s->key, s->nonce, 0, s->block);
}

/* `to` may be where `from` is. Uses the stream up. */
static void box_xor(struct box_stream *s, const uint8_t *from, size_t len, uint8_t *to)
{
    size_t used = POLY_KEY_BYTES;
    uint64_t n = 0;

    for (size_t i = 0; i < len; i++) {
        if (used == BLOCK_BYTES) {
            salsa_block(s->key, s->nonce, ++n, s->block);
            used = 0;
        }
        to[i] = from[i] ^ s->block[used++];
    }
    OPENSSL_cleanse(s, sizeof *s);
}

static int box_tag(const uint8_t *key, const uint8_t *text, size_t len, uint8_t *ret_tag)
{
    EVP_MAC *poly = EVP_MAC_fetch(NULL, "POLY1305", NULL);
    EVP_MAC_CTX *c = poly == NULL ? NULL : EVP_MAC_CTX_new(poly);
    size_t n;
    bool ok = c != NULL && EVP_MAC_init(c, key, POLY_KEY_BYTES, NULL) == 1 &&
              EVP_MAC_update(c, text, len) == 1 &&
              EVP_MAC_final(c, ret_tag, &n, SECRETBOX_TAG_BYTES) == 1;

    EVP_MAC_CTX_free(c);
    EVP_MAC_free(poly);
    return ok ? 0 : KVS_E_NOMEM;
}

int secretbox_seal(const uint8_t *key, const uint8_t *nonce, struct kvs_view plain, uint8_t *to)
{
    uint8_t poly_key[POLY_KEY_BYTES];
    struct box_stream s;
    int err;

    box_begin(&s, key, nonce);
    memcpy(poly_key, s.block, sizeof poly_key);
    box_xor(&s, plain.data, plain.len, to + SECRETBOX_TAG_BYTES);
    err = box_tag(poly_key, to + SECRETBOX_TAG_BYTES, plain.len, to);
    OPENSSL_cleanse(poly_key, sizeof poly_key);
    return err;
}

int secretbox_open(const uint8_t *key, const uint8_t *nonce, struct kvs_view box, uint8_t *to)
{
    const uint8_t *text = (const uint8_t *)box.data + SECRETBOX_TAG_BYTES;
    size_t len = box.len - SECRETBOX_TAG_BYTES;
    uint8_t tag[SECRETBOX_TAG_BYTES];
    struct box_stream s;
    int err;

    box_begin(&s, key, nonce);
    err = box_tag(s.block, text, len, tag);
    if (err == 0 && CRYPTO_memcmp(tag, box.data, sizeof tag) != 0) {
        err = KVS_E_PERMISSION;
    }
    if (err == 0) {
        box_xor(&s, text, len, to);
    }
    return err;
}
