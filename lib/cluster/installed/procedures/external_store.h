/* The setting `store`: {endpoints, caFile, certFile, keyFile}, for a cluster on an etcd or kvstored
 * that somebody else runs. The endpoints go into the cluster's state, and the credentials into its
 * keys, so only the first server needs the files. */
#ifndef CLUSTER_INSTALLED_EXTERNAL_STORE_H
#define CLUSTER_INSTALLED_EXTERNAL_STORE_H

#include "cluster/installed/state/given.h"
#include "cluster/installed/state/keys.h"
#include "cluster/installed/state/state.h"

/* Also turns `endpoints` into one text, and adds the content of the files as `ca` and `pair`. */
bool external_store_check_setting(const char *key, yyjson_mut_val *store);
/* The part of settings_merge for this setting. */
bool external_store_merge(struct cluster_state *cluster, const struct given *given, bool is_new);
/* Sets the credentials, if the setting was given. */
void external_store_take_credentials(struct keys *keys, const struct given *given);
/* Whether the given store answers, and has the objects of a cluster exactly if `expects_data`. */
bool external_store_check_content(const struct given *given, bool expects_data);

#endif
