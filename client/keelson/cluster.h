/* A local cluster: its folder, its ports, and the processes that it consists of. */
#ifndef KEELSON_CLUSTER_H
#define KEELSON_CLUSTER_H

#include <limits.h>
#include <stdbool.h>

#include "base/attr.h"
#include "fabric.h"
#include "supervisor.h"

enum {
    CLUSTER_PATH_MAX = 1024,
    CLUSTER_FOUND_MAX = 4096,
    CLUSTER_NAME_MAX = 254,
    CLUSTER_TEXTS = 256,
    CLUSTER_NODES_MAX = 5,
    CLUSTER_MACHINES_MAX = 9, /* nodes that run containers */
    CLUSTER_API_PORTS = 4,    /* from the API server's on */
};

#define CLUSTER_NOT_GIVEN UINT_MAX
#define CLUSTER_DNS_IMAGE "docker.io/keelson/kube-dns:1"

/* As the command line says. */
struct cluster_options {
    const char *dir;      /* everything is below it; NULL: $KEELSON_HOME, or ~/.keelson */
    const char *name;     /* of the control plane's node; NULL: not given */
    unsigned store_nodes; /* 1: the store is inside the API server; 0: not given */
    unsigned machines;    /* nodes that run containers, it among them; CLUSTER_NOT_GIVEN */
    unsigned hollow;      /* simulated nodes besides it; CLUSTER_NOT_GIVEN */
    unsigned port;        /* of the API server; 0: not given */
    unsigned store_port;  /* of the first store node; peers have the next, others follow; 0 */
};

/* What a cluster knows of itself from its last start; zero if the folder has none. */
struct cluster_saved {
    unsigned store_nodes;
    unsigned port;
    unsigned store_port;
    unsigned machines;
    bool wants_no_machines; /* --machines 0 was given, as opposed to containers being impossible */
    char name[CLUSTER_NAME_MAX];   /* of the control plane's node */
    char found[CLUSTER_FOUND_MAX]; /* what was there before it, by line */
};

struct cluster {
    struct cluster_options options;
    struct cluster_saved saved;
    char dir[CLUSTER_PATH_MAX];
    char bin[CLUSTER_PATH_MAX]; /* where the programs are: beside this one */
    char log_dir[CLUSTER_PATH_MAX];
    char run_dir[CLUSTER_PATH_MAX];
    char pki_dir[CLUSTER_PATH_MAX];
    char manifest_dir[CLUSTER_PATH_MAX]; /* static pods of the control plane's node */
    char addon_dir[CLUSTER_PATH_MAX]; /* objects that the API server creates at its first start */
    char admin_config[CLUSTER_PATH_MAX]; /* the kubeconfig that the API server makes */
    char kubeconfig[CLUSTER_PATH_MAX];   /* the one for people */
    char env[CLUSTER_PATH_MAX];          /* settings for shells, as it was last started */
    struct fabric fabric;                /* if there are machines */
    char missing[256];                   /* what this machine lacks for containers; "": nothing */
    struct part parts[PARTS_MAX];
    size_t n_parts;
    char *texts[CLUSTER_TEXTS]; /* of the parts' arguments */
    size_t n_texts;
};

/* Finds the folder, what is saved there, and the programs; makes nothing. Prints what is wrong and
 * returns false. */
bool cluster_find(struct cluster *c, const struct cluster_options *options);
/* Is there a cluster in the folder? */
static inline bool cluster_exists(const struct cluster *c)
{
    return c->saved.store_nodes != 0;
}

/* How many ports from `store_port` on. */
static inline unsigned cluster_store_ports(const struct cluster *c)
{
    return c->options.store_nodes == 1 ? 1 : 2 * c->options.store_nodes;
}

/* For a cluster that is settled: folders, the store's certificates, and the parts. With machines,
 * the network is there afterwards; cluster_release takes it away. KVS_E_*, in words in `error`. */
KVS_MUST_USE int cluster_prepare(struct cluster *c, struct kvs_error *error);
void cluster_release(const struct cluster *c);

/* machines.c: the parts for nodes that run containers, and what they need to join. KVS_E_*, in
 * words in `error`. */
KVS_MUST_USE int cluster_add_machines(struct cluster *c, struct kvs_error *error);
/* Removes the cgroups that their containers were in. */
void cluster_clean_machines(const struct cluster *c);
/* Deletes all that nodes have kept, containers' files among it. */
KVS_MUST_USE int cluster_remove_machines(const struct cluster *c, struct kvs_error *error);
/* The name of one of them, from 1; the first is the control plane's. */
void cluster_machine(const struct cluster *c, unsigned number, char ret_name[CLUSTER_NAME_MAX]);

/* One more part, and arguments for it as printf would write them. */
struct part *cluster_add(struct cluster *c, const char *name, const char *program, int after);
void cluster_arg(struct cluster *c, struct part *p, const char *format, ...) KVS_PRINTF(3, 4);

/* settle.c: reads what is saved, if there is a cluster. */
void cluster_load(struct cluster *c);
/* settle.c: fills in what the command line has not said. KVS_E_INVALID: a bad name, or ports that
 * others have. */
KVS_MUST_USE int cluster_settle(struct cluster *c, struct kvs_error *error);
/* settle.c: remembers it for the next start. KVS_E_IO, in words in `error`. */
KVS_MUST_USE int cluster_save(const struct cluster *c, struct kvs_error *error);

/* made.c: remembers what is in the folder before the cluster is. KVS_E_INVALID if something is in
 * the way, in words in `error`; then nothing has been touched. */
KVS_MUST_USE int cluster_claim(struct cluster *c, struct kvs_error *error);
/* made.c: the same for a cluster that was made without remembering: certificates that are older
 * than it. */
void cluster_find_older(const struct cluster *c, char ret_found[CLUSTER_FOUND_MAX]);
/* made.c: deletes what the cluster has made, and folders that are empty then. KVS_E_IO, likewise.
 */
KVS_MUST_USE int cluster_remove(const struct cluster *c, struct kvs_error *error);

/* manifests.c: the parts as static pods, as they are started now. KVS_E_IO, in words in `error`. */
KVS_MUST_USE int cluster_write_manifests(const struct cluster *c, struct kvs_error *error);

/* addons.c: the objects for addon_dir. Likewise. */
KVS_MUST_USE int cluster_write_addons(const struct cluster *c, struct kvs_error *error);

/* The supervisor's pid; 0: the cluster does not run. It holds a lock for as long as it lives. */
pid_t cluster_pid(const struct cluster *c);
/* Becomes the one who runs it. False if somebody else does. */
bool cluster_lock(const struct cluster *c);

#endif
