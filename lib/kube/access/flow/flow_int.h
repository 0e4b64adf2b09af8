/* Inside of the room: a priority level with its queues, and what schemas match.
 *
 * Work is measured in seat-seconds: a queue's `next_r` is how far its flows have got by what they
 * were given, a level's `r` how far the queue was that had the last turn. One that begins to be
 * busy begins there. The queue that would be done first with its oldest request has the next turn
 * (start-time fair queuing; kube-apiserver takes what each queue could have been given by now,
 * which is more than they get while a wide request gathers its seats, so that newcomers fall
 * behind). */
#ifndef KUBE_FLOW_FLOW_INT_H
#define KUBE_FLOW_FLOW_INT_H

#include "base/arena.h"
#include "base/map.h"
#include "kube/access/flow/flow.h"
#include "kube/access/flow/series.h"
#include "kube/object/json/json.h"

#define FLOW_EXEMPT    "exempt"
#define FLOW_CATCH_ALL "catch-all"

enum { FLOW_HAND_MAX = 15, FLOW_UID_SIZE = 64 };

/* --- a priority level: level.c, queue.c ------------------------------------------------------- */

struct flow_level_spec {
    bool is_exempt;
    double shares;
    double lendable;   /* part of its seats, 0 to 1 */
    double borrowing;  /* as much again, at most; below 0: any number */
    uint32_t n_queues; /* 0: what finds no seat is refused */
    uint32_t hand;
    uint32_t queue_length;
};

/* Exists while a request waits in it or runs from it. */
struct flow_queue {
    struct list node; /* in level->waiting, or the level's pool */
    uint32_t number;
    unsigned n_waiting;
    unsigned n_running;
    unsigned seats_waiting; /* of the first phase */
    unsigned most_waiting;  /* of the wider phase */
    unsigned seats_running;
    double work_waiting;
    double next_r;
    struct list requests; /* waiting, the oldest first */
    struct list running;
};

struct flow_level {
    struct list node; /* in flow->levels, by name */
    char *name;
    char uid[FLOW_UID_SIZE];
    struct flow_level_spec spec;
    bool is_leaving; /* its object has gone: it ends when it is empty */
    /* While the levels are configured: */
    bool is_wanted;
    struct flow_level_spec wanted;
    char wanted_uid[FLOW_UID_SIZE];

    /* In seats. */
    unsigned nominal;
    unsigned least; /* what it does not lend */
    unsigned most;  /* with what it may borrow */
    unsigned current;
    unsigned request_most; /* one request */
    double spare_limit;    /* what use is measured against if there is none: a tenth of all */

    unsigned n_waiting;
    unsigned seats_waiting;
    unsigned n_running;
    unsigned seats_taken;
    unsigned seats_ending; /* of those, free at the next release */
    unsigned n_holds;      /* seats that are taken for a while longer */

    struct map queues;
    struct list waiting; /* queues with requests that wait: who had a turn stands at the end */
    struct list pool;    /* queues that are not in use */
    struct list running; /* requests of no queue */
    uint64_t n_dealt;
    double r;
    uint64_t at_ns; /* what is true now has been since then */

    struct flow_demand demand;
    struct flow_level_figures figures;
    struct flow_retry retry;
};

KVS_MUST_USE int level_new(struct kvs_view name, uint64_t now_ns, struct flow_level **ret_level);
void level_free(struct flow_level *l);
bool level_is_idle(const struct flow_level *l);

/* Time passes: to be called before anything changes. */
void level_sync(struct flow_level *l, uint64_t now_ns);

enum kube_flow_verdict level_enter(struct flow_level *l, struct kube_flow_request *r);
void level_leave(struct flow_level *l, struct kube_flow_request *r);
void level_give_up(struct flow_level *l, struct kube_flow_request *r, enum kube_flow_reason reason);
void level_free_seats(struct flow_level *l, unsigned n);

/* Lets in whom there are seats for, and puts them at the end of `to`. */
void level_dispatch(struct flow_level *l, struct list *to);

/* The queue for the next request of a flow: the one with the least to do of those that the flow's
 * hash deals it. NULL: out of memory. */
struct flow_queue *queue_pick(struct flow_level *l, uint64_t hash);
void queue_add(struct flow_level *l, struct flow_queue *q, struct kube_flow_request *r);
void queue_remove(struct flow_level *l, struct flow_queue *q, struct kube_flow_request *r);
/* Whose oldest request is next; NULL: nobody waits. */
struct flow_queue *queue_next(struct flow_level *l);
void queue_run(struct flow_level *l, struct flow_queue *q, struct kube_flow_request *r);
void queue_done(struct flow_level *l, struct flow_queue *q, struct kube_flow_request *r);
/* It may have no more to do. */
void queue_rest(struct flow_level *l, struct flow_queue *q);
struct kube_flow_request *queue_oldest(const struct flow_queue *q);

/* The wider of both phases. */
static inline unsigned work_most(const struct kube_flow_work *w)
{
    return w->seats > w->final_seats ? w->seats : w->final_seats;
}

/* --- what levels get: share.c ----------------------------------------------------------------- */

struct flow_share {
    double least;
    double most;
    double wanted; /* at least `least` */
    double given;  /* out */
};

/* Divides `sum` in the proportion of what is wanted, as far as the limits let it; returns the part
 * of what they want that those get who are not at a limit. Pure. */
double share_divide(struct flow_share *shares, size_t n, double sum);

/* The seats of all levels, by their shares; then by what they need. */
void share_settle(struct kube_flow *f);
void share_adjust(struct kube_flow *f);

/* --- flow schemas: schema.c, match.c ---------------------------------------------------------- */

struct flow_texts {
    const struct kvs_view *items;
    size_t n;
    bool any; /* "*" */
};

enum flow_subject_kind { FLOW_SUBJECT_USER, FLOW_SUBJECT_GROUP, FLOW_SUBJECT_ACCOUNT };

struct flow_subject {
    enum flow_subject_kind kind;
    bool any;
    struct kvs_view name;
    struct kvs_view namespace;
};

struct flow_rule {
    struct flow_texts verbs;
    struct flow_texts groups;
    struct flow_texts resources;
    struct flow_texts namespaces;
    struct flow_texts paths;
    bool cluster_scope;
};

/* Who, and what they ask for: of resources, of paths. */
struct flow_rules {
    const struct flow_subject *subjects;
    size_t n_subjects;
    const struct flow_rule *resources;
    size_t n_resources;
    const struct flow_rule *paths;
    size_t n_paths;
};

struct flow_schema {
    struct kvs_view name;
    const char *uid;
    struct kvs_view level_name;
    int64_t precedence;
    enum { FLOW_BY_NOTHING, FLOW_BY_USER, FLOW_BY_NAMESPACE } distinguisher;
    uint64_t hash; /* of its name */
    const struct flow_rules *rules;
    size_t n_rules;
    struct flow_level *level;
    struct flow_series *series;
};

/* From an object; all of it in `arena`. KVS_E_NOMEM. */
KVS_MUST_USE int
schema_read(struct arena *arena, yyjson_mut_val *object, struct flow_schema *ret_schema);
bool schema_matches(const struct flow_schema *s,
                    const struct kube_user *user,
                    const struct kube_access *access);

/* From an object. False: it cannot be used. */
bool level_read(yyjson_mut_val *object, struct flow_level_spec *ret_spec);

/* --- what is configured: configure.c ---------------------------------------------------------- */

/* Levels that nobody wants and nobody is in end. True if there were any. */
bool configure_reap(struct kube_flow *f);

/* --- all of it: flow.c ------------------------------------------------------------------------ */

/* Seats that stay taken after their request has gone. */
struct flow_hold {
    uint64_t until_ns;
    struct flow_level *level;
    unsigned seats;
};

struct kube_flow {
    unsigned seats;
    unsigned nominal_sum; /* of all levels: more than `seats`, since theirs are rounded up */
    struct list levels;
    struct flow_share *shares; /* room for one of each */
    struct arena arena;        /* of the schemas */
    struct flow_schema *schemas;
    size_t n_schemas;
    struct list series;
    struct list ready;       /* requests for kube_flow_next */
    bool is_ending;          /* a level has seats_ending */
    struct flow_hold *holds; /* a heap: the next to end is the first */
    size_t n_holds;
    size_t holds_capacity;
    struct flow_figures figures;
};

/* Time passes for a number of requests, waiting or running, that read or write; then it changes. */
void flow_count(struct kube_flow *f, bool runs, bool writes, int by, uint64_t now_ns);

#endif
