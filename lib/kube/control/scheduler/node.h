/* Nodes, and pods on them. A node is known from the moment that anybody names it: pods may be seen
 * before the node that they are on, or outlive it. */
#ifndef KUBE_SCHED_NODE_H
#define KUBE_SCHED_NODE_H

#include "base/list.h"
#include "kube/control/scheduler/amount.h"
#include "kube/object/pod/needs.h"

struct sched;
struct sched_pod;

struct sched_image {
    struct kvs_view name;
    int64_t size_bytes;
    uint32_t n_nodes;
};

struct sched_node {
    uint64_t changed;      /* sched.changes when anything here was last touched */
    struct list nominated; /* pods that have been promised a place: sched_pod.in_nominated */
    uint32_t slot;         /* a search reads only the fields up to here */
    bool exists;           /* else only pods have named it */
    bool unschedulable;
    bool restarts_all; /* it declares RestartAllContainersOnContainerExits */
    int64_t allocatable[SCHED_AMOUNT_COUNT];
    int64_t used[SCHED_AMOUNT_COUNT];
    int64_t scored[SCHED_AMOUNT_COUNT]; /* used, as scores count it */
    int64_t pods_max;
    int64_t n_pods;
    struct list pods;
    struct sched_extra *extras;
    size_t n_extras;
    struct sched_port *ports;
    size_t n_ports;
    struct kube_node_view face;
    struct kvs_view name;
    struct kvs_view zone;
    uint32_t turn;      /* among the nodes of its zone */
    struct arena arena; /* of what the object says */
    uint64_t face_sum;  /* of its JSON: an update that changes nothing costs nothing */
    uint64_t amount_sum;
    uint64_t image_sum;
    struct sched_image **images; /* in order of their addresses */
    size_t n_images;
};

/* What an update of a node has changed, as far as it matters. */
enum sched_node_change {
    SCHED_NODE_SAME = 0,
    SCHED_NODE_FACE = 1U << 0,    /* it is new, or its labels, taints or schedulability are */
    SCHED_NODE_AMOUNTS = 1U << 1, /* what it offers */
    SCHED_NODE_IMAGES = 1U << 2,
    SCHED_NODE_GONE = 1U << 3,
};

/* Made if nobody has named it yet. KVS_E_NOMEM. */
KVS_MUST_USE int
sched_node_get(struct sched *s, struct kvs_view name, struct sched_node **ret_node);

/* The node's object; NULL: it has gone. `ret_changes`: bits of the above. KVS_E_NOMEM. */
KVS_MUST_USE int sched_node_apply(struct sched *s,
                                  struct kvs_view name,
                                  yyjson_mut_val *object,
                                  unsigned *ret_changes);

/* Frees a node that nobody names any longer. */
void sched_node_release(struct sched *s, struct sched_node *n);
void sched_node_free(struct sched *s, struct sched_node *n);

/* The pod is on the node from now on. KVS_E_NOMEM. */
KVS_MUST_USE int sched_place_pod(struct sched *s, struct sched_pod *pod, struct sched_node *n);
/* And no longer. The node stays, whoever named it. */
void sched_unplace_pod(struct sched *s, struct sched_pod *pod);

/* Priorities as keys of a tally. */
uint32_t sched_priority_key(int32_t priority);

/* The nodes in the order in which they are looked at: zones take turns. KVS_E_NOMEM. */
KVS_MUST_USE int sched_order_nodes(struct sched *s);

/* The node's images, by what its status says; and none of them. KVS_E_NOMEM. */
KVS_MUST_USE int
sched_node_read_images(struct sched *s, struct sched_node *n, yyjson_mut_val *list);
void sched_node_drop_images(struct sched *s, struct sched_node *n);

#endif
