/* What eviction for the taints of ResourceSlices (device_eviction.c) shares with eviction for
 * DeviceTaintRules (device_rule.c). */
#ifndef KUBE_CONTROLLERS_DEVICE_EVICTION_INT_H
#define KUBE_CONTROLLERS_DEVICE_EVICTION_INT_H

#include "base/map.h"
#include "kube/control/controllers/nodes/resource_claim.h"

#define EVICTION_RULES "devicetaintrules"
#define NEVER          INT64_MAX

static inline int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

/* When the users of a device with this taint have to go, or NEVER. */
int64_t eviction_due_s(yyjson_mut_val *object, yyjson_mut_val *tolerations);
/* If it is not due yet, the key is synced again in time. */
bool eviction_is_due(struct control_sync *s, int64_t due_s);
/* The pod for an entry of a claim's reservedFor; NULL if there is nothing to evict. */
yyjson_mut_val *
eviction_pod_of(struct control_sync *s, const struct kube_item *claim, yyjson_mut_val *user);
/* Marks the pod (may be NULL) in one sync. Deletes it in the next, and returns true then. */
bool eviction_evict(struct control_sync *s, yyjson_mut_val *pod);
/* True if the slice's pool has a later generation. */
bool eviction_is_outdated(struct control_sync *s, yyjson_mut_val *spec);

/* `rules` remembers which pods each rule has evicted. */
void eviction_sync_rule(struct control_sync *s, struct map *rules, struct kvs_view name);
void eviction_forget_rules(struct map *rules);

#endif
