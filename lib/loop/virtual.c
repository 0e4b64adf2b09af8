#include "loop/virtual.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "loop/loop_int.h"

struct virtual_work {
    struct loop_task task;
    struct loop_work *work;
};

int loop_virtual_new(const struct clock *clock, struct loop **ret_loop)
{
    struct loop *l = kvs_calloc(1, sizeof *l);

    if (l == NULL) {
        return KVS_E_NOMEM;
    }
    l->virtual_clock = clock;
    loop_init_queues(l);
    *ret_loop = l;
    return 0;
}

void loop_virtual_free(struct loop *l)
{
    loop_mboxes_fini(l);
    kvs_free(l);
}

bool loop_virtual_turn(struct loop *l)
{
    kvs_assert(l->virtual_clock != NULL && !l->running);
    l->running = true;
    timer_wheel_advance(&l->wheel, loop_now_ms(l));
    if (l->has_messages) {
        l->has_messages = false;
        loop_deliver_messages(l);
    }
    loop_end_turn(l);
    l->running = false;
    return !l->stop;
}

uint64_t loop_virtual_due_ms(const struct loop *l)
{
    uint64_t due_ms;

    if (l->stop || l->has_messages || loop_has_more(l)) {
        return loop_now_ms(l);
    }
    return timer_wheel_next(&l->wheel, &due_ms) ? due_ms : UINT64_MAX;
}

static void virtual_work_run(struct loop_task *t)
{
    struct virtual_work *v = container_of(t, struct virtual_work, task);
    struct loop_work *w = v->work;

    kvs_free(v);
    w->run(w);
    w->done(w);
}

int loop_virtual_submit(struct loop *l, struct loop_work *w)
{
    struct virtual_work *v = kvs_malloc(sizeof *v);

    if (v == NULL) {
        return KVS_E_NOMEM;
    }
    v->work = w;
    loop_task_init(&v->task, virtual_work_run);
    loop_task_post(l, &v->task);
    return 0;
}
