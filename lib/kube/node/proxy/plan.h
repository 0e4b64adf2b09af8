/* The desired state: for each port of a service, its addresses on this node and its endpoints. All
 * modes write the same plan.
 *
 *     service, its slices, the node  --proxy_plan-->  ports, each with its targets
 *
 * Pure; any thread. */
#ifndef KUBE_PROXY_PLAN_H
#define KUBE_PROXY_PLAN_H

#include "kube/node/proxy/object.h"

struct proxy_target {
    struct kube_ip ip;
    uint16_t port;
    bool may_be_here; /* its pod may run on this node, and call itself through the service */
};

struct proxy_targets {
    const struct proxy_target *all; /* by address and port; none twice */
    size_t n;
};

/* Its node port, and the port itself where that is served like a host port. */
enum { PROXY_NODE_PORTS = 2 };

/* A port of a service in one address family. */
struct proxy_port {
    const struct proxy_service *service;
    struct kvs_view service_name; /* "namespace/name" */
    struct kvs_view name;         /* of the port; may be empty */
    enum proxy_protocol protocol;
    bool is_six;
    struct kube_ip cluster_ip;
    uint16_t port;
    uint16_t node_ports[PROXY_NODE_PORTS]; /* served at all addresses of the node; 0: unused */
    struct proxy_targets cluster; /* of the whole cluster, or of this zone where there are hints */
    struct proxy_targets local;   /* of this node; only set with a Local traffic policy */
    struct proxy_targets serving; /* for UDP: all that may keep their flows, by any policy */
    bool has_any;                 /* on any node. None: reject; none here: drop */
};

struct proxy_plan {
    const struct proxy_port *ports;
    size_t n_ports;
    size_t n_here; /* ready local endpoints, for health checks */
};

/* The plan lives in `arena` and borrows from the objects. `service` NULL: it is gone, and so are
 * its ports. */
void proxy_plan(struct kvs_view service_name,
                const struct proxy_service *service,
                const struct proxy_slice *const *slices,
                size_t n_slices,
                const struct proxy_node *node,
                struct arena *arena,
                struct proxy_plan *ret_plan);

static inline bool proxy_port_is_on_node(const struct proxy_port *port)
{
    return port->node_ports[0] != 0 || port->node_ports[1] != 0;
}

/* The targets of the cluster IP, by the internal traffic policy. */
const struct proxy_targets *proxy_port_inside(const struct proxy_port *port);

#endif
