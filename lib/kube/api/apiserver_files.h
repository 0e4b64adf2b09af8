/* The API server's directory of certificates and keys. Blocking; at start-up. */
#ifndef KUBE_APISERVER_FILES_H
#define KUBE_APISERVER_FILES_H

#include "kube/api/apiserver.h"

enum { PATH_LEN_MAX = 1024 };

/* Files in the certificate directory. */
struct paths {
    char ca_cert[PATH_LEN_MAX];
    char ca_key[PATH_LEN_MAX];
    char server_cert[PATH_LEN_MAX];
    char server_key[PATH_LEN_MAX];
    char admin_cert[PATH_LEN_MAX];
    char admin_key[PATH_LEN_MAX];
    char kubelet_cert[PATH_LEN_MAX]; /* client certificate for kubelets */
    char kubelet_key[PATH_LEN_MAX];
    char proxy_ca_cert[PATH_LEN_MAX];
    char proxy_ca_key[PATH_LEN_MAX];
    char proxy_cert[PATH_LEN_MAX]; /* client certificate for extension API servers */
    char proxy_key[PATH_LEN_MAX];
    char token_key[PATH_LEN_MAX];
    char token_public[PATH_LEN_MAX];
    bool all_given; /* flags name every file that the server needs, so it writes none */
};

/* Those of the paths that a start would write. All zero is empty. */
struct apiserver_pending {
    const char *files[sizeof(struct paths) / PATH_LEN_MAX];
    size_t n;
};

/* `path` may be NULL. */
bool apiserver_is_pending(const struct apiserver_pending *pending, const char *path);

void apiserver_paths(const struct kube_apiserver_options *o, struct paths *p);

/* False if the name is empty or too long. */
bool apiserver_is_dir_name(const char *dir);

/* Creates the directory and its parents with mode 0700. KVS_E_INVALID: the name is empty or too
 * long. */
KVS_MUST_USE int apiserver_make_dir(const char *dir);

/* Creates the CAs and certificates that are missing, and renews our own. `service_ip`: that of the
 * service `kubernetes`. With `pending`, the files are only listed there. Errors of
 * kube/access/pki/pki.h, described in `error`. */
KVS_MUST_USE int apiserver_certificates(const struct kube_apiserver_options *o,
                                        const struct paths *p,
                                        const char *service_ip,
                                        struct apiserver_pending *pending,
                                        struct kvs_error *error);

/* Warns about each --tls-san that the serving certificate lacks. */
void apiserver_check_names(const struct kube_apiserver_options *o,
                           const struct paths *p,
                           struct log *log);

/* Writes the kubeconfigs of the scheduler and the controller manager, and last the administrator's,
 * whose file says that the server is ready. Errors as above. */
KVS_MUST_USE int apiserver_kubeconfigs(const struct kube_apiserver_options *o,
                                       const struct paths *p,
                                       uint16_t port,
                                       struct log *log,
                                       struct kvs_error *error);

#endif
