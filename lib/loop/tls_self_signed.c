/* A server's certificate for those who have no CA: it signs itself. */
#include <arpa/inet.h>
#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/error.h"
#include "base/file.h"
#include "base/path.h"
#include "base/view.h"
#include "loop/tls_int.h"

enum { SELF_SIGNED_SERIAL_BITS = 127, SELF_SIGNED_DAYS_OF_YEAR = 365 };

static bool self_add_extension(X509 *cert, int nid, const char *value)
{
    X509V3_CTX ctx;
    X509_EXTENSION *ext;
    bool ok;

    X509V3_set_ctx_nodb(&ctx);
    X509V3_set_ctx(&ctx, cert, cert, NULL, NULL, 0);
    ext = X509V3_EXT_conf_nid(NULL, &ctx, nid, value);
    ok = ext != NULL && X509_add_ext(cert, ext, -1) == 1;
    X509_EXTENSION_free(ext);
    return ok;
}

static bool self_set_serial(X509 *cert)
{
    BIGNUM *serial = BN_new();
    bool ok = serial != NULL &&
              BN_rand(serial, SELF_SIGNED_SERIAL_BITS, BN_RAND_TOP_ANY, BN_RAND_BOTTOM_ANY) == 1 &&
              BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(cert)) != NULL;

    BN_free(serial);
    return ok;
}

/* "IP:127.0.0.1,DNS:localhost" */
static void self_write_names(struct buf *to, const struct net_addr *hosts, size_t n)
{
    struct in6_addr ip;

    for (size_t i = 0; i < n; i++) {
        const char *host = hosts[i].host;
        bool is_ip = inet_pton(AF_INET, host, &ip) == 1 || inet_pton(AF_INET6, host, &ip) == 1;

        if (host[0] != '\0' && host[0] != '/') {
            buf_printf(to, "%s%s:%s", to->len > 0 ? "," : "", is_ip ? "IP" : "DNS", host);
        }
    }
    buf_append_str(to, to->len > 0 ? "" : "DNS:localhost");
    buf_append_u8(to, 0);
}

static bool
self_fill(X509 *cert, EVP_PKEY *key, const struct net_addr *hosts, size_t n, unsigned years)
{
    X509_NAME *name = X509_get_subject_name(cert);
    BUF(names);

    self_write_names(&names, hosts, n);
    return !names.failed && X509_set_version(cert, X509_VERSION_3) == 1 && self_set_serial(cert) &&
           X509_NAME_add_entry_by_txt(name, "O", MBSTRING_ASC, (const unsigned char *)"etcd", -1,
                                      -1, 0) == 1 &&
           X509_set_issuer_name(cert, name) == 1 &&
           X509_gmtime_adj(X509_getm_notBefore(cert), 0) != NULL &&
           X509_time_adj_ex(X509_getm_notAfter(cert), (int)years * SELF_SIGNED_DAYS_OF_YEAR, 0,
                            NULL) != NULL &&
           X509_set_pubkey(cert, key) == 1 &&
           self_add_extension(cert, NID_basic_constraints, "critical,CA:FALSE") &&
           self_add_extension(cert, NID_key_usage, "critical,digitalSignature,keyEncipherment") &&
           self_add_extension(cert, NID_ext_key_usage, "serverAuth,clientAuth") &&
           self_add_extension(cert, NID_subject_alt_name, (const char *)names.data) &&
           X509_sign(cert, key, EVP_sha256()) > 0;
}

/* Writes `cert`, or `key` if that is NULL. Sets errno if the file cannot be written. */
static bool self_write(const char *path, X509 *cert, EVP_PKEY *key)
{
    const struct file_options options = {.mode = 0600};
    BIO *pem = BIO_new(BIO_s_mem());
    bool ok;

    if (pem == NULL) {
        return false;
    }
    ok = cert != NULL ? PEM_write_bio_X509(pem, cert) == 1
                      : PEM_write_bio_PrivateKey(pem, key, NULL, NULL, 0, NULL, NULL) == 1;
    if (ok) {
        char *data = NULL;
        long len = BIO_get_mem_data(pem, &data);

        errno = file_replace(path, view_make(data, (size_t)len), &options);
        ok = errno == 0;
    }
    BIO_free(pem);
    return ok;
}

/* True if the file is missing, or has a certificate as self_fill makes them that has expired or
 * lost its key. Any other file is the administrator's. */
static bool self_is_needed(const struct tls_self_signed *files)
{
    FILE *file = fopen(files->cert, "re");
    char subject[16];
    X509 *cert;
    bool needed;

    if (file == NULL) {
        return errno == ENOENT || errno == ENOTDIR;
    }
    cert = PEM_read_X509(file, NULL, NULL, NULL);
    needed =
        cert != NULL && X509_NAME_entry_count(X509_get_subject_name(cert)) == 1 &&
        X509_NAME_oneline(X509_get_subject_name(cert), subject, sizeof subject) != NULL &&
        strcmp(subject, "/O=etcd") == 0 && X509_self_signed(cert, 0) == 1 &&
        (X509_cmp_current_time(X509_get0_notAfter(cert)) <= 0 || access(files->key, F_OK) != 0);
    X509_free(cert);
    (void)fclose(file);
    ERR_clear_error();
    return needed;
}

/* The key in the file, which is created if it is missing. NULL on failure. */
static EVP_PKEY *self_key(const char *path)
{
    FILE *file = fopen(path, "re");
    EVP_PKEY *key = NULL;

    if (file != NULL) {
        key = PEM_read_PrivateKey(file, NULL, NULL, (void *)(uintptr_t) "");
        (void)fclose(file);
        errno = key == NULL ? EEXIST : 0;
    } else if (errno == ENOENT) {
        key = EVP_EC_gen("P-256");
        errno = 0;
        if (key != NULL && !self_write(path, NULL, key)) {
            EVP_PKEY_free(key);
            key = NULL;
        }
    }
    return key;
}

int tls_self_signed(const char *dir,
                    const struct net_addr *hosts,
                    size_t n_hosts,
                    unsigned years,
                    struct tls_self_signed *ret_files,
                    struct kvs_error *error)
{
    struct tls_self_signed files;
    EVP_PKEY *key = NULL;
    X509 *cert = NULL;
    bool ok;

    if (!path_format(files.cert, sizeof files.cert, "%s/cert.pem", dir)) {
        return error_errno(error, files.cert);
    }
    (void)path_format(files.key, sizeof files.key, "%s/key.pem", dir);
    if (self_is_needed(&files)) {
        (void)file_make_dirs(dir, 0700); /* writing the files reports a failure */
        cert = X509_new();
        key = self_key(files.key);
        ok = key != NULL && cert != NULL && self_fill(cert, key, hosts, n_hosts, years) &&
             self_write(files.cert, cert, NULL);
        X509_free(cert);
        EVP_PKEY_free(key);
        if (!ok) {
            error_set(error, KVS_E_TLS, "cannot create a self-signed certificate in %s: %s", dir,
                      errno != 0 ? strerror(errno) : "TLS library failed");
            ERR_clear_error();
            return KVS_E_TLS;
        }
    }
    *ret_files = files;
    return 0;
}
