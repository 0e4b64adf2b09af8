/* The nodes that load balancers may send traffic to. Readiness is ignored: a load balancer detects
 * it faster with health checks, and keeps a node's existing connections. */
#ifndef KUBE_CLOUD_TARGETS_H
#define KUBE_CLOUD_TARGETS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/map.h"
#include "kube/control/runner/control.h"

struct cloud_targets {
    struct map nodes; /* struct cloud_target, by name hash */
    uint64_t sum;     /* order-independent hash of all targets */
    bool is_ready;    /* all nodes have been read */
};

/* A zeroed struct is a valid empty set. */
void cloud_targets_fini(struct cloud_targets *t);

/* Reads all nodes; call once. On failure the sync fails and the set is reset. */
void cloud_targets_begin(struct control_sync *s, struct cloud_targets *t);

/* Rereads a changed or deleted node. True if load balancers must be updated. */
bool cloud_targets_note(struct control_sync *s, struct cloud_targets *t, struct kvs_view name);

/* The list for a provider, sorted by name; NULL on failure. */
yyjson_mut_val *cloud_targets_show(struct control_sync *s);

#endif
