/* Addresses in clusters that are joined by a secret. There are few, so that members come back at
 * the former addresses of others. This file carries the questions of node_locate.c. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/view.h"
#include "node_sim.h"

enum { PLACES_FIRST = 1000, PLACES = 10, PLACES_TIMEOUT_US = 2000000 };

#define PLACES_PREFIX "https://sim:"

struct kvs_view sim_url_of(unsigned port, char text[SIM_URL_MAX])
{
    (void)snprintf(text, SIM_URL_MAX, PLACES_PREFIX "%u", port);
    return view_str(text);
}

unsigned sim_port_of(struct kvs_view url)
{
    char text[SIM_URL_MAX] = "";

    if (!view_starts_with(url, PLACES_PREFIX)) {
        return 0;
    }
    kvs_assert(url.len < sizeof text);
    memcpy(text, url.data, url.len);
    return (unsigned)strtoul(text + strlen(PLACES_PREFIX), NULL, 10);
}

struct sim_node *sim_node_at(struct sim *s, unsigned port)
{
    for (unsigned i = 0; i < SIM_NODES_MAX; i++) {
        if (s->nodes[i].port == port && (s->nodes[i].up || s->nodes[i].entry.active)) {
            return &s->nodes[i];
        }
    }
    return NULL;
}

size_t sim_list_ports(const struct sim *s, unsigned ports[SIM_NODES_MAX])
{
    size_t n = 0;

    for (unsigned i = 0; i < SIM_NODES_MAX; i++) {
        if (s->nodes[i].member || s->nodes[i].entry.active) {
            ports[n++] = s->nodes[i].port;
        }
    }
    return n;
}

/* As with pods, the address of one that is down may be given to another. The list then has the
 * port 0 for it, where nobody answers. */
void sim_take_place(struct sim_node *n, bool moves)
{
    struct sim *s = n->sim;

    if (moves || n->port == 0) {
        do {
            n->port = PLACES_FIRST + (unsigned)rng_below(&s->rng, PLACES);
        } while (sim_node_at(s, n->port) != NULL);
        sim_trace(s, "node %u is at %u", n->at, n->port);
    }
    for (unsigned i = 0; i < SIM_NODES_MAX; i++) {
        if (i != n->at && s->nodes[i].port == n->port) {
            s->nodes[i].port = 0;
        }
    }
}

/* --- questions --- */

static struct sim_node *places_node(struct locate *l)
{
    return container_of(l, struct sim_node, place.locate);
}

/* False: nobody is there. */
static bool places_answer(struct sim_node *n, struct sim_question *q)
{
    struct sim_node *to = sim_node_at(n->sim, q->port);

    if (to == NULL || !sim_is_running(to)) {
        return false;
    }
    q->answer = (struct locate_answer){.removed = sim_knows_removed(to, n->id),
                                       .member_id = to->id,
                                       .process = to->place.locate.process};
    if (sim_is_connected(to, n->id)) {
        q->answer.our_url = sim_url_of(n->port, q->our_url);
    } else if (to != n && !q->answer.removed && locate_new_url(&n->place.locate).len > 0) {
        node_peer_hint(to->node, n->id, locate_new_url(&n->place.locate));
    }
    return true;
}

static void places_take(struct sim_node *n, const struct sim_question *q)
{
    char url[SIM_URL_MAX];

    locate_answered(&n->place.locate, sim_url_of(q->port, url), q->target, &q->answer);
}

static void places_ended(struct sim *s, struct sim_event *e)
{
    struct sim_question *q = e->arg;

    (void)s;
    if (e->number != 0 && !e->node->stopped) {
        places_take(e->node, q);
    }
    q->is_open = false;
}

static void places_arrived(struct sim *s, struct sim_event *e)
{
    struct sim_node *n = e->node;
    struct sim_question *q = e->arg;
    struct sim_node *to = sim_node_at(s, q->port);
    bool arrives = to == NULL || sim_passes(n, to);
    bool answers = arrives && places_answer(n, q);

    if (!arrives || (answers && !sim_passes(to, n))) {
        sim_at(s, PLACES_TIMEOUT_US, places_ended, n, q, 0);
    } else {
        sim_at(s, sim_latency_us(s), places_ended, n, q, answers);
    }
}

/* The questions before the start are answered at once. */
static void places_ask(struct locate *l, struct kvs_view url, enum locate_target target)
{
    struct sim_node *n = places_node(l);
    struct sim_question *q = n->place.questions;

    while (q->is_open) {
        kvs_assert(++q < n->place.questions + ARRAY_LEN(n->place.questions));
    }
    *q = (struct sim_question){.port = sim_port_of(url), .target = target};
    if (target == LOCATE_MEMBER || target == LOCATE_LINKED) {
        q->is_open = true;
        sim_at(n->sim, sim_latency_us(n->sim), places_arrived, n, q, 0);
    } else if (places_answer(n, q)) {
        places_take(n, q);
    }
}

static void places_ask_list(struct locate *l)
{
    unsigned ports[SIM_NODES_MAX];
    size_t n_ports = sim_list_ports(places_node(l)->sim, ports);
    char url[SIM_URL_MAX];

    for (size_t i = 0; i < n_ports; i++) {
        places_ask(l, sim_url_of(ports[i], url), LOCATE_MEMBER);
    }
}

static bool places_is_asking(struct locate *l)
{
    const struct sim_place *place = &places_node(l)->place;

    for (size_t i = 0; i < ARRAY_LEN(place->questions); i++) {
        if (place->questions[i].is_open) {
            return true;
        }
    }
    return false;
}

void sim_locate_begin(struct sim_node *n)
{
    static const struct locate_ops ops = {places_ask, places_ask_list, places_is_asking};
    struct sim_place *place = &n->place;

    *place = (struct sim_place){.locate = {.ops = &ops,
                                           .node = n->node,
                                           .process = ++n->sim->n_questions,
                                           .urls = &place->url,
                                           .n_urls = 1,
                                           .data_dir = n->dir}};
    place->url = sim_url_of(n->port, place->url_text);
    locate_begin(&place->locate);
}

void sim_locate_tick(struct sim_node *n)
{
    const struct kvs_error *verdict = &n->place.locate.verdict;

    if (n->stopped) {
        return;
    }
    locate_tick(&n->place.locate);
    if (verdict->code == KVS_E_MEMBER_NOT_FOUND) {
        n->events.removed(n->events.ctx, n->id);
    } else if (verdict->code != 0) {
        sim_fail(n->sim, "node %u is no copy: %s", n->at, verdict->msg);
    }
}

/* --- copies --- */

struct copy {
    struct locate locate;
    const struct sim_node *original;
};

static void copy_ask(struct locate *l, struct kvs_view url, enum locate_target target)
{
    const struct sim_node *original = container_of(l, struct copy, locate)->original;
    bool is_original = sim_port_of(url) == original->port;
    const struct locate_answer answer = {.member_id = original->id,
                                         .process = is_original ? original->place.locate.process
                                                                : l->process};

    locate_answered(l, url, target, &answer);
}

bool sim_is_listed(const struct sim_node *n)
{
    const struct kvs_member *self = apply_member_find(node_apply(n->node), n->id);

    return self != NULL && sim_port_of(self->peer_urls[0]) == n->port;
}

void sim_check_copy(struct sim_node *n)
{
    static const struct locate_ops ops = {.ask = copy_ask};
    char text[SIM_URL_MAX];
    struct kvs_view url = sim_url_of(PLACES_FIRST + PLACES, text);
    struct copy copy = {
        {.ops = &ops, .node = n->node, .urls = &url, .n_urls = 1, .data_dir = n->dir}, n};

    locate_begin(&copy.locate);
    if (copy.locate.verdict.code != KVS_E_MEMBER_EXISTS) {
        sim_fail(n->sim, "a copy of node %u would start beside it", n->at);
    }
}
