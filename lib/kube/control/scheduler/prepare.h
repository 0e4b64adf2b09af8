/* Claims that wait for their first pod. Where it can go depends on their volumes, and their volumes
 * on where it goes: what is wanted is collected once for the pod, and tried on each node. A pod
 * whose place is found keeps it while its claims are being bound, and is bound itself after that.
 *
 *   wants --node--> a volume for each claim, or one to be made --PREPARE--> claims bound --> BIND
 *                                                                   `-- given up: tried anew */
#ifndef KUBE_SCHED_PREPARE_H
#define KUBE_SCHED_PREPARE_H

#include "base/list.h"
#include "kube/control/scheduler/related.h"
#include "kube/control/scheduler/scheduler.h"
#include "kube/control/scheduler/verdict.h"

struct sched_node;

/* What one claim of the pod at hand can get. */
struct sched_want {
    const struct sched_claim *claim;
    const struct sched_storage_class *storage;
    struct kvs_view node; /* its volume is to be made there and nowhere else; empty: anywhere */
    bool is_prepared;     /* another pod sees to it */
    uint32_t first;       /* of sched.offers: volumes that suit, the smallest first */
    uint32_t n_offers;
    bool is_meant;               /* the only one refers to the claim already */
    struct sched_volume *chosen; /* on the last node that was tried; NULL: to be made */
};

/* What was chosen for a claim, while it is being carried out. */
struct sched_promise {
    struct kvs_view claim;
    struct kvs_view volume;
    bool is_shared; /* another pod's, which uses the same claim */
    bool is_told;   /* the claim names the node */
};

struct sched_prepared {
    struct list node; /* of sched.preparing, the first to time out first */
    struct sched_pod *pod;
    uint64_t until_ms;
    size_t n;
    struct sched_promise promises[]; /* and then their texts */
};

/* Before a pod is looked at, and then for each of its claims that waits. KVS_E_NOMEM. */
void sched_wants_clear(struct sched *s);
KVS_MUST_USE int sched_wants_add(struct sched *s,
                                 const struct sched_claim *claim,
                                 const struct sched_storage_class *storage);
/* Whether all wants can be had on the node; sets what is chosen there. SCHED_FITS, or why not. */
enum sched_said sched_wants_fit(struct sched *s, const struct sched_node *n);

/* The pod has its place and waits for its claims: as they fit on its node. Fills in the decision.
 * KVS_E_NOMEM. */
KVS_MUST_USE int
sched_prepare(struct sched *s, struct sched_pod *pod, uint64_t now_ms, struct sched_decision *d);
/* It no longer does. */
void sched_prepare_end(struct sched_pod *pod);
/* A pod that was waiting is given up; those that rely on it, too. KVS_E_NOMEM. */
KVS_MUST_USE int sched_prepare_drop(struct sched *s, struct sched_pod *pod, uint64_t now_ms);

/* When one has waited for too long. */
uint64_t sched_prepared_due_ms(const struct sched *s);

/* A decision about a pod whose claims are bound, or will not be. False: none. KVS_E_NOMEM. */
KVS_MUST_USE int
sched_prepared_next(struct sched *s, uint64_t now_ms, struct sched_decision *d, bool *ret_decided);

#endif
