/* One request, one answer. Everything is in the call's arena, which lives until the answer.
 *
 *   waiting -> asked -> answered
 *      ^---------'  the member went away, and asking again does no harm */
#include "grpcproxy/metadata.h"
#include "grpcproxy/passage.h"

enum { PASSAGE_TRIES_MAX = 4 };

struct unary {
    struct passage_way *way;
    const struct passage_method *method;
    struct rpc_call *call;
    uint64_t client;
    struct metadata metadata;
    struct kvs_view request;
    struct rpc_client_call asked;
    struct upstream_wait wait;
    unsigned tries;
};

unsigned passage_time_left(const struct passage_way *way, const struct rpc_call *call)
{
    uint64_t deadline_ms = rpc_call_deadline_ms(call);
    uint64_t now_ms = loop_now_ms(way->loop);

    if (deadline_ms == 0) {
        return 0;
    }
    if (deadline_ms <= now_ms) {
        return 1;
    }
    return deadline_ms - now_ms < UINT32_MAX ? (unsigned)(deadline_ms - now_ms) : UINT32_MAX;
}

bool passage_was_cut(const struct rpc_client_call *call, enum rpc_status status)
{
    return status == RPC_UNAVAILABLE && !rpc_client_takes_calls(call->client);
}

void passage_log(const struct passage_route *route, const struct rpc_call *call)
{
    log_debug(route->way->log, "forwarding call", LOG_STR("method", route->method->path),
              LOG_STR("client", rpc_call_peer(call)->address));
}

static void unary_begin(struct unary *u);

static void unary_reply(struct unary *u, struct kvs_view response)
{
    struct kvs_view changed;
    int err = space_response(&u->way->space, u->method->rule, rpc_call_arena(u->call), response,
                             &changed);

    if (err != 0) {
        rpc_fail_err(u->call, err);
    } else {
        rpc_reply_copy(u->call, changed);
    }
}

static void unary_on_done(struct rpc_client_call *asked,
                          enum rpc_status status,
                          const char *text,
                          struct kvs_view response)
{
    struct unary *u = container_of(asked, struct unary, asked);

    if (status == RPC_OK) {
        unary_reply(u, response);
    } else if (u->method->repeatable && passage_was_cut(asked, status) &&
               u->tries < PASSAGE_TRIES_MAX && !rpc_call_is_canceled(u->call)) {
        unary_begin(u);
    } else if (!u->method->repeatable && status == RPC_DEADLINE_EXCEEDED) {
        rpc_fail_err(u->call, KVS_E_TIMEOUT); /* see rpc_call_set_writes */
    } else if (!u->method->repeatable && status == RPC_CANCELED) {
        rpc_fail(u->call, RPC_UNAVAILABLE, text);
    } else {
        rpc_fail(u->call, status, text);
    }
}

static void unary_ask(struct unary *u, struct rpc_client *connection)
{
    int err = rpc_client_unary_with(connection, &u->asked, u->method->path, u->metadata.fields,
                                    u->metadata.n, u->request, passage_time_left(u->way, u->call));

    u->tries++;
    rpc_call_set_writes(u->call, !u->method->repeatable);
    if (err != 0) {
        rpc_fail_err(u->call, err);
    }
}

static void unary_on_connection(struct upstream_wait *w, struct rpc_client *connection)
{
    struct unary *u = container_of(w, struct unary, wait);

    if (connection == NULL) {
        rpc_fail(u->call, RPC_UNAVAILABLE, upstream_last_error(w->upstream));
    } else {
        unary_ask(u, connection);
    }
}

static void unary_begin(struct unary *u)
{
    struct rpc_client *connection = upstream_pick(u->way->upstream, u->client);

    if (connection == NULL) {
        upstream_wait_start(u->way->upstream, &u->wait, u->client, unary_on_connection);
    } else {
        unary_ask(u, connection);
    }
}

static void unary_on_cancel(struct rpc_call *call)
{
    struct unary *u = rpc_call_user(call);

    if (u->asked.stream != NULL) {
        rpc_client_cancel(&u->asked); /* unary_on_done follows */
    } else {
        upstream_wait_stop(&u->wait);
        rpc_fail(call, RPC_CANCELED, NULL);
    }
}

void passage_unary(void *ctx, struct rpc_call *call)
{
    const struct passage_route *route = ctx;
    struct arena *arena = rpc_call_arena(call);
    struct unary *u = arena_calloc(arena, 1, sizeof *u);
    int err;

    passage_log(route, call);
    if (u == NULL) {
        rpc_fail_err(call, KVS_E_NOMEM);
        return;
    }
    u->way = route->way;
    u->method = route->method;
    u->call = call;
    u->client = upstream_client_of(call);
    u->asked.on_done = unary_on_done;
    metadata_read(call, &u->metadata);
    err =
        space_request(&u->way->space, u->method->rule, arena, rpc_call_request(call), &u->request);
    if (err != 0) {
        rpc_fail_err(call, err);
        return;
    }
    rpc_call_set_user(call, u);
    rpc_call_on_cancel(call, unary_on_cancel);
    unary_begin(u);
}
