#include "loop/tls_secret.h"

#include <openssl/pem.h>
#include <string.h>

#include "base/error.h"
#include "loop/tls_int.h"

/* Members of all releases must arrive at the same certificate, byte for byte. */
#define SECRET_NAME "kvstore-member"
#define SECRET_SALT "kvstore join secret 1"
enum { SECRET_SCRYPT_N = 16384, SECRET_SCRYPT_R = 8, SECRET_SEED_BYTES = 32 };

/* Whoever connects sees the public key and can test guesses against it; scrypt makes that slow. */
static EVP_PKEY *secret_key(const char *secret)
{
    unsigned char seed[SECRET_SEED_BYTES];
    EVP_PKEY *key = NULL;

    if (EVP_PBE_scrypt(secret, strlen(secret), (const unsigned char *)SECRET_SALT,
                       strlen(SECRET_SALT), SECRET_SCRYPT_N, SECRET_SCRYPT_R, 1, 0, seed,
                       sizeof seed) == 1) {
        key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, seed, sizeof seed);
    }
    OPENSSL_cleanse(seed, sizeof seed);
    return key;
}

static bool secret_fill(X509 *cert, EVP_PKEY *key)
{
    X509_NAME *name = X509_get_subject_name(cert);
    X509_EXTENSION *host =
        X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, "DNS:" SECRET_NAME);
    bool ok = host != NULL && X509_set_version(cert, X509_VERSION_3) == 1 &&
              ASN1_INTEGER_set(X509_get_serialNumber(cert), 1) == 1 &&
              X509_NAME_add_entry_by_txt(name, "CN", V_ASN1_UTF8STRING,
                                         (const unsigned char *)SECRET_NAME, -1, -1, 0) == 1 &&
              X509_set_issuer_name(cert, name) == 1 &&
              ASN1_TIME_set_string(X509_getm_notBefore(cert), "700101000000Z") == 1 &&
              ASN1_TIME_set_string(X509_getm_notAfter(cert), "99991231235959Z") == 1 &&
              X509_set_pubkey(cert, key) == 1 && X509_add_ext(cert, host, -1) == 1 &&
              X509_sign(cert, key, NULL) > 0;

    X509_EXTENSION_free(host);
    return ok;
}

/* Certificate and key, as one string. */
static bool secret_write(BIO *pem, const char *secret)
{
    EVP_PKEY *key = secret_key(secret);
    X509 *cert = X509_new();
    bool ok = key != NULL && cert != NULL && secret_fill(cert, key) &&
              PEM_write_bio_X509(pem, cert) == 1 &&
              PEM_write_bio_PrivateKey(pem, key, NULL, NULL, 0, NULL, NULL) == 1 &&
              BIO_write(pem, "", 1) == 1;

    X509_free(cert);
    EVP_PKEY_free(key);
    return ok;
}

int tls_secret_contexts(const char *secret,
                        const struct tls_options *limits,
                        struct tls_context **ret_server,
                        struct tls_context **ret_client,
                        struct kvs_error *error)
{
    struct tls_options o = {.require_peer_cert = true,
                            .server_name = SECRET_NAME,
                            .cipher_suites = limits->cipher_suites,
                            .min_version = limits->min_version,
                            .max_version = limits->max_version};
    BIO *pem = BIO_new(BIO_s_mem());
    char *text = NULL;
    int err;

    if (pem == NULL || !secret_write(pem, secret)) {
        char why[sizeof error->msg];

        tls_error_text(why, sizeof why, "cannot derive a key from the secret");
        BIO_free(pem);
        return error_set(error, KVS_E_TLS, "%s", why);
    }
    (void)BIO_get_mem_data(pem, &text);
    o.cert_text = o.key_text = o.ca_text = text;
    err = tls_context_new_server(&o, ret_server, error);
    if (err == 0) {
        err = tls_context_new_client(&o, ret_client, error);
    }
    BIO_free(pem);
    return err;
}
