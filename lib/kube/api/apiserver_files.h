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
};

void apiserver_paths(const char *dir, struct paths *p);

/* Creates the directory and its parents with mode 0700. KVS_E_INVALID: the name is empty or too
 * long. */
KVS_MUST_USE int apiserver_make_dir(const char *dir);

/* Creates or renews the CAs and certificates. Errors of kube/access/pki/pki.h, described in
 * `error`. */
KVS_MUST_USE int apiserver_certificates(const struct kube_apiserver_options *o,
                                        const struct paths *p,
                                        struct kvs_error *error);

#endif
