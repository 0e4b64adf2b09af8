#include "given_files.h"

#include <err.h>
#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/confine.h"
#include "base/file.h"
#include "base/path.h"
#include "base/view.h"
#include "shared/sockets.h"

void given_files_settle(struct arguments *a)
{
    struct kube_apiserver_options *o = &a->options;
    const char **paths[] = {
        &o->store_tls.ca_file,
        &o->store_tls.cert_file,
        &o->store_tls.key_file,
        &o->tls_cert_file,
        &o->tls_key_file,
        &o->client_ca_file,
        &o->proxies.ca_file,
        &o->proxy_cert_file,
        &o->proxy_key_file,
        &o->peer_ca_file,
        &o->kubelet_cert_file,
        &o->kubelet_key_file,
        &o->kubelet_ca_file,
        &o->token_key_file,
        &o->login.webhook_file,
        &o->decisions.flags.kubeconfig,
        &o->encryption,
        &o->token_file,
        &o->login.config_file,
        &o->login.oidc_ca_file,
        &o->decisions.config_file,
        &a->tracing_file,
        &a->egress_file,
        &a->admission_file,
        &o->audit_policy,
        &o->manifests,
        &a->audit_path,
        &o->history_dir,
        &o->download_dir,
        &o->kubeconfig,
        &o->started_file,
    };

    named_files_drop_empty(paths, ARRAY_LEN(paths));
    /* To read a directory that appears later, the server would need the right to its parent. */
    if (o->download_dir != NULL && access(o->download_dir, F_OK) != 0 && errno == ENOENT) {
        warn("warning: --download-dir is ignored: %s", o->download_dir);
        o->download_dir = NULL;
    }
}

/* A missing key pair for tokens is created, but only in --cert-dir: elsewhere it is a mistyped
 * path. */
static enum named_need
token_key_need(const struct kube_apiserver_options *o, const struct paths *own, const char *path)
{
    size_t len = strlen(o->cert_dir);

    return !own->all_given && path != NULL && len > 0 && strncmp(path, o->cert_dir, len) == 0 &&
                   (path[len] == '/' || path[len - 1] == '/')
               ? NAMED_OPTIONAL
               : NAMED_REQUIRED;
}

static int check_credentials(struct arguments *a, const struct paths *own, struct kvs_error *error)
{
    const struct kube_apiserver_options *o = &a->options;
    struct named_file files[] = {
        {"--etcd-cafile", o->store_tls.ca_file, NAMED_CERTS, NAMED_REQUIRED},
        {"--etcd-certfile", o->store_tls.cert_file, NAMED_CERTS, NAMED_REQUIRED},
        {"--etcd-keyfile", o->store_tls.key_file, NAMED_CERT_KEY, NAMED_REQUIRED},
        {"--tls-cert-file", o->tls_cert_file != NULL ? o->tls_cert_file : own->server_cert,
         NAMED_CERTS, NAMED_REQUIRED},
        {"--tls-private-key-file", o->tls_key_file != NULL ? o->tls_key_file : own->server_key,
         NAMED_CERT_KEY, NAMED_REQUIRED},
        {"--client-ca-file", o->client_ca_file, NAMED_CERTS, NAMED_REQUIRED},
        {"--requestheader-client-ca-file", o->proxies.ca_file, NAMED_CERTS, NAMED_REQUIRED},
        {"--proxy-client-cert-file", o->proxy_cert_file, NAMED_CERTS, NAMED_REQUIRED},
        {"--proxy-client-key-file", o->proxy_key_file, NAMED_CERT_KEY, NAMED_REQUIRED},
        {"--peer-ca-file", o->peer_ca_file, NAMED_CERTS, NAMED_REQUIRED},
        {"--kubelet-client-certificate", o->kubelet_cert_file, NAMED_CERTS, NAMED_REQUIRED},
        {"--kubelet-client-key", o->kubelet_key_file, NAMED_CERT_KEY, NAMED_REQUIRED},
        {"--kubelet-certificate-authority", o->kubelet_ca_file, NAMED_CERTS, NAMED_REQUIRED},
        {"--service-account-signing-key-file", o->token_key_file, NAMED_KEY,
         token_key_need(o, own, o->token_key_file)},
        {"--authentication-token-webhook-config-file", o->login.webhook_file, NAMED_KUBECONFIG,
         NAMED_REQUIRED},
        {"--authorization-webhook-config-file", o->decisions.flags.kubeconfig, NAMED_KUBECONFIG,
         NAMED_REQUIRED},
        {"--audit-webhook-config-file", o->audit_webhook.kubeconfig, NAMED_KUBECONFIG,
         NAMED_REQUIRED},
        {"--egress-selector-config-file: caBundle", o->cluster_proxy.ca_file, NAMED_CERTS,
         NAMED_REQUIRED},
        {"--egress-selector-config-file: clientCert", o->cluster_proxy.cert_file, NAMED_CERTS,
         NAMED_REQUIRED},
        {"--egress-selector-config-file: clientKey", o->cluster_proxy.key_file, NAMED_CERT_KEY,
         NAMED_REQUIRED},
        {"--admission-control-config-file: kubeConfigFile", a->admission.image_policy.kubeconfig,
         NAMED_KUBECONFIG, NAMED_REQUIRED},
    };

    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        files[i].path = apiserver_is_pending(&a->pending, files[i].path) ? NULL : files[i].path;
    }
    return named_files_check(&a->files, files, ARRAY_LEN(files), error);
}

int given_files_check_later(struct arguments *a, struct kvs_error *error)
{
    int err = check_credentials(a, &a->own, error);

    for (size_t i = 0; err == 0 && i < a->key_files.n; i++) {
        const char *path = a->key_files.items[i];
        const struct named_file file = {"--service-account-key-file", path, NAMED_TEXT,
                                        token_key_need(&a->options, &a->own, path)};

        err = named_files_check(&a->files, &file, 1, error);
    }
    for (size_t i = 0; err == 0 && i < KUBE_PLUGIN_COUNT; i++) {
        const struct named_file file = {"--admission-control-config-file: staticManifestsDir",
                                        a->admission.manifest_folders[i], NAMED_DIRECTORY,
                                        NAMED_REQUIRED};

        err = named_files_check(&a->files, &file, 1, error);
    }
    return err != 0 ? err : named_files_check_sni(&a->files, &a->process.tls, error);
}

static int check_configuration(struct arguments *a, struct kvs_error *error)
{
    const struct kube_apiserver_options *o = &a->options;
    const struct named_file files[] = {
        {"--encryption-provider-config", o->encryption, NAMED_TEXT, NAMED_REQUIRED},
        {"--authentication-token-webhook-config-file", o->login.webhook_file, NAMED_TEXT,
         NAMED_REQUIRED},
        {"--authorization-webhook-config-file", o->decisions.flags.kubeconfig, NAMED_TEXT,
         NAMED_REQUIRED},
        {"--token-auth-file", o->token_file, NAMED_TEXT, NAMED_REQUIRED},
        {"--authentication-config", o->login.config_file, NAMED_TEXT, NAMED_REQUIRED},
        {"--oidc-ca-file", o->login.oidc_ca_file, NAMED_CERTS, NAMED_REQUIRED},
        {"--authorization-config", o->decisions.config_file, NAMED_TEXT, NAMED_REQUIRED},
        {"--tracing-config-file", a->tracing_file, NAMED_TEXT, NAMED_REQUIRED},
        {"--egress-selector-config-file", a->egress_file, NAMED_TEXT, NAMED_REQUIRED},
        {"--admission-control-config-file", a->admission_file, NAMED_TEXT, NAMED_REQUIRED},
        {"--audit-policy-file", o->audit_policy, NAMED_TEXT, NAMED_REQUIRED},
        {"--create-manifests", o->manifests, NAMED_DIRECTORY, NAMED_REQUIRED},
        {"--audit-log-path", a->audit_path, NAMED_OUTPUT, NAMED_OPTIONAL},
        {"--history-dir", o->history_dir, NAMED_DIRECTORY, NAMED_OPTIONAL},
        {"--download-dir", o->download_dir, NAMED_DIRECTORY, NAMED_OPTIONAL},
        {"--write-kubeconfig", o->kubeconfig, NAMED_OUTPUT, NAMED_OPTIONAL},
        {"--cert-dir", a->own.all_given ? NULL : o->cert_dir, NAMED_DIRECTORY, NAMED_OPTIONAL},
    };

    return named_files_check(&a->files, files, ARRAY_LEN(files), error);
}

int given_files_check(struct arguments *a, struct kvs_error *error)
{
    apiserver_paths(&a->options, &a->own);
    return check_configuration(a, error);
}

void given_files_allow(const struct arguments *a)
{
    const struct kube_apiserver_options *o = &a->options;
    const char *const own[] = {a->own.token_key, a->own.token_public};

    if (view_starts_with(view_str(o->store), "embedded:")) {
        confine_allow(strchr(o->store, ':') + 1, CONFINE_STATE);
    }
    if (!a->own.all_given || (o->store_listen != NULL && o->store_listen[0] != '\0')) {
        confine_allow(o->cert_dir, CONFINE_STATE);
    }
    for (size_t i = 0; i < ARRAY_LEN(own); i++) { /* they may be links that lead elsewhere */
        if (access(own[i], F_OK) == 0) {
            confine_allow(own[i], CONFINE_READ);
        }
    }
    if (a->audit_path != NULL && strcmp(a->audit_path, "-") != 0) {
        char folder[PATH_MAX];

        (void)path_format(folder, sizeof folder, "%s", a->audit_path);
        (void)file_make_dirs(dirname(folder), 0700); /* opening the log reports a failure */
        confine_allow(a->audit_path, CONFINE_OUTPUT);
    }
    confine_allow(o->history_dir, CONFINE_STATE);
    confine_allow(o->kubeconfig, CONFINE_OUTPUT);
    sockets_allow(o->store_listen);
}
