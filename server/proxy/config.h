/* The file of --config: a KubeProxyConfiguration, as far as it applies here. */
#ifndef PROXY_CONFIG_H
#define PROXY_CONFIG_H

#include <stdbool.h>
#include <stdint.h>

#include "kube/node/proxy/settings.h"
#include "shared/config_file.h"

/* What was there before stays where the file says nothing, or 0 or an empty text, which ask for the
 * default. */
struct proxy_config {
    char kubeconfig[CONFIG_TEXT_MAX];
    char node[CONFIG_TEXT_MAX];
    char mode[CONFIG_TEXT_MAX];
    char pods[CONFIG_TEXT_MAX];       /* ranges, with commas */
    char node_ports[CONFIG_TEXT_MAX]; /* likewise */
    char detect[CONFIG_TEXT_MAX];     /* how pods are known: "ClusterCIDR"... */
    char bridge[CONFIG_TEXT_MAX];     /* ... and by which interface */
    char prefix[CONFIG_TEXT_MAX];
    char port_range[CONFIG_TEXT_MAX]; /* "20000-29999" */
    char health_address[CONFIG_TEXT_MAX];
    char metrics_address[CONFIG_TEXT_MAX];
    bool must_bind;
    bool localhost_node_ports;
    int64_t oom_score;
    bool masquerade_all;
    unsigned masquerade_bit;
    uint32_t sync_ms;
    uint32_t min_sync_ms;
    uint32_t udp_idle_ms; /* of clients in the mode userspace */
    uint32_t ipvs_sync_ms;
    uint32_t ipvs_min_sync_ms;
    struct proxy_ipvs_settings ipvs; /* without its texts: */
    char scheduler[CONFIG_TEXT_MAX];
    char excluded[CONFIG_TEXT_MAX]; /* ranges, with commas */
    struct proxy_conntrack conntrack;
};

/* KVS_E_INVALID, in words in `error`: it cannot be read, has a field that there is not or a value
 * of another type, or asks for what is not there. */
KVS_MUST_USE int
proxy_config_read(const char *path, struct proxy_config *config, struct kvs_error *error);

#endif
