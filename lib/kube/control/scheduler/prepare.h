/* Claims with WaitForFirstConsumer binding. The pod's node and its volumes depend on each other, so
 * the candidate volumes are collected once per pod and tried on each node. The pod keeps its node
 * while its claims are being bound, and is bound after them.
 *
 *   wants --node--> a volume for each claim, or provisioning --PREPARE--> claims bound --> BIND
 *                                                                   `-- failed: retried */
#ifndef KUBE_SCHED_PREPARE_H
#define KUBE_SCHED_PREPARE_H

#include "base/list.h"
#include "kube/control/scheduler/related.h"
#include "kube/control/scheduler/scheduler.h"
#include "kube/control/scheduler/verdict.h"

struct sched_node;

/* The candidate volumes for one claim of the current pod. */
struct sched_want {
    const struct sched_claim *claim;
    const struct sched_storage_class *storage;
    struct kvs_view node; /* the only node on which to provision its volume; empty: any */
    bool is_prepared;     /* another pod is already preparing it */
    uint32_t first;       /* index in sched.offers: matching volumes, smallest first */
    uint32_t n_offers;
    bool is_meant;               /* the only offer is pre-bound to the claim */
    struct sched_volume *chosen; /* for the last node tried; NULL: to be provisioned */
    int64_t capacity;            /* for provisioning on that node, in bytes; -1: unknown */
};

/* The choice for a claim, kept until the claim is bound. */
struct sched_promise {
    struct kvs_view claim;
    struct kvs_view volume;
    bool is_shared; /* made for another pod that uses the same claim */
    bool is_told;   /* the claim has been seen with this selected node */
};

struct sched_prepared {
    struct list node; /* in sched.preparing, earliest timeout first */
    struct sched_pod *pod;
    uint64_t until_ms;
    size_t n;
    struct sched_promise promises[]; /* followed by their strings */
};

/* Clear before scheduling a pod, then add each of its unbound claims. */
void sched_wants_clear(struct sched *s);
void sched_wants_add(struct sched *s,
                     const struct sched_claim *claim,
                     const struct sched_storage_class *storage);
/* Chooses volumes for all wants on the node. Returns SCHED_FITS, or the reason for the failure. */
enum sched_said sched_wants_fit(struct sched *s, const struct sched_node *n);

/* Reserves the volumes that fit the pod's node, and makes the pod wait for its claims. Fills in the
 * decision. */
void sched_prepare(struct sched *s,
                   struct sched_pod *pod,
                   uint64_t now_ms,
                   struct sched_decision *d);
/* Ends the pod's wait. */
void sched_prepare_end(struct sched_pod *pod);
/* Abandons the pod's wait, and requeues the pods that share its claims. */
KVS_MUST_USE int sched_prepare_drop(struct sched *s, struct sched_pod *pod, uint64_t now_ms);

/* The time of the earliest timeout. */
uint64_t sched_prepared_due_ms(const struct sched *s);

/* Decides on a pod whose claims are bound or have failed. `ret_decided` is false if there is
 * none. */
KVS_MUST_USE int
sched_prepared_next(struct sched *s, uint64_t now_ms, struct sched_decision *d, bool *ret_decided);

#endif
