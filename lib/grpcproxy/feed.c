/* A watch at a member, and who follows it.
 *
 *   waiting -> asked -> created -> (joined by others, or joining them) -> nobody follows
 *      ^-----------------'  the member goes away: each follower begins anew */
#include <string.h>

#include "base/alloc.h"
#include "base/checksum.h"
#include "base/view.h"
#include "grpcproxy/follow_int.h"
#include "rpc/etcd_pb.h"

enum {
    FEED_QUEUE_MAX = 1024 * 1024, /* bytes that a client may be behind the others */
    FEED_AGAIN_MS = 100,          /* as etcd's client waits */
};

struct feed {
    struct follow *follow;
    struct list followers;
    size_t n_followers;
    struct kvs_watch_create_req create; /* as sent; the keys' bytes follow the struct */
    bool needs_leader;
    uint64_t hash; /* of what is watched */
    bool open;     /* in follow->feeds: others may join */
    struct upstream_wait wait;
    struct rpc_client_call asked;
    kvs_revision next_revision; /* events before have been passed on */
    bool created;
    bool amid_revision; /* more fragments of it follow */
    bool paused;        /* the one follower does not read */
};

static const char no_leader[] = "etcdserver: no leader";

static struct follower *feed_first(const struct feed *feed)
{
    return list_entry(feed->followers.next, struct follower, in_feed);
}

/* ---- followers come and go ---- */

static void feed_close(struct feed *feed)
{
    if (feed->open) {
        feed->open = false;
        (void)map_remove(&feed->follow->feeds, feed->hash);
    }
}

static void feed_free(struct feed *feed)
{
    feed_close(feed);
    feed->follow->figures.feeds--;
    kvs_free(feed);
}

static void feed_add(struct feed *feed, struct follower *w)
{
    list_remove(&w->in_feed);
    list_push_back(&feed->followers, &w->in_feed);
    feed->n_followers++;
    w->feed = feed;
}

void feed_leave(struct follower *w)
{
    struct feed *feed = w->feed;

    if (feed == NULL) {
        return;
    }
    list_remove(&w->in_feed);
    w->feed = NULL;
    if (--feed->n_followers > 0) {
        return;
    }
    feed_close(feed);
    upstream_wait_stop(&feed->wait);
    if (feed->asked.stream != NULL) {
        rpc_client_cancel(&feed->asked); /* asked_on_done frees */
    } else {
        feed_free(feed);
    }
}

/* Who watches the same gets the same bytes. */
static bool feed_is_like(const struct feed *a, const struct feed *b)
{
    return view_equal(a->create.key, b->create.key) &&
           view_equal(a->create.range_end, b->create.range_end) &&
           a->create.filters == b->create.filters && a->create.prev_kv == b->create.prev_kv &&
           a->create.fragment == b->create.fragment && a->needs_leader == b->needs_leader;
}

static uint64_t feed_hash(const struct kvs_watch_create_req *create, bool needs_leader)
{
    uint64_t rest = create->filters | (create->prev_kv ? 4u : 0u) | (create->fragment ? 8u : 0u) |
                    (needs_leader ? 16u : 0u);

    return checksum64(create->range_end.data, create->range_end.len,
                      checksum64(create->key.data, create->key.len, rest));
}

/* Joins the feed that others follow if that has not yet passed what comes next here; opens this one
 * if there is none. */
static void feed_settle(struct feed *feed)
{
    struct feed *other = map_get(&feed->follow->feeds, feed->hash);

    if (feed->n_followers == 0 || feed->amid_revision || feed->paused) {
        return;
    }
    if (other == NULL) {
        feed->open = map_put(&feed->follow->feeds, feed->hash, feed) == 0;
        return;
    }
    if (other == feed || !feed_is_like(feed, other) || other->amid_revision ||
        other->next_revision > feed->next_revision) {
        return;
    }
    for (size_t left = feed->n_followers; left > 0; left--) {
        struct follower *w = feed_first(feed);

        feed_leave(w); /* the last one ends this feed */
        feed_add(other, w);
        if (w->asked) {
            feed_ask_progress(w);
        }
    }
}

/* ---- slow clients ---- */

/* The one follower of a feed holds back the member; one of many is left behind. */
static void feed_hold_back(struct feed *feed, struct follower *w)
{
    const struct rpc_call *call = w->stream->call;

    if (feed->n_followers == 1 && rpc_queue_is_full(call)) {
        feed->paused = true;
        feed_close(feed);
        rpc_client_pause(&feed->asked);
    } else if (rpc_stream_queued(call) > FEED_QUEUE_MAX && !feed->amid_revision) {
        feed_leave(w);
        w->behind = true;
    }
}

void feed_resume(struct follower *w)
{
    if (w->behind) {
        w->behind = false;
        feed_start(w);
    } else if (w->feed != NULL && w->feed->paused) {
        w->feed->paused = false;
        rpc_client_resume(&w->feed->asked);
    }
}

/* ---- what the member says ---- */

static void feed_on_created(struct feed *feed, const struct kvs_watch_resp *resp)
{
    feed->created = true;
    feed->next_revision =
        feed->create.start_revision != 0 ? feed->create.start_revision : resp->header.revision + 1;
    LIST_FOREACH_SAFE(it, after, &feed->followers)
    {
        struct follower *w = list_entry(it, struct follower, in_feed);

        w->next_revision = feed->next_revision;
        if (feed->create.start_revision == 0) {
            w->told_revision = resp->header.revision;
        }
        follower_on_created(w, resp);
        if (w->asked) {
            feed_ask_progress(w);
        }
    }
}

static void feed_on_canceled(struct feed *feed, const struct kvs_watch_resp *resp)
{
    LIST_FOREACH_SAFE(it, after, &feed->followers)
    {
        follower_on_canceled(list_entry(it, struct follower, in_feed), resp);
    }
}

/* Events from `first` on; NULL if out of memory. */
static struct rcbuf *feed_encode(const struct kvs_watch_resp *resp, size_t first)
{
    struct rcbuf *encoded;
    size_t bytes = 0;
    uint8_t *at;

    for (size_t i = first; i < resp->n_events; i++) {
        bytes += etcd_pb_event_size(&resp->events[i], true);
    }
    encoded = rcbuf_new(bytes);
    at = encoded != NULL ? encoded->data : NULL;
    for (size_t i = first; i < resp->n_events && at != NULL; i++) {
        at = etcd_pb_event_put(at, &resp->events[i], true);
    }
    return encoded;
}

/* The first event that the follower has not had. */
static size_t follower_skip(const struct follower *w, const struct kvs_watch_resp *resp)
{
    size_t first = 0;

    while (first < resp->n_events && resp->events[first].kv.mod_revision < w->next_revision) {
        first++;
    }
    return first;
}

static void feed_pass_on(struct follower *w, const struct kvs_watch_resp *resp, struct rcbuf *all)
{
    size_t first = follower_skip(w, resp);
    struct rcbuf *events = first == 0 ? rcbuf_ref(all) : NULL;

    if (first == resp->n_events) {
        return;
    }
    if (first > 0) {
        events = feed_encode(resp, first);
    }
    if (events == NULL) {
        follow_stream_fail(w->stream, RPC_RESOURCE_EXHAUSTED, "out of memory");
        return;
    }
    w->told_revision = resp->events[resp->n_events - 1].kv.mod_revision;
    follower_on_events(w, resp, events);
    rcbuf_unref(events);
}

static void feed_on_events(struct feed *feed, const struct kvs_watch_resp *resp)
{
    struct rcbuf *all;

    space_leave_events(&feed->follow->way->space, resp->events, resp->n_events);
    all = feed_encode(resp, 0);
    if (all == NULL) {
        rpc_client_cancel(&feed->asked);
        return;
    }
    feed->amid_revision = resp->fragment;
    if (!resp->fragment) {
        feed->next_revision = resp->events[resp->n_events - 1].kv.mod_revision + 1;
    }
    feed->follow->figures.events_shared += (feed->n_followers - 1) * resp->n_events;
    LIST_FOREACH_SAFE(it, after, &feed->followers)
    {
        struct follower *w = list_entry(it, struct follower, in_feed);

        feed_pass_on(w, resp, all);
        if (!resp->fragment && w->next_revision < feed->next_revision) {
            w->next_revision = feed->next_revision;
        }
        feed_hold_back(feed, w);
    }
    rcbuf_unref(all);
}

/* Members send notices of one watch in order with its events. Answers to a request may come ahead
 * of events from etcd before 3.4.25 and 3.5.8, so nothing is concluded from them. */
static void feed_on_notice(struct feed *feed, const struct kvs_watch_resp *resp)
{
    bool in_order = resp->watch_id >= 0;

    if (in_order && resp->header.revision >= feed->next_revision) {
        feed->next_revision = resp->header.revision + 1;
    }
    LIST_FOREACH_SAFE(it, after, &feed->followers)
    {
        struct follower *w = list_entry(it, struct follower, in_feed);

        if (resp->header.revision < w->told_revision) {
            continue; /* it had come further before it joined */
        }
        if (!in_order) {
            follower_on_progress(w, &resp->header);
            continue;
        }
        if (w->next_revision < feed->next_revision) {
            w->next_revision = feed->next_revision;
        }
        w->told_revision = resp->header.revision;
        if (w->create.progress_notify) {
            follower_on_events(w, resp, NULL);
        }
    }
}

static void feed_take(struct feed *feed, const struct kvs_watch_resp *resp)
{
    if (resp->canceled) {
        feed_on_canceled(feed, resp);
    } else if (resp->created) {
        feed_on_created(feed, resp);
    } else if (resp->n_events > 0) {
        feed_on_events(feed, resp);
    } else {
        feed_on_notice(feed, resp);
    }
    feed_settle(feed);
}

static void asked_on_message(struct rpc_client_call *asked, struct kvs_view message)
{
    struct feed *feed = container_of(asked, struct feed, asked);
    struct arena *arena = &feed->follow->arena;
    struct kvs_watch_resp resp;

    if (feed->n_followers == 0) {
        return;
    }
    if (etcd_pb_decode_watch_resp(arena, message, &resp) == 0) {
        feed_take(feed, &resp);
    } else {
        rpc_client_cancel(asked);
    }
    arena_reset(arena);
}

/* A client whose own stream to a member broke would begin anew, too. It cannot in the middle of a
 * revision: what it has of that would come twice. */
static void asked_on_done(struct rpc_client_call *asked,
                          enum rpc_status status,
                          const char *text,
                          struct kvs_view response)
{
    struct feed *feed = container_of(asked, struct feed, asked);
    struct follow *f = feed->follow;
    bool again = status == RPC_UNAVAILABLE && strcmp(text, no_leader) != 0 && !feed->amid_revision;
    struct list followers;

    (void)response;
    list_init(&followers);
    list_splice_back(&followers, &feed->followers);
    feed_free(feed);
    for (struct list *node = list_pop_front(&followers); node != NULL;
         node = list_pop_front(&followers)) {
        struct follower *w = list_entry(node, struct follower, in_feed);

        w->feed = NULL;
        if (!again) {
            follow_stream_fail(w->stream, status, text);
            continue;
        }
        if (list_empty(&f->lost)) {
            loop_timer_start(&f->again, FEED_AGAIN_MS);
        }
        list_push_back(&f->lost, &w->in_feed);
    }
}

/* ---- the beginning ---- */

static int feed_send(struct feed *feed, const struct kvs_watch_req *req)
{
    BUF(b);

    etcd_pb_encode_watch_req(&b, req);
    return b.failed ? KVS_E_NOMEM : rpc_client_send(&feed->asked, buf_view(&b));
}

void feed_ask_progress(struct follower *w)
{
    const struct kvs_watch_req req = {.type = KVS_WATCH_REQ_PROGRESS};

    if (w->feed != NULL && w->feed->created) {
        (void)feed_send(w->feed, &req); /* else the client asks again */
    }
}

static void feed_ask(struct feed *feed, struct rpc_client *connection)
{
    const struct kvs_watch_req req = {.type = KVS_WATCH_REQ_CREATE, .create = feed->create};
    struct follow_stream *s = feed_first(feed)->stream;
    int err = rpc_client_stream_start(connection, &feed->asked, "/etcdserverpb.Watch/Watch",
                                      s->metadata.fields, s->metadata.n, 0);

    if (err == 0) {
        err = feed_send(feed, &req);
    }
    if (err != 0) {
        follow_stream_fail(s, RPC_RESOURCE_EXHAUSTED, kvs_strerror(err));
    }
}

static void feed_on_connection(struct upstream_wait *w, struct rpc_client *connection)
{
    struct feed *feed = container_of(w, struct feed, wait);

    if (connection != NULL) {
        feed_ask(feed, connection);
    } else {
        follow_stream_fail(feed_first(feed)->stream, RPC_UNAVAILABLE,
                           upstream_last_error(w->upstream));
    }
}

static struct feed *feed_new(const struct follower *w)
{
    const struct kvs_watch_create_req *create = &w->create;
    struct feed *feed = kvs_calloc(1, sizeof *feed + create->key.len + create->range_end.len);
    char *bytes = (char *)(feed + 1);

    if (feed == NULL) {
        return NULL;
    }
    feed->follow = w->stream->follow;
    feed->needs_leader = metadata_has(&w->stream->metadata, "hasleader");
    feed->hash = feed_hash(create, feed->needs_leader);
    feed->create = *create;
    if (create->key.len > 0) {
        memcpy(bytes, create->key.data, create->key.len);
    }
    if (create->range_end.len > 0) {
        memcpy(bytes + create->key.len, create->range_end.data, create->range_end.len);
    }
    feed->create.key.data = bytes;
    feed->create.range_end.data = bytes + create->key.len;
    feed->create.watch_id = 0;
    feed->create.start_revision = w->next_revision;
    feed->create.progress_notify = true; /* so that an idle watch does not fall behind compaction */
    list_init(&feed->followers);
    feed->asked.on_message = asked_on_message;
    feed->asked.on_done = asked_on_done;
    feed->follow->figures.feeds++;
    return feed;
}

void feed_start(struct follower *w)
{
    struct upstream *upstream = w->stream->follow->way->upstream;
    struct feed *feed = feed_new(w);
    struct rpc_client *connection;

    if (feed == NULL) {
        follow_stream_fail(w->stream, RPC_RESOURCE_EXHAUSTED, "out of memory");
        return;
    }
    feed_add(feed, w);
    connection = upstream_pick(upstream, w->stream->client);
    if (connection != NULL) {
        feed_ask(feed, connection);
    } else {
        upstream_wait_start(upstream, &feed->wait, w->stream->client, feed_on_connection);
    }
}
