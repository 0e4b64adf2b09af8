/* Where UDP packets to services may go now. The kernel remembers for each client where its first
 * packet went, and sends the next ones there as long as they keep coming, even if that endpoint is
 * gone: UDP has no end that the kernel would see. What it remembers wrongly has to be forgotten.
 * Pure; any thread. */
#ifndef KUBE_PROXY_FLOW_H
#define KUBE_PROXY_FLOW_H

#include "kube/node/proxy/plan.h"

/* An address and port of a service, and who answers there. */
struct proxy_flow {
    bool is_node_port; /* at any address of this node */
    struct kube_ip ip;
    uint16_t port;
    const struct proxy_target *targets; /* by address and port */
    size_t n_targets;
};

/* Of the services that have changed. */
struct proxy_flows {
    struct arena arena;
    struct proxy_flow *all;
    size_t n;
    size_t capacity;
};

void proxy_flows_init(struct proxy_flows *f);
void proxy_flows_fini(struct proxy_flows *f);
void proxy_flows_clear(struct proxy_flows *f);

/* Adds the addresses of a UDP port of the plan; of any other nothing. KVS_E_NOMEM. */
KVS_MUST_USE int proxy_flows_add(struct proxy_flows *f, const struct proxy_port *port);
/* The same for a service that was another one before, or is gone: nobody answers there, unless it
 * is also added with those who do. Without memory some addresses are missing, and what the kernel
 * remembers of them ends when their clients pause. */
void proxy_flows_add_former(struct proxy_flows *f, const struct proxy_service *service);
/* Once after all were added. */
void proxy_flows_sort(struct proxy_flows *f);

/* True if the kernel should forget that packets to `ip` and `port` are answered from `from`.
 * `is_here`: `ip` is this node's. */
bool proxy_flows_is_stale(const struct proxy_flows *f,
                          const struct kube_ip *ip,
                          uint16_t port,
                          bool is_here,
                          const struct proxy_target *from);

#endif
