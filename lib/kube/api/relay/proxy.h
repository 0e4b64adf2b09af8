/* Resolves the targets of pod, service and node proxies, and rewrites the locations in their
 * responses. Pure. */
#ifndef KUBE_RELAY_PROXY_H
#define KUBE_RELAY_PROXY_H

#include "kube/object/json/json.h"
#include "kube/object/rest/status.h"
#include "loop/addr.h"

/* "name", "name:port" or "https:name:port". */
struct relay_name {
    struct kvs_view name;
    struct kvs_view port; /* a number or a name; empty: not given */
    bool tls;
};

/* False if `text` has none of these forms. Borrows `text`. */
KVS_MUST_USE bool relay_name_parse(struct kvs_view text, struct relay_name *ret_name);

/* Rejects loopback, link-local and similar addresses: they are local to the API server, even if a
 * pod claims them. KVS_E_INVALID with `status` set; likewise below. */
KVS_MUST_USE int relay_check_host(struct kvs_view host, struct kube_status *status);
/* The same for all addresses of a name. Blocks. */
KVS_MUST_USE int relay_check_resolved(const char *host, struct kube_status *status);

/* The target for the requested port on a node whose kubelet is at `kubelet`. */
KVS_MUST_USE int relay_node_target(const struct net_addr *kubelet,
                                   const struct relay_name *name,
                                   struct net_addr *ret_target,
                                   struct kube_status *status);

bool relay_pod_has_ip(yyjson_mut_val *pod, struct kvs_view ip);

KVS_MUST_USE int relay_pod_target(yyjson_mut_val *pod,
                                  const struct relay_name *name,
                                  struct net_addr *ret_target,
                                  struct kube_status *status);

/* The name of the requested port in the endpoints. A service's port may be given by its number. */
KVS_MUST_USE int relay_service_port(yyjson_mut_val *service,
                                    const struct relay_name *name,
                                    struct kvs_view *ret_port,
                                    struct kube_status *status);

/* True if the pod exists and has this address. */
typedef bool (*relay_is_pods_fn)(void *ctx, struct kvs_view pod, struct kvs_view ip);

/* Picks a ready endpoint by the random number `chance`. `is_pods` verifies its address; otherwise a
 * user who may write endpoints could send the API server anywhere. */
KVS_MUST_USE int relay_service_target(yyjson_mut_val *endpoints,
                                      const struct relay_name *name,
                                      struct kvs_view port,
                                      uint64_t chance,
                                      relay_is_pods_fn is_pods,
                                      void *ctx,
                                      struct net_addr *ret_target,
                                      struct kube_status *status);

/* The same in one EndpointSlice. False if it has none. `is_pods` may be NULL. The caller checks
 * the host. */
bool relay_slice_target(yyjson_mut_val *object,
                        const struct relay_name *name,
                        struct kvs_view port,
                        uint64_t chance,
                        relay_is_pods_fn is_pods,
                        void *ctx,
                        struct net_addr *ret_target);
KVS_MUST_USE int relay_no_endpoints(const struct relay_name *name, struct kube_status *status);

/* Splits a request's path after its segment "proxy": /api/v1/nodes/n/proxy | /metrics. The path is
 * not decoded, so escapes are kept. False: there is no such segment. */
KVS_MUST_USE bool relay_path_split(struct kvs_view path,
                                   bool namespaced,
                                   struct kvs_view *ret_prefix,
                                   struct kvs_view *ret_rest);

/* Appends the backend's `location`, rewritten for the client. A location on the same host (`host`,
 * or `asked`, the client's name for this server) gets `prefix`. */
void relay_locate(struct buf *to,
                  const char *location,
                  struct kvs_view host,
                  struct kvs_view asked,
                  struct kvs_view prefix);

#endif
