/* Forwards queries to upstream servers. Each query has its own socket, so a forged response must
 * guess the port as well as the message id.
 *
 *     start --> SENT --response--> request_finish
 *      ^          |
 *      `-- next upstream <-- no response in 2 s, refused, or error; no new attempt after 5 s
 *
 * A failed upstream is probed with NS queries for the root until it responds. After `max_fails`
 * failed probes it gets no queries, as long as another one is healthy. */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "kube/node/dns/driver/server_int.h"
#include "loop/tls.h"

enum {
    ANSWER_MS = 2000,   /* before the next upstream is tried */
    DEADLINE_MS = 5000, /* of the whole query */
    LENGTH_BYTES = 2,   /* length prefix over TCP */
};

static uint16_t random_id(struct dns_server *s)
{
    return (uint16_t)rng_next(&s->world.rng);
}

static void upstream_addr(const struct dns_upstream *to, struct net_addr *ret_addr)
{
    *ret_addr = (struct net_addr){.port = to->place.port, .tls = to->tls};
    memcpy(ret_addr->host, to->place.host, sizeof to->place.host);
}

/* --- health ----------------------------------------------------------------------------------- */

static void check_end(struct dns_upstream_state *u)
{
    udp_close(u->socket);
    u->socket = NULL;
}

static void check_on_answer(void *ctx, struct udp_message *m)
{
    struct dns_upstream_state *u = ctx;

    if (m->len >= DNS_HEADER_BYTES && dns_get16(m->data) == u->check_id &&
        (m->data[2] & 0x80) != 0) {
        u->n_fails = 0;
        u->checking = false;
        loop_timer_stop(&u->timer);
        check_end(u);
    }
}

/* Counts an unanswered check as failed, and sends the next one. */
static void check_on_time(struct loop_timer *t)
{
    struct dns_upstream_state *u = container_of(t, struct dns_upstream_state, timer);
    const struct dns_forward_options *o = u->forwarder->options;
    uint8_t message[DNS_HEADER_BYTES + DNS_NAME_MAX + 4] = {0};
    size_t at = DNS_HEADER_BYTES;
    struct net_addr addr;

    if (u->socket != NULL) {
        u->n_fails++;
        u->counts.n_check_failures++;
        check_end(u);
    }
    u->check_id = random_id(u->forwarder->server);
    dns_put16(message, u->check_id);
    dns_put16(message + 2, o->health_check_plain ? 0 : DNS_FLAG_RECURSION_WANTED);
    dns_put16(message + 4, 1);
    memcpy(message + at, o->health_check_name.wire, o->health_check_name.len);
    at += o->health_check_name.len;
    dns_put16(message + at, DNS_TYPE_NS);
    dns_put16(message + at + 2, DNS_CLASS_IN);
    upstream_addr(u->to, &addr);
    if (udp_connect(u->forwarder->server->loop, &addr, check_on_answer, u, &u->socket) == 0) {
        (void)udp_send(u->socket, NULL, message, at + 4);
    }
}

/* TLS upstreams have no cheap health check: the next query tests them. */
static void upstream_failed(struct dns_upstream_state *u)
{
    const struct dns_forward_options *o = u->forwarder->options;

    if (u->checking || u->to->tls || o->max_fails == 0 || o->health_check_ms == 0) {
        return;
    }
    u->checking = true;
    loop_timer_init(u->forwarder->server->loop, &u->timer, check_on_time);
    loop_timer_start_repeat(&u->timer, 1, o->health_check_ms);
}

static bool upstream_is_well(const struct dns_upstream_state *u)
{
    unsigned max = u->forwarder->options->max_fails;

    return max == 0 || u->n_fails < max;
}

void forwarder_fini(struct dns_forwarder *f)
{
    for (size_t i = 0; f->upstreams != NULL && i < f->options->n_to; i++) {
        if (f->upstreams[i].checking) {
            loop_timer_stop(&f->upstreams[i].timer);
            check_end(&f->upstreams[i]);
        }
    }
    tls_context_free(f->tls);
    kvs_free(f->upstreams);
}

/* --- choosing an upstream --------------------------------------------------------------------- */

/* The first upstream to try, by the policy. The others follow in order. */
static size_t forwarder_first(struct dns_forwarder *f)
{
    switch (f->options->policy) {
    case DNS_POLICY_RANDOM:
        return (size_t)rng_below(&f->server->world.rng, f->options->n_to);
    case DNS_POLICY_ROUND_ROBIN:
        return f->turn++ % f->options->n_to;
    case DNS_POLICY_SEQUENTIAL:
        break;
    }
    return 0;
}

/* An untried upstream, healthy if possible; NULL when all have been tried. */
static struct dns_upstream_state *forwarder_choose(struct dns_forwarder *f, uint64_t tried)
{
    size_t first = forwarder_first(f);
    size_t n = f->options->n_to;
    struct dns_upstream_state *ill = NULL;

    for (size_t i = 0; i < n; i++) {
        struct dns_upstream_state *u = &f->upstreams[(first + i) % n];

        if ((tried & UINT64_C(1) << ((first + i) % n)) != 0) {
            continue;
        }
        if (upstream_is_well(u)) {
            return u;
        }
        ill = ill != NULL ? ill : u;
    }
    f->n_broken += ill != NULL && tried == 0;
    return ill;
}

/* --- sending ---------------------------------------------------------------------------------- */

static void forward_try(struct dns_request *r);

/* A TCP connection, which outlives the request that closes it. */
struct dns_dial {
    struct dns_request *request; /* NULL: closing */
    struct stream *stream;
};

static void forward_hang_up(struct dns_request *r)
{
    struct dns_dial *dial = r->dial;

    loop_timer_stop(&r->timer);
    udp_close(r->udp);
    r->udp = NULL;
    r->dial = NULL;
    buf_clear(&r->in);
    if (dial != NULL) {
        dial->request = NULL;
        stream_close(dial->stream);
    }
}

void forward_stop(struct dns_request *r)
{
    if (r->upstream != NULL) {
        r->forwarder->n_waiting--;
        r->upstream = NULL;
    }
    forward_hang_up(r);
}

/* True if the response matches the query, ignoring case. */
static bool answer_fits(const struct dns_request *r, struct kvs_view message)
{
    const uint8_t *data = message.data;
    struct dns_name name;
    size_t end;

    if (message.len < DNS_HEADER_BYTES || dns_get16(data) != r->id || (data[2] & 0x80) == 0) {
        return false;
    }
    if (dns_get16(data + 4) == 0) {
        return (data[3] & DNS_FLAG_RCODE) != 0; /* an error may omit the question */
    }
    end = dns_name_read(message, DNS_HEADER_BYTES, &name);
    return end != 0 && end + 4 <= message.len && dns_name_equal(&name, &r->ask.query.name) &&
           dns_get16(data + end) == r->ask.query.type;
}

static void forward_take(struct dns_request *r, struct kvs_view message)
{
    struct dns_upstream_counts *c = &r->upstream->counts;
    unsigned rcode = dns_get16((const uint8_t *)message.data + 2) & DNS_FLAG_RCODE;

    c->responses[rcode]++;
    dns_histogram_add_ns(&c->seconds, clock_ns(r->server->clock) - r->asked_ns);
    dns_chain_take(&r->site->site, &r->server->world, &r->ask, message);
    request_finish(r);
}

static void forward_give_up(struct dns_request *r)
{
    char text[DNS_NAME_TEXT_MAX];
    char type[DNS_WORD_MAX];

    if (r->site->site.block->errors) {
        log_warn(r->server->log, "no upstream server responded",
                 LOG_STR("name", dns_name_print(&r->ask.query.name, text)),
                 LOG_STR("type", dns_type_word(r->ask.query.type, type)));
    }
    dns_chain_give_up(&r->site->site, &r->server->world, &r->ask);
    request_finish(r);
}

static void forward_failed(struct dns_request *r)
{
    upstream_failed(r->upstream);
    forward_hang_up(r);
    forward_try(r);
}

static void forward_on_time(struct loop_timer *t)
{
    forward_failed(container_of(t, struct dns_request, timer));
}

static void forward_on_datagram(void *ctx, struct udp_message *m)
{
    struct dns_request *r = ctx;

    if (m->data == NULL) {
        forward_failed(r); /* port unreachable */
    } else if (answer_fits(r, view_make(m->data, m->len))) {
        forward_take(r, view_make(m->data, m->len));
    }
}

static void dial_on_open(void *ctx)
{
    struct dns_dial *dial = ctx;
    struct dns_request *r = dial->request;

    if (r != NULL && stream_write(dial->stream, r->out, LENGTH_BYTES + r->out_len) != 0) {
        forward_failed(r);
    }
}

static void dial_on_data(void *ctx, struct kvs_view data)
{
    struct dns_request *r = ((struct dns_dial *)ctx)->request;
    struct kvs_view message;

    if (r == NULL) {
        return;
    }
    buf_append_view(&r->in, data);
    if (r->in.len < LENGTH_BYTES || r->in.len - LENGTH_BYTES < dns_get16(r->in.data)) {
        return;
    }
    message = view_make(r->in.data + LENGTH_BYTES, dns_get16(r->in.data));
    if (answer_fits(r, message)) {
        forward_take(r, message);
    } else {
        forward_failed(r);
    }
}

static void dial_on_close(void *ctx, int err, const char *text)
{
    struct dns_dial *dial = ctx;
    struct dns_request *r = dial->request;

    (void)err;
    (void)text;
    kvs_free(dial);
    if (r != NULL) {
        r->dial = NULL;
        forward_failed(r);
    }
}

static const struct stream_ops dial_ops = {
    .on_open = dial_on_open, .on_data = dial_on_data, .on_close = dial_on_close};

static bool forward_dial(struct dns_request *r, const struct net_addr *addr)
{
    struct tls_context *tls = addr->tls ? r->forwarder->tls : NULL;
    struct dns_dial *dial = kvs_calloc(1, sizeof *dial);

    if (stream_connect(r->server->loop, addr, tls, NULL, &dial_ops, dial, &dial->stream) != 0) {
        kvs_free(dial);
        return false;
    }
    dial->request = r;
    r->dial = dial;
    return true;
}

/* Writes the upstream query. The name keeps the client's case, unless the query was changed. */
static void forward_write(struct dns_request *r)
{
    const struct dns_query *q = &r->ask.query;
    uint8_t *to = r->out + LENGTH_BYTES;
    size_t len = DNS_HEADER_BYTES;

    r->id = random_id(r->server);
    memset(to, 0, DNS_HEADER_BYTES);
    dns_put16(to, r->id);
    dns_put16(to + 2,
              q->flags & (DNS_FLAG_RECURSION_WANTED | DNS_FLAG_UNCHECKED | DNS_FLAG_AUTHENTIC));
    dns_put16(to + 4, 1);
    memcpy(to + len, q->is_other ? q->name.wire : q->question.data, q->name.len);
    len += q->name.len;
    dns_put16(to + len, q->type);
    dns_put16(to + len + 2, DNS_CLASS_IN);
    len += 4;
    if (q->has_edns) {
        dns_put16(to + 10, 1);
        to[len] = 0;
        dns_put16(to + len + 1, DNS_TYPE_OPT);
        dns_put16(to + len + 3, q->udp_bytes < UDP_BYTES_MAX ? q->udp_bytes : UDP_BYTES_MAX);
        dns_put32(to + len + 5, q->wants_dnssec ? 0x8000 : 0);
        dns_put16(to + len + 9, 0);
        len += DNS_EDNS_BYTES;
    }
    dns_put16(r->out, (unsigned)len);
    r->out_len = len;
}

/* A TCP client can take a long response, so its query is forwarded over TCP too. */
static bool forward_is_tcp(const struct dns_request *r)
{
    const struct dns_forward_options *o = r->forwarder->options;

    return r->upstream->to->tls || o->force_tcp || (r->origin.conn != NULL && !o->prefer_udp);
}

static bool forward_send(struct dns_request *r)
{
    const struct dns_upstream *to = r->upstream->to;
    struct net_addr addr;

    upstream_addr(to, &addr);
    if (!forward_is_tcp(r)) {
        return udp_connect(r->server->loop, &addr, forward_on_datagram, r, &r->udp) == 0 &&
               udp_send(r->udp, NULL, r->out + LENGTH_BYTES, r->out_len);
    }
    return forward_dial(r, &addr);
}

static void forward_try(struct dns_request *r)
{
    struct dns_forwarder *f = r->forwarder;

    while (loop_now_ms(r->server->loop) < r->deadline_ms) {
        struct dns_upstream_state *u = forwarder_choose(f, r->tried);

        if (u == NULL) {
            break;
        }
        r->tried |= UINT64_C(1) << (u - f->upstreams);
        r->upstream = u;
        u->counts.n_requests++;
        forward_write(r);
        r->asked_ns = clock_ns(r->server->clock);
        if (forward_send(r)) {
            loop_timer_init(r->server->loop, &r->timer, forward_on_time);
            loop_timer_start(&r->timer, ANSWER_MS);
            return;
        }
        upstream_failed(u);
        forward_hang_up(r);
    }
    forward_give_up(r);
}

void forward_start(struct dns_request *r)
{
    struct dns_forwarder *f = r->forwarder;

    if (f->options->max_concurrent > 0 && f->n_waiting >= f->options->max_concurrent) {
        f->n_rejected++;
        r->ask.writer.rcode = DNS_REFUSED;
        request_finish(r);
        return;
    }
    f->n_waiting++;
    r->upstream = &f->upstreams[0]; /* placeholder, so that it counts as waiting */
    r->deadline_ms = loop_now_ms(r->server->loop) + DEADLINE_MS;
    forward_try(r);
}

/* --- loops ------------------------------------------------------------------------------------ */

/* The response is ignored: what matters is whether the query comes back. */
static void loop_on_answer(void *ctx, struct udp_message *m)
{
    (void)ctx;
    (void)m;
}

static void site_find_loop(struct dns_server *s, struct dns_site_state *site)
{
    const struct dns_block *b = site->site.block;
    uint8_t message[DNS_HEADER_BYTES + DNS_NAME_MAX + 4] = {0};
    struct net_addr addr = {.host = "127.0.0.1", .port = b->keys[0].port};
    struct udp_socket *socket;
    char text[64];

    (void)snprintf(text, sizeof text, "%llu.%llu", (unsigned long long)rng_next(&s->world.rng),
                   (unsigned long long)rng_next(&s->world.rng));
    if (dns_name_parse(view_str(text), &site->loop_name) != 0) {
        return;
    }
    site->loop_name.len--; /* drop the root label; the zone has one */
    if (!dns_name_add(&site->loop_name, &b->keys[0].zone)) {
        site->loop_name.len = 0;
        return;
    }
    if (b->n_bind > 0) {
        memcpy(addr.host, b->bind[0].host, sizeof b->bind[0].host);
    }
    dns_put16(message, random_id(s));
    dns_put16(message + 2, DNS_FLAG_RECURSION_WANTED);
    dns_put16(message + 4, 1);
    memcpy(message + DNS_HEADER_BYTES, site->loop_name.wire, site->loop_name.len);
    dns_put16(message + DNS_HEADER_BYTES + site->loop_name.len, DNS_TYPE_HINFO);
    dns_put16(message + DNS_HEADER_BYTES + site->loop_name.len + 2, DNS_CLASS_IN);
    if (udp_connect(s->loop, &addr, loop_on_answer, NULL, &socket) == 0) {
        (void)udp_send(socket, NULL, message, (size_t)DNS_HEADER_BYTES + site->loop_name.len + 4);
        udp_close(socket);
    }
}

void forward_find_loops(struct dns_server *s)
{
    for (size_t i = 0; i < s->setup->config.n_blocks; i++) {
        struct dns_site_state *site = &s->setup->sites[i];

        if (site->site.block->loop && site->site.block->n_forwards > 0) {
            site_find_loop(s, site);
        }
    }
}
