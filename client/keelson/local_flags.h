/* The flags that all commands of local clusters accept, and the cluster that they select. */
#ifndef KEELSON_LOCAL_FLAGS_H
#define KEELSON_LOCAL_FLAGS_H

#include "cluster/local/cluster.h"
#include "subcommand.h"

struct local_given {
    struct cluster_options options;
    const char *port; /* numbers as they were typed; NULL: not given */
    const char *store_port;
    const char *store_nodes;
    const char *machines;
    const char *hollow;
    const char *emulated_version;
    const char *tag;
    const char *lines;
    unsigned last; /* `lines` as a number */
    bool foreground;
    bool follow;
    bool raw;
    bool merge;
};

extern struct local_given local_given;

/* clang-format off */
#define FLAG_DIR                                                                                   \
    {NULL, "dir", FLAG_STRING, &local_given.options.dir, "DIR",                                    \
     "the cluster's directory (default $KEELSON_HOME, or ~/.keelson)"}
#define FLAG_CLUSTER                                                                               \
    {NULL, "cluster", FLAG_STRING, &local_given.options.cluster, "NAME",                           \
     "the cluster of this name, instead of --dir; see keelson list"}

/* Each command accepts all of these, as in earlier releases, and shows those that it uses. Its own
 * flags follow them in its table. */
#define LOCAL_FLAGS                                                                                \
    FLAG_DIR,                                                                                      \
    {NULL, "nodes", FLAG_STRING, &local_given.store_nodes, "N",                                    \
     "number of store nodes: 1 (default) runs the store inside the API server, 3 or 5 run a "      \
     "store cluster"},                                                                             \
    {NULL, "machines", FLAG_STRING, &local_given.machines, "N",                                    \
     "number of nodes that run containers, including the control plane node (default 1, or 0 "     \
     "if this machine cannot run containers)"},                                                    \
    {NULL, "hollow", FLAG_STRING, &local_given.hollow, "N",                                        \
     "number of nodes that simulate pods (default 0; start adds 3 if no node runs "                \
     "containers)"},                                                                               \
    {NULL, "name", FLAG_STRING, &local_given.options.name, "NAME",                                 \
     "name of the control plane node (default minikube)"},                                         \
    {NULL, "port", FLAG_STRING, &local_given.port, "PORT",                                         \
     "port of the API server (default 6443, or another one if it is in use)"},                     \
    {NULL, "store-port", FLAG_STRING, &local_given.store_port, "PORT",                             \
     "first port of the store; additional store nodes use the following ports (default 2379, "     \
     "or another one if it is in use)"},                                                           \
    {NULL, "foreground", FLAG_BOOL, &local_given.foreground, "",                                   \
     "stay in the foreground; Ctrl-C stops the cluster"},                                          \
    {NULL, "merge", FLAG_BOOL, &local_given.merge, "",                                             \
     "add the cluster's context to your own kubeconfig"},                                          \
    {NULL, "follow", FLAG_BOOL, &local_given.follow, "", "print new lines as they are written"},   \
    {NULL, "lines", FLAG_STRING, &local_given.lines, "N",                                          \
     "print the last N lines (default all, or 20 with -f)"},                                       \
    {NULL, "raw", FLAG_BOOL, &local_given.raw, "", "print the original, unformatted lines"},       \
    {NULL, "tag", FLAG_STRING, &local_given.tag, "NAME", "name of the image to build"},            \
    {NULL, "extra-config", FLAG_LIST, &local_given.options.extra_config, "COMPONENT.FLAG=VALUE",   \
     "pass a flag to apiserver, controller-manager, scheduler, kubelet, kube-proxy or store (or "  \
     "etcd). Repeatable. Later starts keep it; COMPONENT.FLAG- removes it"},                       \
    {NULL, "ports", FLAG_LIST, &local_given.options.ports, "[ADDRESS:]HOSTPORT:NODEPORT",          \
     "forward a TCP port of this machine, by default on all its addresses, to the control plane "  \
     "node. Repeatable. Later starts keep the list; \"none\" clears it"},                          \
    {NULL, "emulated-version", FLAG_STRING, &local_given.emulated_version, "VERSION",              \
     "release of Kubernetes to behave like, from 1.32 to 1.37 (default 1.36). Later starts keep "  \
     "it; an empty value removes it"},                                                             \
    FLAG_CLUSTER
/* clang-format on */

/* Those up to --extra-config win: --po and --por are short for --port, and --e for that one. */
enum { LOCAL_FLAGS_FIRST = 14 };

extern const struct flag_letter local_letters[];

/* For the descriptor of a command whose table begins with LOCAL_FLAGS. */
#define LOCAL_SHOWING(table, names)                                                                \
    .flags = (table), .n_flags = ARRAY_LEN(table), .n_first = LOCAL_FLAGS_FIRST,                   \
    .letters = local_letters, .shown = (names)

/* Checks the values, and puts the numbers into `local_given`. False after printing what is wrong.
 */
bool local_flags_check(void);

enum { NO_CLUSTER_NEEDED = -1 };

/* The cluster that the flags select; it lives as long as the process. NULL: the command ends with
 * `*ret_status`, which is `without` if there is no cluster. */
struct cluster *local_cluster(int without, int *ret_status);

/* For subcommand.complete: offers the names of the nodes that run containers. */
void local_complete_nodes(const char *const *words, size_t n_words, const char *prefix);

#endif
