#include "kube/access/pki/pki.h"

#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/error.h"
#include "base/file.h"
#include "base/text_file.h"
#include "kube/access/pki/pki_int.h"
#include "kube/access/pki/renewal.h"

enum {
    CA_DAYS = 3650,
    SERIAL_BYTES = 16,
    RSA_BITS = 2048,
    FILE_BYTES_MAX = 1 << 20,
};

bool pki_exists(const char *file)
{
    struct stat st;

    return lstat(file, &st) == 0;
}

/* --- files ------------------------------------------------------------------------------------ */

int pki_write_file(
    const char *file, mode_t mode, const struct buf *text, bool once, struct kvs_error *error)
{
    /* Several programs may start at once and share a directory. */
    const struct file_options options = {.mode = mode,
                                         .exact_mode = true,
                                         .sync = true,
                                         .may_overwrite = true,
                                         .create_only = once,
                                         .concurrent = true};
    int reason;

    if (text->failed) {
        return error_set(error, KVS_E_NOMEM, "out of memory");
    }
    reason = file_replace(file, buf_view(text), &options);
    return reason == 0 ? 0 : error_set(error, KVS_E_IO, "%s: %s", file, strerror(reason));
}

static int
pki_write_bio(const char *file, mode_t mode, BIO *bio, bool once, struct kvs_error *error)
{
    char *data;
    long len = BIO_get_mem_data(bio, &data);
    struct buf text;
    int err;

    buf_init(&text);
    buf_append(&text, data, (size_t)len);
    err = pki_write_file(file, mode, &text, once, error);
    buf_fini(&text);
    return err;
}

static int pki_write_key(const char *file, EVP_PKEY *key, struct kvs_error *error)
{
    BIO *bio = BIO_new(BIO_s_mem());
    int err;

    if (bio == NULL || PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) != 1) {
        err = error_set(error, KVS_E_TLS, "%s: cannot encode the key", file);
    } else {
        err = pki_write_bio(file, 0600, bio, true, error);
    }
    BIO_free(bio);
    return err;
}

int pki_write_cert(const char *file, X509 *cert, bool once, struct kvs_error *error)
{
    BIO *bio = BIO_new(BIO_s_mem());
    int err;

    if (bio == NULL || PEM_write_bio_X509(bio, cert) != 1) {
        err = error_set(error, KVS_E_TLS, "%s: cannot encode the certificate", file);
    } else {
        err = pki_write_bio(file, 0644, bio, once, error);
    }
    BIO_free(bio);
    return err;
}

BIO *pki_open_text(struct kvs_view text)
{
    BIO *bio = text.len == 0 || text.len > FILE_BYTES_MAX ? NULL : BIO_new(BIO_s_mem());

    if (bio != NULL && BIO_write(bio, text.data, (int)text.len) != (int)text.len) {
        BIO_free(bio);
        bio = NULL;
    }
    return bio;
}

static EVP_PKEY *pki_make_ec(void)
{
    return EVP_EC_gen("P-256");
}

static EVP_PKEY *pki_make_rsa(void)
{
    return EVP_RSA_gen(RSA_BITS);
}

/* The key of a file, made if it is not there. Of several processes that start at the same time one
 * makes it, and all have that one. NULL with `error` set. */
static EVP_PKEY *
pki_ensure_private(const char *file, EVP_PKEY *(*make)(void), struct kvs_error *error)
{
    EVP_PKEY *key;

    if (!pki_exists(file)) {
        int err;

        key = make();
        err = key == NULL ? error_set(error, KVS_E_TLS, "%s: cannot create the key", file)
                          : pki_write_key(file, key, error);
        EVP_PKEY_free(key);
        if (err != 0) {
            return NULL;
        }
    }
    key = pki_read_key(file);
    if (key == NULL) {
        (void)error_set(error, KVS_E_TLS, "cannot read %s", file);
    }
    return key;
}

/* --- certificates ----------------------------------------------------------------------------- */

bool pki_extend(X509 *cert, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX ctx;
    X509_EXTENSION *extension;
    bool ok;

    X509V3_set_ctx_nodb(&ctx);
    X509V3_set_ctx(&ctx, issuer, cert, NULL, NULL, 0);
    extension = X509V3_EXT_conf_nid(NULL, &ctx, nid, value);
    ok = extension != NULL && X509_add_ext(cert, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    return ok;
}

bool pki_extend_key_id(X509 *cert, X509 *ca)
{
    return X509_get0_subject_key_id(ca) == NULL ||
           pki_extend(cert, ca, NID_authority_key_identifier, "keyid");
}

static bool pki_set_serial(X509 *cert)
{
    unsigned char bytes[SERIAL_BYTES];
    BIGNUM *number;
    bool ok;

    if (RAND_bytes(bytes, sizeof bytes) != 1) {
        return false;
    }
    bytes[0] &= 0x7f; /* positive */
    number = BN_bin2bn(bytes, sizeof bytes, NULL);
    ok = number != NULL && BN_to_ASN1_INTEGER(number, X509_get_serialNumber(cert)) != NULL;
    BN_free(number);
    return ok;
}

/* Not as MBSTRING_UTF8, which ends at 64 characters: names of nodes have up to 253. */
bool pki_name_add(X509_NAME *name, const char *field, const char *text)
{
    return X509_NAME_add_entry_by_txt(name, field, V_ASN1_UTF8STRING, (const unsigned char *)text,
                                      -1, -1, 0) == 1;
}

X509 *pki_new_for(EVP_PKEY *key, int64_t backdated_s, int64_t seconds)
{
    X509 *cert = X509_new();

    if (cert == NULL || X509_set_version(cert, X509_VERSION_3) != 1 || !pki_set_serial(cert) ||
        X509_gmtime_adj(X509_getm_notBefore(cert), (long)-backdated_s) == NULL ||
        X509_time_adj_ex(X509_getm_notAfter(cert), (int)(seconds / PKI_DAY_S),
                         (long)(seconds % PKI_DAY_S), NULL) == NULL ||
        X509_set_pubkey(cert, key) != 1) {
        X509_free(cert);
        return NULL;
    }
    return cert;
}

X509 *pki_new(EVP_PKEY *key, const char *common_name, const char *organization, unsigned days)
{
    X509 *cert = pki_new_for(key, PKI_BACKDATED_S, (int64_t)days * PKI_DAY_S);

    if (cert == NULL ||
        (organization != NULL && !pki_name_add(X509_get_subject_name(cert), "O", organization)) ||
        !pki_name_add(X509_get_subject_name(cert), "CN", common_name)) {
        X509_free(cert);
        return NULL;
    }
    return cert;
}

const EVP_MD *pki_digest(const EVP_PKEY *key)
{
    int id = EVP_PKEY_get_base_id(key);

    return id == EVP_PKEY_ED25519 || id == EVP_PKEY_ED448 ? NULL : EVP_sha256();
}

bool pki_sign(X509 *cert, X509 *issuer, EVP_PKEY *issuer_key)
{
    return X509_set_issuer_name(cert, X509_get_subject_name(issuer)) == 1 &&
           X509_sign(cert, issuer_key, pki_digest(issuer_key)) > 0;
}

X509 *pki_new_ca(EVP_PKEY *key, const char *common_name)
{
    X509 *cert = pki_new(key, common_name, NULL, CA_DAYS);

    if (cert == NULL || !pki_extend(cert, cert, NID_basic_constraints, "critical,CA:TRUE") ||
        !pki_extend(cert, cert, NID_key_usage,
                    "critical,digitalSignature,keyEncipherment,keyCertSign") ||
        !pki_extend(cert, cert, NID_subject_key_identifier, "hash") || !pki_sign(cert, cert, key)) {
        X509_free(cert);
        return NULL;
    }
    return cert;
}

int kube_pki_ensure_ca(const char *cert_file,
                       const char *key_file,
                       const char *common_name,
                       struct kvs_error *error)
{
    EVP_PKEY *key = NULL;
    X509 *cert = NULL;
    int err = 0;

    if (pki_exists(cert_file)) {
        return 0;
    }
    key = pki_ensure_private(key_file, pki_make_ec, error);
    if (key == NULL) {
        return KVS_E_TLS;
    }
    cert = pki_new_ca(key, common_name);
    if (cert == NULL) {
        err = error_set(error, KVS_E_TLS, "%s: cannot create the CA", cert_file);
    } else {
        err = pki_write_cert(cert_file, cert, true, error);
    }
    X509_free(cert);
    EVP_PKEY_free(key);
    return err;
}

/* By what a name looks like. */
void pki_write_names(const struct kube_pki_subject *subject, struct buf *to)
{
    for (size_t i = 0; i < subject->n_names; i++) {
        ASN1_OCTET_STRING *address = a2i_IPADDRESS(subject->names[i]);

        buf_printf(to, "%s%s:%s", i == 0 ? "" : ",", address == NULL ? "DNS" : "IP",
                   subject->names[i]);
        ASN1_OCTET_STRING_free(address);
    }
    buf_append_u8(to, 0);
}

/* pki_own_days recognizes our certificates by these extensions and their order. */
bool pki_extend_subject(X509 *cert, X509 *ca, const struct kube_pki_subject *subject)
{
    const char *usage = subject->server && subject->client ? "serverAuth,clientAuth"
                        : subject->server                  ? "serverAuth"
                                                           : "clientAuth";
    struct buf names;
    bool ok;

    buf_init(&names);
    pki_write_names(subject, &names);
    ok = !names.failed && pki_extend(cert, ca, NID_basic_constraints, "critical,CA:FALSE") &&
         pki_extend(cert, ca, NID_key_usage, "critical,digitalSignature,keyEncipherment") &&
         pki_extend(cert, ca, NID_ext_key_usage, usage) && pki_extend_key_id(cert, ca) &&
         (subject->n_names == 0 ||
          pki_extend(cert, ca, NID_subject_alt_name, (const char *)names.data));
    buf_fini(&names);
    return ok;
}

/* --- renewal ---------------------------------------------------------------------------------- */

bool pki_has_names(X509 *cert, const struct kube_pki_subject *subject)
{
    for (size_t i = 0; i < subject->n_names; i++) {
        if (X509_check_ip_asc(cert, subject->names[i], 0) != 1 &&
            X509_check_host(cert, subject->names[i], 0, 0, NULL) != 1) {
            return false;
        }
    }
    return true;
}

/* True if `cert` is one of ours, from a CA of this name, and no longer serves `subject`. */
static bool
pki_is_stale(X509 *cert, X509 *ca, const char *key_file, const struct kube_pki_subject *subject)
{
    EVP_PKEY *key;
    bool serves;

    if (ca == NULL || pki_own_days(cert) == 0 ||
        X509_NAME_cmp(X509_get_issuer_name(cert), X509_get_subject_name(ca)) != 0) {
        return false;
    }
    key = pki_read_key(key_file);
    serves = key != NULL && X509_check_private_key(cert, key) == 1 &&
             X509_verify(cert, X509_get0_pubkey(ca)) == 1 && pki_has_names(cert, subject) &&
             !pki_is_due(cert, ca, subject->days);
    EVP_PKEY_free(key);
    return !serves;
}

static int pki_issue(X509 *ca,
                     const char *ca_key_file,
                     const char *cert_file,
                     const char *key_file,
                     const struct kube_pki_subject *subject,
                     bool *ret_due,
                     struct kvs_error *error)
{
    EVP_PKEY *ca_key = pki_read_key(ca_key_file);
    EVP_PKEY *key = NULL;
    X509 *cert = NULL;
    int err = KVS_E_TLS;

    if (ca_key == NULL || X509_check_private_key(ca, ca_key) != 1) {
        (void)error_set(error, err,
                        "cannot create %s: %s is missing, unreadable or not the CA's key",
                        cert_file, ca_key_file);
    } else if (ret_due != NULL) {
        *ret_due = true;
        err = 0;
        if (pki_exists(key_file)) { /* Then it is only read. */
            key = pki_ensure_private(key_file, pki_make_ec, error);
            err = key != NULL ? 0 : KVS_E_TLS;
        }
    } else if ((key = pki_ensure_private(key_file, pki_make_ec, error)) != NULL) {
        cert = pki_new(key, subject->common_name, subject->organization, subject->days);
        err = cert != NULL && pki_extend_subject(cert, ca, subject) && pki_sign(cert, ca, ca_key)
                  ? pki_write_cert(cert_file, cert, false, error)
                  : error_set(error, KVS_E_TLS, "%s: cannot create the certificate", cert_file);
    }
    X509_free(cert);
    EVP_PKEY_free(key);
    EVP_PKEY_free(ca_key);
    return err;
}

/* With `ret_due`, nothing is issued. */
static int pki_ensure(const char *ca_cert_file,
                      const char *ca_key_file,
                      const char *cert_file,
                      const char *key_file,
                      const struct kube_pki_subject *subject,
                      bool *ret_due,
                      struct kvs_error *error)
{
    bool exists = pki_exists(cert_file);
    X509 *cert = exists ? pki_read_cert(cert_file) : NULL;
    X509 *ca = pki_read_cert(ca_cert_file);
    int err = 0;

    if (exists && cert == NULL) {
        err =
            error_set(error, KVS_E_TLS,
                      "%s: cannot read a certificate; delete the file to get a new one", cert_file);
    } else if (!exists && ca == NULL) {
        err = error_set(error, KVS_E_TLS, "%s: cannot read the CA", ca_cert_file);
    } else if (!exists || (pki_exists(ca_key_file) && pki_is_stale(cert, ca, key_file, subject))) {
        err = pki_issue(ca, ca_key_file, cert_file, key_file, subject, ret_due, error);
    }
    X509_free(ca);
    X509_free(cert);
    return err;
}

int kube_pki_ensure(const char *ca_cert_file,
                    const char *ca_key_file,
                    const char *cert_file,
                    const char *key_file,
                    const struct kube_pki_subject *subject,
                    struct kvs_error *error)
{
    return pki_ensure(ca_cert_file, ca_key_file, cert_file, key_file, subject, NULL, error);
}

int kube_pki_foresee(const char *ca_cert_file,
                     const char *ca_key_file,
                     const char *cert_file,
                     const char *key_file,
                     const struct kube_pki_subject *subject,
                     bool *ret_due,
                     struct kvs_error *error)
{
    *ret_due = false;
    return pki_ensure(ca_cert_file, ca_key_file, cert_file, key_file, subject, ret_due, error);
}

bool pki_append_bio(BIO *bio, struct buf *to)
{
    char *data;
    long len = BIO_get_mem_data(bio, &data);

    buf_append(to, data, (size_t)len);
    return !to->failed;
}

static bool pki_append_string(BIO *bio, struct buf *to)
{
    bool ok = pki_append_bio(bio, to);

    buf_append_u8(to, 0);
    return ok && !to->failed;
}

int kube_pki_temporary(const struct kube_pki_subject *subject,
                       struct buf *to_cert,
                       struct buf *to_key,
                       struct kvs_error *error)
{
    EVP_PKEY *ca_key = pki_make_ec();
    EVP_PKEY *key = pki_make_ec();
    X509 *ca = ca_key == NULL ? NULL : pki_new_ca(ca_key, "temporary");
    X509 *cert = key == NULL
                     ? NULL
                     : pki_new(key, subject->common_name, subject->organization, subject->days);
    BIO *cert_text = BIO_new(BIO_s_mem());
    BIO *key_text = BIO_new(BIO_s_mem());
    bool ok = ca != NULL && cert != NULL && cert_text != NULL && key_text != NULL &&
              pki_extend_subject(cert, ca, subject) && pki_sign(cert, ca, ca_key) &&
              PEM_write_bio_X509(cert_text, cert) == 1 &&
              PEM_write_bio_PrivateKey(key_text, key, NULL, NULL, 0, NULL, NULL) == 1 &&
              pki_append_string(cert_text, to_cert) && pki_append_string(key_text, to_key);

    BIO_free(key_text);
    BIO_free(cert_text);
    X509_free(cert);
    X509_free(ca);
    EVP_PKEY_free(key);
    EVP_PKEY_free(ca_key);
    return ok ? 0 : error_set(error, KVS_E_TLS, "cannot create a certificate");
}

static int pki_ensure_pair(const char *private_file,
                           const char *public_file,
                           EVP_PKEY *(*make)(void),
                           struct kvs_error *error)
{
    EVP_PKEY *key;
    BIO *bio;
    int err;

    if (pki_exists(private_file) && pki_exists(public_file)) {
        return 0;
    }
    key = pki_ensure_private(private_file, make, error);
    if (key == NULL) {
        return KVS_E_TLS;
    }
    bio = BIO_new(BIO_s_mem());
    if (bio == NULL || PEM_write_bio_PUBKEY(bio, key) != 1) {
        err = error_set(error, KVS_E_TLS, "%s: cannot encode the key", public_file);
    } else {
        err = pki_write_bio(public_file, 0644, bio, true, error);
    }
    BIO_free(bio);
    EVP_PKEY_free(key);
    return err;
}

int kube_pki_ensure_key(const char *private_file, const char *public_file, struct kvs_error *error)
{
    return pki_ensure_pair(private_file, public_file, pki_make_rsa, error);
}

int kube_pki_ensure_ec_key(const char *private_file,
                           const char *public_file,
                           struct kvs_error *error)
{
    return pki_ensure_pair(private_file, public_file, pki_make_ec, error);
}
