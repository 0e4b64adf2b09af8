/* Runs commands inside the nodes of a local cluster. */
#ifndef KEELSON_MACHINE_RUN_H
#define KEELSON_MACHINE_RUN_H

#include "cluster/local/cluster.h"

/* cmd_node.c: runs it in the node whose first process is `pid`, with `input` as its standard input.
 * Returns the exit status. */
int machine_run(int pid, int input, const char *const args[]);

/* cmd_image.c: gives a running node the loaded images that it lacks. */
bool machine_follow_images(const struct cluster *c, unsigned number);

#endif
