/* The files that the cluster's flags name, such as an audit policy. `keelson init` reads them into
 * the cluster's state, so that the other machines and the backups get them too:
 *
 *     the cluster's `files`   {PATH: {version, component, public, content}}
 *     the keys' `files`       {PATH: content}
 *
 * A file of the control plane may be secret, so its content is with the keys. A machine writes a
 * file only if it lacks it, or has exactly what it last had in common with the cluster. */
#ifndef CLUSTER_INSTALLED_NAMED_FILES_H
#define CLUSTER_INSTALLED_NAMED_FILES_H

#include "cluster/installed/state/keys.h"
#include "cluster/installed/state/state.h"
#include "cluster/plan/components.h"

/* Updates both of these in memory, from this machine's files. */
bool named_files_collect(struct cluster_state *cluster, struct keys *keys);
/* Writes those that this machine needs. */
bool named_files_write(const struct host *h);
/* A copy of the cluster's `files` for settings that are not published yet. */
yyjson_mut_val *named_files_on_trial(yyjson_mut_val *files, yyjson_mut_val *before);
/* After such a trial has failed: sets its edits aside, and writes the earlier content. */
bool named_files_revert(yyjson_mut_val *tried,
                        const struct cluster_state *before,
                        const struct keys *keys);
/* A text that changes with each new version of the component's files. */
const char *named_files_versions(const struct host *h, enum component_id id);
/* Appends a note for each file here that the other machines and the backups do not have. */
void named_files_explain(const struct host *h, yyjson_mut_val *notes);
/* Removes the files that named_files_write has created, unless they were edited. */
void named_files_remove(void);

#endif
