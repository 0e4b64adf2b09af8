/* A stream of the client and one of a member, message by message. Who does not read holds back the
 * other side, and nobody else.
 *
 * It lives until both have ended. If requests may be repeated, those without an answer go to
 * another member when the first goes away, and the client's stream stays. */
#include "base/alloc.h"
#include "base/bytes.h"
#include "base/view.h"
#include "grpcproxy/metadata.h"
#include "grpcproxy/passage.h"

struct passage_stream {
    struct list link;
    struct passage_way *way;
    const struct passage_method *method;
    struct rpc_call *call;        /* NULL: the client's side has ended */
    struct rpc_client_call asked; /* on the wire while it has a `stream` */
    struct upstream_wait wait;
    struct metadata metadata;
    struct arena arena;    /* of the metadata */
    struct arena passing;  /* of one message whose keys change */
    struct buf unanswered; /* requests that may be repeated, each behind its length (32 bits) */
    bool half_closed;
};

static void stream_free_if_over(struct passage_stream *s)
{
    if (s->call == NULL && s->asked.stream == NULL) {
        list_remove(&s->link);
        arena_fini(&s->arena);
        arena_fini(&s->passing);
        buf_fini(&s->unanswered);
        kvs_free(s);
    }
}

/* ---- requests that may be repeated ---- */

static void stream_remember(struct passage_stream *s, struct kvs_view request)
{
    if (s->method->repeatable) {
        buf_append_le32(&s->unanswered, (uint32_t)request.len);
        buf_append_view(&s->unanswered, request);
    }
}

/* The one at `at`; moves `at` behind it. False if there is none. */
static bool
stream_next_unanswered(const struct passage_stream *s, size_t *at, struct kvs_view *ret_request)
{
    const uint8_t *bytes;

    if (*at == s->unanswered.len) {
        return false;
    }
    bytes = s->unanswered.data + *at;
    *ret_request = view_make(bytes + 4, load_le32(bytes));
    *at += 4 + ret_request->len;
    return true;
}

static void stream_forget_first(struct passage_stream *s)
{
    struct kvs_view request;
    size_t at = 0;

    if (stream_next_unanswered(s, &at, &request)) {
        buf_consume(&s->unanswered, at);
        rpc_stream_resume(s->call);
    }
}

/* ---- from the member ---- */

static void stream_begin(struct passage_stream *s);

static void asked_on_message(struct rpc_client_call *asked, struct kvs_view message)
{
    struct passage_stream *s = container_of(asked, struct passage_stream, asked);
    struct kvs_view changed;
    int err;

    if (s->call == NULL) {
        return;
    }
    stream_forget_first(s);
    err = space_response(&s->way->space, s->method->rule, &s->passing, message, &changed);
    if (err == 0) {
        err = rpc_stream_send_copy(s->call, changed);
    }
    arena_reset(&s->passing);
    if (err != 0 && err != KVS_E_CLOSED) {
        rpc_client_cancel(asked);
        rpc_fail_err(s->call, err);
    } else if (rpc_queue_is_full(s->call)) {
        rpc_client_pause(asked);
    }
}

static void asked_on_writable(struct rpc_client_call *asked)
{
    struct passage_stream *s = container_of(asked, struct passage_stream, asked);

    if (s->call != NULL) {
        rpc_stream_resume(s->call);
    }
}

static void asked_on_done(struct rpc_client_call *asked,
                          enum rpc_status status,
                          const char *text,
                          struct kvs_view response)
{
    struct passage_stream *s = container_of(asked, struct passage_stream, asked);

    (void)response;
    if (s->call != NULL && s->method->repeatable && passage_was_cut(asked, status)) {
        stream_begin(s);
        return;
    }
    if (s->call != NULL) {
        rpc_stream_finish(s->call, status, text);
    }
    stream_free_if_over(s);
}

/* ---- from the client ---- */

static void stream_pass_on(struct passage_stream *s, struct kvs_view message)
{
    struct kvs_view changed;
    int err = space_request(&s->way->space, s->method->rule, &s->passing, message, &changed);

    if (err == 0) {
        stream_remember(s, changed);
        err = s->unanswered.failed ? KVS_E_NOMEM : rpc_client_send(&s->asked, changed);
    }
    arena_reset(&s->passing);
    if (err != 0 && err != KVS_E_CLOSED) {
        rpc_fail_err(s->call, err);
    } else if (rpc_client_queued(&s->asked) >= RPC_CLIENT_QUEUE_HIGH ||
               s->unanswered.len >= RPC_CLIENT_QUEUE_HIGH) {
        rpc_stream_pause(s->call);
    }
}

static void call_on_message(struct rpc_call *call, struct kvs_view message)
{
    stream_pass_on(rpc_call_user(call), message);
}

static void call_on_half_close(struct rpc_call *call)
{
    struct passage_stream *s = rpc_call_user(call);

    s->half_closed = true;
    rpc_client_half_close(&s->asked);
}

static void call_on_writable(struct rpc_call *call)
{
    struct passage_stream *s = rpc_call_user(call);

    rpc_client_resume(&s->asked);
}

static void call_on_closed(struct rpc_call *call, bool canceled)
{
    struct passage_stream *s = rpc_call_user(call);

    (void)canceled;
    s->call = NULL;
    upstream_wait_stop(&s->wait);
    rpc_client_cancel(&s->asked);
    stream_free_if_over(s);
}

static const struct rpc_stream_ops call_ops = {call_on_message, call_on_half_close,
                                               call_on_writable, call_on_closed};

/* ---- the beginning ---- */

static void stream_ask(struct passage_stream *s, struct rpc_client *connection)
{
    struct kvs_view request;
    size_t at = 0;
    int err = rpc_client_stream_start(connection, &s->asked, s->method->path, s->metadata.fields,
                                      s->metadata.n, passage_time_left(s->way, s->call));

    while (err == 0 && stream_next_unanswered(s, &at, &request)) {
        err = rpc_client_send(&s->asked, request);
    }
    if (err != 0) {
        rpc_fail_err(s->call, err);
        return;
    }
    if (s->method->kind == RPC_SERVER_STREAM) {
        stream_pass_on(s, rpc_call_request(s->call));
        rpc_client_half_close(&s->asked);
        return;
    }
    if (s->half_closed) {
        rpc_client_half_close(&s->asked);
    }
    rpc_stream_resume(s->call);
}

static void stream_on_connection(struct upstream_wait *w, struct rpc_client *connection)
{
    struct passage_stream *s = container_of(w, struct passage_stream, wait);

    if (connection == NULL) {
        rpc_fail(s->call, RPC_UNAVAILABLE, upstream_last_error(w->upstream));
    } else {
        stream_ask(s, connection);
    }
}

static void stream_begin(struct passage_stream *s)
{
    uint64_t client = upstream_client_of(s->call);
    struct rpc_client *connection = upstream_pick(s->way->upstream, client);

    if (connection != NULL) {
        stream_ask(s, connection);
        return;
    }
    rpc_stream_pause(s->call); /* until there is somebody to tell it to */
    upstream_wait_start(s->way->upstream, &s->wait, client, stream_on_connection);
}

void passage_stream(void *ctx, struct rpc_call *call)
{
    const struct passage_route *route = ctx;
    struct passage_stream *s = kvs_calloc(1, sizeof *s);

    passage_log(route, call);
    if (s == NULL) {
        rpc_fail_err(call, KVS_E_NOMEM);
        return;
    }
    s->way = route->way;
    s->method = route->method;
    s->call = call;
    s->asked.on_done = asked_on_done;
    s->asked.on_message = asked_on_message;
    s->asked.on_writable = asked_on_writable;
    metadata_read(call, &s->metadata);
    if (metadata_own(&s->metadata, &s->arena) != 0) {
        arena_fini(&s->arena);
        kvs_free(s);
        rpc_fail_err(call, KVS_E_NOMEM);
        return;
    }
    list_push_back(&s->way->streams, &s->link);
    rpc_call_set_user(call, s);
    rpc_stream_start(call, &call_ops);
    stream_begin(s);
}

void passage_end_streams(struct passage_way *way)
{
    LIST_FOREACH_SAFE(it, after, &way->streams)
    {
        struct passage_stream *s = list_entry(it, struct passage_stream, link);

        if (s->call != NULL) {
            rpc_stream_finish(s->call, RPC_UNAVAILABLE, "the proxy is stopping");
        }
    }
}
