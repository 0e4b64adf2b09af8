/* What a controller has heard from nodes. A node lives as long as its lease or the heartbeat in its
 * status changes; when that was, this remembers by its own clock, since that of the node may be
 * wrong. After a start every node has just been heard from.
 *
 * Leases and nodes that were not written since the last look are not read again. */
#ifndef KUBE_CONTROLLERS_NODE_HEALTH_H
#define KUBE_CONTROLLERS_NODE_HEALTH_H

#include <stdbool.h>
#include <stdint.h>

#include "base/map.h"
#include "kube/control/controllers/nodes/outage.h"
#include "kube/control/runner/control.h"

struct node_health {
    uint64_t heard_ns;       /* the last sign of life, as control_sync's `steady_ns` */
    uint64_t created_ns;     /* the node, since 1970 */
    uint64_t node_revision;  /* as far as it has been read */
    uint64_t lease_revision; /* likewise */
    uint64_t heartbeat;      /* hash of the text */
    uint64_t renewal;        /* likewise */
    uint64_t seen;           /* number of the last pass that saw it */
    uint64_t zone;           /* hash of its region and zone */
    uint64_t epoch;          /* the last one in which it was checked (outage_epoch) */
    uint64_t checked_ns;     /* the last node_health_look */
    bool is_extended;        /* an outage has restarted its grace period since its last heartbeat */
    bool has_status;         /* a kubelet has said whether it is ready */
    bool is_excluded;        /* does not count for its zone */
    bool is_down;            /* as of the last pass, as the next */
    bool is_over;            /* nothing has been heard from it for too long */
    bool is_given_up;        /* its zone has let its pods go */
    uint16_t name_len;
    char name[]; /* of the object, which may be gone; then its uid */
};

/* By name. */
struct node_healths {
    struct map by_name;
    struct outage outage;
    uint64_t pass;
};

void node_healths_fini(struct node_healths *h);

/* Looks at a node and its lease. `*ret_is_new`: it has not been seen before. NULL after a failure.
 */
struct node_health *node_health_look(struct control_sync *s,
                                     struct node_healths *h,
                                     const struct kube_item *node,
                                     bool *ret_is_new);

/* NULL if it has not been seen. */
struct node_health *node_health_find(const struct node_healths *h, struct kvs_view name);
void node_health_forget(struct node_healths *h, struct node_health *health);

struct kvs_view node_health_name(const struct node_health *health);
struct kvs_view node_health_uid(const struct node_health *health);

/* Nothing has been heard for longer than a node may be silent. */
bool node_health_is_over(const struct control_sync *s, const struct node_health *health);

/* Checks the node's lease at the API server, because the cache may be behind. True if that shows no
 * sign of life either; false also while there is no answer. */
bool node_health_confirm(struct control_sync *s, struct node_health *health);

/* More than half of that time has passed, but not all. */
bool node_health_is_late(const struct control_sync *s, const struct node_health *health);

#endif
