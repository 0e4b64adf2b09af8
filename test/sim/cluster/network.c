#include "network.h"

#include <string.h>

#include "api.h"
#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/storage/client/https.h"
#include "sandbox.h"

SIM_REPLACES(kube_https_open);
SIM_REPLACES(kube_https_open_at);
SIM_REPLACES(kube_https_close);
SIM_REPLACES(kube_https_epoch);
SIM_REPLACES(kube_https_start);
SIM_REPLACES(rpc_client_cancel);

enum { RECONNECT_MS = 2000 };

struct kube_https {
    struct sim_process *process;
    const char *user;
    bool is_closed;
};

struct transfer {
    struct exchange exchange;
    struct list node; /* in `open`, until the client has its answer */
    struct kube_https *https;
    struct rpc_client_http *http;
    struct loop_timer timer; /* the deadline, or the next attempt to connect */
    uint64_t last_ms;        /* when the latest packet arrives */
    unsigned refs;
    bool waits_for_server;
    bool is_sent;
};

struct packet {
    struct transfer *transfer;
    enum rpc_status status;
    unsigned code;
    bool is_last;
    uint64_t revision;
    size_t len;
    char data[];
};

static struct list open = {&open, &open};

static void transfer_unref(struct transfer *t)
{
    if (--t->refs == 0) {
        buf_fini(&t->exchange.path);
        buf_fini(&t->exchange.body);
        kvs_free(t);
    }
}

static bool is_connected(const struct sim_process *p)
{
    return !p->link.is_cut && api_process() != NULL;
}

/* --- towards the client ----------------------------------------------------------------------- */

static void transfer_end(struct transfer *t, enum rpc_status status, struct kvs_view body)
{
    struct rpc_client_call *call = &t->http->call;

    t->exchange.is_over = true;
    list_remove(&t->node);
    loop_timer_stop(&t->timer);
    call->stream = NULL;
    call->on_done(call, status, status == RPC_OK ? "" : "no answer", body);
    transfer_unref(t);
}

static void packet_read(const struct packet *p)
{
    struct transfer *t = p->transfer;
    uint64_t *seen = &t->exchange.client->link.seen[t->exchange.resource];
    struct kvs_view data = view_make(p->data, p->len);

    *seen = p->revision > *seen ? p->revision : *seen;
    t->http->code = p->code;
    if (t->http->call.on_message != NULL) {
        t->http->call.on_message(&t->http->call, data);
        data.len = 0;
    }
    if (p->is_last && !t->exchange.is_over) {
        transfer_end(t, RPC_OK, data);
    }
}

static void packet_arrive(void *ctx)
{
    struct packet *p = ctx;
    struct transfer *t = p->transfer;

    if (p->status != RPC_OK && !list_empty(&t->node)) {
        transfer_end(t, p->status, view_str(""));
    } else if (!t->exchange.is_over) {
        packet_read(p);
    }
    transfer_unref(t);
    kvs_free(p);
}

static struct packet *packet_send(struct transfer *t, struct kvs_view data, uint64_t after_ms)
{
    struct packet *p = kvs_malloc(sizeof *p + data.len);

    kvs_assert(p != NULL);
    *p = (struct packet){.transfer = t, .len = data.len};
    if (data.len > 0) {
        memcpy(p->data, data.data, data.len);
    }
    t->refs++;
    sim_after(t->exchange.client, after_ms, packet_arrive, p);
    return p;
}

static void transfer_break(struct transfer *t, enum rpc_status status)
{
    if (!t->exchange.is_over) {
        t->exchange.is_over = true;
        loop_timer_stop(&t->timer);
        packet_send(t, view_str(""), status == RPC_CANCELED ? 0 : 1)->status = status;
    }
}

static uint64_t link_delay_ms(const struct sim_link *link)
{
    bool is_slow = link->delay_ms > 0 && rng_percent(sim_rng(), 30);

    return 1 + rng_below(sim_rng(), is_slow ? link->delay_ms : 2);
}

static struct packet *
transfer_send(struct transfer *t, unsigned code, struct kvs_view data, uint64_t revision)
{
    const struct sim_link *link = &t->exchange.client->link;
    bool lags = t->exchange.is_watch &&
                (link->lagging == KUBE_RES_COUNT || link->lagging == t->exchange.resource);
    uint64_t due_ms = sim_now_ms() + link_delay_ms(link) + (lags ? link->lag_ms : 0);
    struct packet *p;

    t->last_ms = due_ms > t->last_ms ? due_ms : t->last_ms;
    p = packet_send(t, data, t->last_ms - sim_now_ms());
    p->code = code;
    p->revision = revision;
    return p;
}

void network_send(struct exchange *x, struct kvs_view data, uint64_t revision)
{
    (void)transfer_send(container_of(x, struct transfer, exchange), 200, data, revision);
}

void network_answer(struct exchange *x, unsigned code, struct kvs_view body, uint64_t revision)
{
    struct transfer *t = container_of(x, struct transfer, exchange);

    if (code == 0) {
        transfer_break(t, RPC_UNAVAILABLE);
    } else if (strcmp(x->method, "GET") != 0 &&
               rng_percent(sim_rng(), x->client->link.loss_percent)) {
        sim_trace("the answer to %s is lost", x->client->name);
        transfer_break(t, RPC_UNAVAILABLE);
    } else if (!x->is_over) {
        transfer_send(t, code, body, revision)->is_last = true;
    }
    transfer_unref(t);
}

void network_reset(struct sim_process *p)
{
    for (size_t i = 0; sim_process_at(i) != NULL; i++) {
        sim_process_at(i)->link.n_outages += p == NULL || p == sim_process_at(i);
    }
    LIST_FOREACH(it, &open)
    {
        struct transfer *t = list_entry(it, struct transfer, node);

        if (t->is_sent && (p == NULL || t->exchange.client == p)) {
            transfer_break(t, RPC_UNAVAILABLE);
        }
    }
}

/* --- towards the server ----------------------------------------------------------------------- */

static void transfer_arrive(void *exchange)
{
    api_serve(exchange);
}

/* Heartbeats and events do not count, so that the fault falls between two effects. */
static void transfer_count_write(const struct exchange *x)
{
    struct sim_link *link = &x->client->link;

    if (link->writes_left > 0 && strcmp(x->method, "GET") != 0 &&
        strstr((const char *)x->path.data, "/leases") == NULL &&
        strstr((const char *)x->path.data, "/events") == NULL && --link->writes_left == 0) {
        link->trip(x->client);
    }
}

static void transfer_connect(struct transfer *t)
{
    struct sim_process *client = t->exchange.client;

    if (client->is_dead) {
        return;
    }
    if (is_connected(client)) {
        t->is_sent = true;
        t->refs++;
        sim_after(api_process(), link_delay_ms(&client->link), transfer_arrive, &t->exchange);
        transfer_count_write(&t->exchange);
    } else if (t->waits_for_server) {
        loop_timer_start(&t->timer, RECONNECT_MS);
    } else {
        transfer_break(t, RPC_UNAVAILABLE);
    }
}

static void transfer_on_timer(struct loop_timer *timer)
{
    struct transfer *t = container_of(timer, struct transfer, timer);

    if (t->is_sent) {
        transfer_end(t, RPC_DEADLINE_EXCEEDED, view_str(""));
    } else {
        transfer_connect(t);
    }
}

int __wrap_kube_https_start(struct kube_https *https,
                            struct rpc_client_http *h,
                            const struct rpc_http_question *question)
{
    struct transfer *t;
    struct exchange *x;

    if (https->is_closed) {
        return KVS_E_CLOSED;
    }
    t = sim_alloc(sizeof *t);
    x = &t->exchange;
    t->https = https;
    t->http = h;
    t->refs = 1;
    t->waits_for_server = question->wait_for_ready;
    x->client = https->process;
    x->user = https->user;
    x->method = question->method;
    if (strcmp(x->method, "DELETE") == 0) {
        memcpy(x->seen, x->client->link.seen, sizeof x->seen);
    }
    buf_append_view(&x->path, question->path);
    *buf_reserve(&x->path, 1) = 0;
    buf_append_view(&x->body, question->body);
    for (size_t i = 0; i < question->n_fields; i++) {
        struct kvs_view value = question->fields[i].value;

        if (strcmp(question->fields[i].name, "content-type") == 0) {
            kvs_assert(value.len < sizeof x->content_type);
            memcpy(x->content_type, value.data, value.len);
        }
    }
    h->code = 0;
    h->call.stream = (struct rpc_client_stream *)t;
    list_push_back(&open, &t->node);
    loop_timer_init(x->client->loop, &t->timer, transfer_on_timer);
    if (question->timeout_ms > 0) {
        loop_timer_start(&t->timer, question->timeout_ms);
    }
    transfer_connect(t);
    return 0;
}

void __wrap_rpc_client_cancel(struct rpc_client_call *call)
{
    if (call->stream != NULL) {
        transfer_break((struct transfer *)call->stream, RPC_CANCELED);
    }
}

/* --- connections ------------------------------------------------------------------------------ */

int __wrap_kube_https_open(struct loop *l,
                           struct log *log,
                           const char *kubeconfig,
                           const char *agent,
                           struct kube_https **ret_https,
                           struct kvs_error *error)
{
    (void)log;
    (void)agent;
    (void)error;
    kvs_assert(sim_current()->loop == l);
    *ret_https = sim_alloc(sizeof **ret_https);
    **ret_https = (struct kube_https){.process = sim_current(), .user = kvs_strdup(kubeconfig)};
    return 0;
}

int __wrap_kube_https_open_at(struct loop *l,
                              struct log *log,
                              const char *kubeconfig,
                              const char *server,
                              const char *agent,
                              struct kube_https **ret_https,
                              struct kvs_error *error)
{
    (void)server;
    return __wrap_kube_https_open(l, log, kubeconfig, agent, ret_https, error);
}

void __wrap_kube_https_close(struct kube_https *https)
{
    https->is_closed = true;
    LIST_FOREACH_SAFE(it, after, &open)
    {
        if (list_entry(it, struct transfer, node)->https == https) {
            transfer_end(list_entry(it, struct transfer, node), RPC_UNAVAILABLE, view_str(""));
        }
    }
}

uint64_t __wrap_kube_https_epoch(const struct kube_https *https)
{
    return is_connected(https->process) ? 1 + https->process->link.n_outages : 0;
}
