#include "kube/access/pki/pair.h"

#include <errno.h>
#include <limits.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/error.h"
#include "base/path.h"
#include "base/view.h"
#include "kube/access/pki/pki_int.h"

/* --- certificate fields ----------------------------------------------------------------------- */

int64_t pki_seconds(const ASN1_TIME *time)
{
    struct tm parts;

    return ASN1_TIME_to_tm(time, &parts) == 1 ? (int64_t)timegm(&parts) : 0;
}

/* True if an entry of type `nid` equals `text`. */
static bool has_entry(X509_NAME *name, int nid, const char *text)
{
    int at = -1;

    while ((at = X509_NAME_get_index_by_NID(name, nid, at)) >= 0) {
        const ASN1_STRING *entry = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at));

        if (view_equal_str(
                view_make(ASN1_STRING_get0_data(entry), (size_t)ASN1_STRING_length(entry)), text)) {
            return true;
        }
    }
    return false;
}

static bool is_subject(X509 *cert, const struct kube_pki_subject *subject)
{
    X509_NAME *name = X509_get_subject_name(cert);

    return has_entry(name, NID_commonName, subject->common_name) &&
           (subject->organization == NULL ||
            has_entry(name, NID_organizationName, subject->organization)) &&
           pki_has_names(cert, subject);
}

int kube_pki_check_pair(struct kvs_view cert_text,
                        struct kvs_view key_text,
                        const struct kube_pki_subject *subject,
                        struct kube_pki_life *ret_life,
                        struct kvs_error *error)
{
    BIO *bio = pki_open_text(cert_text);
    X509 *cert = bio == NULL ? NULL : PEM_read_bio_X509(bio, NULL, NULL, NULL);
    EVP_PKEY *key = pki_parse_key(key_text);
    int err = 0;

    if (cert == NULL) {
        err = error_set(error, KVS_E_TLS, "there is no certificate");
    } else if (key == NULL) {
        err = error_set(error, KVS_E_TLS, "there is no private key");
    } else if (X509_check_private_key(cert, key) != 1) {
        err = error_set(error, KVS_E_TLS, "the private key does not match the certificate");
    } else if (subject != NULL && !is_subject(cert, subject)) {
        err =
            error_set(error, KVS_E_INVALID, "the certificate is not for %s", subject->common_name);
    } else {
        *ret_life = (struct kube_pki_life){.from_s = pki_seconds(X509_get0_notBefore(cert)),
                                           .until_s = pki_seconds(X509_get0_notAfter(cert))};
    }
    EVP_PKEY_free(key);
    X509_free(cert);
    BIO_free(bio);
    return err;
}

/* --- files ------------------------------------------------------------------------------------ */

int kube_pki_write_secret(const char *file, struct kvs_view text, struct kvs_error *error)
{
    const struct buf all = {.data = (uint8_t *)(uintptr_t)text.data, .len = text.len};

    return pki_write_file(file, 0600, &all, false, error);
}

int kube_pki_keep_original(const char *file, struct kvs_error *error)
{
    char kept[PATH_MAX + 32];
    struct stat st;

    if (lstat(file, &st) != 0 || !S_ISREG(st.st_mode)) {
        return 0;
    }
    for (unsigned i = 1;; i++) {
        if (!path_format(kept, sizeof kept, "%s.original-%u", file, i)) {
            return error_errno(error, kept);
        }
        if (link(file, kept) == 0) {
            return 0;
        }
        if (errno != EEXIST) {
            return error_errno(error, kept);
        }
    }
}

/* Replaces the link atomically, so that it is never missing. */
static int move_link(const char *dir, const char *name, const char *target, struct kvs_error *error)
{
    char next[PATH_MAX];
    char current[PATH_MAX];
    int err;

    if ((size_t)snprintf(next, sizeof next, "%s/%s-updated.pem", dir, name) >= sizeof next ||
        (size_t)snprintf(current, sizeof current, "%s/%s-current.pem", dir, name) >=
            sizeof current) {
        return error_set(error, KVS_E_INVALID, "%s: file name too long", dir);
    }
    err = kube_pki_keep_original(current, error);
    if (err != 0) {
        return err;
    }
    (void)unlink(next); /* left by a process that was killed here */
    if (symlink(target, next) != 0 || rename(next, current) != 0) {
        return error_errno(error, current);
    }
    return 0;
}

int kube_pki_store_pair(const char *dir,
                        const char *name,
                        struct kvs_view cert,
                        struct kvs_view key,
                        struct kvs_error *error)
{
    char whole[PATH_MAX]; /* absolute: a link is resolved from its own directory */
    char file[PATH_MAX];
    char when[32];
    time_t now = time(NULL);
    struct tm parts;
    BUF(text);
    int err;

    if (realpath(dir, whole) == NULL) {
        return error_errno(error, dir);
    }
    (void)strftime(when, sizeof when, "%Y-%m-%d-%H-%M-%S", localtime_r(&now, &parts));
    if (!path_format(file, sizeof file, "%s/%s-%s.pem", whole, name, when)) {
        return error_set(error, KVS_E_INVALID, "%s: file name too long", dir);
    }
    buf_append_view(&text, cert);
    buf_append_str(&text,
                   cert.len > 0 && ((const char *)cert.data)[cert.len - 1] != '\n' ? "\n" : "");
    buf_append_view(&text, key);
    err = pki_write_file(file, 0600, &text, false, error);
    return err != 0 ? err : move_link(whole, name, file, error);
}
