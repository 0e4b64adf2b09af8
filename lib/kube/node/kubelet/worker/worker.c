/* The pod's lifecycle: preparation, sandbox, containers, termination. */
#include "kube/node/kubelet/worker/worker.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "kube/node/kubelet/worker/worker_int.h"

enum { MESSAGE_MAX = 1024, RETRY_DOUBLINGS = 4 };

int64_t worker_back_off(uint8_t *failures)
{
    int64_t wait_ms = (int64_t)WORKER_SYNC_MS << *failures;

    if (*failures < RETRY_DOUBLINGS) {
        (*failures)++;
    }
    return wait_ms;
}

void worker_set_text(char **text, const char *to)
{
    char *copy = to != NULL && to[0] != '\0' ? kvs_strdup(to) : NULL;

    kvs_free(*text);
    *text = copy;
}

void worker_tell(struct kubelet_worker *w,
                 int container,
                 struct kubelet_effects *effects,
                 bool warning,
                 const char *reason,
                 const char *format,
                 ...)
{
    char text[MESSAGE_MAX]; /* the limit of an event's message */
    va_list args;

    (void)w;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    kubelet_effects_add(effects, &(struct kubelet_effect){.what = KUBELET_TELL,
                                                          .container = container,
                                                          .warning = warning,
                                                          .reason = reason,
                                                          .message = text});
}

static bool worker_is_idle(const struct kubelet_worker *w)
{
    return w->doing == KUBELET_DO_COUNT;
}

/* --- conditions ------------------------------------------------------------------------------- */

/* Once a sidecar has started, it no longer blocks the following containers. */
static void note_passed(struct kubelet_worker *w)
{
    bool later_runs = false;

    for (size_t i = w->n_containers; i-- > 0;) {
        struct kubelet_container *c = &w->containers[i];
        bool runs = c->state == KUBELET_RUNNING;

        if (container_comes_first(c) &&
            (later_runs || (c->role == KUBELET_SIDECAR && runs && c->started))) {
            c->passed = true;
        }
        later_runs = later_runs || (runs && c->role != KUBELET_EPHEMERAL);
    }
}

static bool is_initialized(const struct kubelet_worker *w)
{
    bool all = true;

    for (size_t i = 0; i < w->n_containers; i++) {
        const struct kubelet_container *c = &w->containers[i];

        if (c->role == KUBELET_MAIN && c->state != KUBELET_WAITING) {
            return true;
        }
        all = all && (!container_comes_first(c) || container_lets_pass(c));
    }
    return all;
}

static bool are_containers_ready(const struct kubelet_worker *w)
{
    for (size_t i = 0; i < w->n_containers; i++) {
        const struct kubelet_container *c = &w->containers[i];

        if (container_is_service(c) && !c->ready) {
            return false;
        }
    }
    return w->sandbox == KUBELET_SANDBOX_READY && !w->over;
}

/* Nothing will run any more: an init container has failed for good, or all others have ended. */
static bool is_over(const struct kubelet_worker *w)
{
    for (size_t i = 0; i < w->n_containers; i++) {
        const struct kubelet_container *c = &w->containers[i];

        if (c->role == KUBELET_INIT && c->run.exit_code != 0 && container_is_over(w, c)) {
            return true;
        }
        if (c->role == KUBELET_MAIN && !container_is_over(w, c)) {
            return false;
        }
    }
    return true;
}

static void
set_condition(struct kubelet_worker *w, bool *condition, int64_t *since_ms, bool is, int64_t now_ms)
{
    if (*condition != is) {
        *condition = is;
        *since_ms = now_ms;
        w->changed = true;
    }
}

void worker_conclude(struct kubelet_worker *w, int64_t now_ms)
{
    note_passed(w);
    if (!worker_is_ending(w) && !w->restarting && is_over(w)) {
        w->over = true;
        w->changed = true;
        w->since.sandbox_ms = now_ms;
    }
    set_condition(w, &w->initialized, &w->since.initialized_ms, is_initialized(w), now_ms);
    set_condition(w, &w->containers_ready, &w->since.containers_ready_ms, are_containers_ready(w),
                  now_ms);
    set_condition(w, &w->ready, &w->since.ready_ms, w->containers_ready && w->closed_gates == NULL,
                  now_ms);
}

/* --- termination ------------------------------------------------------------------------------ */

static void
worker_order(struct kubelet_worker *w, enum kubelet_do what, struct kubelet_effects *effects)
{
    kvs_assert(worker_is_idle(w));
    kvs_assert(what == KUBELET_STOP_SANDBOX || !worker_is_ending(w));
    w->doing = (uint8_t)what;
    kubelet_effects_add(effects, &(struct kubelet_effect){.what = what,
                                                          .container = KUBELET_WHOLE_POD,
                                                          .id = w->sandbox_id,
                                                          .attempt = w->attempts});
}

static void worker_end(struct kubelet_worker *w, int64_t now_ms, struct kubelet_effects *effects)
{
    if (!worker_stop_containers(w, now_ms, effects)) {
        return;
    }
    worker_end_waiting(w, now_ms);
    if (worker_is_idle(w) && now_ms >= w->due_ms && w->sandbox_id != NULL &&
        w->sandbox != KUBELET_SANDBOX_STOPPED) {
        worker_order(w, KUBELET_STOP_SANDBOX, effects);
    }
}

/* Termination does not wait for the back-off of a failed start. */
static void worker_begin_end(struct kubelet_worker *w, int64_t grace_s)
{
    if (worker_is_ending(w)) {
        w->grace_s = earlier(w->grace_s, worker_limit_grace(grace_s));
        return;
    }
    w->grace_s = worker_limit_grace(grace_s);
    w->failures = 0;
    w->due_ms = 0;
}

void kubelet_worker_delete(struct kubelet_worker *w, int64_t grace_s)
{
    worker_begin_end(w, grace_s);
    if (!w->deleting) {
        w->deleting = true;
        w->changed = w->changed || !w->containers_ready; /* its phase may be final at once */
    }
}

bool kubelet_worker_is_stopped(const struct kubelet_worker *w)
{
    for (size_t i = 0; i < w->n_containers; i++) {
        if (w->containers[i].state == KUBELET_RUNNING || !container_is_idle(&w->containers[i])) {
            return false;
        }
    }
    return worker_is_idle(w) && (w->sandbox_id == NULL || w->sandbox == KUBELET_SANDBOX_STOPPED);
}

/* One allocation, including the strings. The prefix shows in the status that the pod was
 * rejected. */
static struct kubelet_failure *failure_copy(const struct kubelet_failure *failure)
{
    const char *prefix = failure->rejected ? "Pod was rejected: " : "";
    size_t reason = strlen(failure->reason) + 1;
    size_t message = strlen(prefix) + strlen(failure->message) + 1;
    struct kubelet_failure *copy = kvs_malloc(sizeof *copy + reason + message);
    char *texts = (char *)(copy + 1);

    *copy = *failure;
    memcpy(texts, failure->reason, reason);
    (void)snprintf(texts + reason, message, "%s%s", prefix, failure->message);
    copy->reason = texts;
    copy->message = texts + reason;
    return copy;
}

void kubelet_worker_fail(struct kubelet_worker *w,
                         const struct kubelet_failure *failure,
                         int64_t now_ms,
                         struct kubelet_effects *effects)
{
    worker_tell(w, KUBELET_WHOLE_POD, effects, failure->rejected || failure->disrupted,
                failure->reason, "%s", failure->message);
    kvs_free(w->failure);
    w->failure = failure_copy(failure);
    w->failed = true;
    w->rejected = failure->rejected;
    worker_begin_end(w, failure->grace_s >= 0 ? failure->grace_s : w->grace_s);
    w->over = true;
    w->changed = true;
    w->since.sandbox_ms = now_ms;
    w->since.failed_ms = now_ms;
    worker_conclude(w, now_ms);
}

/* --- startup ---------------------------------------------------------------------------------- */

/* Stops a lost sandbox, after its containers, to release its network. */
static void
worker_replace_sandbox(struct kubelet_worker *w, int64_t now_ms, struct kubelet_effects *effects)
{
    if (worker_stop_containers(w, now_ms, effects) && worker_is_idle(w) && now_ms >= w->due_ms) {
        worker_tell(w, KUBELET_WHOLE_POD, effects, false, "SandboxChanged",
                    "Pod sandbox changed, it will be killed and re-created.");
        worker_order(w, KUBELET_STOP_SANDBOX, effects);
    }
}

static void
worker_make_sandbox(struct kubelet_worker *w, int64_t now_ms, struct kubelet_effects *effects)
{
    if (w->sandbox == KUBELET_SANDBOX_LOST) {
        worker_replace_sandbox(w, now_ms, effects);
    } else if (worker_is_idle(w) && now_ms >= w->due_ms) {
        worker_order(w,
                     w->sandbox == KUBELET_SANDBOX_PREPARED ? KUBELET_RUN_SANDBOX : KUBELET_PREPARE,
                     effects);
    }
}

/* Containers start in parallel, except around a postStart hook: its container waits for the earlier
 * ones and blocks the later ones. Service mesh proxies rely on that. A container with image
 * volumes waits too: containerd fails if two mount the same image at once. */
static void worker_run_mains(struct kubelet_worker *w,
                             size_t first,
                             int64_t now_ms,
                             struct kubelet_effects *effects)
{
    bool any_on_its_way = false;
    bool held = false;

    for (size_t i = first; i < w->n_containers && w->containers[i].role == KUBELET_MAIN; i++) {
        const struct kubelet_container *c = &w->containers[i];

        if (c->state != KUBELET_RUNNING && (c->has_post_start || c->volume_images[0] != '\0') &&
            any_on_its_way) {
            held = true;
        }
        if (!held || c->state == KUBELET_RUNNING) {
            container_step(w, i, now_ms, effects);
        }
        if (c->starting || (c->state != KUBELET_RUNNING && !container_is_idle(c))) {
            any_on_its_way = true;
            held = held || c->has_post_start;
        }
    }
}

/* Ephemeral containers at any time; init containers one by one, then all others. */
static void
worker_run_containers(struct kubelet_worker *w, int64_t now_ms, struct kubelet_effects *effects)
{
    for (size_t i = 0; i < w->n_containers; i++) {
        if (w->containers[i].role == KUBELET_EPHEMERAL) {
            container_step(w, i, now_ms, effects);
        }
    }
    for (size_t i = 0; i < w->n_containers; i++) {
        struct kubelet_container *c = &w->containers[i];

        if (!container_comes_first(c)) {
            worker_run_mains(w, i, now_ms, effects);
            return;
        }
        /* A completed init container is not run again once a later container has started. */
        if (c->role == KUBELET_SIDECAR || !container_lets_pass(c)) {
            container_step(w, i, now_ms, effects);
        }
        if (!container_lets_pass(c)) {
            return;
        }
    }
}

/* The time of the next deadline or retry. */
static int64_t worker_next(const struct kubelet_worker *w, int64_t now_ms)
{
    int64_t next = earlier(w->report_ms, worker_is_ending(w) ? KUBELET_NEVER : w->deadline_ms);

    if (worker_is_idle(w) && w->due_ms > now_ms) {
        next = earlier(next, w->due_ms);
    }
    for (size_t i = 0; i < w->n_containers; i++) {
        const struct kubelet_container *c = &w->containers[i];

        if (container_is_idle(c) && c->due_ms > now_ms) {
            next = earlier(next, c->due_ms);
        }
        if (container_is_idle(c) && c->stopping && c->stop_by_ms > now_ms) {
            next = earlier(next, c->stop_by_ms);
        }
    }
    return next;
}

int64_t
kubelet_worker_step(struct kubelet_worker *w, int64_t now_ms, struct kubelet_effects *effects)
{
    static const struct kubelet_failure too_long = {
        .reason = "DeadlineExceeded",
        .message = "Pod was active on the node longer than the specified deadline",
        .grace_s = -1,
    };

    if (!w->over && !w->deleting && now_ms >= w->deadline_ms) {
        kubelet_worker_fail(w, &too_long, now_ms, effects);
    }
    if (now_ms >= w->report_ms) {
        w->report_ms = KUBELET_NEVER;
        w->changed = true;
    }
    if (w->restarting && !worker_is_ending(w)) {
        worker_restart_all(w, now_ms, effects);
    }
    worker_conclude(w, now_ms);
    if (worker_is_ending(w)) {
        worker_end(w, now_ms, effects);
    } else if (w->sandbox != KUBELET_SANDBOX_READY) {
        worker_make_sandbox(w, now_ms, effects);
    } else if (!w->restarting) {
        worker_run_containers(w, now_ms, effects);
    }
    return worker_next(w, now_ms);
}

/* --- answers ---------------------------------------------------------------------------------- */

static void worker_failed(struct kubelet_worker *w,
                          const struct kubelet_answer *answer,
                          int64_t now_ms,
                          struct kubelet_effects *effects)
{
    if (answer->what == KUBELET_PREPARE) {
        worker_tell(w, KUBELET_WHOLE_POD, effects, true,
                    answer->reason != NULL ? answer->reason : "FailedMount", "%s", answer->text);
        /* The cause may be fixed externally at any time. */
        w->due_ms = now_ms + earlier(worker_back_off(&w->unprepared), WORKER_RETRY_MS);
        return;
    }
    if (answer->what == KUBELET_RUN_SANDBOX) {
        worker_tell(w, KUBELET_WHOLE_POD, effects, true, "FailedCreatePodSandBox",
                    "Failed to create pod sandbox: %s", answer->text);
        w->attempts++; /* the runtime may keep the failed sandbox's name */
    } else {
        worker_tell(w, KUBELET_WHOLE_POD, effects, true, "FailedKillPod",
                    "error killing pod: failed to \"KillPodSandbox\" for \"%s\" with "
                    "KillPodSandboxError: \"%s\"",
                    w->uid, answer->text);
    }
    w->due_ms = now_ms + worker_back_off(&w->failures);
}

static void
worker_has_sandbox(struct kubelet_worker *w, const struct kubelet_answer *answer, int64_t now_ms)
{
    kvs_assert(w->sandbox == KUBELET_SANDBOX_PREPARED);
    w->sandbox = KUBELET_SANDBOX_READY;
    w->failures = 0;
    w->attempts++;
    w->changed = true;
    w->since.sandbox_ms = now_ms;
    worker_set_text(&w->sandbox_id, answer->id);
    w->ip_is_adopted = false;
    worker_set_text(&w->ip, answer->ip);
    worker_set_text(&w->second_ip, answer->second_ip);
}

static void worker_lost_sandbox(struct kubelet_worker *w, int64_t now_ms)
{
    w->sandbox = w->over || w->deleting ? KUBELET_SANDBOX_STOPPED : KUBELET_SANDBOX_NONE;
    w->changed = true;
    w->since.sandbox_ms = w->final ? w->since.sandbox_ms : now_ms;
    for (size_t i = 0; i < w->n_containers && w->sandbox == KUBELET_SANDBOX_NONE; i++) {
        container_begin_again(w, &w->containers[i], now_ms);
    }
}

void kubelet_worker_done(struct kubelet_worker *w,
                         const struct kubelet_answer *answer,
                         int64_t now_ms,
                         struct kubelet_effects *effects)
{
    if (answer->container != KUBELET_WHOLE_POD) {
        container_done(w, answer, now_ms, effects);
        worker_conclude(w, now_ms);
        return;
    }
    kvs_assert(!worker_is_idle(w) && answer->what == w->doing); /* answered exactly once */
    w->doing = KUBELET_DO_COUNT;
    if (!answer->ok) {
        worker_failed(w, answer, now_ms, effects);
        return;
    }
    w->due_ms = now_ms;
    if (answer->what == KUBELET_RUN_SANDBOX) {
        worker_has_sandbox(w, answer, now_ms);
    } else if (answer->what == KUBELET_PREPARE) {
        w->sandbox = KUBELET_SANDBOX_PREPARED;
        w->unprepared = 0;
    } else if (answer->what == KUBELET_STOP_SANDBOX) {
        worker_lost_sandbox(w, now_ms);
    }
}

/* --- probes ----------------------------------------------------------------------------------- */

void kubelet_worker_set_ready(
    struct kubelet_worker *w, size_t container, bool started, bool ready, int64_t now_ms)
{
    struct kubelet_container *c = worker_container(w, container);

    if (c->state == KUBELET_RUNNING && (c->started != started || c->ready != ready)) {
        c->started = started;
        c->ready = ready;
        w->changed = true;
        worker_conclude(w, now_ms);
    }
}
