#include "rpc/rpc_client_http.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/view.h"
#include "loop/requests.h"
#include "rpc/rpc_client_int.h"

/* In the request's arena. */
struct rpc_http_answer_field {
    const struct rpc_http_answer_field *next;
    struct kvs_view name;
    struct kvs_view value;
};

static struct rpc_client_http *http_of(struct rpc_client_stream *s)
{
    return container_of(s->call, struct rpc_client_http, call);
}

static size_t http_fields(struct rpc_client_stream *s, nghttp2_nv *to)
{
    to[0] = h2_field(":method", s->method, strlen(s->method));
    return 1;
}

/* A final answer may follow one of 100 to 199: the last head counts. */
static void http_begin_head(struct rpc_client_stream *s, struct kvs_view value)
{
    struct rpc_client_http *h = http_of(s);
    char number[4] = "";

    memcpy(number, value.data, value.len < sizeof number ? value.len : sizeof number - 1);
    s->http_status = (unsigned)strtoul(number, NULL, 10);
    h->code = s->http_status;
    h->fields = NULL;
    if (h->code >= 200) {
        loop_requests_count(s->client->loop, s->client->authority, s->method, h->code, s->began_ns);
    }
}

static void http_header(struct rpc_client_stream *s, struct kvs_view name, struct kvs_view value)
{
    struct rpc_client_http *h = http_of(s);
    struct rpc_http_answer_field *field;

    if (view_equal_str(name, ":status")) {
        http_begin_head(s, value);
        return;
    }
    /* The session bounds a head; what does not fit in our memory is not there. */
    field = arena_alloc(&s->arena, sizeof *field);
    if (field != NULL && arena_copy(&s->arena, name, &field->name) == 0 &&
        arena_copy(&s->arena, value, &field->value) == 0) {
        field->next = h->fields;
        h->fields = field;
    }
}

static void http_collect(struct rpc_client_stream *s, struct kvs_view data)
{
    if (data.len > s->client->options.recv_message_max - s->response.len) {
        client_stream_fail(s, RPC_RESOURCE_EXHAUSTED, "response too large");
        return;
    }
    buf_append_view(&s->response, data);
    if (s->response.failed) {
        client_stream_fail(s, RPC_RESOURCE_EXHAUSTED, "out of memory");
    }
}

static void http_feed(struct rpc_client_stream *s, struct kvs_view *data)
{
    if (s->paused) {
        return;
    }
    s->in_feed = true;
    if (s->unary) {
        http_collect(s, *data);
    } else {
        s->call->on_message(s->call, *data);
    }
    s->in_feed = false;
    *data = view_make(NULL, 0);
}

static void http_conclude(struct rpc_client_stream *s, uint32_t error)
{
    char text[120];

    if (s->ended && error == NGHTTP2_NO_ERROR) {
        client_stream_finish(s, RPC_OK, NULL);
        return;
    }
    (void)snprintf(text, sizeof text, "response ended early: %s", nghttp2_http2_strerror(error));
    client_stream_finish(s, client_status_of_reset(error), text);
}

static const struct client_protocol http_protocol = {http_fields, http_header, http_feed,
                                                     http_conclude};

static int http_fill(struct rpc_client_stream *s, const struct rpc_http_question *question)
{
    int err = client_stream_set_fields(s, question->fields, question->n_fields);

    if (err == 0) {
        err = rpc_out_copy(&s->flow.out, s->client->pool, question->body);
    }
    if (err == 0) {
        s->began_ns = clock_ns(loop_clock(s->client->loop));
        s->method = arena_strndup(&s->arena, question->method, strlen(question->method));
        err = s->method != NULL ? 0 : KVS_E_NOMEM;
    }
    s->bodiless = question->body.len == 0;
    s->flow.out.finished = true;
    return err;
}

int rpc_client_http_start(struct rpc_client *c,
                          struct rpc_client_http *h,
                          const struct rpc_http_question *question)
{
    struct rpc_client_stream *s;
    int err;

    loop_assert_owner(c->loop);
    kvs_assert(!c->freed && h->call.stream == NULL && h->call.on_done != NULL);
    s = client_stream_new(c, &h->call, &http_protocol, question->path, question->timeout_ms);
    if (s == NULL) {
        return KVS_E_NOMEM;
    }
    s->unary = h->call.on_message == NULL;
    s->patient = question->wait_for_ready;
    if (question->skips_backoff && c->state == RPC_CLIENT_BACKOFF) {
        c->retry_at_once = true;
        rpc_client_connect_now(c);
    }
    err = http_fill(s, question);
    if (err != 0) {
        client_stream_drop(s);
        return err;
    }
    h->code = 0;
    h->fields = NULL;
    client_stream_launch(s);
    return 0;
}

bool rpc_client_http_field(const struct rpc_client_http *h,
                           const char *name,
                           struct kvs_view *ret_value)
{
    for (const struct rpc_http_answer_field *f = h->fields; f != NULL; f = f->next) {
        if (view_equal_str(f->name, name)) {
            *ret_value = f->value;
            return true;
        }
    }
    return false;
}
