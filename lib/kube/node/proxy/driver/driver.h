/* The proxy's driver: watches update the world (kube/node/proxy/world.h), and changes are written
 * to the kernel.
 *
 *     LOADING --services and slices loaded-----> IDLE --something is dirty--> WRITING (a worker)
 *                                                  ^                             |      |
 *                                                  |<----------- done -----------'      |
 *                                                  `-- pause, rewrite all ------- failed'
 *
 * Rules stay in place on exit, so a restart interrupts no connection. Loop thread. */
#ifndef KUBE_PROXY_DRIVER_H
#define KUBE_PROXY_DRIVER_H

#include "base/buf.h"
#include "base/log.h"
#include "kube/node/proxy/settings.h"
#include "kvstore/err.h"
#include "loop/loop.h"

struct proxy_driver;
struct rpc_front;

struct proxy_driver_options {
    struct loop *loop;
    struct log *log;         /* may be NULL */
    struct rpc_front *front; /* for health checks of services; outlives the driver */
    const char *kubeconfig;
    const char *server;   /* overrides the kubeconfig's URL; may be NULL */
    const char *node;     /* this node's name */
    const char *mode;     /* "iptables", "nftables"; NULL or another: the default one */
    uint32_t sync_ms;     /* interval of checks that the rules still exist */
    uint32_t min_sync_ms; /* minimum time between two writes */
    const struct proxy_settings *settings;
    bool has_pods_of_node;    /* identify pods by this node's CIDR, not by the settings */
    const char *cni_folder;   /* for driver/network.h; NULL: another program does the pod network */
    void (*ready)(void *ctx); /* the first rules are written; may be NULL */
    void *ctx;
};

/* Copies the options, borrows settings and log. KVS_E_UNAVAILABLE (no mode works here),
 * KVS_E_INVALID and KVS_E_TLS (kubeconfig), with a message in `error`. */
KVS_MUST_USE int proxy_driver_open(const struct proxy_driver_options *options,
                                   struct proxy_driver **ret_driver,
                                   struct kvs_error *error);

/* The mode in use, which may differ from the requested one. */
const char *proxy_driver_mode(const struct proxy_driver *d);

/* Since when a change has waited to be written, in loop_now_ms; 0: none does. */
uint64_t proxy_driver_waiting_since(const struct proxy_driver *d);

/* False if the node is about to be deleted: load balancers should send it no new connections. */
bool proxy_driver_is_eligible(const struct proxy_driver *d);

/* Appends Prometheus metrics, with upstream's names. */
void proxy_driver_metrics(const struct proxy_driver *d, struct buf *to);

/* `cb` runs once, later, when writing has stopped and everything is freed. */
void proxy_driver_close(struct proxy_driver *d, void (*cb)(void *ctx), void *ctx);

/* True if a mode has this name, whether or not it works on this machine. */
bool proxy_driver_has_mode(const char *name);

/* Removes only the rules of services, in all modes. Blocking. */
void proxy_driver_clean_services(void);

/* Removes the rules of all modes and the pod network, as --cleanup does. Blocking. Errors as
 * proxy_network_clean. */
KVS_MUST_USE int proxy_driver_clean(struct kvs_error *error);

#endif
