/* What a new server tells its user: how to use the cluster, and how to add machines. */
#ifndef CLUSTER_INSTALLED_WELCOME_H
#define CLUSTER_INSTALLED_WELCOME_H

#include "cluster/installed/state/state.h"
#include "cluster/script/api.h"

/* Creates a token of each kind, and keeps them in `h`. `claims` is for token_create. */
bool welcome_invite(struct host *h, struct api *api, yyjson_mut_val *claims);
/* Has the commands with these tokens while they are valid. Creates nothing. */
bool welcome_print(const struct host *h);

#endif
