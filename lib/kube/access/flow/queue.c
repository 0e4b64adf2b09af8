/* The queues of a level, and the order in which they are served. */
#include "base/alloc.h"
#include "base/assert.h"
#include "base/poison.h"
#include "kube/access/flow/flow_int.h"

/* The assumed duration of a request that has not ended yet. */
#define SERVICE_S 0.003

enum { POOL_MAX = 64 };

static double work_of(const struct kube_flow_work *w)
{
    return w->seats * SERVICE_S + w->final_seats * (double)w->final_ns / 1e9;
}

struct kube_flow_request *queue_oldest(const struct flow_queue *q)
{
    return list_empty(&q->requests) ? NULL
                                    : list_entry(q->requests.next, struct kube_flow_request, node);
}

/* --- queue selection -------------------------------------------------------------------------- */

static struct flow_queue *queue_new(struct flow_level *l, uint32_t number)
{
    struct list *node = list_pop_front(&l->pool);
    struct flow_queue *q =
        node == NULL ? kvs_malloc(sizeof *q) : list_entry(node, struct flow_queue, node);

    if (q == NULL || map_put(&l->queues, number, q) != 0) {
        kvs_free(q);
        return NULL;
    }
    unpoison(q, sizeof *q);
    *q = (struct flow_queue){.number = number};
    list_init(&q->node);
    list_init(&q->requests);
    list_init(&q->running);
    return q;
}

/* Cards are drawn without replacement, so a draw is an index into the remaining cards. It moves up
 * by one for each earlier card at or below it. */
static uint32_t hand_card(const uint32_t *draws, uint32_t i)
{
    uint32_t card = draws[i];

    while (i > 0) {
        i--;
        card += card >= draws[i];
    }
    return card;
}

struct flow_queue *queue_pick(struct flow_level *l, uint64_t hash)
{
    uint32_t draws[FLOW_HAND_MAX];
    uint32_t n = l->spec.hand;
    struct flow_queue *best = NULL;
    uint32_t number = 0;
    double least = 0;

    for (uint32_t i = 0; i < n; i++) {
        uint32_t left = l->spec.n_queues - i;

        draws[i] = (uint32_t)(hash % left);
        hash /= left;
    }
    l->n_dealt++;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t card = hand_card(draws, (uint32_t)((l->n_dealt + i) % n));
        struct flow_queue *q = map_get(&l->queues, card);
        double work = q == NULL ? 0 : q->work_waiting;

        if (i == 0 || work < least) {
            best = q;
            number = card;
            least = work;
        }
        if (q == NULL || q->n_waiting == 0) {
            break; /* no other queue has less work */
        }
    }
    return best == NULL ? queue_new(l, number) : best;
}

/* --- waiting ---------------------------------------------------------------------------------- */

/* Keeps a queue that does not use its full share from saving up credit for idle time. */
static void queue_bound(struct flow_queue *q)
{
    const struct kube_flow_request *oldest = queue_oldest(q);

    if (oldest != NULL && q->next_r < oldest->arrived_r) {
        q->next_r = oldest->arrived_r;
    }
}

void queue_add(struct flow_level *l, struct flow_queue *q, struct kube_flow_request *r)
{
    if (q->n_waiting + q->n_running == 0) {
        q->next_r = l->r;
    }
    if (q->n_waiting == 0) {
        list_push_back(&l->waiting, &q->node);
    }
    r->queue = q;
    q->n_waiting++;
    q->seats_waiting += r->work.seats;
    q->most_waiting += work_most(&r->work);
    q->work_waiting += work_of(&r->work);
    list_push_back(&q->requests, &r->node);
    queue_bound(q);
}

void queue_remove(struct flow_level *l, struct flow_queue *q, struct kube_flow_request *r)
{
    (void)l;
    list_remove(&r->node);
    q->n_waiting--;
    q->seats_waiting -= r->work.seats;
    q->most_waiting -= work_most(&r->work);
    q->work_waiting = q->n_waiting == 0 ? 0 : q->work_waiting - work_of(&r->work);
    if (q->n_waiting == 0) {
        list_remove(&q->node);
    }
    queue_bound(q);
}

static void figures_note(double bounds[2], double value, bool is_first)
{
    bounds[0] = is_first || value < bounds[0] ? value : bounds[0];
    bounds[1] = is_first || value > bounds[1] ? value : bounds[1];
}

/* The queue that would finish first. Ties go to the one that has waited longest. */
struct flow_queue *queue_next(struct flow_level *l)
{
    struct flow_queue *next = NULL;
    double soonest = 0;

    LIST_FOREACH(it, &l->waiting)
    {
        struct flow_queue *q = list_entry(it, struct flow_queue, node);
        double done = q->next_r + work_of(&queue_oldest(q)->work);

        figures_note(l->figures.next_s, q->next_r, next == NULL);
        figures_note(l->figures.next_discounted_s, q->next_r - q->seats_running * SERVICE_S,
                     next == NULL);
        if (next == NULL || done < soonest) {
            next = q;
            soonest = done;
        }
    }
    return next;
}

/* --- running ---------------------------------------------------------------------------------- */

void queue_run(struct flow_level *l, struct flow_queue *q, struct kube_flow_request *r)
{
    struct kube_flow_work *w = &r->work;

    queue_remove(l, q, r);
    if (q->n_waiting > 0) { /* the other queues go first now */
        list_remove(&q->node);
        list_push_back(&l->waiting, &q->node);
    }
    if (w->final_seats > l->current && l->current > 0) { /* fewer seats, for longer */
        w->final_ns = w->final_ns * w->final_seats / l->current;
        w->final_seats = l->current;
    }
    l->figures.dispatch_r = l->r;
    l->figures.latest_s = q->next_r;
    l->r = q->next_r > l->r ? q->next_r : l->r;
    q->n_running++;
    q->seats_running += work_most(w);
    q->next_r += work_of(w);
}

void queue_done(struct flow_level *l, struct flow_queue *q, struct kube_flow_request *r)
{
    double took_s = (double)(l->at_ns - r->started_ns) / 1e9;

    kvs_assert(q->n_running > 0);
    q->n_running--;
    q->seats_running -= work_most(&r->work);
    q->next_r += r->work.seats * (took_s - SERVICE_S); /* corrects the estimate */
    queue_bound(q);
    queue_rest(l, q);
}

void queue_rest(struct flow_level *l, struct flow_queue *q)
{
    if (q->n_waiting + q->n_running > 0) {
        return;
    }
    (void)map_remove(&l->queues, q->number);
    if (l->queues.count < POOL_MAX) {
        list_push_front(&l->pool, &q->node);
        POISON_FROM(q, number);
    } else {
        kvs_free(q);
    }
}
