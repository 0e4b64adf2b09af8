#include "kube/access/pki/renewal.h"

#include <dirent.h>
#include <limits.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/error.h"
#include "base/path.h"
#include "base/view.h"
#include "kube/access/pki/pki_int.h"

enum { WARN_S = 90 * PKI_DAY_S };

static int64_t cert_start_s(const X509 *cert)
{
    return pki_seconds(X509_get0_notBefore(cert));
}

static int64_t cert_end_s(const X509 *cert)
{
    return pki_seconds(X509_get0_notAfter(cert));
}

/* No release has marked its certificates, but all have given them this form: these extensions in
 * this order, and whole days plus PKI_BACKDATED_S. Go (kubeadm, cfssl) puts keyUsage first, openssl
 * does not backdate, and our signer of requests backdates less. */
unsigned pki_own_days(const X509 *cert)
{
    static const int nids[] = {NID_basic_constraints, NID_key_usage, NID_ext_key_usage,
                               NID_authority_key_identifier, NID_subject_alt_name};
    int64_t life_s = cert_end_s(cert) - cert_start_s(cert) - PKI_BACKDATED_S;
    int n = X509_get_ext_count(cert);
    /* 1 if the CA has no key identifier */
    int gap = X509_get_ext_by_NID(cert, NID_authority_key_identifier, -1) < 0;

    /* The clock is read twice, so there may be a second more. */
    if (life_s < PKI_DAY_S || life_s % PKI_DAY_S > 1 || (n + gap != 4 && n + gap != 5)) {
        return 0;
    }
    for (int i = 0; i < n; i++) {
        X509_EXTENSION *extension = X509_get_ext(cert, i);

        if (OBJ_obj2nid(X509_EXTENSION_get_object(extension)) != nids[i < 3 ? i : i + gap] ||
            (X509_EXTENSION_get_critical(extension) == 1) != (i < 2)) {
            return 0;
        }
    }
    return (unsigned)(life_s / PKI_DAY_S);
}

bool pki_is_due(const X509 *cert, const X509 *ca, unsigned days)
{
    int64_t now_s = time(NULL);

    /* Before the CA's start the clock is wrong, and no new certificate would help. */
    return cert_end_s(cert) - now_s < (int64_t)days * (PKI_DAY_S / 4) ||
           (cert_start_s(cert) > now_s && cert_start_s(ca) <= now_s);
}

/* Calls `visit` for each DIR/NAME.crt. False if any call was. */
static bool each_cert(const char *dir,
                      struct log *log,
                      bool (*visit)(const char *dir, const char *file, struct log *log))
{
    DIR *entries = opendir(dir);
    const struct dirent *entry;
    char file[PATH_MAX];
    bool ok = true;

    if (entries == NULL) {
        return true;
    }
    while ((entry = readdir(entries)) != NULL) {
        if (view_ends_with(view_str(entry->d_name), ".crt") &&
            path_format(file, sizeof file, "%s/%s", dir, entry->d_name)) {
            ok = visit(dir, file, log) && ok;
        }
    }
    (void)closedir(entries);
    ERR_clear_error();
    return ok;
}

/* --- renewing --------------------------------------------------------------------------------- */

static int reissue(X509 *old, X509 *ca, EVP_PKEY *ca_key, const char *file, struct kvs_error *error)
{
    X509 *cert =
        pki_new_for(X509_get0_pubkey(old), PKI_BACKDATED_S, (int64_t)pki_own_days(old) * PKI_DAY_S);
    bool ok = cert != NULL && X509_set_subject_name(cert, X509_get_subject_name(old)) == 1;
    int err;

    for (int i = 0; ok && i < X509_get_ext_count(old); i++) {
        ok = X509_add_ext(cert, X509_get_ext(old, i), -1) == 1;
    }
    err = ok && pki_sign(cert, ca, ca_key)
              ? pki_write_cert(file, cert, false, error)
              : error_set(error, KVS_E_TLS, "%s: cannot create the certificate", file);
    X509_free(cert);
    return err;
}

/* Renews `cert` if it is due and the CA DIR/`name` has signed it and has its key there. */
static int renew_with(const char *dir,
                      const char *name,
                      X509 *cert,
                      const char *file,
                      struct log *log,
                      struct kvs_error *error)
{
    char path[PATH_MAX];
    EVP_PKEY *key = NULL;
    X509 *ca;
    int err = 0;

    if (!path_format(path, sizeof path, "%s/%s.crt", dir, name)) {
        return error_errno(error, path);
    }
    ca = pki_read_cert(path);
    if (ca != NULL && pki_is_due(cert, ca, pki_own_days(cert)) &&
        X509_verify(cert, X509_get0_pubkey(ca)) == 1) {
        (void)path_format(path, sizeof path, "%s/%s.key", dir, name);
        key = pki_read_key(path);
    }
    if (key != NULL && X509_check_private_key(ca, key) == 1) {
        err = reissue(cert, ca, key, file, error);
        if (err == 0) {
            log_info(log, "renewed a certificate", LOG_STR("file", file));
        }
    }
    EVP_PKEY_free(key);
    X509_free(ca);
    return err;
}

static bool renew_file(const char *dir, const char *file, struct log *log)
{
    X509 *cert = pki_read_cert(file);
    struct kvs_error error = {0};
    char config[PATH_MAX + 1];
    int err = 0;

    if (cert != NULL && pki_own_days(cert) > 0) {
        (void)path_format(config, sizeof config, "%.*s.conf", (int)(strlen(file) - strlen(".crt")),
                          file);
        err = renew_with(dir, "ca", cert, file, log, &error);
        err = err != 0 ? err : renew_with(dir, "front-proxy-ca", cert, file, log, &error);
        err = err != 0 ? err : kube_pki_refresh_kubeconfig(config, file, &error);
    }
    if (err != 0) {
        log_warn(log, "cannot renew a certificate", LOG_STR("reason", error.msg));
    }
    X509_free(cert);
    return err == 0;
}

bool kube_pki_renew_dir(const char *dir, struct log *log)
{
    return each_cert(dir, log, renew_file);
}

/* --- checking --------------------------------------------------------------------------------- */

void kube_pki_warn_expiry(const char *file, struct log *log)
{
    X509 *cert = pki_read_cert(file);
    int64_t left_s = cert == NULL ? WARN_S : cert_end_s(cert) - time(NULL);

    if (left_s < 0) {
        log_error(log, "a certificate has expired, and this server does not renew it",
                  LOG_STR("file", file));
    } else if (left_s < WARN_S && left_s < (cert_end_s(cert) - cert_start_s(cert)) / 4) {
        log_warn(log, "a certificate expires soon, and this server does not renew it",
                 LOG_STR("file", file), LOG_I64("days-left", left_s / PKI_DAY_S));
    }
    X509_free(cert);
    ERR_clear_error();
}

static bool warn_file(const char *dir, const char *file, struct log *log)
{
    (void)dir;
    kube_pki_warn_expiry(file, log);
    return true;
}

void kube_pki_warn_dir(const char *dir, struct log *log)
{
    (void)each_cert(dir, log, warn_file);
}

bool kube_pki_has_name(const char *file, const char *name)
{
    const struct kube_pki_subject subject = {.names = &name, .n_names = 1};
    X509 *cert = pki_read_cert(file);
    bool has = cert != NULL && pki_has_names(cert, &subject);

    X509_free(cert);
    return has;
}
