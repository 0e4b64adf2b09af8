/* Compact forms of services, endpoint slices and this node, in a tenth of the memory that their
 * JSON takes. Pure; any thread. */
#ifndef KUBE_PROXY_OBJECT_H
#define KUBE_PROXY_OBJECT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "kube/object/json/json.h"
#include "kube/node/proxy/settings.h"
#include "kube/object/text/ip.h"
#include "kvstore/types.h"

enum proxy_protocol { PROXY_TCP, PROXY_UDP, PROXY_SCTP, PROXY_PROTOCOL_COUNT };

/* "tcp", "udp", "sctp" */
const char *proxy_protocol_name(enum proxy_protocol protocol);

struct proxy_service_port {
    struct kvs_view name; /* empty, if it is the only one */
    enum proxy_protocol protocol;
    uint16_t port;
    uint16_t node_port; /* 0: none */
};

struct proxy_service {
    struct arena arena; /* holds all of it */
    const struct kube_ip *cluster_ips;
    size_t n_cluster_ips; /* 0: ignored (headless, ExternalName, or another proxy's) */
    const struct proxy_service_port *ports;
    size_t n_ports;
    const struct kube_ip *external_ips;
    size_t n_external_ips;
    const struct kube_ip *balancer_ips; /* those whose traffic arrives untranslated */
    size_t n_balancer_ips;
    bool is_at_nodes;          /* they are the nodes' own addresses */
    struct kvs_view announcer; /* the node that announces them; empty: none */
    bool has_source_ranges;    /* only these may use them */
    const struct kube_ip_range *source_ranges;
    size_t n_source_ranges;
    uint32_t affinity_s; /* session affinity timeout; 0: none */
    bool internal_local; /* traffic policies: only endpoints of this node */
    bool external_local;
    uint16_t health_port; /* health check node port; 0: none */
};

struct proxy_endpoint {
    struct kube_ip ip;
    bool is_ready;
    bool is_serving; /* terminating, but still serving */
    bool is_here;    /* on this node */
    bool has_node;   /* false: it may be anywhere, here too */
    bool has_node_hints;
    bool is_hinted_here;          /* one of them names this node */
    const struct kvs_view *zones; /* topology hints */
    size_t n_zones;
};

struct proxy_slice {
    struct arena arena;
    struct kvs_view service; /* "namespace/name"; empty: no service */
    bool is_six;
    const struct proxy_service_port *ports; /* without node ports */
    size_t n_ports;
    const struct proxy_endpoint *endpoints;
    size_t n_endpoints;
};

struct proxy_node {
    char name[254];
    char zone[64];       /* empty: unknown */
    bool has_host_ports; /* by the settings and its labels */
};

/* Reads a node's pod CIDRs. */
void proxy_ranges_read(yyjson_val *node, struct proxy_ranges *ret_ranges);
bool proxy_ranges_equal(const struct proxy_ranges *a, const struct proxy_ranges *b);

/* Parses an object. Fields of the wrong type count as absent: the API server has validated them.
 * The caller frees the result. */
struct proxy_service *proxy_service_read(yyjson_val *object);
void proxy_service_free(struct proxy_service *service); /* NULL is allowed */

/* The name of `node` determines which endpoints are local. */
struct proxy_slice *proxy_slice_read(yyjson_val *object, const struct proxy_node *node);
void proxy_slice_free(struct proxy_slice *slice);

#endif
