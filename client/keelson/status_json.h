/* What `keelson status --output json` prints, for both kinds of cluster. */
#ifndef KEELSON_STATUS_JSON_H
#define KEELSON_STATUS_JSON_H

#include "cluster/script/scratch.h"

/* Appends {name, state, failed} to the list `checks`. */
void status_add(yyjson_mut_val *checks, const char *name, bool is_good, const char *state);
/* {node, healthy, checks, confinement: {SERVER: [MEASURE]}}, from the groups of confinement.h. */
yyjson_mut_val *status_result(const char *node,
                              bool is_healthy,
                              yyjson_mut_val *checks,
                              yyjson_mut_val *confinement);

#endif
