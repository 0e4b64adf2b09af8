/* Finds the server behind a service, for webhooks and extension API servers. Uses the service's
 * endpoints, since its cluster IP is only routed on nodes. Loop thread. */
#ifndef KUBE_API_BACKEND_H
#define KUBE_API_BACKEND_H

#include "kube/api/api_int.h"

struct api_backend {
    struct kvs_view namespace;
    struct kvs_view name;
    int64_t port;
};

/* Selects a ready endpoint by `chance`. KVS_E_INVALID: there is none; `ret_reason` and `why` (may
 * be NULL) get the reason and message of Kubernetes' condition. KVS_E_NOMEM. */
KVS_MUST_USE int api_backend_find(struct kube_api *api,
                                  const struct api_backend *backend,
                                  uint64_t chance,
                                  struct net_addr *ret_target,
                                  const char **ret_reason,
                                  struct buf *why);

/* Creates a TLS context that requires a certificate for the service's name (`backend` NULL: for the
 * host), signed by `bundle` (a stored caBundle; empty: the system's CAs). `options` has the other
 * settings. KVS_E_NOMEM, KVS_E_TLS with `error` set. */
KVS_MUST_USE int api_backend_tls(const struct tls_options *options,
                                 struct kvs_view bundle,
                                 const struct api_backend *backend,
                                 struct tls_context **ret_tls,
                                 struct kvs_error *error);

#endif
