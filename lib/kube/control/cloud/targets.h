/* The nodes that load balancers may send to. Whether they are ready is not looked at: a load
 * balancer finds out by itself, faster, and keeps the connections that a node still has. */
#ifndef KUBE_CLOUD_TARGETS_H
#define KUBE_CLOUD_TARGETS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/map.h"
#include "kube/control/runner/control.h"

struct cloud_targets {
    struct map nodes; /* by the sum of their names: struct cloud_target */
    uint64_t sum;     /* of them all, in any order */
    bool is_ready;    /* knows all nodes */
};

/* Of a memory that is all zero. */
void cloud_targets_fini(struct cloud_targets *t);

/* Looks at all nodes, once. A failure is the sync's, and it begins again. */
void cloud_targets_begin(struct control_sync *s, struct cloud_targets *t);

/* Looks at one that has changed, or has gone. True if load balancers have to know. */
bool cloud_targets_note(struct control_sync *s, struct cloud_targets *t, struct kvs_view name);

/* The list for a provider, in the order of names; NULL after a failure. */
yyjson_mut_val *cloud_targets_show(struct control_sync *s);

#endif
