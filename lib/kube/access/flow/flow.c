#include "kube/access/flow/flow.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/checksum.h"
#include "base/view.h"
#include "kube/access/flow/flow_int.h"

/* --- lifecycle -------------------------------------------------------------------------------- */

int kube_flow_new(unsigned seats, uint64_t now_ns, struct kube_flow **ret_flow)
{
    struct kube_flow *f = kvs_calloc(1, sizeof *f);
    int err;

    if (f == NULL) {
        return KVS_E_NOMEM;
    }
    f->seats = seats;
    list_init(&f->levels);
    list_init(&f->series);
    list_init(&f->ready);
    arena_init(&f->arena, 0);
    err = kube_flow_configure(f, NULL, 0, NULL, 0, now_ns);
    if (err != 0) {
        kube_flow_free(f);
        return err;
    }
    *ret_flow = f;
    return 0;
}

void kube_flow_free(struct kube_flow *f)
{
    struct list *node;

    if (f == NULL) {
        return;
    }
    while ((node = list_pop_front(&f->levels)) != NULL) {
        level_free(list_entry(node, struct flow_level, node));
    }
    while ((node = list_pop_front(&f->series)) != NULL) {
        struct flow_series *s = list_entry(node, struct flow_series, node);

        for (size_t i = 0; i < 2; i++) {
            kvs_free(s->waited[i].native);
            kvs_free(s->ran[i].native);
        }
        kvs_free(s->queue_length.native);
        kvs_free(s->watchers.native);
        kvs_free(s->seats.native);
        kvs_free(s->level);
        kvs_free(s->schema);
        kvs_free(s);
    }
    arena_fini(&f->arena);
    kvs_free(f->shares);
    kvs_free(f->holds);
    kvs_free(f);
}

/* --- classification --------------------------------------------------------------------------- */

/* A user without groups may match no schema, and then gets the catch-all one. */
static const struct flow_schema *
flow_find(const struct kube_flow *f, const struct kube_user *user, const struct kube_access *access)
{
    const struct flow_schema *last = &f->schemas[0];

    for (size_t i = 0; i < f->n_schemas; i++) {
        if (schema_matches(&f->schemas[i], user, access)) {
            return &f->schemas[i];
        }
        last = view_equal_str(f->schemas[i].name, FLOW_CATCH_ALL) ? &f->schemas[i] : last;
    }
    return last;
}

void kube_flow_classify(const struct kube_flow *f,
                        const struct kube_user *user,
                        const struct kube_access *access,
                        struct kube_flow_request *r,
                        const char **ret_schema_uid,
                        const char **ret_level_uid)
{
    const struct flow_schema *s = flow_find(f, user, access);

    r->user = user;
    r->access = access;
    r->level = s->level;
    r->series = s->series;
    r->distinguisher = view_make("", 0);
    r->hash = s->hash;
    if (s->level->spec.n_queues > 1 && s->distinguisher != FLOW_BY_NOTHING) {
        r->distinguisher = s->distinguisher == FLOW_BY_USER ? user->name : access->namespace;
        r->hash = checksum64(r->distinguisher.data, r->distinguisher.len, s->hash);
    }
    *ret_schema_uid = s->uid;
    *ret_level_uid = s->level->uid;
}

unsigned kube_flow_seats_max(const struct kube_flow_request *r)
{
    return r->level->request_most;
}

unsigned kube_flow_retry_after(struct kube_flow_request *r, uint64_t wall_s)
{
    return flow_retry_refused(&r->level->retry, wall_s);
}

/* --- seats held after a request --------------------------------------------------------------- */

static void holds_swap(struct flow_hold *a, struct flow_hold *b)
{
    struct flow_hold was = *a;

    *a = *b;
    *b = was;
}

/* False: out of memory. */
static bool holds_push(struct kube_flow *f, const struct flow_hold *hold)
{
    size_t i = f->n_holds;

    if (i == f->holds_capacity) {
        size_t capacity = i == 0 ? 64 : i * 2;
        struct flow_hold *holds = kvs_realloc(f->holds, capacity * sizeof *holds);

        if (holds == NULL) {
            return false;
        }
        f->holds = holds;
        f->holds_capacity = capacity;
    }
    f->holds[i] = *hold;
    f->n_holds++;
    for (; i > 0 && f->holds[i].until_ns < f->holds[(i - 1) / 2].until_ns; i = (i - 1) / 2) {
        holds_swap(&f->holds[i], &f->holds[(i - 1) / 2]);
    }
    hold->level->n_holds++;
    return true;
}

static struct flow_hold holds_pop(struct kube_flow *f)
{
    struct flow_hold first = f->holds[0];
    size_t i = 0;

    f->holds[0] = f->holds[--f->n_holds];
    for (;;) {
        size_t next = 2 * i + 1;

        next += next + 1 < f->n_holds && f->holds[next + 1].until_ns < f->holds[next].until_ns;
        if (next >= f->n_holds || f->holds[i].until_ns <= f->holds[next].until_ns) {
            break;
        }
        holds_swap(&f->holds[i], &f->holds[next]);
        i = next;
    }
    first.level->n_holds--;
    return first;
}

/* --- requests --------------------------------------------------------------------------------- */

void flow_count(struct kube_flow *f, bool runs, bool writes, int by, uint64_t now_ns)
{
    struct flow_figures *g = &f->figures;
    unsigned *n = &g->now[runs][writes];
    uint64_t *since_ns = &g->since_ns[runs][writes];

    if (*since_ns != 0 && now_ns > *since_ns) {
        flow_observe(&g->kind_use[runs][writes], &flow_bounds_kind_use,
                     g->most[runs] > 0 ? *n / g->most[runs] : 0, now_ns - *since_ns);
    }
    *since_ns = now_ns;
    *n = (unsigned)((int)*n + by);
}

static void flow_started(struct kube_flow *f, struct kube_flow_request *r, uint64_t now_ns)
{
    r->is_ready = false;
    list_push_back(r->queue == NULL ? &r->level->running : &r->queue->running, &r->node);
    flow_count(f, true, r->writes, 1, now_ns);
}

enum kube_flow_verdict
kube_flow_enter(struct kube_flow *f, struct kube_flow_request *r, uint64_t now_ns)
{
    struct flow_level *l = r->level;
    enum kube_flow_verdict verdict;

    level_sync(l, now_ns);
    flow_sample(&r->series->seats, &flow_bounds_seats, work_most(&r->work));
    if (r->writes) {
        flow_sample(&r->series->watchers, &flow_bounds_watchers, (double)r->n_watchers);
    }
    verdict = level_enter(l, r);
    if (verdict == KUBE_FLOW_WAITS) {
        level_dispatch(l, &f->ready);
        if (r->state == FLOW_RUNNING) {
            list_remove(&r->node);
            verdict = KUBE_FLOW_RUNS;
        } else {
            flow_count(f, false, r->writes, 1, now_ns);
        }
    }
    if (verdict == KUBE_FLOW_RUNS) {
        flow_started(f, r, now_ns);
    }
    return verdict;
}

struct kube_flow_request *kube_flow_next(struct kube_flow *f)
{
    struct list *node = list_pop_front(&f->ready);
    struct kube_flow_request *r;

    if (node == NULL) {
        return NULL;
    }
    r = list_entry(node, struct kube_flow_request, node);
    flow_count(f, false, r->writes, -1, r->started_ns);
    flow_started(f, r, r->started_ns);
    return r;
}

void kube_flow_leave(struct kube_flow *f, struct kube_flow_request *r, uint64_t now_ns)
{
    struct flow_level *l = r->level;
    unsigned seats = work_most(&r->work);

    level_sync(l, now_ns);
    level_leave(l, r);
    flow_count(f, !r->is_ready, r->writes, -1, now_ns);
    if (l->spec.is_exempt) {
        level_free_seats(l, seats);
    } else if (r->work.final_ns == 0 ||
               !holds_push(f, &(struct flow_hold){now_ns + r->work.final_ns, l, seats})) {
        l->seats_ending += seats;
        f->is_ending = true;
    }
}

void kube_flow_give_up(struct kube_flow *f,
                       struct kube_flow_request *r,
                       enum kube_flow_reason reason,
                       uint64_t now_ns)
{
    level_sync(r->level, now_ns);
    level_give_up(r->level, r, reason);
    flow_count(f, false, r->writes, -1, now_ns);
    level_dispatch(r->level, &f->ready); /* it may have blocked others */
}

/* --- time ------------------------------------------------------------------------------------- */

static void flow_free_seats(struct kube_flow *f, struct flow_level *l, unsigned n, uint64_t now_ns)
{
    level_sync(l, now_ns);
    level_free_seats(l, n);
    level_dispatch(l, &f->ready);
}

uint64_t kube_flow_release(struct kube_flow *f, uint64_t now_ns)
{
    if (f->is_ending) {
        f->is_ending = false;
        LIST_FOREACH(it, &f->levels)
        {
            struct flow_level *l = list_entry(it, struct flow_level, node);
            unsigned n = l->seats_ending;

            if (n > 0) {
                l->seats_ending = 0;
                flow_free_seats(f, l, n, now_ns);
            }
        }
    }
    while (f->n_holds > 0 && f->holds[0].until_ns <= now_ns) {
        struct flow_hold hold = holds_pop(f);

        flow_free_seats(f, hold.level, hold.seats, now_ns);
    }
    return f->n_holds == 0 ? UINT64_MAX : f->holds[0].until_ns;
}

void kube_flow_adjust(struct kube_flow *f, uint64_t now_ns)
{
    LIST_FOREACH(it, &f->levels)
    {
        level_sync(list_entry(it, struct flow_level, node), now_ns);
    }
    if (configure_reap(f)) {
        share_settle(f);
    } else {
        share_adjust(f);
    }
    LIST_FOREACH(it, &f->levels)
    {
        level_dispatch(list_entry(it, struct flow_level, node), &f->ready);
    }
}
