/* The proxy's process: watches and writes rules until a signal stops it. At most one per process,
 * because it handles signals. */
#ifndef KUBE_PROXY_PROCESS_H
#define KUBE_PROXY_PROCESS_H

#include "base/log.h"
#include "kube/node/proxy/settings.h"
#include "kvstore/err.h"

struct proxy_process_options {
    const char *kubeconfig;
    const char *server; /* overrides the kubeconfig's URL; may be NULL */
    const char *node;   /* NULL or empty: this machine's name */
    const char *mode;   /* as struct proxy_driver_options; likewise the next ones */
    const struct proxy_settings *settings;
    bool has_pods_of_node;
    struct proxy_conntrack conntrack;
    const char *cni_folder;
    uint32_t sync_ms;
    uint32_t min_sync_ms;
    const char *health_address;   /* "0.0.0.0:10256"; empty: none */
    const char *metrics_address;  /* "127.0.0.1:10249"; likewise */
    bool must_bind;               /* exit if one of them is in use */
    const char *const *flags;     /* as in struct kube_zpages */
    const char *disabled_metrics; /* comma-separated; NULL: none */
    int ports_socket;             /* to the child of rpc/front.h; borrowed */
    enum log_level log_level;
    enum log_format log_format;
    void (*ready)(void); /* services are reachable; may be NULL */
};

/* Blocks until SIGTERM, SIGINT, or an error, which `error` describes. */
KVS_MUST_USE int proxy_process_run(const struct proxy_process_options *options,
                                   struct kvs_error *error);

/* Validates the addresses and the kubeconfig as proxy_process_run does, without any effect. */
KVS_MUST_USE int proxy_process_check(const struct proxy_process_options *options,
                                     struct kvs_error *error);

#endif
