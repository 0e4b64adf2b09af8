#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/devices.h"
#include "kube/control/scheduler/pod.h"
#include "kube/control/scheduler/prepare.h"
#include "kube/control/scheduler/queue.h"
#include "kube/control/scheduler/scheduler.h"
#include "kube/control/scheduler/scheduler_int.h"

#include "base/assert.h"

/* Nobody waits for longer than this without being tried, in case that an event was misjudged. */
#define QUEUE_BLOCKED_MAX_MS (5 * 60 * 1000)
#define QUEUE_FLUSH_MS       30000

/* ---- heaps ---- */

static void heap_set(struct sched_heap *h, size_t at, struct sched_wait *w)
{
    h->at[at] = w;
    w->at = at;
}

static void heap_up(struct sched_heap *h, struct sched_wait *w)
{
    size_t at = w->at;

    while (at > 0 && h->before(w, h->at[(at - 1) / 2])) {
        heap_set(h, at, h->at[(at - 1) / 2]);
        at = (at - 1) / 2;
    }
    heap_set(h, at, w);
}

static void heap_down(struct sched_heap *h, struct sched_wait *w)
{
    size_t at = w->at;

    for (;;) {
        size_t child = 2 * at + 1;

        if (child + 1 < h->count && h->before(h->at[child + 1], h->at[child])) {
            child++;
        }
        if (child >= h->count || !h->before(h->at[child], w)) {
            break;
        }
        heap_set(h, at, h->at[child]);
        at = child;
    }
    heap_set(h, at, w);
}

static int heap_add(struct sched_heap *h, struct sched_wait *w)
{
    if (h->count == h->capacity) {
        size_t capacity = h->capacity > 0 ? h->capacity * 2 : 64;
        struct sched_wait **at = kvs_realloc(h->at, capacity * sizeof *at);

        if (at == NULL) {
            return KVS_E_NOMEM;
        }
        h->at = at;
        h->capacity = capacity;
    }
    w->at = h->count++;
    heap_up(h, w);
    return 0;
}

static void heap_remove(struct sched_heap *h, struct sched_wait *w)
{
    struct sched_wait *last = h->at[--h->count];

    kvs_assert(w->at <= h->count);
    if (last != w) {
        heap_set(h, w->at, last);
        heap_up(h, last);
        heap_down(h, last);
    }
}

/* Important ones first, then those that have waited for longest. */
static bool before_active(const struct sched_wait *a, const struct sched_wait *b)
{
    int32_t left = a->pod->class->priority;
    int32_t right = b->pod->class->priority;

    if (left != right) {
        return left > right;
    }
    return a->since_ms != b->since_ms ? a->since_ms < b->since_ms : a->order < b->order;
}

static bool before_backoff(const struct sched_wait *a, const struct sched_wait *b)
{
    return a->until_ms != b->until_ms ? a->until_ms < b->until_ms : a->order < b->order;
}

/* ---- places ---- */

void sched_queue_init(struct sched *s)
{
    s->active.before = before_active;
    s->backoff.before = before_backoff;
    list_init(&s->blocked);
}

void sched_queue_fini(struct sched *s)
{
    kvs_free(s->active.at);
    kvs_free(s->backoff.at);
}

/* Out of its place; it is in none then. */
static void wait_leave(struct sched *s, struct sched_wait *w)
{
    switch (w->place) {
    case SCHED_PLACE_NONE:
        break;
    case SCHED_PLACE_GATED:
        s->n_gated--;
        break;
    case SCHED_PLACE_ACTIVE:
        heap_remove(&s->active, w);
        break;
    case SCHED_PLACE_BACKOFF:
        heap_remove(&s->backoff, w);
        break;
    case SCHED_PLACE_BLOCKED:
        s->n_blocked--;
        heap_remove(&w->pod->class->blocked, w);
        if (w->pod->class->blocked.count == 0) {
            list_remove(&w->pod->class->in_blocked);
        }
        break;
    }
    w->place = SCHED_PLACE_NONE;
}

static int wait_activate(struct sched *s, struct sched_wait *w, uint64_t now_ms)
{
    int err;

    kvs_assert(w->place == SCHED_PLACE_NONE);
    w->queued_ms = w->was_active ? w->queued_ms : now_ms;
    w->was_active = true;
    w->since_ms = now_ms;
    w->order = s->next_order++;
    err = heap_add(&s->active, w);
    if (err == 0) {
        w->place = SCHED_PLACE_ACTIVE;
    }
    return err;
}

/* To be tried again, but not before its backoff is over. */
static int wait_again(struct sched *s, struct sched_wait *w, uint64_t now_ms)
{
    int err;

    if (w->until_ms <= now_ms) {
        return wait_activate(s, w, now_ms);
    }
    kvs_assert(w->place == SCHED_PLACE_NONE);
    w->order = s->next_order++;
    err = heap_add(&s->backoff, w);
    if (err == 0) {
        w->place = SCHED_PLACE_BACKOFF;
    }
    return err;
}

static void wait_back_off(const struct sched *s, struct sched_wait *w, uint64_t now_ms)
{
    uint64_t ms = s->backoff_ms;

    for (unsigned i = 1; i < w->attempts && ms < s->backoff_max_ms; i++) {
        ms *= 2;
    }
    ms = w->attempts == 0 ? 0 : ms; /* it only waits for its ResourceClaims */
    w->until_ms = now_ms + (ms < s->backoff_max_ms ? ms : s->backoff_max_ms);
}

static int wait_get(struct sched_pod *pod, struct sched_wait **ret_wait)
{
    if (pod->wait == NULL) {
        pod->wait = kvs_calloc(1, sizeof *pod->wait);
        if (pod->wait == NULL) {
            return KVS_E_NOMEM;
        }
        pod->wait->pod = pod;
    }
    *ret_wait = pod->wait;
    return 0;
}

int sched_queue_add(struct sched *s, struct sched_pod *pod, uint64_t now_ms)
{
    struct sched_wait *w;
    int err = wait_get(pod, &w);

    if (err != 0) {
        return err;
    }
    wait_leave(s, w);
    if (pod->class->gated) {
        w->place = SCHED_PLACE_GATED;
        s->n_gated++;
        return 0;
    }
    return wait_activate(s, w, now_ms);
}

void sched_queue_remove(struct sched *s, struct sched_pod *pod)
{
    if (pod->wait != NULL) {
        wait_leave(s, pod->wait);
        kvs_free(pod->wait);
        pod->wait = NULL;
    }
}

int sched_queue_block(struct sched *s, struct sched_pod *pod, uint64_t now_ms)
{
    struct sched_wait *w;
    int err = wait_get(pod, &w);

    if (err != 0) {
        return err;
    }
    kvs_assert(w->place == SCHED_PLACE_NONE);
    wait_back_off(s, w, now_ms);
    w->since_ms = now_ms;
    w->order = s->next_order++;
    pod->class->blocked.before = before_backoff;
    if (heap_add(&pod->class->blocked, w) != 0) {
        return KVS_E_NOMEM;
    }
    w->place = SCHED_PLACE_BLOCKED;
    s->n_blocked++;
    if (pod->class->blocked.count == 1) {
        list_push_back(&s->blocked, &pod->class->in_blocked);
    }
    if (s->flush_ms == 0) {
        s->flush_ms = now_ms + QUEUE_FLUSH_MS;
    }
    return 0;
}

int sched_queue_retry(struct sched *s, struct sched_pod *pod, uint64_t now_ms)
{
    struct sched_wait *w;
    int err = wait_get(pod, &w);

    if (err != 0) {
        return err;
    }
    wait_leave(s, w);
    w->attempts += w->attempts == 0;
    wait_back_off(s, w, now_ms);
    return wait_again(s, w, now_ms);
}

int sched_queue_wake(struct sched *s, struct sched_pod *pod, uint64_t now_ms)
{
    if (pod->wait == NULL || pod->wait->place != SCHED_PLACE_BLOCKED) {
        return 0;
    }
    wait_leave(s, pod->wait);
    return wait_again(s, pod->wait, now_ms);
}

int sched_queue_wake_class(struct sched *s, struct sched_class *class, uint64_t now_ms)
{
    return class->blocked.count == 0 ? 0 : sched_queue_wake(s, class->blocked.at[0]->pod, now_ms);
}

/* ---- time ---- */

static int flush_class(struct sched *s, struct sched_class *class, uint64_t now_ms)
{
    int err = 0;

    /* Who may be tried first has, but for some seconds, been blocked for longest. */
    while (err == 0 && class->blocked.count > 0 &&
           now_ms - class->blocked.at[0]->since_ms >= QUEUE_BLOCKED_MAX_MS) {
        err = sched_queue_wake(s, class->blocked.at[0]->pod, now_ms);
    }
    return err;
}

/* Tries what has been blocked for very long. */
static int queue_flush(struct sched *s, uint64_t now_ms)
{
    if (s->flush_ms == 0 || now_ms < s->flush_ms) {
        return 0;
    }
    LIST_FOREACH_SAFE(it, after, &s->blocked)
    {
        int err = flush_class(s, list_entry(it, struct sched_class, in_blocked), now_ms);

        if (err != 0) {
            return err;
        }
    }
    s->flush_ms = list_empty(&s->blocked) ? 0 : now_ms + QUEUE_FLUSH_MS;
    return 0;
}

int sched_queue_tick(struct sched *s, uint64_t now_ms)
{
    int err = queue_flush(s, now_ms);

    while (err == 0 && s->backoff.count > 0 && s->backoff.at[0]->until_ms <= now_ms) {
        struct sched_wait *w = s->backoff.at[0];

        wait_leave(s, w);
        err = wait_activate(s, w, now_ms);
    }
    return err;
}

struct sched_pod *sched_queue_pop(struct sched *s)
{
    struct sched_wait *w = s->active.count > 0 ? s->active.at[0] : NULL;

    if (w == NULL) {
        return NULL;
    }
    wait_leave(s, w);
    w->attempts++;
    return w->pod;
}

uint64_t sched_due_ms(const struct sched *s)
{
    uint64_t due = s->flush_ms != 0 ? s->flush_ms : UINT64_MAX;

    if (s->active.count > 0 || s->question.state == SCHED_ANSWERED) {
        return 0;
    }
    if (sched_devices_due_ms(s) < due) {
        due = sched_devices_due_ms(s);
    }
    if (sched_prepared_due_ms(s) < due) {
        due = sched_prepared_due_ms(s);
    }
    if (s->backoff.count > 0 && s->backoff.at[0]->until_ms < due) {
        due = s->backoff.at[0]->until_ms;
    }
    return due;
}

void sched_count_waiting(const struct sched *s, struct sched_waiting *ret_waiting)
{
    *ret_waiting =
        (struct sched_waiting){s->active.count, s->backoff.count, s->n_blocked, s->n_gated};
}
