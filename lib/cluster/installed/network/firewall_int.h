/* Internals of firewall.h: the kinds of firewall, and their commands. */
#ifndef CLUSTER_INSTALLED_FIREWALL_INT_H
#define CLUSTER_INSTALLED_FIREWALL_INT_H

#include "cluster/installed/network/packet_filter.h"

enum wall_kind { WALL_UFW, WALL_FIREWALLD, WALL_NFTABLES, WALL_IPTABLES };

/* A base chain. A packet must pass each one of its hook and family. */
struct wall {
    struct wall *next;
    enum wall_kind kind;
    const char *family; /* "ip", "ip6" or "inet" */
    const char *table;
    const char *chain;
    bool is_forward;
    bool drops_rest;
    yyjson_mut_val *chains; /* of the table */
    const char *zone;       /* firewalld's option for the node's interface, once it was needed */
};

/* Lines for a shell. */
struct wall_commands {
    const char *add;
    const char *remove; /* NULL: only the user changes such a firewall */
    bool is_temporary;
};

/* `with_six`: also asks ip6tables. */
struct wall *walls_find(bool with_six);
const char *wall_name(const struct wall *w);
bool wall_drops(const struct wall *w, const struct packet *p, enum packet_doubt doubt);
/* The commands allow the packet's source if that is known; else its destination if it is forwarded;
 * else its port on its interface. */
struct wall_commands wall_allow(struct wall *w, const struct packet *p);

#endif
