#include "kube/api/apiserver_files.h"

#include <stdio.h>
#include <string.h>

#include "base/file.h"
#include "kube/access/pki/pki.h"

enum { CERT_DAYS = 365 };

void apiserver_paths(const char *dir, struct paths *p)
{
    (void)snprintf(p->ca_cert, PATH_LEN_MAX, "%s/ca.crt", dir);
    (void)snprintf(p->ca_key, PATH_LEN_MAX, "%s/ca.key", dir);
    (void)snprintf(p->server_cert, PATH_LEN_MAX, "%s/apiserver.crt", dir);
    (void)snprintf(p->server_key, PATH_LEN_MAX, "%s/apiserver.key", dir);
    (void)snprintf(p->admin_cert, PATH_LEN_MAX, "%s/admin.crt", dir);
    (void)snprintf(p->admin_key, PATH_LEN_MAX, "%s/admin.key", dir);
    (void)snprintf(p->kubelet_cert, PATH_LEN_MAX, "%s/apiserver-kubelet-client.crt", dir);
    (void)snprintf(p->kubelet_key, PATH_LEN_MAX, "%s/apiserver-kubelet-client.key", dir);
    (void)snprintf(p->proxy_ca_cert, PATH_LEN_MAX, "%s/front-proxy-ca.crt", dir);
    (void)snprintf(p->proxy_ca_key, PATH_LEN_MAX, "%s/front-proxy-ca.key", dir);
    (void)snprintf(p->proxy_cert, PATH_LEN_MAX, "%s/front-proxy-client.crt", dir);
    (void)snprintf(p->proxy_key, PATH_LEN_MAX, "%s/front-proxy-client.key", dir);
    (void)snprintf(p->token_key, PATH_LEN_MAX, "%s/sa.key", dir);
    (void)snprintf(p->token_public, PATH_LEN_MAX, "%s/sa.pub", dir);
}

int apiserver_make_dir(const char *dir)
{
    size_t len = strlen(dir);

    if (len == 0 || len >= PATH_LEN_MAX) {
        return KVS_E_INVALID;
    }
    (void)file_make_dirs(dir, 0700); /* the next step reports a failure */
    return 0;
}

int apiserver_certificates(const struct kube_apiserver_options *o,
                           const struct paths *p,
                           struct kvs_error *error)
{
    const char *const names[] = {"kubernetes",
                                 "kubernetes.default",
                                 "kubernetes.default.svc",
                                 "kubernetes.default.svc.cluster.local",
                                 "localhost",
                                 "127.0.0.1",
                                 "::1",
                                 "10.96.0.1",
                                 o->advertise_address == NULL ? "127.0.0.1" : o->advertise_address};
    const struct kube_pki_subject server = {.common_name = "kube-apiserver",
                                            .names = names,
                                            .n_names = sizeof names / sizeof names[0],
                                            .server = true,
                                            .days = CERT_DAYS};
    const struct kube_pki_subject admin = {.common_name = "kubernetes-admin",
                                           .organization = "system:masters",
                                           .client = true,
                                           .days = CERT_DAYS};
    const struct kube_pki_subject kubelets = {.common_name = "kube-apiserver-kubelet-client",
                                              .organization = "system:masters",
                                              .client = true,
                                              .days = CERT_DAYS};
    const struct kube_pki_subject proxy = {
        .common_name = "front-proxy-client", .client = true, .days = CERT_DAYS};
    int err;

    if (apiserver_make_dir(o->cert_dir) != 0) {
        error->code = KVS_E_INVALID;
        (void)snprintf(error->msg, sizeof error->msg, "%s: not a writable directory", o->cert_dir);
        return KVS_E_INVALID;
    }
    err = kube_pki_ensure_ca(p->ca_cert, p->ca_key, "kubernetes", error);
    if (err == 0) {
        err = kube_pki_ensure(p->ca_cert, p->ca_key, p->server_cert, p->server_key, &server, error);
    }
    if (err == 0) {
        err = kube_pki_ensure(p->ca_cert, p->ca_key, p->admin_cert, p->admin_key, &admin, error);
    }
    if (err == 0) {
        err = kube_pki_ensure(p->ca_cert, p->ca_key, p->kubelet_cert, p->kubelet_key, &kubelets,
                              error);
    }
    if (err == 0) {
        err = kube_pki_ensure_ca(p->proxy_ca_cert, p->proxy_ca_key, "front-proxy-ca", error);
    }
    if (err == 0) {
        err = kube_pki_ensure(p->proxy_ca_cert, p->proxy_ca_key, p->proxy_cert, p->proxy_key,
                              &proxy, error);
    }
    return err;
}
