/* --check-files: the steps of a member's start that have no effect. */
#ifndef KVSTORED_TRIAL_H
#define KVSTORED_TRIAL_H

#include "config.h"

/* Opens no port and no file in the data directory. Changes `c`, which cannot be started afterwards.
 * Errors as kvs_node_open. */
KVS_MUST_USE int trial_run(struct config *c, struct kvs_error *error);

#endif
