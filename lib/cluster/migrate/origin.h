/* The k3s or kubeadm installation that a machine comes from, in Keelson's terms. Reading it changes
 * nothing. As JSON in scratch memory; docs/internals/backup-format.md lists the members. */
#ifndef CLUSTER_MIGRATE_ORIGIN_H
#define CLUSTER_MIGRATE_ORIGIN_H

#include "cluster/plan/components.h"
#include "cluster/script/scratch.h"

/* `root` is a copy of a server's files; NULL: this machine, which is running it. */
yyjson_mut_val *origin_read(const char *root);
bool origin_is_k3s(yyjson_mut_val *origin);
bool origin_has_external_store(yyjson_mut_val *origin);
/* Whether the user has accepted this loss with --ignore. */
bool origin_ignores(yyjson_mut_val *origin, const char *name);
/* For a precaution that has failed: true if it is ignored. Otherwise says how to go on `without`.
 */
bool origin_may_skip(yyjson_mut_val *origin, const char *name, const char *without);
/* Prints the settings and both lists of notes. */
void origin_print(yyjson_mut_val *origin, bool with_cluster);

/* The rest is for the readers of this module. */

bool kubeadm_read(yyjson_mut_val *origin);
bool k3s_read(yyjson_mut_val *origin);

bool origin_is_live(yyjson_mut_val *origin);
/* Where a file of the old machine is now. */
const char *origin_path(yyjson_mut_val *origin, const char *path);
/* These two take a path of the old machine. NULL after an error. */
const char *origin_text(yyjson_mut_val *origin, const char *path);
yyjson_mut_val *origin_yaml(yyjson_mut_val *origin, const char *path);

/* Something that the user should know, and something that will not work. */
void origin_note(yyjson_mut_val *origin, const char *text);
void origin_warn(yyjson_mut_val *origin, const char *text);
/* Sets a member of "settings" or "machine", unless the value is "". */
void origin_set(yyjson_mut_val *origin, const char *part, const char *key, const char *value);
void origin_set_addon(yyjson_mut_val *origin, const char *name, bool is_on);
void origin_add_name(yyjson_mut_val *origin, const char *name);
/* `name` is relative to HOST_ETC. */
void origin_add_file(yyjson_mut_val *origin, const char *name, struct kvs_view content);
/* The flags that a component will get: the cluster's for servers, else this machine's. */
yyjson_mut_val *origin_flags(yyjson_mut_val *origin, enum component_id id);
/* Takes over `options` (options.h), except those that Keelson sets itself. Warns of those that our
 * program refuses. False if the migration cannot work without one. */
bool origin_take_flags(yyjson_mut_val *origin, enum component_id id, yyjson_mut_val *options);
/* Copies the static pods in a folder, except those of the control plane. */
bool origin_take_static_pods(yyjson_mut_val *origin, const char *folder);

#endif
