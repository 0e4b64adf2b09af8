/* The child's half of front.h: an ordinary server whose handler asks the parent. */
#include "base/alloc.h"
#include "base/must.h"
#include "base/view.h"
#include "loop/handover.h"
#include "loop/tls_credentials.h"
#include "rpc/front.h"
#include "rpc/front_wire.h"

struct front_child {
    struct loop *loop;
    struct log *log;
    struct channel *channel;
    const struct tls_policy *policy;
    struct tls_context *tls;
    struct map servers; /* by port */
    struct map asked;   /* by id, until the parent has ended the call */
    uint64_t last_id;
};

/* In its call's arena. */
struct asked {
    struct front_child *child;
    struct rpc_call *call;
    uint64_t id;
    struct buf input;
    bool awaits_taken;
    bool owes_taken;
};

static void asked_send(const struct asked *a, enum front_type type, struct kvs_view bytes)
{
    channel_send(a->child->channel, (struct channel_message){type, 0, a->id, bytes}, -1);
}

/* ---- what clients do ---- */

static void asked_pass_input(struct asked *a)
{
    if (a->input.len > 0 && !a->awaits_taken) {
        asked_send(a, FRONT_DATA, buf_view(&a->input));
        kvs_free(buf_take(&a->input).data);
        a->awaits_taken = true;
    }
    if (a->input.len >= RPC_QUEUE_HIGH) {
        rpc_stream_pause(a->call);
    } else {
        rpc_stream_resume(a->call);
    }
}

static void asked_on_input(struct rpc_call *c, struct kvs_view data)
{
    struct asked *a = rpc_call_user(c);

    if (a->input.len + data.len > FRONT_BYTES_MAX) { /* far more than a paused stream delivers */
        call_abort(c);
        return;
    }
    buf_append_view(&a->input, data);
    asked_pass_input(a);
}

static void asked_on_writable(struct rpc_call *c)
{
    struct asked *a = rpc_call_user(c);

    if (a->owes_taken && !rpc_queue_is_full(c)) {
        a->owes_taken = false;
        asked_send(a, FRONT_TAKEN, view_str(""));
    }
}

static void asked_on_closed(struct rpc_call *c, bool canceled)
{
    struct asked *a = rpc_call_user(c);

    (void)canceled;
    if (map_remove(&a->child->asked, a->id) != NULL) {
        asked_send(a, FRONT_GONE, buf_view(&a->input));
    }
    buf_fini(&a->input);
}

static void asked_on_cancel(struct rpc_call *c)
{
    asked_on_closed(c, true);
    rpc_fail(c, RPC_CANCELED, NULL);
}

static void child_handle(void *ctx, struct rpc_call *c)
{
    struct front_child *child = ctx;
    struct front_request checked;
    struct asked *a;
    BUF(request);

    if (channel_is_full(child->channel)) {
        rpc_fail(c, RPC_UNAVAILABLE, "too many requests are waiting");
        return;
    }
    front_request_write(c, &request);
    /* The parent ends if it gets an invalid request, which a client must not be able to cause. */
    if (!front_request_read(buf_view(&request), &checked)) {
        rpc_fail(c, RPC_INVALID_ARGUMENT,
                 "the request has a control character, or too many header fields or groups");
        return;
    }
    a = arena_alloc(&c->arena, sizeof *a);
    *a = (struct asked){.child = child, .call = c, .id = ++child->last_id};
    must(map_put(&child->asked, a->id, a));
    rpc_call_set_user(c, a);
    rpc_call_on_cancel(c, asked_on_cancel);
    channel_send(child->channel,
                 (struct channel_message){FRONT_REQUEST, c->tag, a->id, buf_view(&request)}, -1);
}

/* ---- what the parent says ---- */

/* NULL for an empty one. */
static const char *next_text(struct kvs_view *rest)
{
    const char *text = rest->data;

    *rest = view_skip(*rest, strlen(text) + 1);
    return text[0] != '\0' ? text : NULL;
}

static void asked_answer(struct asked *a, const struct channel_message *m)
{
    static const struct rpc_stream_ops ops = {.on_message = asked_on_input,
                                              .on_writable = asked_on_writable,
                                              .on_closed = asked_on_closed};
    struct rpc_http_field fields[RPC_HTTP_FIELDS_MAX];
    struct kvs_view rest = m->bytes;
    const char *type = next_text(&rest);
    size_t n = 0;
    BUF(body);

    for (const char *name; (name = next_text(&rest)) != NULL; (void)next_text(&rest)) {
        kvs_assert(n < ARRAY_LEN(fields));
        fields[n++] = (struct rpc_http_field){name, rest.data};
    }
    if (m->type == FRONT_REPLY) {
        buf_append_view(&body, rest);
        rpc_http_reply(a->call, m->number, type, fields, n, buf_take(&body));
    } else if (m->number == 101) {
        rpc_http_upgrade(a->call, fields, n, &ops);
    } else {
        rpc_http_begin(a->call, m->number, type, fields, n, &ops);
    }
}

static void asked_take(struct asked *a, const struct channel_message *m)
{
    if (m->type == FRONT_REPLY || m->type == FRONT_END || m->type == FRONT_ABORT) {
        (void)map_remove(&a->child->asked, a->id);
    }
    if (m->type == FRONT_DATA) {
        a->owes_taken = rpc_http_write(a->call, m->bytes) == 0;
        asked_on_writable(a->call);
    } else if (m->type == FRONT_TAKEN) {
        a->awaits_taken = false;
        asked_pass_input(a);
    } else if (m->type == FRONT_END) {
        rpc_http_end(a->call);
    } else if (m->type == FRONT_ABORT) {
        rpc_fail(a->call, RPC_INTERNAL, NULL);
    } else {
        asked_answer(a, m);
    }
}

static void child_use_tls(struct front_child *child, struct kvs_view texts)
{
    struct tls_options tls = {.policy = child->policy, .admit_unverified = true};
    struct kvs_error error = {0};

    tls.cert_text = next_text(&texts);
    tls.key_text = next_text(&texts);
    tls.ca_text = next_text(&texts);
    if ((child->tls == NULL ? tls_context_new_server(&tls, &child->tls, &error)
                            : tls_context_use_credentials(child->tls, &tls, &error)) != 0) {
        log_error(child->log, "cannot use the server's certificates", LOG_STR("reason", error.msg));
    }
}

static bool child_listen(struct front_child *child, uint64_t port, bool has_tls, int fd)
{
    struct rpc_server *s = map_get(&child->servers, port);
    struct rpc_listener *l = kvs_malloc(sizeof *l);

    if (s == NULL) {
        must(rpc_server_new(child->loop, &rpc_limits_for_pages, child->log, &s));
        must(map_put(&child->servers, port, s));
        rpc_http(s, child_handle, child);
    }
    *l = (struct rpc_listener){.server = s, .flags = RPC_LISTEN_HTTP, .tag = (unsigned)port};
    list_push_back(&s->listeners, &l->node);
    if (fd < 0 || (has_tls && child->tls == NULL) ||
        stream_listen_on(child->loop, fd, has_tls ? child->tls : NULL, "h2,http/1.1",
                         server_accept_cb, l, &l->listener) != 0) {
        log_error(child->log, "cannot serve a port",
                  LOG_STR("reason", "no certificate, or too many open files"));
        return false;
    }
    listener_set_log(l->listener, child->log);
    return true;
}

static bool child_on_message(void *ctx, const struct channel_message *m, int fd)
{
    struct front_child *child = ctx;
    struct asked *a;

    if (m->type == FRONT_LISTEN) {
        return child_listen(child, m->id, m->number != 0, fd);
    }
    if (m->type == FRONT_UNLISTEN) {
        rpc_server_free(map_remove(&child->servers, m->id));
    } else if (m->type == FRONT_TLS) {
        child_use_tls(child, m->bytes);
    } else if ((a = map_get(&child->asked, m->id)) != NULL) {
        asked_take(a, m);
    }
    return true;
}

static void child_on_lost(void *ctx, const char *why)
{
    (void)why;
    loop_stop(((struct front_child *)ctx)->loop);
}

void rpc_front_serve(struct loop *l, int socket, struct log *log, const struct tls_policy *policy)
{
    struct front_child child = {.loop = l, .log = log, .policy = policy};

    map_init(&child.servers);
    map_init(&child.asked);
    child.channel = channel_to_parent(
        l, socket, (struct channel_owner){child_on_message, child_on_lost, &child});
    loop_run(l);
}
