/* Turns the old cluster's settings, store and objects into those of our first server. */
#ifndef CLUSTER_MIGRATE_TAKEOVER_H
#define CLUSTER_MIGRATE_TAKEOVER_H

#include "cluster/installed/state/given.h"
#include "cluster/installed/state/state.h"
#include "cluster/migrate/origin.h"
#include "cluster/script/api.h"

/* Whether this is a snapshot of etcd or an SQLite file. Prints nothing. */
bool takeover_recognizes(const char *path);
/* Sets `h->cluster`, from the result of settings_gather. */
bool takeover_settings(struct host *h, struct origin *origin, const struct given *given);
/* Replaces this machine's store with a copy of such a file, or of etcd's directory. */
bool takeover_store(const struct host *h, const char *path);
/* Checks that the keys and ranges fit the objects, and removes what only k3s' own controllers would
 * act on. Can be repeated. */
bool takeover_objects(const struct host *h, struct origin *origin, struct api *api);

#endif
