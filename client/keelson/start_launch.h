/* The supervisor of a cluster that is settled: in this process, in the background, or inside
 * rootlesskit. */
#ifndef KEELSON_START_LAUNCH_H
#define KEELSON_START_LAUNCH_H

#include "cluster/local/cluster.h"

struct launch {
    struct cluster *c;
    bool foreground;
    /* Runs in this process once the cluster is ready, and returns an exit status. */
    int (*announce)(struct launch *l);
};

/* Prepares and starts the cluster. Returns the exit status: in the foreground when the cluster has
 * stopped, and otherwise when it is ready. */
int start_launch(struct launch *l);

#endif
