/* Events as a kubelet's recorder writes them: a new object, or one more of a recent one. What is
 * remembered is a hash and the object's name; more than EVENTS_WAITING_MAX that wait to be sent are
 * dropped, as the recorder does. */
#include <inttypes.h>
#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/checksum.h"
#include "base/view.h"
#include "hollow.h"
#include "recent.h"
#include "text.h"

enum { RECENT_MS = 10 * 60 * 1000, EVENTS_WAITING_MAX = 100000 };

struct events {
    struct hollow *hollow;
    struct recents recents;
    uint64_t number; /* of the last object */
    unsigned waiting;
    uint64_t dropped;
};

/* An event on its way; its request is written already, since the pod may be gone by then. */
struct event_job {
    struct job job;
    struct events *events;
    const struct node *from;
    const char *method;
    struct buf path;
    struct buf body;
};

static void event_answered(void *ctx, const struct kube_call *call)
{
    (void)ctx; /* a lost event is lost */
    (void)call;
}

static void event_start(struct job *job)
{
    struct event_job *e = container_of(job, struct event_job, job);
    bool patch = strcmp(e->method, "PATCH") == 0;

    e->events->waiting--;
    calls_send(e->from, e->method, patch ? "application/strategic-merge-patch+json" : NULL,
               &e->path, &e->body, event_answered, NULL);
    kvs_free(e);
}

static struct event_job *
event_new(struct events *events, const struct node *from, const char *method)
{
    struct event_job *e = events->waiting < EVENTS_WAITING_MAX ? kvs_calloc(1, sizeof *e) : NULL;

    if (e == NULL) {
        events->dropped++;
        return NULL;
    }
    job_init(&e->job, event_start);
    e->events = events;
    e->from = from;
    e->method = method;
    buf_init(&e->path);
    buf_init(&e->body);
    events->waiting++;
    return e;
}

/* --- objects ---------------------------------------------------------------------------------- */

static const char *event_namespace(const struct event_about *about)
{
    return about->namespace[0] != '\0' ? about->namespace : "default";
}

static void event_write_about(const struct event_about *about, struct buf *to)
{
    buf_printf(to, "\"involvedObject\":{\"kind\":\"%s\",\"name\":\"%s\",\"uid\":\"%s\"",
               about->kind, about->name, about->uid);
    if (about->namespace[0] != '\0') {
        buf_printf(to, ",\"apiVersion\":\"v1\",\"namespace\":\"%s\"", about->namespace);
    }
    if (about->container != NULL) {
        buf_printf(to, ",\"fieldPath\":\"spec.%s{%s}\"", about->list, about->container);
    }
    buf_append_str(to, "}");
}

static void event_create(struct events *events,
                         const struct recent *r,
                         const struct node *n,
                         const struct event_about *about,
                         bool warning,
                         const char *reason,
                         const char *message)
{
    const char *namespace = event_namespace(about);
    struct event_job *e = event_new(events, n, "POST");
    struct buf *to;

    if (e == NULL) {
        return;
    }
    to = &e->body;
    buf_printf(&e->path, "/api/v1/namespaces/%s/events", namespace);
    buf_printf(to,
               "{\"kind\":\"Event\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"%s.%" PRIx64
               "\",\"namespace\":\"%s\"},",
               about->name, r->number, namespace);
    event_write_about(about, to);
    buf_printf(to, ",\"reason\":\"%s\",\"message\":", reason);
    text_write(to, message, "");
    buf_printf(
        to, ",\"source\":{\"component\":\"kubelet\",\"host\":\"%s\"},\"firstTimestamp\":", n->name);
    text_write_time(to, r->first_ms);
    buf_append_str(to, ",\"lastTimestamp\":");
    text_write_time(to, r->last_ms);
    buf_printf(
        to,
        ",\"count\":%u,\"type\":\"%s\",\"eventTime\":null,\"reportingComponent\":\"kubelet\","
        "\"reportingInstance\":\"%s\"}",
        r->count, warning ? "Warning" : "Normal", n->name);
    calls_queue(&events->hollow->calls, QUEUE_EVENT, &e->job);
}

static void event_repeat(struct events *events,
                         const struct recent *r,
                         const struct node *n,
                         const struct event_about *about)
{
    struct event_job *e = event_new(events, n, "PATCH");

    if (e == NULL) {
        return;
    }
    buf_printf(&e->path, "/api/v1/namespaces/%s/events/%s.%" PRIx64, event_namespace(about),
               about->name, r->number);
    buf_printf(&e->body, "{\"count\":%u,\"lastTimestamp\":", r->count);
    text_write_time(&e->body, r->last_ms);
    buf_append_str(&e->body, "}");
    calls_queue(&events->hollow->calls, QUEUE_EVENT, &e->job);
}

/* --- the face --------------------------------------------------------------------------------- */

static uint64_t event_hash(const struct node *n,
                           const struct event_about *about,
                           const char *reason,
                           const char *message)
{
    const char *const parts[] = {n->name, about->uid,
                                 about->container != NULL ? about->container : "", reason, message};
    uint64_t hash = 0;

    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        hash = checksum64(parts[i], strlen(parts[i]), hash);
    }
    return hash;
}

void events_tell(struct events *events,
                 const struct node *n,
                 const struct event_about *about,
                 bool warning,
                 const char *reason,
                 const char *message)
{
    uint64_t hash = event_hash(n, about, reason, message);
    int64_t now_ms = hollow_now_ms(events->hollow);
    struct recent *r = recents_find(&events->recents, hash, now_ms - RECENT_MS);

    if (r != NULL) {
        recents_again(&events->recents, r, now_ms);
        event_repeat(events, r, n, about);
        return;
    }
    /* Names are the time in nanoseconds; two of one moment differ all the same. */
    events->number = (uint64_t)now_ms * 1000000 > events->number ? (uint64_t)now_ms * 1000000
                                                                 : events->number + 1;
    r = recents_add(&events->recents, hash, now_ms, events->number);
    event_create(events, r, n, about, warning, reason, message);
}

int events_open(struct hollow *h, struct events **ret_events)
{
    struct events *events = kvs_calloc(1, sizeof *events);

    if (events == NULL) {
        return KVS_E_NOMEM;
    }
    events->hollow = h;
    recents_init(&events->recents);
    *ret_events = events;
    return 0;
}

void events_close(struct events *events)
{
    struct list *node;

    if (events == NULL) {
        return;
    }
    while ((node = list_pop_front(&events->hollow->calls.queues[QUEUE_EVENT])) != NULL) {
        struct event_job *e =
            container_of(list_entry(node, struct job, node), struct event_job, job);

        buf_fini(&e->path);
        buf_fini(&e->body);
        kvs_free(e);
    }
    recents_fini(&events->recents);
    kvs_free(events);
}
