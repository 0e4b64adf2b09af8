/* Clusters that are joined by a secret: processes without data found one or are admitted, and are
 * killed on the way. All have the same list, with the address of every process, running or not. */
#include <inttypes.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/backoff.h"
#include "node_sim.h"

enum { ENTRY_NEEDED = 3, ENTRY_TIMEOUT_US = 4000000 };

struct entry_admission {
    struct node_admission request;
    struct sim_node *member;
    struct sim_node *asker;
    uint64_t question;
    char url[SIM_URL_MAX];
};

static void entry_go_on(struct sim_node *n);

static bool entry_waits_for(const struct sim_node *n, uint64_t question)
{
    return n->entry.active && n->entry.question == question;
}

static void entry_attempt(struct sim *s, struct sim_event *e)
{
    struct sim_entry *entry = &e->node->entry;

    founding_begin(&entry->founding, sim_list_ports(s, entry->ports), true);
    entry_go_on(e->node);
}

static void entry_take(struct sim_node *n, uint64_t question, uint64_t newcomer)
{
    if (entry_waits_for(n, question)) {
        n->entry.question = 0;
        founding_answered(&n->entry.founding, newcomer, n->sim->now_us / 1000);
        entry_go_on(n);
    }
}

static void entry_timed_out(struct sim *s, struct sim_event *e)
{
    (void)s;
    entry_take(e->node, e->number, 0);
}

static void entry_answered(struct sim *s, struct sim_event *e)
{
    struct sim_node *n = e->node;

    (void)s;
    if (!entry_waits_for(n, e->number)) {
        return;
    }
    if (n->entry.status == 0) {
        n->entry.active = false;
        sim_join(n, n->entry.founding.id);
        return;
    }
    if (n->entry.status == KVS_E_MEMBER_NOT_FOUND) {
        n->entry.founding.id += 2;
    }
    entry_take(n, e->number, n->entry.newcomer);
}

static void entry_answer(struct sim_node *from, struct sim_node *n, int status, uint64_t newcomer)
{
    if (from == NULL || sim_passes(from, n)) {
        n->entry.status = status;
        n->entry.newcomer = newcomer;
        sim_at(n->sim, sim_latency_us(n->sim), entry_answered, n, NULL, n->entry.question);
    }
}

static bool entry_is_awaited(struct node_admission *request)
{
    const struct entry_admission *a = container_of(request, struct entry_admission, request);

    return entry_waits_for(a->asker, a->question);
}

static void entry_admitted(struct node_admission *request)
{
    struct entry_admission *a = container_of(request, struct entry_admission, request);

    sim_trace(a->asker->sim, "node %u admits %" PRIx64 ": %s", a->member->at, request->id,
              request->status == 0 ? "done" : kvs_strerror(request->status));
    if (entry_is_awaited(request)) {
        entry_answer(a->member, a->asker, request->status, 0);
    }
    kvs_free(a);
}

static void entry_admit(struct sim_node *member, struct sim_node *n)
{
    struct entry_admission *a = kvs_malloc(sizeof *a);

    kvs_assert(a != NULL);
    *a = (struct entry_admission){.request = {.cb = entry_admitted,
                                              .is_awaited = entry_is_awaited,
                                              .id = n->entry.founding.id},
                                  .member = member,
                                  .asker = n,
                                  .question = n->entry.question};
    a->request.url = sim_url_of(n->port, a->url);
    a->request.status = node_admit(member->node, &a->request);
    if (a->request.status != 0) {
        entry_admitted(&a->request);
    }
}

static void entry_arrived(struct sim *s, struct sim_event *e)
{
    struct sim_node *n = e->node;
    const struct founding *f = &n->entry.founding;
    struct sim_node *to =
        entry_waits_for(n, e->number) ? sim_node_at(s, n->entry.ports[f->at]) : NULL;

    if (!entry_waits_for(n, e->number) || (to != NULL && !sim_passes(n, to))) {
        return;
    }
    if (to != NULL && to->entry.active) {
        bool refuses = f->step == FOUNDING_CLAIM &&
                       !founding_grant(&to->entry.founding, f->id, s->now_us / 1000);

        entry_answer(to, n, KVS_E_NOT_FOUND, refuses ? 0 : to->entry.founding.id);
    } else if (to != NULL && sim_is_running(to) && f->step == FOUNDING_ASK) {
        entry_admit(to, n);
    } else {
        entry_answer(NULL, n, KVS_E_IO, 0);
    }
}

static void entry_go_on(struct sim_node *n)
{
    struct sim *s = n->sim;
    struct sim_entry *entry = &n->entry;

    if (entry->founding.step == FOUNDING_FOUND) {
        if (s->cluster.n_members != 0) {
            sim_fail(s, "node %u founds a second cluster", n->at);
        }
        entry->active = false;
        sim_found(n);
    } else if (entry->founding.step == FOUNDING_WAIT) {
        sim_at(s, 1000 * (uint64_t)backoff_after(entry->attempts++, 50, 1000), entry_attempt, n,
               NULL, 0);
    } else {
        entry->question = ++s->n_questions;
        sim_at(s, sim_latency_us(s), entry_arrived, n, NULL, entry->question);
        sim_at(s, ENTRY_TIMEOUT_US, entry_timed_out, n, NULL, entry->question);
    }
}

void sim_enter(struct sim_node *n, uint64_t after_us)
{
    kvs_assert(!n->member && !n->up);
    n->life++;
    n->entry.active = false;
    sim_take_place(n, rng_percent(&n->sim->rng, 50));
    n->entry = (struct sim_entry){
        .active = true, .founding = {.id = rng_next(&n->sim->rng) | 1, .n_needed = ENTRY_NEEDED}};
    sim_trace(n->sim, "node %u starts without data at %u, as %" PRIx64, n->at, n->port,
              n->entry.founding.id);
    sim_at(n->sim, after_us, entry_attempt, n, NULL, 0);
}
