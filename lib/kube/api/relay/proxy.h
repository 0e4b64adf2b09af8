/* Where the proxies of pods, services and nodes lead, and how to come back from there. Objects in,
 * texts out. Pure. */
#ifndef KUBE_RELAY_PROXY_H
#define KUBE_RELAY_PROXY_H

#include "kube/object/json/json.h"
#include "kube/object/rest/status.h"
#include "loop/addr.h"

/* "name", "name:port" or "https:name:port". */
struct relay_name {
    struct kvs_view name;
    struct kvs_view port; /* a number or a name; empty: not said */
    bool tls;
};

/* False: it is none of these. Borrows `text`. */
KVS_MUST_USE bool relay_name_parse(struct kvs_view text, struct relay_name *ret_name);

/* Loopback and the like are the API server's own, whoever says that they are a pod's.
 * KVS_E_INVALID with `status` set; likewise below. */
KVS_MUST_USE int relay_check_host(struct kvs_view host, struct kube_status *status);
/* The same for all addresses of a name. Blocks. */
KVS_MUST_USE int relay_check_resolved(const char *host, struct kube_status *status);

/* The port that is meant on a node whose kubelet is at `kubelet`. */
KVS_MUST_USE int relay_node_target(const struct net_addr *kubelet,
                                   const struct relay_name *name,
                                   struct net_addr *ret_target,
                                   struct kube_status *status);

bool relay_pod_has_ip(yyjson_mut_val *pod, struct kvs_view ip);

KVS_MUST_USE int relay_pod_target(yyjson_mut_val *pod,
                                  const struct relay_name *name,
                                  struct net_addr *ret_target,
                                  struct kube_status *status);

/* The name that endpoints have for the port that is meant: a service's port may be given by its
 * number. */
KVS_MUST_USE int relay_service_port(yyjson_mut_val *service,
                                    const struct relay_name *name,
                                    struct kvs_view *ret_port,
                                    struct kube_status *status);

/* True if the address belongs to a pod that has it. */
typedef bool (*relay_is_pods_fn)(void *ctx, struct kvs_view pod, struct kvs_view ip);

/* One of the ready endpoints, by `chance`. Who is behind an endpoint is asked with `is_pods`: else
 * whoever may write endpoints could send the API server anywhere. */
KVS_MUST_USE int relay_service_target(yyjson_mut_val *endpoints,
                                      const struct relay_name *name,
                                      struct kvs_view port,
                                      uint64_t chance,
                                      relay_is_pods_fn is_pods,
                                      void *ctx,
                                      struct net_addr *ret_target,
                                      struct kube_status *status);

/* Splits the path of a request behind its segment "proxy": /api/v1/nodes/n/proxy | /metrics. It is
 * not decoded, so that what was escaped stays so. False: there is no such segment. */
KVS_MUST_USE bool relay_path_split(struct kvs_view path,
                                   bool namespaced,
                                   struct kvs_view *ret_prefix,
                                   struct kvs_view *ret_rest);

/* Appends where the client finds what the server behind the proxy calls `location`: the same host
 * (`host`, or `asked`: what the client calls us) is behind `prefix`. */
void relay_locate(struct buf *to,
                  const char *location,
                  struct kvs_view host,
                  struct kvs_view asked,
                  struct kvs_view prefix);

#endif
