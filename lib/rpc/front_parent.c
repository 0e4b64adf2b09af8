/* The parent's half of front.h. Each request becomes a connection without a socket, with one call.
 */
#include <stdio.h>

#include "base/alloc.h"
#include "base/must.h"
#include "base/view.h"
#include "loop/handover.h"
#include "rpc/front.h"
#include "rpc/front_wire.h"

enum { HELD_BYTES_MAX = 64 << 20, CALL_BYTES = 4096 };

struct front_port {
    struct list node;
    uint32_t id;
    bool has_tls;
    unsigned tag;
    rpc_handler handler;
    void *ctx;
};

struct rpc_front {
    struct rpc_server *server;
    struct channel *channel;
    struct list ports;
    uint32_t last_port;
    struct list all; /* struct passed.conn.node */
    struct map by_id;
    size_t held_bytes;
    void (*on_lost)(void *ctx, const char *why);
    void *ctx;
};

struct passed {
    struct rpc_conn conn;
    struct conn_front link;
    struct rpc_front *front;
    struct rpc_call *call;
    uint64_t id;
    size_t held_bytes;
    struct buf input; /* that the handler has not had yet */
    bool awaits_taken;
    bool is_gone;
};

static void passed_send(const struct passed *p, enum front_type type, struct kvs_view bytes)
{
    channel_send(p->front->channel, (struct channel_message){type, 0, p->id, bytes}, -1);
}

static void passed_end(struct passed *p)
{
    p->conn.closing = true;
    list_remove(&p->conn.dirty);
    list_remove(&p->conn.node);
    (void)map_remove(&p->front->by_id, p->id);
    p->front->held_bytes -= p->held_bytes;
    call_off_wire(p->call);
    buf_fini(&p->input);
    kvs_free(p);
}

/* ---- responses ---- */

static void append_text(struct buf *to, struct kvs_view text)
{
    buf_append(to, text.data, text.len > 0 ? strnlen(text.data, text.len) : 0);
    buf_append_u8(to, 0);
}

static void take_output(struct rpc_out *out, struct buf *to)
{
    for (const struct rpc_piece *piece = out->first; piece != NULL; piece = piece->next) {
        buf_append(to, piece->head, piece->head_len);
        buf_append(to, piece->payload, piece->payload_len);
    }
    rpc_out_clear(out);
}

/* A complete response leaves at once, so that the child's budgets cover it. */
static void passed_headers(struct rpc_call *c,
                           unsigned status,
                           const char *content_type,
                           const struct rpc_http_field *fields,
                           size_t n_fields)
{
    const struct passed *p = container_of(c->conn, struct passed, conn);
    BUF(bytes);

    append_text(&bytes, view_str(content_type != NULL ? content_type : ""));
    for (size_t i = 0; i < n_fields; i++) {
        if (fields[i].name[0] != '\0') {
            append_text(&bytes, view_str(fields[i].name));
            append_text(&bytes, view_str(fields[i].value));
        }
    }
    buf_append_u8(&bytes, 0);
    take_output(&c->flow.out, &bytes);
    channel_send(p->front->channel,
                 (struct channel_message){c->started ? FRONT_BEGIN : FRONT_REPLY, status, p->id,
                                          buf_view(&bytes)},
                 -1);
}

static void passed_flush(struct rpc_conn *conn)
{
    struct passed *p = container_of(conn, struct passed, conn);
    struct rpc_call *c = p->call;
    struct rpc_out *out = &c->flow.out;
    BUF(bytes);

    if (p->input.len > 0 && (!c->paused || c->answered)) {
        if (!c->answered) {
            c->ops->on_message(c, buf_view(&p->input));
        }
        kvs_free(buf_take(&p->input).data);
        passed_send(p, FRONT_TAKEN, view_str(""));
    }
    /* As with a socket, a paused handler notices the client's end only if it writes. */
    if (conn->close_after || (p->is_gone && (p->input.len == 0 || out->bytes > 0))) {
        passed_send(p, FRONT_ABORT, view_str(""));
        passed_end(p);
        return;
    }
    if (out->bytes > 0 && !p->awaits_taken) {
        take_output(out, &bytes);
        passed_send(p, FRONT_DATA, buf_view(&bytes));
        p->awaits_taken = true;
        call_drained(c);
    }
    if (out->finished && out->bytes == 0) {
        passed_send(p, FRONT_END, view_str(""));
        passed_end(p);
    }
}

/* ---- what the child says ---- */

static const char *copy_text(struct rpc_call *c, struct kvs_view text)
{
    return text.data != NULL ? arena_strndup(&c->arena, text.data, text.len) : NULL;
}

static void passed_fill(struct passed *p, const struct front_request *r, bool has_tls)
{
    struct rpc_call *c = p->call;
    const char **groups = arena_calloc(&c->arena, r->n_groups + 1, sizeof *groups);

    for (size_t i = 0; i < r->n_groups; i++) {
        groups[i] = copy_text(c, r->groups[i]);
    }
    p->link = (struct conn_front){.headers = passed_headers,
                                  .flush = passed_flush,
                                  .may_upgrade = r->may_upgrade,
                                  .peer = {.tls = has_tls,
                                           .verified = has_tls && r->is_verified,
                                           .fingerprint = copy_text(c, r->fingerprint),
                                           .common_name = copy_text(c, r->common_name),
                                           .organizations = groups,
                                           .n_organizations = r->n_groups,
                                           .alpn = ""}};
    (void)snprintf(p->link.peer.address, sizeof p->link.peer.address, "%.*s",
                   PRINT_VIEW(r->address));
    c->http_method = arena_dup(&c->arena, r->method);
    must(call_set_path(c, r->target));
    for (size_t i = 0; i < r->n_fields; i++) {
        must(call_add_field(c, r->fields[i].name, r->fields[i].value));
    }
}

static const struct front_port *front_find_port(struct rpc_front *f, uint32_t id)
{
    LIST_FOREACH(it, &f->ports)
    {
        if (list_entry(it, struct front_port, node)->id == id) {
            return list_entry(it, struct front_port, node);
        }
    }
    return NULL;
}

static bool front_take_request(struct rpc_front *f, const struct channel_message *m)
{
    const struct front_port *port = front_find_port(f, m->number);
    struct front_request request;
    struct passed *p;

    if (!front_request_read(m->bytes, &request)) {
        return false;
    }
    if (port == NULL) {
        return true; /* the child is about to close it */
    }
    p = kvs_malloc(sizeof *p);
    *p = (struct passed){.conn = {.server = f->server,
                                  .kind = CONN_FRONT,
                                  .flags = RPC_LISTEN_HTTP,
                                  .tag = port->tag,
                                  .front = &p->link},
                         .front = f,
                         .id = m->id,
                         .held_bytes = CALL_BYTES + m->bytes.len};
    list_init(&p->conn.dirty);
    list_init(&p->conn.calls);
    list_init(&p->conn.working);
    list_init(&p->conn.turns);
    list_push_back(&f->all, &p->conn.node);
    must(map_put(&f->by_id, p->id, p));
    f->held_bytes += p->held_bytes;
    p->call = call_new(&p->conn, 0);
    passed_fill(p, &request, port->has_tls);
    p->call->header_refused |= f->held_bytes > HELD_BYTES_MAX;
    rpc_http(f->server, port->handler, port->ctx);
    call_route(p->call, false);
    call_body_end(p->call);
    return true;
}

static bool front_on_message(void *ctx, const struct channel_message *m, int fd)
{
    struct rpc_front *f = ctx;
    struct passed *p = map_get(&f->by_id, m->id);

    (void)fd;
    if (m->type == FRONT_REQUEST) {
        return p == NULL && front_take_request(f, m);
    }
    if (m->type > FRONT_GONE) {
        return false;
    }
    if (p == NULL) {
        return true;
    }
    if (p->is_gone || (m->bytes.len > 0 && !p->call->upgraded) ||
        (m->type == FRONT_DATA && p->input.len > 0)) {
        return false;
    }
    if (m->type == FRONT_TAKEN) {
        p->awaits_taken = false;
    } else {
        buf_append_view(&p->input, m->bytes);
        p->is_gone = m->type == FRONT_GONE;
    }
    conn_mark_dirty(&p->conn);
    return true;
}

static void front_on_lost(void *ctx, const char *why)
{
    const struct rpc_front *f = ctx;

    f->on_lost(f->ctx, why);
}

/* ---- the owner's side ---- */

struct rpc_front *
rpc_front_open(struct loop *l, int socket, void (*on_lost)(void *ctx, const char *why), void *ctx)
{
    struct rpc_front *f = kvs_malloc(sizeof *f);

    *f = (struct rpc_front){.on_lost = on_lost, .ctx = ctx};
    list_init(&f->ports);
    list_init(&f->all);
    map_init(&f->by_id);
    must(rpc_server_new(l, NULL, NULL, &f->server));
    f->channel = channel_to_child(l, socket, FRONT_BYTES_MAX,
                                  (struct channel_owner){front_on_message, front_on_lost, f});
    return f;
}

void rpc_front_close(struct rpc_front *f)
{
    for (struct list *node; (node = list_pop_front(&f->all)) != NULL;) {
        passed_end(list_entry(node, struct passed, conn.node));
    }
    for (struct list *node; (node = list_pop_front(&f->ports)) != NULL;) {
        kvs_free(list_entry(node, struct front_port, node));
    }
    rpc_server_free(f->server);
    channel_close(f->channel);
    map_fini(&f->by_id);
    kvs_free(f);
}

void rpc_front_use_tls(struct rpc_front *f,
                       struct kvs_view cert,
                       struct kvs_view key,
                       struct kvs_view ca)
{
    BUF(texts);

    append_text(&texts, cert);
    append_text(&texts, key);
    append_text(&texts, ca);
    channel_send(f->channel, (struct channel_message){.type = FRONT_TLS, .bytes = buf_view(&texts)},
                 -1);
}

int rpc_front_listen(struct rpc_front *f,
                     const struct net_addr *addr,
                     unsigned tag,
                     rpc_handler handler,
                     void *ctx,
                     struct kvs_error *error)
{
    int fds[LISTEN_SOCKETS_MAX];
    struct listener *listener;
    struct front_port *port;
    int err = stream_listen(f->server->loop, addr, NULL, NULL, NULL, NULL, &listener, error);

    if (err != 0) {
        return err;
    }
    port = kvs_malloc(sizeof *port);
    *port = (struct front_port){
        .id = ++f->last_port, .has_tls = addr->tls, .tag = tag, .handler = handler, .ctx = ctx};
    list_push_back(&f->ports, &port->node);
    for (unsigned i = 0, n = listener_give_up(listener, fds); i < n; i++) {
        channel_send(
            f->channel,
            (struct channel_message){.type = FRONT_LISTEN, .number = addr->tls, .id = port->id},
            fds[i]);
    }
    return 0;
}

void rpc_front_unlisten(struct rpc_front *f, const void *ctx)
{
    LIST_FOREACH_SAFE(it, after, &f->ports)
    {
        struct front_port *port = list_entry(it, struct front_port, node);

        if (port->ctx == ctx) {
            channel_send(f->channel,
                         (struct channel_message){.type = FRONT_UNLISTEN, .id = port->id}, -1);
            list_remove(&port->node);
            kvs_free(port);
        }
    }
}
