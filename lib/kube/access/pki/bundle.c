/* CA bundles: the CAs that several programs trust, as one PEM text. */
#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>
#include <time.h>

#include "base/error.h"
#include "base/view.h"
#include "kube/access/pki/pki_int.h"
#include "kube/access/pki/signing.h"

enum { EXPIRED_S = 300 }; /* expired certificates are kept this long: clocks differ */

/* Appends the certificate, unless it has expired or is a duplicate. False if out of memory. */
static bool bundle_add(STACK_OF(X509) * certs, X509 *cert)
{
    time_t then = time(NULL) - EXPIRED_S;

    if (X509_cmp_time(X509_get0_notAfter(cert), &then) < 0) {
        return true;
    }
    for (int i = 0; i < sk_X509_num(certs); i++) {
        if (X509_cmp(sk_X509_value(certs, i), cert) == 0) {
            return true;
        }
    }
    return X509_up_ref(cert) == 1 && sk_X509_push(certs, cert) > 0;
}

/* Skips text between certificates, and damaged certificates, which nobody can have trusted. */
static bool bundle_read(STACK_OF(X509) * certs, struct kvs_view pem)
{
    bool ok = true;

    while (ok && pem.len > 0) {
        BIO *bio = pki_next_block(&pem);
        X509 *cert = bio == NULL ? NULL : PEM_read_bio_X509(bio, NULL, NULL, NULL);

        ok = bio != NULL && (cert == NULL || bundle_add(certs, cert));
        X509_free(cert);
        BIO_free(bio);
    }
    ERR_clear_error();
    return ok;
}

static bool bundle_write(const STACK_OF(X509) * certs, struct buf *to)
{
    BIO *bio = BIO_new(BIO_s_mem());
    bool ok = bio != NULL;
    char *text;
    long len;

    for (int i = 0; ok && i < sk_X509_num(certs); i++) {
        ok = PEM_write_bio_X509(bio, sk_X509_value(certs, i)) == 1;
    }
    if (ok) {
        len = BIO_get_mem_data(bio, &text);
        buf_append(to, text, (size_t)len);
    }
    BIO_free(bio);
    return ok && !to->failed;
}

int kube_pki_join(struct kvs_view a, struct kvs_view b, struct buf *to)
{
    STACK_OF(X509) *certs = sk_X509_new_null();
    bool ok =
        certs != NULL && bundle_read(certs, a) && bundle_read(certs, b) && bundle_write(certs, to);

    sk_X509_pop_free(certs, X509_free);
    return ok ? 0 : KVS_E_NOMEM;
}

static int block_check(const char *type,
                       const char *header,
                       const unsigned char *der,
                       long len,
                       struct kvs_error *error)
{
    X509 *cert;

    if (strcmp(type, PEM_STRING_X509) != 0) {
        return error_set(error, KVS_E_INVALID, "only CERTIFICATE PEM blocks are allowed");
    }
    if (header[0] != '\0') {
        return error_set(error, KVS_E_INVALID, "no PEM block headers are permitted");
    }
    cert = d2i_X509(NULL, &der, len);
    X509_free(cert);
    return cert != NULL ? 0 : error_set(error, KVS_E_INVALID, "x509: malformed certificate");
}

int kube_pki_check_certificates(struct kvs_view pem, struct kvs_error *error)
{
    BIO *bio = pki_open_text(pem);
    unsigned char *der;
    char *header;
    char *type;
    long len;
    size_t n = 0;
    int err = bio == NULL ? KVS_E_NOMEM : 0;

    for (; err == 0 && PEM_read_bio(bio, &type, &header, &der, &len) == 1; n++) {
        err = block_check(type, header, der, len, error);
        OPENSSL_free(type);
        OPENSSL_free(header);
        OPENSSL_free(der);
    }
    BIO_free(bio);
    ERR_clear_error();
    return err != 0 || n > 0
               ? err
               : error_set(error, KVS_E_INVALID, "must contain at least one CERTIFICATE PEM block");
}
