#include "jws/token.h"

#include <openssl/crypto.h>
#include <openssl/ecdsa.h>
#include <openssl/hmac.h>
#include <openssl/rsa.h>
#include <string.h>
#include <yyjson.h>

#include "base/base64.h"
#include "base/view.h"
#include "jws/jws_int.h"

enum { SIGNATURE_MAX = 2048 };

/* --- signatures ------------------------------------------------------------------------------- */

/* ES256 and its kin write the two numbers one after the other, OpenSSL writes DER. */
static bool ec_from_der(uint8_t *signature, size_t *len, size_t number_bytes)
{
    const unsigned char *at = signature;
    ECDSA_SIG *sig = d2i_ECDSA_SIG(NULL, &at, (long)*len);
    bool ok = sig != NULL &&
              BN_bn2binpad(ECDSA_SIG_get0_r(sig), signature, (int)number_bytes) >= 0 &&
              BN_bn2binpad(ECDSA_SIG_get0_s(sig), signature + number_bytes, (int)number_bytes) >= 0;

    ECDSA_SIG_free(sig);
    *len = 2 * number_bytes;
    return ok;
}

static bool ec_to_der(struct buf *signature, size_t number_bytes)
{
    ECDSA_SIG *sig = ECDSA_SIG_new();
    unsigned char *der = NULL;
    BIGNUM *r;
    BIGNUM *s;
    int len = -1;

    if (signature->len != 2 * number_bytes || sig == NULL) {
        ECDSA_SIG_free(sig);
        return false;
    }
    r = BN_bin2bn(signature->data, (int)number_bytes, NULL);
    s = BN_bin2bn(signature->data + number_bytes, (int)number_bytes, NULL);
    if (r != NULL && s != NULL && ECDSA_SIG_set0(sig, r, s) == 1) {
        len = i2d_ECDSA_SIG(sig, &der);
    } else {
        BN_free(r);
        BN_free(s);
    }
    buf_clear(signature);
    if (len > 0) {
        buf_append(signature, der, (size_t)len);
    }
    OPENSSL_free(der);
    ECDSA_SIG_free(sig);
    return len > 0 && !signature->failed;
}

static bool pss_set(const struct jws_method *m, EVP_PKEY_CTX *ctx, int salt)
{
    return m->family != JWS_PSS || (EVP_PKEY_CTX_set_rsa_padding(ctx, RSA_PKCS1_PSS_PADDING) == 1 &&
                                    EVP_PKEY_CTX_set_rsa_pss_saltlen(ctx, salt) == 1);
}

static bool hmac_make(const struct jws_method *m,
                      const struct jws_key *key,
                      struct kvs_view text,
                      uint8_t *to,
                      size_t *ret_len)
{
    unsigned len = 0;
    bool ok = HMAC(m->digest(), key->secret.data, (int)key->secret.len, text.data, text.len, to,
                   &len) != NULL;

    *ret_len = len;
    return ok;
}

static bool signature_make(const struct jws_method *m,
                           const struct jws_key *key,
                           struct kvs_view text,
                           uint8_t *to,
                           size_t *len)
{
    EVP_PKEY_CTX *pair = NULL;
    EVP_MD_CTX *ctx;
    bool ok;

    if (m->family == JWS_HMAC) {
        return hmac_make(m, key, text, to, len);
    }
    ctx = EVP_MD_CTX_new();
    ok = ctx != NULL &&
         EVP_DigestSignInit(ctx, &pair, m->digest != NULL ? m->digest() : NULL, NULL, key->pair) ==
             1 &&
         pss_set(m, pair, RSA_PSS_SALTLEN_DIGEST) &&
         EVP_DigestSign(ctx, to, len, text.data, text.len) == 1;
    EVP_MD_CTX_free(ctx);
    return ok && (m->family != JWS_EC || ec_from_der(to, len, m->number_bytes));
}

static bool signature_is_good(const struct jws_method *m,
                              const struct jws_key *key,
                              struct kvs_view text,
                              struct buf *signature)
{
    uint8_t mac[EVP_MAX_MD_SIZE];
    EVP_PKEY_CTX *pair = NULL;
    EVP_MD_CTX *ctx;
    size_t len;
    bool ok;

    if (m->family == JWS_HMAC) {
        return hmac_make(m, key, text, mac, &len) && len == signature->len &&
               CRYPTO_memcmp(mac, signature->data, len) == 0;
    }
    if (m->family == JWS_EC && !ec_to_der(signature, m->number_bytes)) {
        return false;
    }
    ctx = EVP_MD_CTX_new();
    ok = ctx != NULL &&
         EVP_DigestVerifyInit(ctx, &pair, m->digest != NULL ? m->digest() : NULL, NULL,
                              key->pair) == 1 &&
         pss_set(m, pair, RSA_PSS_SALTLEN_AUTO) &&
         EVP_DigestVerify(ctx, signature->data, signature->len, text.data, text.len) == 1;
    EVP_MD_CTX_free(ctx);
    return ok;
}

/* --- writing ---------------------------------------------------------------------------------- */

static int
sign(const struct jws_method *m, const struct jws_key *key, struct kvs_view text, struct buf *to)
{
    uint8_t signature[SIGNATURE_MAX];
    size_t len = sizeof signature;

    if (!jws_key_fits(key, m) || !signature_make(m, key, text, signature, &len)) {
        return KVS_E_TLS;
    }
    buf_append_u8(to, '.');
    base64url_encode(view_make(signature, len), to);
    return to->failed ? KVS_E_NOMEM : 0;
}

int jws_sign(const struct jws_method *method,
             const struct jws_key *key,
             struct kvs_view header,
             struct kvs_view payload,
             struct buf *to)
{
    size_t start = to->len;

    base64url_encode(header, to);
    buf_append_u8(to, '.');
    base64url_encode(payload, to);
    return to->failed ? KVS_E_NOMEM
                      : sign(method, key, view_make(to->data + start, to->len - start), to);
}

int jws_sign_detached(const struct jws_method *method,
                      const struct jws_key *key,
                      struct kvs_view header,
                      struct kvs_view payload,
                      struct buf *to)
{
    BUF(text);

    base64url_encode(header, &text);
    buf_append_view(to, buf_view(&text));
    buf_append_u8(to, '.');
    buf_append_u8(&text, '.');
    base64url_encode(payload, &text);
    return text.failed || to->failed ? KVS_E_NOMEM : sign(method, key, buf_view(&text), to);
}

/* --- reading ---------------------------------------------------------------------------------- */

/* Head, payload and signature, as they came; false if there are not three parts. */
static bool token_split(struct kvs_view token, struct kvs_view parts[3])
{
    const char *from = token.data;
    const char *end = from + token.len;

    if (token.len == 0 || token.len > JWS_LEN_MAX) {
        return false;
    }
    for (size_t i = 0; i < 2; i++) {
        const char *dot = from == end ? NULL : memchr(from, '.', (size_t)(end - from));

        if (dot == NULL) {
            return false;
        }
        parts[i] = view_make(from, (size_t)(dot - from));
        from = dot + 1;
    }
    parts[2] = view_make(from, (size_t)(end - from));
    return memchr(from, '.', parts[2].len) == NULL;
}

/* An extension that has to be understood is not. */
static int header_read(struct kvs_view part, struct buf *memory, struct jws_header *ret_header)
{
    yyjson_doc *doc = NULL;
    yyjson_val *root;
    yyjson_val *method;
    yyjson_val *key;
    int err = KVS_E_INVALID;

    buf_clear(memory);
    if (base64url_decode(part, memory) && !memory->failed && memory->len > 0) {
        doc = yyjson_read((const char *)memory->data, memory->len, 0);
    }
    root = yyjson_doc_get_root(doc);
    method = yyjson_obj_get(root, "alg");
    key = yyjson_obj_get(root, "kid");
    if (yyjson_is_str(method) && yyjson_obj_get(root, "crit") == NULL) {
        ret_header->method =
            jws_method_find(view_make(yyjson_get_str(method), yyjson_get_len(method)));
        buf_clear(memory); /* the document has its own copy */
        buf_append(memory, yyjson_is_str(key) ? yyjson_get_str(key) : "", yyjson_get_len(key));
        ret_header->key = buf_view(memory);
        err = ret_header->method == NULL ? KVS_E_INVALID : 0;
    }
    yyjson_doc_free(doc);
    return memory->failed ? KVS_E_NOMEM : err;
}

int jws_header_read(struct kvs_view token, struct buf *memory, struct jws_header *ret_header)
{
    struct kvs_view parts[3];

    return token_split(token, parts) ? header_read(parts[0], memory, ret_header) : KVS_E_INVALID;
}

int jws_verify(const struct jws_method *method,
               const struct jws_key *key,
               struct kvs_view token,
               struct buf *to)
{
    struct kvs_view parts[3];
    struct jws_header header;
    BUF(part);
    int err = KVS_E_INVALID;

    if (!token_split(token, parts) || !jws_key_fits(key, method)) {
        return KVS_E_INVALID;
    }
    err = header_read(parts[0], &part, &header);
    if (err == 0 && header.method != method) {
        err = KVS_E_INVALID;
    }
    buf_clear(&part);
    if (err == 0) {
        struct kvs_view signed_text = view_make(token.data, parts[0].len + 1 + parts[1].len);

        err = base64url_decode(parts[2], &part) && !part.failed &&
                      signature_is_good(method, key, signed_text, &part)
                  ? 0
                  : KVS_E_INVALID;
    }
    err = part.failed ? KVS_E_NOMEM : err;
    if (err == 0 && !base64url_decode(parts[1], to)) {
        err = KVS_E_INVALID;
    }
    return err == 0 && to->failed ? KVS_E_NOMEM : err;
}

int jws_peek(struct kvs_view token, struct buf *to)
{
    struct kvs_view parts[3];

    if (!token_split(token, parts) || !base64url_decode(parts[1], to)) {
        return KVS_E_INVALID;
    }
    return to->failed ? KVS_E_NOMEM : 0;
}
