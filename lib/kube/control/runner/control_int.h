/* Inside of the controllers' loop: keys and their queue (queue.c), one sync and its effects
 * (sync.c, effect.c, run.c), the whole (control.c). */
#ifndef KUBE_CONTROL_INT_H
#define KUBE_CONTROL_INT_H

#include "base/buf.h"
#include "base/list.h"
#include "kube/control/runner/control.h"
#include "kube/control/runner/events.h"

/* A key from the first change until nothing has to be done about it:
 *
 *     READY --> BUSY --done--> (freed)
 *      ^  ^      |  `--failed, or to be looked at later--> LATER --due, or a change--> READY
 *      |  `------'
 *      a change while it was busy                                                        */
enum control_key_state {
    CONTROL_KEY_READY, /* in worker->ready */
    CONTROL_KEY_BUSY,  /* in a run */
    CONTROL_KEY_LATER, /* in control->later */
};

struct control_key {
    struct list node;
    struct control_worker *worker;
    enum control_key_state state;
    bool changed;                   /* while busy */
    unsigned failures;              /* in a row */
    uint64_t due_ns;                /* LATER: monotonic */
    uint64_t rest_ns;               /* its last sync took long: not before this time, monotonic */
    bool idle;                      /* LATER: only so that it rests; forgotten then */
    size_t at;                      /* LATER: position in the heap */
    char *refusal;                  /* of the last sync's first call that was refused; NULL: none */
    struct control_answer *answers; /* to what the last syncs asked, latest first */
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
};

enum { CONTROL_WRITTEN = 256 };

/* One controller at work. */
struct control_worker {
    struct control *control;
    const struct controller *controller;
    struct kube_client *client; /* for its calls, in its name */
    void *state;
    struct kube_keymap keys; /* values: struct control_key */
    unsigned n_busy;         /* of these */
    struct list ready;
    struct control_follow *follows;
    size_t n_follows;
    struct list customs; /* struct control_custom.node */
    bool stale;          /* events were missed: everything has to be looked at */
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
    size_t n_ready;
    size_t n_busy;
    size_t n_resting;    /* of these, until the caches show what was written */
    size_t n_calls;      /* under way */
    struct list starved; /* runs that wait for a call to end */
    struct list hurries; /* hurry.c */
    size_t next;         /* worker whose turn it is */
    uint64_t catalog;    /* generation of the custom resources that are followed */
    bool started;
    bool closing;
    struct loop_task start_task;
    struct loop_task closing_task;
    size_t n_closing; /* recorders of events that are still ending */
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

struct control_map {
    struct control_follow *follow;
    uint64_t revision; /* of the change; 0: the object has been there */
};

/* By the name that a controller uses; NULL for a custom resource that has gone (read.c). */
const struct kube_resource *control_named(struct control *c, const char *name);

/* --- custom.c: watches of custom resources, which come and go ----------------------------------
 */

/* One of them, for a controller that watches everything. */
struct control_custom {
    struct list node;
    struct control_follow follow;
    struct kube_cache_wait wait; /* until it is loaded */
};

/* Follows those that have been defined since the last time. False if there is no memory. */
bool control_follow_customs(struct control *c);
/* All objects are looked at again. */
void control_list_customs(struct control_worker *w);
void control_close_customs(struct control_worker *w);
/* False if the cache is being loaded (control.c). */
bool control_follow_list(struct control_follow *f);

/* --- hurry.c ---------------------------------------------------------------------------------- */

void control_close_hurries(struct control *c);

/* --- queue.c ---------------------------------------------------------------------------------- */

/* Out of memory is not survived by a queue that may not forget: tried again by listing (control.c).
 * KVS_E_NOMEM. */
KVS_MUST_USE int control_queue_add(struct control_worker *w, struct kvs_view text);
/* The next key that is ready, BUSY from now on; NULL if there is none, or the controller has as
 * many in sync as it may have. */
struct control_key *control_queue_take(struct control_worker *w);
/* Its sync has kept the loop busy for so long: a key gets a fifth of the time at most. */
void control_queue_rest(struct control_key *k, uint64_t cost_ns);
/* The sync is over. `again_ns` 0: not to be looked at again by time. */
void control_queue_done(struct control_key *k, bool failed, uint64_t again_ns);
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
void control_index_free(struct control *c);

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

struct control_effect {
    struct control_run *run;
    struct control_effect *next;
    enum control_method method;
    const char *verb; /* HTTP's */
    unsigned stage;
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
    struct control_effect *next; /* not yet started */
    struct control_said *said;   /* events without a condition, in order */
    struct control_said **said_end;
    unsigned stages;
    unsigned stage;    /* that is being carried out */
    size_t n_calls;    /* under way */
    size_t batch;      /* creations that may start now */
    size_t n_waits;    /* for caches */
    bool resting;      /* counted in control->n_resting */
    uint64_t again_ms; /* UINT64_MAX: not */
    bool failed;
    bool lost;                           /* against another writer */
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
/* After control->n_calls has fallen. */
void control_run_resume(struct control_run *r);

/* Without `events`, watches and a loop it serves one sync (explain.c). KVS_E_NOMEM. */
KVS_MUST_USE int control_worker_init(struct control_worker *w,
                                     struct control *c,
                                     const struct controller *controller);
/* Something has ended: looks whether all has, when closing. Last use of `c`. */
void control_maybe_closed(struct control *c);
/* Makes a run of a key and starts it. */
void control_run_key(struct control_worker *w, struct control_key *k);

#endif
