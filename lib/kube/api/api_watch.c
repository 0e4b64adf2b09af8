/* Watches: a cursor into the resource's cache, and a response that never ends by itself.
 *
 *   WAITING --the cache is there--> INITIAL --all sent--> FOLLOWING --> closed
 *      (resourceVersion)           (none or 0: what there is, as ADDED)
 *
 * Much to look at, there or in a backlog, is done in pieces as with lists (rpc_call_in_turn).
 *
 * A client that does not read is not buffered for: its cursor stays where it is, and when the
 * window has passed it, it is told 410 and has to list again. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/rand.h"
#include "base/view.h"
#include "kube/api/hooks/batch.h"
#include "kube/api/api_auth.h"
#include "kube/api/api_flow.h"
#include "kube/api/api_int.h"
#include "kube/api/api_share.h"
#include "kube/api/api_watch_list.h"
#include "kube/api/gzip.h"
#include "kube/api/relay/subprotocols.h"
#include "kube/object/custom/lifetime.h"
#include "kube/object/kinds/convert.h"

enum {
    BOOKMARK_MS = 60 * 1000,
    PIECE = 500,            /* objects or events looked at in one go */
    BUDGET_WAIT_MS = 20,    /* until a client that holds too much memory is looked at again */
    MEMBER_BYTES = 1 << 17, /* of events that are compressed together */
    DELETED_MS = 1000,      /* for the last events of a resource whose definition is gone */
    TIMEOUT_LEAST_S = 1800, /* without timeoutSeconds: this to twice this, as kube-apiserver */
};

struct api_watch {
    struct list node; /* of the server */
    struct api_call *call;
    struct kube_filter filter;
    struct api_fresh fresh;
    struct kube_cache *cache;
    struct kube_cache_watch watch;
    bool watching;                 /* the cursor is set */
    uint64_t revision;             /* asked for; none: of the beginning */
    struct kube_scan scan;         /* of what there was at the beginning */
    bool initial_told;             /* the bookmark that ends the beginning, if one was asked for */
    bool is_deleted;               /* its resource is, and `timeout` has been shortened */
    bool bookmark_due;             /* as soon as everything before it has been sent */
    struct api_batch *batch;       /* of events whose objects a webhook converts; NULL: none does */
    struct kube_item *after;       /* of a change: the next to go into the batch; a reference */
    struct kube_item *before;      /* of a change: converted, if it matched; a reference */
    struct kube_cache_wait behind; /* for old events, or for the cache to catch up */
    struct buf unpacked;           /* events for the next member of gzip */
    struct loop_timer pause;
    struct loop_timer bookmark;
    struct loop_timer timeout;
    struct kube_flow_watched *watched; /* it counts for what writes cost */
};

/* If the selector needs converted objects, a change goes through the batch as two entries, whose
 * types are these. */
static const char change_before[] = "before";
static const char change_after[] = "after";

static void api_watch_pump(struct api_watch *w);
static void api_watch_fresh(struct rpc_call *call);

/* --- frames ----------------------------------------------------------------------------------- */

/* Announces an event of `len` bytes. Each is one message of a WebSocket, or one chunk. */
static bool api_watch_announce(struct api_watch *w, size_t len)
{
    return w->call->has_members ||
           rpc_http_begin_message(w->call->call, w->call->format != API_PROTO, len) == 0;
}

/* Nothing may follow an event that is missing or incomplete. */
static bool api_watch_sent(struct api_watch *w, bool ok)
{
    if (!ok && !rpc_call_is_canceled(w->call->call)) {
        rpc_fail(w->call->call, RPC_INTERNAL, "cannot send an event");
    }
    return ok;
}

/* Each burst of events is a member of its own, so that an idle watch holds no encoder. */
static bool api_watch_flush(struct api_watch *w)
{
    BUF(member);

    if (w->unpacked.len == 0 || w->unpacked.failed) {
        return true; /* a failed write has ended the call */
    }
    gzip_member(buf_view(&w->unpacked), &member);
    buf_fini(&w->unpacked);
    buf_init(&w->unpacked);
    return api_watch_sent(w,
                          !member.failed && rpc_http_write(w->call->call, buf_view(&member)) == 0);
}

static bool api_watch_write(struct api_watch *w, struct kvs_view data)
{
    if (!w->call->has_members) {
        return rpc_http_write(w->call->call, data) == 0;
    }
    buf_append_view(&w->unpacked, data);
    return !w->unpacked.failed;
}

static void api_watch_end(struct api_watch *w)
{
    (void)api_watch_flush(w);
    rpc_http_end(w->call->call);
}

/* Of `item`, or of the text `object` if that is NULL. */
static bool api_watch_proto(struct api_watch *w,
                            const char *type,
                            struct kvs_view object,
                            struct kube_item *item)
{
    size_t skip = w->call->subprotocol == NULL ? 0 : 4; /* a message needs no length prefix */
    struct buf event;
    bool ok;

    buf_init(&event);
    ok = (item == NULL ? api_proto_event(type, object, &event)
                       : api_proto_item_event(type, api_shape_resource(w->call), item, &event)) &&
         api_watch_announce(w, event.len - skip) &&
         api_watch_write(w, view_skip(buf_view(&event), skip));
    buf_fini(&event);
    return api_watch_sent(w, ok);
}

/* {"type":"ADDED","object":...}; false when nothing more is to be sent. */
static bool api_watch_frame(struct api_watch *w, const char *type, struct kvs_view object)
{
    char head[48];
    int len;
    bool ok;

    w->call->api->metrics.watch_events++;
    if (w->call->format == API_PROTO) {
        return api_watch_proto(w, type, object, NULL);
    }
    len = snprintf(head, sizeof head, "{\"type\":\"%s\",\"object\":", type);
    ok = api_watch_announce(w, (size_t)len + object.len + strlen("}\n")) &&
         api_watch_write(w, view_make(head, (size_t)len)) && api_watch_write(w, object) &&
         api_watch_write(w, view_str("}\n"));
    return api_watch_sent(w, ok);
}

/* The same bytes go to all who watch. */
static bool api_watch_shared(struct api_watch *w, const char *type, struct kube_item *item)
{
    struct rpc_call *call = w->call->call;
    char head[48];
    int len = snprintf(head, sizeof head, "{\"type\":\"%s\",\"object\":", type);
    struct rcbuf *json = kube_packed_share(&item->json);
    bool ok = json != NULL && api_watch_announce(w, (size_t)len + json->len + strlen("}\n")) &&
              rpc_http_write_rcbuf(call, view_make(head, (size_t)len), json) == 0 &&
              rpc_http_write(call, view_str("}\n")) == 0;

    w->call->api->metrics.watch_events++;
    rcbuf_unref(json);
    return api_watch_sent(w, ok);
}

static bool api_watch_shaped(struct api_watch *w, const char *type, struct kube_item *item)
{
    const struct kube_list_facts facts = {.revision = item->revision};
    struct buf table;
    bool ok;

    if (w->call->format == API_JSON) {
        return w->call->has_members ? api_watch_frame(w, type, kube_item_json(item))
                                    : api_watch_shared(w, type, item);
    }
    if (w->call->format == API_PROTO) {
        w->call->api->metrics.watch_events++;
        return api_watch_proto(w, type, view_make(NULL, 0), item);
    }
    buf_init(&table);
    api_table_write(w->call, &item, 1, &facts, &table);
    ok = !table.failed && api_watch_frame(w, type, buf_view(&table));
    buf_fini(&table);
    return ok;
}

static bool api_watch_converted(struct api_watch *w, const char *type, struct kube_item *item)
{
    struct kube_item *shaped;
    bool ok;

    if (api_shape_item(w->call, item, &shaped) != 0) {
        api_watch_end(w); /* better none than one with a gap */
        return false;
    }
    ok = api_watch_shaped(w, type, shaped);
    kube_item_unref(shaped);
    return ok;
}

static bool api_watch_error(struct api_watch *w, const struct kube_status *status)
{
    struct buf json;
    bool ok;

    buf_init(&json);
    kube_status_write(status, &json);
    ok = !json.failed && api_watch_frame(w, "ERROR", buf_view(&json));
    buf_fini(&json);
    return ok;
}

static bool api_watch_status(struct api_watch *w, const char *message)
{
    struct kube_status status;
    bool ok;

    kube_status_init(&status);
    kube_status_expired(&status, "%s", message);
    ok = api_watch_error(w, &status);
    kube_status_fini(&status);
    return ok;
}

/* The row keeps its metadata, which has the annotation that ends the initial events. */
static void bookmark_to_table(struct api_call *c, struct buf *json)
{
    struct kvs_view asked = c->query.include_object;
    struct buf object = *json;

    if (view_equal_str(asked, "None")) {
        c->query.include_object = VIEW_LITERAL("Metadata");
    }
    buf_init(json);
    api_table_object(c, buf_view(&object), json);
    c->query.include_object = asked;
    buf_fini(&object);
}

/* No event at or below `revision` may follow: the client comes back from there. */
static bool api_watch_bookmark(struct api_watch *w, uint64_t revision, bool initial)
{
    const struct kube_resource *r = api_shape_resource(w->call);
    struct buf json;
    bool ok;

    buf_init(&json);
    buf_printf(&json,
               "{\"kind\":\"%s\",\"apiVersion\":\"%s%s%s\",\"metadata\":"
               "{\"resourceVersion\":\"%" PRIu64 "\"",
               r->kind, r->group, r->group[0] == '\0' ? "" : "/", r->version, revision);
    if (initial) {
        buf_append_str(&json, ",\"annotations\":");
        api_watch_list_annotations(w->call, &json);
    }
    buf_append_str(&json, "}}");
    if (w->call->format == API_TABLE && !json.failed) {
        bookmark_to_table(w->call, &json);
    }
    if (json.failed) {
        api_watch_end(w);
    }
    ok = !json.failed && api_watch_frame(w, "BOOKMARK", buf_view(&json));
    buf_fini(&json);
    return ok;
}

/* --- events that a webhook converts ----------------------------------------------------------- */

/* False: it waits for the webhook. */
static bool api_watch_convert(struct api_watch *w)
{
    api_batch_start(w->batch);
    return w->batch->state == API_BATCH_READY;
}

/* Decides what a converted entry means to the selector, and sends that. */
static bool api_watch_selected(struct api_watch *w, const char *type, struct kube_item *item)
{
    bool matches = !kube_filter_needs_webhook(&w->filter) || kube_filter_matches(&w->filter, item);
    struct kube_item *before = w->before;
    bool ok = true;

    w->before = NULL;
    if (type == change_before) {
        w->before = matches ? kube_item_ref(item) : NULL;
    } else if (type != change_after) {
        ok = !matches || api_watch_converted(w, type, item);
    } else if (matches) {
        ok = api_watch_converted(w, before != NULL ? "MODIFIED" : "ADDED", item);
    } else if (before != NULL) {
        ok = api_watch_converted(w, "DELETED", before);
    }
    kube_item_unref(before);
    return ok;
}

static bool api_watch_next_converted(struct api_watch *w)
{
    struct kube_item *item;
    const char *type;
    bool ok;

    if (w->batch->status.code != 0) { /* the client lists again, and is told the same */
        if (api_watch_error(w, &w->batch->status)) {
            api_watch_end(w);
        }
        return false;
    }
    item = api_batch_next(w->batch, &type);
    ok = item == NULL || api_watch_selected(w, type, item);
    kube_item_unref(item);
    return ok;
}

static void api_watch_batch_done(struct api_batch *b)
{
    api_watch_pump(b->ctx);
}

/* Later ones wait behind it, so that all come in order. */
static bool api_watch_object(struct api_watch *w, const char *type, struct kube_item *item)
{
    if (w->batch == NULL) {
        return api_watch_converted(w, type, item);
    }
    api_batch_add(w->batch, type, item);
    return !api_batch_is_full(w->batch) || api_watch_convert(w);
}

/* --- events ----------------------------------------------------------------------------------- */

/* Who no longer sees an object is shown what it was. */
static bool api_watch_last_seen(struct api_watch *w, const char *type, struct kube_event *e)
{
    struct kube_item *last;

    if (kube_cache_last_seen(w->cache, e, &last) != 0) {
        api_watch_end(w); /* better none than one with a gap */
        return false;
    }
    return api_watch_object(w, type, last);
}

static bool api_watch_after(struct api_watch *w)
{
    struct kube_item *item = w->after;
    bool ok;

    w->after = NULL;
    ok = api_watch_object(w, change_after, item);
    kube_item_unref(item);
    return ok;
}

/* There are no more events, now or for good. */
static void api_watch_at_end(struct api_watch *w)
{
    if (kube_cache_watch_expired(w->cache, &w->watch)) {
        if (api_watch_status(w, "The resourceVersion for the provided watch is too old.")) {
            api_watch_end(w);
        }
    } else if (w->bookmark_due) {
        w->bookmark_due = false;
        (void)api_watch_bookmark(w, w->cache->revision, false);
    }
}

/* False when there is nothing more to send. */
static bool api_watch_next(struct api_watch *w, size_t *budget)
{
    struct kube_event *e = kube_cache_watch_next(w->cache, &w->watch);
    bool was;

    if (e == NULL && w->batch != NULL && w->batch->n > 0) {
        return api_watch_convert(w);
    }
    if (e == NULL) {
        api_watch_at_end(w);
        return false;
    }
    --*budget;
    was = e->prev != NULL && kube_filter_matches(&w->filter, e->prev);
    if (e->type != KUBE_EVENT_DELETED && kube_filter_matches(&w->filter, e->item)) {
        if (was && w->batch != NULL && kube_filter_needs_webhook(&w->filter)) {
            w->after = kube_item_ref(e->item);
            return api_watch_last_seen(w, change_before, e);
        }
        return api_watch_object(w, was ? "MODIFIED" : "ADDED", e->item);
    }
    return !was || api_watch_last_seen(w, "DELETED", e);
}

static bool api_watch_next_initial(struct api_watch *w, size_t *budget)
{
    struct kube_item *item = kube_scan_next(&w->scan, budget);

    if (item != NULL) {
        return api_watch_object(w, "ADDED", item);
    }
    if (w->scan.ended) {
        kube_scan_close(&w->scan);
    }
    return true;
}

/* The bookmark that ends the beginning. */
static bool api_watch_tell_initial(struct api_watch *w)
{
    if (w->batch != NULL && w->batch->n > 0) {
        return api_watch_convert(w);
    }
    w->initial_told = true;
    return api_watch_bookmark(w, w->revision, true);
}

/* False when there is nothing more to send now. */
static bool api_watch_step(struct api_watch *w, size_t *budget)
{
    if (w->batch != NULL && w->batch->state != API_BATCH_FILLING) {
        return w->batch->state == API_BATCH_READY && api_watch_next_converted(w);
    }
    if (w->after != NULL) {
        return api_watch_after(w);
    }
    if (!w->scan.ended) {
        return api_watch_next_initial(w, budget);
    }
    return w->initial_told ? api_watch_next(w, budget) : api_watch_tell_initial(w);
}

static void api_watch_go_on(struct rpc_call *call)
{
    api_watch_pump(rpc_call_user(call));
}

/* One change may go to any number of a client's watches, each of which may encode and queue it. */
static bool api_watch_pauses(struct api_watch *w)
{
    uint64_t pause_ms =
        rpc_call_is_over_budget(w->call->call) ? BUDGET_WAIT_MS : api_share_pause_ms(w->call);

    if (pause_ms > 0) {
        api_flow_leave(w->call);
        loop_timer_start(&w->pause, pause_ms);
    }
    return pause_ms > 0;
}

static void api_watch_pause_over(struct loop_timer *t)
{
    struct api_watch *w = container_of(t, struct api_watch, pause);

    api_flow_leave(w->call);
    rpc_call_in_turn(w->call->call, api_watch_go_on);
}

static void api_watch_pump(struct api_watch *w)
{
    struct rpc_call *call = w->call->call;
    struct api_shares *shares = api_share_start(w->call);
    size_t budget = PIECE;
    bool is_refused = api_check_removed(w->call) != 0;
    bool more = !is_refused;

    while (more && budget > 0 && !rpc_queue_is_full(call) && !api_watch_pauses(w)) {
        more = api_watch_step(w, &budget) && (w->unpacked.len < MEMBER_BYTES || api_watch_flush(w));
    }
    (void)api_watch_flush(w);
    api_share_stop(shares);
    if (w->scan.ended) {
        api_flow_leave(w->call); /* the rest comes as others write */
    } else if (rpc_queue_is_full(call)) {
        loop_timer_start(&w->pause, API_UNREAD_MS);
    }
    if (kube_scan_hold(&w->scan) != 0 || is_refused) {
        rpc_http_end(call); /* better none than one with a gap */
    } else if (budget == 0) {
        rpc_call_in_turn(call, api_watch_go_on);
    }
}

static void api_watch_readable(struct kube_cache_watch *cursor)
{
    api_watch_pump(container_of(cursor, struct api_watch, watch));
}

static void api_watch_writable(struct rpc_call *call)
{
    struct api_watch *w = rpc_call_user(call);

    if (w->watching) {
        api_watch_pump(w);
    }
}

/* --- life ------------------------------------------------------------------------------------- */

static void api_watch_free(struct api_watch *w)
{
    if (w->watching) {
        kube_cache_watch_close(&w->watch);
    }
    kube_cache_wait_cancel(&w->behind);
    kube_scan_close(&w->scan);
    api_batch_free(w->batch);
    kube_item_unref(w->after);
    kube_item_unref(w->before);
    loop_timer_stop(&w->pause);
    loop_timer_stop(&w->bookmark);
    loop_timer_stop(&w->timeout);
    list_remove(&w->node);
    kube_filter_fini(&w->filter);
    buf_fini(&w->unpacked);
    kvs_free(w);
}

static void api_watch_closed(struct rpc_call *call, bool canceled)
{
    struct api_watch *w = rpc_call_user(call);

    (void)canceled;
    api_flow_unwatch(w->call, w->watched);
    api_closed(w->call);
    api_watch_free(w);
}

static void api_watch_due_bookmark(struct loop_timer *t)
{
    struct api_watch *w = container_of(t, struct api_watch, bookmark);

    w->bookmark_due = true;
    api_watch_pump(w);
}

static void api_watch_due_timeout(struct loop_timer *t)
{
    struct api_watch *w = container_of(t, struct api_watch, timeout);

    api_watch_end(w);
}

static void api_watch_mind_deletion(struct api_watch *w)
{
    if (w->watching && !w->is_deleted && kube_resource_is_deleted(w->call->route.resource)) {
        w->is_deleted = true;
        loop_timer_start(&w->timeout, DELETED_MS);
    }
}

void api_watch_end_deleted(struct kube_api *api)
{
    LIST_FOREACH(it, &api->watches)
    {
        api_watch_mind_deletion(list_entry(it, struct api_watch, node));
    }
}

static void api_watch_start_timers(struct api_watch *w)
{
    struct loop *l = w->call->api->loop;
    struct rng rng;
    int64_t timeout_s = w->call->query.timeout_s;

    if (timeout_s == 0) {
        unsigned least_s = w->call->api->watch_timeout_s;

        least_s = least_s == 0 ? TIMEOUT_LEAST_S : least_s;
        rng_init(&rng, loop_now_ms(l) ^ (uint64_t)(uintptr_t)w);
        timeout_s = least_s + (int64_t)rng_below(&rng, least_s);
    }
    timeout_s = timeout_s < 0 ? 0 : timeout_s > INT32_MAX ? INT32_MAX : timeout_s;
    loop_timer_start(&w->timeout, (uint64_t)timeout_s * 1000);
    if (w->call->query.bookmarks) {
        loop_timer_start_repeat(&w->bookmark, BOOKMARK_MS, BOOKMARK_MS);
    }
}

static void api_watch_open(struct api_watch *w)
{
    static const struct rpc_stream_ops ops = {.on_writable = api_watch_writable,
                                              .on_closed = api_watch_closed};
    const char *type =
        w->call->format == API_PROTO ? API_PROTO_TYPE ";stream=watch" : "application/json";

    w->call->has_members = !w->initial_told && w->call->subprotocol == NULL &&
                           kube_gates_is_on(kube_registry_gates(w->call->api->registry),
                                            KUBE_GATE_WatchListCompression) &&
                           api_takes_gzip(w->call);
    api_begin(w->call, type, 0, &ops);
}

static void api_watch_caught_up(struct kube_cache_wait *wait)
{
    struct api_watch *w = container_of(wait, struct api_watch, behind);

    loop_timer_start_repeat(&w->bookmark, 1, BOOKMARK_MS);
}

/* The cache of a quiet custom resource does not know how far the store is. */
static void api_watch_catch_up(struct api_watch *w)
{
    struct kube_registry *registry = w->call->api->registry;
    uint64_t revision = kube_registry_revision(registry);

    if (w->call->query.bookmarks && w->cache->revision < revision) {
        w->behind.cb = api_watch_caught_up;
        kube_registry_wait(registry, w->cache, &w->behind, revision);
    }
}

static void api_watch_begin(struct api_watch *w)
{
    /* Who comes back to know how far the resource is need not wait for the next bookmark. */
    w->bookmark_due = w->call->query.bookmarks && w->cache->revision > w->revision;
    w->watched = api_flow_watch(w->call);
    api_watch_open(w);
    api_watch_start_timers(w);
    api_watch_mind_deletion(w);
    api_watch_catch_up(w);
    api_watch_pump(w);
}

/* Once the request as such is right, what is wrong is an event. */
static void api_watch_expire(struct api_watch *w)
{
    char message[96];

    (void)snprintf(message, sizeof message, "too old resource version: %" PRIu64 " (%" PRIu64 ")",
                   w->revision, w->cache->since);
    api_watch_open(w);
    if (api_watch_status(w, message)) {
        api_watch_end(w);
    }
}

static void api_watch_refuse(struct api_watch *w, struct kube_status *status)
{
    api_reply_status(w->call, status);
    api_watch_free(w);
}

static int api_watch_set_cursor(struct api_watch *w)
{
    const struct kube_query *q = &w->call->query;
    /* A watch has a resourceVersionMatch only together with sendInitialEvents, true or false. */
    bool all = w->revision == 0 && (q->send_initial_events || q->resource_version_match.len == 0);
    int err;

    w->revision = w->revision == 0 ? w->cache->revision : w->revision;
    w->scan.ended = true;
    err = kube_cache_watch_open(w->cache, &w->watch, w->revision, api_watch_readable);
    w->watching = err == 0;
    w->watch.topic = kube_filter_topic(&w->filter);
    return err == 0 && all ? kube_scan_open(&w->scan, w->cache, &w->filter, view_make(NULL, 0))
                           : err;
}

static void api_watch_recalled(struct kube_cache_wait *wait)
{
    rpc_call_in_turn(container_of(wait, struct api_watch, behind)->call->call, api_watch_fresh);
}

/* The cache has seen the revision that was asked for. */
static void api_watch_fresh(struct rpc_call *call)
{
    struct api_watch *w = rpc_call_user(call);
    struct kube_status status;
    int err = w->fresh.status;

    if (rpc_call_is_canceled(call)) {
        api_drop(w->call);
        api_watch_free(w);
        return;
    }
    err = err == 0 ? api_watch_set_cursor(w) : err;
    if (err == 0) {
        api_watch_begin(w);
        return;
    }
    if (err == KVS_E_COMPACTED) {
        w->behind.cb = api_watch_recalled;
        if (kube_registry_recall(w->call->api->registry, w->cache, &w->behind, w->revision)) {
            api_flow_leave(w->call);
        } else {
            api_watch_expire(w);
        }
        return;
    }
    kube_status_init(&status);
    if (err == KVS_E_FUTURE_REV) {
        kube_status_future(&status, w->revision, w->cache->revision);
    } else {
        kube_status_store(&status, err);
    }
    api_watch_refuse(w, &status);
    kube_status_fini(&status);
}

static void api_watch_is_fresh(struct api_fresh *f)
{
    struct api_watch *w = container_of(f, struct api_watch, fresh);

    rpc_call_in_turn(w->call->call, api_watch_fresh);
}

static void api_watch_start(struct api_watch *w)
{
    const struct kube_query *q = &w->call->query;
    bool any = q->resource_version.len > 0 && w->revision == 0;

    rpc_call_set_user(w->call->call, w);
    w->initial_told = !(q->send_initial_events && q->bookmarks);
    if (q->send_initial_events) {
        w->revision = 0;
    }
    api_fresh_start(&w->fresh, w->call->api->registry, w->cache,
                    any ? w->cache->since : w->revision, api_watch_is_fresh);
}

/* The subprotocol means nothing to a watch, but a browser that offers some needs one back. */
static int api_watch_choose_transport(struct api_call *c, struct kube_status *status)
{
    struct subprotocols offered = {.call = c->call};
    struct kvs_view first = {"", 0};

    if (!rpc_http_wants_websocket(c->call)) {
        return 0;
    }
    if (!rpc_http_has_websocket_key(c->call)) {
        kube_status_bad_request(status, RPC_WEBSOCKET_NEEDS);
        return KVS_E_INVALID;
    }
    (void)subprotocols_next(&offered, &first);
    c->subprotocol = arena_strndup(c->arena, first.data, first.len);
    return c->subprotocol == NULL ? KVS_E_NOMEM : 0;
}

void api_watch(struct api_call *c)
{
    struct api_watch *w = kvs_calloc(1, sizeof *w);
    struct kube_status status;
    int err = KVS_E_NOMEM;

    kube_status_init(&status);
    if (w != NULL) {
        w->call = c;
        w->cache = kube_registry_cache(c->api->registry, c->route.resource);
        list_push_back(&c->api->watches, &w->node);
        list_init(&w->behind.node);
        loop_timer_init(c->api->loop, &w->pause, api_watch_pause_over);
        loop_timer_init(c->api->loop, &w->bookmark, api_watch_due_bookmark);
        loop_timer_init(c->api->loop, &w->timeout, api_watch_due_timeout);
        err = kube_filter_parse(&c->route, &c->query, kube_registry_gates(c->api->registry),
                                &w->filter, &status);
    }
    if (err == 0 && (!c->is_partial || kube_filter_needs_webhook(&w->filter)) &&
        kube_convert_by_webhook(c->route.resource)) {
        w->batch = api_batch_new(c->api->registry, c->route.resource, api_watch_batch_done, w);
        err = w->batch == NULL ? KVS_E_NOMEM : 0;
    }
    if (err == 0) {
        err = api_list_options_check(c, &status);
    }
    if (err == 0) {
        err = kube_revision_parse(c->query.resource_version, &w->revision, &status);
    }
    if (err == 0) {
        err = api_watch_choose_transport(c, &status);
    }
    if (err == 0) {
        api_watch_start(w);
    } else {
        if (err == KVS_E_NOMEM) {
            kube_status_internal(&status, "out of memory");
        }
        if (w != NULL) {
            api_watch_refuse(w, &status);
        } else {
            api_reply_status(c, &status);
        }
    }
    kube_status_fini(&status);
}

void api_watch_stop(struct kube_api *api)
{
    struct list *node = api->watches.next;

    while (node != &api->watches) {
        struct api_watch *w = container_of(node, struct api_watch, node);

        node = node->next;
        /* The next server then has less history to read, and need not refuse the client. */
        if (w->watching && w->call->query.bookmarks && w->batch == NULL) {
            api_watch_due_bookmark(&w->bookmark);
        }
        if (w->watching) {
            api_watch_end(w); /* on_closed comes later */
        }
    }
}
