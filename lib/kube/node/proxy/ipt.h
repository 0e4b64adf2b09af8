/* Shared by the modes that write iptables: chains with fixed names, single rules in them, and the
 * input for iptables-restore.
 *
 *     ports --ipt_at, per-port chains--> pieces --changes--> ipt_script --> "*nat ... COMMIT"
 *
 * Internal to the modes and their cleanup code. Pure; any thread. */
#ifndef KUBE_PROXY_IPT_H
#define KUBE_PROXY_IPT_H

#include "kube/node/proxy/chain_name.h"
#include "kube/node/proxy/mode.h"

enum {
    IPT_TEXT_MAX = 512,
    IPT_ENDPOINT_MAX = KUBE_IP_TEXT_MAX + 8,
    IPT_MATCH_MAX = KUBE_IP_TEXT_MAX + 4,
    IPT_SET_MAX = 32 /* the kernel's limit, with a NUL */
};

/* The nfacct counter has upstream's name. The rule only counts. */
#define IPT_LOCALHOST_COUNTER "localhost_nps_accepted_pkts"
#define IPT_COUNT_LOCALHOST   "-d 127.0.0.0/8 -m nfacct --nfacct-name " IPT_LOCALHOST_COUNTER

/* Flags for the modes that use a chain. */
enum ipt_mode { IPT_IPTABLES = 1, IPT_USERSPACE = 2, IPT_IPVS = 4 };

/* Kinds of iptables pieces. Modes number their own kinds from IPT_KIND_COUNT. */
enum ipt_kind {
    IPT_CHAIN, /* in the nat table; the text is its rules without "-A NAME" */
    /* Single rules; the name is the whole text. */
    IPT_NAT_SERVICES,
    IPT_NAT_NODEPORTS,
    IPT_FILTER_SERVICES,
    IPT_FILTER_EXTERNAL,
    IPT_FILTER_FIREWALL,
    IPT_FILTER_NODEPORTS,
    IPT_PORTALS_CONTAINER,
    IPT_PORTALS_HOST,
    IPT_NODEPORT_CONTAINER,
    IPT_NODEPORT_HOST,
    IPT_PROXY_PORTS,
    IPT_KIND_COUNT,
};

/* --- one port --------------------------------------------------------------------------------- */

/* A port while its pieces are made. */
struct ipt_port {
    const struct proxy_port *port;
    const struct proxy_settings *settings;
    struct proxy_draft *to;
    const char *protocol;
    uint16_t node_port;      /* the one whose rules are being written */
    char name[IPT_TEXT_MAX]; /* "namespace/name:port" */
    char cluster_ip[KUBE_IP_TEXT_MAX];
    char hash[CHAIN_HASH_MAX + 1]; /* suffix of KUBE-SVC- and similar chains; empty without them */
};

struct ipt_port ipt_port_make(const struct proxy_port *port,
                              const struct proxy_settings *settings,
                              struct proxy_draft *to);

/* "10.1.2.3:80", "[fd00::1]:80" */
void ipt_endpoint(const struct proxy_target *t, char ret_text[IPT_ENDPOINT_MAX]);

/* The match for packets from pods: "-s 10.244.0.0/16". NULL if it is unknown. */
const char *ipt_pods(const struct proxy_settings *s, bool is_six, char ret_text[IPT_MATCH_MAX]);

/* Adds a rule for an address, or (NULL) for the node port. `comment` is appended to the name. */
void ipt_at(struct ipt_port *p,
            enum ipt_kind kind,
            const char *comment,
            const char *ip,
            const char *target);

/* Adds the rule for a port without endpoints: REJECT, or DROP if other nodes have some. */
void ipt_at_nobody(struct ipt_port *p, enum ipt_kind kind, const char *ip);

/* Adds rules that drop packets to load balancer addresses that no source range admitted. */
void ipt_at_balancers(struct ipt_port *p, const char *comment);

/* Accepts traffic to the health check node port. */
void ipt_health(struct ipt_port *p);

/* --- scripts ---------------------------------------------------------------------------------- */

/* As struct proxy_mode's script, for the kinds above. */
void ipt_script(unsigned mode,
                const struct proxy_change *changes,
                size_t n,
                bool is_six,
                const struct proxy_settings *settings,
                const struct proxy_found *found,
                struct buf *to);

/* The name of an ipset: "KUBE-CLUSTER-IP", "KUBE-6-CLUSTER-IP". IPv6 names may be truncated. */
void ipt_set_name(bool is_six, const char *name, char ret_name[IPT_SET_MAX]);
/* True if the mode ipvs has a set of that name. */
bool ipt_is_set(const char *name);

/* True if one of the modes has a chain of that name in the table, including service chains. */
bool ipt_has_chain(unsigned modes, const char *table, struct kvs_view chain);
/* True for chains that only services have, also those of older proxies. */
bool ipt_is_of_service(struct kvs_view chain);

#endif
