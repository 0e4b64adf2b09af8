/* What a controller manager's flags say to its controllers: struct controller.config. Durations are
 * in milliseconds, rates in nodes a second. */
#ifndef KUBE_CONTROLLERS_CONFIG_H
#define KUBE_CONTROLLERS_CONFIG_H

#include <stdint.h>

#include "kube/control/runner/control.h"

/* What is to be signed for an approved request; views live as long as the call. */
struct controllers_signing {
    struct kvs_view signer;
    struct kvs_view pem; /* the request */
    const struct kvs_view *usages;
    size_t n_usages;
    int64_t seconds; /* that the certificate shall be good for */
};

/* Appends the certificate as PEM. KVS_E_INVALID: the signer does not give that, in words in
 * `error`; other errors: not now. */
typedef int controllers_sign_fn(void *ctx,
                                const struct controllers_signing *request,
                                struct buf *to_cert,
                                struct kvs_error *error);

/* Is this a kubelet's request for its client certificate? Appends the user that it would be
 * ("system:node:NAME"). KVS_E_INVALID: it is another one. */
typedef int controllers_node_request_fn(const struct controllers_signing *request,
                                        struct buf *to_user);

struct controllers_config {
    const struct kube_gates *gates; /* NULL: the defaults */
    struct kvs_view root_ca;        /* PEM, published in each namespace; NULL: nothing is */
    /* "10.244.0.0/16,fd00:10:244::/56": nodes get parts of them; NULL: they do not */
    const char *cluster_cidr;
    const char *service_cidr;     /* likewise: no node gets a part that overlaps them; NULL: none */
    unsigned node_cidr_mask_size; /* of a node's part */
    unsigned node_cidr_mask_size_ipv6;
    uint64_t node_monitor_grace_ms;
    uint64_t node_startup_grace_ms; /* of a node that has never said that it is ready */
    double node_eviction_rate;
    double secondary_node_eviction_rate; /* in a large zone of which much has failed */
    unsigned large_cluster_size_threshold;
    double unhealthy_zone_threshold;
    unsigned terminated_pod_gc_threshold; /* 0: terminated pods stay */
    controllers_sign_fn *sign;            /* NULL: certificates are signed by somebody else */
    bool (*has_signer)(void *sign_ctx, struct kvs_view signer); /* NULL: `sign` has all */
    void *sign_ctx;
    controllers_node_request_fn *node_request; /* NULL: nobody approves them */
    /* For kubelets' serving certificates: after the user, also appends the requested names, with a
     * zero byte before each. NULL: these requests are not approved automatically. */
    controllers_node_request_fn *serving_request;
    uint64_t autoscaler_period_ms; /* between two looks at what a target's pods use */
    uint64_t autoscaler_downscale_ms;
    uint64_t autoscaler_cpu_initialization_ms;
    uint64_t autoscaler_readiness_delay_ms;
    double autoscaler_tolerance;
    /* Addresses for services of type LoadBalancer, as address_pool.h reads them; NULL: another
     * program gives them theirs. */
    const char *load_balancer_ranges;
    /* Without ranges: they get the nodes' addresses, after these (with commas; may be NULL). */
    bool load_balancer_node_addresses;
    const char *load_balancer_extra_addresses;
    uint64_t signing_s; /* a certificate is good for so long at most */
    uint64_t
        token_clean_up_s; /* of disuse, until a generated token is invalid; then until it goes */
};

/* The defaults of kube-controller-manager, but 40 s of grace for nodes. Static. */
const struct controllers_config *controllers_config_default(void);

/* That of the controller, or the defaults. */
static inline const struct controllers_config *controllers_config(const struct control_sync *s)
{
    return s->config == NULL ? controllers_config_default() : s->config;
}

#endif
