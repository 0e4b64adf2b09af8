/* What each client holds of the server's memory and connections.
 *
 * A call is anonymous until its handler names the client. A named client that is over its budget is
 * refused. Anonymous calls share one budget, and every client's call begins as one of them, so
 * nobody is refused for it: the connection that holds the most of it is closed instead. */
#include <sys/resource.h>

#include "base/alloc.h"
#include "rpc/rpc_server_int.h"

enum {
    HEADER_FREE_BYTES = 8 * 1024, /* of each call: ordinary watches do not add up to a budget */
    QUERY_FREE_BYTES = 4 * 1024,
    QUERY_FACTOR = 16,     /* a parsed selector takes so many times its text */
    HANDSHAKES_MAX = 1024, /* at once: each takes some 50 kB */
    CLIENT_CONNS = 2048,   /* of one client, some 35 kB each: beyond, its idle ones are closed */
    CLIENT_FREE_BYTES = 256 * 1024, /* that a client may hold whatever the others hold */
    LONG_HEAD_BYTES = 32 * 1024,
    /* 20 MB/s for all long headers. One costs about 10 ns a byte before its user is known. */
    LONG_HEAD_NS_PER_BYTE = 50,
};

const struct rpc_limits rpc_limits_for_pages = {
    .anonymous_bytes_max = 32 * 1024 * 1024, .streams_max = 250, .h2_idle_timeout_ms = 90 * 1000};

static bool budget_is_on(const struct rpc_server *s)
{
    return s->limits.anonymous_bytes_max != 0;
}

/* ---- accounts ---- */

void server_budget_init(struct rpc_server *s)
{
    struct rlimit files;

    /* Out of descriptors, the listener would refuse everybody before any connection makes room. */
    if (budget_is_on(s) && getrlimit(RLIMIT_NOFILE, &files) == 0 &&
        files.rlim_cur / 4 * 3 < s->limits.connections_max) {
        s->limits.connections_max = (unsigned)(files.rlim_cur / 4 * 3);
    }
    map_init(&s->accounts);
    list_init(&s->handshakes);
    list_init(&s->anonymous.conns);
    s->anonymous.refs = 1;
}

static struct rpc_account *account_ref(struct rpc_account *a)
{
    a->refs++;
    return a;
}

static void account_unref(struct rpc_server *s, struct rpc_account *a)
{
    if (--a->refs == 0) {
        (void)map_remove(&s->accounts, a->id);
        kvs_free(a);
    }
}

/* A new reference; NULL if out of memory. */
static struct rpc_account *account_get(struct rpc_server *s, uint64_t id)
{
    struct rpc_account *a = map_get(&s->accounts, id);

    if (a != NULL) {
        return account_ref(a);
    }
    a = kvs_calloc(1, sizeof *a);
    if (a == NULL || map_put(&s->accounts, id, a) != 0) {
        kvs_free(a);
        return NULL;
    }
    a->id = id;
    list_init(&a->conns);
    return account_ref(a);
}

/* ---- connections ---- */

void conn_leave_account(struct rpc_conn *c)
{
    if (c->account != NULL) {
        list_remove(&c->of_account);
        c->account->n_conns--;
        account_unref(c->server, c->account);
        c->account = NULL;
    }
}

void conn_join_account(struct rpc_conn *c, struct rpc_account *a)
{
    account_ref(a);
    conn_leave_account(c);
    c->account = a;
    list_push_back(&a->conns, &c->of_account);
    a->n_conns++;
}

static void conn_evict(struct rpc_conn *c, const char *why)
{
    c->server->figures.connections_punished++;
    log_debug(c->server->log, "closing a client's connection",
              LOG_STR("remote-addr", stream_peer(c->stream)->address), LOG_STR("reason", why));
    conn_leave_account(c);
    conn_close(c);
}

/* Looks at two for each one that joins, so the idle ones cannot grow. */
static void account_close_idle(struct rpc_account *a)
{
    for (int i = 0; i < 2 && a->n_conns > CLIENT_CONNS; i++) {
        struct rpc_conn *c = list_entry(a->conns.next, struct rpc_conn, of_account);

        if (c->n_calls == 0 && stream_queued(c->stream) == 0) {
            conn_evict(c, "too many idle connections");
        } else {
            list_remove(&c->of_account);
            list_push_back(&a->conns, &c->of_account);
        }
    }
}

void conn_end_handshake(struct rpc_conn *c)
{
    if (!list_empty(&c->handshake)) {
        list_remove(&c->handshake);
        c->server->n_handshakes--;
    }
}

void conn_begin_handshake(struct rpc_conn *c)
{
    struct rpc_server *s = c->server;

    if (!budget_is_on(s)) {
        return;
    }
    account_close_idle(&s->anonymous);
    if (s->n_handshakes == HANDSHAKES_MAX) {
        struct rpc_conn *oldest = list_entry(s->handshakes.next, struct rpc_conn, handshake);

        conn_end_handshake(oldest);
        conn_evict(oldest, "too many unfinished TLS handshakes");
    }
    list_push_back(&s->handshakes, &c->handshake);
    s->n_handshakes++;
}

bool server_evict_connection(struct rpc_server *s)
{
    struct rpc_account *most = &s->anonymous;
    struct rpc_account *a;
    size_t at = 0;

    if (!budget_is_on(s)) {
        return false;
    }
    if (s->anonymous.n_conns <= s->limits.connections_max / 10) {
        most = NULL;
        while ((a = map_next(&s->accounts, &at)) != NULL) {
            most = most == NULL || a->n_conns > most->n_conns ? a : most;
        }
    }
    if (most == NULL || most->n_conns < 2) {
        return false;
    }
    conn_evict(list_entry(most->conns.next, struct rpc_conn, of_account), "too many connections");
    return true;
}

/* ---- bytes ---- */

/* Connections that are closing free theirs within the turn. */
static void anonymous_make_room(struct rpc_server *s)
{
    while (s->anonymous.bytes > s->limits.anonymous_bytes_max) {
        struct rpc_conn *most = NULL;
        size_t open_bytes = 0;

        LIST_FOREACH(it, &s->conns)
        {
            struct rpc_conn *c = list_entry(it, struct rpc_conn, node);

            if (!c->closing) {
                open_bytes += c->anonymous_bytes;
                most = most == NULL || c->anonymous_bytes > most->anonymous_bytes ? c : most;
            }
        }
        if (open_bytes <= s->limits.anonymous_bytes_max) {
            return;
        }
        conn_evict(most, "anonymous requests use too much memory");
    }
}

static void conn_charge(struct rpc_conn *c, size_t from, size_t to)
{
    c->anonymous_bytes += to - from;
    c->server->anonymous.bytes += to - from;
    if (to > from) {
        anonymous_make_room(c->server);
    }
}

void conn_count_unparsed(struct rpc_conn *c, size_t bytes)
{
    size_t before = c->unparsed_bytes;

    if (budget_is_on(c->server)) {
        c->unparsed_bytes = bytes;
        conn_charge(c, before, bytes);
    }
}

void conn_pace_head(struct rpc_conn *c, size_t len)
{
    struct rpc_server *s = c->server;
    uint64_t now_ns = loop_now_ms(s->loop) * 1000000;

    c->head_bytes += len;
    if (!budget_is_on(s) || c->head_bytes <= LONG_HEAD_BYTES) {
        return;
    }
    if (s->long_heads_until_ns < now_ns) {
        s->long_heads_until_ns = now_ns;
    }
    s->long_heads_until_ns += len * LONG_HEAD_NS_PER_BYTE;
    stream_pause(c->stream);
    loop_timer_start(&c->head_pause, (s->long_heads_until_ns - now_ns) / 1000000);
}

static void call_charge(struct rpc_call *c, size_t bytes)
{
    size_t before = c->charged_bytes;

    c->charged_bytes = bytes;
    if (c->account != NULL) {
        c->account->bytes += bytes - before;
        c->server->named_bytes += bytes - before;
    } else if (bytes != before) {
        conn_charge(c->conn, before, bytes);
    }
}

static size_t beyond(size_t bytes, size_t free_bytes)
{
    return bytes > free_bytes ? bytes - free_bytes : 0;
}

/* A stream fills its queue in the normal course of things, mostly with shared events. */
void call_recount(struct rpc_call *c)
{
    if (budget_is_on(c->server) && (c->account != NULL || c->conn != NULL)) {
        call_charge(c, beyond(c->header_bytes, c->account != NULL ? HEADER_FREE_BYTES : 0) +
                           (c->account != NULL
                                ? QUERY_FACTOR * beyond(rpc_http_query(c).len, QUERY_FREE_BYTES)
                                : 0) +
                           c->in.part.len +
                           beyond(c->flow.out.bytes, c->started ? RPC_QUEUE_HIGH : 0));
    }
}

void call_leave_account(struct rpc_call *c)
{
    call_charge(c, 0);
    if (c->account != NULL) {
        account_unref(c->server, c->account);
        c->account = NULL;
    }
}

int rpc_call_set_client(struct rpc_call *c, uint64_t id, bool is_exempt)
{
    struct rpc_account *a;

    if (!budget_is_on(c->server) || c->conn == NULL) {
        return 0;
    }
    a = account_get(c->server, id);
    if (a == NULL) {
        return KVS_E_NOMEM;
    }
    call_leave_account(c);
    c->account = a;
    c->is_exempt = is_exempt;
    call_recount(c);
    if (!c->conn->closing) {
        conn_join_account(c->conn, a);
    }
    if (!is_exempt) {
        account_close_idle(a);
    }
    return 0;
}

bool rpc_call_is_over_budget(const struct rpc_call *c)
{
    const struct rpc_limits *l = &c->server->limits;

    if (c->account == NULL || c->is_exempt || c->account->bytes <= CLIENT_FREE_BYTES) {
        return false;
    }
    return c->account->bytes > l->client_bytes_max || c->server->named_bytes > l->clients_bytes_max;
}
