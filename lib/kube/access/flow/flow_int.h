/* Internal: priority levels with their queues, and flow schemas.
 *
 * Work is measured in seat-seconds. A queue's `next_r` is the work that its flows have been given,
 * and a level's `r` is that of the queue that was served last. A queue that becomes busy starts at
 * `r`. The queue whose oldest request would finish first is served next. This is start-time fair
 * queuing. kube-apiserver uses the work that each queue could have been given by now, which is more
 * than they get while a wide request waits for its seats, so that new queues fall behind. */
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
    double lendable;   /* fraction of its seats, 0 to 1 */
    double borrowing;  /* limit, relative to its seats; negative: none */
    uint32_t n_queues; /* 0: requests without a seat are rejected */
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
    struct list requests; /* waiting, oldest first */
    struct list running;
};

struct flow_level {
    struct list node; /* in flow->levels, by name */
    char *name;
    char uid[FLOW_UID_SIZE];
    struct flow_level_spec spec;
    bool is_leaving; /* its object was deleted: freed once it is idle */
    /* Used during kube_flow_configure. */
    bool is_wanted;
    struct flow_level_spec wanted;
    char wanted_uid[FLOW_UID_SIZE];

    /* In seats. */
    unsigned nominal;
    unsigned least; /* never lent */
    unsigned most;  /* including what it may borrow */
    unsigned current;
    unsigned request_most; /* limit for one request */
    double spare_limit;    /* base of utilization if `current` is 0: a tenth of all seats */

    unsigned n_waiting;
    unsigned seats_waiting;
    unsigned n_running;
    unsigned seats_taken;
    unsigned seats_ending; /* taken seats that the next release frees */
    unsigned n_holds;      /* its entries in flow->holds */

    struct map queues;
    struct list waiting; /* queues with waiting requests; the last one served is at the end */
    struct list pool;    /* queues that are not in use */
    struct list running; /* requests without a queue */
    uint64_t n_dealt;
    double r;
    uint64_t at_ns; /* when the statistics were last updated */

    struct flow_demand demand;
    struct flow_level_figures figures;
    struct flow_retry retry;
};

KVS_MUST_USE int level_new(struct kvs_view name, uint64_t now_ns, struct flow_level **ret_level);
void level_free(struct flow_level *l);
bool level_is_idle(const struct flow_level *l);

/* Updates the statistics to `now_ns`. Call it before any change. */
void level_sync(struct flow_level *l, uint64_t now_ns);

enum kube_flow_verdict level_enter(struct flow_level *l, struct kube_flow_request *r);
void level_leave(struct flow_level *l, struct kube_flow_request *r);
void level_give_up(struct flow_level *l, struct kube_flow_request *r, enum kube_flow_reason reason);
void level_free_seats(struct flow_level *l, unsigned n);

/* Starts the waiting requests that have seats, and appends them to `to`. */
void level_dispatch(struct flow_level *l, struct list *to);

/* The queue for the next request of a flow: the one with the least work in the hand that the flow's
 * hash selects. NULL: out of memory. */
struct flow_queue *queue_pick(struct flow_level *l, uint64_t hash);
void queue_add(struct flow_level *l, struct flow_queue *q, struct kube_flow_request *r);
void queue_remove(struct flow_level *l, struct flow_queue *q, struct kube_flow_request *r);
/* The queue to serve next; NULL: no request is waiting. */
struct flow_queue *queue_next(struct flow_level *l);
void queue_run(struct flow_level *l, struct flow_queue *q, struct kube_flow_request *r);
void queue_done(struct flow_level *l, struct flow_queue *q, struct kube_flow_request *r);
/* Releases the queue if it has no waiting or running requests. */
void queue_rest(struct flow_level *l, struct flow_queue *q);
struct kube_flow_request *queue_oldest(const struct flow_queue *q);

/* The seats of the wider phase. */
static inline unsigned work_most(const struct kube_flow_work *w)
{
    return w->seats > w->final_seats ? w->seats : w->final_seats;
}

/* --- seat allocation: share.c ----------------------------------------------------------------- */

struct flow_share {
    double least;
    double most;
    double wanted; /* at least `least` */
    double given;  /* out */
};

/* Divides `sum` in proportion to `wanted`, within the limits. Returns the fraction of `wanted` that
 * the shares which are not at a limit get. Pure. */
double share_divide(struct flow_share *shares, size_t n, double sum);

/* Allocates the seats of all levels by their shares; then by their demand. */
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

/* Subjects, with their resource rules and non-resource rules. */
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

/* Parses a FlowSchema into `arena`. KVS_E_NOMEM. */
KVS_MUST_USE int
schema_read(struct arena *arena, yyjson_mut_val *object, struct flow_schema *ret_schema);
bool schema_matches(const struct flow_schema *s,
                    const struct kube_user *user,
                    const struct kube_access *access);

/* Parses a PriorityLevelConfiguration. False if it is invalid. */
bool level_read(yyjson_mut_val *object, struct flow_level_spec *ret_spec);

/* --- configuration: configure.c --------------------------------------------------------------- */

/* Frees the deleted levels that are idle. True if there were any. */
bool configure_reap(struct kube_flow *f);

/* --- the server: flow.c ----------------------------------------------------------------------- */

/* Seats that stay taken after their request has ended. */
struct flow_hold {
    uint64_t until_ns;
    struct flow_level *level;
    unsigned seats;
};

struct kube_flow {
    unsigned seats;
    unsigned nominal_sum; /* of all levels; may exceed `seats`, since theirs are rounded up */
    struct list levels;
    struct flow_share *shares; /* one slot for each level */
    struct arena arena;        /* of the schemas */
    struct flow_schema *schemas;
    size_t n_schemas;
    struct list series;
    struct list ready;       /* requests for kube_flow_next */
    bool is_ending;          /* a level has seats_ending */
    struct flow_hold *holds; /* a min-heap by until_ns */
    size_t n_holds;
    size_t holds_capacity;
    struct flow_figures figures;
};

/* Records how long the count of waiting or running reads or writes has lasted, then adds `by`. */
void flow_count(struct kube_flow *f, bool runs, bool writes, int by, uint64_t now_ns);

#endif
