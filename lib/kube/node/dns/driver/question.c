/* Handles one query: finds its server block, then responds immediately or keeps it as a request
 * until an upstream responds. */
#include <string.h>

#include "base/alloc.h"
#include "kube/node/dns/driver/answer_log.h"
#include "kube/node/dns/driver/server_int.h"

enum { REQUESTS_MAX = 4000 }; /* each has a socket, and some 14 kB */

static struct dns_site_state *setup_site(const struct dns_setup *setup, const struct dns_block *b)
{
    return &setup->sites[b - setup->config.blocks];
}

/* --- metrics and logging ---------------------------------------------------------------------- */

struct answered {
    const struct dns_site_state *site;
    const struct dns_key *key;
    const struct dns_origin *origin;
    const struct dns_ask *ask;
    struct kvs_view question;
    uint64_t began_ns; /* 0: no metrics and no log */
    size_t question_bytes;
    size_t answer_bytes;
};

static void answered_count(const struct answered *a, uint64_t ns)
{
    const struct dns_block *b = a->site->site.block;
    struct dns_counts *c = &a->site->counts[a->key - b->keys];
    bool tcp = a->origin->conn != NULL;
    const uint8_t *type = (const uint8_t *)a->question.data + a->question.len - 4;
    unsigned rcode = a->ask->writer.rcode;

    c->requests[!a->origin->client.is_four][tcp][dns_counted_type(dns_get16(type))]++;
    c->responses[rcode < DNS_RCODES_COUNTED ? rcode : DNS_RCODES_COUNTED - 1]++;
    c->n_dnssec += a->ask->writer.wants_dnssec;
    dns_histogram_add_ns(&c->seconds, ns);
    dns_histogram_add_bytes(&c->request_bytes[tcp], a->question_bytes);
    dns_histogram_add_bytes(&c->response_bytes[tcp], a->answer_bytes);
}

static void question_answered(struct dns_server *s, const struct answered *a)
{
    const struct dns_block *b = a->site->site.block;
    uint64_t ns;

    if (a->began_ns == 0) {
        return;
    }
    ns = clock_ns(s->clock) - a->began_ns;
    answered_count(a, ns);
    if (b->n_logs > 0) {
        const struct answer_facts facts = {.question = a->question,
                                           .client = &a->origin->client,
                                           .client_port = a->origin->client_port,
                                           .tcp = a->origin->conn != NULL,
                                           .writer = &a->ask->writer,
                                           .question_bytes = a->question_bytes,
                                           .answer_bytes = a->answer_bytes,
                                           .ns = ns};

        answer_log(b->logs, b->n_logs, &facts, &s->log_lines);
        loop_hook_mark(&s->log_hook);
    }
}

/* --- requests --------------------------------------------------------------------------------- */

void request_free(struct dns_request *r)
{
    forward_stop(r);
    list_remove(&r->node);
    r->server->n_requests--;
    buf_fini(&r->in);
    setup_unref(r->setup);
    kvs_free(r);
}

void request_finish(struct dns_request *r)
{
    size_t len = dns_chain_finish(&r->home->site, &r->server->world, &r->ask);
    const struct answered a = {.site = r->home,
                               .key = r->key,
                               .origin = &r->origin,
                               .ask = &r->ask,
                               .question = r->ask.query.question,
                               .began_ns = r->began_ns,
                               .question_bytes = r->question_bytes,
                               .answer_bytes = len};

    question_answered(r->server, &a);
    if (r->origin.port != NULL && r->origin.conn != NULL) {
        conn_send(r->origin.conn, view_make(r->data, len));
    } else if (r->origin.port != NULL) {
        (void)udp_send(r->origin.port->udp, &r->origin.peer, r->data, len);
    }
    request_free(r);
}

/* Copies the partial response into a new request. NULL if too many are pending. */
static struct dns_request *request_new(struct dns_server *s,
                                       struct dns_site_state *site,
                                       const struct dns_origin *origin,
                                       const struct dns_ask *ask)
{
    const struct dns_writer *w = &ask->writer;
    size_t size = w->capacity + (w->has_edns ? DNS_EDNS_BYTES : 0);
    struct dns_request *r = s->n_requests < REQUESTS_MAX ? kvs_malloc(sizeof *r + size) : NULL;

    if (r == NULL) {
        return NULL;
    }
    memset(r, 0, offsetof(struct dns_request, question));
    r->server = s;
    r->setup = s->setup;
    r->setup->refs++;
    r->site = site;
    r->origin = *origin;
    r->ask = *ask;
    memcpy(r->question, ask->query.question.data, ask->query.question.len);
    r->ask.query.question.data = r->question;
    memcpy(r->data, w->data, w->len);
    r->ask.writer.data = r->data;
    r->forwarder = &site->forwarders[ask->forward - site->site.block->forwards];
    r->upstream = NULL;
    r->udp = NULL;
    r->dial = NULL;
    buf_init(&r->in);
    loop_timer_init(s->loop, &r->timer, NULL);
    r->tried = 0;
    list_push_back(&s->requests, &r->node);
    s->n_requests++;
    return r;
}

/* --- queries ---------------------------------------------------------------------------------- */

/* Detects this server's own probe coming back from its upstream. */
static void
question_check_loop(struct dns_server *s, struct dns_site_state *site, const struct dns_name *name)
{
    if (site->loop_name.len > 0 && dns_name_equal(&site->loop_name, name) && ++site->n_looped > 2) {
        server_fail(s, KVS_E_INVALID,
                    "plugin/loop: Loop detected: queries are forwarded back to this server. Change "
                    "the upstream server in the Corefile or in /etc/resolv.conf");
    }
}

static size_t answer_limit(const struct dns_origin *origin,
                           const struct dns_query *q,
                           const struct dns_block *b,
                           size_t size)
{
    if (origin->conn != NULL) {
        return size;
    }
    size = q->udp_bytes < size ? q->udp_bytes : size;
    return b != NULL && b->udp_bytes_max > 0 && b->udp_bytes_max < size ? b->udp_bytes_max : size;
}

/* A CNAME may lead to another server block; `site` is set to the last one. */
static enum dns_next question_ask(struct dns_server *s,
                                  const struct dns_origin *origin,
                                  struct dns_site_state **site,
                                  struct dns_ask *ask)
{
    for (;;) {
        enum dns_next next = dns_chain_ask(&(*site)->site, &s->world, &origin->client, ask);
        const struct dns_key *key;
        const struct dns_block *b;

        if (next != DNS_NEXT_ALIAS) {
            return next;
        }
        b = dns_config_match(&s->setup->config, &origin->port->place, &ask->query.name, &key);
        if (b == NULL) {
            return DNS_NEXT_ANSWER;
        }
        *site = setup_site(s->setup, b);
    }
}

size_t question_answer(struct dns_server *s,
                       const struct dns_origin *origin,
                       struct kvs_view message,
                       uint8_t *to,
                       size_t size)
{
    struct answered a = {.origin = origin, .question_bytes = message.len};
    const struct dns_block *b = NULL;
    struct dns_site_state *site;
    struct dns_request *r;
    struct dns_ask ask;
    int rcode = dns_query_read(message, &ask.query);
    enum dns_next next;

    if (rcode < 0) {
        return 0;
    }
    if (rcode == 0) {
        b = dns_config_match(&s->setup->config, &origin->port->place, &ask.query.name, &a.key);
        rcode = b == NULL || ask.query.class != DNS_CLASS_IN ? DNS_REFUSED : 0;
    }
    dns_write_begin(&ask.writer, to, answer_limit(origin, &ask.query, b, size), &ask.query);
    if (rcode != 0) {
        ask.writer.rcode = (unsigned)rcode;
        return dns_write_end(&ask.writer);
    }
    site = setup_site(s->setup, b);
    ask.forward = NULL;
    ask.n_aliases = 0;
    ask.is_searched = false;
    ask.rewritten = (struct dns_rewritten){.name = false};
    a.began_ns = b->prometheus != NULL || b->n_logs > 0 ? clock_ns(s->clock) : 0;
    if (ask.query.type == DNS_TYPE_HINFO) {
        question_check_loop(s, site, &ask.query.name);
    }
    a.site = site;
    next = question_ask(s, origin, &site, &ask);
    if (next == DNS_NEXT_DROP) {
        return 0;
    }
    if (next == DNS_NEXT_FORWARD) {
        r = request_new(s, site, origin, &ask);
        if (r != NULL) {
            r->home = a.site;
            r->key = a.key;
            r->began_ns = a.began_ns;
            r->question_bytes = message.len;
            forward_start(r);
            return 0;
        }
        ask.writer.rcode = DNS_SERVER_FAILURE;
    }
    a.answer_bytes = dns_chain_finish(&a.site->site, &s->world, &ask);
    a.ask = &ask;
    a.question = ask.query.question;
    question_answered(s, &a);
    return a.answer_bytes;
}
