/* The connection to an API server that a kubeconfig names: one HTTP/2 connection for all requests,
 * kept up by itself. While there is none, requests fail at once unless they ask to wait.
 *
 * Loop thread. */
#ifndef KUBE_CLIENT_HTTPS_CONNECTION_H
#define KUBE_CLIENT_HTTPS_CONNECTION_H

#include "base/log.h"
#include "loop/loop.h"
#include "rpc/rpc_client_http.h"

struct kube_https;

/* Reads the kubeconfig now (NULL: kubeconfig.h), and a file with a token again every minute. Takes
 * new credentials within five seconds when the kubeconfig or its certificate files change. Copies
 * `agent`, the User-Agent. `log` may be NULL. KVS_E_INVALID, KVS_E_TLS, KVS_E_NOMEM, in words in
 * `error`. */
KVS_MUST_USE int kube_https_open(struct loop *l,
                                 struct log *log,
                                 const char *kubeconfig,
                                 const char *agent,
                                 struct kube_https **ret_https,
                                 struct kvs_error *error);

/* The same, but it connects only when the first request is made. */
KVS_MUST_USE int kube_https_open_lazily(struct loop *l,
                                        struct log *log,
                                        const char *kubeconfig,
                                        const char *agent,
                                        struct kube_https **ret_https,
                                        struct kvs_error *error);

/* As kube_https_open, with another server than the kubeconfig's, as in kubeconfig_read_for. */
KVS_MUST_USE int kube_https_open_at(struct loop *l,
                                    struct log *log,
                                    const char *kubeconfig,
                                    const char *server,
                                    const char *agent,
                                    struct kube_https **ret_https,
                                    struct kvs_error *error);

/* The same without the kubeconfig's user: each request says by itself who asks. */
KVS_MUST_USE int kube_https_open_anonymous(struct loop *l,
                                           struct log *log,
                                           const char *kubeconfig,
                                           const char *server,
                                           const char *agent,
                                           struct kube_https **ret_https,
                                           struct kvs_error *error);

/* Asks with the certificate in `file`, which holds its key, too, instead of the kubeconfig's: on a
 * new connection, to which it moves now. Changes of the kubeconfig are then ignored. On failure all
 * stays as it was. KVS_E_TLS, KVS_E_NOMEM, in words in `error`. */
KVS_MUST_USE int
kube_https_use_pair(struct kube_https *https, const char *file, struct kvs_error *error);

/* Ends all requests with RPC_UNAVAILABLE, from within. NULL is allowed. */
void kube_https_close(struct kube_https *https);

/* As rpc_client_set_backoff. */
void kube_https_set_backoff(struct kube_https *https, unsigned backoff_ms);

/* As kube_client_epoch. */
uint64_t kube_https_epoch(const struct kube_https *https);

/* As rpc_client_http_start; the server's prefix is put before the path. */
KVS_MUST_USE int kube_https_start(struct kube_https *https,
                                  struct rpc_client_http *h,
                                  const struct rpc_http_question *question);

#endif
