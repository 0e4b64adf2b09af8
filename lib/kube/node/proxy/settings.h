/* The administrator's settings, for all modes. */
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

/* Conntrack limits and timeouts. 0: keep the kernel's value. */
struct proxy_conntrack {
    uint32_t max_per_core;
    uint32_t min; /* lower bound of the total, if max_per_core is set */
    uint32_t tcp_established_ms;
    uint32_t tcp_close_wait_ms;
    uint32_t udp_ms;
    uint32_t udp_stream_ms;
    bool tcp_be_liberal;
};

/* Of the mode ipvs. */
struct proxy_ipvs_settings {
    char scheduler[PROXY_SCHEDULER_MAX]; /* "rr", "lc"... */
    bool strict_arp;                     /* answer ARP only on the interface that has the address */
    struct kube_ip_range excluded[PROXY_RANGES_MAX]; /* virtual servers here are left alone */
    size_t n_excluded;
    uint32_t tcp_ms; /* idle timeouts; 0: the kernel's */
    uint32_t tcp_fin_ms;
    uint32_t udp_ms;
};

/* How pods reach the pods of other nodes. */
enum pod_network_mode {
    POD_NETWORK_ROUTES,
    POD_NETWORK_VXLAN,
    POD_NETWORK_WIREGUARD,
    POD_NETWORK_AUTO, /* routes within a subnet, else VXLAN */
};

struct proxy_network_settings {
    enum pod_network_mode mode;
    const char *plugin_folder; /* of the runtime's CNI plugins; NULL: the usual places */
    const char *key_folder;    /* of the WireGuard key */
    bool shares_mtu;           /* all pods, also running ones, follow the nodes' smallest MTU */
    unsigned mtu_max;          /* of the network between the nodes; 0: no limit */
    struct kube_ip_range services[PROXY_RANGES_MAX]; /* get routes if there is no default route */
    size_t n_services;
};

struct proxy_settings {
    /* The pod CIDRs. Traffic to a service from other sources is masqueraded. */
    struct proxy_ranges pods;
    /* Identifies pods by their interface instead: "cni0", or "veth*". Empty: by CIDR. */
    char pod_interface[PROXY_INTERFACE_MAX + 1];
    bool no_services; /* another program implements them */
    bool no_policies; /* likewise */
    bool masquerade_all;
    uint32_t masquerade_mark; /* one bit: packets whose source is to be masqueraded */
    struct kube_ip_range node_ports[PROXY_RANGES_MAX]; /* addresses that serve node ports */
    size_t n_node_ports;                               /* 0: all of the node's */
    bool no_localhost_node_ports;                      /* mode iptables: none at 127.0.0.0/8 */
    bool has_host_ports;   /* services at the nodes' addresses are served at all of a node's */
    bool counts_localhost; /* ... or count their use; set by the driver if supported */
    /* Userspace mode: the range of local ports (0: the kernel chooses), and the idle timeout of UDP
     * clients. */
    uint16_t first_port;
    uint16_t last_port;
    uint32_t udp_idle_ms;
    struct proxy_ipvs_settings ipvs;
    struct proxy_network_settings network;
};

/* Whether the mode nftables serves node ports at 127.0.0.0/8, which Kubernetes' does not. */
static inline bool proxy_nftables_has_loopback(const struct proxy_settings *s)
{
    return s->has_host_ports && !s->no_localhost_node_ports && s->n_node_ports == 0;
}

#endif
