/* Asks the running old cluster what its files do not tell. Only reads. */
#ifndef CLUSTER_MIGRATE_OLD_CLUSTER_H
#define CLUSTER_MIGRATE_OLD_CLUSTER_H

#include "cluster/script/scratch.h"

/* Prints what the cluster has, and adds warnings and names to the origin. */
bool old_cluster_examine(yyjson_mut_val *origin);
/* Whether this server has all acknowledged writes, and the others can accept none without it. */
bool old_cluster_depends_on_us(yyjson_mut_val *origin);
/* Sets `peers` in the origin to the addresses of the other members of etcd. */
bool old_cluster_find_peers(yyjson_mut_val *origin);
/* Refuses while one of `peers` serves the migrated cluster, beside which the old one could start.
 */
bool old_cluster_may_return(yyjson_mut_val *origin);

#endif
