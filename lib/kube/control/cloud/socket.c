#include "kube/control/cloud/socket.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "kube/control/cloud/message.h"
#include "loop/stream.h"

/* Limit of unsent bytes. Requests that list thousands of nodes are large. */
enum { QUEUE_MAX = 64 << 20 };

struct socket {
    struct cloud_provider provider;
    struct loop *loop;
    struct log *log;
    struct net_addr address;
    uint64_t timeout_ms;
    struct stream *stream; /* NULL: there is no connection */
    struct cloud_lines lines;
    struct list requests; /* awaiting responses on this connection */
    uint64_t last_id;
    bool is_silent; /* the connection failure has been logged already */
    bool canceled;
    struct loop_task closing;
    void (*done)(void *ctx); /* set by close; the socket is freed once it is disconnected */
    void *done_ctx;
};

struct request {
    struct list node;
    struct socket *socket;
    struct kube_call *call;
    struct loop_timer timer;
    uint64_t id;
};

/* --- completing requests ---------------------------------------------------------------------- */

static void request_end(struct request *r, int status)
{
    struct kube_call *call = r->call;

    list_remove(&r->node);
    loop_timer_stop(&r->timer);
    kvs_free(r);
    call->status = status;
    call->cb(call);
}

static void request_timed_out(struct loop_timer *t)
{
    struct request *r = container_of(t, struct request, timer);

    log_warn(r->socket->log, "the request to the cloud provider timed out",
             LOG_STR("socket", r->socket->address.host));
    request_end(r, KVS_E_TIMEOUT);
}

static struct request *find_request(struct socket *s, uint64_t id)
{
    LIST_FOREACH(node, &s->requests)
    {
        struct request *r = list_entry(node, struct request, node);

        if (r->id == id) {
            return r;
        }
    }
    return NULL;
}

static void tell_refusal(struct socket *s, const struct request *r, const struct cloud_message *m)
{
    struct kvs_view method = cloud_call_method(r->call);
    char what[64];

    (void)snprintf(what, sizeof what, "%.*s", (int)method.len, (const char *)method.data);
    if (m->is_unknown_method) {
        log_debug(s->log, "the cloud provider does not support this method",
                  LOG_STR("method", what));
    } else {
        log_warn(s->log, "the cloud provider returned an error", LOG_STR("method", what),
                 LOG_STR("why", m->why));
    }
}

/* --- the connection --------------------------------------------------------------------------- */

static void socket_maybe_free(struct socket *s)
{
    void (*done)(void *ctx) = s->done;
    void *ctx = s->done_ctx;

    if (done != NULL && s->stream == NULL) {
        kvs_assert(list_empty(&s->requests));
        loop_task_cancel(&s->closing);
        kvs_free(s);
        done(ctx);
    }
}

/* False if the line is not a valid response; the rest of the stream is then unusable. */
static bool hear(struct socket *s, struct kvs_view line)
{
    struct cloud_message m;
    struct kvs_error error = {0};
    struct request *r;
    int err = cloud_message_read(line, &m, &error);

    if (err != 0) {
        log_error(s->log, "invalid response from the cloud provider", LOG_STR("why", error.msg));
        buf_fini(&m.json);
        return false;
    }
    r = find_request(s, m.id); /* NULL: the request has timed out */
    if (r != NULL) {
        if (m.is_error) {
            tell_refusal(s, r, &m);
        }
        r->call->code = m.is_error ? 500 : 200;
        r->call->json = buf_view(&m.json);
        request_end(r, m.is_unknown_method ? KVS_E_UNSUPPORTED : 0);
    }
    buf_fini(&m.json);
    return true;
}

static void socket_opened(void *ctx)
{
    struct socket *s = ctx;

    s->is_silent = false;
    log_info(s->log, "connected to the cloud provider", LOG_STR("socket", s->address.host));
}

static void socket_heard(void *ctx, struct kvs_view data)
{
    struct socket *s = ctx;
    struct kvs_view line;
    int err;

    while ((err = cloud_lines_next(&s->lines, &data, &line)) == 0) {
        if (line.len > 0 && !hear(s, line)) {
            stream_close(s->stream);
            return;
        }
    }
    if (err != KVS_E_AGAIN) {
        log_error(s->log, "the cloud provider's response is too large",
                  LOG_U64("limit", CLOUD_MESSAGE_MAX));
        stream_close(s->stream);
    }
}

static void socket_closed(void *ctx, int err, const char *text)
{
    struct socket *s = ctx;
    struct list requests;

    s->stream = NULL;
    cloud_lines_fini(&s->lines);
    if (!s->canceled && !s->is_silent) {
        log_warn(s->log,
                 err == KVS_E_CONNECT ? "the cloud provider cannot be reached"
                                      : "the connection to the cloud provider was closed",
                 LOG_STR("socket", s->address.host), LOG_STR("why", text));
    }
    s->is_silent = err == KVS_E_CONNECT;
    list_init(&requests);
    list_splice_back(&requests, &s->requests); /* callbacks may send new requests */
    while (!list_empty(&requests)) {
        request_end(list_entry(requests.next, struct request, node),
                    err == KVS_E_CONNECT ? err : KVS_E_CLOSED);
    }
    socket_maybe_free(s);
}

static int socket_connect(struct socket *s)
{
    static const struct stream_ops ops = {
        .on_open = socket_opened, .on_data = socket_heard, .on_close = socket_closed};

    return s->stream != NULL
               ? 0
               : stream_connect(s->loop, &s->address, NULL, NULL, &ops, s, &s->stream);
}

/* --- calls ------------------------------------------------------------------------------------ */

static int socket_send(struct socket *s, uint64_t id, const struct kube_call *c)
{
    BUF(text);
    int err = socket_connect(s);

    if (err == 0 && stream_queued(s->stream) > QUEUE_MAX) {
        return KVS_E_BUSY;
    }
    cloud_message_write(&text, id, cloud_call_method(c), c->body);
    if (err == 0) {
        err = stream_write(s->stream, text.data, text.len);
    }
    return err;
}

static int socket_call(struct cloud_provider *p, struct kube_call *c)
{
    struct socket *s = container_of(p, struct socket, provider);
    struct request *r;
    int err;

    if (s->canceled) {
        return KVS_E_CLOSED;
    }
    r = kvs_calloc(1, sizeof *r);
    r->socket = s;
    r->call = c;
    r->id = ++s->last_id;
    err = socket_send(s, r->id, c);
    if (err != 0) {
        kvs_free(r);
        return err;
    }
    list_push_back(&s->requests, &r->node);
    loop_timer_init(s->loop, &r->timer, request_timed_out);
    loop_timer_start(&r->timer, s->timeout_ms);
    return 0;
}

/* --- lifecycle -------------------------------------------------------------------------------- */

static void socket_cancel(struct cloud_provider *p)
{
    struct socket *s = container_of(p, struct socket, provider);

    s->canceled = true;
    if (s->stream != NULL) {
        stream_close(s->stream); /* socket_closed ends the requests */
    }
}

static void socket_closing(struct loop_task *t)
{
    socket_maybe_free(container_of(t, struct socket, closing));
}

static void socket_close(struct cloud_provider *p, void (*done)(void *ctx), void *ctx)
{
    struct socket *s = container_of(p, struct socket, provider);

    s->done = done;
    s->done_ctx = ctx;
    loop_task_init(&s->closing, socket_closing);
    loop_task_post(s->loop, &s->closing);
}

int cloud_socket_open(const struct cloud_socket_options *options,
                      struct cloud_provider **ret_provider)
{
    /* The peer reports which methods it supports. */
    static const struct cloud_provider_ops ops = {.instance_exists = socket_call,
                                                  .instance_is_shut_down = socket_call,
                                                  .instance_metadata = socket_call,
                                                  .balancer_get = socket_call,
                                                  .balancer_ensure = socket_call,
                                                  .balancer_update = socket_call,
                                                  .balancer_delete = socket_call,
                                                  .route_list = socket_call,
                                                  .route_create = socket_call,
                                                  .route_delete = socket_call,
                                                  .cancel = socket_cancel,
                                                  .close = socket_close};
    struct socket *s = kvs_calloc(1, sizeof *s);
    int err = net_addr_unix(options->path, &s->address);

    if (err != 0) {
        kvs_free(s);
        return err;
    }
    s->provider.ops = &ops;
    s->loop = options->loop;
    s->log = options->log;
    s->timeout_ms = options->timeout_ms;
    list_init(&s->requests);
    *ret_provider = &s->provider;
    return 0;
}
