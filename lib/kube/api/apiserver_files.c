#include "kube/api/apiserver_files.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/file.h"
#include "base/path.h"
#include "base/view.h"
#include "kube/access/pki/identity.h"
#include "kube/access/pki/pki.h"
#include "kube/access/pki/renewal.h"
#include "loop/addr.h"

enum { CERT_DAYS = 365 };

/* A flag may also name the file in the directory before the first start has created it. */
static bool is_supplied(const char *given, const char *own)
{
    return given != NULL && *given != '\0' && (strcmp(given, own) != 0 || access(own, F_OK) == 0);
}

static bool has_all_files(const struct kube_apiserver_options *o, const struct paths *p)
{
    return o->kubeconfig == NULL && is_supplied(o->tls_cert_file, p->server_cert) &&
           is_supplied(o->client_ca_file, p->ca_cert) &&
           is_supplied(o->kubelet_cert_file, p->kubelet_cert) &&
           is_supplied(o->proxy_cert_file, p->proxy_cert) &&
           is_supplied(o->proxies.ca_file, p->proxy_ca_cert) &&
           (o->tokens.signer != NULL || is_supplied(o->token_key_file, p->token_key));
}

void apiserver_paths(const struct kube_apiserver_options *o, struct paths *p)
{
    const char *dir = o->cert_dir;

    (void)path_format(p->ca_cert, PATH_LEN_MAX, "%s/ca.crt", dir);
    (void)path_format(p->ca_key, PATH_LEN_MAX, "%s/ca.key", dir);
    (void)path_format(p->server_cert, PATH_LEN_MAX, "%s/apiserver.crt", dir);
    (void)path_format(p->server_key, PATH_LEN_MAX, "%s/apiserver.key", dir);
    (void)path_format(p->admin_cert, PATH_LEN_MAX, "%s/admin.crt", dir);
    (void)path_format(p->admin_key, PATH_LEN_MAX, "%s/admin.key", dir);
    (void)path_format(p->kubelet_cert, PATH_LEN_MAX, "%s/apiserver-kubelet-client.crt", dir);
    (void)path_format(p->kubelet_key, PATH_LEN_MAX, "%s/apiserver-kubelet-client.key", dir);
    (void)path_format(p->proxy_ca_cert, PATH_LEN_MAX, "%s/front-proxy-ca.crt", dir);
    (void)path_format(p->proxy_ca_key, PATH_LEN_MAX, "%s/front-proxy-ca.key", dir);
    (void)path_format(p->proxy_cert, PATH_LEN_MAX, "%s/front-proxy-client.crt", dir);
    (void)path_format(p->proxy_key, PATH_LEN_MAX, "%s/front-proxy-client.key", dir);
    (void)path_format(p->token_key, PATH_LEN_MAX, "%s/sa.key", dir);
    (void)path_format(p->token_public, PATH_LEN_MAX, "%s/sa.pub", dir);
    p->all_given = has_all_files(o, p);
}

bool apiserver_is_dir_name(const char *dir)
{
    return dir[0] != '\0' && strlen(dir) < PATH_LEN_MAX;
}

int apiserver_make_dir(const char *dir)
{
    if (!apiserver_is_dir_name(dir)) {
        return KVS_E_INVALID;
    }
    (void)file_make_dirs(dir, 0700); /* the next step reports a failure */
    return 0;
}

static bool uses_own(const char *given, const char *own)
{
    return given == NULL || strcmp(given, own) == 0;
}

bool apiserver_is_pending(const struct apiserver_pending *pending, const char *path)
{
    for (size_t i = 0; path != NULL && i < pending->n; i++) {
        if (strcmp(pending->files[i], path) == 0) {
            return true;
        }
    }
    return false;
}

static int add_pending(struct apiserver_pending *pending,
                       const char *cert_file,
                       const char *key_file,
                       struct kvs_error *error)
{
    if (access(cert_file, F_OK) != 0 && errno != ENOENT) {
        return error_errno(error, cert_file);
    }
    pending->files[pending->n++] = cert_file;
    pending->files[pending->n++] = key_file;
    return 0;
}

static int ensure_ca(struct apiserver_pending *pending,
                     const char *cert_file,
                     const char *key_file,
                     const char *name,
                     struct kvs_error *error)
{
    if (pending == NULL) {
        return kube_pki_ensure_ca(cert_file, key_file, name, error);
    }
    return access(cert_file, F_OK) == 0 ? 0 : add_pending(pending, cert_file, key_file, error);
}

static int ensure_pair(struct apiserver_pending *pending,
                       const char *ca_cert_file,
                       const char *ca_key_file,
                       const char *cert_file,
                       const char *key_file,
                       const struct kube_pki_subject *subject,
                       struct kvs_error *error)
{
    bool is_due = true;
    int err = 0;

    if (pending == NULL) {
        return kube_pki_ensure(ca_cert_file, ca_key_file, cert_file, key_file, subject, error);
    }
    if (!apiserver_is_pending(pending, ca_cert_file) || access(cert_file, F_OK) == 0) {
        err = kube_pki_foresee(ca_cert_file, ca_key_file, cert_file, key_file, subject, &is_due,
                               error);
    }
    return err != 0 || !is_due ? err : add_pending(pending, cert_file, key_file, error);
}

static int ensure_serving(const struct kube_apiserver_options *o,
                          const struct paths *p,
                          const char *service_ip,
                          struct apiserver_pending *pending,
                          struct kvs_error *error)
{
    const char *const fixed[] = {"kubernetes",
                                 "kubernetes.default",
                                 "kubernetes.default.svc",
                                 "kubernetes.default.svc.cluster.local",
                                 "localhost",
                                 "127.0.0.1",
                                 "::1",
                                 service_ip,
                                 o->advertise_address == NULL ? "127.0.0.1" : o->advertise_address};
    size_t n = ARRAY_LEN(fixed) + o->n_tls_sans;
    const char **names = kvs_calloc(n, sizeof *names);
    const struct kube_pki_subject subject = {.common_name = "kube-apiserver",
                                             .names = names,
                                             .n_names = n,
                                             .server = true,
                                             .days = CERT_DAYS};
    int err;

    if (names == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        names[i] = i < ARRAY_LEN(fixed) ? fixed[i] : o->tls_sans[i - ARRAY_LEN(fixed)];
    }
    err =
        ensure_pair(pending, p->ca_cert, p->ca_key, p->server_cert, p->server_key, &subject, error);
    kvs_free(names);
    return err;
}

static int ensure_clients(const struct kube_apiserver_options *o,
                          const struct paths *p,
                          struct apiserver_pending *pending,
                          struct kvs_error *error)
{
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
    int err = 0;

    if (o->kubeconfig != NULL || access(p->ca_key, F_OK) == 0) {
        err =
            ensure_pair(pending, p->ca_cert, p->ca_key, p->admin_cert, p->admin_key, &admin, error);
    }
    if (err == 0 && uses_own(o->kubelet_cert_file, p->kubelet_cert)) {
        err = ensure_pair(pending, p->ca_cert, p->ca_key, p->kubelet_cert, p->kubelet_key,
                          &kubelets, error);
    }
    if (err == 0) {
        err = ensure_ca(pending, p->proxy_ca_cert, p->proxy_ca_key, "front-proxy-ca", error);
    }
    if (err == 0 && uses_own(o->proxy_cert_file, p->proxy_cert)) {
        err = ensure_pair(pending, p->proxy_ca_cert, p->proxy_ca_key, p->proxy_cert, p->proxy_key,
                          &proxy, error);
    }
    return err;
}

int apiserver_certificates(const struct kube_apiserver_options *o,
                           const struct paths *p,
                           const char *service_ip,
                           struct apiserver_pending *pending,
                           struct kvs_error *error)
{
    int err;

    if (p->all_given) {
        return 0;
    }
    if (pending != NULL ? !apiserver_is_dir_name(o->cert_dir)
                        : apiserver_make_dir(o->cert_dir) != 0) {
        return error_set(error, KVS_E_INVALID, "%s: not a writable directory", o->cert_dir);
    }
    err = ensure_ca(pending, p->ca_cert, p->ca_key, "kubernetes", error);
    if (err == 0 && uses_own(o->tls_cert_file, p->server_cert)) {
        err = ensure_serving(o, p, service_ip, pending, error);
    }
    return err != 0 ? err : ensure_clients(o, p, pending, error);
}

void apiserver_check_names(const struct kube_apiserver_options *o,
                           const struct paths *p,
                           struct log *log)
{
    const char *file = o->tls_cert_file != NULL ? o->tls_cert_file : p->server_cert;

    for (size_t i = 0; i < o->n_tls_sans; i++) {
        if (!kube_pki_has_name(file, o->tls_sans[i])) {
            log_warn(log,
                     "--tls-san has no effect: the serving certificate lacks the name, and this "
                     "server does not issue it",
                     LOG_STR("name", o->tls_sans[i]), LOG_STR("file", file));
        }
    }
}

int apiserver_kubeconfigs(const struct kube_apiserver_options *o,
                          const struct paths *p,
                          uint16_t port,
                          struct log *log,
                          struct kvs_error *error)
{
    struct kvs_error why = {0};
    struct net_addr server = {.port = port, .tls = true};
    char url[NET_TEXT_MAX];
    int err;

    (void)snprintf(server.host, sizeof server.host, "%s",
                   o->advertise_address == NULL ? "127.0.0.1" : o->advertise_address);
    (void)net_addr_url(&server, url);
    err = p->all_given ? 0 : kube_pki_ensure_parts(o->cert_dir, url, &why);
    if (err != 0 && access(p->ca_key, F_OK) == 0) {
        *error = why;
        return err;
    }
    if (err != 0) {
        log_warn(log, "no kubeconfigs for the scheduler and the controller manager",
                 LOG_STR("reason", why.msg));
    }
    if (o->kubeconfig == NULL) {
        return 0;
    }
    if (!kube_pki_may_write_kubeconfig(o->kubeconfig)) {
        log_warn(log,
                 "--write-kubeconfig: the file is not replaced, because another program wrote or "
                 "edited it",
                 LOG_STR("file", o->kubeconfig));
        return kube_pki_refresh_kubeconfig(o->kubeconfig, p->admin_cert, error);
    }
    /* The administrator is on this machine, whatever address others have been given. */
    if (view_equal_str(view_make(o->bind_address, strcspn(o->bind_address, ",")), "127.0.0.1")) {
        (void)snprintf(url, sizeof url, "https://127.0.0.1:%u", (unsigned)port);
    }
    return kube_pki_write_kubeconfig(o->kubeconfig, url, p->ca_cert, p->admin_cert, p->admin_key,
                                     "kubernetes-admin", error);
}
