/* One priority level: gives its seats to requests. */
#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/access/flow/flow_int.h"

/* --- lifecycle -------------------------------------------------------------------------------- */

int level_new(struct kvs_view name, uint64_t now_ns, struct flow_level **ret_level)
{
    struct flow_level *l = kvs_calloc(1, sizeof *l);

    if (l == NULL) {
        return KVS_E_NOMEM;
    }
    l->name = kvs_strndup(name.data, name.len);
    if (l->name == NULL) {
        kvs_free(l);
        return KVS_E_NOMEM;
    }
    l->at_ns = now_ns;
    list_init(&l->node);
    list_init(&l->waiting);
    list_init(&l->pool);
    list_init(&l->running);
    map_init(&l->queues);
    *ret_level = l;
    return 0;
}

void level_free(struct flow_level *l)
{
    struct list *node;

    kvs_assert(l->n_waiting == 0 && l->n_running == 0);
    while ((node = list_pop_front(&l->pool)) != NULL) {
        kvs_free(list_entry(node, struct flow_queue, node));
    }
    map_fini(&l->queues);
    kvs_free(l->name);
    kvs_free(l);
}

bool level_is_idle(const struct flow_level *l)
{
    return l->n_waiting == 0 && l->n_running == 0 && l->seats_ending == 0 && l->n_holds == 0;
}

/* --- time ------------------------------------------------------------------------------------- */

/* Records the level's utilization since the last update. */
static void level_observe(struct flow_level *l, uint64_t took_ns)
{
    unsigned demand = l->seats_taken + l->seats_waiting;
    double limit = l->current > 0 ? l->current : l->spare_limit;
    double room = l->spec.n_queues == 0 ? 1 : (double)l->spec.n_queues * l->spec.queue_length;
    double seconds = (double)took_ns / 1e9;

    l->demand.seconds += seconds;
    l->demand.sum += demand * seconds;
    l->demand.squares += (double)demand * demand * seconds;
    flow_observe(&l->figures.seat_use, &flow_bounds_seat_use, l->seats_taken / limit, took_ns);
    flow_observe(&l->figures.request_use[0], &flow_bounds_request_use, l->n_waiting / room,
                 took_ns);
    flow_observe(&l->figures.request_use[1], &flow_bounds_request_use, l->n_running / limit,
                 took_ns);
    flow_observe(&l->figures.demand, &flow_bounds_demand, demand / limit, took_ns);
}

void level_sync(struct flow_level *l, uint64_t now_ns)
{
    if (now_ns > l->at_ns) {
        level_observe(l, now_ns - l->at_ns);
        l->at_ns = now_ns;
    }
}

static void level_note_demand(struct flow_level *l)
{
    unsigned demand = l->seats_taken + l->seats_waiting;

    l->demand.high = demand > l->demand.high ? demand : l->demand.high;
}

/* --- requests --------------------------------------------------------------------------------- */

/* A request that needs more seats than the level has runs when no other request is running. */
static bool level_has_room(const struct flow_level *l, unsigned seats)
{
    return seats > l->current ? l->n_running == 0 : l->seats_taken + seats <= l->current;
}

static void level_note_wait(struct flow_level *l, struct kube_flow_request *r, bool runs)
{
    flow_sample(&r->series->waited[runs], &flow_bounds_seconds,
                (double)(l->at_ns - r->arrived_ns) / 1e9);
}

static void level_refuse(struct flow_level *l, struct kube_flow_request *r, enum flow_refusal why)
{
    l->figures.refused += why == FLOW_NO_SEAT || why == FLOW_QUEUE_FULL;
    l->figures.timed_out += why == FLOW_LATE;
    l->figures.canceled += why == FLOW_CLIENT_GONE;
    r->series->refused[why]++;
    level_note_wait(l, r, false);
    r->state = FLOW_OUT;
}

static void level_run(struct flow_level *l, struct kube_flow_request *r)
{
    unsigned seats = work_most(&r->work);

    r->state = FLOW_RUNNING;
    r->started_ns = l->at_ns;
    r->series->dispatched++;
    r->series->running++;
    r->series->running_seats += seats;
    l->figures.dispatched++;
    l->n_running++;
    l->seats_taken += seats;
    if (!l->spec.is_exempt) {
        level_note_wait(l, r, true);
    }
}

static void level_stop_waiting(struct flow_level *l, struct kube_flow_request *r)
{
    unsigned seats = work_most(&r->work);

    l->n_waiting--;
    l->seats_waiting -= seats;
    r->series->waiting--;
    r->series->waiting_seats -= seats;
}

enum kube_flow_verdict level_enter(struct flow_level *l, struct kube_flow_request *r)
{
    struct flow_queue *q = l->spec.n_queues == 0 ? NULL : queue_pick(l, r->hash);
    unsigned seats = work_most(&r->work);

    r->arrived_ns = l->at_ns;
    r->arrived_r = l->r;
    r->queue = NULL;
    r->is_ready = false;
    list_init(&r->node);
    if (q == NULL) { /* also if out of memory */
        if (!l->spec.is_exempt && !level_has_room(l, seats)) {
            level_refuse(l, r, FLOW_NO_SEAT);
            return KUBE_FLOW_REFUSED;
        }
        level_run(l, r);
        level_note_demand(l);
        return KUBE_FLOW_RUNS;
    }
    if (l->seats_taken >= l->current && q->n_waiting >= l->spec.queue_length) {
        level_refuse(l, r, FLOW_QUEUE_FULL);
        return KUBE_FLOW_REFUSED;
    }
    queue_add(l, q, r);
    r->state = FLOW_WAITING;
    l->n_waiting++;
    l->seats_waiting += seats;
    r->series->waiting++;
    r->series->waiting_seats += seats;
    flow_sample(&r->series->queue_length, &flow_bounds_length, q->n_waiting);
    level_note_demand(l);
    return KUBE_FLOW_WAITS;
}

void level_dispatch(struct flow_level *l, struct list *to)
{
    while (l->n_waiting > 0 && l->seats_taken < l->current) {
        struct flow_queue *q = queue_next(l);
        struct kube_flow_request *r = queue_oldest(q);

        if (!level_has_room(l, work_most(&r->work))) {
            r->series->not_accommodated++;
            return; /* no request may overtake it, or it would starve */
        }
        level_stop_waiting(l, r);
        queue_run(l, q, r);
        level_run(l, r);
        r->is_ready = true;
        list_push_back(to, &r->node);
    }
}

void level_leave(struct flow_level *l, struct kube_flow_request *r)
{
    unsigned seats = work_most(&r->work);

    kvs_assert(r->state == FLOW_RUNNING && l->n_running > 0);
    r->state = FLOW_OUT;
    list_remove(&r->node);
    l->n_running--;
    r->series->running--;
    r->series->running_seats -= seats;
    flow_sample(&r->series->ran[r->is_watch], &flow_bounds_seconds,
                (double)(l->at_ns - r->started_ns) / 1e9);
    if (r->queue != NULL) {
        queue_done(l, r->queue, r);
    }
}

void level_free_seats(struct flow_level *l, unsigned n)
{
    kvs_assert(l->seats_taken >= n);
    l->seats_taken -= n;
}

void level_give_up(struct flow_level *l, struct kube_flow_request *r, enum kube_flow_reason reason)
{
    kvs_assert(r->state == FLOW_WAITING);
    level_stop_waiting(l, r);
    queue_remove(l, r->queue, r);
    queue_rest(l, r->queue);
    level_refuse(l, r, reason == KUBE_FLOW_TIMED_OUT ? FLOW_LATE : FLOW_CLIENT_GONE);
}
