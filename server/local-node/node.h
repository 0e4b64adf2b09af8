/* A node that runs containers: a process with namespaces of its own, the first in them, which is to
 * its programs what systemd is to a machine's.
 *
 *   keelson start --> keelson run-node --> containerd --> containers
 *                                     `--> kubelet, kube-proxy
 *
 * With it, all of them end, and what they have mounted and set up in the network is gone. It sees
 * the machine's files, but has /run, /var/lib and /var/log of its own, and a few names in /etc and
 * /opt. */
#ifndef KEELSON_NODE_H
#define KEELSON_NODE_H

#include "cluster/local/cluster.h"
#include "cluster/plan/node_paths.h"

struct node {
    const struct cluster *cluster; /* as it was saved when the node started */
    const char *dir;               /* the cluster's */
    const char *name;              /* the node's, also as its host name */
    unsigned number;               /* 1 is the control plane's */
    struct flag_list extra_config; /* extra_config.h */
    struct fabric fabric;
    char address[FABRIC_ADDRESS_MAX];
    char folder[NODE_PATH_MAX]; /* what it keeps, in the cluster's folder */
    char bin[NODE_PATH_MAX];
    char cgroup[NODE_PATH_MAX]; /* of all its pods */
};

/* The command `keelson run-node DIR NAME NUMBER FABRIC PODS [EXTRA-CONFIG...]`; returns its exit
 * status. */
int node_main(int argc, char **argv);

/* node_network.c: an interface to the fabric. All calls: KVS_E_*, in words in `error`. */
KVS_MUST_USE int node_connect(const struct node *n, struct kvs_error *error);

/* node_proxy.c: a part of node_connect. `machine` is the machine's network namespace. */
KVS_MUST_USE int node_use_proxy(const struct node *n, int machine, struct kvs_error *error);

/* node_places.c: the node's private directories. */
KVS_MUST_USE int node_mount(const struct node *n, struct kvs_error *error);
/* Afterwards, every few seconds. It needs scratch memory only when something has changed. */
void node_follow_machine(const struct node *n);

/* node_mirror.c: /etc and /opt; parts of the two above. */
KVS_MUST_USE int node_mirror(const struct node *n, struct kvs_error *error);
KVS_MUST_USE int node_mirror_follow(struct kvs_error *error);

/* node_resolvers.c: /etc/resolv.conf, likewise. The first comes before all mounts. */
void node_resolvers_open(void);
KVS_MUST_USE int node_resolvers_follow(const struct node *n, struct kvs_error *error);

/* node_cgroups.c: control groups as every runtime takes them; a part of node_mount. */
KVS_MUST_USE int node_mount_cgroups(struct kvs_error *error);

/* node_files.c: configuration of its programs. */
KVS_MUST_USE int
node_write_files(const struct node *n, const struct plan *plan, struct kvs_error *error);

/* node_end.c: asks all that is left in the node to end, and waits a moment for it. */
void node_end(void);

#endif
