/* What the parts call as long as the node lives: the loop's ticks and turns, the threads' wakes,
 * and the node's words to its process. */
#include <stdio.h>
#include <sys/random.h>

#include "base/alloc.h"
#include "base/error.h"
#include "node/kvs_node.h"

static void live_on_wake(void *ctx, struct list *message)
{
    struct kvs_node *k = ctx;

    if (message == &k->wake_log) {
        if (k->log_device != NULL) {
            log_deliver(k->log_device);
        }
    } else if (message == &k->wake_local) {
        kvs_node_run_tasks(k);
    } else if (k->backend != NULL) {
        backend_thread_poll(k->backend);
    }
}

/* Called once per change from empty to full, and each delivery empties: one message suffices. */
void kvs_node_wake_log(void *ctx)
{
    struct kvs_node *k = ctx;

    loop_mbox_post(k->wakes, &k->wake_log);
}

static void live_wake_backend(void *ctx)
{
    struct kvs_node *k = ctx;

    loop_mbox_post(k->wakes, &k->wake_backend);
}

static void live_on_store_due(struct loop_timer *timer)
{
    struct kvs_node *k = container_of(timer, struct kvs_node, store_due);

    if (k->node != NULL) {
        node_store_tick(k->node);
    }
}

/* The store's pauses are shorter than a tick. */
static void live_store_schedule(struct kvs_node *k)
{
    uint64_t due_ms = mvcc_deadline_ms(node_mvcc(k->node));
    uint64_t now_ms = clock_ms(loop_clock(k->loop));

    if (due_ms != UINT64_MAX && !k->stopping) {
        loop_timer_start(&k->store_due, due_ms > now_ms ? due_ms - now_ms : 1);
    }
}

void kvs_node_store_progress(void *ctx)
{
    struct kvs_node *k = ctx;

    if (k->node != NULL) {
        live_store_schedule(k);
        node_store_progress(k->node); /* last: the node may be gone */
    }
}

static void live_wake(void *ctx)
{
    struct kvs_node *k = ctx;

    if (k->flush.loop != NULL) {
        loop_hook_mark(&k->flush);
    }
}

static const char *live_remedy(const struct kvs_node *k, int code)
{
    if (code == KVS_E_MEMBER_NOT_FOUND && k->options.join_urls != NULL) {
        return "; empty the data directory to join as a new member";
    }
    return code == KVS_E_FULL ? "; free some disk space and restart: no acknowledged write is lost"
                              : "";
}

/* Comes from deep inside the node: the way down begins with the next tick. */
static void live_stopped(void *ctx, int code, const char *text)
{
    struct kvs_node *k = ctx;
    bool diverged = code == KVS_E_CORRUPT;

    k->failed = code;
    if (diverged) {
        kvs_node_save_diverged(k);
    }
    /* Raft reports a loss of entries with the same code. That is no case for a repair. */
    if ((diverged || (code == KVS_E_DAMAGED && mvcc_failure(node_mvcc(k->node)) == code)) &&
        !k->stopping) {
        (void)error_set(&k->damage, KVS_E_DAMAGED, "%s",
                        diverged ? text : mvcc_damage(node_mvcc(k->node)));
    } else if (!kvs_node_may_rejoin(k, code)) {
        atomic_store(&k->ends, true);
    }
    (void)snprintf(k->exit_text, sizeof k->exit_text, "%s: %s%s", text, kvs_strerror(code),
                   live_remedy(k, code));
}

struct live_work {
    struct loop_work loop;
    struct node_work *node;
};

static void live_work_run(struct loop_work *w)
{
    struct live_work *o = container_of(w, struct live_work, loop);

    o->node->run(o->node);
}

static void live_work_done(struct loop_work *w)
{
    struct live_work *o = container_of(w, struct live_work, loop);
    struct node_work *work = o->node;

    kvs_free(o);
    work->done(work);
}

static int live_submit_work(void *ctx, struct node_work *work)
{
    struct kvs_node *k = ctx;
    struct live_work *o = kvs_malloc(sizeof *o);
    int err;

    if (o == NULL) {
        return KVS_E_NOMEM;
    }
    *o = (struct live_work){{live_work_run, live_work_done}, work};
    err = loop_work_submit(k->loop, &o->loop);
    if (err != 0) {
        kvs_free(o);
    }
    return err;
}

static void live_check_ready(struct kvs_node *k)
{
    if (atomic_load(&k->state) == KVS_NODE_STARTING && node_is_ready(k->node) &&
        node_is_current(k->node) && node_has_settled(k->node)) {
        /* Programs that start etcd wait for these lines. */
        log_info(k->log, "enabled capabilities for version", LOG_STR("version", kvs_version()));
        log_info(k->log, "ready to serve client requests");
        atomic_store(&k->state, KVS_NODE_READY);
        mbox_post(k->news, &k->news_ready);
    }
}

/* Whoever waits for a node that repairs itself waits until it serves again. */
static void live_set_starting(struct kvs_node *k)
{
    struct list unread;

    if (k->damage.code != 0 && atomic_load(&k->state) == KVS_NODE_READY) {
        list_init(&unread);
        (void)mbox_take(k->news, &unread); /* `news_ready` will be posted again */
        atomic_store(&k->state, KVS_NODE_STARTING);
    }
}

static void live_on_flush(struct loop_hook *hook)
{
    struct kvs_node *k = container_of(hook, struct kvs_node, flush);

    if (k->node != NULL) {
        node_flush(k->node);
        if (k->rpc != NULL) {
            service_turn(&k->service);
        }
        live_check_ready(k);
        kvs_node_tell_changes(k);
    }
}

static void live_on_tick(struct loop_timer *timer)
{
    struct kvs_node *k = container_of(timer, struct kvs_node, tick);
    struct kvs_error error;

    if (k->failed != 0) {
        live_set_starting(k);
        kvs_node_begin_stop(k, k->failed);
    } else if (atomic_load(&k->stop_requested)) {
        kvs_node_begin_stop(k, 0);
    }
    if (k->node == NULL) {
        return;
    }
    kvs_node_stop_tick(k);
    if (k->node != NULL && !k->stopping && kvs_node_locate_tick(k, &error) != 0) {
        log_error(k->log, "stopping", LOG_STR("reason", error.msg));
        (void)snprintf(k->exit_text, sizeof k->exit_text, "%s", error.msg);
        kvs_node_begin_stop(k, error.code);
    }
    if (k->node == NULL) {
        return;
    }
    node_tick(k->node);
    kvs_node_members_tick(k);
    if (k->rpc != NULL && !k->stopping) {
        service_tick(&k->service);
    }
}

static void live_on_compare_due(struct loop_timer *timer)
{
    kvs_node_compare(container_of(timer, struct kvs_node, compare_due));
}

int kvs_node_new_loop(struct kvs_node *k)
{
    int err = loop_new(&k->loop);

    if (err != 0) {
        return err;
    }
    loop_close_in_forks(k->loop);
    list_init(&k->wake_log);
    list_init(&k->wake_backend);
    list_init(&k->wake_local);
    list_init(&k->probes);
    loop_timer_init(k->loop, &k->store_due, live_on_store_due);
    loop_timer_init(k->loop, &k->compare_due, live_on_compare_due);
    if (getrandom(&k->seed, sizeof k->seed, 0) != (ssize_t)sizeof k->seed) {
        k->seed = loop_clock(k->loop)->wall_ns(NULL);
    }
    err = loop_mbox_new(k->loop, live_on_wake, k, &k->wakes);
    if (err == 0) {
        err = backend_thread_new(live_wake_backend, k, &k->backend);
    }
    return err;
}

void kvs_node_env(struct kvs_node *k, struct node_env *env)
{
    env->submit_work = live_submit_work;
    env->wake = live_wake;
    env->stopped = live_stopped;
    env->ctx = k;
}

void kvs_node_begin_turns(struct kvs_node *k)
{
    loop_hook_init(k->loop, &k->flush, LOOP_PHASE_WORK, live_on_flush);
}

void kvs_node_begin_ticks(struct kvs_node *k)
{
    loop_timer_init(k->loop, &k->tick, live_on_tick);
    loop_timer_start_repeat(&k->tick, 1, node_config(k->node)->tick_ms);
    if (k->options.corrupt_check_ms > 0) {
        loop_timer_start_repeat(&k->compare_due, k->options.corrupt_check_ms,
                                k->options.corrupt_check_ms);
    }
}
