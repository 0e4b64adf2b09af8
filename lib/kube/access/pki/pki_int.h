/* What the files of this module share. Objects are the caller's to free; NULL or false on failure.
 */
#ifndef KUBE_PKI_INT_H
#define KUBE_PKI_INT_H

#include <openssl/x509.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/attr.h"
#include "kube/access/pki/pki.h"

#define PKI_UID "1.3.6.1.4.1.57683.2" /* Kubernetes' attribute of a subject */

enum {
    PKI_BACKDATED_S = 3600, /* clocks of a cluster differ a little */
    PKI_DAY_S = 24 * 3600,
};

/* Also true for a file that cannot be read, and for a dangling link. */
bool pki_exists(const char *file);
X509 *pki_read_cert(const char *file);
EVP_PKEY *pki_read_key(const char *file);
EVP_PKEY *pki_parse_key(struct kvs_view text);
/* As kube_pki_check_key_file. The caller frees both results, also after an error. */
int pki_read_pair(const char *cert_file,
                  const char *key_file,
                  X509 **ret_cert,
                  EVP_PKEY **ret_key,
                  struct kvs_error *error);
/* Takes the next PEM block off a text that is not empty, and borrows it. NULL: out of memory. */
BIO *pki_next_block(struct kvs_view *text);
/* A text for OpenSSL to read. */
BIO *pki_open_text(struct kvs_view text);
/* What was written to `bio`, which stays. */
bool pki_append_bio(BIO *bio, struct buf *to);
/* A crash leaves the file whole or absent. `once`: what another process has made meanwhile stays.
 */
int pki_write_file(
    const char *file, mode_t mode, const struct buf *text, bool once, struct kvs_error *error);
int pki_write_cert(const char *file, X509 *cert, bool once, struct kvs_error *error);

bool pki_name_add(X509_NAME *name, const char *field, const char *text);
/* The UID in `name` if it is that of an installed machine, else NULL. Borrowed. */
const char *pki_machine_uid(const X509_NAME *name);
/* "DNS:localhost,IP:127.0.0.1", ended by a 0 byte. */
void pki_write_names(const struct kube_pki_subject *subject, struct buf *to);
bool pki_has_names(X509 *cert, const struct kube_pki_subject *subject);

/* Adds an extension, given in OpenSSL's words. */
bool pki_extend(X509 *cert, X509 *issuer, int nid, const char *value);
/* Names the CA's key, if the CA has an identifier for it. */
bool pki_extend_key_id(X509 *cert, X509 *ca);
/* Version, a serial number, times and the key: everything but names, extensions and signature. It
 * holds since `backdated_s` ago, and for `seconds` from now. */
X509 *pki_new_for(EVP_PKEY *key, int64_t backdated_s, int64_t seconds);
/* The same with a subject's name. */
X509 *pki_new(EVP_PKEY *key, const char *common_name, const char *organization, unsigned days);
X509 *pki_new_ca(EVP_PKEY *key, const char *common_name);
bool pki_extend_subject(X509 *cert, X509 *ca, const struct kube_pki_subject *subject);
/* What the key signs with; NULL for Edwards curves, which take no digest. */
const EVP_MD *pki_digest(const EVP_PKEY *key);
bool pki_sign(X509 *cert, X509 *issuer, EVP_PKEY *issuer_key);

/* In seconds since 1970; 0 if it is malformed. */
int64_t pki_seconds(const ASN1_TIME *time);
/* The days for which kube_pki_ensure issued the certificate; 0 if another program issued it. */
unsigned pki_own_days(const X509 *cert);
/* True if less than a quarter of `days` is left, or if the clock was set back to before its start.
 */
bool pki_is_due(const X509 *cert, const X509 *ca, unsigned days);

#endif
