/* The clusters of this user, and what they have left on the machine.
 *
 * Named clusters are the directories of one folder. Besides, each cluster that has started since
 * the machine did has a record in /run/keelson-local, or in /tmp/keelson-UID for other users than
 * root. The record says what to remove if the cluster is killed and its directory is deleted. It is
 * locked while the cluster starts or runs. */
#ifndef KEELSON_ROSTER_H
#define KEELSON_ROSTER_H

#include "cluster/local/cluster.h"

/* The directory of the cluster with this name; NULL, after printing why, if it is no valid name. */
const char *roster_dir_of(const char *name);
/* The name of the cluster in this directory; NULL if it has none. */
const char *roster_name_of(const char *dir);
/* Where `keelson run` keeps the logs of failed runs, a folder for each. */
const char *roster_logs(void);
/* The directories that may have a cluster, as a JSON list. */
yyjson_mut_val *roster_dirs(void);

enum roster_entry { ROSTER_ENTERED, ROSTER_RUNNING, ROSTER_FAILED };

/* Waits for other commands that start this cluster, and reads its settings again. Unless it runs
 * then, this process and its forks hold its record from now on, in `c->record`. That is -1 on a
 * machine without a place for records. Prints errors. */
enum roster_entry roster_enter(struct cluster *c);
/* Puts what the cluster is about to create into the record that this process holds. */
void roster_note(const struct cluster *c);
/* A path beside the record, which is removed with it; NULL if there is no place for records. */
const char *roster_file(const char *dir, const char *ending);
#define ROSTER_MERGED "merged" /* kubeconfig.h */
#define ROSTER_ROOTLESS                                                                            \
    "rootless" /* rootlesskit's state, which goes when the cluster has stopped */

/* Removes the record of a cluster that is deleted. With `has_context` it stays for roster_sweep. */
bool roster_leave(const char *dir, bool has_context);

/* Removes the cgroups and the state of rootlesskit that stopped or killed clusters have left, and
 * the records of those that are gone. With `is_thorough` it waits for containers that are ending,
 * takes the contexts of vanished clusters out of the user's kubeconfig, and prints what it removes.
 */
bool roster_sweep(bool is_thorough);

#endif
