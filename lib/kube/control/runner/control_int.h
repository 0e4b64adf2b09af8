/* Inside of the controllers' loop: keys and their queue (queue.c), one sync and its effects
 * (effect.c, run.c, send.c, answer.c), the whole (control.c). */
#ifndef KUBE_CONTROL_INT_H
#define KUBE_CONTROL_INT_H

#include "base/buf.h"
#include "base/checksum.h"
#include "base/list.h"
#include "base/map.h"
#include "kube/control/runner/control.h"
#include "kube/control/runner/events.h"

/* A key from the first change until nothing has to be done about it:
 *
 *     READY --> BUSY --done--> (freed)
 *      ^  ^      |  `--failed, or to be looked at later--> LATER --due, or a change--> READY
 *      |  `------'
 *      a change while it was busy                                                        */
enum control_key_state {
    CONTROL_KEY_READY, /* in worker->ready or worker->backlog */
    CONTROL_KEY_BUSY,  /* in a run */
    CONTROL_KEY_LATER, /* in control->later */
};

struct control_key {
    struct list node;
    struct control_worker *worker;
    enum control_key_state state;
    bool changed;      /* while busy */
    bool is_backlog;   /* while ready */
    unsigned failures; /* in a row */
    uint64_t failing_since_ns;
    uint64_t due_ns;                /* LATER: monotonic */
    uint64_t ready_ns;              /* READY: since when, monotonic */
    uint64_t rest_ns;               /* its last sync took long: not before this time, monotonic */
    bool idle;                      /* LATER: only so that it rests; forgotten then */
    size_t at;                      /* LATER: position in the heap */
    char *refusal;                  /* of the last sync's first call that was refused; NULL: none */
    struct control_answer *answers; /* to what the last syncs asked, latest first */
    uint64_t stuck_ns;              /* is_stuck: when the first of those syncs began, monotonic */
    uint64_t quiet_ns;              /* its failures are not logged before this time */
    bool is_stuck;                  /* its last syncs have failed or were slow */
    struct list behind;             /* control_run.behind_node: runs that it no longer waits for */
    struct map refused;             /* turns.c: creations that have failed, by subject */
    struct kvs_view text;
};

/* Keys by when they are due: a binary heap. */
struct control_heap {
    struct control_key **keys;
    size_t count;
    size_t capacity;
};

/* One watch of one controller. */
struct control_follow {
    struct control_worker *worker;
    struct kube_cache *cache;
    control_map_fn *map;
    bool is_needed; /* the controller names it; it does not run while the resource is not served */
    struct kube_cache_watch watch;
    struct kube_snapshot *unlisted; /* the objects from before the watch, until all are mapped */
    struct kube_keymap_at at;
    uint64_t recent; /* those with a later revision do not go to the backlog */
    bool has_recent;
};

enum { CONTROL_WRITTEN = 256, CONTROL_WAIT_BOUNDS = 10 };

/* One controller at work. */
struct control_worker {
    struct control *control;
    const struct controller *controller;
    struct kube_client *client; /* for its calls, in its name */
    void *state;
    struct kube_keymap keys; /* values: struct control_key */
    unsigned n_busy;         /* of these */
    unsigned n_slow;         /* of these: not counted against controller->syncs_max */
    size_t n_slow_runs;
    uint64_t n_retries;
    uint64_t n_adds;
    uint64_t waits[CONTROL_WAIT_BOUNDS + 1]; /* a histogram of how long keys were READY */
    double waited_s;
    struct metrics_native *native_waits;
    uint64_t log_ns; /* when `n_logged` starts again */
    unsigned n_logged;
    uint64_t n_unlogged; /* failures since the last line */
    struct list ready;
    struct list backlog; /* ready too, but only because everything is looked at */
    bool is_backlogs_turn;
    struct control_follow *follows;
    size_t n_follows;
    struct list customs; /* struct control_custom.node */
    bool stale;          /* events were missed: everything has to be looked at */
    bool is_listing;
    struct buf deferred; /* follow.c: the events that have come while it is listing */
    struct control_events *events;
    uint64_t written[CONTROL_WRITTEN]; /* revisions of its last writes, by their last bits */
};

struct control {
    struct control_options options;
    struct control_worker *workers;
    size_t n_workers;
    struct control_heap later;
    struct control_index *indexes; /* index.c */
    struct loop_hook hook;
    struct loop_timer timer;
    struct rng rng;
    uint64_t origin_ns; /* the wall clock minus the monotonic one, at the start */
    size_t n_ready;
    size_t n_busy;
    size_t n_resting;    /* of these, until the caches show what was written */
    size_t n_slow;       /* of the busy ones: their run is slow */
    size_t n_behind;     /* runs that their keys no longer wait for */
    size_t n_calls;      /* under way, and not slow */
    struct list timed;   /* control_run.timed_node, by check_ns */
    struct list starved; /* runs that wait for a call to end */
    struct list hurries; /* hurry.c */
    size_t next;         /* worker whose turn it is */
    bool is_listing;     /* some worker is */
    uint64_t catalog;    /* generation of the custom resources that are followed */
    bool has_deleted;    /* among those */
    bool started;
    bool closing;
    struct loop_task start_task;
    struct loop_task closing_task;
    size_t n_closing; /* recorders of events that are still ending */
    void (*close_cb)(void *ctx);
    void *close_ctx;
    struct map contests; /* contest.c */
    uint64_t expiry_ns;  /* when those that are over are next dropped */
};

struct control_map {
    struct control_follow *follow;
    uint64_t revision; /* of the change; 0: the object has been there */
    bool is_listing;   /* keys go to the backlog, */
    size_t n_ahead;    /* except for this many; one object can name all nodes */
};

/* By the name that a controller uses; NULL for a custom resource that has gone (read.c). */
const struct kube_resource *control_named(struct control *c, const char *name);

/* --- gap.c ------------------------------------------------------------------------------------ */

/* Maps the deletions that the caches have missed. All of them must be loaded. */
void control_map_vanished(struct control *c);
/* Releases the objects from before a gap, and says whether to keep those of the next one. */
void control_keep_former(struct control *c, bool keeps);

/* --- custom.c: watches of custom resources, which come and go ----------------------------------
 */

/* One of them, for a controller that watches everything. */
struct control_custom {
    struct list node;
    struct control_follow follow;
    struct kube_cache_wait wait; /* until it is loaded */
    uint64_t until_ns;           /* monotonic; 0 unless its resource is deleted */
};

/* Follows those that are new, and drops those that are deleted. False if there is no memory. */
bool control_follow_customs(struct control *c);
/* All objects are looked at again. */
void control_list_customs(struct control_worker *w);
void control_close_customs(struct control_worker *w);

/* --- follow.c --------------------------------------------------------------------------------- */

/* Maps all objects at once, and follows their changes. False if the cache is being loaded, or there
 * is no memory. */
bool control_follow_list(struct control_follow *f);
/* The same for all workers that are stale, until a time of the monotonic clock. False: it has to be
 * called again before anything is synced. All caches must be loaded. */
bool control_list_stale(struct control *c, uint64_t until_ns);
/* Drops what the worker has not seen yet. */
void control_list_free(struct control_worker *w);

/* --- hurry.c ---------------------------------------------------------------------------------- */

void control_close_hurries(struct control *c, bool only_deleted);

/* --- queue.c ---------------------------------------------------------------------------------- */

/* Out of memory is not survived by a queue that may not forget: tried again by listing (control.c).
 * KVS_E_NOMEM. */
KVS_MUST_USE int control_queue_add(struct control_worker *w, struct kvs_view text);
/* The same for a key that probably needs nothing. Such keys alternate with the others. */
KVS_MUST_USE int control_queue_add_backlog(struct control_worker *w, struct kvs_view text);
/* The next key that is ready, BUSY from now on; NULL if there is none, or the controller has as
 * many in sync as it may have. */
struct control_key *control_queue_take(struct control_worker *w);
/* Its sync has kept the loop busy for so long: a key gets a fifth of the time at most. */
void control_queue_rest(struct control_key *k, uint64_t cost_ns);
/* The sync is over, or goes on behind. `again_ns` 0: not to be looked at again by time. */
void control_queue_done(struct control_key *k, bool failed, uint64_t again_ns);
/* A run behind has had answers: the key comes again, after its back-off if one was a failure. */
void control_queue_late(struct control_key *k, bool failed);
/* Keys that are due become ready. */
void control_queue_due(struct control *c, uint64_t now_ns);
void control_queue_free(struct control_worker *w);
/* Each is one allocation, with its texts. */
void control_answers_free(struct control_answer *first);

/* --- index.c ---------------------------------------------------------------------------------- */

/* The objects of a cache whose `field` (a literal; NULL: the uid of the controller) has this value,
 * and that are in `namespace` ("name/"; empty: any), in order. NULL: there is no index, for one
 * look or without memory, and all have to be looked at. */
struct control_index *control_index_seek(struct control *c,
                                         struct kube_cache *cache,
                                         const char *field,
                                         struct kvs_view value,
                                         struct kvs_view namespace,
                                         struct kube_keymap_at *ret_at);
enum { CONTROL_SCAN_MAX = 64 }; /* so many objects are not worth an index of labels */

/* The same for the rarest label that the selector requires. */
struct control_index *control_index_select(struct control *c,
                                           struct kube_cache *cache,
                                           const struct kube_label_selector *selector,
                                           struct kvs_view namespace,
                                           struct kvs_view *ret_value,
                                           struct kube_keymap_at *ret_at);
/* The next one, borrowed until the cache changes; NULL: no more of this value. */
struct kube_item *
control_index_next(struct control_index *x, struct kvs_view value, struct kube_keymap_at *at);
void control_index_free(struct control *c, bool only_deleted);

/* --- one sync --------------------------------------------------------------------------------- */

enum control_method {
    CONTROL_CREATE,
    CONTROL_UPDATE,
    CONTROL_PATCH,
    CONTROL_DELETE,
    CONTROL_REQUEST,
    CONTROL_ASK,     /* the API */
    CONTROL_CONSULT, /* somebody else */
};

enum { CONTROL_EVENTS_MAX = 2 };

/* An event that an effect's end brings; everything is in the run's arena. */
struct control_notice {
    bool if_failed;
    struct control_event event; /* its message has "%N" or "%M" */
};

/*     BLOCKED --> READY --> SENT --> OVER
 *        `----------`--given up-------^      */
enum control_effect_state {
    CONTROL_EFFECT_BLOCKED, /* until the run starts, and while it needs others */
    CONTROL_EFFECT_READY,   /* in its lane */
    CONTROL_EFFECT_SENT,
    CONTROL_EFFECT_OVER,
};

struct control_dependent {
    struct control_dependent *next; /* an earlier one */
    struct control_effect *effect;
};

enum control_lane_kind {
    CONTROL_LANE_PLAIN,
    CONTROL_LANE_CREATE,
    CONTROL_LANE_RETRY, /* creations that have failed before */
    CONTROL_LANES,
};

/* Effects that wait to be sent. A lane of creations has at most 1 + `extra` calls under way. */
struct control_lane {
    struct list ready;
    size_t n_calls;
    size_t extra;
    struct kvs_view last; /* the body of the last call */
    bool is_stopped;
};

static inline uint64_t control_subject_id(struct kvs_view text, uint64_t seed)
{
    return checksum64(text.len == 0 ? "" : text.data, text.len, seed);
}

struct control_effect {
    struct control_run *run;
    struct control_effect *next;
    enum control_method method;
    const char *verb; /* HTTP's */
    enum control_effect_state state;
    enum control_lane_kind lane;
    struct list node; /* in its lane */
    uint64_t subject;
    uint64_t contest; /* the key in control->contests; 0: it is not followed */
    size_t n_needed;  /* effects that have yet to succeed */
    struct control_dependent *dependents;
    bool is_slow;                         /* not counted in control->n_calls */
    const struct kube_resource *resource; /* NULL: any request */
    struct kvs_view path;
    struct kvs_view body;
    struct control_notice notices[CONTROL_EVENTS_MAX];
    size_t n_notices;
    struct kube_call call;
    struct kube_cache_wait wait;
};

/* Its answer is for the next sync. */
static inline bool control_is_question(const struct control_effect *e)
{
    return e->method == CONTROL_ASK || e->method == CONTROL_CONSULT;
}

/* A sync and what it ordered. */
struct control_run {
    struct control_sync sync;
    struct arena arena;
    struct control_worker *worker;
    struct control_key *key;
    struct list node; /* in control->starved */
    struct control_effect *effects;
    struct control_effect **effects_end;
    struct control_said *said; /* events without a condition, in order */
    struct control_said **said_end;
    struct control_lane lanes[CONTROL_LANES];
    struct list timed_node;
    struct list behind_node;
    uint64_t begin_ns; /* monotonic */
    uint64_t check_ns; /* its calls are slow then */
    size_t created_bytes;
    uint64_t turn;    /* the subject of the failed creation that is tried again */
    bool has_more;    /* the key comes again at once, unless the run fails */
    bool has_untried; /* it has built a creation that has not failed before */
    bool has_looked;  /* the controller's sync has run */
    bool is_slow;
    bool has_refusal;                    /* key->refusal is of this run */
    bool has_news;                       /* answers that the queue has not been told of */
    size_t n_calls;                      /* under way */
    size_t n_waits;                      /* for caches */
    bool resting;                        /* counted in control->n_resting */
    uint64_t again_ms;                   /* UINT64_MAX: not */
    bool failed;                         /* since the queue was last told */
    const struct control_answer *answer; /* without a key */
    struct buf *explain; /* control_explain: what is ordered is written here, in order */
};

struct control_said {
    struct control_said *next;
    struct control_event event;
};

/* Runs the controller's sync of a key. */
void control_run_init(struct control_run *r,
                      struct control_worker *w,
                      struct kvs_view key,
                      uint64_t now_ns,
                      struct rng *rng);
void control_run_fini(struct control_run *r);
/* Carries out what was ordered; ends with control_queue_done and frees the run. */
void control_run_start(struct control_run *r);
/* Sends what may be sent, and ends the run if nothing is left. May free it. */
void control_run_step(struct control_run *r);
/* Runs that have waited for CONTROL_SLOW_MS make room for others. */
void control_runs_check(struct control *c, uint64_t now_ns);

/* --- send.c ----------------------------------------------------------------------------------- */

/* Makes the effects ready that need no other. */
void control_send_begin(struct control_run *r);
void control_send(struct control_run *r);
/* Gives up an effect that has not been sent, and all that need it. */
void control_send_drop(struct control_effect *e);
/* The calls under way are slow: they no longer count against the limit of all runs. */
void control_send_slow(struct control_run *r);
/* After control->n_calls has fallen. */
void control_send_starved(struct control *c);

/* --- answer.c --------------------------------------------------------------------------------- */

/* Records the answer to an effect, in the call's callback. True if it has succeeded. */
bool control_judge(struct control_effect *e);
/* Logs that a sync could not order anything. */
void control_tell_no_memory(struct control_key *k);

/* --- contest.c -------------------------------------------------------------------------------- */

/* Call when an effect has succeeded, in the call's callback. */
void control_contest_note(const struct control_effect *e);
/* Gives up the updates of objects that are contested; the key comes again when they are free. */
void control_contest_hold(struct control_run *r);
/* Drops those that are over at this time; UINT64_MAX frees everything. */
void control_contests_expire(struct control *c, uint64_t now_ns);

/* --- metrics.c -------------------------------------------------------------------------------- */

/* Call when a READY key is taken. */
void control_measure_wait(const struct control_key *k);

/* --- overlap.c -------------------------------------------------------------------------------- */

/* True if the caches show what the runs behind have written; otherwise the key comes again. */
bool control_overlap_is_seen(struct control_run *r);
/* Leaves each subject to one run of the key. */
void control_overlap_divide(struct control_run *r);

/* --- turns.c ---------------------------------------------------------------------------------- */

/* Before the sync: sets r->turn. */
void control_turns_begin(struct control_run *r);
/* After it: gives each creation its lane, or drops it. */
void control_turns_assign(struct control_run *r);
/* `is_acceptable`: the answer has nothing against this creation in particular. */
void control_turns_note(const struct control_effect *e, bool is_acceptable);
/* How often the creation whose turn is next has failed; 0: there is none. */
unsigned control_turns_failures(const struct control_key *k);
void control_turns_clear(struct control_key *k);

/* --- control.c -------------------------------------------------------------------------------- */

/* Without `events`, watches and a loop it serves one sync (explain.c). KVS_E_NOMEM. */
KVS_MUST_USE int control_worker_init(struct control_worker *w,
                                     struct control *c,
                                     const struct controller *controller);
/* Something has ended: looks whether all has, when closing. Last use of `c`. */
void control_maybe_closed(struct control *c);
/* Makes a run of a key and starts it. */
void control_run_key(struct control_worker *w, struct control_key *k);

#endif
