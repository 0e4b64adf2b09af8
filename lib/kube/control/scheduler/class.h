/* Pods that are equal as far as scheduling goes share one class: their specification is read once,
 * and what is found out for one of them holds for the others. */
#ifndef KUBE_SCHED_CLASS_H
#define KUBE_SCHED_CLASS_H

#include "base/list.h"
#include "kube/control/scheduler/amount.h"
#include "kube/control/scheduler/queue.h"
#include "kube/control/scheduler/rules.h"
#include "kube/control/scheduler/selector.h"
#include "kube/object/pod/needs.h"

struct sched;
struct sched_namespace;
struct sched_plan;
struct sched_profile;
struct sched_term;

enum sched_wish_kind {
    SCHED_NEAR,     /* required affinity */
    SCHED_APART,    /* required anti-affinity */
    SCHED_LIKES,    /* preferred affinity */
    SCHED_DISLIKES, /* preferred anti-affinity */
    SCHED_WISH_COUNT,
};

struct sched_wish {
    enum sched_wish_kind kind;
    struct sched_selector *selector;
    struct kvs_view topology;
    int64_t weight;
    struct sched_term *term; /* how others meet it */
};

struct sched_spread {
    struct sched_selector *selector;
    struct kvs_view topology;
    int32_t max_skew;
    int32_t min_domains;
    bool required;
    bool by_affinity;
    bool by_taints;
};

struct sched_disk {
    struct kvs_view id;
    bool may_share; /* with others that say the same */
};

/* Pods that are equal as far as scheduling goes: same namespace, labels and needs. */
struct sched_class {
    struct list in_namespace;
    uint64_t label_bits;
    struct sched_class *same_hash;
    unsigned refs; /* pods */
    uint64_t hash;
    struct kvs_view key;
    struct arena arena;
    struct sched_namespace *namespace;
    const struct sched_profile *profile; /* NULL: its pods are another scheduler's */
    uint32_t extenders;                  /* bits of those that its pods concern */
    struct kube_label *labels;
    size_t n_labels;
    struct kube_needs *needs;
    int64_t request[SCHED_AMOUNT_COUNT];
    int64_t scored[SCHED_AMOUNT_COUNT]; /* with what containers count for that say nothing */
    struct sched_extra *extras;
    size_t n_extras;
    size_t n_fitted; /* so many of the first extras have to fit; the profile ignores the others */
    struct sched_port *ports;
    size_t n_ports;
    struct kvs_view *images;
    size_t n_images;
    size_t n_containers;
    struct kvs_view *claims;
    bool *ephemeral; /* for each claim: it is made for the pod */
    size_t n_claims;
    struct sched_disk *disks;
    size_t n_disks;
    struct sched_device_claim *device_claims;
    size_t n_device_claims;
    const struct sched_device_ask *device_asks;
    size_t n_device_asks;
    int32_t priority;
    bool never_preempts;
    bool restarts_all; /* a rule has the action RestartAllContainers */
    bool gated;
    struct kvs_view owner_kind; /* its controller, if that is one that selects pods */
    struct kvs_view owner;
    struct sched_wish *wishes;
    size_t n_wishes;
    struct sched_spread *spreads;
    size_t n_spreads;
    bool has_spreads; /* the pod says something about it, so there are no defaults */
    struct sched_rules rules;
    struct list pods;         /* that are on a node: struct sched_pod.in_class */
    struct pointers counters; /* struct sched_counter: that count these pods */
    struct sched_plan *plan;
    /* Unschedulable pods, and what was found out about them. */
    struct sched_heap blocked; /* those first whose backoff ends first */
    struct list in_blocked;    /* in sched.blocked, if there are any */
    uint64_t failed_at;        /* sched.changes then; 0: never */
    struct buf failure;        /* the message */
    unsigned failed_by;        /* bits of plugins */
};

/* The class of a pod's object. A new reference. KVS_E_NOMEM. */
KVS_MUST_USE int
sched_class_get(struct sched *s, yyjson_mut_val *pod, struct sched_class **ret_class);
void sched_class_unref(struct sched *s, struct sched_class *class); /* NULL is allowed */

/* Everything that a class is made of, one text after the other: equal pods have equal keys.
 * KVS_E_NOMEM. */
KVS_MUST_USE int sched_class_key(yyjson_mut_val *pod, struct buf *to);

/* Fills in what the pod's object says; the namespace and labels are there. KVS_E_NOMEM. */
KVS_MUST_USE int sched_class_read(struct sched *s, yyjson_mut_val *pod, struct sched_class *class);

/* What a pod's containers ask for together: the sum of those that run side by side, or what the
 * start needs, if that is more; and the overhead of running it. KVS_E_NOMEM. */
KVS_MUST_USE int
sched_class_read_requests(struct sched *s, yyjson_mut_val *spec, struct sched_class *class);

/* Of a pod's volume: it names a disk that pods cannot freely share. */
bool sched_is_disk(yyjson_mut_val *volume);
void sched_class_read_disks(yyjson_mut_val *spec, struct sched_class *class);

/* "nginx" is "nginx:latest". KVS_E_NOMEM. */
KVS_MUST_USE int
sched_image_name(struct arena *arena, struct kvs_view name, struct kvs_view *ret_name);

#endif
