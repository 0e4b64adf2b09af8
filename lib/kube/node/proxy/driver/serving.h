/* The proxy's HTTP endpoints: health on port 10256, for load balancers and probes; mode and metrics
 * on port 10249, for the node itself. Loop thread. */
#ifndef KUBE_PROXY_SERVING_H
#define KUBE_PROXY_SERVING_H

#include "kube/node/proxy/driver/driver.h"
#include "loop/addr.h"

struct proxy_process_options;
struct proxy_serving;

struct proxy_serving_options {
    struct loop *loop;
    struct log *log;
    struct rpc_front *front;
    const struct proxy_driver *driver;           /* borrowed */
    const struct proxy_process_options *process; /* likewise; for /configz */
    const struct net_addr *health;               /* port 0: not served; likewise the next */
    const struct net_addr *metrics;
    uint32_t late_ms; /* unhealthy if a change has waited longer */
    bool must;        /* an address that cannot be bound is an error, not a warning */
};

/* Copies the options. Errors as rpc_listen, KVS_E_NOMEM, with a message in `error`. */
KVS_MUST_USE int proxy_serving_open(const struct proxy_serving_options *options,
                                    struct proxy_serving **ret_serving,
                                    struct kvs_error *error);
/* Call before the driver is closed. NULL is allowed. */
void proxy_serving_close(struct proxy_serving *s);

#endif
