#include "jws/key.h"

#include <limits.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/sha.h>
#include <openssl/x509.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/base64.h"
#include "base/view.h"
#include "jws/jws_int.h"

static EVP_PKEY *key_read_public(BIO *bio)
{
    EVP_PKEY *pair = PEM_read_bio_PUBKEY(bio, NULL, NULL, NULL);
    X509 *certificate = NULL;

    if (pair == NULL && BIO_reset(bio) == 1) {
        certificate = PEM_read_bio_X509(bio, NULL, NULL, NULL);
        pair = certificate == NULL ? NULL : X509_get_pubkey(certificate);
    }
    X509_free(certificate);
    return pair;
}

static EVP_PKEY *key_read_pem(struct kvs_view text, bool is_private)
{
    BIO *bio =
        text.len == 0 || text.len > INT_MAX ? NULL : BIO_new_mem_buf(text.data, (int)text.len);
    EVP_PKEY *pair = NULL;

    if (bio != NULL) {
        pair = is_private ? PEM_read_bio_PrivateKey(bio, NULL, NULL, NULL) : key_read_public(bio);
    }
    BIO_free(bio);
    return pair;
}

int jws_key_read(struct kvs_view text, enum jws_key_form form, struct jws_key **ret_key)
{
    struct jws_key *key = kvs_calloc(1, sizeof *key);
    int err = 0;

    if (key == NULL) {
        return KVS_E_NOMEM;
    }
    buf_init(&key->secret);
    if (form == JWS_SECRET) {
        buf_append_view(&key->secret, text);
        err = key->secret.failed ? KVS_E_NOMEM : 0;
    } else if (form == JWS_PUBLIC_DER) {
        const unsigned char *at = text.data;

        key->pair = text.len == 0 ? NULL : d2i_PUBKEY(NULL, &at, (long)text.len);
        err = key->pair == NULL ? KVS_E_INVALID : 0;
        ERR_clear_error();
    } else {
        key->pair = key_read_pem(text, form == JWS_PRIVATE);
        err = key->pair == NULL ? KVS_E_INVALID : 0;
    }
    if (err != 0) {
        jws_key_free(key);
        return err;
    }
    *ret_key = key;
    return 0;
}

/* Up to the end of the next line that ends a PEM block, or all that is left. */
static struct kvs_view key_next_block(struct kvs_view *text)
{
    static const char mark[] = "-----END ";
    const char *begin = text->data;
    const char *last = memmem(begin, text->len, mark, sizeof mark - 1);
    const char *end = last == NULL ? NULL : memchr(last, '\n', text->len - (size_t)(last - begin));
    size_t len = end == NULL ? text->len : (size_t)(end - begin) + 1;

    *text = view_make(begin + len, text->len - len);
    return view_make(begin, len);
}

int jws_key_read_next(struct kvs_view *text, struct jws_key **ret_key)
{
    int err = KVS_E_INVALID;

    *ret_key = NULL;
    while (err == KVS_E_INVALID && text->len > 0) {
        struct kvs_view block = key_next_block(text);
        bool is_private = memmem(block.data, block.len, "PRIVATE KEY-----", 16) != NULL;

        err = jws_key_read(block, is_private ? JWS_PRIVATE : JWS_PUBLIC, ret_key);
    }
    return err == KVS_E_INVALID ? 0 : err;
}

void jws_key_free(struct jws_key *key)
{
    if (key == NULL) {
        return;
    }
    if (key->secret.len > 0) {
        explicit_bzero(key->secret.data, key->secret.len);
    }
    buf_fini(&key->secret);
    EVP_PKEY_free(key->pair);
    kvs_free(key);
}

bool jws_key_fits(const struct jws_key *key, const struct jws_method *method)
{
    int id = key->pair == NULL ? EVP_PKEY_NONE : EVP_PKEY_get_base_id(key->pair);

    switch (method->family) {
    case JWS_HMAC:
        return key->pair == NULL;
    case JWS_RSA:
    case JWS_PSS:
        return id == EVP_PKEY_RSA;
    case JWS_EC:
        return id == EVP_PKEY_EC && (jws_key_bits(key) + 7) / 8 == method->number_bytes;
    case JWS_ED:
        return id == EVP_PKEY_ED25519;
    }
    return false;
}

bool jws_key_equal(const struct jws_key *a, const struct jws_key *b)
{
    return a->pair != NULL && b->pair != NULL && EVP_PKEY_eq(a->pair, b->pair) == 1;
}

unsigned jws_key_bits(const struct jws_key *key)
{
    int bits = key->pair == NULL ? (int)key->secret.len * 8 : EVP_PKEY_get_bits(key->pair);

    return bits < 0 ? 0 : (unsigned)bits;
}

int jws_key_name(const struct jws_key *key, struct buf *to)
{
    unsigned char hash[SHA256_DIGEST_LENGTH];
    unsigned char *der = NULL;
    int len;

    kvs_assert(key->pair != NULL);
    len = i2d_PUBKEY(key->pair, &der);
    if (len <= 0) {
        return KVS_E_TLS;
    }
    (void)SHA256(der, (size_t)len, hash);
    OPENSSL_free(der);
    base64url_encode(view_make(hash, sizeof hash), to);
    return to->failed ? KVS_E_NOMEM : 0;
}
