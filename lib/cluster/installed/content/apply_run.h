/* Applies a set of objects, and prunes those that have left it. */
#ifndef CLUSTER_INSTALLED_APPLY_RUN_H
#define CLUSTER_INSTALLED_APPLY_RUN_H

#include "cluster/installed/content/apply_set.h"

/* Continues after an error; false if there was one or the set is incomplete. */
bool apply_run(struct apply_set *set, struct api *api);
/* Whether apply_run would accept all its objects; changes nothing. `seen` is a map for finding
 * objects that several sets have. */
bool apply_try(struct apply_set *set, struct api *api, yyjson_mut_val *seen);

#endif
