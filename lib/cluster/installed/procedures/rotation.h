/* Replaces keys on all machines, from any server. Each stage waits until all machines that use the
 * key have applied it:
 *
 *   1. accept the new key   2. use it, and replace what the old one has made   3. drop the old one
 *
 * The stage is stored with the keys, so an interrupted rotation continues when it is repeated. */
#ifndef CLUSTER_INSTALLED_ROTATION_H
#define CLUSTER_INSTALLED_ROTATION_H

#include "cluster/installed/state/state.h"

enum rotation_kind {
    ROTATION_AUTHORITIES,
    ROTATION_TOKENS, /* the key that signs those of service accounts */
    ROTATION_ENCRYPTION,
    ROTATION_SEAL,
    ROTATION_ALL, /* these four in turn */
};

bool rotation_run(enum rotation_kind kind, bool is_dry_run);
/* On a server, adds a finding if a rotation has begun and not ended. */
void rotation_diagnose(const struct host *h, yyjson_mut_val *findings);

#endif
