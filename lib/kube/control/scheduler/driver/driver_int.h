/* Inside of the scheduler's driver. */
#ifndef KUBE_SCHEDULER_DRIVER_INT_H
#define KUBE_SCHEDULER_DRIVER_INT_H

#include "base/metrics_family.h"
#include "kube/control/runner/events.h"
#include "kube/control/scheduler/driver/driver.h"
#include "kube/control/scheduler/scheduler.h"

/* What the mind wants to know, from one cache. */
struct driver_feed {
    struct sched_driver *driver;
    enum sched_kind kind;
    struct kube_cache *cache;
    struct kube_cache_watch watch;
    uint64_t seen; /* revision up to which the mind knows everything, once `unread` is NULL */
    struct kube_snapshot *unread; /* the objects at a new start, until all have been applied */
    struct kube_keymap_at unread_at;
};

struct driver_timing {
    struct metrics_family algorithm;
    struct metrics_family attempts;
    struct metrics_family pods;
    uint64_t attempt_ns; /* when the attempt began that the current decision belongs to */
};

struct sched_driver {
    struct sched_driver_options options;
    struct sched *sched; /* NULL: it has to be told everything again */
    struct driver_feed feeds[SCHED_KIND_COUNT];
    size_t n_kinds; /* those whose gates are on */
    size_t n_feeds; /* that are followed */
    struct kube_cache_wait devices_loaded;
    bool waits_for_devices;
    uint64_t claims_written; /* revision of the last write to a ResourceClaim */
    bool watching;
    struct arena arena; /* of one object at a time */
    struct loop_hook hook;
    struct loop_timer timer;
    struct control_events **events; /* for each profile */
    size_t n_events;                /* that are open */
    bool consulting;             /* from a question to an extender until the pod's final decision */
    struct buf postponed;        /* what ended calls have to tell meanwhile: see driver_tell */
    struct list exchanges;       /* with extenders, under way */
    uint64_t n_scheduled;        /* since it was opened: bound, */
    uint64_t n_unschedulable;    /* no node for it, */
    uint64_t n_refused;          /* the binding was refused */
    uint64_t n_untold;           /* writes of a pod's status that failed */
    uint64_t quiet_ms;           /* no failed call is logged before this time */
    size_t n_calls;              /* under way */
    uint64_t written;            /* revision of the last write to a pod */
    struct kube_cache_wait seen; /* ... until the cache of pods has it, before a new start */
    struct driver_timing timing;
    struct list backlog; /* ended bindings whose event is not sent yet, oldest first */
    size_t n_backlog;
    struct loop_timer backlog_timer;
    bool waits;
    bool closing;
    struct loop_task closed;
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

/* Calls under way at most; decisions wait for the others meanwhile. */
enum { DRIVER_CALLS_MAX = 1024 };

/* Carries out a decision. Never fails: what cannot be sent is as if it had been refused. */
void driver_carry_out(struct sched_driver *d, const struct sched_decision *decision);

enum call_kind {
    CALL_BIND,
    CALL_PREPARE,
    CALL_CLAIM,      /* `pod` and `uid` are a ResourceClaim's key and resourceVersion */
    CALL_NAME_CLAIM, /* in the pod's status; `uid` is the version of the sched_write */
    CALL_TELL,
    CALL_MARK,
    CALL_DELETE,
    CALL_RELEASE,
};

/* One call for one pod: call.c. */
struct driver_call {
    struct kube_call call;
    struct sched_driver *driver;
    enum call_kind kind;
    const struct sched_profile *profile;
    struct kvs_view pod; /* "namespace/name" */
    struct kvs_view uid;
    struct kvs_view node;
    struct kvs_view by; /* MARK, DELETE: the pod that needs the room, and its uid */
    struct kvs_view by_uid;
    struct sched_history history;
    uint64_t attempt_ns; /* when the attempt began */
    struct list in_backlog;
    uint64_t bound_ms;
    uint64_t bound_wall_ns;
    char texts[];
};

/* Copies the texts. NULL: no memory. */
struct driver_call *driver_call_new(struct sched_driver *d,
                                    enum call_kind kind,
                                    struct kvs_view pod,
                                    struct kvs_view uid,
                                    const struct sched_decision *by);
/* Sends it; the client copies what it is given. False if nothing was sent. */
bool driver_call_send(struct driver_call *c,
                      const char *method,
                      const struct buf *path,
                      const char *type,
                      const struct buf *body);
/* Counts the call, or ends it at once as if it had been refused. */
void driver_call_begun(struct driver_call *c, bool sent);

/* The event recorder of the call's profile. */
struct control_events *driver_recorder(const struct driver_call *c);
void driver_post_scheduled(struct driver_call *c);

/* Takes a successful binding, and frees it once its event is posted: backlog.c. */
void driver_backlog_add(struct driver_call *c);
/* Posts the events that need not wait; all, if the driver is closing. */
void driver_backlog_send(struct loop_timer *timer);

/* Gives the pod's claims what the decision says. */
void driver_prepare(struct sched_driver *d, const struct sched_decision *decision);

/* Gets the caches of devices; they are usable unless waits_for_devices is set. KVS_E_NOMEM. */
KVS_MUST_USE int driver_demand_devices(struct sched_driver *d);
void driver_write_claim(struct sched_driver *d, const struct sched_decision *decision);
void driver_claim_written(struct driver_call *c, struct kvs_view message);

/* Asks the extender, or has it bind the pod: extender.c. */
void driver_ask(struct sched_driver *d, const struct sched_decision *decision);
void driver_bind_by_extender(struct sched_driver *d, const struct sched_decision *decision);
/* Ends the questions that are under way; their callbacks come later. */
void driver_cut_questions(struct sched_driver *d);

/* Of a CALL_BIND: sends it to the API server; or ends it as an extender has said, with an empty
 * `failure` if the pod is bound. Each moves the call. */
void driver_bind(struct driver_call *c);
void driver_bound_by_extender(struct driver_call *c, struct kvs_view failure);

/* sched_again, or else sched_unbind; later, if an extender is being consulted. */
void driver_tell(struct sched_driver *d, bool again, struct kvs_view pod, struct kvs_view uid);

/* Durations for /metrics: timing.c. A decision has been made; an attempt has ended with `result`
 * ("scheduled", "unschedulable", "error"); a pod has been bound. */
void driver_time_decision(struct sched_driver *d, const struct sched_decision *decision);
void driver_time_attempt(struct sched_driver *d,
                         const struct sched_profile *profile,
                         const char *result,
                         uint64_t begun_ns);
void driver_time_pod(struct sched_driver *d, const struct sched_history *history);
void driver_timing_write(const struct driver_timing *t, struct buf *to);
void driver_timing_fini(struct driver_timing *t);

/* A call has ended. */
void driver_call_ended(struct sched_driver *d);

/* Out of memory somewhere: only a new start mends that. */
void driver_restart(struct sched_driver *d);

/* The object of an item, in the driver's arena, until the next call of this. KVS_E_NOMEM. */
KVS_MUST_USE int
driver_read(struct sched_driver *d, const struct kube_item *item, yyjson_mut_val **ret_object);

#endif
