/* Asks the running old cluster whether its first server can be taken over. Only reads. */
#ifndef CLUSTER_MIGRATE_OLD_CLUSTER_H
#define CLUSTER_MIGRATE_OLD_CLUSTER_H

#include "cluster/script/scratch.h"

/* Prints what the cluster has, and adds warnings and names to the origin. */
bool old_cluster_examine(yyjson_mut_val *origin);
/* Whether this server has all acknowledged writes, and the others can accept none without it. */
bool old_cluster_depends_on_us(yyjson_mut_val *origin);

#endif
