/* A container's lifecycle, from image pull to exit and restart. Each step emits one effect; its
 * answer decides the next. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/backoff.h"
#include "kube/node/kubelet/images/image_name.h"
#include "kube/node/kubelet/worker/worker_int.h"
#include "kube/object/text/duration.h"
#include "kube/node/kubelet/worker/restart_rules.h"

enum {
    BACKOFF_FIRST_MS = 10 * 1000,
    BACKOFF_MOST_MS = 300 * 1000,
    EXIT_START_FAILED = 128,
};

/* --- back-off --------------------------------------------------------------------------------- */

static bool backoff_is_old(const struct kubelet_backoff *b, int64_t at_ms)
{
    return at_ms - b->since_ms > 2 * (int64_t)BACKOFF_MOST_MS;
}

/* The end of the back-off for a failure at `at_ms`. */
static int64_t backoff_end(const struct kubelet_backoff *b, int64_t at_ms)
{
    return backoff_is_old(b, at_ms) ? at_ms : at_ms + b->wait_ms;
}

static void backoff_extend(struct kubelet_backoff *b, int64_t at_ms, int64_t now_ms)
{
    uint32_t last_ms = backoff_is_old(b, at_ms) ? 0 : b->wait_ms;

    b->wait_ms = backoff_next(last_ms, BACKOFF_FIRST_MS, BACKOFF_MOST_MS);
    b->since_ms = now_ms;
}

/* --- restart policy --------------------------------------------------------------------------- */

/* Whether the restart policy restarts the container after its exit code. */
static bool policy_restarts(const struct kubelet_container *c)
{
    bool has_rule = kubelet_rule_for(c->rules, c->run.exit_code) != KUBELET_NO_RULE;

    switch (c->role) {
    case KUBELET_SIDECAR:
        return true;
    case KUBELET_INIT:
        return c->run.exit_code != 0 && (has_rule || c->restart != KUBELET_NO_RESTART);
    case KUBELET_EPHEMERAL:
        return false;
    default:
        return has_rule || c->restart == KUBELET_ALWAYS ||
               (c->restart == KUBELET_ON_FAILURE && c->run.exit_code != 0);
    }
}

bool container_restarts(const struct kubelet_worker *w, const struct kubelet_container *c)
{
    bool has_failed = c->killed && c->role == KUBELET_MAIN && c->restart != KUBELET_NO_RESTART;

    return !worker_is_ending(w) && (c->outdated || has_failed || policy_restarts(c));
}

bool container_is_over(const struct kubelet_worker *w, const struct kubelet_container *c)
{
    return c->state == KUBELET_EXITED && container_is_idle(c) && !container_restarts(w, c);
}

bool container_lets_pass(const struct kubelet_container *c)
{
    return c->passed ||
           (c->role == KUBELET_INIT && c->state == KUBELET_EXITED && c->run.exit_code == 0);
}

/* --- states ----------------------------------------------------------------------------------- */

void container_retire(struct kubelet_container *c)
{
    kubelet_run_fini(&c->last);
    c->last = c->run;
    c->has_last = true;
    c->run = (struct kubelet_run){.finished_ms = c->last.finished_ms};
}

/* `reason` is a constant; `why` (may be NULL) is copied. */
static void container_wait(struct kubelet_worker *w,
                           struct kubelet_container *c,
                           const char *reason,
                           const char *why,
                           int64_t due_ms)
{
    kvs_assert(c->state != KUBELET_RUNNING);
    if (c->state == KUBELET_EXITED) {
        container_retire(c); /* a new run follows */
    }
    c->state = KUBELET_WAITING;
    c->waiting = reason;
    worker_set_text(&c->why, why);
    c->ready = false;
    c->started = false;
    c->due_ms = due_ms;
    w->changed = true;
}

void container_exited(struct kubelet_worker *w, struct kubelet_container *c, int64_t now_ms)
{
    bool hook_failed = c->starting && c->stopping;

    c->state = KUBELET_EXITED;
    c->starting = false;
    c->ran = true;
    c->ready = c->role == KUBELET_INIT && c->run.exit_code == 0; /* it has done its work */
    c->started = false;
    c->stopping = false;
    c->due_ms = now_ms;
    w->changed = true;
    if (!w->restarting && !worker_is_ending(w) &&
        kubelet_rule_for(c->rules, c->run.exit_code) == KUBELET_RESTART_ALL) {
        w->restarting = true;
        w->since.restarting_ms = now_ms;
    }
    if (container_restarts(w, c) && hook_failed) {
        container_wait(w, c, c->waiting, c->why, now_ms + WORKER_SYNC_MS);
    } else if (container_restarts(w, c) && !policy_restarts(c)) {
        /* The API server rejects leaving a terminated state that the policy makes final. */
        container_wait(w, c, NULL, NULL, now_ms);
    }
    c->killed = false;
}

void container_lose(struct kubelet_worker *w, struct kubelet_container *c, int64_t now_ms)
{
    c->run.exit_code = WORKER_EXIT_UNKNOWN;
    worker_set_text(&c->run.reason, "ContainerStatusUnknown");
    worker_set_text(&c->run.message,
                    "The container could not be located when the pod was terminated");
    container_exited(w, c, now_ms);
}

void container_begin_again(struct kubelet_worker *w, struct kubelet_container *c, int64_t now_ms)
{
    c->passed = false;
    if (c->role == KUBELET_INIT && c->state == KUBELET_EXITED) {
        container_wait(w, c, NULL, NULL, now_ms);
    }
    if (c->remains == KUBELET_MADE) {
        c->remains = KUBELET_BROKEN;
    }
}

void container_rewind(struct kubelet_worker *w, struct kubelet_container *c, int64_t now_ms)
{
    static const char why[] = "The container is removed because RestartAllContainers in place";

    c->passed = false;
    if (c->state == KUBELET_EXITED) {
        c->run.exit_code = WORKER_EXIT_UNKNOWN;
        worker_set_text(&c->run.reason, WORKER_RESTARTING_ALL);
        worker_set_text(&c->run.message, why);
    }
    if (c->ran) {
        container_wait(w, c, WORKER_RESTARTING_ALL, why, now_ms);
    }
}

static void container_order(struct kubelet_container *c,
                            size_t at,
                            enum kubelet_do what,
                            struct kubelet_effects *effects)
{
    kvs_assert(container_is_idle(c) && c->state != KUBELET_RUNNING);
    c->doing = (uint8_t)what;
    kubelet_effects_add(effects,
                        &(struct kubelet_effect){.what = what,
                                                 .container = (int)at,
                                                 .id = c->run.id,
                                                 .attempt = c->restarts + (c->ran ? 1 : 0)});
}

/* --- restarts --------------------------------------------------------------------------------- */

/* True while the container is in back-off after its last exit. */
static bool container_holds(struct kubelet_worker *w,
                            size_t at,
                            int64_t now_ms,
                            struct kubelet_effects *effects)
{
    struct kubelet_container *c = &w->containers[at];
    int64_t finished_ms = c->run.finished_ms;
    int64_t end_ms = backoff_end(&c->crash, finished_ms);
    char wait[KUBE_DURATION_TEXT_MAX];
    char why[1024];

    if (now_ms >= end_ms) {
        backoff_extend(&c->crash, finished_ms, now_ms);
        if (w->restart_max_ms != 0 && c->crash.wait_ms > w->restart_max_ms) {
            c->crash.wait_ms = w->restart_max_ms;
        }
        return false;
    }
    if (c->state == KUBELET_EXITED && now_ms < finished_ms + WORKER_SYNC_MS) {
        c->due_ms = finished_ms + WORKER_SYNC_MS; /* until then the status shows the exit */
        return true;
    }
    worker_tell(w, (int)at, effects, true, "BackOff",
                "Back-off restarting failed container %s in pod %s_%s(%s)", c->name, w->name,
                w->namespace, w->uid);
    (void)kube_duration_print((int64_t)c->crash.wait_ms * 1000000, wait);
    (void)snprintf(why, sizeof why, "back-off %s restarting failed container=%s pod=%s_%s(%s)",
                   wait, c->name, w->name, w->namespace, w->uid);
    container_wait(w, c, "CrashLoopBackOff", why, earlier(end_ms, now_ms + WORKER_RETRY_MS));
    return true;
}

/* Stops an outdated container so that it restarts with the current spec. Init containers are left
 * to finish. */
static void container_replace(struct kubelet_worker *w,
                              size_t at,
                              int64_t now_ms,
                              struct kubelet_effects *effects)
{
    struct kubelet_container *c = &w->containers[at];

    if (!c->outdated || c->stopping) {
        return;
    }
    if (c->role == KUBELET_MAIN) {
        worker_tell(w, (int)at, effects, false, "Killing",
                    "Container %s definition changed, will be restarted", c->name);
    } else if (c->role == KUBELET_SIDECAR) {
        worker_tell(w, (int)at, effects, false, "Killing", "Init container %s definition changed",
                    c->name);
    } else {
        c->outdated = false;
        return;
    }
    container_begin_stop(c, at, w->grace_s, now_ms, effects);
}

void container_step(struct kubelet_worker *w,
                    size_t at,
                    int64_t now_ms,
                    struct kubelet_effects *effects)
{
    struct kubelet_container *c = &w->containers[at];

    kvs_assert(w->sandbox == KUBELET_SANDBOX_READY && !worker_is_ending(w));
    if (container_is_idle(c) && c->state == KUBELET_RUNNING) {
        container_replace(w, at, now_ms, effects);
        if (c->stopping) {
            container_go_on_stopping(c, at, now_ms, effects);
        }
        return;
    }
    if (!container_is_idle(c) || now_ms < c->due_ms) {
        return;
    }
    if (c->remains != KUBELET_NO_REMAINS) {
        container_order(c, at,
                        c->remains == KUBELET_MADE && !c->outdated ? KUBELET_START : KUBELET_REMOVE,
                        effects);
        return;
    }
    if ((c->state == KUBELET_EXITED && !container_restarts(w, c)) ||
        (c->ran && !c->outdated && container_holds(w, at, now_ms, effects))) {
        return;
    }
    c->outdated = false;
    c->image_at = 0;
    container_order(c, at, KUBELET_LOOK_IMAGE, effects);
}

/* --- images ----------------------------------------------------------------------------------- */

const char *kubelet_wanted_image(const struct kubelet_container *c)
{
    return c->volume_images[c->image_at] != '\0' ? &c->volume_images[c->image_at + 1] : c->image;
}

static int wanted_pull(const struct kubelet_container *c)
{
    return c->volume_images[c->image_at] != '\0' ? c->volume_images[c->image_at] - '0' : c->pull;
}

static void container_wait_image(struct kubelet_worker *w,
                                 size_t at,
                                 int64_t now_ms,
                                 struct kubelet_effects *effects)
{
    struct kubelet_container *c = &w->containers[at];
    int64_t end_ms = backoff_end(&c->image_backoff, c->image_backoff.since_ms);
    bool told = c->waiting != NULL && strcmp(c->waiting, "ImagePullBackOff") == 0;
    char why[1024];

    worker_tell(w, (int)at, effects, false, "BackOff", "Back-off pulling image \"%s\"",
                kubelet_wanted_image(c));
    worker_tell(w, (int)at, effects, true, "Failed", "Error: ImagePullBackOff");
    if (!told) {
        (void)snprintf(why, sizeof why, "Back-off pulling image \"%s\": ErrImagePull: %s",
                       kubelet_wanted_image(c), c->why != NULL ? c->why : "");
        container_wait(w, c, "ImagePullBackOff", why, 0);
    }
    c->due_ms = earlier(end_ms, now_ms + WORKER_RETRY_MS);
}

static void
container_has_image(struct kubelet_container *c, size_t at, struct kubelet_effects *effects)
{
    if (c->volume_images[c->image_at] != '\0') {
        c->image_at += (uint32_t)strlen(&c->volume_images[c->image_at]) + 1;
        container_order(c, at, KUBELET_LOOK_IMAGE, effects);
        return;
    }
    c->image_backoff = (struct kubelet_backoff){0};
    container_order(c, at, KUBELET_CREATE, effects);
}

static void container_looked(struct kubelet_worker *w,
                             const struct kubelet_answer *answer,
                             int64_t now_ms,
                             struct kubelet_effects *effects)
{
    int at = answer->container;
    struct kubelet_container *c = &w->containers[at];
    const char *fault = answer->present ? NULL : kubelet_image_name_fault(kubelet_wanted_image(c));
    char why[1024];

    if (fault != NULL) {
        (void)snprintf(why, sizeof why,
                       "Failed to apply default image tag \"%s\": couldn't parse image name "
                       "\"%s\": %s",
                       kubelet_wanted_image(c), kubelet_wanted_image(c), fault);
        worker_tell(w, at, effects, true, "InspectFailed", "%s", why);
        worker_tell(w, at, effects, true, "Failed", "Error: InvalidImageName");
        container_wait(w, c, "InvalidImageName", why, now_ms + WORKER_RETRY_MS);
    } else if (!answer->ok) {
        worker_tell(w, at, effects, true, "InspectFailed", "Failed to inspect image \"%s\": %s",
                    kubelet_wanted_image(c), answer->text);
        worker_tell(w, at, effects, true, "Failed", "Error: ImageInspectError");
        container_wait(w, c, "ImageInspectError", answer->text, now_ms + WORKER_RETRY_MS);
    } else if (answer->present && wanted_pull(c) != KUBELET_PULL_ALWAYS) {
        worker_tell(w, at, effects, false, "Pulled",
                    "Container image \"%s\" already present on machine", kubelet_wanted_image(c));
        container_has_image(c, (size_t)at, effects);
    } else if (wanted_pull(c) == KUBELET_PULL_NEVER && !answer->present) {
        (void)snprintf(why, sizeof why,
                       "Container image \"%s\" is not present with pull policy of Never",
                       kubelet_wanted_image(c));
        worker_tell(w, at, effects, true, "ErrImageNeverPull", "%s", why);
        worker_tell(w, at, effects, true, "Failed", "Error: ErrImageNeverPull");
        container_wait(w, c, "ErrImageNeverPull", why, now_ms + WORKER_RETRY_MS);
    } else if (now_ms < backoff_end(&c->image_backoff, c->image_backoff.since_ms)) {
        container_wait_image(w, (size_t)at, now_ms, effects);
    } else {
        worker_tell(w, at, effects, false, "Pulling", "Pulling image \"%s\"",
                    kubelet_wanted_image(c));
        container_order(c, (size_t)at, KUBELET_PULL_IMAGE, effects);
    }
}

static void container_pulled(struct kubelet_worker *w,
                             const struct kubelet_answer *answer,
                             int64_t now_ms,
                             struct kubelet_effects *effects)
{
    int at = answer->container;
    struct kubelet_container *c = &w->containers[at];
    char took[KUBE_DURATION_TEXT_MAX];

    if (answer->ok) {
        (void)kube_duration_print(answer->took_ms * 1000000, took);
        worker_tell(w, at, effects, false, "Pulled",
                    "Successfully pulled image \"%s\" in %s (%s including waiting). Image size: "
                    "%" PRIu64 " bytes.",
                    kubelet_wanted_image(c), took, took, answer->size_bytes);
        container_has_image(c, (size_t)at, effects);
        return;
    }
    worker_tell(w, at, effects, true, "Failed", "Failed to pull image \"%s\": %s",
                kubelet_wanted_image(c), answer->text);
    worker_tell(w, at, effects, true, "Failed", "Error: ErrImagePull");
    backoff_extend(&c->image_backoff, now_ms, now_ms);
    container_wait(w, c, "ErrImagePull", answer->text, now_ms + WORKER_SYNC_MS);
}

/* --- creating and starting -------------------------------------------------------------------- */

static void container_created(struct kubelet_worker *w,
                              const struct kubelet_answer *answer,
                              int64_t now_ms,
                              struct kubelet_effects *effects)
{
    int at = answer->container;
    struct kubelet_container *c = &w->containers[at];

    if (!answer->ok) {
        int64_t wait_ms = answer->unsure ? worker_back_off(&c->failures) : WORKER_RETRY_MS;

        worker_tell(w, at, effects, true, "Failed", "Error: %s", answer->text);
        container_wait(w, c, answer->reason != NULL ? answer->reason : "CreateContainerError",
                       answer->text, now_ms + wait_ms);
        return;
    }
    if (c->state == KUBELET_EXITED) {
        container_wait(w, c, NULL, NULL, now_ms);
    }
    c->restarts += c->ran ? 1 : 0;
    c->ran = false;
    kubelet_run_fini(&c->run);
    worker_set_text(&c->run.id, answer->id);
    worker_tell(w, at, effects, false, "Created", "Created container: %s", c->name);
    if (!w->deleting && !w->over) {
        container_order(c, (size_t)at, KUBELET_START, effects);
    }
}

/* An interrupted start is not a failure. If it cannot be resumed, the container is recreated. */
static bool container_is_interrupted(struct kubelet_container *c,
                                     const struct kubelet_answer *answer,
                                     int64_t now_ms)
{
    if (answer->ok || (!answer->unsure && c->remains == KUBELET_NO_REMAINS)) {
        return false;
    }
    c->remains = answer->unsure ? KUBELET_MADE : KUBELET_BROKEN;
    c->due_ms = now_ms + (answer->unsure ? worker_back_off(&c->failures) : 0);
    return true;
}

static void container_is_up(struct kubelet_worker *w, struct kubelet_container *c)
{
    c->starting = false;
    c->started = !c->probed;
    c->ready = container_is_service(c) && !c->probed;
    w->changed = true;
}

static void container_started(struct kubelet_worker *w,
                              const struct kubelet_answer *answer,
                              int64_t now_ms,
                              struct kubelet_effects *effects)
{
    int at = answer->container;
    struct kubelet_container *c = &w->containers[at];

    if (container_is_interrupted(c, answer, now_ms)) {
        return;
    }
    c->remains = KUBELET_NO_REMAINS;
    c->failures = 0;
    c->run.started_ms = now_ms;
    if (answer->ok) {
        worker_tell(w, at, effects, false, "Started", "Started container %s", c->name);
        c->state = KUBELET_RUNNING;
        c->starting = true;
        if (c->has_post_start) {
            kubelet_effects_add(effects, &(struct kubelet_effect){.what = KUBELET_POST_START,
                                                                  .container = at,
                                                                  .id = c->run.id});
        } else {
            container_is_up(w, c);
        }
        return;
    }
    worker_tell(w, at, effects, true, "Failed", "Error: %s", answer->text);
    c->run.finished_ms = now_ms;
    c->run.exit_code = EXIT_START_FAILED;
    worker_set_text(&c->run.image_id, answer->id);
    worker_set_text(&c->run.reason, "StartError");
    worker_set_text(&c->run.message, answer->text);
    container_exited(w, c, now_ms);
    if (container_restarts(w, c)) {
        container_wait(w, c, "RunContainerError", answer->text, now_ms + WORKER_SYNC_MS);
    }
}

static void container_post_started(struct kubelet_worker *w,
                                   const struct kubelet_answer *answer,
                                   int64_t now_ms,
                                   struct kubelet_effects *effects)
{
    int at = answer->container;
    struct kubelet_container *c = &w->containers[at];

    if (!c->starting || c->stopping || c->run.id == NULL || strcmp(c->run.id, answer->id) != 0) {
        return;
    }
    if (answer->ok) {
        container_is_up(w, c);
        return;
    }
    /* The hook's output may be secret: it goes into the status, not into events. */
    worker_tell(w, at, effects, true, "FailedPostStartHook", "PostStartHook failed");
    worker_tell(w, at, effects, false, "Killing", "FailedPostStartHook");
    c->waiting = "PostStartHookError";
    worker_set_text(&c->why, answer->text);
    container_begin_stop(c, (size_t)at, w->grace_s, now_ms, effects);
}

enum { REMOVE_RETRIES = 4 };

static void
container_removed(struct kubelet_container *c, const struct kubelet_answer *answer, int64_t now_ms)
{
    if (answer->ok) {
        c->remains = KUBELET_NO_REMAINS;
        kubelet_run_fini(&c->run);
        c->due_ms = now_ms;
    } else if (!answer->unsure && c->failures >= REMOVE_RETRIES) {
        /* containerd can never remove a container whose task it leaked in a canceled start. That
         * attempt keeps its name, so it has to count. */
        container_retire(c);
        c->remains = KUBELET_NO_REMAINS;
        c->ran = true;
        c->failures = 0;
        c->due_ms = now_ms;
    } else {
        c->remains = KUBELET_MADE; /* an earlier call to start it may still be running */
        c->due_ms = now_ms + worker_back_off(&c->failures);
    }
}

/* The exit status arrives through kubelet_worker_see. Until then the stop is repeated. */
static void container_stopped(struct kubelet_worker *w,
                              const struct kubelet_answer *answer,
                              int64_t now_ms,
                              struct kubelet_effects *effects)
{
    struct kubelet_container *c = &w->containers[answer->container];

    if (c->state != KUBELET_RUNNING) {
        return;
    }
    if (!answer->ok) {
        worker_tell(w, KUBELET_WHOLE_POD, effects, true, "FailedKillPod",
                    "error killing pod: failed to \"KillContainer\" for \"%s\" with "
                    "KillContainerError: \"%s\"",
                    c->name, answer->text);
    }
    c->due_ms = now_ms + worker_back_off(&c->failures);
}

void container_done(struct kubelet_worker *w,
                    const struct kubelet_answer *answer,
                    int64_t now_ms,
                    struct kubelet_effects *effects)
{
    struct kubelet_container *c = worker_container(w, (size_t)answer->container);

    if (answer->what == KUBELET_PRE_STOP && c->stopping && c->failures == 0) {
        c->due_ms = now_ms;
    }
    if (answer->what == KUBELET_POST_START) {
        container_post_started(w, answer, now_ms, effects);
        return;
    }
    if (answer->what == KUBELET_PRE_STOP || answer->what == KUBELET_HURRY) {
        return;
    }
    kvs_assert(!container_is_idle(c) && answer->what == c->doing); /* answered exactly once */
    kvs_assert(c->state != KUBELET_RUNNING || c->doing == KUBELET_STOP);
    c->doing = KUBELET_DO_COUNT;
    if (worker_is_ending(w) &&
        (answer->what == KUBELET_LOOK_IMAGE || answer->what == KUBELET_PULL_IMAGE)) {
        return; /* the image is no longer needed */
    }
    if (c->outdated && c->state != KUBELET_RUNNING &&
        (answer->what == KUBELET_LOOK_IMAGE || answer->what == KUBELET_PULL_IMAGE ||
         (answer->what == KUBELET_CREATE && !answer->ok))) {
        c->due_ms = now_ms; /* the answer is for the previous image */
    } else if (answer->what == KUBELET_LOOK_IMAGE) {
        container_looked(w, answer, now_ms, effects);
    } else if (answer->what == KUBELET_PULL_IMAGE) {
        container_pulled(w, answer, now_ms, effects);
    } else if (answer->what == KUBELET_CREATE) {
        container_created(w, answer, now_ms, effects);
    } else if (answer->what == KUBELET_START) {
        container_started(w, answer, now_ms, effects);
    } else if (answer->what == KUBELET_REMOVE) {
        container_removed(c, answer, now_ms);
    } else {
        container_stopped(w, answer, now_ms, effects);
    }
}
