#include "kube/access/pki/request.h"

#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "base/base64.h"
#include "base/error.h"
#include "base/view.h"
#include "kube/access/pki/pki_int.h"

int kube_pki_new_key(struct buf *to, struct kvs_error *error)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    BIO *bio = BIO_new(BIO_s_mem());
    int err = 0;

    if (key == NULL || bio == NULL ||
        PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) != 1 ||
        !pki_append_bio(bio, to)) {
        err = error_set(error, KVS_E_TLS, "cannot create a key");
    }
    BIO_free(bio);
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
