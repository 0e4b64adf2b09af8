/* Asks the running old cluster what its files do not tell. Only reads. */
#ifndef CLUSTER_MIGRATE_OLD_CLUSTER_H
#define CLUSTER_MIGRATE_OLD_CLUSTER_H

#include "cluster/migrate/origin.h"
#include "cluster/script/api.h"

/* A client with the old credentials of this machine. It talks to `contact`, which is a migrated
 * server as "HOST:PORT"; if that is "", to the old API server here. */
struct api *old_cluster_open(struct origin *origin, const char *contact);
/* Renames the copies of manifests that Keelson would refuse, so that they are not applied. */
bool old_cluster_try_manifests(struct origin *origin, struct api *api);
/* Prints what the cluster has, and adds warnings and names to the origin. */
bool old_cluster_examine(struct origin *origin);
/* Whether this server has all acknowledged writes, and the others can accept none without it. */
bool old_cluster_depends_on_us(struct origin *origin);
/* Sets `peers` in the origin to the addresses of the other members of etcd. */
bool old_cluster_find_peers(struct origin *origin);
/* Refuses while one of `peers` serves the migrated cluster, beside which the old one could start.
 */
bool old_cluster_may_return(struct origin *origin);

#endif
