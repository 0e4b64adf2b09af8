/* Events that users see: `kubectl describe`, `kubectl get events`. Equal events of one object are
 * one Event with a count; an object that has too many is cut short, as client-go's recorder does it
 * (25 of a type at once, then one in five minutes). Losing an event is allowed, holding up its
 * cause is not: at most a bounded number is under way, what comes then is dropped and counted in
 * the log.
 *
 * Loop thread. */
#ifndef KUBE_EVENTS_H
#define KUBE_EVENTS_H

#include "base/clock.h"
#include "base/log.h"
#include "kube/storage/client/client.h"
#include "kube/object/json/json.h"
#include "loop/loop.h"

struct control_events;

/* What an event is about. Borrowed for the call. */
struct control_ref {
    struct kvs_view api_version;
    struct kvs_view kind;
    struct kvs_view namespace;
    struct kvs_view name;
    struct kvs_view uid;
    struct kvs_view resource_version;
    struct kvs_view field_path; /* "spec.containers{web}" */
};

struct control_event {
    struct control_ref about;
    struct kvs_view type; /* "Normal", "Warning" */
    struct kvs_view reason;
    struct kvs_view message;
    struct kvs_view action; /* what was tried: "Binding"; asked for with `is_new_style` */
    uint64_t wall_ns;       /* when it happened; 0: now */
};

/* From an object's tree; borrows from it. */
struct control_ref control_ref_of(yyjson_mut_val *object);

struct control_events_options {
    struct loop *loop;
    struct kube_client *client;
    const struct clock *clock;
    struct log *log;       /* may be NULL */
    const char *component; /* "deployment-controller"; borrowed */
    const char *host;      /* may be NULL */
    /* As programs write them that use events.k8s.io, of Kubernetes' only the scheduler: one time,
     * to the microsecond, and a series if it comes again. `kubectl describe` lists these first. */
    bool is_new_style;
    unsigned qps;   /* writes per second; 0: no limit. Up to 1,000 events wait for their turn */
    unsigned burst; /* writes at once, with `qps`; 0: 100 */
};

/* KVS_E_NOMEM. */
KVS_MUST_USE int control_events_open(const struct control_events_options *options,
                                     struct control_events **ret_events);

/* Copies what it needs. */
void control_events_post(struct control_events *ev, const struct control_event *event);

/* The object is deleted, so none of its events can recur. Pending ones are still sent. */
void control_events_forget(struct control_events *ev, struct kvs_view uid);

/* Number of calls under way. */
size_t control_events_pending(const struct control_events *ev);

/* `cb` (may be NULL) runs once, when nothing is under way any more and all is freed. */
void control_events_close(struct control_events *ev, void (*cb)(void *ctx), void *ctx);

#endif
