/* A saved cluster, from which any number of copies can start. It is a folder of plain files, so
 * that it survives being cached or archived (docs/internals/format.md). Functions print their
 * errors. */
#ifndef KEELSON_SAVED_H
#define KEELSON_SAVED_H

#include "cluster/local/cluster.h"

/* Whether saved_write can do its job. `folder` must be absent, empty, or a saved cluster. */
bool saved_check(const struct cluster *c, const char *folder);
/* Saves a cluster that is stopped or paused. The folder is replaced in one step. */
bool saved_write(const struct cluster *c, const char *folder);

/* Creates a stopped cluster in the directory of `c`, which has none, and loads it. It counts as
 * unfinished until it has started. */
bool saved_copy(struct cluster *c, const char *folder);

#endif
