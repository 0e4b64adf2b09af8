/* The old cluster's keys, in the form of installed/keys.h. */
#ifndef CLUSTER_MIGRATE_OLD_KEYS_H
#define CLUSTER_MIGRATE_OLD_KEYS_H

#include "cluster/migrate/origin.h"

/* Paths on the old machine. A CA is named without ".crt" and ".key". */
struct old_keys {
    const char *ca;
    const char *client_ca;  /* with its suffix; only accepted */
    const char *kubelet_ca; /* NULL: a new one */
    const char *front_proxy_ca;
    const char *token_key;
    yyjson_mut_val *accepted_token_keys;
    const char *encryption; /* NULL: none */
};

/* Sets `keys` in the origin. */
bool old_keys_take(struct origin *origin, const struct old_keys *old);

#endif
