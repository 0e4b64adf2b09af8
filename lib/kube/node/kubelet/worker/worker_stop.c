/* Stops containers. The hook, the wait for other containers and the signal share one grace period:
 *
 *   preStop hook --> a sidecar waits for later containers --> SIGTERM, at least 2 s --> SIGKILL */
#include "base/assert.h"
#include "kube/node/kubelet/worker/worker_int.h"

enum { LEAST_GRACE_S = 2 };

static void order(const struct kubelet_container *c,
                  size_t at,
                  enum kubelet_do what,
                  int64_t grace_s,
                  struct kubelet_effects *effects)
{
    kubelet_effects_add(
        effects, &(struct kubelet_effect){
                     .what = what, .container = (int)at, .id = c->run.id, .grace_s = grace_s});
}

static int64_t grace_left_s(const struct kubelet_container *c, int64_t now_ms)
{
    int64_t left_s = (c->stop_by_ms - now_ms + 999) / 1000;

    return left_s > LEAST_GRACE_S ? left_s : LEAST_GRACE_S;
}

void container_begin_stop(struct kubelet_container *c,
                          size_t at,
                          int64_t grace_s,
                          int64_t now_ms,
                          struct kubelet_effects *effects)
{
    int64_t by_ms = now_ms + worker_limit_grace(grace_s) * 1000;

    if (!c->stopping) {
        c->stopping = true;
        c->failures = 0;
        c->stop_by_ms = by_ms;
        c->due_ms = earlier(now_ms + (int64_t)c->pre_stop_sleep_s * 1000, by_ms);
        if (c->has_pre_stop && grace_s > 0) {
            c->due_ms = by_ms; /* or when the hook answers */
            order(c, at, KUBELET_PRE_STOP, worker_limit_grace(grace_s), effects);
        }
    } else if (by_ms < c->stop_by_ms) {
        c->stop_by_ms = by_ms;
        c->due_ms = earlier(c->due_ms, by_ms);
        if (c->doing == KUBELET_STOP) {
            order(c, at, KUBELET_HURRY, grace_left_s(c, now_ms), effects);
        }
    }
}

void container_go_on_stopping(struct kubelet_container *c,
                              size_t at,
                              int64_t now_ms,
                              struct kubelet_effects *effects)
{
    kvs_assert(c->state == KUBELET_RUNNING && c->stopping);
    if (container_is_idle(c) && now_ms >= c->due_ms) {
        c->doing = KUBELET_STOP;
        order(c, at, KUBELET_STOP, grace_left_s(c, now_ms), effects);
    }
}

bool worker_stop_containers(struct kubelet_worker *w,
                            int64_t now_ms,
                            struct kubelet_effects *effects)
{
    int64_t grace_s = w->grace_s > 1 ? w->grace_s : 1; /* hooks run even with a grace of 0 */
    bool all_stopped = true;
    bool later_stopped = true; /* those that a sidecar serves */

    for (size_t i = w->n_containers; i-- > 0;) {
        struct kubelet_container *c = &w->containers[i];
        bool stopped = c->state != KUBELET_RUNNING && container_is_idle(c);

        if (c->state == KUBELET_RUNNING) {
            if (!c->stopping) {
                worker_tell(w, (int)i, effects, false, "Killing", "Stopping container %s", c->name);
            }
            c->killed = true; /* it runs again if only the sandbox is replaced */
            container_begin_stop(c, i, grace_s, now_ms, effects);
            if (c->role != KUBELET_SIDECAR || later_stopped || now_ms >= c->stop_by_ms) {
                container_go_on_stopping(c, i, now_ms, effects);
            }
        }
        all_stopped = all_stopped && stopped;
        later_stopped = later_stopped && (stopped || c->role == KUBELET_EPHEMERAL);
    }
    return all_stopped;
}

void worker_restart_all(struct kubelet_worker *w, int64_t now_ms, struct kubelet_effects *effects)
{
    bool all_stopped = true;
    size_t n = 0;

    for (; n < w->n_containers && w->containers[n].role != KUBELET_EPHEMERAL; n++) {
        struct kubelet_container *c = &w->containers[n];

        if (c->state == KUBELET_RUNNING) {
            if (!c->stopping) {
                worker_tell(w, (int)n, effects, false, "Killing", "Stopping container %s", c->name);
            }
            container_begin_stop(c, n, 0, now_ms, effects);
            container_go_on_stopping(c, n, now_ms, effects);
        }
        all_stopped = all_stopped && c->state != KUBELET_RUNNING && container_is_idle(c);
    }
    if (!all_stopped) {
        return;
    }
    for (size_t i = 0; i < n; i++) {
        container_rewind(w, &w->containers[i], now_ms);
    }
    w->restarting = false;
    w->since.restarting_ms = now_ms;
    w->changed = true;
}

void worker_end_waiting(struct kubelet_worker *w, int64_t now_ms)
{
    kvs_assert(worker_is_ending(w));
    for (size_t i = 0; i < w->n_containers && !w->rejected; i++) {
        struct kubelet_container *c = &w->containers[i];
        bool was_due = i == 0 || (c->role == KUBELET_MAIN && w->initialized);

        kvs_assert(c->state != KUBELET_RUNNING && container_is_idle(c));
        if (c->state != KUBELET_WAITING) {
            continue;
        }
        if (c->ran && c->has_last) {
            kubelet_run_fini(&c->run);
            c->run = c->last;
            c->last = (struct kubelet_run){0};
            c->has_last = false;
            container_exited(w, c, now_ms);
        } else if (was_due) {
            c->run.finished_ms = 0;
            container_lose(w, c, now_ms);
        }
    }
}

void kubelet_worker_kill(struct kubelet_worker *w,
                         size_t container,
                         const char *message,
                         int64_t grace_s,
                         int64_t now_ms,
                         struct kubelet_effects *effects)
{
    struct kubelet_container *c = worker_container(w, container);

    if (c->state == KUBELET_RUNNING && !c->stopping) {
        worker_tell(w, (int)container, effects, false, "Killing", "%s", message);
        c->killed = true;
        container_begin_stop(c, container, grace_s >= 0 ? grace_s : w->grace_s, now_ms, effects);
    }
}
