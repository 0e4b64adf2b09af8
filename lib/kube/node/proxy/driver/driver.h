/* The proxy at work: watches tell the world (kube/node/proxy/world.h) what happens, and what
 * changes is written into the kernel.
 *
 *     LOADING --services and slices are there--> IDLE --something is dirty--> WRITING (a worker)
 *                                                  ^                             |      |
 *                                                  |<----------- done -----------'      |
 *                                                  `-- all anew, after a pause -- failed'
 *
 * Rules stay when it ends: a restart cuts no connection. Loop thread. */
#ifndef KUBE_PROXY_DRIVER_H
#define KUBE_PROXY_DRIVER_H

#include "base/buf.h"
#include "base/log.h"
#include "kube/node/proxy/settings.h"
#include "kvstore/err.h"
#include "loop/loop.h"

struct proxy_driver;

struct proxy_driver_options {
    struct loop *loop;
    struct log *log; /* may be NULL */
    const char *kubeconfig;
    const char *server;   /* URL in place of the kubeconfig's; NULL */
    const char *node;     /* this node's name */
    const char *mode;     /* "iptables", "nftables"; NULL or another: the default one */
    uint32_t sync_ms;     /* how often it looks whether its rules are still there */
    uint32_t min_sync_ms; /* least time between two changes of the kernel */
    const struct proxy_settings *settings;
    bool has_pods_of_node;    /* pods are those in this node's range, not in that of the settings */
    const char *cni_folder;   /* driver/network.h does the pod network; NULL: another program */
    void (*ready)(void *ctx); /* the first rules are written; may be NULL */
    void *ctx;
};

/* Copies the options, borrows settings and log. KVS_E_UNAVAILABLE (no mode works here),
 * KVS_E_INVALID and KVS_E_TLS (kubeconfig), KVS_E_NOMEM, in words in `error`. */
KVS_MUST_USE int proxy_driver_open(const struct proxy_driver_options *options,
                                   struct proxy_driver **ret_driver,
                                   struct kvs_error *error);

/* The mode that works, which may be another one than was asked for. */
const char *proxy_driver_mode(const struct proxy_driver *d);

/* Since when a change has waited to be written, in loop_now_ms; 0: none does. */
uint64_t proxy_driver_waiting_since(const struct proxy_driver *d);

/* False if the node is about to go: balancers should send nothing new to it. */
bool proxy_driver_is_eligible(const struct proxy_driver *d);

/* Appends its figures for Prometheus, under upstream's names. */
void proxy_driver_metrics(const struct proxy_driver *d, struct buf *to);

/* `cb` runs once, later, when nothing is being written any more and all is freed. */
void proxy_driver_close(struct proxy_driver *d, void (*cb)(void *ctx), void *ctx);

/* Takes the rules of all modes back, as --cleanup does. Blocking. */
void proxy_driver_clean(void);

#endif
