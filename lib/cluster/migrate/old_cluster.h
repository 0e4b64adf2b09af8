/* Asks the running old cluster what its files do not tell. Only reads. */
#ifndef CLUSTER_MIGRATE_OLD_CLUSTER_H
#define CLUSTER_MIGRATE_OLD_CLUSTER_H

#include "cluster/script/api.h"

/* A client with the old credentials of this machine. It talks to `contact`, which is a migrated
 * server as "HOST:PORT"; if that is "", to the old API server here. */
struct api *old_cluster_open(yyjson_mut_val *origin, const char *contact);
/* Renames the copies of manifests that Keelson would refuse, so that they are not applied. */
bool old_cluster_try_manifests(yyjson_mut_val *origin, struct api *api);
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
