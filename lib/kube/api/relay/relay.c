#include "kube/api/relay/relay.h"

#include <string.h>
#include <strings.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"

enum {
    EXPLANATION_MAX = 50000, /* limit on an error body, as in kube-apiserver */
    QUIET_MS = 1000,         /* without output; the other server then has none that is unsent */
};

/* Lives until both sides have ended. */
struct relay {
    struct list node;              /* in options.set */
    struct rpc_call *call;         /* NULL: returned to the owner */
    struct rpc_exchange *exchange; /* NULL: ended */
    struct relay_owner owner;
    struct relay_options options;
    unsigned code; /* of the response; 0: none yet */
    bool begun;    /* the response is being sent to the client */
    bool upgraded;
    bool redirected;         /* the response is a rejected redirect */
    bool rewrites;           /* the response is an HTML page */
    bool waits;              /* for the client to read */
    bool input_paused;       /* by the owner */
    uint64_t received_bytes; /* from the other server */
    uint64_t received_ms;    /* the time of the last of them */
    size_t ahead_bytes;      /* so much may be queued for a client that does not read */
    struct buf explanation;
};

static void relay_free_if_over(struct relay *r)
{
    struct relay_set *set = r->options.set;

    if (r->call != NULL || r->exchange != NULL) {
        return;
    }
    list_remove(&r->node);
    buf_fini(&r->explanation);
    bridge_free(r->options.bridge);
    relay_links_free(r->options.links);
    relay_pings_free(r->options.pings);
    relay_resets_free(r->options.resets);
    kvs_free(r);
    if (list_empty(&set->relays)) {
        set->idle(set);
    }
}

void relay_set_init(struct relay_set *set, void (*idle)(struct relay_set *set))
{
    list_init(&set->relays);
    set->idle = idle;
}

void relay_set_stop(struct relay_set *set)
{
    LIST_FOREACH_SAFE(it, after, &set->relays)
    {
        struct relay *r = list_entry(it, struct relay, node);

        if (r->options.endless && r->exchange != NULL) {
            rpc_exchange_cut(r->exchange, "the API server is stopping");
        }
    }
}

/* Returns the unanswered call to its owner. */
static void relay_refuse(struct relay *r, unsigned code, struct kvs_view text)
{
    kvs_assert(r->call != NULL && !r->begun);
    r->call = NULL;
    r->owner.refuse(r->owner.ctx, code, text);
}

/* Reads from a side only while the queues that it fills have room. A bridge answers the client's
 * pings itself, so there the client fills its own queue, too. */
static void relay_pace(struct relay *r)
{
    bool echoes = r->upgraded && r->options.bridge != NULL;
    bool server_is_full;

    if (r->call == NULL || r->exchange == NULL) {
        return;
    }
    r->waits = rpc_queue_is_full(r->call) && rpc_stream_queued(r->call) >= r->ahead_bytes;
    server_is_full = r->upgraded && rpc_exchange_is_full(r->exchange);
    if (r->waits) {
        rpc_exchange_pause(r->exchange);
    } else {
        rpc_exchange_resume(r->exchange);
    }
    if (server_is_full || r->input_paused || (echoes && r->waits)) {
        rpc_stream_pause(r->call);
    } else if (r->upgraded) {
        rpc_stream_resume(r->call);
    }
}

/* The relay reads again only in the turn after the client has made room. */
static bool relay_has_output(const struct relay *r)
{
    return r->waits || (r->exchange != NULL && rpc_exchange_has_unread(r->exchange));
}

/* --- protocol translation --------------------------------------------------------------------- */

static void relay_fail(struct relay *r)
{
    rpc_fail(r->call, RPC_RESOURCE_EXHAUSTED, "out of memory"); /* aborts the response */
    rpc_exchange_close(r->exchange);
}

/* Sends the bridge's output to both sides. `goes_on` false: the session has ended. */
static void relay_send(struct relay *r, struct buf *to_client, struct buf *to_server, bool goes_on)
{
    bool failed =
        to_client->failed || to_server->failed ||
        rpc_exchange_write(r->exchange, buf_view(to_server)) == KVS_E_NOMEM ||
        (to_client->len > 0 && rpc_http_write(r->call, buf_view(to_client)) == KVS_E_NOMEM);

    if (failed) {
        relay_fail(r);
    } else if (!goes_on) {
        rpc_http_end(r->call);
        rpc_exchange_close(r->exchange);
    }
    buf_fini(to_client);
    buf_fini(to_server);
}

static void relay_translate(struct relay *r, struct kvs_view data, bool from_client)
{
    struct bridge *b = r->options.bridge;
    struct buf to_client;
    struct buf to_server;
    bool goes_on;

    buf_init(&to_client);
    buf_init(&to_server);
    goes_on = from_client ? bridge_from_client(b, data, &to_client, &to_server)
                          : bridge_from_server(b, data, &to_client, &to_server);
    if (!from_client && rpc_exchange_is_full(r->exchange)) {
        buf_clear(&to_server); /* ping replies to a server that does not read */
    }
    relay_send(r, &to_client, &to_server, goes_on);
}

/* Both sides have switched protocols. */
static void relay_begin_bridge(struct relay *r)
{
    struct buf to_client;
    struct buf to_server;

    buf_init(&to_client);
    buf_init(&to_server);
    bridge_begin(r->options.bridge, &to_client, &to_server);
    relay_send(r, &to_client, &to_server, true);
}

static void relay_end_bridge(struct relay *r)
{
    BUF(to_client);

    bridge_end(r->options.bridge, &to_client);
    if (to_client.failed ||
        (to_client.len > 0 && rpc_http_write(r->call, buf_view(&to_client)) == KVS_E_NOMEM)) {
        rpc_fail(r->call, RPC_RESOURCE_EXHAUSTED, "out of memory");
    }
}

/* --- pages ------------------------------------------------------------------------------------ */

/* Compressed pages are not rewritten. */
static bool relay_is_page(const struct rpc_http_field *fields, size_t n)
{
    bool html = false;
    bool packed = false;

    for (size_t i = 0; i < n; i++) {
        html = html || (strcmp(fields[i].name, "content-type") == 0 &&
                        strncasecmp(fields[i].value, "text/html", 9) == 0);
        packed = packed || strcmp(fields[i].name, "content-encoding") == 0;
    }
    return html && !packed;
}

/* `ends`: this is the last piece. KVS_E_NOMEM. */
static int relay_write_page(struct relay *r, struct kvs_view data, bool ends)
{
    BUF(out);

    relay_links_feed(r->options.links, data, &out);
    if (ends) {
        relay_links_end(r->options.links, &out);
    }
    return out.failed ? KVS_E_NOMEM : out.len > 0 ? rpc_http_write(r->call, buf_view(&out)) : 0;
}

/* KVS_E_NOMEM. */
static int relay_write(struct relay *r, struct kvs_view data)
{
    BUF(out);

    if (r->rewrites) {
        return relay_write_page(r, data, false);
    }
    if (r->upgraded && r->options.pings != NULL) {
        relay_pings_output(r->options.pings, data, &out);
    } else if (r->upgraded && r->options.resets != NULL) {
        relay_resets_feed(r->options.resets, data, &out);
    } else {
        return rpc_http_write(r->call, data);
    }
    return out.failed ? KVS_E_NOMEM : out.len > 0 ? rpc_http_write(r->call, buf_view(&out)) : 0;
}

/* Not to a client that does not read, whose pings would fill its queue. KVS_E_NOMEM. */
static int relay_write_answer(struct relay *r)
{
    return r->options.pings == NULL || !r->upgraded || r->waits ? 0
                                                                : relay_write(r, view_make("", 0));
}

/* The pings of a quiet session pass, because the other server ends idle ones. KVS_E_NOMEM. */
static int relay_write_input(struct relay *r, struct kvs_view data)
{
    BUF(out);
    bool is_quiet;

    if (r->options.pings == NULL) {
        return rpc_exchange_write(r->exchange, data);
    }
    is_quiet = loop_now_ms(r->options.loop) - r->received_ms >= QUIET_MS && !relay_has_output(r);
    relay_pings_input(r->options.pings, data, !is_quiet, &out);
    if (out.failed || relay_write_answer(r) == KVS_E_NOMEM) {
        return KVS_E_NOMEM;
    }
    return rpc_exchange_write(r->exchange, buf_view(&out));
}

/* --- the client's side ------------------------------------------------------------------------ */

static void relay_on_cancel(struct rpc_call *call)
{
    struct relay *r = rpc_call_user(call);

    relay_refuse(r, RELAY_GONE, view_make("", 0));
    if (r->exchange != NULL) {
        rpc_exchange_close(r->exchange);
    }
    relay_free_if_over(r);
}

static void relay_on_message(struct rpc_call *call, struct kvs_view data)
{
    struct relay *r = rpc_call_user(call);

    if (r->exchange == NULL) {
        return; /* the end is on its way to the client */
    }
    if (r->options.bridge != NULL) {
        relay_translate(r, data, true);
    } else if (relay_write_input(r, data) == KVS_E_NOMEM) {
        relay_fail(r);
    }
    relay_pace(r);
}

static void relay_on_call_writable(struct rpc_call *call)
{
    struct relay *r = rpc_call_user(call);

    r->waits = false;
    if (r->exchange != NULL && relay_write_answer(r) == KVS_E_NOMEM) {
        relay_fail(r);
    }
    relay_pace(r);
}

uint64_t relay_received(struct rpc_call *call, bool *ret_waits)
{
    const struct relay *r = rpc_call_user(call);

    *ret_waits = relay_has_output(r);
    return r->received_bytes;
}

void relay_pause_input(struct rpc_call *call, bool paused)
{
    struct relay *r = rpc_call_user(call);

    r->input_paused = paused && r->upgraded;
    relay_pace(r);
}

void relay_read_ahead(struct rpc_call *call, size_t bytes)
{
    struct relay *r = rpc_call_user(call);

    r->ahead_bytes = bytes;
    if (r->upgraded) {
        relay_pace(r);
    }
}

bool relay_is_sending(struct rpc_call *call)
{
    const struct relay *r = rpc_call_user(call);

    return r->exchange != NULL && rpc_exchange_is_sending(r->exchange);
}

static void relay_on_closed(struct rpc_call *call, bool canceled)
{
    struct relay *r = rpc_call_user(call);

    (void)canceled;
    kvs_assert(r->call == call && r->begun);
    r->call = NULL;
    r->owner.ended(r->owner.ctx, r->code);
    if (r->exchange != NULL) {
        rpc_exchange_close(r->exchange);
    }
    relay_free_if_over(r);
}

static const struct rpc_stream_ops relay_call_ops = {.on_message = relay_on_message,
                                                     .on_writable = relay_on_call_writable,
                                                     .on_closed = relay_on_closed};

/* --- the other server's side ------------------------------------------------------------------ */

/* Headers about the connection to the other server are not forwarded to the client. Nor may that
 * server decide which web pages can read our responses. */
static bool relay_drops_field(const char *name, bool upgraded)
{
    static const char *const names[] = {"content-length",   "date",    "keep-alive",
                                        "proxy-connection", "trailer", "transfer-encoding"};

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (strcmp(name, names[i]) == 0) {
            return true;
        }
    }
    if (view_starts_with(view_str(name), "access-control-allow-")) {
        return true;
    }
    return !upgraded && (strcmp(name, "connection") == 0 || strcmp(name, "upgrade") == 0);
}

static size_t relay_fields(const struct relay *r,
                           const struct rpc_http_field *from,
                           size_t n_from,
                           struct rpc_http_field *to)
{
    bool has_caching = false;
    size_t n = 0;

    for (size_t i = 0; i < n_from; i++) {
        if (relay_drops_field(from[i].name, r->upgraded) ||
            (r->options.type != NULL && strcmp(from[i].name, "content-type") == 0)) {
            continue;
        }
        to[n] = from[i];
        if (r->options.locate != NULL && strcmp(from[i].name, "location") == 0) {
            to[n].value = r->options.locate(r->owner.ctx, from[i].value);
        }
        has_caching = has_caching || strcmp(from[i].name, "cache-control") == 0;
        n++;
    }
    if (!has_caching && !r->upgraded && n < RPC_HTTP_FIELDS_MAX) {
        to[n++] = (struct rpc_http_field){"cache-control", "no-cache, private"};
    }
    return n;
}

static bool relay_is_redirect(unsigned status, const struct rpc_http_field *fields, size_t n)
{
    for (size_t i = 0; status / 100 == 3 && i < n; i++) {
        if (strcmp(fields[i].name, "location") == 0) {
            return true;
        }
    }
    return false;
}

static void
relay_on_head(void *ctx, unsigned status, const struct rpc_http_field *fields, size_t n_fields)
{
    struct rpc_http_field passed[RPC_HTTP_FIELDS_MAX];
    struct relay *r = ctx;
    size_t n;

    kvs_assert(r->code == 0);
    r->code = status;
    r->redirected = r->options.refuses_redirects && relay_is_redirect(status, fields, n_fields);
    if (r->call == NULL || r->redirected ||
        (r->options.explains && status != 101 && status / 100 != 2) ||
        (status == 101 && !r->options.upgrade)) {
        return;
    }
    r->begun = true;
    r->upgraded = status == 101 || r->options.reads;
    r->rewrites = r->options.links != NULL && relay_is_page(fields, n_fields);
    n = relay_fields(r, fields, n_fields, passed);
    if (r->upgraded && r->options.bridge != NULL) {
        rpc_http_upgrade_websocket(r->call, r->options.client_protocol, &relay_call_ops);
        relay_begin_bridge(r);
    } else if (r->upgraded) {
        rpc_http_upgrade(r->call, passed, n, &relay_call_ops);
    } else {
        rpc_http_begin(r->call, status, r->options.type, passed, n, &relay_call_ops);
    }
}

static void relay_on_data(void *ctx, struct kvs_view data)
{
    struct relay *r = ctx;

    r->received_bytes += data.len;
    r->received_ms = loop_now_ms(r->options.loop);
    if (r->call == NULL) {
        return;
    }
    if (!r->begun) {
        data.len = data.len < EXPLANATION_MAX - r->explanation.len
                       ? data.len
                       : EXPLANATION_MAX - r->explanation.len;
        buf_append_view(&r->explanation, data);
        return;
    }
    if (r->upgraded && r->options.bridge != NULL) {
        relay_translate(r, data, false);
    } else if (relay_write(r, data) == KVS_E_NOMEM) {
        relay_fail(r);
    }
    relay_pace(r);
}

static void relay_on_writable(void *ctx)
{
    relay_pace(ctx);
}

static void relay_on_end(void *ctx, int err, const char *text)
{
    struct relay *r = ctx;

    r->exchange = NULL;
    if (r->call != NULL && r->redirected) {
        relay_refuse(
            r, RELAY_REDIRECT,
            view_str("the backend attempted to redirect this request, which is not permitted"));
    } else if (r->call != NULL && !r->begun) {
        relay_refuse(r, r->code, r->code == 0 ? view_str(text) : buf_view(&r->explanation));
    } else if (r->call != NULL && err != 0 && !r->upgraded) {
        rpc_fail(r->call, RPC_UNAVAILABLE, text); /* aborts the response */
    } else if (r->call != NULL) {
        if (r->upgraded && r->options.bridge != NULL) {
            relay_end_bridge(r);
        }
        if (r->rewrites) {
            (void)relay_write_page(r, view_make("", 0), true);
        }
        if (r->input_paused) {
            rpc_stream_resume(r->call); /* unread input would reset this connection too */
        }
        rpc_http_end(r->call);
    }
    relay_free_if_over(r);
}

static const struct rpc_exchange_ops relay_exchange_ops = {.on_head = relay_on_head,
                                                           .on_data = relay_on_data,
                                                           .on_writable = relay_on_writable,
                                                           .on_end = relay_on_end};

int relay_start(struct rpc_call *call,
                const struct relay_options *options,
                const struct relay_owner *owner)
{
    struct relay *r = kvs_calloc(1, sizeof *r);
    int err;

    if (r == NULL) {
        return KVS_E_NOMEM;
    }
    r->owner = *owner;
    r->options = *options;
    list_init(&r->node);
    buf_init(&r->explanation);
    err = rpc_exchange_start_via(options->loop, options->via, options->target, options->tls,
                                 options->request, view_equal_str(rpc_http_method(call), "HEAD"),
                                 &relay_exchange_ops, r, &r->exchange);
    if (err != 0) {
        kvs_free(r);
        return err;
    }
    list_push_back(&options->set->relays, &r->node);
    r->call = call;
    rpc_call_set_user(call, r);
    rpc_call_on_cancel(call, relay_on_cancel);
    return 0;
}
