/* One entry per distinct event: created once, then counted by patches. While a call of an entry is
 * under way, further ones are only counted; their number goes out with the next call.
 *
 * Two more kinds of entries keep an object from flooding the store: how many distinct messages a
 * reason has had lately (from the eleventh on they are combined), and a bucket of tokens for each
 * object. All kinds share one table, the least recently used goes first. Unused ones expire. */
#include "kube/control/runner/events.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/checksum.h"
#include "base/map.h"
#include "base/utf8.h"
#include "base/view.h"
#include "kube/control/runner/refusal.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/timestamp.h"

enum {
    ENTRIES_MAX = 4096,
    CALLS_MAX = 256,
    WAITING_MAX = 1000,
    WRITE_BURST = 100,
    SIMILAR_MAX = 10,
    SIMILAR_S = 600,
    BURST = 25,
    REFILL_S = 300,
    SERIES_S = 360, /* after which Kubernetes ends a series of events.k8s.io */
    EXPIRE_MS = 60000,
    NAME_MAX_BYTES = 254,
    NOT_FOUND = 404,
};

#define NS_PER_S  UINT64_C(1000000000)
#define NS_PER_MS UINT64_C(1000000)

static const char combined[] = "(combined from similar events): ";

enum entry_kind {
    ENTRY_EVENT,
    ENTRY_COMBINED, /* an event for all messages of a reason */
    ENTRY_SIMILAR,
    ENTRY_BUCKET,
};

struct events_entry {
    struct list node; /* by last use, oldest first */
    struct control_events *owner;
    uint64_t hash;
    uint64_t object;         /* the hash of its uid */
    struct list same_object; /* a ring */
    enum entry_kind kind;
    uint64_t used_ms;  /* loop time */
    uint64_t since_ns; /* EVENT: first seen; SIMILAR: begin of the window; BUCKET: last refill */
    unsigned count;    /* EVENT: so far; SIMILAR: distinct messages; BUCKET: tokens */
    /* EVENT only */
    unsigned told; /* the count that the stored event has */
    uint64_t last_ns;
    bool busy;            /* a call is under way, or it waits for its turn */
    struct list waiting;  /* in control_events.waiting, while it does */
    struct kvs_blob body; /* of the creation, but for count and times */
    char namespace[64];
    char name[NAME_MAX_BYTES];
    struct kube_call call;
};

struct control_events {
    struct control_events_options options;
    struct map entries;
    struct map objects; /* one entry of each */
    struct list used;
    uint64_t named_ns; /* in the last name; events of one instant need different names */
    size_t n_calls;
    uint64_t n_dropped;
    struct list waiting; /* held back by options.qps, oldest first */
    size_t n_waiting;
    struct loop_timer turn;
    struct loop_timer expiry;
    uint64_t full_ns; /* loop time at which the whole burst is available again */
    bool closing;
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

struct control_ref control_ref_of(yyjson_mut_val *object)
{
    return (struct control_ref){.api_version = kube_json_get_str(object, "apiVersion"),
                                .kind = kube_json_get_str(object, "kind"),
                                .namespace = kube_meta_namespace(object),
                                .name = kube_meta_name(object),
                                .uid = kube_meta_uid(object),
                                .resource_version = kube_meta_resource_version(object)};
}

/* --- entries ---------------------------------------------------------------------------------- */

static int entry_join_object(struct events_entry *e, struct kvs_view uid)
{
    struct events_entry *other;

    e->object = checksum64(uid.data, uid.len, 0);
    other = map_get(&e->owner->objects, e->object);
    list_init(&e->same_object);
    if (other != NULL) {
        list_push_back(&other->same_object, &e->same_object);
        return 0;
    }
    return map_put(&e->owner->objects, e->object, e);
}

static void entry_leave_object(struct events_entry *e)
{
    struct events_entry *next = list_entry(e->same_object.next, struct events_entry, same_object);

    list_remove(&e->same_object);
    if (map_get(&e->owner->objects, e->object) == e) {
        int err;

        (void)map_remove(&e->owner->objects, e->object);
        err = next == e ? 0 : map_put(&e->owner->objects, e->object, next);
        kvs_assert(err == 0); /* the removal has made room */
    }
}

static void entry_free(struct events_entry *e)
{
    entry_leave_object(e);
    (void)map_remove(&e->owner->entries, e->hash);
    list_remove(&e->node);
    kvs_free(e->body.data);
    kvs_free(e);
}

void control_events_forget(struct control_events *ev, struct kvs_view uid)
{
    uint64_t object = checksum64(uid.data, uid.len, 0);
    struct events_entry *e;

    while (uid.len > 0 && (e = map_get(&ev->objects, object)) != NULL) {
        if (e->busy) {
            entry_leave_object(e); /* it expires instead */
        } else {
            entry_free(e);
        }
    }
}

static void events_make_room(struct control_events *ev)
{
    LIST_FOREACH_SAFE(it, after, &ev->used)
    {
        struct events_entry *e = list_entry(it, struct events_entry, node);

        if (ev->entries.count < ENTRIES_MAX) {
            return;
        }
        if (!e->busy) {
            entry_free(e);
        }
    }
}

/* Entries of the old style stay until their bucket is full again. */
static void events_expire(struct loop_timer *timer)
{
    struct control_events *ev = container_of(timer, struct control_events, expiry);
    uint64_t kept_ms = UINT64_C(1000) * (ev->options.is_new_style ? SERIES_S : BURST * REFILL_S);

    LIST_FOREACH_SAFE(it, after, &ev->used)
    {
        struct events_entry *e = list_entry(it, struct events_entry, node);
        uint64_t unused_ms = loop_now_ms(ev->options.loop) - e->used_ms;

        if (e->busy || unused_ms < kept_ms) {
            loop_timer_start(timer, EXPIRE_MS);
            return;
        }
        entry_free(e);
    }
}

/* NULL if out of memory. */
static struct events_entry *events_entry_of(struct control_events *ev,
                                            enum entry_kind kind,
                                            const struct control_event *event,
                                            uint64_t now_ns)
{
    const struct control_ref *about = &event->about;
    uint64_t hash = checksum64(&kind, sizeof kind, 0);
    struct events_entry *e;

    hash = checksum64(about->uid.data, about->uid.len, hash);
    hash = checksum64(about->name.data, about->name.len, hash);
    hash = checksum64(about->namespace.data, about->namespace.len, hash);
    hash = checksum64(about->kind.data, about->kind.len, hash);
    hash = checksum64(about->field_path.data, about->field_path.len, hash);
    hash = checksum64(event->type.data, event->type.len, hash);
    if (kind != ENTRY_BUCKET) {
        hash = checksum64(event->reason.data, event->reason.len, hash);
    }
    if (kind == ENTRY_EVENT) {
        hash = checksum64(event->message.data, event->message.len, hash);
    }
    e = map_get(&ev->entries, hash);
    if (e == NULL) {
        events_make_room(ev);
        e = kvs_calloc(1, sizeof *e);
        if (e == NULL) {
            return NULL;
        }
        *e = (struct events_entry){.owner = ev, .hash = hash, .kind = kind, .since_ns = now_ns};
        e->count = kind == ENTRY_BUCKET ? BURST : 0;
        list_init(&e->node);
        if (entry_join_object(e, about->uid) != 0 || map_put(&ev->entries, hash, e) != 0) {
            entry_free(e);
            return NULL;
        }
    } else {
        list_remove(&e->node);
    }
    if (!ev->expiry.active) {
        loop_timer_start(&ev->expiry, EXPIRE_MS);
    }
    e->used_ms = loop_now_ms(ev->options.loop);
    list_push_back(&ev->used, &e->node);
    return e;
}

/* --- calls ------------------------------------------------------------------------------------ */

static void events_time(uint64_t ns, char text[KUBE_TIME_TEXT_MAX])
{
    (void)kube_time_print((struct kube_time){.seconds = (int64_t)(ns / NS_PER_S)}, text);
}

static void events_time_micro(uint64_t ns, char text[KUBE_TIME_TEXT_MAX])
{
    (void)kube_time_print_micro(
        (struct kube_time){.seconds = (int64_t)(ns / NS_PER_S), .nanos = (int32_t)(ns % NS_PER_S)},
        text);
}

static void entry_submit(struct events_entry *e);

static void events_closed(struct control_events *ev)
{
    void (*cb)(void *ctx) = ev->close_cb;
    void *ctx = ev->close_ctx;

    while (!list_empty(&ev->used)) {
        entry_free(list_entry(ev->used.next, struct events_entry, node));
    }
    map_fini(&ev->entries);
    map_fini(&ev->objects);
    kvs_free(ev);
    if (cb != NULL) {
        cb(ctx);
    }
}

static void entry_sent(struct kube_call *call)
{
    struct events_entry *e = container_of(call, struct events_entry, call);
    struct control_events *ev = e->owner;

    kvs_assert(e->busy && ev->n_calls > 0);
    control_refused(ev->options.log, ev->options.component, "write", VIEW_LITERAL("events"), call);
    e->busy = false;
    ev->n_calls--;
    if (call->code == NOT_FOUND) {
        e->told = 0; /* it has expired, or its namespace has: once more from the start */
        e->since_ns = e->last_ns;
        e->count = 1;
    } else if (!kube_call_is_ok(call) && call->code != 409 && strcmp(call->method, "POST") == 0) {
        e->told = 0; /* there is nothing to patch yet */
    }
    if (ev->closing) {
        if (ev->n_calls == 0) {
            events_closed(ev);
        }
        return;
    }
    if (kube_call_is_ok(call) && e->told < e->count) {
        entry_submit(e);
    }
}

/* How often, and when the last time. */
static void entry_put_count(const struct events_entry *e, struct buf *body)
{
    char last[KUBE_TIME_TEXT_MAX];

    if (e->owner->options.is_new_style) {
        events_time_micro(e->last_ns, last);
        buf_printf(body, "\"series\":{\"count\":%u,\"lastObservedTime\":\"%s\"}}", e->count, last);
    } else {
        events_time(e->last_ns, last);
        buf_printf(body, "\"count\":%u,\"lastTimestamp\":\"%s\"}", e->count, last);
    }
}

/* A creation: the event's text goes on with its times and count. */
static void entry_body_new(const struct events_entry *e, struct buf *body)
{
    bool is_new_style = e->owner->options.is_new_style;
    char first[KUBE_TIME_TEXT_MAX];

    buf_append(body, e->body.data, e->body.len);
    if (is_new_style) {
        events_time_micro(e->since_ns, first);
    } else {
        events_time(e->since_ns, first);
    }
    buf_printf(body, ",\"%s\":\"%s\"", is_new_style ? "eventTime" : "firstTimestamp", first);
    if (is_new_style && e->count == 1) {
        buf_append_str(body, "}");
        return;
    }
    buf_append_str(body, ",");
    entry_put_count(e, body);
}

static void entry_send(struct events_entry *e)
{
    struct control_events *ev = e->owner;
    bool is_new = e->told == 0;
    struct buf path;
    struct buf body;

    buf_init(&path);
    buf_init(&body);
    buf_printf(&path, "/api/v1/namespaces/%s/events%s%s", e->namespace, is_new ? "" : "/",
               is_new ? "" : e->name);
    if (is_new) {
        entry_body_new(e, &body);
    } else {
        buf_append_str(&body, "{");
        entry_put_count(e, &body);
    }
    e->call = (struct kube_call){.cb = entry_sent,
                                 .method = is_new ? "POST" : "PATCH",
                                 .path = buf_view(&path),
                                 .content_type = is_new ? NULL : "application/merge-patch+json",
                                 .body = buf_view(&body)};
    if (!path.failed && !body.failed && kube_client_call(ev->options.client, &e->call) == 0) {
        e->told = e->count;
        e->busy = true;
        ev->n_calls++;
    }
    buf_fini(&path);
    buf_fini(&body);
}

/* --- the rate limit --------------------------------------------------------------------------- */

static void events_drop(struct control_events *ev)
{
    ev->n_dropped++;
    log_debug(ev->options.log, "too many pending events; dropping some",
              LOG_U64("dropped", ev->n_dropped));
}

static void events_take_turns(struct loop_timer *timer)
{
    struct control_events *ev = container_of(timer, struct control_events, turn);
    const uint64_t each_ns = NS_PER_S / ev->options.qps;
    const uint64_t burst = ev->options.burst > 0 ? ev->options.burst : WRITE_BURST;
    const uint64_t now_ns = loop_now_ms(ev->options.loop) * NS_PER_MS;

    ev->full_ns = ev->full_ns > now_ns ? ev->full_ns : now_ns;
    while (!list_empty(&ev->waiting)) {
        struct events_entry *e = list_entry(ev->waiting.next, struct events_entry, waiting);
        uint64_t owed_ns = ev->full_ns - now_ns;

        if (owed_ns > (burst - 1) * each_ns) {
            loop_timer_start(&ev->turn, (owed_ns - (burst - 1) * each_ns) / NS_PER_MS + 1);
            return;
        }
        kvs_assert(e->busy && ev->n_waiting > 0);
        ev->full_ns += each_ns;
        list_remove(&e->waiting);
        ev->n_waiting--;
        e->busy = false;
        entry_send(e);
    }
}

static void entry_submit(struct events_entry *e)
{
    struct control_events *ev = e->owner;

    kvs_assert(!e->busy && !ev->closing);
    if (ev->n_calls >= CALLS_MAX || ev->n_waiting == WAITING_MAX) {
        events_drop(ev);
    } else if (ev->options.qps == 0) {
        entry_send(e);
    } else {
        e->busy = true;
        list_push_back(&ev->waiting, &e->waiting);
        ev->n_waiting++;
        events_take_turns(&ev->turn);
    }
}

/* --- the event's text ------------------------------------------------------------------------- */

static void
events_put(yyjson_mut_doc *doc, yyjson_mut_val *to, const char *name, struct kvs_view text)
{
    if (text.len > 0) {
        (void)yyjson_mut_obj_add_strncpy(doc, to, name, text.data, text.len);
    }
}

static void
events_put_about(yyjson_mut_doc *doc, yyjson_mut_val *root, const struct control_ref *about)
{
    yyjson_mut_val *to = yyjson_mut_obj_add_obj(doc, root, "involvedObject");

    events_put(doc, to, "kind", about->kind);
    events_put(doc, to, "namespace", about->namespace);
    events_put(doc, to, "name", about->name);
    events_put(doc, to, "uid", about->uid);
    events_put(doc, to, "apiVersion", about->api_version);
    events_put(doc, to, "resourceVersion", about->resource_version);
    events_put(doc, to, "fieldPath", about->field_path);
}

/* Who says so. */
static void events_put_source(const struct control_events_options *o,
                              yyjson_mut_doc *doc,
                              yyjson_mut_val *root,
                              const struct control_event *event)
{
    const char *host = o->host == NULL ? "" : o->host;
    char instance[192];
    yyjson_mut_val *source;

    events_put(doc, root, "reportingComponent", view_str(o->component));
    if (o->is_new_style) {
        (void)snprintf(instance, sizeof instance, "%s-%s", o->component, host);
        events_put(doc, root, "reportingInstance", view_str(instance));
        events_put(doc, root, "action", event->action);
        return;
    }
    events_put(doc, root, "reportingInstance", view_str(host));
    source = yyjson_mut_obj_add_obj(doc, root, "source");
    events_put(doc, source, "component", view_str(o->component));
    events_put(doc, source, "host", view_str(host));
}

/* The Event without its closing brace. KVS_E_NOMEM. */
static int entry_compose(struct events_entry *e, const struct control_event *event, uint64_t now_ns)
{
    struct kvs_view namespace = event->about.namespace;
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    yyjson_mut_val *root = doc == NULL ? NULL : yyjson_mut_obj(doc);
    yyjson_mut_val *part;
    struct buf text;
    BUF(message);
    int err;

    if (namespace.len == 0) {
        namespace = VIEW_LITERAL("default"); /* where events of cluster-wide objects live */
    }
    (void)snprintf(e->namespace, sizeof e->namespace, "%.*s", (int)namespace.len,
                   (const char *)namespace.data);
    e->owner->named_ns = now_ns > e->owner->named_ns ? now_ns : e->owner->named_ns + 1;
    (void)snprintf(e->name, sizeof e->name, "%.*s.%" PRIx64,
                   (int)(event->about.name.len < 236 ? event->about.name.len : 236),
                   (const char *)event->about.name.data, e->owner->named_ns);
    part = yyjson_mut_obj_add_obj(doc, root, "metadata");
    events_put(doc, part, "name", view_str(e->name));
    events_put(doc, part, "namespace", view_str(e->namespace));
    events_put_about(doc, root, &event->about);
    events_put(doc, root, "reason", event->reason);
    utf8_append_valid(&message, event->message); /* it may be cut, or quote a container's output */
    events_put(doc, root, "message", buf_view(&message));
    events_put(doc, root, "type", event->type);
    events_put_source(&e->owner->options, doc, root, event);
    buf_init(&text);
    err = root == NULL || message.failed ? KVS_E_NOMEM : kube_json_write(&text, root);
    if (err != 0 || text.failed) {
        buf_fini(&text);
        yyjson_mut_doc_free(doc);
        return KVS_E_NOMEM;
    }
    yyjson_mut_doc_free(doc);
    text.len--; /* the brace */
    e->body = buf_take(&text);
    return 0;
}

/* --- posting ---------------------------------------------------------------------------------- */

/* False if the object has had its share. */
static bool
events_allow(struct control_events *ev, const struct control_event *event, uint64_t now_ns)
{
    struct events_entry *bucket = events_entry_of(ev, ENTRY_BUCKET, event, now_ns);
    uint64_t refill;

    if (bucket == NULL) {
        return false;
    }
    refill = (now_ns - bucket->since_ns) / (REFILL_S * NS_PER_S);
    if (refill > 0) {
        bucket->since_ns = now_ns;
        bucket->count = refill + bucket->count > BURST ? BURST : bucket->count + (unsigned)refill;
    }
    if (bucket->count == 0) {
        return false;
    }
    bucket->count--;
    return true;
}

/* True if the reason has had too many messages lately to list each. */
static bool
events_combine(struct control_events *ev, const struct control_event *event, uint64_t now_ns)
{
    struct events_entry *similar = events_entry_of(ev, ENTRY_SIMILAR, event, now_ns);

    if (similar == NULL) {
        return false;
    }
    if (now_ns - similar->since_ns > SIMILAR_S * NS_PER_S) {
        similar->since_ns = now_ns;
        similar->count = 0;
    }
    return similar->count++ >= SIMILAR_MAX;
}

static void events_send(struct control_events *ev,
                        enum entry_kind kind,
                        const struct control_event *event,
                        uint64_t now_ns)
{
    struct events_entry *e = events_entry_of(ev, kind, event, now_ns);

    if (e == NULL) {
        return;
    }
    if (e->body.data == NULL && entry_compose(e, event, now_ns) != 0) {
        entry_free(e);
        return;
    }
    e->count++;
    e->last_ns = now_ns;
    if (!e->busy) {
        entry_submit(e);
    }
}

void control_events_post(struct control_events *ev, const struct control_event *event)
{
    uint64_t now_ns = ev->options.clock->wall_ns(ev->options.clock->ctx);
    uint64_t happened_ns = event->wall_ns != 0 ? event->wall_ns : now_ns;
    struct control_event all = *event;
    enum entry_kind kind = ENTRY_EVENT;
    struct events_entry *known;
    char message[1100];
    int len;

    if (ev->closing || !events_allow(ev, event, now_ns)) {
        return;
    }
    known = events_entry_of(ev, ENTRY_EVENT, event, happened_ns);
    if (known != NULL && known->count == 0 && events_combine(ev, event, now_ns)) {
        entry_free(known);
        len = snprintf(message, sizeof message, "%s%.*s", combined, (int)event->message.len,
                       (const char *)event->message.data);
        all.message =
            view_make(message, len < (int)sizeof message ? (size_t)len : sizeof message - 1);
        kind = ENTRY_COMBINED;
    }
    events_send(ev, kind, &all, happened_ns);
}

/* --- life ------------------------------------------------------------------------------------- */

int control_events_open(const struct control_events_options *options,
                        struct control_events **ret_events)
{
    struct control_events *ev = kvs_calloc(1, sizeof *ev);

    if (ev == NULL) {
        return KVS_E_NOMEM;
    }
    ev->options = *options;
    map_init(&ev->entries);
    list_init(&ev->used);
    list_init(&ev->waiting);
    loop_timer_init(options->loop, &ev->turn, events_take_turns);
    loop_timer_init(options->loop, &ev->expiry, events_expire);
    *ret_events = ev;
    return 0;
}

size_t control_events_pending(const struct control_events *ev)
{
    return ev->n_calls;
}

void control_events_close(struct control_events *ev, void (*cb)(void *ctx), void *ctx)
{
    kvs_assert(!ev->closing);
    ev->closing = true;
    loop_timer_stop(&ev->turn);
    loop_timer_stop(&ev->expiry);
    ev->close_cb = cb;
    ev->close_ctx = ctx;
    if (ev->n_calls == 0) {
        events_closed(ev);
    }
}
