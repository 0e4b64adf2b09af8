#include "client/hosted.h"

#include "base/alloc.h"
#include "base/must.h"
#include "base/view.h"
#include "client/client_int.h"

struct hosted {
    struct client_backend backend;
    struct client_host *host;
};

struct hosted_watch {
    struct client_stream *stream;
    struct kvs_watch_create_req req; /* borrows from the stream's owner */
    struct loop_task task;           /* starts or ends it */
    bool is_started;
    bool is_canceled;
};

static struct client_host *host_of(const struct kvs_client *c)
{
    return container_of(c->backend, struct hosted, backend)->host;
}

static void hosted_call(struct client_backend *b, struct client_call *call)
{
    struct client_host *h = host_of(b->client);
    void *resp = client_resp_new(call->method->resp->size_bytes);
    ARENA(scratch);
    int err = 0;

    if (call->method == client_method(CLIENT_RANGE)) {
        err = h->range(h, call->request, &scratch, resp);
    } else if (call->method == client_method(CLIENT_TXN)) {
        err = h->txn(h, call->request, &scratch, resp);
    } else if (call->method == client_method(CLIENT_LEASE_GRANT)) {
        ((struct kvs_lease_grant_resp *)resp)->id = h->revision;
    } else if (call->method != client_method(CLIENT_STATUS)) {
        err = KVS_E_UNSUPPORTED;
    }
    ((struct kvs_header *)resp)->revision = h->revision; /* Every response begins with one. */
    err = err != 0 ? err : pb_own(client_resp_arena(resp), call->method->resp, resp);
    if (err != 0) {
        kvs_resp_free(resp);
    }
    client_call_done(call, err, NULL, err == 0 ? resp : NULL);
}

static void watch_send(struct client_stream *s, struct kvs_watch_resp message)
{
    struct kvs_watch_resp *resp = client_resp_new(sizeof *resp);

    *resp = message;
    resp->header.revision = host_of(s->client)->revision;
    must(pb_own(client_resp_arena(resp), s->method->resp, resp));
    s->on_message(s, resp);
}

static void watch_offer(struct hosted_watch *w, const struct kvs_event *events, size_t n)
{
    BUF(wanted);

    for (size_t i = 0; w->is_started && i < n; i++) {
        if (view_in_range(events[i].kv.key, w->req.key, w->req.range_end)) {
            buf_append(&wanted, &events[i], sizeof *events);
        }
    }
    if (wanted.len > 0) {
        watch_send(w->stream, (struct kvs_watch_resp){.events = (void *)wanted.data,
                                                      .n_events = wanted.len / sizeof *events});
    }
}

void client_hosted_publish(struct kvs_client *c, const struct kvs_event *events, size_t n)
{
    LIST_FOREACH(it, &c->streams)
    {
        watch_offer(list_entry(it, struct client_stream, node)->backend, events, n);
    }
}

static void watch_step(struct loop_task *t)
{
    struct hosted_watch *w = container_of(t, struct hosted_watch, task);
    struct client_stream *s = w->stream;
    struct client_host *h = host_of(s->client);
    BUF(past);

    if (w->is_canceled) {
        kvs_free(w);
        client_stream_ended(s, KVS_E_CANCELED, NULL);
    } else if (w->req.prev_kv || !h->recall(h, w->req.start_revision, &past)) {
        watch_send(s, (struct kvs_watch_resp){.canceled = true, .compact_revision = h->revision});
    } else {
        watch_send(s, (struct kvs_watch_resp){.created = true});
        w->is_started = true;
        watch_offer(w, (void *)past.data, past.len / sizeof(struct kvs_event));
        watch_send(s, (struct kvs_watch_resp){0}); /* Progress may have been asked for. */
    }
}

static int hosted_watch(struct client_backend *b, struct client_stream *s, const void *first)
{
    struct hosted_watch *w;

    if (s->method != client_method(CLIENT_WATCH)) {
        return KVS_E_UNSUPPORTED;
    }
    s->backend = w = kvs_calloc(1, sizeof *w);
    w->stream = s;
    w->req = ((const struct kvs_watch_req *)first)->create;
    loop_task_init(&w->task, watch_step);
    loop_task_post(b->client->loop, &w->task);
    return 0;
}

static void hosted_progress(struct client_backend *b, struct client_stream *s, const void *req)
{
    (void)b;
    (void)req;
    if (((struct hosted_watch *)s->backend)->is_started) {
        watch_send(s, (struct kvs_watch_resp){0});
    }
}

static void hosted_cancel(struct client_backend *b, struct client_stream *s)
{
    struct hosted_watch *w = s->backend;

    w->is_canceled = true;
    loop_task_post(b->client->loop, &w->task);
}

static void hosted_free(struct client_backend *b)
{
    kvs_free(container_of(b, struct hosted, backend));
}

struct kvs_client *client_hosted_open(struct loop *l, struct client_host *host)
{
    static const struct client_backend_ops ops = {.call = hosted_call,
                                                  .stream_open = hosted_watch,
                                                  .stream_send = hosted_progress,
                                                  .stream_cancel = hosted_cancel,
                                                  .free = hosted_free};
    struct kvs_client *c = kvs_malloc(sizeof *c);
    struct hosted *h = kvs_malloc(sizeof *h);

    *h = (struct hosted){{.ops = &ops, .client = c, .in_process = true}, host};
    *c = (struct kvs_client){
        .loop = l, .thread = pthread_self(), .backend = &h->backend, .is_hosted = true};
    must(client_init_queues(c));
    return c;
}
