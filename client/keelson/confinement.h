/* The line of `keelson status` that says how the servers have confined themselves. */
#ifndef KEELSON_CONFINEMENT_H
#define KEELSON_CONFINEMENT_H

#include <sys/types.h>

#include "cluster/script/scratch.h"

/* `groups` is an object, at first empty. A `pid` of 0 adds nothing. */
void confinement_add(yyjson_mut_val *groups, const char *name, pid_t pid);

/* Prints nothing if no server was added. */
void confinement_print(yyjson_mut_val *groups);

#endif
