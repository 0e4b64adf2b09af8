/* `keelson upgrade`: replaces the programs of this machine, and goes back if they are not healthy.
 */
#ifndef CLUSTER_INSTALLED_UPGRADE_H
#define CLUSTER_INSTALLED_UPGRADE_H

#include "cluster/installed/procedures/steps.h"

struct upgrade_options {
    const char *source;     /* an archive or a folder; NULL: the programs beside this command */
    const char *public_key; /* NULL: no signature is checked */
    bool force;
    bool is_dry_run;
};

bool upgrade_run(const struct upgrade_options *options);
/* Ends an upgrade that was interrupted, or goes back. The caller holds the machine's lock. */
bool upgrade_resume(struct host *h);

/* The rest is for rollout.h. */

struct upgrade {
    struct task task;
    struct upgrade_options options;
    const char *prefix;
    const char *id; /* of the new programs */
    const char *previous;
    bool is_needed;
};

extern const struct step upgrade_checks[];
extern const struct step upgrade_changes[];
/* Runs a table with these two in it, and removes what they have unpacked. */
bool upgrade_run_steps(struct upgrade *u, const struct step *steps);

#endif
