/* "Scheduled" events of a burst. An event costs the API server about as much as a binding, and the
 * recorder drops what it cannot send at once. So events wait here until the bindings are done and
 * the recorder has room. */
#include "base/alloc.h"
#include "base/attr.h"
#include "kube/control/scheduler/driver/driver_int.h"

enum {
    BURST_CALLS = 128,   /* with this many calls in flight, events wait ... */
    YIELD_MS = 5000,     /* ... but no longer than this */
    EVENTS_MAX = 192,    /* in flight; leaves the recorder room for other reasons */
    BACKLOG_MAX = 32768, /* beyond it, the oldest go to the recorder regardless */
    RETRY_MS = 10,
};

static bool has_to_wait(const struct sched_driver *d, const struct driver_call *c)
{
    if (d->closing || d->n_backlog > BACKLOG_MAX) {
        return false;
    }
    return control_events_pending(driver_recorder(c)) >= EVENTS_MAX ||
           (d->n_calls >= BURST_CALLS && clock_ms(d->options.clock) < c->bound_ms + YIELD_MS);
}

void driver_backlog_send(struct loop_timer *timer)
{
    struct sched_driver *d = container_of(timer, struct sched_driver, backlog_timer);

    LIST_FOREACH_SAFE(it, after, &d->backlog)
    {
        struct driver_call *c = list_entry(it, struct driver_call, in_backlog);

        if (has_to_wait(d, c)) {
            loop_timer_start(timer, RETRY_MS);
            return;
        }
        list_remove(it);
        d->n_backlog--;
        driver_post_scheduled(c);
        kvs_free(c);
    }
    loop_timer_stop(timer);
}

void driver_backlog_add(struct driver_call *c)
{
    struct sched_driver *d = c->driver;

    c->bound_ms = clock_ms(d->options.clock);
    c->bound_wall_ns = d->options.clock->wall_ns(d->options.clock->ctx);
    list_push_back(&d->backlog, &c->in_backlog);
    d->n_backlog++;
    driver_backlog_send(&d->backlog_timer);
}
