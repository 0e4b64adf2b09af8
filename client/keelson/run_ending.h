/* What `keelson run` does between the end of its command and the deletion of its cluster. */
#ifndef KEELSON_RUN_ENDING_H
#define KEELSON_RUN_ENDING_H

#include "cluster/local/cluster.h"

/* For a child subreaper: asks all processes below it to end, kills those that do not, and returns
 * when they are gone. SIGCHLD must be blocked. */
void run_end_descendants(void);

/* Copies the logs of a stopped cluster and of its pods to a new folder in `parent`, and prints
 * where they are. `parent` NULL: roster_logs. */
void run_keep_logs(const struct cluster *c, const char *parent);

#endif
