#include "kube/access/pki/pki_store.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/file.h"
#include "base/path.h"
#include "kube/access/pki/pki.h"

enum { CERT_DAYS = 365 };

static const char *const store_names[] = {"localhost", "127.0.0.1", "::1"};

int kube_pki_ensure_store(const char *dir,
                          struct kube_pki_store *ret_files,
                          struct kvs_error *error)
{
    const struct kube_pki_subject server = {.common_name = "keelson-store-server",
                                            .names = store_names,
                                            .n_names = sizeof store_names / sizeof store_names[0],
                                            .server = true,
                                            .client = true,
                                            .days = CERT_DAYS};
    const struct kube_pki_subject client = {
        .common_name = "keelson-store-client", .client = true, .days = CERT_DAYS};
    struct kube_pki_store *f = ret_files;
    char ca_key[KUBE_PKI_PATH_MAX];
    char folder[KUBE_PKI_PATH_MAX - 16];
    int err;

    if (!path_format(folder, sizeof folder, "%s/store", dir)) {
        error->code = KVS_E_INVALID;
        (void)snprintf(error->msg, sizeof error->msg,
                       "the certificate directory's path is too long");
        return KVS_E_INVALID;
    }
    errno = file_make_dirs(folder, 0700);
    if (errno != 0) {
        error->code = KVS_E_IO;
        (void)snprintf(error->msg, sizeof error->msg, "%.200s: %s", folder, strerror(errno));
        return KVS_E_IO;
    }
    (void)path_format(f->ca_cert, KUBE_PKI_PATH_MAX, "%s/ca.crt", folder);
    (void)path_format(ca_key, KUBE_PKI_PATH_MAX, "%s/ca.key", folder);
    (void)path_format(f->server_cert, KUBE_PKI_PATH_MAX, "%s/server.crt", folder);
    (void)path_format(f->server_key, KUBE_PKI_PATH_MAX, "%s/server.key", folder);
    (void)path_format(f->client_cert, KUBE_PKI_PATH_MAX, "%s/client.crt", folder);
    (void)path_format(f->client_key, KUBE_PKI_PATH_MAX, "%s/client.key", folder);
    err = kube_pki_ensure_ca(f->ca_cert, ca_key, "keelson-store-ca", error);
    if (err == 0) {
        err = kube_pki_ensure(f->ca_cert, ca_key, f->server_cert, f->server_key, &server, error);
    }
    if (err == 0) {
        err = kube_pki_ensure(f->ca_cert, ca_key, f->client_cert, f->client_key, &client, error);
    }
    return err;
}
