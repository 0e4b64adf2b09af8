/* HKDF (RFC 5869), and a P-256 key from its output (FIPS 186-5, A.2.1). */
#include "kube/access/pki/derive.h"

#include <limits.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/kdf.h>
#include <openssl/param_build.h>
#include <openssl/pem.h>
#include <string.h>

#include "base/error.h"
#include "kube/access/pki/pki_int.h"

#define KEY_PURPOSE "keelson derived key 1"

enum {
    MATERIAL_BYTES = 40, /* 64 bits more than the order has make the bias negligible */
    POINT_BYTES = 65,
};

int kube_pki_derive_bytes(struct kvs_view seed, const char *purpose, void *out, size_t n)
{
    if (seed.len < KUBE_PKI_SEED_MIN || strlen(purpose) > KUBE_PKI_PURPOSE_MAX || n == 0 ||
        n > KUBE_PKI_DERIVED_MAX) {
        return KVS_E_INVALID;
    }
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, "HKDF", NULL);
    size_t len = n;
    bool ok = context != NULL && seed.len <= INT_MAX && EVP_PKEY_derive_init(context) == 1 &&
              EVP_PKEY_CTX_set_hkdf_md(context, EVP_sha256()) == 1 &&
              EVP_PKEY_CTX_set1_hkdf_key(context, seed.data, (int)seed.len) == 1 &&
              EVP_PKEY_CTX_add1_hkdf_info(context, (const unsigned char *)purpose,
                                          (int)strlen(purpose)) == 1 &&
              EVP_PKEY_derive(context, out, &len) == 1 && len == n;

    EVP_PKEY_CTX_free(context);
    return ok ? 0 : KVS_E_TLS;
}

/* The result is (material mod (order - 1)) + 1, which is never 0. */
static bool reduce(const EC_GROUP *group, const uint8_t material[MATERIAL_BYTES], BIGNUM *secret)
{
    BN_CTX *scratch = BN_CTX_secure_new();
    BIGNUM *modulus = BN_dup(EC_GROUP_get0_order(group));
    BIGNUM *wide = BN_secure_new();
    bool ok = scratch != NULL && modulus != NULL && wide != NULL;

    if (ok) {
        BN_set_flags(wide, BN_FLG_CONSTTIME);
        BN_set_flags(secret, BN_FLG_CONSTTIME);
        ok = BN_bin2bn(material, MATERIAL_BYTES, wide) != NULL && BN_sub_word(modulus, 1) == 1 &&
             BN_mod(secret, wide, modulus, scratch) == 1 && BN_add_word(secret, 1) == 1;
    }
    BN_clear_free(wide);
    BN_free(modulus);
    BN_CTX_free(scratch);
    return ok;
}

static bool compute_public(const EC_GROUP *group, const BIGNUM *secret, uint8_t to[POINT_BYTES])
{
    EC_POINT *point = EC_POINT_new(group);
    bool ok = point != NULL && EC_POINT_mul(group, point, secret, NULL, NULL, NULL) == 1 &&
              EC_POINT_point2oct(group, point, POINT_CONVERSION_UNCOMPRESSED, to, POINT_BYTES,
                                 NULL) == POINT_BYTES;

    EC_POINT_free(point);
    return ok;
}

static EVP_PKEY *new_pair(const BIGNUM *secret, const uint8_t point[POINT_BYTES])
{
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, "EC", NULL);
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    OSSL_PARAM *params = NULL;
    EVP_PKEY *key = NULL;

    if (builder != NULL &&
        OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, "P-256", 0) == 1 &&
        OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_PRIV_KEY, secret) == 1 &&
        OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point, POINT_BYTES) ==
            1) {
        params = OSSL_PARAM_BLD_to_param(builder);
    }
    if (params == NULL || context == NULL || EVP_PKEY_fromdata_init(context) != 1 ||
        EVP_PKEY_fromdata(context, &key, EVP_PKEY_KEYPAIR, params) != 1) {
        key = NULL;
    }
    OSSL_PARAM_free(params);
    OSSL_PARAM_BLD_free(builder);
    EVP_PKEY_CTX_free(context);
    return key;
}

static EVP_PKEY *derive_pair(struct kvs_view seed)
{
    EC_GROUP *group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
    BIGNUM *secret = BN_secure_new();
    uint8_t material[MATERIAL_BYTES];
    uint8_t point[POINT_BYTES];
    EVP_PKEY *key = NULL;

    if (group != NULL && secret != NULL &&
        kube_pki_derive_bytes(seed, KEY_PURPOSE, material, sizeof material) == 0 &&
        reduce(group, material, secret) && compute_public(group, secret, point)) {
        key = new_pair(secret, point);
    }
    OPENSSL_cleanse(material, sizeof material);
    BN_clear_free(secret);
    EC_GROUP_free(group);
    return key;
}

int kube_pki_derive_key(struct kvs_view seed, struct buf *ret_key, struct kvs_error *error)
{
    if (seed.len < KUBE_PKI_SEED_MIN) {
        return error_set(error, KVS_E_INVALID, "the seed has %zu bytes, but needs at least %d",
                         seed.len, KUBE_PKI_SEED_MIN);
    }
    EVP_PKEY *key = derive_pair(seed);
    BIO *bio = BIO_new(BIO_s_secmem());
    bool ok = key != NULL && bio != NULL &&
              PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) == 1 &&
              pki_append_bio(bio, ret_key);

    BIO_free(bio);
    EVP_PKEY_free(key);
    return ok ? 0 : error_set(error, KVS_E_TLS, "cannot derive a key");
}
