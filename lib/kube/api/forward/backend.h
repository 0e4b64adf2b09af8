/* Where a service's server is, for those that the cluster's configuration names: webhooks and
 * extension API servers. Through the service's endpoints, since its own address is only known to
 * nodes. Loop thread. */
#ifndef KUBE_API_BACKEND_H
#define KUBE_API_BACKEND_H

#include "kube/api/api_int.h"

struct api_backend {
    struct kvs_view namespace;
    struct kvs_view name;
    int64_t port;
};

/* One of the ready endpoints, by `chance`. KVS_E_INVALID: there is none; `ret_reason` is a word for
 * a condition, and `why` (may be NULL) gets a sentence, both as Kubernetes has them. KVS_E_NOMEM.
 */
KVS_MUST_USE int api_backend_find(struct kube_api *api,
                                  const struct api_backend *backend,
                                  uint64_t chance,
                                  struct net_addr *ret_target,
                                  const char **ret_reason,
                                  struct buf *why);

/* What its certificate has to be: signed by `bundle` (a caBundle as it is stored; empty: by one of
 * the system's authorities), for the service's name. `backend` NULL: for its host. `options` has
 * the rest. KVS_E_NOMEM, KVS_E_TLS with `error` set. */
KVS_MUST_USE int api_backend_tls(const struct tls_options *options,
                                 struct kvs_view bundle,
                                 const struct api_backend *backend,
                                 struct tls_context **ret_tls,
                                 struct kvs_error *error);

#endif
