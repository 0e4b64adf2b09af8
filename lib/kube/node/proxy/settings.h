/* What an administrator may choose, for all modes. */
#ifndef KUBE_PROXY_SETTINGS_H
#define KUBE_PROXY_SETTINGS_H

#include <stdbool.h>
#include <stdint.h>

#include "kube/object/text/ip.h"

enum { PROXY_RANGES_MAX = 16, PROXY_INTERFACE_MAX = 16, PROXY_SCHEDULER_MAX = 16 };

/* One for each family (0: IPv4). */
struct proxy_ranges {
    struct kube_ip_range of[2];
    bool has[2];
};

/* What the kernel is to remember of connections, beyond its own choice. 0: that stays. */
struct proxy_conntrack {
    uint32_t max_per_core;
    uint32_t min; /* of all cores together, if there is a number for each */
    uint32_t tcp_established_ms;
    uint32_t tcp_close_wait_ms;
    uint32_t udp_ms;
    uint32_t udp_stream_ms;
    bool tcp_be_liberal;
};

/* Of the mode ipvs. */
struct proxy_ipvs_settings {
    char scheduler[PROXY_SCHEDULER_MAX]; /* "rr", "lc"... */
    bool strict_arp;                     /* only the interface that has an address tells of it */
    struct kube_ip_range excluded[PROXY_RANGES_MAX]; /* whose virtual servers are somebody else's */
    size_t n_excluded;
    uint32_t tcp_ms; /* how long silent connections are kept; 0: as the kernel has it */
    uint32_t tcp_fin_ms;
    uint32_t udp_ms;
};

struct proxy_settings {
    /* Of pods. Who comes to a service from elsewhere is masqueraded. */
    struct proxy_ranges pods;
    /* Pods are known by where they come from instead: "cni0", or "veth*". Empty: by range. */
    char pod_interface[PROXY_INTERFACE_MAX + 1];
    bool masquerade_all;
    uint32_t masquerade_mark; /* one bit: packets whose source is to be masqueraded */
    struct kube_ip_range node_ports[PROXY_RANGES_MAX]; /* addresses that answer at node ports */
    size_t n_node_ports;                               /* 0: all of the node's */
    bool no_localhost_node_ports;                      /* mode iptables: none at 127.0.0.0/8 */
    bool counts_localhost; /* ... or their use is counted; the driver sets it, if the kernel can */
    /* Mode userspace: which ports it may take for itself (0: the kernel chooses), and when a silent
     * UDP client is forgotten. */
    uint16_t first_port;
    uint16_t last_port;
    uint32_t udp_idle_ms;
    struct proxy_ipvs_settings ipvs;
};

#endif
