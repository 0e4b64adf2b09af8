#include "kube/storage/encryption/cipher.h"

#include <limits.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <sodium.h>
#include <string.h>
#include <sys/random.h>

#include "base/assert.h"
#include "base/view.h"

enum { BLOCK_BYTES = 16, GCM_NONCE_BYTES = 12, GCM_TAG_BYTES = 16, INFO_BYTES = 32 };

int seal_random(uint8_t *to, size_t len)
{
    size_t done = 0;

    while (done < len) {
        ssize_t n = getrandom(to + done, len - done, 0);

        if (n <= 0) {
            return KVS_E_INTERNAL;
        }
        done += (size_t)n;
    }
    return 0;
}

/* Reserves space at the end of `to`. OpenSSL's lengths are ints. */
static uint8_t *cipher_room(struct buf *to, size_t in, size_t more)
{
    return in > INT_MAX - more ? NULL : buf_reserve(to, in + more);
}

/* --- AES-CBC ---------------------------------------------------------------------------------- */

static const EVP_CIPHER *cipher_cbc(const struct seal_key *key)
{
    return key->len == 16   ? EVP_aes_128_cbc()
           : key->len == 24 ? EVP_aes_192_cbc()
                            : EVP_aes_256_cbc();
}

static int
cbc_seal(const struct seal_key *key, struct kvs_view context, struct kvs_view in, struct buf *to)
{
    EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
    uint8_t *out = cipher_room(to, in.len, 2 * BLOCK_BYTES);
    int body = 0;
    int last = 0;
    int err = KVS_E_NOMEM;

    (void)context;
    if (c != NULL && out != NULL) {
        err = seal_random(out, BLOCK_BYTES);
    }
    if (err == 0 && (EVP_EncryptInit_ex(c, cipher_cbc(key), NULL, key->bytes, out) != 1 ||
                     EVP_EncryptUpdate(c, out + BLOCK_BYTES, &body, in.data, (int)in.len) != 1 ||
                     EVP_EncryptFinal_ex(c, out + BLOCK_BYTES + body, &last) != 1)) {
        err = KVS_E_NOMEM;
    }
    if (err == 0) {
        to->len += BLOCK_BYTES + (size_t)body + (size_t)last;
    }
    EVP_CIPHER_CTX_free(c);
    return err;
}

static int
cbc_open(const struct seal_key *key, struct kvs_view context, struct kvs_view in, struct buf *to)
{
    const uint8_t *at = in.data;
    EVP_CIPHER_CTX *c;
    uint8_t *out;
    int body = 0;
    int last = 0;
    int err = KVS_E_NOMEM;

    (void)context;
    if (in.len < 2 * BLOCK_BYTES || in.len % BLOCK_BYTES != 0) {
        return KVS_E_PERMISSION;
    }
    c = EVP_CIPHER_CTX_new();
    out = cipher_room(to, in.len, 0);
    if (c != NULL && out != NULL &&
        EVP_DecryptInit_ex(c, cipher_cbc(key), NULL, key->bytes, at) == 1) {
        err =
            EVP_DecryptUpdate(c, out, &body, at + BLOCK_BYTES, (int)(in.len - BLOCK_BYTES)) == 1 &&
                    EVP_DecryptFinal_ex(c, out + body, &last) == 1
                ? 0
                : KVS_E_PERMISSION;
    }
    if (err == 0) {
        to->len += (size_t)body + (size_t)last;
    }
    EVP_CIPHER_CTX_free(c);
    return err;
}

const struct seal_cipher seal_aescbc = {cbc_seal, cbc_open};

/* --- AES-GCM ---------------------------------------------------------------------------------- */

static const EVP_CIPHER *cipher_gcm(const struct seal_key *key)
{
    return key->len == 16   ? EVP_aes_128_gcm()
           : key->len == 24 ? EVP_aes_192_gcm()
                            : EVP_aes_256_gcm();
}

static int
gcm_seal(const struct seal_key *key, struct kvs_view context, struct kvs_view in, struct buf *to)
{
    EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
    uint8_t *out = cipher_room(to, in.len, GCM_NONCE_BYTES + GCM_TAG_BYTES);
    uint8_t *body = out + GCM_NONCE_BYTES;
    int len = 0;
    int err = KVS_E_NOMEM;

    if (c != NULL && out != NULL) {
        err = seal_random(out, GCM_NONCE_BYTES);
    }
    if (err == 0 &&
        (EVP_EncryptInit_ex(c, cipher_gcm(key), NULL, key->bytes, out) != 1 ||
         EVP_EncryptUpdate(c, NULL, &len, context.data, (int)context.len) != 1 ||
         EVP_EncryptUpdate(c, body, &len, in.data, (int)in.len) != 1 ||
         EVP_EncryptFinal_ex(c, body + in.len, &len) != 1 ||
         EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_GET_TAG, GCM_TAG_BYTES, body + in.len) != 1)) {
        err = KVS_E_NOMEM;
    }
    if (err == 0) {
        to->len += GCM_NONCE_BYTES + in.len + GCM_TAG_BYTES;
    }
    EVP_CIPHER_CTX_free(c);
    return err;
}

static int
gcm_open(const struct seal_key *key, struct kvs_view context, struct kvs_view in, struct buf *to)
{
    const uint8_t *at = in.data;
    uint8_t tag[GCM_TAG_BYTES];
    EVP_CIPHER_CTX *c;
    uint8_t *out;
    size_t body;
    int len = 0;
    int err = KVS_E_NOMEM;

    if (in.len < GCM_NONCE_BYTES + GCM_TAG_BYTES) {
        return KVS_E_PERMISSION;
    }
    body = in.len - GCM_NONCE_BYTES - GCM_TAG_BYTES;
    memcpy(tag, at + GCM_NONCE_BYTES + body, sizeof tag);
    c = EVP_CIPHER_CTX_new();
    out = cipher_room(to, in.len, 0);
    if (c != NULL && out != NULL &&
        EVP_DecryptInit_ex(c, cipher_gcm(key), NULL, key->bytes, at) == 1 &&
        EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_SET_TAG, sizeof tag, tag) == 1 &&
        EVP_DecryptUpdate(c, NULL, &len, context.data, (int)context.len) == 1 &&
        EVP_DecryptUpdate(c, out, &len, at + GCM_NONCE_BYTES, (int)body) == 1) {
        err = EVP_DecryptFinal_ex(c, out + body, &len) == 1 ? 0 : KVS_E_PERMISSION;
    }
    if (err == 0) {
        to->len += body;
    }
    EVP_CIPHER_CTX_free(c);
    return err;
}

const struct seal_cipher seal_aesgcm = {gcm_seal, gcm_open};

/* --- secretbox -------------------------------------------------------------------------------- */

enum { BOX_NONCE_BYTES = crypto_secretbox_NONCEBYTES, BOX_TAG_BYTES = crypto_secretbox_MACBYTES };

/* libsodium must be initialized before any other call. Repeating that is cheap and thread-safe. */
static int box_init(const struct seal_key *key)
{
    kvs_assert(key->len == crypto_secretbox_KEYBYTES);
    return sodium_init() < 0 ? KVS_E_INTERNAL : 0;
}

static int
box_seal(const struct seal_key *key, struct kvs_view context, struct kvs_view in, struct buf *to)
{
    uint8_t *out = cipher_room(to, in.len, BOX_NONCE_BYTES + BOX_TAG_BYTES);
    int err = out == NULL ? KVS_E_NOMEM : box_init(key);

    (void)context;
    if (err == 0) {
        err = seal_random(out, BOX_NONCE_BYTES);
    }
    if (err != 0) {
        return err;
    }
    if (crypto_secretbox_easy(out + BOX_NONCE_BYTES, in.data, in.len, out, key->bytes) != 0) {
        return KVS_E_INTERNAL;
    }
    to->len += BOX_NONCE_BYTES + BOX_TAG_BYTES + in.len;
    return 0;
}

static int
box_open(const struct seal_key *key, struct kvs_view context, struct kvs_view in, struct buf *to)
{
    const uint8_t *nonce = in.data;
    size_t box_len;
    uint8_t *out;
    int err;

    (void)context;
    if (in.len < BOX_NONCE_BYTES + BOX_TAG_BYTES) {
        return KVS_E_PERMISSION;
    }
    box_len = in.len - BOX_NONCE_BYTES;
    out = buf_reserve(to, box_len);
    err = out == NULL ? KVS_E_NOMEM : box_init(key);
    if (err != 0) {
        return err;
    }
    if (crypto_secretbox_open_easy(out, nonce + BOX_NONCE_BYTES, box_len, nonce, key->bytes) != 0) {
        return KVS_E_PERMISSION;
    }
    to->len += box_len - BOX_TAG_BYTES;
    return 0;
}

const struct seal_cipher seal_secretbox = {box_seal, box_open};

/* --- a key for each value --------------------------------------------------------------------- */

/* The first block of HKDF-Expand (RFC 5869) with SHA-256, which is all that a key needs. */
static int seed_derive(const struct seal_key *seed, const uint8_t *info, struct seal_key *ret_key)
{
    uint8_t text[INFO_BYTES + 1];
    unsigned len = 0;

    memcpy(text, info, INFO_BYTES);
    text[INFO_BYTES] = 1;
    if (HMAC(EVP_sha256(), seed->bytes, (int)seed->len, text, sizeof text, ret_key->bytes, &len) ==
        NULL) {
        return KVS_E_NOMEM;
    }
    ret_key->len = len;
    return 0;
}

static int
seed_seal(const struct seal_key *key, struct kvs_view context, struct kvs_view in, struct buf *to)
{
    size_t before = to->len;
    uint8_t *info = cipher_room(to, in.len, INFO_BYTES + GCM_NONCE_BYTES + GCM_TAG_BYTES);
    struct seal_key derived;
    int err = info == NULL ? KVS_E_NOMEM : seal_random(info, INFO_BYTES);

    if (err == 0) {
        err = seed_derive(key, info, &derived);
    }
    if (err == 0) {
        to->len += INFO_BYTES;
        err = gcm_seal(&derived, context, in, to);
        OPENSSL_cleanse(&derived, sizeof derived);
    }
    to->len = err == 0 ? to->len : before;
    return err;
}

static int
seed_open(const struct seal_key *key, struct kvs_view context, struct kvs_view in, struct buf *to)
{
    const uint8_t *at = in.data;
    struct seal_key derived;
    int err;

    if (in.len < INFO_BYTES) {
        return KVS_E_PERMISSION;
    }
    err = seed_derive(key, at, &derived);
    if (err == 0) {
        err = gcm_open(&derived, context, view_make(at + INFO_BYTES, in.len - INFO_BYTES), to);
        OPENSSL_cleanse(&derived, sizeof derived);
    }
    return err;
}

const struct seal_cipher seal_seed = {seed_seal, seed_open};
