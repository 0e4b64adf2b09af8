/* What happens in the cluster, and which of the blocked pods it may help. Asked for each class, not
 * for each pod; a class that cannot have gained by it is left alone. */
#ifndef KUBE_SCHED_HINT_H
#define KUBE_SCHED_HINT_H

#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/node.h"
#include "kube/control/scheduler/pod.h"

/* A node is new or has changed: `changes` are bits of enum sched_node_change. KVS_E_NOMEM, as
 * below.
 */
KVS_MUST_USE int
sched_hint_node(struct sched *s, const struct sched_node *n, unsigned changes, uint64_t now_ms);
/* A pod of `class` has come to a node. */
KVS_MUST_USE int sched_hint_came(struct sched *s, const struct sched_class *class, uint64_t now_ms);
/* A pod of `class` has left the node, or will not get there. */
KVS_MUST_USE int sched_hint_left(struct sched *s,
                                 const struct sched_class *class,
                                 const struct sched_node *n,
                                 uint64_t now_ms);
/* The pod is about to be bound or nominated to `n` (NULL: to none). That frees a place which was
 * promised to it elsewhere. */
KVS_MUST_USE int sched_hint_diverted(struct sched *s,
                                     const struct sched_pod *pod,
                                     const struct sched_node *n,
                                     uint64_t now_ms);
/* A claim, volume or storage class is new or has changed. */
KVS_MUST_USE int sched_hint_volumes(struct sched *s, uint64_t now_ms);
/* Devices have appeared or become free; a DeviceClass or a ResourceClaim has changed. */
KVS_MUST_USE int sched_hint_devices(struct sched *s, uint64_t now_ms);
KVS_MUST_USE int sched_hint_device_class(struct sched *s, uint64_t now_ms);
KVS_MUST_USE int sched_hint_device_claim(struct sched *s, struct kvs_view key, uint64_t now_ms);
/* A node has changed in some way; extenders may look at any of it. */
KVS_MUST_USE int sched_hint_extenders(struct sched *s, uint64_t now_ms);
/* Selectors of namespaces may mean others now. */
KVS_MUST_USE int sched_hint_namespace(struct sched *s, uint64_t now_ms);

#endif
