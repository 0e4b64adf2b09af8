/* Keeps a server's client CA equal to `client-ca-file` in the ConfigMap
 * kube-system/extension-apiserver-authentication, which it reads once a minute. Until it has been
 * read, no client certificate is accepted. Loop thread. */
#ifndef KUBE_COMPONENT_CLIENT_CA_H
#define KUBE_COMPONENT_CLIENT_CA_H

#include "base/log.h"
#include "loop/loop.h"
#include "loop/tls.h"

struct component_client_ca;

struct component_client_ca_options {
    struct loop *loop;
    struct log *log;
    const char *kubeconfig;
    const char *agent;
    struct tls_context *tls; /* without a `ca_file` */
    /* The API server has refused the first read with 401 or 403. NULL: that is only logged. */
    void (*failed)(void *ctx, const char *why);
    void *ctx;
};

/* Borrows what the options point to. Errors as kube_https_open. */
KVS_MUST_USE int component_client_ca_open(const struct component_client_ca_options *options,
                                          struct component_client_ca **ret_ca,
                                          struct kvs_error *error);

/* NULL is allowed. */
void component_client_ca_free(struct component_client_ca *ca);

#endif
