/* A local cluster: its folder, its ports, and the processes that it consists of. */
#ifndef KEELSON_CLUSTER_H
#define KEELSON_CLUSTER_H

#include <limits.h>
#include <stdbool.h>

#include "base/attr.h"
#include "cluster/local/fabric.h"
#include "cluster/script/supervisor.h"
#include "cluster/plan/plan.h"
#include "flags/flags.h"

enum {
    CLUSTER_DIR_MAX = 200,
    CLUSTER_PATH_MAX = 1024,
    CLUSTER_FOUND_MAX = 4096,
    CLUSTER_NAME_MAX = 254,
    NODE_PATH_MAX = 512,
    CLUSTER_NODES_MAX = 5,
    CLUSTER_MACHINES_MAX = 9, /* nodes that run containers */
    CLUSTER_API_PORTS = 4,    /* from the API server's on */
};

#define CLUSTER_NOT_GIVEN UINT_MAX

/* A socket's path has about a hundred bytes. The supervisor and its parts run in the cluster's
 * directory, so this path leads them to `run_dir`. */
#define CLUSTER_SOCKETS "/proc/self/cwd/run"

/* As the command line says. */
struct cluster_options {
    const char *dir;      /* everything is below it; NULL: $KEELSON_HOME, or ~/.keelson */
    const char *cluster;  /* its name, in place of `dir`; NULL: not given */
    const char *name;     /* of the control plane's node; NULL: not given */
    unsigned store_nodes; /* 1: the store is inside the API server; 0: not given */
    unsigned machines;    /* nodes that run containers, it among them; CLUSTER_NOT_GIVEN */
    unsigned hollow;      /* simulated nodes besides it; CLUSTER_NOT_GIVEN */
    unsigned port;        /* of the API server; 0: not given */
    unsigned store_port;  /* of the first store node; peers have the next, others follow; 0 */
    struct flag_list extra_config; /* extra_config.h */
    bool replaces_flags;           /* those that are saved no longer count */
    struct flag_list ports;        /* ports.h */
    bool is_throwaway;             /* throwaway.h */
    struct flag_list registries;   /* loopback.h */
    yyjson_mut_val *config;        /* changes to cluster_saved.config; may be NULL */
};

/* What a cluster knows of itself from its last start; zero if the folder has none. */
struct cluster_saved {
    unsigned store_nodes;
    unsigned port;
    unsigned store_port;
    unsigned machines;
    unsigned machine_set;    /* a bit for the number of each; `node delete` leaves gaps */
    struct fabric fabric;    /* zero if it never had machines */
    bool has_network_line;   /* false if an earlier release has started it last */
    bool can_pause;          /* likewise (pause.h) */
    bool is_unfinished_copy; /* saved.h */
    struct flag_list extra_config;
    struct flag_list ports;
    bool wants_no_machines; /* --machines 0 was given, as opposed to containers being impossible */
    bool has_hollow;        /* --hollow was given, and is not the default */
    unsigned hollow;
    /* Checked settings, under the keys of the configuration file: addons, registries, tlsSANs,
     * podCIDR, serviceCIDR, clusterDomain, shim and bindAddress. Any may be absent; NULL: all are.
     * port_choice.c has two more. */
    yyjson_mut_val *config;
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
    int fabric_claim;                    /* claim.h; -1: this process has not opened the fabric */
    unsigned cgroup_id;                  /* cgroups.h; likewise 0 */
    int record;                          /* roster.h; -1: this process does not hold it */
    char missing[256];                   /* what this machine lacks for containers; "": nothing */
    bool is_rootless;                    /* this process runs inside of rootlesskit */
    struct part parts[PARTS_MAX];
    size_t n_parts;
    struct flag_list extra_config; /* of this start: saved ones and given ones */
    struct flag_list ports;        /* likewise */
};

/* Finds the folder, what is saved there, and the programs; makes nothing. Prints what is wrong and
 * returns false. */
bool cluster_find(struct cluster *c, const struct cluster_options *options);
/* Is there a cluster in the folder? */
static inline bool cluster_exists(const struct cluster *c)
{
    return c->saved.store_nodes != 0;
}

/* The settings that every plan of the cluster has, also those of its nodes. */
struct plan_settings cluster_common_settings(const struct cluster *c);
/* The settings for the plan of its control plane, without a key for Secrets. */
struct plan_settings cluster_plan_settings(const struct cluster *c);

/* Does the store run inside the API server? With flags of its own, it is a separate process. */
bool cluster_embeds_store(const struct cluster *c);

/* How many ports from `store_port` on. */
static inline unsigned cluster_store_ports(const struct cluster *c)
{
    return c->options.store_nodes == 1 ? 1 : 2 * c->options.store_nodes;
}

/* For a cluster that is settled: folders, the store's certificates, and the parts. With machines,
 * the network is there afterwards; cluster_release takes it away. KVS_E_*, in words in `error`. */
KVS_MUST_USE int cluster_prepare(struct cluster *c, struct kvs_error *error);
void cluster_release(const struct cluster *c);
/* Creates its directory, and those above it. KVS_E_IO, likewise. */
KVS_MUST_USE int cluster_make_dir(const struct cluster *c, struct kvs_error *error);

/* machines.c: the parts for nodes that run containers, and what they need to join. KVS_E_*, in
 * words in `error`. */
KVS_MUST_USE int cluster_add_machines(struct cluster *c, struct kvs_error *error);
/* Creates the certificates that are missing, for all in `saved.machine_set`. Errors likewise. */
KVS_MUST_USE int cluster_identify_machines(const struct cluster *c, struct kvs_error *error);
/* Turns their parts on and off according to `saved.machine_set`. */
void cluster_switch_machines(struct cluster *c);
/* Deletes the files of one that has stopped. KVS_E_IO, likewise. */
KVS_MUST_USE int
cluster_remove_machine(const struct cluster *c, unsigned number, struct kvs_error *error);
/* Deletes all that nodes have kept, containers' files among it. */
KVS_MUST_USE int cluster_remove_machines(const struct cluster *c, struct kvs_error *error);
/* The name of one of them, from 1; the first is the control plane's. */
void cluster_machine(const struct cluster *c, unsigned number, char ret_name[CLUSTER_NAME_MAX]);
/* Advances `*number` to the next of them, or from 0 to the first. False after the last. */
bool cluster_next_machine(const struct cluster *c, unsigned *number);

/* addons.c: fills in what add-ons depend on. */
void cluster_addon_settings(const struct cluster *c, struct plan_settings *s);
/* addons.c: has any start set `addons` or `registries`? */
bool cluster_changes_addons(const struct cluster *c);
/* addons.c: the part that applies them once the part at `apiserver` is ready, if it has work. */
void cluster_add_addons(struct cluster *c, int apiserver);

/* The folder of a node in that of its cluster. */
void node_folder(const char *dir, const char *name, char ret_folder[NODE_PATH_MAX]);

/* One more part, and arguments for it as printf would write them. */
struct part *cluster_add(struct cluster *c, const char *name, const char *program, int after);
void cluster_arg(struct part *p, const char *format, ...) KVS_PRINTF(2, 3);
void cluster_planned_args(struct part *p, const struct plan_process *process);

/* Writes {NAME: TEXT}, each to `prefix` followed by its name. KVS_E_IO, in words in `error`. */
KVS_MUST_USE int
cluster_write_files(const char *prefix, yyjson_mut_val *files, struct kvs_error *error);

/* settings.c: reads `saved`, if there is a cluster. */
void cluster_load(struct cluster *c);
/* settings.c: the text of the file, and the way back. False, silently, if it is no such text. */
const char *cluster_settings_text(const struct cluster *c);
bool cluster_settings_parse(const char *text, struct cluster_saved *ret_saved);
/* settle.c: fills in what the command line has not said. KVS_E_INVALID: a bad name, or ports that
 * others have. */
KVS_MUST_USE int cluster_settle(struct cluster *c, struct kvs_error *error);
/* settle.c: the shim for nodes with these programs and settings; NULL: containerd's own. */
const char *cluster_shim(const char *bin, yyjson_mut_val *config);
/* settle.c: a copy of `saved.config`, with the changes of the options. */
yyjson_mut_val *cluster_changed_config(const struct cluster *c);
/* settle.c: the number of simulated nodes without --hollow. */
unsigned cluster_usual_hollow(unsigned machines);
/* settings.c: writes `saved`. KVS_E_IO, in words in `error`. */
KVS_MUST_USE int cluster_save(const struct cluster *c, struct kvs_error *error);

/* made.c: remembers what is in the folder before the cluster is. KVS_E_INVALID if something is in
 * the way, in words in `error`; then nothing has been touched. */
KVS_MUST_USE int cluster_claim(struct cluster *c, struct kvs_error *error);
/* made.c: the same for a cluster that was made without remembering: certificates that are older
 * than it. */
void cluster_find_older(const struct cluster *c, char ret_found[CLUSTER_FOUND_MAX]);
/* made.c: whether a cluster makes a file of this path in its folder, outside its nodes. */
bool cluster_makes(const char *path);
/* made.c: deletes one file, by its path in the folder, unless it was there before the cluster. */
void cluster_remove_file(const struct cluster *c, const char *path);
/* made.c: deletes what the cluster has made, and folders that are empty then. KVS_E_IO, likewise.
 */
KVS_MUST_USE int cluster_remove(const struct cluster *c, struct kvs_error *error);

/* The supervisor's pid; 0: the cluster does not run. It holds a lock for as long as it lives. */
pid_t cluster_pid(const struct cluster *c);
pid_t cluster_pid_in(const char *dir);
/* The pid of a part whose supervisor keeps its state in `folder`; 0: it does not run. `ret_ready`
 * may be NULL. */
pid_t cluster_part_pid(const struct cluster *c,
                       const char *folder,
                       const char *part,
                       bool *ret_ready);
/* The same for the first process of a node that runs containers. */
pid_t cluster_machine_pid(const struct cluster *c, unsigned number, bool *ret_ready);
/* Becomes the one who runs it, and returns the lock's descriptor. -1 if somebody else does. That
 * process must not ask for the pid, which would release the lock. */
int cluster_lock(const struct cluster *c);
/* When the lock was last taken, in seconds since 1970. 0 if the clock has been set back since. */
int64_t cluster_started_s(const struct cluster *c);
/* Whether the directory with this lock has been deleted or moved. Uses no scratch memory. */
bool cluster_is_gone(const struct cluster *c, int lock);

#endif
