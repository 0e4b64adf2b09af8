/* API priority and fairness: which request runs now, which waits, which is refused.
 *
 *   request --classify--> flow schema --> priority level --enter--> runs ------leave--> release
 *                                                            |       ^                    |
 *                                                            |--> waits in a queue <------'
 *                                                            `--> refused
 *
 * A server has a number of seats. The priority levels share them, lend each other what they do not
 * need, and have queues for the rest, from which their flows take turns.
 *
 * Time is what the caller says, in nanoseconds from any beginning, never backwards. No clock, no
 * I/O, nothing runs by itself. One thread. */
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
    KUBE_FLOW_WAITS, /* until kube_flow_next hands it out, or it gives up */
    KUBE_FLOW_REFUSED,
};

/* Why a waiting request leaves its queue. */
enum kube_flow_reason {
    KUBE_FLOW_TIMED_OUT,
    KUBE_FLOW_CANCELED,
};

/* One request, in its owner's memory from kube_flow_enter until it has left. */
struct kube_flow_request {
    /* The owner's, set before kube_flow_enter. */
    struct kube_flow_work work;
    const struct kube_user *user; /* of these two the debugging pages tell */
    const struct kube_access *access;
    bool is_watch; /* it is over when the watch has begun */
    bool writes;
    size_t n_watchers; /* of what it writes */

    struct list node; /* in its queue, among those that run, or among those that may */
    struct flow_level *level;
    struct flow_series *series;
    struct flow_queue *queue;      /* NULL: none */
    struct kvs_view distinguisher; /* borrowed from `user` or `access` */
    uint64_t hash;
    uint64_t arrived_ns;
    uint64_t started_ns;
    double arrived_r; /* the level's progress then */
    enum { FLOW_OUT, FLOW_WAITING, FLOW_RUNNING } state;
    bool is_ready; /* it runs after a wait, and kube_flow_next has not told yet */
};

/* `seats` in all, at least 1. Until it is configured it has what it can never be without: the
 * mandatory levels and schemas. KVS_E_NOMEM. */
KVS_MUST_USE int kube_flow_new(unsigned seats, uint64_t now_ns, struct kube_flow **ret_flow);
/* No request is in it. NULL is allowed. */
void kube_flow_free(struct kube_flow *f);

/* Objects as JSON texts: PriorityLevelConfigurations and FlowSchemas. What cannot be used is left
 * out. Requests under way stay where they are. KVS_E_NOMEM: everything is as it was. */
KVS_MUST_USE int kube_flow_configure(struct kube_flow *f,
                                     const struct kvs_view *levels,
                                     size_t n_levels,
                                     const struct kvs_view *schemas,
                                     size_t n_schemas,
                                     uint64_t now_ns);

/* Where the request belongs; sets its user and access, which it borrows until it has left. The UIDs
 * of both objects live until the next kube_flow_configure. */
void kube_flow_classify(const struct kube_flow *f,
                        const struct kube_user *user,
                        const struct kube_access *access,
                        struct kube_flow_request *r,
                        const char **ret_schema_uid,
                        const char **ret_level_uid);

/* As many seats as a request of this level may ask for. */
unsigned kube_flow_seats_max(const struct kube_flow_request *r);

enum kube_flow_verdict
kube_flow_enter(struct kube_flow *f, struct kube_flow_request *r, uint64_t now_ns);

/* One that ran has ended. Its seats are free at the next kube_flow_release, or later if its work
 * says so; the request itself is its owner's again. */
void kube_flow_leave(struct kube_flow *f, struct kube_flow_request *r, uint64_t now_ns);

/* One that waits does so no longer. */
void kube_flow_give_up(struct kube_flow *f,
                       struct kube_flow_request *r,
                       enum kube_flow_reason reason,
                       uint64_t now_ns);

/* Frees seats that are due. Returns when more of them will be; UINT64_MAX: none are known. */
uint64_t kube_flow_release(struct kube_flow *f, uint64_t now_ns);

/* One that has waited and runs now; NULL: no more. To be asked after each call above that has a
 * time. */
struct kube_flow_request *kube_flow_next(struct kube_flow *f);

/* Divides the seats anew, by what the levels needed since the last time: every
 * KUBE_FLOW_ADJUST_MS. */
#define KUBE_FLOW_ADJUST_MS 10000
void kube_flow_adjust(struct kube_flow *f, uint64_t now_ns);

/* In how many seconds a client of this level that was refused at `wall_s` (since 1970) should try
 * again. */
unsigned kube_flow_retry_after(struct kube_flow_request *r, uint64_t wall_s);

/* --- for people: page.c, dump.c --------------------------------------------------------------- */

/* Appends apiserver_flowcontrol_* as /metrics has them. */
void kube_flow_metrics(struct kube_flow *f, uint64_t now_ns, struct buf *to);

enum kube_flow_dump {
    KUBE_FLOW_DUMP_LEVELS,
    KUBE_FLOW_DUMP_QUEUES,
    KUBE_FLOW_DUMP_REQUESTS,
};

/* Appends the table. `details`: of requests also what they ask for. `wall_ns` is what clocks on the
 * wall show at `now_ns`. */
void kube_flow_dump(const struct kube_flow *f,
                    enum kube_flow_dump what,
                    bool details,
                    uint64_t now_ns,
                    uint64_t wall_ns,
                    struct buf *to);

#endif
