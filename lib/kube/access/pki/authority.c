#include "kube/access/pki/authority.h"

#include <openssl/pem.h>
#include <time.h>

#include "base/error.h"
#include "kube/access/pki/pki_int.h"

static X509 *authority_parse(struct kvs_view text)
{
    BIO *bio = pki_open_text(text);
    X509 *cert = bio == NULL ? NULL : PEM_read_bio_X509(bio, NULL, NULL, NULL);

    BIO_free(bio);
    return cert;
}

/* Frees `cert`. */
static int authority_finish(X509 *cert, bool is_made, struct buf *to, struct kvs_error *error)
{
    BIO *bio = BIO_new(BIO_s_mem());
    bool ok =
        is_made && bio != NULL && PEM_write_bio_X509(bio, cert) == 1 && pki_append_bio(bio, to);

    BIO_free(bio);
    X509_free(cert);
    return ok ? 0 : error_set(error, KVS_E_TLS, "cannot create a certificate");
}

int kube_pki_new_authority(struct kvs_view key,
                           const char *common_name,
                           struct buf *to,
                           struct kvs_error *error)
{
    EVP_PKEY *own = pki_parse_key(key);
    X509 *cert = own == NULL ? NULL : pki_new_ca(own, common_name);

    EVP_PKEY_free(own);
    return authority_finish(cert, cert != NULL, to, error);
}

int kube_pki_cross_sign(const struct kube_pki_authority *issuer,
                        struct kvs_view cert,
                        struct buf *to,
                        struct kvs_error *error)
{
    X509 *ca = authority_parse(issuer->cert);
    EVP_PKEY *ca_key = pki_parse_key(issuer->key);
    X509 *cross = authority_parse(cert);
    bool ok = ca != NULL && ca_key != NULL && cross != NULL && pki_sign(cross, ca, ca_key);

    EVP_PKEY_free(ca_key);
    X509_free(ca);
    return authority_finish(cross, ok, to, error);
}

int kube_pki_issue(const struct kube_pki_authority *issuer,
                   struct kvs_view key,
                   const struct kube_pki_subject *subject,
                   struct buf *to,
                   struct kvs_error *error)
{
    X509 *ca = authority_parse(issuer->cert);
    EVP_PKEY *ca_key = pki_parse_key(issuer->key);
    EVP_PKEY *own = pki_parse_key(key);
    X509 *cert = own == NULL
                     ? NULL
                     : pki_new(own, subject->common_name, subject->organization, subject->days);
    bool ok = ca != NULL && ca_key != NULL && cert != NULL &&
              X509_set1_notBefore(cert, X509_get0_notBefore(ca)) == 1 &&
              pki_extend_subject(cert, ca, subject) && pki_sign(cert, ca, ca_key);

    EVP_PKEY_free(own);
    EVP_PKEY_free(ca_key);
    X509_free(ca);
    return authority_finish(cert, ok, to, error);
}

bool kube_pki_is_issued_by(struct kvs_view cert, struct kvs_view issuer)
{
    X509 *leaf = authority_parse(cert);
    X509 *ca = authority_parse(issuer);
    bool is = leaf != NULL && ca != NULL &&
              X509_NAME_cmp(X509_get_issuer_name(leaf), X509_get_subject_name(ca)) == 0 &&
              X509_verify(leaf, X509_get0_pubkey(ca)) == 1;

    X509_free(ca);
    X509_free(leaf);
    return is;
}

bool kube_pki_read_life(struct kvs_view cert, struct kube_pki_life *ret_life)
{
    X509 *first = authority_parse(cert);
    struct tm from;
    struct tm until;
    bool ok = first != NULL && ASN1_TIME_to_tm(X509_get0_notBefore(first), &from) == 1 &&
              ASN1_TIME_to_tm(X509_get0_notAfter(first), &until) == 1;

    if (ok) {
        *ret_life = (struct kube_pki_life){timegm(&from), timegm(&until)};
    }
    X509_free(first);
    return ok;
}
