/* Calls a function in a child process: one that may hang in a dead mount, or one that is repeated
 * often and would fill the scratch memory. */
#ifndef CLUSTER_SCRIPT_APART_H
#define CLUSTER_SCRIPT_APART_H

#include "cluster/script/scratch.h"

/* The text that `work` returns. NULL, silently, if it crashes or is killed for being late. */
const char *apart_call(const char *(*work)(void *ctx), void *ctx, unsigned timeout_ms);

#endif
