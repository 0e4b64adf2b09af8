#include "loop/tcp_proxy.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/list.h"
#include "loop/stream.h"

/* For one server; a client that waits longer than for all of them has given up itself. */
#define PROXY_CONNECT_MS 5000

struct proxy_target {
    struct net_addr addr;
    char text[NET_TEXT_MAX];
    uint64_t last_until_ms; /* not before the others until then */
};

struct tcp_proxy {
    struct loop *loop;
    struct log *log;
    struct listener *listener;
    struct list pairs;
    struct proxy_target targets[TCP_PROXY_TARGETS_MAX];
    size_t n_targets;
    size_t next; /* whose turn it is */
    uint32_t retry_ms;
};

/* accepted -> connecting -> connected -> one side closed -> gone
 *                `--- the next target, while there is one */
struct proxy_pair {
    struct list link;
    struct tcp_proxy *proxy;
    struct stream *client; /* NULL: closed */
    struct stream *server; /* likewise, or not there yet */
    struct proxy_target *target;
    uint64_t tried; /* a bit for each target */
    bool connected;
    struct loop_timer patience;
};
_Static_assert(TCP_PROXY_TARGETS_MAX <= 64, "one bit each");

static void pair_free_if_closed(struct proxy_pair *pair)
{
    if (pair->client == NULL && pair->server == NULL) {
        loop_timer_stop(&pair->patience);
        list_remove(&pair->link);
        kvs_free(pair);
    }
}

/* One side has ended. What it has said is still delivered to the other. */
static void pair_end(const struct proxy_pair *pair, struct stream *other)
{
    if (other != NULL && pair->connected) {
        stream_close_taken(other);
    } else if (other != NULL) {
        stream_close(other);
    }
}

static void pair_pass_on(struct stream *from, struct stream *to, struct kvs_view data)
{
    if (to == NULL) {
        return; /* closed: so will `from` be */
    }
    if (stream_write(to, data.data, data.len) == KVS_E_NOMEM) {
        stream_close(to);
        stream_close(from);
    } else if (stream_queued(to) > STREAM_QUEUE_HIGH) {
        stream_pause(from);
    }
}

/* ---- which server ---- */

static bool target_may_be_next(const struct proxy_pair *pair, size_t at, bool failed)
{
    const struct tcp_proxy *p = pair->proxy;

    return (pair->tried >> at & 1) == 0 &&
           (p->targets[at].last_until_ms > loop_now_ms(p->loop)) == failed;
}

/* NULL: all have been tried. */
static struct proxy_target *pair_choose(struct proxy_pair *pair)
{
    struct tcp_proxy *p = pair->proxy;

    for (size_t i = 0; i < 2 * p->n_targets; i++) {
        size_t at = (p->next + i) % p->n_targets;

        if (target_may_be_next(pair, at, i >= p->n_targets)) {
            pair->tried |= UINT64_C(1) << at;
            p->next = at + 1;
            return &p->targets[at];
        }
    }
    return NULL;
}

static const struct stream_ops server_ops;

static void pair_connect(struct proxy_pair *pair)
{
    pair->target = pair->client != NULL ? pair_choose(pair) : NULL;
    if (pair->target != NULL && stream_connect(pair->proxy->loop, &pair->target->addr, NULL, NULL,
                                               &server_ops, pair, &pair->server) == 0) {
        loop_timer_start(&pair->patience, PROXY_CONNECT_MS);
    } else if (pair->client != NULL) {
        stream_close(pair->client);
    }
}

static void target_failed(struct proxy_pair *pair, const char *text)
{
    struct tcp_proxy *p = pair->proxy;

    pair->target->last_until_ms = loop_now_ms(p->loop) + p->retry_ms;
    log_warn(p->log, "deactivated endpoint", LOG_STR("address", pair->target->text),
             LOG_DURATION("interval", (uint64_t)p->retry_ms * 1000000), LOG_STR("error", text));
}

/* ---- the server's side ---- */

static void server_on_open(void *ctx)
{
    struct proxy_pair *pair = ctx;

    pair->connected = true;
    pair->target->last_until_ms = 0;
    loop_timer_stop(&pair->patience);
    if (pair->client != NULL) {
        stream_resume(pair->client);
    }
}

static void server_on_data(void *ctx, struct kvs_view data)
{
    struct proxy_pair *pair = ctx;

    pair_pass_on(pair->server, pair->client, data);
}

static void server_on_writable(void *ctx)
{
    struct proxy_pair *pair = ctx;

    if (pair->client != NULL) {
        stream_resume(pair->client);
    }
}

static void server_on_close(void *ctx, int err, const char *text)
{
    struct proxy_pair *pair = ctx;

    pair->server = NULL;
    loop_timer_stop(&pair->patience);
    if (pair->connected) {
        pair_end(pair, pair->client);
    } else if (pair->client != NULL && pair->proxy->listener != NULL) {
        target_failed(pair, err != 0 ? text : "no answer");
        pair_connect(pair);
    }
    pair_free_if_closed(pair);
}

static const struct stream_ops server_ops = {server_on_open, server_on_data, server_on_writable,
                                             server_on_close};

static void pair_on_impatient(struct loop_timer *t)
{
    stream_close(container_of(t, struct proxy_pair, patience)->server);
}

/* ---- the client's side ---- */

static void client_on_data(void *ctx, struct kvs_view data)
{
    struct proxy_pair *pair = ctx;

    pair_pass_on(pair->client, pair->server, data);
}

static void client_on_writable(void *ctx)
{
    struct proxy_pair *pair = ctx;

    if (pair->server != NULL) {
        stream_resume(pair->server);
    }
}

static void client_on_close(void *ctx, int err, const char *text)
{
    struct proxy_pair *pair = ctx;

    (void)err; /* its end is all that matters to the server */
    (void)text;
    pair->client = NULL;
    pair_end(pair, pair->server);
    pair_free_if_closed(pair);
}

static const struct stream_ops client_ops = {NULL, client_on_data, client_on_writable,
                                             client_on_close};

static void proxy_on_accept(void *ctx, struct stream *s)
{
    struct tcp_proxy *p = ctx;
    struct proxy_pair *pair = kvs_calloc(1, sizeof *pair);

    if (pair == NULL) {
        stream_close(s);
        return;
    }
    pair->proxy = p;
    pair->client = s;
    list_push_back(&p->pairs, &pair->link);
    loop_timer_init(p->loop, &pair->patience, pair_on_impatient);
    stream_set_ops(s, &client_ops, pair);
    stream_pause(s); /* until there is somebody to tell it to */
    pair_connect(pair);
}

/* ---- life ---- */

int tcp_proxy_new(struct loop *loop,
                  struct log *log,
                  const struct net_addr *listen,
                  const struct net_addr *targets,
                  size_t n_targets,
                  uint32_t retry_ms,
                  struct tcp_proxy **ret_proxy,
                  struct kvs_error *ret_error)
{
    struct tcp_proxy *p = kvs_calloc(1, sizeof *p);
    int err;

    kvs_assert(n_targets > 0 && n_targets <= TCP_PROXY_TARGETS_MAX);
    if (p == NULL) {
        return KVS_E_NOMEM;
    }
    p->loop = loop;
    p->log = log;
    p->retry_ms = retry_ms;
    p->n_targets = n_targets;
    list_init(&p->pairs);
    for (size_t i = 0; i < n_targets; i++) {
        p->targets[i].addr = targets[i];
        (void)net_addr_text(&targets[i], p->targets[i].text);
    }
    err = stream_listen(loop, listen, NULL, NULL, proxy_on_accept, p, &p->listener, ret_error);
    if (err != 0) {
        kvs_free(p);
        return err;
    }
    listener_set_log(p->listener, log);
    *ret_proxy = p;
    return 0;
}

static void proxy_close_pairs(struct tcp_proxy *p)
{
    LIST_FOREACH_SAFE(it, after, &p->pairs)
    {
        struct proxy_pair *pair = list_entry(it, struct proxy_pair, link);

        if (pair->client != NULL) {
            stream_close(pair->client);
        }
        if (pair->server != NULL) {
            stream_close(pair->server);
        }
    }
}

void tcp_proxy_switch(struct tcp_proxy *p, const struct net_addr *target)
{
    proxy_close_pairs(p);
    p->n_targets = 1;
    p->targets[0] = (struct proxy_target){.addr = *target};
    (void)net_addr_text(target, p->targets[0].text);
}

void tcp_proxy_stop(struct tcp_proxy *p)
{
    listener_close(p->listener);
    p->listener = NULL;
    proxy_close_pairs(p);
}

void tcp_proxy_free(struct tcp_proxy *p)
{
    kvs_assert(p->listener == NULL && list_empty(&p->pairs));
    kvs_free(p);
}
