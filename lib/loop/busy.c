/* A loop keeps spare blocks (base/spares.h) while it is busy. It frees them every second, so an
 * idle loop has none, and sizes that are no longer needed do not pile up. */
#include "base/spares.h"
#include "loop/loop_int.h"

enum { PERIOD_MS = 1000, FREED_MIN = 4000 };

static void busy_period_over(uv_timer_t *timer)
{
    spares_keep(false);
    loop_busy_look(container_of(timer, struct loop, busy.timer));
}

void loop_busy_look(struct loop *l)
{
    struct loop_busy *b = &l->busy;
    uint64_t now_ms = uv_now(&l->uv);

    if (spares_n_freed() - b->n_freed < FREED_MIN || uv_timer_get_due_in(&b->timer) > 0) {
        return;
    }
    if (now_ms - b->since_ms < 2 * PERIOD_MS) {
        spares_keep(false);
        spares_keep(true);
        (void)uv_timer_start(&b->timer, busy_period_over, PERIOD_MS, 0);
    }
    b->n_freed = spares_n_freed();
    b->since_ms = now_ms;
}

void loop_busy_end(struct loop *l)
{
    l->busy.is_wanted = false;
    (void)uv_timer_stop(&l->busy.timer);
    spares_keep(false);
}
