/* A CA for targets whose input has to be signed to get anywhere. */
#ifndef TEST_FUZZ_AUTHORITY_H
#define TEST_FUZZ_AUTHORITY_H

#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <sys/mman.h>

#include "base/assert.h"

struct authority {
    EVP_PKEY *key;
    X509 *cert;
    char file[32]; /* has both, and lasts as long as the process */
};

static inline void authority_init(struct authority *a)
{
    X509_EXTENSION *is_ca = X509V3_EXT_conf_nid(NULL, NULL, NID_basic_constraints, "CA:TRUE");
    X509_NAME *name;
    BIO *file;

    a->key = EVP_EC_gen("P-256");
    a->cert = X509_new();
    name = X509_get_subject_name(a->cert);
    kvs_assert(
        X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC, (const uint8_t *)"ca", -1, -1, 0) &&
        X509_set_issuer_name(a->cert, name) && X509_set_version(a->cert, X509_VERSION_3) &&
        X509_gmtime_adj(X509_getm_notBefore(a->cert), -3600) &&
        X509_gmtime_adj(X509_getm_notAfter(a->cert), 1L << 25) &&
        X509_add_ext(a->cert, is_ca, -1) && X509_set_pubkey(a->cert, a->key) &&
        X509_sign(a->cert, a->key, EVP_sha256()));
    (void)snprintf(a->file, sizeof a->file, "/proc/self/fd/%d", memfd_create("ca", MFD_CLOEXEC));
    file = BIO_new_file(a->file, "w");
    kvs_assert(PEM_write_bio_PrivateKey(file, a->key, NULL, NULL, 0, NULL, NULL) &&
               PEM_write_bio_X509(file, a->cert));
    BIO_free(file);
    X509_EXTENSION_free(is_ca);
}

#endif
