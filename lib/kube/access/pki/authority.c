#include "kube/access/pki/authority.h"

#include <openssl/pem.h>
#include <time.h>

#include "base/checksum.h"
#include "base/error.h"
#include "base/view.h"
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

static bool authority_backdate(X509 *cert, EVP_PKEY *key)
{
    return pki_seconds(X509_get0_notBefore(cert)) <= KUBE_PKI_START_S ||
           (ASN1_TIME_set(X509_getm_notBefore(cert), KUBE_PKI_START_S) != NULL &&
            pki_sign(cert, cert, key));
}

int kube_pki_new_authority(struct kvs_view key,
                           const char *common_name,
                           struct buf *to,
                           struct kvs_error *error)
{
    EVP_PKEY *own = pki_parse_key(key);
    X509 *cert = own == NULL ? NULL : pki_new_ca(own, common_name);
    bool ok = cert != NULL && authority_backdate(cert, own);

    EVP_PKEY_free(own);
    return authority_finish(cert, ok, to, error);
}

int kube_pki_backdate(const struct kube_pki_authority *ca, struct buf *to, struct kvs_error *error)
{
    EVP_PKEY *key = pki_parse_key(ca->key);
    X509 *cert = authority_parse(ca->cert);
    bool ok = key != NULL && cert != NULL && authority_backdate(cert, key);

    EVP_PKEY_free(key);
    return authority_finish(cert, ok, to, error);
}

/* Renewals have the same number, so nobody has to keep track of them. */
static bool authority_set_serial(ASN1_INTEGER *serial, const struct kube_pki_subject *subject)
{
    uint64_t hash = checksum64(subject->common_name, strlen(subject->common_name), 0);

    return ASN1_INTEGER_set_uint64(serial, checksum64(subject->uid, strlen(subject->uid), hash)) ==
           1;
}

static bool authority_list(X509_CRL *list, const struct kube_pki_subject *subject, ASN1_TIME *since)
{
    X509_REVOKED *entry = X509_REVOKED_new();
    ASN1_INTEGER *serial = ASN1_INTEGER_new();
    bool ok = entry != NULL && serial != NULL && authority_set_serial(serial, subject) &&
              X509_REVOKED_set_serialNumber(entry, serial) == 1 &&
              X509_REVOKED_set_revocationDate(entry, since) == 1 &&
              X509_CRL_add0_revoked(list, entry) == 1;

    ASN1_INTEGER_free(serial);
    X509_REVOKED_free(ok ? NULL : entry);
    return ok;
}

int kube_pki_revoke(const struct kube_pki_authority *issuer,
                    const struct kube_pki_subject *subjects,
                    size_t n_subjects,
                    struct buf *to,
                    struct kvs_error *error)
{
    X509 *ca = authority_parse(issuer->cert);
    EVP_PKEY *key = pki_parse_key(issuer->key);
    X509_CRL *list = X509_CRL_new();
    BIO *bio = BIO_new(BIO_s_mem());
    bool ok = ca != NULL && key != NULL && list != NULL && bio != NULL &&
              X509_CRL_set_issuer_name(list, X509_get_subject_name(ca)) == 1 &&
              X509_CRL_set1_lastUpdate(list, X509_get0_notBefore(ca)) == 1;

    for (size_t i = 0; ok && i < n_subjects; i++) {
        ok = authority_list(list, &subjects[i], X509_getm_notBefore(ca));
    }
    ok = ok && X509_CRL_sign(list, key, pki_digest(key)) > 0 &&
         PEM_write_bio_X509_CRL(bio, list) == 1 && pki_append_bio(bio, to);
    BIO_free(bio);
    X509_CRL_free(list);
    EVP_PKEY_free(key);
    X509_free(ca);
    return ok ? 0 : error_set(error, KVS_E_TLS, "cannot create a revocation list");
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
              (subject->uid == NULL ||
               pki_name_add(X509_get_subject_name(cert), PKI_UID, subject->uid)) &&
              (subject->uid == NULL || !subject->is_revocable ||
               authority_set_serial(X509_get_serialNumber(cert), subject)) &&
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

const char *pki_machine_uid(const X509_NAME *name)
{
    ASN1_OBJECT *type = OBJ_txt2obj(PKI_UID, 1);
    int at = type == NULL ? -1 : X509_NAME_get_index_by_OBJ(name, type, -1);
    const ASN1_STRING *value =
        at < 0 ? NULL : X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at));
    /* OpenSSL ends the strings that it has parsed with a zero byte. */
    const char *uid = value != NULL && ASN1_STRING_type(value) == V_ASN1_UTF8STRING
                          ? (const char *)ASN1_STRING_get0_data(value)
                          : NULL;

    ASN1_OBJECT_free(type);
    return uid != NULL && view_starts_with(view_str(uid), "keelson:") ? uid : NULL;
}

bool kube_pki_has_uid(struct kvs_view cert, const char *uid)
{
    X509 *first = authority_parse(cert);
    const char *own = first == NULL ? NULL : pki_machine_uid(X509_get_subject_name(first));
    bool has = own != NULL && strcmp(own, uid) == 0;

    X509_free(first);
    return has;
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
