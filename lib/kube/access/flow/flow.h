/* API priority and fairness: decides which requests run, which wait and which are rejected.
 *
 *   request --classify--> flow schema --> priority level --enter--> runs ------leave--> release
 *                                                            |       ^                    |
 *                                                            |--> waits in a queue <------'
 *                                                            `--> refused
 *
 * A server has a number of seats. The priority levels share them, lend each other unused ones, and
 * queue the remaining requests. The flows of a level take turns.
 *
 * The caller supplies the time, in nanoseconds from any origin, never decreasing. No clock, no I/O,
 * no background work. One thread. */
#ifndef KUBE_FLOW_FLOW_H
#define KUBE_FLOW_FLOW_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/list.h"
#include "kube/access/auth/access.h"
#include "kube/access/flow/work.h"

struct kube_flow;
struct flow_level;
struct flow_queue;
struct flow_schema;
struct flow_series;

enum kube_flow_verdict {
    KUBE_FLOW_RUNS,
    KUBE_FLOW_WAITS, /* until kube_flow_next returns it, or it gives up */
    KUBE_FLOW_REFUSED,
};

/* Why a waiting request leaves its queue. */
enum kube_flow_reason {
    KUBE_FLOW_TIMED_OUT,
    KUBE_FLOW_CANCELED,
};

/* One request. Allocated by the caller; must live from kube_flow_enter until it has left. */
struct kube_flow_request {
    /* Set by the caller before kube_flow_enter. */
    struct kube_flow_work work;
    const struct kube_user *user; /* this and `access` are for the debug pages */
    const struct kube_access *access;
    bool is_watch; /* leaves once the watch has begun */
    bool writes;
    size_t n_watchers; /* of what it writes */

    struct list node; /* in its queue, a running list or the ready list */
    struct flow_level *level;
    struct flow_series *series;
    struct flow_queue *queue;      /* NULL: none */
    struct kvs_view distinguisher; /* borrowed from `user` or `access` */
    uint64_t hash;
    uint64_t arrived_ns;
    uint64_t started_ns;
    double arrived_r; /* the level's `r` on arrival */
    enum { FLOW_OUT, FLOW_WAITING, FLOW_RUNNING } state;
    bool is_ready; /* dispatched, but not yet returned by kube_flow_next */
};

/* `seats` is the total, at least 1. Until it is configured, it has only the mandatory levels and
 * schemas. KVS_E_NOMEM. */
KVS_MUST_USE int kube_flow_new(unsigned seats, uint64_t now_ns, struct kube_flow **ret_flow);
/* All requests must have left. NULL is allowed. */
void kube_flow_free(struct kube_flow *f);

/* Takes PriorityLevelConfigurations and FlowSchemas as JSON. Invalid objects are skipped. Requests
 * in progress stay where they are. KVS_E_NOMEM: nothing has changed. */
KVS_MUST_USE int kube_flow_configure(struct kube_flow *f,
                                     const struct kvs_view *levels,
                                     size_t n_levels,
                                     const struct kvs_view *schemas,
                                     size_t n_schemas,
                                     uint64_t now_ns);

/* Finds the request's schema and level. The request borrows `user` and `access` until it has left.
 * The UIDs of both objects are valid until the next kube_flow_configure. */
void kube_flow_classify(const struct kube_flow *f,
                        const struct kube_user *user,
                        const struct kube_access *access,
                        struct kube_flow_request *r,
                        const char **ret_schema_uid,
                        const char **ret_level_uid);

/* The maximum number of seats for one request of this level. */
unsigned kube_flow_seats_max(const struct kube_flow_request *r);

enum kube_flow_verdict
kube_flow_enter(struct kube_flow *f, struct kube_flow_request *r, uint64_t now_ns);

/* Ends a running request. Its seats are freed at the next kube_flow_release, or later if its work
 * has a final phase. The caller may free the request at once. */
void kube_flow_leave(struct kube_flow *f, struct kube_flow_request *r, uint64_t now_ns);

/* Removes a waiting request from its queue. */
void kube_flow_give_up(struct kube_flow *f,
                       struct kube_flow_request *r,
                       enum kube_flow_reason reason,
                       uint64_t now_ns);

/* Frees the seats that are due. Returns when the next ones are due; UINT64_MAX: none are
 * pending. */
uint64_t kube_flow_release(struct kube_flow *f, uint64_t now_ns);

/* The next request that has waited and may now run; NULL: none. Call it after each function above
 * that takes a time. */
struct kube_flow_request *kube_flow_next(struct kube_flow *f);

/* Redistributes the seats by the levels' demand since the last call. Call it every
 * KUBE_FLOW_ADJUST_MS. */
#define KUBE_FLOW_ADJUST_MS 10000
void kube_flow_adjust(struct kube_flow *f, uint64_t now_ns);

/* The Retry-After, in seconds, for a request of this level that was rejected at `wall_s` (since
 * 1970). */
unsigned kube_flow_retry_after(struct kube_flow_request *r, uint64_t wall_s);

/* --- metrics and debug pages: page.c, dump.c -------------------------------------------------- */

/* Appends the apiserver_flowcontrol_* metrics. */
void kube_flow_metrics(struct kube_flow *f, uint64_t now_ns, struct buf *to);

enum kube_flow_dump {
    KUBE_FLOW_DUMP_LEVELS,
    KUBE_FLOW_DUMP_QUEUES,
    KUBE_FLOW_DUMP_REQUESTS,
};

/* Appends the table. `details` adds each request's user, verb and resource. `wall_ns` is the
 * wall-clock time at `now_ns`. */
void kube_flow_dump(const struct kube_flow *f,
                    enum kube_flow_dump what,
                    bool details,
                    uint64_t now_ns,
                    uint64_t wall_ns,
                    struct buf *to);

#endif
