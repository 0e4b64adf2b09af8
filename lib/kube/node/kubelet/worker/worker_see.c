/* Changes reported by the runtime: containers that exited and, after a kubelet restart, everything
 * that was already running. */
#include <string.h>

#include "kube/node/kubelet/worker/worker_int.h"

/* While a container is being created, answers to effects take precedence over an older list. */
static bool container_listens(const struct kubelet_container *c)
{
    return container_is_idle(c) || c->doing == KUBELET_STOP;
}

static bool is_same(const struct kubelet_container *c, const char *id)
{
    return c->run.id != NULL && strcmp(c->run.id, id) == 0;
}

static bool is_last(const struct kubelet_container *c, const char *id)
{
    return c->has_last && c->last.id != NULL && strcmp(c->last.id, id) == 0;
}

bool kubelet_worker_is_news(const struct kubelet_worker *w,
                            size_t container,
                            const char *id,
                            enum kubelet_state state)
{
    const struct kubelet_container *c = worker_container(w, container);

    if (!container_listens(c) || is_last(c, id)) {
        return false;
    }
    return !is_same(c, id) || (c->remains == KUBELET_MADE && state != KUBELET_WAITING) ||
           (c->remains == KUBELET_BROKEN && state == KUBELET_RUNNING) ||
           (c->state == KUBELET_RUNNING && state != KUBELET_RUNNING) ||
           (c->state == KUBELET_RUNNING && c->run.image_id == NULL);
}

void container_take_run(struct kubelet_run *run, const struct kubelet_seen *seen)
{
    worker_set_text(&run->id, seen->id);
    worker_set_text(&run->image, seen->image);
    worker_set_text(&run->image_id, seen->image_id);
    worker_set_text(&run->user, seen->user);
    worker_set_text(&run->reason, seen->reason);
    worker_set_text(&run->message, seen->message);
    run->started_ms = seen->started_ms;
    run->finished_ms = seen->finished_ms;
    run->exit_code = seen->exit_code;
}

/* The runtime has a newer container, which was never reported. */
static void container_see_next(struct kubelet_container *c, const struct kubelet_seen *seen)
{
    if (c->state == KUBELET_EXITED) {
        container_retire(c);
    } else if (c->state == KUBELET_RUNNING && seen->attempt > c->restarts) {
        kubelet_run_fini(&c->last); /* the previous one ended unobserved */
        c->has_last = false;
    }
    c->restarts = seen->attempt;
    c->starting = false;
    c->stopping = false;
    c->killed = false;
}

static void container_take_state(struct kubelet_worker *w,
                                 struct kubelet_container *c,
                                 const struct kubelet_seen *seen,
                                 int64_t now_ms)
{
    bool never_ran = c->state == KUBELET_WAITING && seen->started_ms == 0;

    c->remains = seen->state == KUBELET_WAITING               ? KUBELET_MADE
                 : seen->state == KUBELET_EXITED && never_ran ? KUBELET_BROKEN
                                                              : KUBELET_NO_REMAINS;
    if (c->remains != KUBELET_NO_REMAINS) {
        c->state = KUBELET_WAITING;
        c->ran = false;
        c->ready = false;
        c->started = false;
        c->due_ms = now_ms;
        return;
    }
    if (seen->state == KUBELET_EXITED) {
        container_exited(w, c, now_ms);
        return;
    }
    if (c->state != KUBELET_RUNNING) {
        /* Keep the reported state until a probe changes it. */
        c->ready = container_is_service(c) && (!c->probed || c->ready);
        c->started = !c->probed || c->started;
    }
    c->state = KUBELET_RUNNING;
}

void kubelet_worker_see(struct kubelet_worker *w,
                        size_t container,
                        const struct kubelet_seen *seen,
                        int64_t now_ms)
{
    struct kubelet_container *c = worker_container(w, container);

    if (!container_listens(c) || is_last(c, seen->id)) {
        return;
    }
    w->changed = true;
    if (seen->attempt < c->restarts) {
        if (!c->has_last) {
            container_take_run(&c->last, seen);
            c->has_last = true;
        }
        return;
    }
    if (!is_same(c, seen->id)) {
        container_see_next(c, seen);
    }
    container_take_run(&c->run, seen);
    c->outdated = c->outdated ||
                  (seen->outdated && seen->state == KUBELET_RUNNING && container_is_service(c));
    container_take_state(w, c, seen, now_ms);
    worker_conclude(w, now_ms);
}

void kubelet_worker_miss(struct kubelet_worker *w, size_t container, int64_t now_ms)
{
    struct kubelet_container *c = worker_container(w, container);

    if (c->state != KUBELET_RUNNING || !container_listens(c)) {
        return;
    }
    c->run.finished_ms = now_ms;
    container_lose(w, c, now_ms);
    worker_conclude(w, now_ms);
}

void kubelet_worker_see_progress(struct kubelet_worker *w, size_t n_begun, int64_t now_ms)
{
    if (w->attempts < 2 || w->sandbox != KUBELET_SANDBOX_READY || worker_is_ending(w)) {
        return;
    }
    if (n_begun > 0) {
        w->containers[n_begun - 1].passed = false; /* the stored status may have said so */
    }
    for (size_t i = n_begun; i < w->n_containers && container_comes_first(&w->containers[i]); i++) {
        container_begin_again(w, &w->containers[i], now_ms);
    }
    worker_conclude(w, now_ms);
}

bool kubelet_worker_runs_whole(const struct kubelet_worker *w)
{
    for (size_t i = 0; i < w->n_containers; i++) {
        if (container_is_service(&w->containers[i]) && w->containers[i].state != KUBELET_RUNNING) {
            return false;
        }
    }
    return w->sandbox == KUBELET_SANDBOX_READY && !w->deleting && !w->over;
}

void kubelet_worker_see_sandbox(struct kubelet_worker *w,
                                const char *id,
                                const char *const ips[2],
                                unsigned attempt,
                                bool ready,
                                int64_t now_ms)
{
    if (w->doing != KUBELET_DO_COUNT) {
        return;
    }
    if (id != NULL && (w->sandbox_id == NULL || strcmp(w->sandbox_id, id) != 0)) {
        worker_set_text(&w->sandbox_id, id);
        w->attempts = attempt + 1;
        w->sandbox = KUBELET_SANDBOX_READY;
        w->changed = true;
    }
    if (ready && ips != NULL && ips[0] != NULL) {
        w->changed = w->changed || w->ip == NULL || strcmp(w->ip, ips[0]) != 0;
        w->ip_is_adopted = false;
        worker_set_text(&w->ip, ips[0]);
        worker_set_text(&w->second_ip, ips[1]);
    }
    if (!ready && w->sandbox == KUBELET_SANDBOX_READY) {
        w->sandbox = w->over || w->deleting ? KUBELET_SANDBOX_STOPPED : KUBELET_SANDBOX_LOST;
        w->since.sandbox_ms = w->final ? w->since.sandbox_ms : now_ms;
        w->changed = true;
    }
    worker_conclude(w, now_ms);
}
