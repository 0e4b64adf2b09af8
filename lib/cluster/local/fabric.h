/* The network that connects nodes with this machine: a bridge with an address of its own, to which
 * each node's interface is attached.
 *
 *   this machine                  node 1              node 2
 *   keelson0 192.168.49.1 ------- 192.168.49.2 ------ 192.168.49.3
 *                                 pods 10.244.0.0/24  pods 10.244.1.0/24
 *
 * Each running cluster has another number, and with it other addresses. Its pod range stays that of
 * its first number, since nodes keep their share of it. What this changes on the machine (the
 * bridge, routes to pods and services, rules for iptables) goes when the cluster stops; but
 * forwarding stays on, since others may have come to rely on it. */
#ifndef KEELSON_FABRIC_H
#define KEELSON_FABRIC_H

#include "cluster/script/scratch.h"
#include "kvstore/err.h"

enum {
    FABRIC_ADDRESS_MAX = 20,
    FABRIC_NAME_MAX = 16,
    FABRIC_NUMBERS = 100,
    FABRIC_POD_NUMBERS = 10
};

/* Where the nodes of all clusters are, and their pods unless podCIDR is given. */
#define FABRIC_NODE_RANGES "192.168.0.0/16"
#define FABRIC_POD_RANGES  "10.244.0.0/14,10.248.0.0/14,10.252.0.0/15"

struct fabric {
    unsigned number;
    unsigned pod_number;
    char bridge[FABRIC_NAME_MAX];
    char host[FABRIC_ADDRESS_MAX]; /* this machine's address */
    char pods[FABRIC_ADDRESS_MAX]; /* range of all pods */
};

/* Fills in the names and addresses that belong to the numbers. */
void fabric_name(struct fabric *f, unsigned number, unsigned pod_number);
/* Applies podCIDR. `config`, here and below, is that of cluster_saved. */
void fabric_configure(struct fabric *f, yyjson_mut_val *config);
/* The range of the services. */
const char *fabric_services(yyjson_mut_val *config);
/* The address of a node; the first is 1. */
void fabric_node(const struct fabric *f, unsigned node, char ret_address[FABRIC_ADDRESS_MAX]);

/* The name of this machine's end of a node's cable. */
const char *fabric_cable(const struct fabric *f, unsigned node);

/* The MAC address of a node, or with 0 of the bridge. They are fixed, so that ARP caches stay right
 * when nodes come and go. */
void fabric_mac(const struct fabric *f, unsigned node, char ret_mac[FABRIC_ADDRESS_MAX]);

/* Takes the first free number. If `f` is named already, it keeps its pod range and prefers the
 * number of that. `owner` is the cluster's directory. The network counts as abandoned once
 * `*ret_claim` (claim.h) is closed; that is set also if only a part could be made.
 * KVS_E_UNAVAILABLE, in words in `error`. */
KVS_MUST_USE int fabric_open(struct fabric *f,
                             const char *owner,
                             yyjson_mut_val *config,
                             int *ret_claim,
                             struct kvs_error *error);
/* Removes a network whose claim this process holds. Prints errors. */
bool fabric_close(const struct fabric *f);

/* Removes the networks that killed clusters have left, and appends the names of their bridges to
 * `removed`, which may be NULL. `stopped` (may be NULL) is a directory whose cluster is known not
 * to run. Prints errors. */
bool fabric_sweep(const char *stopped, yyjson_mut_val *removed);

#endif
