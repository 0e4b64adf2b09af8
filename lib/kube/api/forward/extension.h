/* Extension API servers. An APIService names a server that serves one group version. Requests for
 * it are forwarded with the user in their headers, authenticated by the front proxy certificate.
 * Discovery includes its resources. Loop thread. */
#ifndef KUBE_API_EXTENSION_H
#define KUBE_API_EXTENSION_H

#include "kube/api/api_int.h"
#include "kube/object/openapi/foreign.h"

struct api_extensions;

/* `options` has the client certificate. KVS_E_NOMEM. */
KVS_MUST_USE int api_extensions_new(struct kube_api *api,
                                    const struct kube_api_options *options,
                                    struct api_extensions **ret_extensions);
/* Stops all checks and writes. */
void api_extensions_stop(struct api_extensions *x);
/* True if no check or write is in progress, so that it may be freed. */
bool api_extensions_are_idle(const struct api_extensions *x);
void api_extensions_free(struct api_extensions *x); /* NULL is allowed */

/* Takes an authorized call if an extension server serves its path, and returns true then. */
bool api_extension(struct api_call *c);

/* Marks a request that one API server has passed to another. */
#define API_PEER_HEADER "x-kubernetes-peer-proxied"

/* Forwards a call to an extension server or to a peer. On KVS_E_INVALID or KVS_E_NOMEM, the caller
 * completes it with api_forward_failed. */
KVS_MUST_USE int api_forward(struct api_call *c,
                             const struct net_addr *target,
                             struct tls_context *tls,
                             bool to_peer);
void api_forward_failed(struct api_call *c, int err);

/* Adds the extension servers' APIs to an APIGroupList or an APIGroupDiscoveryList. KVS_E_NOMEM. */
KVS_MUST_USE int api_extensions_tell(struct api_extensions *x, struct buf *json);

/* Returns the extension servers' OpenAPI definitions. The caller frees the list; its contents live
 * until the end of the loop's turn. KVS_E_NOMEM. */
KVS_MUST_USE int api_extensions_describe(struct api_extensions *x,
                                         struct kube_foreigns *ret_foreigns);
/* A counter that changes when those definitions do. */
uint64_t api_extensions_documents(const struct api_extensions *x);

/* Appends the availability of APIServices to /metrics. */
void api_extensions_metrics(const struct api_extensions *x, struct buf *to);

#endif
