/* A server reads copies of the files in HOST_PKI and HOST_GENERATED that its flags and kubeconfigs
 * name. They are in memory, in a folder that only it can enter. The originals stay root's. */
#ifndef CLUSTER_INSTALLED_KEY_COPIES_H
#define CLUSTER_INSTALLED_KEY_COPIES_H

#include "cluster/plan/plan.h"

const char *key_copies_folder(enum component_id id);
/* Whether a flag with this path gets a copy. */
bool key_copies_cover(const char *path);
/* The arguments, with the paths of the copies. */
yyjson_mut_val *key_copies_args(const struct plan_process *process);
/* Replaces those that differ, so that a running server can reload them. `is_starting`: also
 * removes those that it no longer needs. */
bool key_copies_write(const struct plan_process *process, bool is_starting);

#endif
