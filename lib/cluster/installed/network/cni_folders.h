/* The usual CNI folders, which other programs write to as well. A machine uses private ones while
 * the usual ones are read-only, or hold a network from before ours: the runtime would give that to
 * the pods. What is installed there after ours takes effect. */
#ifndef CLUSTER_INSTALLED_CNI_FOLDERS_H
#define CLUSTER_INSTALLED_CNI_FOLDERS_H

#include "cluster/installed/state/state.h"

/* Chooses the folders and fills them. Call before the plan is made. */
bool cni_folders_write(const struct host *h);
bool cni_folders_are_private(const struct host *h);
/* Why a machine cannot move to the usual folders, or NULL. */
const char *cni_folders_obstacle(void);
/* The path of a plugin that the runtime would call and not find, or NULL. */
const char *cni_folders_missing_plugin(const struct host *h);
/* Removes our network's configuration if that is off. Call once kube-proxy no longer writes it. */
bool cni_folders_give_way(const struct host *h);
/* Removes what Keelson has put into the usual ones. */
bool cni_folders_remove(void);

/* The configuration that kube-proxy writes for our network. */
const char *cni_folders_own_file(const struct host *h);
/* Gives running pods the MTU in that file. kube-proxy has no right to enter them. */
bool cni_folders_apply_mtu(const struct host *h);

#endif
