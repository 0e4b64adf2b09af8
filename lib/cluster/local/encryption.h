/* The encryption configuration of a local cluster. It has the only copy of the key for Secrets. */
#ifndef CLUSTER_LOCAL_ENCRYPTION_H
#define CLUSTER_LOCAL_ENCRYPTION_H

#include "cluster/plan/plan.h"

#define ENCRYPTION_VARIABLE "KEELSON_APISERVER_ENCRYPTION_PROVIDER_CONFIG"

/* Takes it out of a plan's `files`, and writes it unless it exists. KVS_E_IO, in words in `error`.
 */
KVS_MUST_USE int encryption_write_once(const struct plan_settings *s,
                                       yyjson_mut_val *files,
                                       struct kvs_error *error);

/* The configuration that the user has named instead; NULL: none. */
const char *encryption_of_user(const struct plan_settings *s);

/* Prints a warning if the user's configuration replaces one of ours. Prints an error and returns
 * false if ours `was_used`, is still needed, and is missing. */
bool encryption_check(const struct plan_settings *s, bool was_used);

#endif
