/* Objects that say something about pods or nodes without being either: what owns pods and so
 * decides over what they are spread by default, budgets of disruption, claims and volumes. */
#ifndef KUBE_SCHED_RELATED_H
#define KUBE_SCHED_RELATED_H

#include "kube/object/cache/keymap.h"
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/pod.h"
#include "kube/control/scheduler/scheduler.h"
#include "kube/control/scheduler/selector.h"
#include "kube/object/volume/volume.h"

/* --- owners --- */

/* A service, replication controller, replica set or stateful set; NULL: it has gone. KVS_E_NOMEM.
 */
KVS_MUST_USE int sched_owner_apply(struct sched *s,
                                   enum sched_kind kind,
                                   struct kvs_view key,
                                   yyjson_mut_val *object);
/* The pods that belong together with those of the class: what all services and the controller that
 * select them have in common. NULL if nothing does. A new reference. KVS_E_NOMEM. */
KVS_MUST_USE int sched_owners_select(struct sched *s,
                                     const struct sched_class *class,
                                     struct sched_selector **ret_selector);

/* "namespace/name" of the owner that is kept under `entry`; false if it is of another kind. */
bool sched_owner_object(enum sched_kind kind, struct kvs_view entry, struct buf *to);

/* --- budgets --- */

struct sched_budget {
    struct kvs_view key;
    struct kvs_view namespace;
    struct sched_selector *selector;
    int64_t allowed;          /* disruptions */
    int64_t left;             /* while victims are chosen */
    struct kvs_view *counted; /* pods whose disruption has been counted already */
    size_t n_counted;
    struct arena arena;
};

KVS_MUST_USE int sched_budget_apply(struct sched *s, struct kvs_view key, yyjson_mut_val *object);
/* Before a number of calls of violates. */
void sched_budgets_begin(struct sched *s);
/* Takes one disruption from each budget of the pod; true if one of them has none left. */
bool sched_budgets_violates(struct sched *s, const struct sched_pod *pod);

/* --- volumes --- */

struct sched_claim {
    struct kvs_view key;
    struct claim_face *face;
    struct kvs_view volume; /* that it is bound to; empty: none yet */
    struct kvs_view owner;  /* uid of its controller */
    bool lost;
    bool for_one_pod; /* ReadWriteOncePod */
};

struct sched_volume {
    struct kvs_view key;
    struct volume_face *face;
    struct kube_needs *needs; /* which nodes reach it */
    struct kvs_view driver;   /* that mounts it; empty: none */
};

struct sched_storage_class {
    struct kvs_view key;
    bool waits;                /* for the first pod that wants a volume */
    bool provisions;           /* volumes are made */
    struct kube_needs *places; /* nodes for which; NULL: all */
    struct kvs_view provisioner;
};

KVS_MUST_USE int sched_claim_apply(struct sched *s, struct kvs_view key, yyjson_mut_val *object);
KVS_MUST_USE int sched_volume_apply(struct sched *s, struct kvs_view key, yyjson_mut_val *object);
KVS_MUST_USE int
sched_storage_class_apply(struct sched *s, struct kvs_view key, yyjson_mut_val *object);

/* --- drivers of volumes: driven.c --- */

struct sched_node;
struct sched_class;

/* A CSIDriver, CSINode, CSIStorageCapacity or VolumeAttachment. */
KVS_MUST_USE int sched_driven_apply(struct sched *s,
                                    enum sched_kind kind,
                                    struct kvs_view key,
                                    yyjson_mut_val *object);
/* Volumes of the class can be made there, as far as its driver says how much room it has.
 * `ret_capacity` is what it reports there, in bytes, or -1. */
bool sched_has_room(const struct sched *s,
                    const struct sched_storage_class *storage,
                    const struct kube_quantity *size,
                    const struct sched_node *n,
                    int64_t *ret_capacity);

struct sched_limit {
    struct kvs_view driver;
    int64_t max; /* volumes that it can attach */
};

/* Those of a node's drivers that have one. Borrowed until something is applied. */
const struct sched_limit *
sched_limits_of(const struct sched *s, const struct sched_node *n, size_t *ret_count);
/* True if the driver has preventPodSchedulingIfMissing, and the node does not have the driver. */
bool sched_lacks_driver(const struct sched *s, const struct sched_node *n, struct kvs_view driver);
/* Iterates over the names of the volumes that are attached to a node. */
struct kube_keymap_at sched_attached_seek(const struct sched *s, const struct sched_node *n);
bool sched_attached_next(const struct sched *s,
                         const struct sched_node *n,
                         struct kube_keymap_at *at,
                         struct kvs_view *ret_volume);
/* A claim of the class; NULL: there is none. */
struct sched_claim *
sched_claim_of(struct sched *s, const struct sched_class *class, struct kvs_view name);

/* Free all objects of one kind. */
void sched_driven_fini(struct sched *s);
void sched_owners_fini(struct sched *s);
void sched_budgets_fini(struct sched *s);
void sched_volumes_fini(struct sched *s); /* claims and storage classes, too */

#endif
