#include "grpcproxy/follow.h"

#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "grpcproxy/follow_int.h"
#include "rpc/etcd_pb.h"

/* ---- what clients are told ---- */

void follow_stream_fail(struct follow_stream *s, enum rpc_status status, const char *text)
{
    if (!s->ending) {
        s->ending = true;
        rpc_stream_finish(s->call, status, text);
    }
}

static void
stream_send(struct follow_stream *s, const struct kvs_watch_resp *resp, struct rcbuf *events)
{
    uint8_t prefix[RPC_PREFIX_MAX];
    struct kvs_watch_resp head = *resp;
    int err;

    head.n_events = 0;
    s->header = resp->header;
    if (etcd_pb_watch_prefix_size(&head) > sizeof prefix) {
        head.cancel_reason.len = 0; /* longer than any of a member's */
    }
    err = rpc_stream_send(
        s->call, view_make(prefix, (size_t)(etcd_pb_watch_prefix_put(prefix, &head) - prefix)),
        events);
    if (err != 0 && err != KVS_E_CLOSED) {
        follow_stream_fail(s, RPC_RESOURCE_EXHAUSTED, kvs_strerror(err));
    }
}

static void follower_free(struct follower *w)
{
    feed_leave(w);
    list_remove(&w->in_feed);
    list_remove(&w->in_stream);
    if (w->created) {
        (void)map_remove(&w->stream->by_id, (uint64_t)w->id);
    }
    w->stream->n_asked -= w->asked ? 1 : 0;
    w->stream->follow->figures.followers--;
    kvs_free(w);
}

static struct follower *stream_find(const struct follow_stream *s, int64_t id)
{
    return map_get(&s->by_id, (uint64_t)id);
}

static int64_t stream_choose_id(struct follow_stream *s)
{
    while (stream_find(s, s->next_id) != NULL) {
        s->next_id++;
    }
    return s->next_id++;
}

void follower_on_created(struct follower *w, const struct kvs_watch_resp *resp)
{
    struct follow_stream *s = w->stream;
    struct kvs_watch_resp own = *resp;

    if (w->created) {
        return; /* at another member */
    }
    w->id = w->id != 0 ? w->id : stream_choose_id(s);
    if (map_put(&s->by_id, (uint64_t)w->id, w) != 0) {
        follow_stream_fail(s, RPC_RESOURCE_EXHAUSTED, "out of memory");
        return;
    }
    w->created = true;
    own.watch_id = w->id;
    stream_send(s, &own, NULL);
    rpc_stream_resume(s->call);
}

void follower_on_canceled(struct follower *w, const struct kvs_watch_resp *resp)
{
    struct follow_stream *s = w->stream;
    struct kvs_watch_resp own = *resp;

    /* The watch was running, and the member refuses to take it up again, usually because the login
     * has expired. Clients log in again when their stream breaks, and resume their watches. */
    if (w->created && resp->created && resp->compact_revision == 0) {
        follower_free(w);
        follow_stream_fail(s, RPC_UNAVAILABLE,
                           "the proxy cannot resume a watch with the login of this stream");
        return;
    }
    own.created = !w->created; /* clients wait for that first */
    own.watch_id = w->created ? w->id : resp->watch_id;
    follower_free(w);
    stream_send(s, &own, NULL);
    if (own.created) {
        rpc_stream_resume(s->call);
    }
}

void follower_on_events(struct follower *w, const struct kvs_watch_resp *resp, struct rcbuf *events)
{
    struct kvs_watch_resp own = *resp;

    own.watch_id = w->id;
    stream_send(w->stream, &own, events);
}

/* ---- progress of a whole stream ---- */

static void stream_report_progress(struct follow_stream *s)
{
    const struct kvs_watch_resp resp = {.header = s->progress, .watch_id = -1};

    if (s->n_asked == 0) {
        stream_send(s, &resp, NULL);
    }
}

void follower_on_progress(struct follower *w, const struct kvs_header *header)
{
    struct follow_stream *s = w->stream;

    if (!w->asked) {
        return;
    }
    w->asked = false;
    s->n_asked--;
    if (s->progress.revision == 0 || header->revision < s->progress.revision) {
        s->progress = *header;
    }
    stream_report_progress(s);
}

/* A member that is not there yet says nothing, and the client asks again: as at a member. */
static void stream_ask_progress(struct follow_stream *s)
{
    s->progress = (struct kvs_header){0};
    LIST_FOREACH(it, &s->followers)
    {
        struct follower *w = list_entry(it, struct follower, in_stream);

        s->n_asked += w->asked ? 0 : 1;
        w->asked = true;
        feed_ask_progress(w);
    }
}

/* ---- what clients ask ---- */

static struct follower *follower_new(struct follow_stream *s,
                                     const struct kvs_watch_create_req *create)
{
    struct follower *w = kvs_calloc(1, sizeof *w + create->key.len + create->range_end.len);
    char *bytes = (char *)(w + 1);

    if (w == NULL) {
        return NULL;
    }
    w->stream = s;
    w->create = *create;
    if (create->key.len > 0) {
        memcpy(bytes, create->key.data, create->key.len);
    }
    w->create.key.data = bytes;
    w->create.range_end.data = bytes + create->key.len;
    if (create->range_end.len > 0) {
        memcpy(bytes + create->key.len, create->range_end.data, create->range_end.len);
    }
    w->next_revision = create->start_revision;
    w->id = create->watch_id;
    list_init(&w->in_feed);
    list_push_back(&s->followers, &w->in_stream);
    s->follow->figures.followers++;
    return w;
}

/* Members answer creations in order, and clients count on it: the next request is read when this
 * one is answered. */
static int stream_create(struct follow_stream *s, struct kvs_watch_create_req *create)
{
    static const char reason[] = "mvcc: duplicate watch ID provided on the WatchStream";
    const struct kvs_watch_resp refusal = {.header = s->header,
                                           .watch_id = -1,
                                           .created = true,
                                           .canceled = true,
                                           .cancel_reason = VIEW_LITERAL(reason)};
    struct follower *w;
    int err;

    if (create->watch_id != 0 && stream_find(s, create->watch_id) != NULL) {
        stream_send(s, &refusal, NULL);
        return 0;
    }
    err = space_enter_watch(&s->follow->way->space, &s->follow->arena, create);
    w = err == 0 ? follower_new(s, create) : NULL;
    if (w == NULL) {
        return KVS_E_NOMEM;
    }
    rpc_stream_pause(s->call);
    feed_start(w);
    return 0;
}

static void stream_cancel(struct follow_stream *s, int64_t id)
{
    struct follower *w = stream_find(s, id);

    if (w != NULL) {
        const struct kvs_watch_resp resp = {.header = s->header, .watch_id = id, .canceled = true};

        follower_free(w);
        stream_send(s, &resp, NULL);
    }
}

static int stream_request(struct follow_stream *s, struct kvs_watch_req *req)
{
    switch (req->type) {
    case KVS_WATCH_REQ_CREATE:
        return stream_create(s, &req->create);
    case KVS_WATCH_REQ_CANCEL:
        stream_cancel(s, req->cancel_id);
        break;
    case KVS_WATCH_REQ_PROGRESS:
        stream_ask_progress(s);
        break;
    case KVS_WATCH_REQ_NONE:
        break;
    }
    return 0;
}

static void stream_on_message(struct rpc_call *call, struct kvs_view message)
{
    struct follow_stream *s = rpc_call_user(call);
    struct kvs_watch_req req;
    int err = etcd_pb_decode_watch_req(&s->follow->arena, message, &req);

    if (err == 0) {
        err = stream_request(s, &req);
    }
    arena_reset(&s->follow->arena);
    if (err != 0) {
        follow_stream_fail(s, (enum rpc_status)kvs_err_grpc_status(err), kvs_strerror(err));
    }
}

static void stream_on_half_close(struct rpc_call *call)
{
    follow_stream_fail(rpc_call_user(call), RPC_OK, NULL);
}

static void stream_on_writable(struct rpc_call *call)
{
    struct follow_stream *s = rpc_call_user(call);

    LIST_FOREACH(it, &s->followers)
    {
        feed_resume(list_entry(it, struct follower, in_stream));
    }
}

static void stream_free(struct follow_stream *s)
{
    list_remove(&s->link);
    map_fini(&s->by_id);
    arena_fini(&s->arena);
    kvs_free(s);
}

static void stream_on_closed(struct rpc_call *call, bool canceled)
{
    struct follow_stream *s = rpc_call_user(call);

    (void)canceled;
    while (!list_empty(&s->followers)) {
        follower_free(list_entry(s->followers.next, struct follower, in_stream));
    }
    stream_free(s);
}

static const struct rpc_stream_ops stream_ops = {stream_on_message, stream_on_half_close,
                                                 stream_on_writable, stream_on_closed};

static void follow_handle(void *ctx, struct rpc_call *call)
{
    struct follow *f = ctx;
    struct follow_stream *s = kvs_calloc(1, sizeof *s);

    if (s == NULL) {
        rpc_fail_err(call, KVS_E_NOMEM);
        return;
    }
    s->follow = f;
    s->call = call;
    s->client = upstream_client_of(call);
    list_init(&s->followers);
    map_init(&s->by_id);
    arena_init(&s->arena, 0);
    list_push_back(&f->streams, &s->link);
    metadata_read(call, &s->metadata);
    if (metadata_own(&s->metadata, &s->arena) != 0) {
        stream_free(s);
        rpc_fail_err(call, KVS_E_NOMEM);
        return;
    }
    rpc_call_set_user(call, s);
    rpc_stream_start(call, &stream_ops);
}

/* ---- all of them ---- */

static void follow_again(struct loop_timer *t)
{
    struct follow *f = container_of(t, struct follow, again);
    struct list lost;

    list_init(&lost);
    list_splice_back(&lost, &f->lost);
    for (struct list *node = list_pop_front(&lost); node != NULL; node = list_pop_front(&lost)) {
        feed_start(list_entry(node, struct follower, in_feed));
    }
}

void follow_init(struct follow *f, struct passage_way *way)
{
    *f = (struct follow){.way = way};
    list_init(&f->streams);
    list_init(&f->lost);
    map_init(&f->feeds);
    arena_init(&f->arena, 0);
    loop_timer_init(way->loop, &f->again, follow_again);
}

void follow_fini(struct follow *f)
{
    kvs_assert(list_empty(&f->streams) && f->figures.followers == 0);
    loop_timer_stop(&f->again);
    map_fini(&f->feeds);
    arena_fini(&f->arena);
}

int follow_register(struct follow *f, struct rpc_server *server)
{
    return rpc_method(server, "/etcdserverpb.Watch/Watch", RPC_BIDI, follow_handle, f);
}

void follow_end_streams(struct follow *f)
{
    LIST_FOREACH_SAFE(it, after, &f->streams)
    {
        follow_stream_fail(list_entry(it, struct follow_stream, link), RPC_UNAVAILABLE,
                           "the proxy is stopping");
    }
}
