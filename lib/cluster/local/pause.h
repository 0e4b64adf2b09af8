/* Pausing a running cluster, so that its files do not change. The supervisor stops all parts while
 * another process holds the lock on the file run/pause. It starts them again afterwards, also if
 * that process is killed. Functions print their errors. */
#ifndef KEELSON_PAUSE_H
#define KEELSON_PAUSE_H

#include "cluster/local/cluster.h"

/* Returns when all parts have stopped, with a descriptor for pause_end; -1 after an error. */
int pause_begin(const struct cluster *c);
/* Returns when all parts are ready again. */
bool pause_end(const struct cluster *c, int pause);

/* For the supervisor, which holds the same lock until the cluster is ready for the first time.
 * Closing the result releases it; -1: it cannot be had. */
int pause_hold(const struct cluster *c);
/* Whether another process holds the lock. Uses no scratch memory. */
bool pause_is_wanted(const struct cluster *c);

/* Waits until all parts of a running cluster are ready. */
bool pause_await_ready(const struct cluster *c);

#endif
