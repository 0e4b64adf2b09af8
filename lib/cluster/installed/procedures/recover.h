/* `keelson recover`: makes a server that has lost its quorum for good the only one. Its pods keep
 * running. This is a restore in place, from a backup of its own store. */
#ifndef CLUSTER_INSTALLED_RECOVER_H
#define CLUSTER_INSTALLED_RECOVER_H

#include <stdbool.h>

bool recover_run(bool is_confirmed, bool is_dry_run);

#endif
