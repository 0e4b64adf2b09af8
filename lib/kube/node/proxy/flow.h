/* The current destinations of UDP services. Conntrack sends a client's packets to the same endpoint
 * as long as they keep coming, even if that endpoint is gone, because UDP has no close. Such stale
 * entries must be deleted. Pure; any thread. */
#ifndef KUBE_PROXY_FLOW_H
#define KUBE_PROXY_FLOW_H

#include "kube/node/proxy/plan.h"

/* An address and port of a service, with its endpoints. */
struct proxy_flow {
    bool is_node_port; /* at any address of this node */
    struct kube_ip ip;
    uint16_t port;
    const struct proxy_target *targets; /* by address and port */
    size_t n_targets;
};

/* The flows of the services that have changed. */
struct proxy_flows {
    struct arena arena;
    struct proxy_flow *all;
    size_t n;
    size_t capacity;
};

void proxy_flows_init(struct proxy_flows *f);
void proxy_flows_fini(struct proxy_flows *f);
void proxy_flows_clear(struct proxy_flows *f);

/* Adds the addresses of a UDP port of the plan; ignores other protocols. */
void proxy_flows_add(struct proxy_flows *f, const struct proxy_port *port);
/* The same for the old version of a changed or deleted service: its addresses have no targets,
 * unless they are also added with some. */
void proxy_flows_add_former(struct proxy_flows *f, const struct proxy_service *service);
/* Call once after the last addition. */
void proxy_flows_sort(struct proxy_flows *f);

/* True if the conntrack entry to `ip` and `port`, with replies from `from`, should be deleted.
 * `is_here`: `ip` is this node's. */
bool proxy_flows_is_stale(const struct proxy_flows *f,
                          const struct kube_ip *ip,
                          uint16_t port,
                          bool is_here,
                          const struct proxy_target *from);

#endif
