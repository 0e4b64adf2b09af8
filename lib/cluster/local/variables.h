/* Variables that set flags of the control plane's programs, such as
 * KEELSON_APISERVER_AUDIT_LOG_PATH. A cluster keeps them in its file "program-variables", one
 * NAME=VALUE a line, so that a restart does not turn off encryption or the audit log. */
#ifndef KEELSON_VARIABLES_H
#define KEELSON_VARIABLES_H

#include "cluster/local/cluster.h"

/* Sets the kept variables that the environment lacks; an empty one there counts as given.
 * KVS_E_IO, KVS_E_INVALID (a value cannot be kept), KVS_E_NOMEM, in words in `error`. */
KVS_MUST_USE int variables_restore(const struct cluster *c, struct kvs_error *error);

/* Replaces the kept variables by those of the environment that have a value. KVS_E_IO, likewise. */
KVS_MUST_USE int variables_keep(const struct cluster *c, struct kvs_error *error);

/* Whether the last successful start encrypted Secrets with the cluster's own key. */
bool variables_name_own_key(const char *dir);

/* The names of those that are set, as a JSON list. */
yyjson_mut_val *variables_names(void);

#endif
