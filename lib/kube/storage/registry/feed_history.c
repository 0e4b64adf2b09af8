/* Extends a cache's window into the time before it was loaded, from the store's history. Watches
 * then resume after a restart of the API server; otherwise every node would list all services. */
#include "base/alloc.h"
#include "base/view.h"
#include "kube/object/cache/cache_pack.h"
#include "kube/storage/registry/feed_int.h"

enum { ASK_MS = 50, TIMEOUT_MS = 15000 };

/* Reads the events in (from, until] of one resource. */
struct recall {
    struct list node;
    struct kube_feed *feed;
    const struct kube_feed_target *target;
    uint64_t generation;
    uint64_t from;
    uint64_t until;
    uint64_t deadline_ms;
    struct kvs_watch *watch;
    struct loop_timer ask;
    struct buf events; /* struct kube_event, oldest first */
    size_t bytes;
    struct list waiters; /* struct kube_cache_wait.node */
    bool is_over;
    uint64_t floor; /* for the cache, if it has failed */
    /* Written by the client's thread. */
    bool has_gap;
    uint64_t compacted;
    struct kube_store_message ended;
};

struct recall_message {
    struct kube_store_message message;
    struct recall *recall;
    const struct kvs_watch_resp *resp;
};

/* `floor` 0: all events are there. */
static void recall_end(struct recall *r, uint64_t floor)
{
    if (!r->is_over) {
        r->is_over = true;
        r->floor = floor;
        kvs_watch_close(r->watch);
    }
}

static bool recall_item(struct recall *r,
                        const struct kvs_kv *kv,
                        kvs_revision revision,
                        struct kube_item **ret_item)
{
    struct kube_feed *f = r->feed;
    struct kvs_view value;

    return kube_store_has_key(f->store, kv) &&
           kube_store_open(f->store, kv, &f->plain, &value) == 0 &&
           kube_item_new(r->target->cache->resource, feed_key(r->target, kv->key), value,
                         (uint64_t)revision, ret_item) == 0;
}

static bool recall_add(struct recall *r, const struct kvs_event *from)
{
    bool is_deleted = from->type == KVS_EVENT_DELETE;
    bool is_new = !is_deleted && from->kv.create_revision == from->kv.mod_revision;
    struct kube_event e = {.type = is_deleted ? KUBE_EVENT_DELETED
                                   : is_new   ? KUBE_EVENT_ADDED
                                              : KUBE_EVENT_MODIFIED,
                           .revision = (uint64_t)from->kv.mod_revision};

    if ((is_new ||
         (from->has_prev && recall_item(r, &from->prev_kv, from->prev_kv.mod_revision, &e.prev))) &&
        recall_item(r, is_deleted ? &from->prev_kv : &from->kv, from->kv.mod_revision, &e.item)) {
        cache_pack(r->target->cache, e.item, NULL);
        if (e.prev != NULL) {
            cache_pack(r->target->cache, e.prev, e.item);
        }
        buf_append(&r->events, &e, sizeof e);
        if (!r->events.failed) {
            return true;
        }
    }
    kube_item_unref(e.item);
    kube_item_unref(e.prev);
    return false;
}

static void recall_deliver(struct kube_store_message *m)
{
    struct recall_message *message = container_of(m, struct recall_message, message);
    const struct kvs_watch_resp *resp = message->resp;
    struct recall *r = message->recall;

    for (size_t i = 0; i < resp->n_events && !r->is_over; i++) {
        uint64_t revision = (uint64_t)resp->events[i].kv.mod_revision;

        r->bytes += resp->events[i].prev_kv.value.len;
        if (revision > r->until) {
            recall_end(r, 0);
        } else if (!kube_cache_has_room(r->target->cache,
                                        r->events.len / sizeof(struct kube_event) + 1, r->bytes)) {
            recall_end(r, r->until); /* for all: else each waiting watch would try in turn */
        } else if (!recall_add(r, &resp->events[i])) {
            recall_end(r, revision);
        }
    }
    if (resp->n_events == 0 && (uint64_t)resp->header.revision >= r->until &&
        !r->feed->trust.is_asking) {
        recall_end(r, r->feed->trust.is_given ? 0 : r->until);
    }
    kvs_resp_free(resp);
    kvs_free(message);
}

static void recall_ask(struct loop_timer *t)
{
    struct recall *r = container_of(t, struct recall, ask);

    if (loop_now_ms(r->feed->loop) > r->deadline_ms) {
        recall_end(r, r->until);
    } else if (!r->is_over) {
        kvs_watch_progress(r->watch);
    }
}

/* Either `since` falls to `from` or `floor` rises above it, so nobody asks for the same again. */
static void recall_conclude(struct recall *r)
{
    struct kube_cache *c = r->target->cache;
    struct kube_event *events = (void *)r->events.data;
    size_t n = r->events.len / sizeof *events;

    if (!r->is_over) {
        r->floor = r->compacted > r->from ? r->compacted : r->until;
    }
    if (c->generation == r->generation && c->since == r->until) {
        if (r->floor == 0 && kube_cache_prepend(c, r->from, events, n)) {
            return;
        }
        c->floor = r->floor != 0 ? r->floor : r->until;
    }
    for (size_t i = 0; i < n; i++) {
        kube_item_unref(events[i].item);
        kube_item_unref(events[i].prev);
    }
}

static void recall_ended(struct kube_store_message *m)
{
    struct recall *r = container_of(m, struct recall, ended);
    struct kube_feed *f = r->feed;

    kvs_watch_release(r->watch);
    loop_timer_stop(&r->ask);
    list_remove(&r->node);
    recall_conclude(r);
    while (!list_empty(&r->waiters)) {
        struct kube_cache_wait *w =
            list_entry(list_pop_front(&r->waiters), struct kube_cache_wait, node);

        w->cb(w);
    }
    buf_fini(&r->events);
    kvs_free(r);
    feed_maybe_closed(f);
}

/* On the client's thread. */
static void recall_cb(void *ctx,
                      struct kvs_watch *watch,
                      enum kvs_watch_what what,
                      const struct kvs_error *error,
                      const struct kvs_watch_resp *resp)
{
    struct recall *r = ctx;
    struct recall_message *message;

    (void)error;
    if (what == KVS_WATCH_ENDED) {
        kvs_watch_keep(watch);
        r->compacted = resp != NULL ? (uint64_t)resp->compact_revision : 0;
        kube_store_post(r->feed->store, &r->ended);
        return;
    }
    if (r->has_gap || (what != KVS_WATCH_EVENTS && what != KVS_WATCH_PROGRESS)) {
        return;
    }
    message = kvs_malloc(sizeof *message);
    if (message == NULL) {
        r->has_gap = true;
        kvs_watch_close(watch);
        return;
    }
    kvs_resp_keep(resp);
    *message =
        (struct recall_message){.message = {.deliver = recall_deliver}, .recall = r, .resp = resp};
    kube_store_post(r->feed->store, &message->message);
}

static struct recall *
recall_start(struct kube_feed *f, const struct kube_feed_target *t, uint64_t from)
{
    struct recall *r = kvs_malloc(sizeof *r + t->prefix.len);
    struct kvs_watch_create_req req = {
        .key = t->prefix, .start_revision = (kvs_revision)from + 1, .prev_kv = true};

    if (r == NULL) {
        return NULL;
    }
    *r = (struct recall){.feed = f,
                         .target = t,
                         .generation = t->cache->generation,
                         .from = from,
                         .until = t->cache->since,
                         .deadline_ms = loop_now_ms(f->loop) + TIMEOUT_MS,
                         .ended = {.deliver = recall_ended}};
    req.range_end = view_make(r + 1, kvs_prefix_end(t->prefix, (char *)(r + 1)));
    if (kvs_watch_open(kube_store_client(f->store), &req, recall_cb, r, &r->watch) != 0) {
        kvs_free(r);
        return NULL;
    }
    buf_init(&r->events);
    list_init(&r->waiters);
    list_push_back(&f->recalls, &r->node);
    loop_timer_init(f->loop, &r->ask, recall_ask);
    loop_timer_start_repeat(&r->ask, ASK_MS, ASK_MS);
    return r;
}

static struct recall *recall_of(struct kube_feed *f, const struct kube_cache *c, uint64_t from)
{
    LIST_FOREACH(it, &f->recalls)
    {
        struct recall *r = list_entry(it, struct recall, node);

        if (r->target->cache == c) {
            return r;
        }
    }
    for (size_t i = 0; i < f->n_targets; i++) {
        if (f->targets[i].cache == c) {
            return recall_start(f, &f->targets[i], from);
        }
    }
    return NULL;
}

bool kube_feed_recall(struct kube_feed *f,
                      struct kube_cache *c,
                      struct kube_cache_wait *w,
                      uint64_t revision)
{
    bool is_possible = f->state == FEED_WATCHING && revision >= c->floor &&
                       (f->trust.is_given || f->trust.is_asking);
    struct recall *r = is_possible ? recall_of(f, c, revision) : NULL;

    if (r != NULL) {
        list_push_back(&r->waiters, &w->node);
    }
    return r != NULL;
}

void feed_end_recalls(struct kube_feed *f)
{
    LIST_FOREACH(it, &f->recalls)
    {
        struct recall *r = list_entry(it, struct recall, node);

        recall_end(r, r->until);
    }
}
