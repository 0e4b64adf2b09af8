/* Many clients on a virtual clock: whoever makes noise, a quiet flow gets through, and flows that
 * want all they can get are given about the same. Each seed is another load. */
#include "kube_flow_requests.h"

#include "base/attr.h"
#include "base/rand.h"
#include "kube/access/flow/flow_int.h"

enum {
    SEEDS = 40,
    SEATS = 20,
    CLIENTS = 200, /* each with one request at a time */
    QUIET = 3,     /* of those: a flow of one client each */
    SECONDS = 20,
};

struct client {
    struct caller caller;
    struct kube_flow_request request;
    uint64_t next_ns; /* it asks, or its request has ended; UINT64_MAX: it waits */
    char name[24];
    uint64_t waited_ns; /* the longest */
    unsigned refused;
    double seat_ns;
};

struct sim {
    struct rng rng;
    struct kube_flow *flow;
    uint64_t now_ns;
    uint64_t release_ns;
    struct client clients[CLIENTS];
};

static const char *const level =
    "{'metadata':{'name':'l'},'spec':{'type':'Limited','limited':{'nominalConcurrencyShares':20,"
    "'borrowingLimitPercent':0,'limitResponse':{'type':'Queue','queuing':{'queues':64,'handSize':6,"
    "'queueLengthLimit':50}}}}}";
static const char *const schema =
    "{'metadata':{'name':'s'},'spec':{'matchingPrecedence':5,'priorityLevelConfiguration':{'name':"
    "'l'},'distinguisherMethod':{'type':'ByUser'},'rules':[{'subjects':[{'kind':'User','user':{"
    "'name':'*'}}],'resourceRules':[{'verbs':['*'],'apiGroups':['*'],'resources':['*'],"
    "'clusterScope':true}]}]}}";

/* Client number `i` is quiet, or one of `n_noisy` flows that share all the others. */
static void sim_open(struct sim *s, uint64_t seed, unsigned n_noisy)
{
    struct buf texts[] = {text_of(level), text_of(schema)};
    const struct kvs_view views[] = {buf_view(&texts[0]), buf_view(&texts[1])};

    *s = (struct sim){.now_ns = MS, .release_ns = UINT64_MAX};
    rng_init(&s->rng, seed);
    assert_int_equal(kube_flow_new(SEATS + 5, s->now_ns, &s->flow), 0);
    assert_int_equal(kube_flow_configure(s->flow, &views[0], 1, &views[1], 1, s->now_ns), 0);
    for (unsigned i = 0; i < CLIENTS; i++) {
        struct client *c = &s->clients[i];

        caller_init(&c->caller, "x", "GET /api/v1/nodes");
        (void)snprintf(c->name, sizeof c->name, i < QUIET ? "quiet-%u" : "noisy-%u",
                       i < QUIET ? i : i % n_noisy);
        c->caller.user.name = view_str(c->name);
        c->next_ns = s->now_ns + rng_below(&s->rng, MS);
    }
    buf_fini(&texts[0]);
    buf_fini(&texts[1]);
}

static void sim_run(struct sim *s, struct client *c)
{
    uint64_t waited_ns = s->now_ns - c->request.arrived_ns;

    c->waited_ns = waited_ns > c->waited_ns ? waited_ns : c->waited_ns;
    c->next_ns = s->now_ns + MS + rng_below(&s->rng, 20 * MS);
}

static void sim_ask(struct sim *s, struct client *c)
{
    const char *uid;

    kube_flow_classify(s->flow, &c->caller.user, &c->caller.access, &c->request, &uid, &uid);
    c->request.work = kube_flow_small_work();
    c->request.work.seats = (unsigned)rng_between(&s->rng, 1, 3);
    switch (kube_flow_enter(s->flow, &c->request, s->now_ns)) {
    case KUBE_FLOW_RUNS:
        sim_run(s, c);
        break;
    case KUBE_FLOW_WAITS:
        c->next_ns = UINT64_MAX;
        break;
    case KUBE_FLOW_REFUSED:
        c->refused++;
        c->next_ns = s->now_ns + rng_below(&s->rng, 5 * MS);
        break;
    }
}

/* The quiet ones rest between their requests; the others come back at once. */
static void sim_end(struct sim *s, struct client *c, bool is_quiet)
{
    c->seat_ns += c->request.work.seats * (double)(s->now_ns - c->request.started_ns);
    kube_flow_leave(s->flow, &c->request, s->now_ns);
    s->release_ns = s->now_ns;
    c->next_ns = s->now_ns + (is_quiet ? rng_below(&s->rng, 200 * MS) : 1);
}

static void sim_check(const struct sim *s)
{
    LIST_FOREACH(it, &s->flow->levels)
    {
        const struct flow_level *l = list_entry(it, struct flow_level, node);
        const struct flow_queue *q;
        unsigned waiting = 0;
        unsigned running = 0;
        size_t at = 0;

        while ((q = map_next(&l->queues, &at)) != NULL) {
            waiting += q->n_waiting;
            running += q->n_running;
            assert_true(q->n_waiting + q->n_running > 0);
        }
        assert_int_equal(waiting, l->n_waiting);
        assert_int_equal(running, l->n_running);
        assert_true(l->seats_taken <= l->current);
    }
}

static void sim_step(struct sim *s)
{
    struct kube_flow_request *r;
    struct client *next = &s->clients[0];

    for (size_t i = 1; i < CLIENTS; i++) {
        next = s->clients[i].next_ns < next->next_ns ? &s->clients[i] : next;
    }
    if (s->release_ns <= next->next_ns) {
        s->now_ns = s->release_ns;
        s->release_ns = kube_flow_release(s->flow, s->now_ns);
    } else {
        s->now_ns = next->next_ns;
        if (next->request.state == FLOW_RUNNING) {
            sim_end(s, next, next < s->clients + QUIET);
        } else {
            sim_ask(s, next);
        }
    }
    while ((r = kube_flow_next(s->flow)) != NULL) {
        sim_run(s, container_of(r, struct client, request));
    }
}

static void sim_close(struct sim *s)
{
    for (size_t i = 0; i < CLIENTS; i++) {
        if (s->clients[i].request.state == FLOW_WAITING) {
            kube_flow_give_up(s->flow, &s->clients[i].request, KUBE_FLOW_CANCELED, s->now_ns);
        }
    }
    for (size_t i = 0; i < CLIENTS; i++) {
        if (s->clients[i].request.state == FLOW_RUNNING) {
            kube_flow_leave(s->flow, &s->clients[i].request, s->now_ns);
        }
        caller_fini(&s->clients[i].caller);
    }
    kube_flow_free(s->flow);
}

static struct sim sim;

/* Without fairness they would wait for the some 200 requests that are there before them: most of
 * a quarter of a second. */
TEST(test_quiet)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        sim_open(&sim, seed, 1 + (unsigned)(seed % 4));
        while (sim.now_ns < SECONDS * 1000 * MS) {
            sim_step(&sim);
        }
        sim_check(&sim);
        for (size_t i = 0; i < QUIET; i++) {
            if (sim.clients[i].refused > 0 || sim.clients[i].waited_ns > 100 * MS) {
                fail_msg("seed %u: %s was refused %u times and waited %u ms", (unsigned)seed,
                         sim.clients[i].name, sim.clients[i].refused,
                         (unsigned)(sim.clients[i].waited_ns / MS));
            }
        }
        sim_close(&sim);
    }
}

/* Two flows that have as many clients each get about the same. */
TEST(test_equal)
{
    double total[2] = {0};

    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        sim_open(&sim, seed, 2);
        while (sim.now_ns < 5 * 1000 * MS) {
            sim_step(&sim);
        }
        for (size_t i = QUIET; i < CLIENTS; i++) {
            total[i % 2] += sim.clients[i].seat_ns;
        }
        sim_close(&sim);
    }
    assert_true(total[0] < 1.1 * total[1] && total[1] < 1.1 * total[0]);
}
