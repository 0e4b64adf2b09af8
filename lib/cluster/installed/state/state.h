/* What a member of an installed cluster knows about itself and the cluster. Everything else on the
 * machine (certificates, configuration files, command lines) is derived from this. Texts are never
 * NULL; see record.h. Scratch memory. */
#ifndef KEELSON_HOST_STATE_H
#define KEELSON_HOST_STATE_H

#include "cluster/installed/state/cluster_state.h"

/* Not in HOST_RUN, which `reset` removes while it holds the lock. */
#define HOST_LOCK "/run/keelson.lock"
/* Set for a child process whose parent holds the machine's lock. */
#define HOST_LOCK_HELD "KEELSON_LOCK_HELD"

struct host {
    const char *id;
    const char *name;    /* of the node */
    bool is_server;      /* it runs the control plane */
    const char *pending; /* the command that has yet to succeed, such as "join" */

    /* Addresses. */
    const char *address; /* of the cluster's primary family */
    const char *interface;
    const char *second_address; /* of the other family in a dual-stack cluster */
    const char *second_interface;
    bool has_fixed_address;           /* the user chose it */
    bool has_kept_interface;          /* release 0.3.0 moved nodes between interfaces */
    yyjson_mut_val *former_addresses; /* see procedures/relocation.h */
    const char *contact; /* "HOST:PORT" that was given to `join`, until the first sync */
    struct {
        const char *choice;    /* the setting behindNAT: "true", "false" or "auto" */
        bool is_behind;        /* what `join` has made of it */
        const char *addresses; /* the node's in the tunnel, with commas between them */
        bool has_tunnel;       /* the tunnel runs here */
    } nat;

    /* Whether this machine is the member; see machine/standing.h. */
    yyjson_mut_val *hardware; /* may be NULL */
    const char *barred;
    long long adoptions;
    const char *node_tag; /* for the node's certificates, if a removed machine had its name */

    /* Flags. */
    yyjson_mut_val *components; /* for this machine, on top of the cluster's */
    yyjson_mut_val *proven;     /* the cluster's, when this machine was last healthy; may be NULL */
    const char *rejected;       /* a hash of newer ones that failed here; `proven` is then used */

    /* Other settings of this machine. */
    const char *http_proxy; /* these two may hold passwords */
    const char *https_proxy;
    const char *no_proxy;
    const char *proxy_environment; /* a hash of the last command's variables */
    const char *runtime_endpoint;  /* "": our containerd */
    yyjson_mut_val *runtime_handlers;
    const char *default_runtime;
    const char *shim; /* "keelson", "containerd", or "" for ours where it can be used */
    bool opens_firewall;
    yyjson_mut_val *firewall_rules; /* that Keelson has added */
    const char *data_dir;           /* where the links of machine/data_dir.h lead */
    yyjson_mut_val *found;          /* paths that existed before; `reset` leaves them */

    /* The store. */
    const char *peer_address; /* under which it knows this member; "": it is none yet */
    struct {
        const char *members;
        const char *state;
    } initial_store;    /* its flags for its first start */
    bool borrows_store; /* a joining server uses the others' stores until its own one votes */

    /* Procedures. */
    struct {
        const char *server;
        const char *worker;
    } invitation;         /* the tokens that `init` has printed */
    const char *previous; /* the programs to return to, during an upgrade */
    struct {
        const char *request; /* the ID of the last upgrade_request for this machine */
        const char *problem; /* why the last upgrade has failed */
    } last_upgrade;
    struct {
        const char *backup; /* of the state before it */
        bool has_store;     /* the new store is complete */
    } recovery;

    yyjson_mut_val *stored;       /* HOST_MACHINE as it was read, for the keys of other releases */
    struct cluster_state cluster; /* HOST_CLUSTER */
};

/* The state of a machine that knows nothing yet. */
struct host host_blank(void);
/* False if this machine is not a member. `h` is valid even then, with as much as could be read. */
bool host_load(struct host *h);
/* The same, but it prints nothing. */
bool host_peek(struct host *h);
bool host_save(const struct host *h);
/* As in HOST_MACHINE, and so without the cluster's state. */
yyjson_mut_val *host_to_json(const struct host *h);
/* Takes the lock that serializes commands and syncs on this machine, until the process ends.
 * Requires root. */
bool host_lock(void);
/* The same. Closing `*ret_fd` releases it earlier; that is -1 if a parent process holds the lock.
 */
bool host_lock_until_closed(int *ret_fd);

bool host_has_cluster(const struct host *h);
bool host_is_pending(const struct host *h);
/* Whether a member of the store belongs on this machine. */
bool host_runs_store(const struct host *h);
/* The node's first InternalIP, which is in the tunnel for a worker behind NAT. */
const char *host_node_address(const struct host *h);
/* The cluster's flags, or those that last worked here, and on top of them the machine's. */
yyjson_mut_val *host_flags(const struct host *h);
/* The path of one of the running version's programs or of its container runtime. */
const char *host_program(const char *name);

#endif
