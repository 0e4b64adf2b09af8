#include "kube/access/pki/request.h"

#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "base/base64.h"
#include "base/error.h"
#include "base/view.h"
#include "kube/access/pki/pki_int.h"

static bool key_append(EVP_PKEY *key, struct buf *to)
{
    BIO *bio = BIO_new(BIO_s_mem());
    bool ok = key != NULL && bio != NULL &&
              PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) == 1 &&
              pki_append_bio(bio, to);

    BIO_free(bio);
    return ok;
}

int kube_pki_new_key(struct buf *to, struct kvs_error *error)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    int err = key_append(key, to) ? 0 : error_set(error, KVS_E_TLS, "cannot create a key");

    EVP_PKEY_free(key);
    return err;
}

/* --- the request ------------------------------------------------------------------------------ */

static bool request_add_names(X509_REQ *request, const struct kube_pki_subject *subject)
{
    STACK_OF(X509_EXTENSION) *extensions = NULL;
    X509_EXTENSION *names;
    BUF(text);
    bool ok;

    if (subject->n_names == 0) {
        return true;
    }
    pki_write_names(subject, &text);
    names = text.failed
                ? NULL
                : X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, (const char *)text.data);
    ok = names != NULL && X509v3_add_ext(&extensions, names, -1) != NULL &&
         X509_REQ_add_extensions(request, extensions) == 1;
    sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
    X509_EXTENSION_free(names);
    return ok;
}

static bool
request_make(X509_REQ *request, EVP_PKEY *key, const struct kube_pki_subject *subject, BIO *to)
{
    X509_NAME *name = X509_REQ_get_subject_name(request);

    return X509_REQ_set_version(request, X509_REQ_VERSION_1) == 1 &&
           X509_REQ_set_pubkey(request, key) == 1 &&
           (subject->organization == NULL || pki_name_add(name, "O", subject->organization)) &&
           pki_name_add(name, "CN", subject->common_name) && request_add_names(request, subject) &&
           (subject->uid == NULL || pki_name_add(name, PKI_UID, subject->uid)) &&
           X509_REQ_sign(request, key, pki_digest(key)) > 0 &&
           PEM_write_bio_X509_REQ(to, request) == 1;
}

int kube_pki_new_request(struct kvs_view key_text,
                         const struct kube_pki_subject *subject,
                         struct buf *to,
                         struct kvs_error *error)
{
    EVP_PKEY *key = pki_parse_key(key_text);
    X509_REQ *request = X509_REQ_new();
    BIO *bio = BIO_new(BIO_s_mem());
    int err = 0;

    if (key == NULL) {
        err = error_set(error, KVS_E_INVALID, "there is no private key");
    } else if (request == NULL || bio == NULL || !request_make(request, key, subject, bio) ||
               !pki_append_bio(bio, to)) {
        err = error_set(error, KVS_E_TLS, "cannot create the certificate request");
    }
    BIO_free(bio);
    X509_REQ_free(request);
    EVP_PKEY_free(key);
    return err;
}

static bool stub_append(EVP_PKEY *key, struct buf *to)
{
    X509_REQ *request = X509_REQ_new();
    unsigned char *der = NULL;
    bool is_signed = request != NULL && X509_REQ_set_pubkey(request, key) == 1 &&
                     X509_REQ_sign(request, key, pki_digest(key)) > 0;
    int len = is_signed ? i2d_X509_REQ(request, &der) : 0;
    uint8_t *text = len > 0 ? buf_reserve(to, base64_size((size_t)len)) : NULL;

    if (text != NULL) {
        base64_encode((char *)text, view_make(der, (size_t)len));
        to->len += base64_size((size_t)len);
    }
    OPENSSL_free(der);
    X509_REQ_free(request);
    return text != NULL;
}

int kube_pki_new_stub(const char *key_type, struct buf *to_key, struct buf *to_stub)
{
    static const struct {
        const char *name;
        const char *curve;
        size_t rsa_bits;
    } types[] = {{"RSA3072", NULL, 3072},   {"RSA4096", NULL, 4096},   {"ECDSAP256", "P-256", 0},
                 {"ECDSAP384", "P-384", 0}, {"ECDSAP521", "P-521", 0}, {"ED25519", NULL, 0}};

    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        if (strcmp(key_type, types[i].name) == 0) {
            EVP_PKEY *key = types[i].rsa_bits > 0 ? EVP_RSA_gen(types[i].rsa_bits)
                            : types[i].curve != NULL
                                ? EVP_PKEY_Q_keygen(NULL, NULL, "EC", types[i].curve)
                                : EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
            bool ok = key_append(key, to_key) && stub_append(key, to_stub);

            EVP_PKEY_free(key);
            return ok ? 0 : KVS_E_TLS;
        }
    }
    return KVS_E_UNSUPPORTED;
}

bool kube_pki_request_is_of(struct kvs_view text, struct kvs_view key_text)
{
    EVP_PKEY *key = pki_parse_key(key_text);
    BIO *bio = pki_open_text(text);
    X509_REQ *request = bio == NULL ? NULL : PEM_read_bio_X509_REQ(bio, NULL, NULL, NULL);
    bool is_of = key != NULL && request != NULL && X509_REQ_verify(request, key) == 1;

    X509_REQ_free(request);
    BIO_free(bio);
    EVP_PKEY_free(key);
    return is_of;
}

/* --- its name --------------------------------------------------------------------------------- */

/* base64 has no "|", so different lists of parts never give the same text. */
static void name_add(struct buf *to, struct kvs_view part)
{
    base64url_encode(part, to);
    buf_append_str(to, "|");
}

int kube_pki_request_name(struct kvs_view key_text,
                          const struct kube_pki_subject *subject,
                          const char *const *usages,
                          size_t n_usages,
                          struct buf *to,
                          struct kvs_error *error)
{
    EVP_PKEY *key = pki_parse_key(key_text);
    unsigned char *der = NULL;
    int len = key == NULL ? -1 : i2d_PUBKEY(key, &der);
    unsigned char hash[EVP_MAX_MD_SIZE];
    unsigned hash_len = 0;
    BUF(parts);
    int err = 0;

    if (len > 0) {
        name_add(&parts, view_make(der, (size_t)len));
    }
    name_add(&parts, view_str(subject->common_name));
    name_add(&parts, view_str(subject->organization));
    for (size_t i = 0; i < n_usages; i++) {
        name_add(&parts, view_str(usages[i]));
    }
    if (len <= 0 || parts.failed ||
        EVP_Digest(parts.data, parts.len, hash, &hash_len, EVP_sha512_256(), NULL) != 1) {
        err = error_set(error, KVS_E_TLS, "cannot name the certificate request");
    } else {
        buf_append_str(to, "node-csr-");
        base64url_encode(view_make(hash, hash_len), to);
    }
    OPENSSL_free(der);
    EVP_PKEY_free(key);
    return err;
}
