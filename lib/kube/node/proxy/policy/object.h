/* Compact forms of NetworkPolicies, and of the pods and namespaces that they select from. Pure; any
 * thread. */
#ifndef KUBE_PROXY_POLICY_OBJECT_H
#define KUBE_PROXY_POLICY_OBJECT_H

#include "kube/node/proxy/object.h"
#include "kube/object/select/label_selector.h"

enum policy_direction { POLICY_INGRESS, POLICY_EGRESS, POLICY_DIRECTION_COUNT };

/* "ingress", "egress" */
const char *policy_direction_name(enum policy_direction direction);

struct policy_port {
    enum proxy_protocol protocol;
    uint16_t first; /* 0: all ports of the protocol */
    uint16_t last;
    struct kvs_view name; /* if not empty: a named container port */
};

/* Either addresses, or pods: those of one namespace, or of the namespaces that match a selector. */
struct policy_peer {
    bool is_block;
    struct kube_ip_range block;
    const struct kube_ip_range *except;
    size_t n_except;
    struct kvs_view namespace; /* empty: use `namespaces` */
    struct kvs_view namespaces;
    struct kvs_view pods;
    const char *set; /* "pods-HASH"; equal for peers that select the same pods */
};

/* Allows any of the peers at any of the ports. */
struct policy_rule {
    const struct policy_peer *peers;
    size_t n_peers;
    bool has_any_peer;
    const struct policy_port *ports;
    size_t n_ports;
    bool has_any_port;
};

struct policy {
    struct arena arena; /* of all but `pods` */
    struct kube_label_selector pods;
    bool applies[POLICY_DIRECTION_COUNT]; /* what is not allowed in this direction is denied */
    const struct policy_rule *rules[POLICY_DIRECTION_COUNT];
    size_t n_rules[POLICY_DIRECTION_COUNT];
};

struct policy_pod {
    struct arena arena;
    const struct kube_label *labels;
    size_t n_labels;
    const struct kube_ip *ips; /* none before its network is set up, or after it ends */
    size_t n_ips;
    const struct policy_port *ports; /* those with names */
    size_t n_ports;
    bool is_here; /* on this node, and not ended */
    bool is_host; /* hostNetwork: no policy applies to it */
};

struct policy_namespace {
    struct arena arena;
    const struct kube_label *labels;
    size_t n_labels;
};

/* Parses an object. Fields of the wrong type count as absent, and an invalid selector selects
 * nothing. The caller frees the result. */
struct policy *policy_read(yyjson_val *object, struct kvs_view namespace);
void policy_free(struct policy *policy); /* NULL is allowed, as below */

/* `node`: this node's name. */
struct policy_pod *policy_pod_read(yyjson_val *object, const char *node);
void policy_pod_free(struct policy_pod *pod);

struct policy_namespace *policy_namespace_read(yyjson_val *object);
void policy_namespace_free(struct policy_namespace *ns);

#endif
