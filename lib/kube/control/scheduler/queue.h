/* Pods that wait for a node.
 *
 *     new ---> ACTIVE ---(tried)---> on a node
 *                ^  \
 *                |   `--(no node)--> BLOCKED --(something helps)--> BACKOFF or ACTIVE
 *                |                                                    |
 *                `-----------------(1 s, 2 s, ... 10 s are over)------'
 *
 * Blocked pods are kept by class. When something happens that may help one, one of them is woken;
 * if it finds a node, the next one is, since there may be room for more: a thousand equal pods are
 * not tried for one place. */
#ifndef KUBE_SCHED_QUEUE_H
#define KUBE_SCHED_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include "base/attr.h"

struct sched;
struct sched_class;
struct sched_pod;

struct sched_heap {
    struct sched_wait **at;
    size_t count;
    size_t capacity;
    bool (*before)(const struct sched_wait *a, const struct sched_wait *b);
};

enum sched_place {
    SCHED_PLACE_NONE, /* on a node, or not for us */
    SCHED_PLACE_GATED,
    SCHED_PLACE_ACTIVE,
    SCHED_PLACE_BACKOFF,
    SCHED_PLACE_BLOCKED,
};

/* A pod in the queue. */
struct sched_wait {
    struct sched_pod *pod;
    enum sched_place place;
    size_t at;         /* in its heap */
    uint64_t since_ms; /* in the queue */
    uint64_t until_ms; /* of its backoff */
    uint64_t order;    /* of equals */
    unsigned attempts;
    bool was_active;
    uint64_t queued_ms; /* as in struct sched_history */
    uint64_t tried_ms;
};

void sched_queue_init(struct sched *s);
void sched_queue_fini(struct sched *s);

/* A pod that is new, or has become another one: to be tried now, unless it is gated. KVS_E_NOMEM.
 */
KVS_MUST_USE int sched_queue_add(struct sched *s, struct sched_pod *pod, uint64_t now_ms);
/* From wherever it is. Harmless if it does not wait. */
void sched_queue_remove(struct sched *s, struct sched_pod *pod);

/* Time has passed: backoffs are over. KVS_E_NOMEM. */
KVS_MUST_USE int sched_queue_tick(struct sched *s, uint64_t now_ms);
/* The next one to be tried; NULL if there is none now. */
struct sched_pod *sched_queue_pop(struct sched *s);

/* It was tried in vain. KVS_E_NOMEM. */
KVS_MUST_USE int sched_queue_block(struct sched *s, struct sched_pod *pod, uint64_t now_ms);
/* It had a node and did not get there. KVS_E_NOMEM. */
KVS_MUST_USE int sched_queue_retry(struct sched *s, struct sched_pod *pod, uint64_t now_ms);

/* A blocked pod may have a chance now; harmless if it is not blocked. KVS_E_NOMEM. */
KVS_MUST_USE int sched_queue_wake(struct sched *s, struct sched_pod *pod, uint64_t now_ms);
/* One blocked pod of the class; harmless if there is none. KVS_E_NOMEM. */
KVS_MUST_USE int
sched_queue_wake_class(struct sched *s, struct sched_class *class, uint64_t now_ms);

#endif
