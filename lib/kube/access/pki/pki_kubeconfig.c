/* Kubeconfigs with embedded certificates. */
#include <errno.h>
#include <limits.h>
#include <openssl/pem.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/base64.h"
#include "base/error.h"
#include "base/file.h"
#include "base/text_file.h"
#include "base/view.h"
#include "kube/access/pki/pki_int.h"

enum { FILE_BYTES_MAX = 4 << 20 };

/* Every release has begun its kubeconfigs like this. kubectl sorts the keys when it edits one. */
#define KUBECONFIG_START                                                                           \
    "apiVersion: v1\nkind: Config\ncurrent-context: keelson\n"                                     \
    "contexts:\n- name: keelson\n  context:\n    cluster: keelson\n    user: "

/* Appends a file in base64. */
static int pki_append_file(struct buf *to, const char *file, struct kvs_error *error)
{
    BUF(text);
    uint8_t *room;
    int err;

    err = text_file_read(file, FILE_BYTES_MAX, &text, error);
    room = err == 0 ? buf_reserve(to, (text.len + 2) / 3 * 4 + 1) : NULL;
    if (room != NULL) {
        to->len += (size_t)EVP_EncodeBlock(room, text.data, (int)text.len);
    }
    return err == 0 && room == NULL ? error_set(error, KVS_E_NOMEM, "out of memory") : err;
}

int kube_pki_write_kubeconfig(const char *file,
                              const char *server_url,
                              const char *ca_cert_file,
                              const char *cert_file,
                              const char *key_file,
                              const char *user,
                              struct kvs_error *error)
{
    BUF(text);
    int err;

    buf_printf(&text,
               KUBECONFIG_START "%s\n"
                                "clusters:\n- name: keelson\n  cluster:\n    server: %s\n"
                                "    certificate-authority-data: ",
               user, server_url);
    err = pki_append_file(&text, ca_cert_file, error);
    if (err == 0) {
        buf_printf(&text, "\nusers:\n- name: %s\n  user:\n    client-certificate-data: ", user);
        err = pki_append_file(&text, cert_file, error);
    }
    if (err == 0) {
        buf_append_str(&text, "\n    client-key-data: ");
        err = pki_append_file(&text, key_file, error);
    }
    if (err == 0) {
        buf_append_str(&text, "\n");
        err = pki_write_file(file, 0600, &text, false, error);
    }
    return err;
}

bool kube_pki_may_write_kubeconfig(const char *file)
{
    BUF(text);

    return !pki_exists(file) ||
           (text_file_read(file, FILE_BYTES_MAX, &text, NULL) == 0 &&
            (text.len == 0 || view_starts_with(buf_view(&text), KUBECONFIG_START)));
}

/* --- a renewed certificate -------------------------------------------------------------------- */

/* True if `data` is, in base64, another of our certificates for the same key and subject. */
static bool is_outdated(struct kvs_view data, X509 *current)
{
    BUF(pem);
    BIO *bio = NULL;
    X509 *cert;
    bool outdated;

    if (buf_reserve(&pem, data.len + 2) != NULL && base64_decode_bare(pem.data, data, &pem.len)) {
        bio = pki_open_text(buf_view(&pem));
    }
    cert = bio == NULL ? NULL : PEM_read_bio_X509(bio, NULL, NULL, NULL);
    outdated = cert != NULL && pki_own_days(cert) > 0 && X509_cmp(cert, current) != 0 &&
               X509_subject_name_cmp(cert, current) == 0 &&
               EVP_PKEY_eq(X509_get0_pubkey(cert), X509_get0_pubkey(current)) == 1;
    X509_free(cert);
    BIO_free(bio);
    return outdated;
}

/* Copies `text` with the certificate of `cert_file` in place of outdated ones; `to` stays empty if
 * there are none. */
static int
replace_outdated(const char *text, const char *cert_file, struct buf *to, struct kvs_error *error)
{
    static const char field[] = "client-certificate-data";
    X509 *current = pki_read_cert(cert_file);
    bool is_ours = current != NULL && pki_own_days(current) > 0;
    const char *at = text;
    int err = 0;

    while (err == 0 && is_ours && (at = strstr(at, field)) != NULL) {
        struct kvs_view data;

        at += sizeof field - 1;
        at += strspn(at, "\"': ");
        data = view_make(at, strcspn(at, "\"',} \r\n"));
        if (is_outdated(data, current)) {
            buf_append_view(to, view_between(text, at));
            err = pki_append_file(to, cert_file, error);
            text = at + data.len;
        }
    }
    if (to->len > 0) {
        buf_append_str(to, text);
    }
    X509_free(current);
    return err == 0 && to->failed ? error_set(error, KVS_E_NOMEM, "out of memory") : err;
}

/* Keeps links, the mode and, for root, the owner: other users may have been given access. */
static int replace_content(const char *file, struct kvs_view text, struct kvs_error *error)
{
    struct file_options options = {.exact_mode = true, .sync = true, .concurrent = true};
    char real[PATH_MAX];
    struct stat old;
    int reason;

    if (realpath(file, real) == NULL || stat(real, &old) != 0) {
        reason = errno;
    } else {
        options.mode = old.st_mode & 07777;
        options.set_owner = geteuid() == 0 && (old.st_uid != 0 || old.st_gid != getegid());
        options.uid = old.st_uid;
        options.gid = old.st_gid;
        reason = file_replace(real, text, &options);
    }
    return reason == 0 ? 0 : error_set(error, KVS_E_IO, "%s: %s", file, strerror(reason));
}

int kube_pki_refresh_kubeconfig(const char *file, const char *cert_file, struct kvs_error *error)
{
    BUF(text);
    BUF(changed);
    int err = 0;

    /* A file with a NUL is no kubeconfig, and would lose all that follows it. */
    if (text_file_read(file, FILE_BYTES_MAX, &text, NULL) == 0 && text.len > 0 &&
        memchr(text.data, 0, text.len) == NULL) {
        buf_append_u8(&text, 0);
        err = text.failed ? error_set(error, KVS_E_NOMEM, "out of memory")
                          : replace_outdated((const char *)text.data, cert_file, &changed, error);
    }
    if (err == 0 && changed.len > 0) {
        err = replace_content(file, buf_view(&changed), error);
    }
    return err;
}
