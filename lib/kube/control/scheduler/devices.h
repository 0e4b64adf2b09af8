/* Dynamic resource allocation, as the rest of the scheduler uses it.
 *
 *   filter: search each node --> reserve: hold the devices --> write the claims --> BIND
 *
 * Every write requires the claim's last seen resourceVersion. Its devices stay held until the write
 * is refused or a later version of the claim arrives, so no device is allocated twice. */
#ifndef KUBE_SCHED_DEVICES_H
#define KUBE_SCHED_DEVICES_H

#include "kube/control/scheduler/cycle.h"
#include "kube/control/scheduler/scheduler.h"

/* A ResourceClaim of a class. */
struct sched_device_claim {
    struct kvs_view key;
    bool from_template; /* the pod must own it */
};

/* Functions that return int return 0 or KVS_E_NOMEM. */

KVS_MUST_USE int sched_devices_apply(struct sched *s,
                                     enum sched_kind kind,
                                     struct kvs_view key,
                                     yyjson_mut_val *object,
                                     uint64_t now_ms);
struct kube_keymap *sched_devices_map(struct sched *s, enum sched_kind kind);
void sched_devices_free(struct sched *s);

/* Claims only distinguish pods that have no node. */
bool sched_pod_needs_devices(yyjson_mut_val *pod);
void sched_class_read_devices(struct sched *s, yyjson_mut_val *pod, struct sched_class *class);

/* True if a DeviceClass provides an extended resource of the pod that the node lacks. */
bool sched_devices_provide(const struct sched *s,
                           const struct sched_class *class,
                           const struct sched_node *n,
                           uint32_t resource);
/* True if the pod has a claim that equal pods do not have. */
bool sched_devices_set_apart(const struct sched *s, const struct sched_pod *pod);

/* False while a claim is missing, being deleted or another pod's: the pod waits silently. */
bool sched_devices_are_ready(const struct sched *s, const struct sched_pod *pod);

/* The pod fits nowhere. Deallocates an unused claim that ties it to unsuitable nodes, and appends
 * the result to sched.message. */
KVS_MUST_USE int sched_devices_give_up(struct sched_cycle *c, struct sched_decision *d);

/* Holds devices on the pod's node, and makes the decision PREPARE if the pod has claims. */
KVS_MUST_USE int
sched_devices_reserve(struct sched_cycle *c, uint64_t now_ms, struct sched_decision *d);
/* Ends the pod's reservation, if it has one. */
void sched_devices_release(struct sched *s, struct sched_pod *pod);

/* The next write, binding or failure among the reservations. */
KVS_MUST_USE int
sched_devices_next(struct sched *s, uint64_t now_ms, struct sched_decision *d, bool *ret_decided);
uint64_t sched_devices_due_ms(const struct sched *s);

#endif
