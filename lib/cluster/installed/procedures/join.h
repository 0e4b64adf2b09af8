/* `keelson join`: adds this machine to a cluster, or reconnects a member.
 *
 * A server first runs all its components on the stores of the others. Only when they are healthy
 * does it add a member to the store, and only when that has caught up does it vote. So a machine
 * that fails to join can be thrown away. */
#ifndef CLUSTER_INSTALLED_JOIN_H
#define CLUSTER_INSTALLED_JOIN_H

#include "cluster/installed/procedures/settings.h"
#include "cluster/installed/procedures/steps.h"
#include "cluster/installed/state/keys.h"
#include "cluster/installed/state/token_text.h"

struct join_options {
    const char *servers; /* addresses or names, with commas between them */
    const char *token;   /* may be NULL */
    bool as_server;
    uint64_t wait_ms;       /* for a server that accepts the token */
    bool has_cluster_flags; /* the components' flags are those of `init`, for all machines */
    bool is_dry_run;
    const struct settings_flags *settings;
};

bool join_run(const struct join_options *options);
/* Whether one of the servers other than this machine accepts connections. Prints nothing. */
bool join_finds_cluster(const struct join_options *options);

/* The declarations below are for `keelson migrate`, which adds steps between these tables. */

struct join {
    struct task task;
    struct join_options options;
    bool takes_over; /* the machine is a node of the cluster already, under k3s or kubeadm */
    const struct given *given;
    struct token token;
    bool uses_token;
    struct api *api; /* to the contact, as the token or as the node; the caller closes it */
    const struct keys *keys;
};

extern const struct step join_checks[];  /* come before enroll_checks */
extern const struct step join_changes[]; /* come after enroll_begin */

#endif
