/* `keelson remove`: removes a lost machine from the cluster. */
#ifndef CLUSTER_INSTALLED_REMOVE_H
#define CLUSTER_INSTALLED_REMOVE_H

#include "cluster/script/api.h"

bool remove_run(const char *name, bool is_dry_run);

/* Deletes a Node with its pods. */
bool remove_node(struct api *api, const char *name);
/* Says what a former server still has. `is_revoked`: its own certificates are refused. */
void remove_print_kept_keys(const char *name, bool is_revoked);

#endif
