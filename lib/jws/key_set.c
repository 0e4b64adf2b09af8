#include "jws/key_set.h"

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/param_build.h>
#include <yyjson.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/base64.h"
#include "base/view.h"
#include "jws/jws_int.h"

enum { KEYS_MAX = 256, NUMBER_MAX = 2048, RSA_BITS_MAX = 16384 };

struct set_key {
    struct jws_key *key;
    struct buf name;
};

struct jws_key_set {
    struct set_key *keys;
    size_t n;
};

/* --- reading ---------------------------------------------------------------------------------- */

/* A member in base64url, behind what is there. */
static bool member_decode(yyjson_val *key, const char *name, struct buf *to)
{
    yyjson_val *text = yyjson_obj_get(key, name);

    return yyjson_is_str(text) && yyjson_get_len(text) > 0 &&
           base64url_decode(view_make(yyjson_get_str(text), yyjson_get_len(text)), to) &&
           !to->failed && to->len <= NUMBER_MAX;
}

static EVP_PKEY *pair_make(const char *type, OSSL_PARAM_BLD *from)
{
    OSSL_PARAM *params = OSSL_PARAM_BLD_to_param(from);
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
    EVP_PKEY *pair = NULL;

    if (params == NULL || ctx == NULL || EVP_PKEY_fromdata_init(ctx) != 1 ||
        EVP_PKEY_fromdata(ctx, &pair, EVP_PKEY_PUBLIC_KEY, params) != 1) {
        pair = NULL;
    }
    EVP_PKEY_CTX_free(ctx);
    OSSL_PARAM_free(params);
    return pair;
}

static EVP_PKEY *pair_of_rsa(yyjson_val *key)
{
    OSSL_PARAM_BLD *params = OSSL_PARAM_BLD_new();
    struct buf bytes[2];
    BIGNUM *n = NULL;
    BIGNUM *e = NULL;
    EVP_PKEY *pair = NULL;

    buf_init(&bytes[0]);
    buf_init(&bytes[1]);
    if (params != NULL && member_decode(key, "n", &bytes[0]) &&
        member_decode(key, "e", &bytes[1])) {
        n = BN_bin2bn(bytes[0].data, (int)bytes[0].len, NULL);
        e = BN_bin2bn(bytes[1].data, (int)bytes[1].len, NULL);
    }
    if (n != NULL && e != NULL && OSSL_PARAM_BLD_push_BN(params, OSSL_PKEY_PARAM_RSA_N, n) == 1 &&
        OSSL_PARAM_BLD_push_BN(params, OSSL_PKEY_PARAM_RSA_E, e) == 1) {
        pair = pair_make("RSA", params);
    }
    BN_free(n);
    BN_free(e);
    buf_fini(&bytes[0]);
    buf_fini(&bytes[1]);
    OSSL_PARAM_BLD_free(params);
    return pair;
}

static EVP_PKEY *pair_of_ec(yyjson_val *key)
{
    static const struct {
        const char *name;
        const char *group;
        size_t bytes; /* of a coordinate */
    } curves[] = {
        {"P-256", "prime256v1", 32}, {"P-384", "secp384r1", 48}, {"P-521", "secp521r1", 66}};
    OSSL_PARAM_BLD *params = OSSL_PARAM_BLD_new();
    EVP_PKEY *pair = NULL;
    BUF(point);

    buf_append_u8(&point, 4); /* both coordinates follow */
    for (size_t i = 0; params != NULL && i < ARRAY_LEN(curves); i++) {
        if (yyjson_equals_str(yyjson_obj_get(key, "crv"), curves[i].name) &&
            member_decode(key, "x", &point) && point.len == 1 + curves[i].bytes &&
            member_decode(key, "y", &point) && point.len == 1 + 2 * curves[i].bytes &&
            OSSL_PARAM_BLD_push_utf8_string(params, OSSL_PKEY_PARAM_GROUP_NAME, curves[i].group,
                                            0) == 1 &&
            OSSL_PARAM_BLD_push_octet_string(params, OSSL_PKEY_PARAM_PUB_KEY, point.data,
                                             point.len) == 1) {
            pair = pair_make("EC", params);
        }
    }
    OSSL_PARAM_BLD_free(params);
    return pair;
}

static EVP_PKEY *pair_of_ed(yyjson_val *key)
{
    EVP_PKEY *pair = NULL;
    BUF(bytes);

    if (yyjson_equals_str(yyjson_obj_get(key, "crv"), "Ed25519") &&
        member_decode(key, "x", &bytes)) {
        pair = EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, bytes.data, bytes.len);
    }
    return pair;
}

/* NULL: none that checks signatures here. */
static EVP_PKEY *pair_read(yyjson_val *key)
{
    static const struct {
        const char *kind;
        EVP_PKEY *(*read)(yyjson_val *key);
    } kinds[] = {{"RSA", pair_of_rsa}, {"EC", pair_of_ec}, {"OKP", pair_of_ed}};
    yyjson_val *use = yyjson_obj_get(key, "use");

    if (use != NULL && !yyjson_equals_str(use, "sig")) {
        return NULL;
    }
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        if (yyjson_equals_str(yyjson_obj_get(key, "kty"), kinds[i].kind)) {
            return kinds[i].read(key);
        }
    }
    return NULL;
}

static int set_add(struct jws_key_set *set, yyjson_val *from)
{
    struct set_key *to = &set->keys[set->n];
    yyjson_val *name = yyjson_obj_get(from, "kid");
    EVP_PKEY *pair = pair_read(from);

    if (pair == NULL || EVP_PKEY_get_bits(pair) > RSA_BITS_MAX) {
        EVP_PKEY_free(pair);
        return 0;
    }
    to->key = kvs_calloc(1, sizeof *to->key);
    if (to->key == NULL) {
        EVP_PKEY_free(pair);
        return KVS_E_NOMEM;
    }
    buf_init(&to->key->secret);
    to->key->pair = pair;
    buf_init(&to->name);
    buf_append(&to->name, yyjson_is_str(name) ? yyjson_get_str(name) : "", yyjson_get_len(name));
    set->n++;
    return to->name.failed ? KVS_E_NOMEM : 0;
}

int jws_key_set_read(struct kvs_view text, struct jws_key_set **ret_set)
{
    yyjson_doc *doc = text.len == 0 ? NULL : yyjson_read(text.data, text.len, 0);
    yyjson_val *keys = yyjson_obj_get(yyjson_doc_get_root(doc), "keys");
    struct jws_key_set *set = kvs_calloc(1, sizeof *set);
    yyjson_arr_iter iter;
    yyjson_val *key;
    int err = yyjson_is_arr(keys) ? 0 : KVS_E_INVALID;

    if (set != NULL) {
        set->keys = kvs_calloc(KEYS_MAX, sizeof *set->keys);
    }
    if (set == NULL || set->keys == NULL) {
        err = KVS_E_NOMEM;
    }
    (void)yyjson_arr_iter_init(keys, &iter);
    while (err == 0 && set->n < KEYS_MAX && (key = yyjson_arr_iter_next(&iter)) != NULL) {
        err = set_add(set, key);
    }
    yyjson_doc_free(doc);
    if (err != 0) {
        jws_key_set_free(set);
        return err;
    }
    *ret_set = set;
    return 0;
}

void jws_key_set_free(struct jws_key_set *set)
{
    if (set == NULL) {
        return;
    }
    for (size_t i = 0; i < set->n; i++) {
        jws_key_free(set->keys[i].key);
        buf_fini(&set->keys[i].name);
    }
    kvs_free(set->keys);
    kvs_free(set);
}

size_t jws_key_set_count(const struct jws_key_set *set)
{
    return set->n;
}

int jws_key_set_verify(const struct jws_key_set *set,
                       const struct jws_method *method,
                       struct kvs_view key,
                       struct kvs_view token,
                       struct buf *to)
{
    int err = KVS_E_INVALID;

    for (size_t i = 0; i < set->n && err == KVS_E_INVALID; i++) {
        if (key.len == 0 || view_equal(key, buf_view(&set->keys[i].name))) {
            err = jws_verify(method, set->keys[i].key, token, to);
        }
    }
    return err;
}

/* --- writing ---------------------------------------------------------------------------------- */

/* Padded to `width` bytes; 0: as short as possible. */
static void number_write(const struct jws_key *key, const char *name, size_t width, struct buf *to)
{
    unsigned char bytes[NUMBER_MAX];
    BIGNUM *number = NULL;
    int len = -1;

    if (EVP_PKEY_get_bn_param(key->pair, name, &number) == 1 &&
        BN_num_bytes(number) <= (int)sizeof bytes) {
        len = width == 0 ? BN_bn2bin(number, bytes) : BN_bn2binpad(number, bytes, (int)width);
    }
    BN_free(number);
    if (len < 0) {
        to->failed = true;
    } else {
        base64url_encode(view_make(bytes, (size_t)len), to);
    }
}

void jws_key_set_write_item(const struct jws_key *key,
                            const struct jws_method *method,
                            struct kvs_view name,
                            struct buf *to)
{
    bool is_ec = method->family == JWS_EC;

    buf_printf(to, "{\"use\":\"sig\",\"kty\":\"%s\",\"kid\":", is_ec ? "EC" : "RSA");
    buf_append_json(to, name);
    if (is_ec) {
        buf_printf(to, ",\"crv\":\"P-%u\"", jws_key_bits(key));
    }
    buf_printf(to, ",\"alg\":\"%s\",\"%s\":\"", jws_method_name(method), is_ec ? "x" : "n");
    number_write(key, is_ec ? OSSL_PKEY_PARAM_EC_PUB_X : OSSL_PKEY_PARAM_RSA_N,
                 method->number_bytes, to);
    buf_printf(to, "\",\"%s\":\"", is_ec ? "y" : "e");
    number_write(key, is_ec ? OSSL_PKEY_PARAM_EC_PUB_Y : OSSL_PKEY_PARAM_RSA_E,
                 method->number_bytes, to);
    buf_append_str(to, "\"}");
}
