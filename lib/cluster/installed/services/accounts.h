/* The users of the servers. Each is named like its unit, and has a group of the same name. Without
 * systemd they are only numbers, unless the machine has such accounts. */
#ifndef CLUSTER_INSTALLED_ACCOUNTS_H
#define CLUSTER_INSTALLED_ACCOUNTS_H

#include <sys/types.h>

#include "cluster/installed/services/host_plan.h"

struct account {
    uid_t uid; /* 0: it has none */
    gid_t gid;
};

bool component_has_account(enum component_id id);
struct account account_of(enum component_id id);
/* Adds those that this machine needs. A failure is only a warning: see rights.h. */
void accounts_create(const struct host *h);

#endif
