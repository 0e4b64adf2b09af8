/* Containers for a user who may not make cgroups. containerd 2 always asks for them, so it gets a
 * runtime that removes that request and then executes the real one. */
#ifndef KEELSON_NO_CGROUPS_H
#define KEELSON_NO_CGROUPS_H

#include "cluster/plan/node_paths.h"
#include "cluster/script/scratch.h"

#define NO_CGROUPS_RUNTIME NODE_COMMANDS "/runc-without-cgroups"

/* Writes that program. `bin` is the folder of keelson. KVS_E_IO. */
KVS_MUST_USE int no_cgroups_install(const char *bin, const char *runc, struct kvs_error *error);
/* `keelson run-without-cgroups RUNC ARGUMENT...`. Returns only after an error. */
int no_cgroups_main(char **argv);

#endif
