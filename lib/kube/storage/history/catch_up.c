/* A second watch, for the revisions that the registry's has passed without the history. */
#include "base/alloc.h"
#include "kube/storage/history/history_int.h"

enum { ASK_MS = 100 };

struct response {
    struct kube_store_message message;
    struct kube_history *history;
    const struct kvs_watch_resp *resp;
};

static void on_response(struct kube_store_message *m)
{
    struct response *response = container_of(m, struct response, message);
    const struct kvs_watch_resp *resp = response->resp;
    struct kube_history *h = response->history;
    size_t n = resp->n_events;
    kvs_revision to = n > 0 ? resp->events[n - 1].kv.mod_revision : resp->header.revision;
    const struct kube_tap_span span = {h->catch_up.at, (uint64_t)to, resp->events, n};

    if (!h->catch_up.is_ending && span.to > span.from) {
        h->catch_up.at = span.to;
        history_take(h, &span, NULL);
    }
    kvs_resp_free(resp);
    kvs_free(response);
    history_advance(h);
}

static void on_ended(struct kube_store_message *m)
{
    struct kube_history *h = container_of(m, struct kube_history, catch_up.ended);

    kvs_watch_release(h->catch_up.watch);
    h->catch_up.watch = NULL;
    if (!h->catch_up.is_ending) {
        history_skip(h, h->catch_up.compacted);
    }
    history_advance(h);
}

/* On the client's thread. */
static void on_watch(void *ctx,
                     struct kvs_watch *watch,
                     enum kvs_watch_what what,
                     const struct kvs_error *error,
                     const struct kvs_watch_resp *resp)
{
    struct kube_history *h = ctx;
    struct history_catch_up *c = &h->catch_up;
    struct response *response;

    (void)error;
    if (what == KVS_WATCH_ENDED) {
        kvs_watch_keep(watch);
        c->compacted = resp != NULL ? (uint64_t)resp->compact_revision : 0;
        kube_store_post(kube_registry_store(h->registry), &c->ended);
    } else if (!c->has_failed && (what == KVS_WATCH_EVENTS || what == KVS_WATCH_PROGRESS)) {
        response = kvs_malloc(sizeof *response);
        if (response == NULL) {
            c->has_failed = true;
            kvs_watch_close(watch);
            return;
        }
        kvs_resp_keep(resp);
        *response = (struct response){{.deliver = on_response}, h, resp};
        kube_store_post(kube_registry_store(h->registry), &response->message);
    }
}

static void on_timer(struct loop_timer *t)
{
    struct kube_history *h = container_of(t, struct kube_history, catch_up.timer);

    if (h->catch_up.watch != NULL) {
        kvs_watch_progress(h->catch_up.watch);
        loop_timer_start(t, ASK_MS);
    }
    history_advance(h);
}

static void open_watch(struct kube_history *h)
{
    struct kvs_client *client = kube_store_client(kube_registry_store(h->registry));
    struct history_catch_up *c = &h->catch_up;
    struct kvs_watch_create_req req = {
        .key = h->prefix, .start_revision = (kvs_revision)h->seen + 1, .prev_kv = true};
    BUF(end);

    *c = (struct history_catch_up){.at = h->seen, .ended.deliver = on_ended};
    loop_timer_init(h->loop, &c->timer, on_timer);
    loop_timer_start(&c->timer, ASK_MS);
    if (buf_reserve(&end, h->prefix.len + 1) != NULL) {
        req.range_end = view_make(end.data, kvs_prefix_end(h->prefix, (char *)end.data));
        if (kvs_watch_open(client, &req, on_watch, h, &c->watch) != 0) {
            c->watch = NULL;
        }
    }
}

void history_catch_up(struct kube_history *h)
{
    struct history_catch_up *c = &h->catch_up;
    bool is_needed =
        h->is_loaded && h->seen < h->store_at && list_empty(&h->live.held) && h->close_cb == NULL;

    if (c->watch == NULL) {
        if (is_needed && history_has_room(h) && !c->timer.active) {
            open_watch(h);
        }
    } else if (!c->is_ending && (!is_needed || h->seen < c->at)) {
        c->is_ending = true;
        kvs_watch_close(c->watch);
    }
}
