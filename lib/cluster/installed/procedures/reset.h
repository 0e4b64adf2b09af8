/* `keelson reset`: this machine leaves the cluster, and removes what a member has. */
#ifndef CLUSTER_INSTALLED_RESET_H
#define CLUSTER_INSTALLED_RESET_H

#include <stdbool.h>

struct reset_options {
    bool deletes_volumes;
    bool force;
    bool is_confirmed;
    bool is_dry_run;
};

bool reset_run(const struct reset_options *options);
/* Whether there is something to reset. Also works for users who cannot read the state. */
bool reset_finds_member(void);

#endif
