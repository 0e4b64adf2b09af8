#include "kube/storage/registry/feed.h"

#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/storage/registry/feed_int.h"
#include "base/unzeroed.h"

enum {
    RETRY_MS = 500,
    HURRY_MS = 2,       /* between two questions how far the store is */
    ASK_AGAIN_MS = 100, /* etcd ignores a progress request while the watch is catching up */
    /* For events that are late behind such an answer: etcd looks after slow watches ten times a
     * second. */
    DOUBT_MS = 250,
};

/* One response of the watch, on its way to the loop. */
struct feed_message {
    struct kube_store_message message;
    struct kube_feed *feed;
    enum kvs_watch_what what;
    const struct kvs_watch_resp *resp; /* ours */
    struct feed_message *next;         /* in kube_feed.unparsed */
    struct kube_item *parsed[];        /* of each event; may be NULL */
};

void feed_wake(struct kube_feed *f)
{
    for (size_t i = 0; i < f->n_targets; i++) {
        kube_cache_wake(f->targets[i].cache);
    }
}

static void feed_forget_told(struct kube_feed *f)
{
    loop_timer_stop(&f->doubt);
    f->told = 0;
}

/* --- states ----------------------------------------------------------------------------------- */

void feed_pause(struct kube_feed *f)
{
    kvs_assert(f->state != FEED_CLOSED && f->watch == NULL && !f->page_under_way);
    feed_list_over(f);
    f->state = FEED_PAUSED;
    loop_timer_start(&f->retry, RETRY_MS);
}

static void feed_retry(struct loop_timer *t)
{
    struct kube_feed *f = container_of(t, struct kube_feed, retry);

    kvs_assert(f->state == FEED_PAUSED);
    feed_list(f);
}

void feed_maybe_closed(struct kube_feed *f)
{
    void (*cb)(void *ctx) = f->close_cb;
    void *ctx = f->close_ctx;

    if (f->state != FEED_CLOSED || f->page_under_way || f->watch != NULL || f->trust.is_asking ||
        !list_empty(&f->recalls)) {
        return;
    }
    kvs_assert(list_empty(&f->held) && list_empty(&f->loading));
    feed_forget_sealed(f);
    kvs_free(f->sealed);
    kvs_free(f->delegated);
    buf_fini(&f->plain);
    kvs_free(f->from.data);
    kvs_free(f);
    if (cb != NULL) {
        cb(ctx);
    }
}

void feed_tell_loaded(struct kube_feed *f)
{
    struct list due;
    struct list *node;

    list_init(&due);
    list_splice_back(&due, &f->loading);
    while ((node = list_pop_front(&due)) != NULL) {
        struct kube_loading_wait *w = container_of(node, struct kube_loading_wait, node);

        w->cb(w);
    }
}

void feed_list_again(struct kube_feed *f)
{
    kvs_assert(f->state == FEED_WATCHING);
    f->again = true;
    kvs_watch_close(f->watch);
}

/* --- the watch -------------------------------------------------------------------------------- */

static int feed_apply(struct kube_feed *f, const struct kvs_event *e, struct kube_item **parsed)
{
    const struct kube_feed_target *t = feed_target(f, e->kv.key);
    struct kube_item *item;
    int err;

    if (t != NULL && feed_is_sealed(f, t)) {
        if (feed_is_sealed_by(f, t, e->kv.key)) {
            feed_list_again(f); /* it was deleted, or written by somebody who has a key */
        }
        return 0;
    }
    if (e->type == KVS_EVENT_DELETE) {
        return t == NULL ? 0
                         : kube_cache_apply_delete(t->cache, feed_key(t, e->kv.key),
                                                   (uint64_t)e->kv.mod_revision);
    }
    err = feed_item(f, &e->kv, parsed, &t, &item);
    return err != 0 || item == NULL ? err : kube_cache_apply_put(t->cache, item);
}

/* `resp` has the events that have led there; NULL: there were none. */
static void
feed_progress(struct kube_feed *f, kvs_revision revision, const struct kvs_watch_resp *resp)
{
    for (size_t i = 0; i < f->n_targets; i++) {
        if (f->targets[i].cache->loaded && !f->delegated[i]) {
            kube_cache_progress(f->targets[i].cache, (uint64_t)revision);
        }
    }
    feed_tap(f, revision, resp);
}

/* The waiter of any cache that is furthest ahead of the store's last word. */
static bool feed_is_wanted(const struct kube_feed *f)
{
    for (size_t i = 0; i < f->n_targets; i++) {
        const struct kube_cache *c = f->targets[i].cache;

        if (c->loaded && !f->delegated[i] && kube_cache_wanted(c) > c->revision) {
            return true;
        }
    }
    return false;
}

void kube_feed_hurry(struct kube_feed *f)
{
    if (f->state == FEED_WATCHING && f->watch != NULL && !f->asked && !f->again) {
        f->asked = true;
        kvs_watch_progress(f->watch);
        loop_timer_start(&f->hurry, ASK_AGAIN_MS);
    }
}

static void feed_hurry_again(struct loop_timer *t)
{
    struct kube_feed *f = container_of(t, struct kube_feed, hurry);

    f->asked = f->told > 0;
    if (feed_is_wanted(f)) {
        kube_feed_hurry(f);
    }
}

/* An event that the caches were told to have already: some watch may have been told so, too. */
static bool feed_was_misled(const struct kube_feed *f, const struct kvs_watch_resp *resp)
{
    return resp->n_events > 0 && f->n_targets > 0 && !f->delegated[0] &&
           (uint64_t)resp->events[0].kv.mod_revision <= f->targets[0].cache->revision;
}

/* Everything of a revision comes in one response, so all caches may say: up to here. */
static void
feed_on_events(struct kube_feed *f, const struct kvs_watch_resp *resp, struct kube_item **parsed)
{
    if (feed_was_misled(f, resp)) {
        log_warn(f->log,
                 "the store sent an event older than its last progress notification; reloading the "
                 "watch cache. etcd before 3.4.25 and 3.5.8 has this bug: upgrade it");
        feed_list_again(f);
        return;
    }
    for (size_t i = 0; i < resp->n_events && !f->again; i++) {
        if (feed_apply(f, &resp->events[i], &parsed[i]) != 0) {
            log_warn(f->log, "out of memory; reloading the watch cache");
            f->tapped = resp->events[resp->n_events - 1].kv.mod_revision; /* it misses these */
            kvs_watch_close(f->watch);
            return;
        }
    }
    if (resp->n_events > 0 && !f->again) {
        feed_progress(f, resp->events[resp->n_events - 1].kv.mod_revision, resp);
    }
}

/* Wakes who has waited for what has come, and asks again for the others. */
static void feed_wake_and_ask(struct kube_feed *f)
{
    feed_wake(f);
    if (!f->asked && feed_is_wanted(f)) {
        loop_timer_start(&f->hurry, HURRY_MS);
    }
}

/* Only answers to questions, which have no watch's id, may be ahead of events. */
static void feed_on_progress(struct kube_feed *f, const struct kvs_watch_resp *resp)
{
    if (f->trust.is_given || resp->watch_id >= 0) {
        f->asked = false;
        feed_progress(f, resp->header.revision, NULL);
    } else {
        f->told = resp->header.revision;
        loop_timer_start(&f->doubt, DOUBT_MS);
    }
}

static void feed_doubt_over(struct loop_timer *t)
{
    struct kube_feed *f = container_of(t, struct kube_feed, doubt);

    f->asked = false;
    feed_progress(f, f->told, NULL);
    f->told = 0;
    feed_wake_and_ask(f);
}

/* The store has told its version, or why not. */
static void feed_trust_told(struct kube_progress *t)
{
    struct kube_feed *f = container_of(t, struct kube_feed, trust);

    if (f->state == FEED_CLOSED) {
        feed_maybe_closed(f);
    } else if (t->is_given && f->told > 0) {
        loop_timer_stop(&f->doubt);
        feed_doubt_over(&f->doubt);
    }
}

/* What the last stream was asked it will not answer any more. */
static void feed_on_stream(struct kube_feed *f)
{
    f->asked = false;
    feed_forget_told(f);
    kube_progress_ask(&f->trust);
}

static void feed_free_message(struct feed_message *message)
{
    for (size_t i = 0; i < message->resp->n_events; i++) {
        kube_item_unref(message->parsed[i]);
    }
    kvs_resp_free(message->resp);
    kvs_free(message);
}

static void feed_take(struct kube_feed *f, struct feed_message *message)
{
    if (f->state != FEED_WATCHING || f->again) {
        return;
    }
    if (message->what == KVS_WATCH_EVENTS) {
        feed_on_events(f, message->resp, message->parsed);
    } else if (message->what == KVS_WATCH_PROGRESS) {
        feed_on_progress(f, message->resp);
    } else {
        feed_on_stream(f);
    }
    feed_wake_and_ask(f);
}

static bool feed_has_all_keys(const struct kube_feed *f, const struct feed_message *message)
{
    bool has = true;

    for (size_t i = 0; message->what == KVS_WATCH_EVENTS && i < message->resp->n_events; i++) {
        const struct kvs_event *e = &message->resp->events[i];

        has = (e->type == KVS_EVENT_DELETE || kube_store_has_key(f->store, &e->kv)) && has;
    }
    return has;
}

/* In their order: while one waits for the key of an encrypted object, so do all behind it. */
static void feed_take_held(struct kube_feed *f)
{
    while (!f->is_held && !list_empty(&f->held)) {
        struct feed_message *message =
            container_of(container_of(f->held.next, struct kube_store_message, node),
                         struct feed_message, message);

        if (!feed_has_all_keys(f, message)) {
            f->is_held = true;
            kube_store_wait(f->store, &message->message);
            return;
        }
        list_remove(&message->message.node);
        feed_take(f, message);
        feed_free_message(message);
    }
}

static void feed_deliver_again(struct kube_store_message *m)
{
    struct kube_feed *f = container_of(m, struct feed_message, message)->feed;

    f->is_held = false;
    feed_take_held(f);
}

/* Returns them oldest first, which is the order of the writes' drafts. */
static struct feed_message *feed_take_unparsed(struct kube_feed *f)
{
    struct feed_message *m = atomic_exchange(&f->unparsed, NULL);
    struct feed_message *oldest = NULL;

    while (m != NULL) {
        struct feed_message *older = m->next;

        m->next = oldest;
        oldest = m;
        m = older;
    }
    return oldest;
}

/* Parses the events of all posted messages together. Each is still applied when it is delivered,
 * and so before the answer to the write that caused it. */
static void feed_parse_ahead(struct kube_feed *f)
{
    KVS_UNZEROED struct feed_batch batch;

    if (f->unparsed == NULL) {
        return;
    }
    feed_batch_init(&batch, f);
    for (struct feed_message *m = feed_take_unparsed(f); m != NULL; m = m->next) {
        for (size_t i = 0; i < m->resp->n_events; i++) {
            feed_batch_add(&batch, &m->resp->events[i].kv, &m->parsed[i]);
        }
    }
    feed_batch_run(&batch);
}

static void feed_deliver(struct kube_store_message *m)
{
    struct kube_feed *f = container_of(m, struct feed_message, message)->feed;

    feed_parse_ahead(f);
    m->deliver = feed_deliver_again;
    list_push_back(&f->held, &m->node);
    feed_take_held(f);
}

/* The watch has ended: a list will tell. */
static void feed_drop_held(struct kube_feed *f)
{
    while (!list_empty(&f->held)) {
        struct kube_store_message *m =
            container_of(list_pop_front(&f->held), struct kube_store_message, node);

        kube_seal_wait_cancel(&m->wait);
        feed_free_message(container_of(m, struct feed_message, message));
    }
    f->is_held = false;
}

static void feed_ended(struct kube_store_message *m)
{
    struct kube_feed *f = container_of(m, struct kube_feed, ended);

    kvs_assert(f->state == FEED_WATCHING || f->state == FEED_CLOSED);
    feed_drop_held(f);
    kvs_watch_release(f->watch);
    f->watch = NULL;
    f->asked = false;
    loop_timer_stop(&f->hurry);
    feed_forget_told(f);
    if (f->state == FEED_CLOSED) {
        feed_maybe_closed(f);
        return;
    }
    log_info(f->log, "watch of the store ended", LOG_STR("reason", kvs_strerror(f->ended_code)));
    if (f->ended_code == KVS_E_COMPACTED || f->again) {
        feed_list(f);
    } else {
        feed_pause(f);
    }
}

/* On the client's thread. */
static void feed_watch_cb(void *ctx,
                          struct kvs_watch *watch,
                          enum kvs_watch_what what,
                          const struct kvs_error *error,
                          const struct kvs_watch_resp *resp)
{
    struct kube_feed *f = ctx;
    struct feed_message *message;

    if (what == KVS_WATCH_ENDED) {
        kvs_watch_keep(watch); /* the loop does not know yet, and may still use it */
        f->ended_code = error->code;
        kube_store_post(f->store, &f->ended);
        return;
    }
    if (what != KVS_WATCH_EVENTS && what != KVS_WATCH_PROGRESS && what != KVS_WATCH_STARTED) {
        return;
    }
    message = kvs_calloc(1, sizeof *message + resp->n_events * sizeof(struct kube_item *));
    if (message == NULL) {
        kvs_watch_close(watch); /* ENDED follows; then from a list again */
        return;
    }
    kvs_resp_keep(resp);
    *message = (struct feed_message){
        .message = {.deliver = feed_deliver}, .feed = f, .what = what, .resp = resp};
    while (!atomic_compare_exchange_weak(&f->unparsed, &message->next, message)) {
    }
    kube_store_post(f->store, &message->message);
}

void feed_watch(struct kube_feed *f)
{
    struct kvs_watch_create_req req = {.key = f->prefix,
                                       .range_end = f->end,
                                       .start_revision = f->revision + 1,
                                       .progress_notify = true};
    int err;

    kvs_assert(f->state == FEED_LISTING && !f->page_under_way);
    err = kvs_watch_open(kube_store_client(f->store), &req, feed_watch_cb, f, &f->watch);
    if (err != 0) {
        f->watch = NULL;
        feed_pause(f);
        return;
    }
    f->state = FEED_WATCHING;
    f->tapped = f->revision;
    feed_tap(f, f->revision, NULL);
    if (!f->ready && (f->n_sealed == 0 || !f->needs_all)) {
        f->ready = true;
        if (f->second != NULL) {
            feed_read_page(f->second);
        }
        if (f->ready_cb != NULL) {
            f->ready_cb(f->ready_ctx);
        }
    }
    feed_tell_loaded(f);
    feed_wake(f);
    if (feed_is_wanted(f)) {
        kube_feed_hurry(f);
    }
}

/* --- the face --------------------------------------------------------------------------------- */

static int feed_new(struct loop *l,
                    struct kube_store *store,
                    struct kvs_view prefix,
                    const struct kube_feed_target *targets,
                    size_t n_targets,
                    struct log *log,
                    struct kube_feed **ret_feed)
{
    static const char events[] = "events/";
    struct kube_feed *f = kvs_calloc(1, sizeof *f + 2 * prefix.len + sizeof events);
    char *text;

    if (f == NULL) {
        return KVS_E_NOMEM;
    }
    text = (char *)(f + 1);
    memcpy(text, prefix.data, prefix.len);
    f->prefix = view_make(text, prefix.len);
    memcpy(text + prefix.len, events, sizeof events);
    f->events = view_str(text);
    f->end = view_make(text + f->events.len, kvs_prefix_end(prefix, text + f->events.len));
    f->loop = l;
    f->store = store;
    f->log = log;
    f->targets = targets;
    f->n_targets = n_targets;
    f->sealed = kvs_calloc(n_targets, sizeof *f->sealed);
    f->delegated = kvs_calloc(n_targets, sizeof *f->delegated);
    if (f->sealed == NULL || f->delegated == NULL) {
        kvs_free(f->sealed);
        kvs_free(f->delegated);
        kvs_free(f);
        return KVS_E_NOMEM;
    }
    buf_init(&f->plain);
    list_init(&f->held);
    list_init(&f->recalls);
    list_init(&f->loading);
    f->ended.deliver = feed_ended;
    f->trust = (struct kube_progress){.store = store, .cb = feed_trust_told};
    loop_timer_init(l, &f->yield, feed_yield_over);
    loop_timer_init(l, &f->retry, feed_retry);
    loop_timer_init(l, &f->hurry, feed_hurry_again);
    loop_timer_init(l, &f->doubt, feed_doubt_over);
    *ret_feed = f;
    return 0;
}

int kube_feed_open(struct loop *l,
                   struct kube_store *store,
                   struct kvs_view prefix,
                   const struct kube_feed_target *targets,
                   size_t n_targets,
                   struct log *log,
                   struct kube_feed **ret_feed)
{
    int err = feed_new(l, store, prefix, targets, n_targets, log, ret_feed);

    if (err == 0) {
        feed_list(*ret_feed);
    }
    return err;
}

int kube_feed_open_after(struct kube_feed *first,
                         const struct kube_feed_target *target,
                         struct kube_feed **ret_feed)
{
    int err = feed_new(first->loop, first->store, target->prefix, target, 1, first->log, ret_feed);

    if (err == 0) {
        first->second = *ret_feed;
        first->second->first = first;
        feed_list(first->second);
    }
    return err;
}

void kube_feed_need_all(struct kube_feed *f)
{
    f->needs_all = true;
}

void kube_feed_set_delegate(struct kube_feed *f, const struct kube_feed_delegate *delegate)
{
    f->delegate = *delegate;
}

void kube_feed_close(struct kube_feed *f, void (*cb)(void *ctx), void *ctx)
{
    f->close_cb = cb;
    f->close_ctx = ctx;
    f->state = FEED_CLOSED;
    if (f->first != NULL) {
        f->first->second = NULL;
    }
    feed_list_over(f);
    feed_end_recalls(f);
    kube_seal_wait_cancel(&f->keys);
    loop_timer_stop(&f->retry);
    loop_timer_stop(&f->hurry);
    loop_timer_stop(&f->doubt);
    if (f->watch != NULL) {
        kvs_watch_close(f->watch);
    }
    feed_maybe_closed(f);
}

bool kube_feed_is_ready(const struct kube_feed *f)
{
    return f->ready;
}

enum kube_loaded kube_feed_loaded(const struct kube_feed *f)
{
    return f->loaded;
}

uint64_t kube_feed_n_loads(const struct kube_feed *f)
{
    return f->n_loads;
}

bool kube_feed_has_sealed(const struct kube_feed *f)
{
    return f->n_sealed > 0;
}

void kube_feed_await_more(struct kube_feed *f, struct kube_loading_wait *w)
{
    list_push_back(&f->loading, &w->node);
}

bool kube_feed_is_following(const struct kube_feed *f)
{
    return f->state == FEED_WATCHING && f->watch != NULL;
}

void kube_feed_on_ready(struct kube_feed *f, void (*cb)(void *ctx), void *ctx)
{
    f->ready_cb = cb;
    f->ready_ctx = ctx;
}
