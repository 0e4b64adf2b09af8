/* Carries out the worker's effects. Each is one or more runtime calls, followed by one answer. */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/error.h"
#include "kube/node/kubelet/driver/server/measures.h"
#include "kube/node/kubelet/driver/volumes/claims.h"
#include "kube/node/kubelet/driver/csi/csi.h"
#include "kube/node/kubelet/driver/runtime/cri_config.h"
#include "kube/node/kubelet/driver/pods/handlers.h"
#include "kube/node/kubelet/driver/volumes/tally.h"
#include "kube/object/json/fields.h"
#include "kube/node/kubelet/images/credentials.h"
#include "kube/node/kubelet/pod/nul.h"
#include "kube/node/kubelet/driver/kubelet.h"
#include "kube/node/kubelet/driver/runtime/providers.h"
#include "kube/node/kubelet/driver/external/external.h"
#include "kube/node/kubelet/driver/volumes/nfs.h"
#include "kube/node/kubelet/driver/devices/devices.h"
#include "kube/node/kubelet/driver/dra/dra.h"
#include "kube/node/kubelet/driver/runtime/pulls.h"
#include "kube/node/kubelet/driver/runtime/shims.h"
#include "kube/node/kubelet/driver/runtime/turns.h"
#include "kube/node/kubelet/driver/volumes/local_device.h"

enum {
    HOOK_MS = 10 * 60 * 1000,
    COMMAND_MS = 7 * 24 * 3600 * 1000,
    CALL_TEXT_MAX = 1024,
    UNKNOWN_EXIT_CODE = 255,
};

/* An effect in progress. */
struct work {
    struct kubelet *kubelet;
    struct pod *pod;  /* NULL: an abandoned pull */
    struct list node; /* in pod->pulls, during the call */
    enum kubelet_do what;
    int container;
    unsigned attempt;
    int64_t grace_s;
    size_t tried; /* number of credentials that the registry rejected */
    bool unsure;  /* see struct kubelet_answer */
    char *id;     /* the sandbox or container that it acts on or created */
    uint64_t began_ms;
    struct kubelet_answer answer; /* for work_settle */
    struct kvs_error error;
    char *why; /* error of a failed start, kept while the status is fetched */
    struct loop_task later;
    struct references_wait wait;
    struct providers_query providers;
    struct pull pull;
    struct pod_turn turn;
    char *image; /* a copy, because the pod may get another meanwhile */
};

static struct kubelet *kubelet_of(const struct work *w)
{
    return w->kubelet;
}

/* --- completion ------------------------------------------------------------------------------- */

static void work_free(struct work *w)
{
    kvs_free(w->id);
    kvs_free(w->why);
    yyjson_mut_doc_free(w->providers.doc);
    yyjson_mut_doc_free(w->pull.edit.doc);
    kvs_free(w->image);
    kvs_free(w);
}

static void work_end(struct work *w, struct kubelet_answer *answer)
{
    struct pod *p = w->pod;

    answer->what = w->what;
    answer->container = w->container;
    pod_turn_end(&w->turn, answer);
    pod_release(p);
    if (!p->kubelet->stopping) {
        measures_answered(p, answer);
        pod_answer(p, answer);
    }
    pod_turns_advance(kubelet_of(w));
    work_free(w);
}

static void work_fail(struct work *w, const char *reason, const char *text)
{
    log_info(kubelet_of(w)->log, "pod operation failed", LOG_STR("what", kubelet_do_name(w->what)),
             LOG_STR("pod", w->pod->worker->name), LOG_STR("why", text));
    work_end(w, &(struct kubelet_answer){.id = w->what == KUBELET_START ? w->answer.id : NULL,
                                         .reason = reason,
                                         .text = text,
                                         .unsure = w->unsure});
}

/* The runtime disconnected or timed out, so the call may have taken effect. */
static bool is_unsure(const struct cri_result *result)
{
    return result->status == RPC_UNAVAILABLE || result->status == RPC_DEADLINE_EXCEEDED;
}

/* Formats the error of a call as upstream does. */
static void
work_read_error(struct work *w, const struct cri_result *result, char text[CALL_TEXT_MAX])
{
    w->unsure = is_unsure(result);
    if (w->what == KUBELET_CREATE || w->what == KUBELET_START) {
        (void)snprintf(text, CALL_TEXT_MAX, "%s", result->text);
        return;
    }
    (void)snprintf(text, CALL_TEXT_MAX, "rpc error: code = %s desc = %s",
                   rpc_status_name(result->status), result->text);
}

/* True if the call failed; `w` has then been freed. */
static bool work_has_failed(struct work *w, const struct cri_result *result)
{
    char text[CALL_TEXT_MAX];

    if (result->status == RPC_OK) {
        return false;
    }
    work_read_error(w, result, text);
    work_fail(w, NULL, text);
    return true;
}

static void work_done(void *ctx, const struct cri_result *result)
{
    struct work *w = ctx;

    if (!work_has_failed(w, result)) {
        work_end(w, &(struct kubelet_answer){.ok = true});
    }
}

static void work_later(struct loop_task *t)
{
    struct work *w = container_of(t, struct work, later);

    if (w->answer.ok) {
        work_end(w, &w->answer);
    } else {
        work_fail(w, w->answer.reason, w->error.msg);
    }
}

/* Answers an effect that completed synchronously. The answer is still delivered later. */
static void work_settle(struct work *w, int err, const char *reason)
{
    w->answer = (struct kubelet_answer){.ok = err == 0, .reason = reason};
    if (err != 0 && w->error.msg[0] == '\0') {
        error_set(&w->error, err, "%s", kvs_strerror(err));
    }
    loop_task_init(&w->later, work_later);
    loop_task_post(kubelet_of(w)->loop, &w->later);
}

/* --- sandboxes -------------------------------------------------------------------------------- */

static void sandbox_known(void *ctx, const struct cri_result *result)
{
    struct work *w = ctx;

    if (!work_has_failed(w, result)) {
        const Cri__PodSandboxStatusResponse *status = result->answer;
        const char *ips[2];

        cri_sandbox_ips(status->status, kubelet_of(w)->node.machine.address, ips);
        work_end(w, &(struct kubelet_answer){
                        .ok = true, .id = w->id, .ip = ips[0], .second_ip = ips[1]});
    }
}

static void sandbox_runs(void *ctx, const struct cri_result *result)
{
    struct work *w = ctx;

    if (!work_has_failed(w, result)) {
        const Cri__RunPodSandboxResponse *made = result->answer;

        kvs_free(w->id); /* the previous sandbox */
        w->id = kvs_strdup(made->pod_sandbox_id);
        runtime_call(kubelet_of(w), CRI_SANDBOX_STATUS,
                     CRI_SANDBOX_QUERY(made->pod_sandbox_id, false), sandbox_known, w);
    }
}

static void work_run_sandbox(struct work *w)
{
    Cri__RunPodSandboxRequest request = {0};
    ARENA(arena);
    int err;

    err = config_runtime_handler(w->pod, &request.runtime_handler, &w->error);
    if (err == 0) {
        err = config_sandbox(w->pod, w->attempt, &arena, &request.config, &w->error);
    }
    if (err == 0) {
        runtime_call(kubelet_of(w), CRI_RUN_SANDBOX, &request, sandbox_runs, w);
    } else {
        work_settle(w, err, NULL);
    }
}

/* The containers of a deleted pod are not needed again. Removing its sandbox tears down the network
 * once; stopping it first would do that twice. After a failure, stopping is enough for the pod to
 * end. */
static void work_stop_sandbox(struct work *w)
{
    const struct kubelet_worker *worker = w->pod->worker;
    enum cri_method how =
        worker->deleting && worker->failures == 0 ? CRI_REMOVE_SANDBOX : CRI_STOP_SANDBOX;

    shims_leave(w->pod);
    if (w->id == NULL) {
        work_settle(w, 0, NULL); /* the runtime has lost it */
    } else {
        runtime_call(kubelet_of(w), how, CRI_SANDBOX(w->id), work_done, w);
    }
}

/* --- images ----------------------------------------------------------------------------------- */

static void work_ask_image(struct work *w, cri_done_fn *done)
{
    runtime_call(kubelet_of(w), CRI_IMAGE_STATUS, CRI_IMAGE(w->image), done, w);
}

static void image_known(void *ctx, const struct cri_result *result)
{
    struct work *w = ctx;

    if (!work_has_failed(w, result)) {
        const Cri__ImageStatusResponse *status = result->answer;
        uint64_t took_ms = loop_now_ms(kubelet_of(w)->loop) - w->began_ms;
        bool present = status->image != NULL;

        if (present && w->what == KUBELET_PULL_IMAGE) {
            pulls_end(&w->pull, kubelet_of(w), status->image);
        } else if (present) {
            present = pulls_allow(w->pod, w->image, status->image);
        }

        work_end(w, &(struct kubelet_answer){.ok = true,
                                             .present = present,
                                             .size_bytes =
                                                 status->image != NULL ? status->image->size : 0,
                                             .took_ms = (int64_t)took_ms});
    }
}

static void image_pulled(void *ctx, const struct cri_result *result);

/* Finds the credentials for the image in the pod's secrets, on the node and from its providers. */
static void find_credentials(struct work *w,
                             const char *image,
                             struct arena *arena,
                             struct kubelet_credentials *ret)
{
    const struct kubelet_lookup objects = references_lookup(w->pod);
    bool warns_after_failure = kube_gates_minor(&kubelet_of(w)->settings.gates) >= 37;
    BUF(missing);

    kubelet_credentials(pod_object(w->pod), &objects, registries_read(kubelet_of(w), arena), image,
                        arena, ret, &missing);
    providers_append(&w->providers, arena, ret);
    if (missing.len > 0 &&
        (warns_after_failure ? w->tried > 0 && w->tried >= ret->n : w->tried == 0)) {
        char text[512];

        (void)snprintf(text, sizeof text,
                       "Unable to retrieve some image pull secrets (%.*s); attempting to pull the "
                       "image may not succeed.",
                       (int)(missing.len < 400 ? missing.len : 400), (const char *)missing.data);
        pod_event(w->pod, KUBELET_WHOLE_POD, true, "FailedToRetrieveImagePullSecret", text);
    }
}

/* False if all credentials have been tried. */
static bool work_pull_image(struct work *w)
{
    Cri__ImageSpec image = {.image = w->image};
    Cri__PullImageRequest request = {.image = &image};
    struct kubelet_credentials credentials;
    Cri__AuthConfig auth;
    ARENA(arena);
    int err = config_sandbox(w->pod, w->pod->worker->attempts - 1, &arena, &request.sandbox_config,
                             &w->error);

    if (err == 0) {
        find_credentials(w, image.image, &arena, &credentials);
    }
    if (err == 0 && w->tried > 0 && w->tried >= credentials.n) {
        return false;
    }
    if (err == 0 && credentials.n > 0) {
        const struct kubelet_credential *c = &credentials.items[w->tried];

        auth = (Cri__AuthConfig){
            .username = c->username, .password = c->password, .identity_token = c->identity_token};
        request.auth = &auth;
        err = pulls_try(&w->pull, c, &w->error);
    }
    if (err == 0) {
        list_push_back(&w->pod->pulls, &w->node);
        runtime_call(kubelet_of(w), CRI_PULL, &request, image_pulled, w);
    } else {
        work_settle(w, err, NULL);
    }
    return true;
}

static void previous_image_known(void *ctx, const struct cri_result *result)
{
    const Cri__ImageStatusResponse *status = result->answer;
    struct work *w = ctx;

    if (work_has_failed(w, result)) {
        return;
    }
    if (w->pod->worker->deleting || w->pod->worker->over) {
        work_settle(w, KVS_E_CANCELED, NULL);
    } else {
        pulls_begin(&w->pull, w->pod, w->container, w->image, status->image);
        (void)work_pull_image(w); /* the first attempt is always made */
    }
}

static void providers_asked(struct providers_query *q)
{
    work_ask_image(container_of(q, struct work, providers), previous_image_known);
}

static void abandoned_image_known(void *ctx, const struct cri_result *result)
{
    const Cri__ImageStatusResponse *status = result->answer;
    struct work *w = ctx;

    if (status != NULL && status->image != NULL) {
        pulls_end(&w->pull, kubelet_of(w), status->image);
    }
    work_free(w);
}

/* The record of who may use the image is still kept. */
static void abandoned_pull_ended(struct work *w, const struct cri_result *result)
{
    if (result->status == RPC_OK) {
        work_ask_image(w, abandoned_image_known);
        return;
    }
    if (!w->unsure && result->status != RPC_UNAVAILABLE) {
        pulls_end(&w->pull, kubelet_of(w), NULL);
    }
    work_free(w);
}

void carry_abandon_pulls(struct pod *p)
{
    struct list *it;

    while ((it = list_pop_front(&p->pulls)) != NULL) {
        struct work *pull = list_entry(it, struct work, node);
        struct work *w = kvs_calloc(1, sizeof *w); /* takes over the hold on the pod */

        *w = (struct work){
            .kubelet = p->kubelet, .pod = p, .what = pull->what, .container = pull->container};
        pull->pod = NULL;
        work_settle(w, KVS_E_CANCELED, NULL);
    }
}

static void image_pulled(void *ctx, const struct cri_result *result)
{
    struct work *w = ctx;

    if (w->pod == NULL) {
        abandoned_pull_ended(w, result);
        return;
    }
    list_remove(&w->node);
    if (result->status != RPC_OK && !kubelet_of(w)->stopping) {
        w->tried++;
        /* A pull has no deadline of ours, so a timeout is the registry's. */
        w->unsure = w->unsure || result->status == RPC_UNAVAILABLE;
        if (work_pull_image(w)) {
            return;
        }
        if (!w->unsure) {
            pulls_end(&w->pull, kubelet_of(w), NULL);
        }
    }
    if (!work_has_failed(w, result)) {
        work_ask_image(w, image_known);
    }
}

/* --- containers ------------------------------------------------------------------------------- */

static void container_made(void *ctx, const struct cri_result *result)
{
    struct work *w = ctx;

    if (!work_has_failed(w, result)) {
        const Cri__CreateContainerResponse *made = result->answer;

        work_end(w, &(struct kubelet_answer){.ok = true, .id = made->container_id});
    }
}

static void container_image_known(void *ctx, const struct cri_result *result)
{
    struct work *w = ctx;
    Cri__CreateContainerRequest request = {0};
    ARENA(arena);
    int err;

    if (work_has_failed(w, result)) {
        return;
    }
    if (strcmp(w->image, w->pod->worker->containers[w->container].image) != 0) {
        work_fail(w, NULL, "the image has changed"); /* the new one has not been checked */
        return;
    }
    err = config_container(w->pod, w->container, w->attempt,
                           ((const Cri__ImageStatusResponse *)result->answer)->image, &arena,
                           &request, &w->error);
    if (err == 0) {
        runtime_call(kubelet_of(w), CRI_CREATE, &request, container_made, w);
    } else {
        work_settle(w, err, "CreateContainerConfigError");
    }
}

static void devices_ready(void *ctx, int err, const char *why)
{
    struct work *w = ctx;

    if (err != 0) {
        work_fail(w, "CreateContainerConfigError", why);
    } else {
        work_ask_image(w, container_image_known);
    }
}

/* --- container status ------------------------------------------------------------------------- */

static enum kubelet_state state_of(Cri__ContainerState state)
{
    return state == CRI_RUNNING   ? KUBELET_RUNNING
           : state == CRI_CREATED ? KUBELET_WAITING
                                  : KUBELET_EXITED;
}

/* The result borrows from `c` and from `message`, which receives the termination message. */
static struct kubelet_seen seen_of(const struct pod *p,
                                   int container,
                                   const Cri__ContainerStatus *c,
                                   struct kvs_view output,
                                   struct buf *message)
{
    struct kubelet_seen seen = {
        .id = c->id,
        .image = c->image->image,
        .image_id = c->image_ref,
        .state = state_of(c->state),
        .attempt = c->metadata->attempt,
        .started_ms = c->started_at / 1000000,
        .finished_ms = c->finished_at / 1000000,
        .exit_code = c->exit_code,
        .reason = c->reason,
        .message = c->message,
        .outdated = cri_is_outdated(CRI_PAIRS(c, annotations), pod_container(p, container))};

    if (seen.state == KUBELET_EXITED) {
        message_read(p, container, c, output, message);
        buf_append_u8(message, 0);
        seen.message = (const char *)message->data;
    }
    return seen;
}

static const char *state_name(Cri__ContainerState state)
{
    return state == CRI_CREATED   ? "created"
           : state == CRI_RUNNING ? "running"
           : state == CRI_EXITED  ? "exited"
                                  : "unknown";
}

static bool is_id(int64_t id)
{
    return id >= 0 && id <= INT32_MAX;
}

/* NULL if it is unknown, or has an ID for which the API server would reject the whole status. */
static const char *write_user(const Cri__LinuxContainerUser *user, struct buf *to)
{
    if (user == NULL || !is_id(user->uid) || !is_id(user->gid)) {
        return NULL;
    }
    buf_printf(to, "{\"linux\":{\"uid\":%d,\"gid\":%d,\"supplementalGroups\":[", (int)user->uid,
               (int)user->gid);
    for (size_t i = 0; i < user->n_supplemental_groups; i++) {
        if (!is_id(user->supplemental_groups[i])) {
            return NULL;
        }
        buf_printf(to, "%s%d", i > 0 ? "," : "", (int)user->supplemental_groups[i]);
    }
    buf_append(to, "]}}", sizeof "]}}");
    return (const char *)to->data;
}

static bool knows_end(const struct kubelet_container *c, const struct kubelet_seen *seen)
{
    return c->run.finished_ms == seen->finished_ms || c->last.finished_ms == seen->finished_ms;
}

static void see(struct pod *p, int container, const Cri__ContainerStatus *c, struct kvs_view output)
{
    const struct kubelet_container *known = &p->worker->containers[container];
    struct kubelet_seen seen;
    bool is_new_end;
    BUF(message);
    BUF(user);

    seen = seen_of(p, container, c, output, &message);
    seen.user = write_user(c->user->linux, &user);
    log_info(p->kubelet->log, "state of a container", LOG_STR("pod", p->worker->name),
             LOG_STR("container", p->worker->containers[container].name), LOG_STR("id", c->id),
             LOG_U64("attempt", c->metadata->attempt), LOG_STR("state", state_name(c->state)),
             LOG_I64("exit-code", c->exit_code), LOG_STR("reason", cri_text(c->reason)));
    is_new_end = seen.state == KUBELET_EXITED && !knows_end(known, &seen);
    /* containerd 2 reports this when a shim has crashed, but leaves its containers running. */
    if (is_new_end && c->state == CRI_EXITED && c->exit_code == UNKNOWN_EXIT_CODE) {
        cgroups_kill_container(p, c->id);
    }
    kubelet_worker_see(p->worker, (size_t)container, &seen, kubelet_now_ms(p->kubelet));
    if (is_new_end && knows_end(known, &seen)) { /* a busy worker takes it at a later poll */
        measures_exited(p->kubelet, known->role, &seen);
    }
}

/* The container was started or stopped. The worker gets its new status along with the answer. */
static void container_known(void *ctx, const struct cri_result *result, struct kvs_view output)
{
    struct work *w = ctx;
    struct pod *p = w->pod;
    int container = w->container;
    bool starts = w->what == KUBELET_START;
    const Cri__ContainerStatusResponse *status = result->answer;

    if (!starts && status != NULL) {
        see(p, container, status->status, output);
    }
    pod_hold(p); /* the pod must outlive the answer */
    work_end(w, &(struct kubelet_answer){.ok = true});
    pod_release(p);
    if (starts && status != NULL && !p->kubelet->stopping) {
        see(p, container, status->status, output);
    }
    pod_step(p);
}

static void work_inspect(struct work *w)
{
    message_fetch_status(w->pod, w->container, w->id, container_known, w);
}

static void container_changed(void *ctx, const struct cri_result *result)
{
    struct work *w = ctx;

    if (!work_has_failed(w, result)) {
        work_inspect(w);
    }
}

/* --- start, stop and hooks -------------------------------------------------------------------- */

static yyjson_mut_val *hook_of(const struct work *w, const char *name)
{
    return kube_json_get(kube_json_get(pod_container(w->pod, w->container), "lifecycle"), name);
}

static void post_start_done(void *ctx, enum kubelet_probe_answer answer, const char *output)
{
    struct work *w = ctx;

    work_end(
        w, &(struct kubelet_answer){.ok = answer == KUBELET_PROBE_OK, .id = w->id, .text = output});
}

/* A command ends with its container. A request to another host may not. */
static void work_post_start(struct work *w)
{
    bool is_command = kube_json_get(hook_of(w, "postStart"), "exec") != NULL;

    handler_hook(w->pod, w->container, "postStart", is_command ? COMMAND_MS : HOOK_MS,
                 post_start_done, w);
}

static void container_runs(struct work *w)
{
    rotation_link(w->pod, w->container, w->pod->worker->containers[w->container].restarts, w->id);
    work_inspect(w);
}

/* An interrupted call may have started the container although it failed. */
static void container_checked(void *ctx, const struct cri_result *result)
{
    struct work *w = ctx;
    const Cri__ContainerStatusResponse *status = result->answer;

    if (status != NULL && status->status->started_at != 0) {
        container_runs(w);
        return;
    }
    w->unsure = w->unsure || is_unsure(result);
    w->answer.id = status != NULL ? status->status->image_ref : NULL;
    work_fail(w, NULL, cri_text(w->why));
}

static void container_begun(void *ctx, const struct cri_result *result)
{
    struct work *w = ctx;
    char text[CALL_TEXT_MAX];

    if (result->status == RPC_OK) {
        container_runs(w);
        return;
    }
    work_read_error(w, result, text);
    w->why = kvs_strdup(text);
    runtime_call(kubelet_of(w), CRI_CONTAINER_STATUS, CRI_CONTAINER(w->id), container_checked, w);
}

static void container_removed(void *ctx, const struct cri_result *result)
{
    struct work *w = ctx;

    if (result->status == RPC_NOT_FOUND || !work_has_failed(w, result)) {
        work_end(w, &(struct kubelet_answer){.ok = true});
    }
}

static void work_stop_container(struct work *w)
{
    runtime_call(kubelet_of(w), CRI_STOP, CRI_STOP_IN(w->id, w->grace_s), container_changed, w);
}

static void pre_stop_done(void *ctx, enum kubelet_probe_answer answer, const char *output)
{
    struct work *w = ctx;

    (void)output;
    if ((answer == KUBELET_PROBE_FAILED || answer == KUBELET_PROBE_BROKEN) &&
        !kubelet_of(w)->stopping) {
        pod_event(w->pod, w->container, true, "FailedPreStopHook", "PreStopHook failed");
    }
    work_end(w, &(struct kubelet_answer){.ok = true});
}

static void container_inspected(void *ctx, const struct cri_result *result, struct kvs_view output);

static void container_halted(void *ctx, const struct cri_result *result)
{
    struct work *w = ctx;

    (void)result;
    message_fetch_status(w->pod, w->container, w->id, container_inspected, w);
}

static void container_inspected(void *ctx, const struct cri_result *result, struct kvs_view output)
{
    struct work *w = ctx;
    struct pod *p = w->pod;
    const Cri__ContainerStatusResponse *status = result->answer;

    if (status != NULL && status->status->state == CRI_UNKNOWN && w->what != KUBELET_STOP) {
        /* It may still be running, and no second instance may start next to it. */
        w->what = KUBELET_STOP;
        runtime_call(kubelet_of(w), CRI_STOP, CRI_STOP_IN(w->id, p->worker->grace_s),
                     container_halted, w);
        return;
    }
    pod_release(p);
    if (status != NULL && !p->kubelet->stopping) {
        see(p, w->container, status->status, output);
    }
    kvs_free(w->id);
    kvs_free(w);
    pod_step(p);
}

void carry_inspect(struct pod *p, int container, const char *id)
{
    struct work *w;

    if (runtime_is_pending(p->kubelet, CRI_CONTAINER_STATUS, id)) {
        return;
    }
    w = kvs_calloc(1, sizeof *w);
    w->kubelet = p->kubelet;
    w->pod = p;
    w->what = KUBELET_DO_COUNT;
    w->container = container;
    w->id = kvs_strdup(id);
    pod_hold(p);
    message_fetch_status(w->pod, w->container, w->id, container_inspected, w);
}

/* --- volumes ---------------------------------------------------------------------------------- */

static void volumes_owned(void *ctx)
{
    struct work *w = ctx;

    if (w->what == KUBELET_CREATE && !kubelet_of(w)->stopping) {
        devices_before_start(w->pod, w->container, devices_ready, w);
    } else {
        work_end(w, &(struct kubelet_answer){.ok = true});
    }
}

static void volumes_mounted(void *ctx, const char *why)
{
    struct work *w = ctx;

    tally_step_ended(w->pod, TALLY_CSI, why == NULL);
    if (why != NULL) {
        work_fail(w, NULL, why);
    } else {
        claims_own(w->pod, w->what == KUBELET_CREATE ? w->container : 0, volumes_owned, w);
    }
}

static void externals_mounted(void *ctx, const char *why)
{
    struct work *w = ctx;

    tally_step_ended(w->pod, TALLY_EXTERNAL, why == NULL);
    if (why != NULL) {
        work_fail(w, NULL, why);
    } else {
        csi_mount(w->pod, volumes_mounted, w);
    }
}

static void disks_mounted(void *ctx, const char *why)
{
    struct work *w = ctx;

    tally_step_ended(w->pod, TALLY_LOCAL, why == NULL);
    if (why != NULL) {
        work_settle(w, error_set(&w->error, KVS_E_IO, "%s", why), NULL);
    } else {
        external_mount(w->pod, externals_mounted, w);
    }
}

static void shares_mounted(void *ctx, const char *why)
{
    struct work *w = ctx;

    tally_step_ended(w->pod, TALLY_NFS, why == NULL);
    if (why != NULL) {
        work_settle(w, error_set(&w->error, KVS_E_IO, "%s", why), NULL);
    } else {
        local_devices_mount(w->pod, disks_mounted, w);
    }
}

static void work_mount(struct work *w)
{
    int err = 0;

    tally_begin(w->pod);
    if (w->what == KUBELET_PREPARE) { /* otherwise volumes_ensure does it */
        err = volumes_prepare(w->pod, &w->error);
        tally_step_ended(w->pod, TALLY_FILES, err == 0);
    }
    if (err == 0) {
        nfs_mount(w->pod, shares_mounted, w);
    } else {
        work_settle(w, err, NULL);
    }
}

static void cgroup_made(void *ctx, const char *why)
{
    if (why != NULL) {
        work_fail(ctx, "FailedCreatePodContainer", why);
    } else {
        work_mount(ctx);
    }
}

/* An ephemeral container may be the first to use a volume. */
static bool may_add_volumes(const struct work *w)
{
    struct corev1_container spec = JSON_AS(corev1_container, pod_container(w->pod, w->container));

    return w->pod->worker->containers[w->container].role == KUBELET_EPHEMERAL &&
           (FIELD_IS_SET(spec, volumeMounts) || FIELD_IS_SET(spec, volumeDevices));
}

/* --- dispatch --------------------------------------------------------------------------------- */

static void claims_prepared(void *ctx, const char *why)
{
    struct work *w = ctx;
    bool is_pod = w->what == KUBELET_PREPARE;

    if (why != NULL) {
        work_fail(w, is_pod ? "FailedPrepareDynamicResources" : "CreateContainerConfigError", why);
    } else if (is_pod) {
        cgroups_prepare(w->pod, cgroup_made, w);
    } else if (may_add_volumes(w)) {
        work_mount(w);
    } else {
        devices_before_start(w->pod, w->container, devices_ready, w);
    }
}

static void work_has_turn(struct pod_turn *turn)
{
    struct work *w = container_of(turn, struct work, turn);

    if (kubelet_of(w)->stopping) {
        work_settle(w, KVS_E_UNAVAILABLE, NULL);
    } else if (turn->abandoned) {
        error_set(&w->error, KVS_E_CANCELED, "the pod has ended before its turn to start");
        work_settle(w, KVS_E_CANCELED, NULL);
    } else if (w->what == KUBELET_RUN_SANDBOX) {
        work_run_sandbox(w);
    } else if (w->what == KUBELET_STOP_SANDBOX) {
        work_stop_sandbox(w);
    } else {
        runtime_call(kubelet_of(w), CRI_START, CRI_CONTAINER(w->id), container_begun, w);
    }
}

/* The pod's references have been fetched, as far as that was possible. */
static void work_references_fetched(struct references_wait *wait)
{
    struct work *w = container_of(wait, struct work, wait);

    if (kubelet_of(w)->stopping) {
        work_fail(w, NULL, "the kubelet is stopping");
    } else if (w->what == KUBELET_RUN_SANDBOX) {
        pod_turn_take(w->pod, &w->turn, w->what, work_has_turn);
    } else if (w->what == KUBELET_PULL_IMAGE) {
        providers_ask(w->pod, w->image, &w->providers, providers_asked);
    } else if (w->what == KUBELET_LOOK_IMAGE) {
        work_ask_image(w, image_known);
    } else {
        dra_prepare(w->pod, claims_prepared, w);
    }
}

/* A supervisor runs the process. Effects succeed without action, except that create and start fail
 * until the process runs. */
static void work_leave(struct work *w)
{
    bool waits = w->what == KUBELET_CREATE || w->what == KUBELET_START;

    if (w->what == KUBELET_STOP) {
        kubelet_worker_miss(w->pod->worker, (size_t)w->container, kubelet_now_ms(kubelet_of(w)));
    }
    error_set(&w->error, KVS_E_UNAVAILABLE, "the process is not running");
    work_settle(w, waits ? KVS_E_UNAVAILABLE : 0, NULL);
    w->answer.id = w->pod->worker->uid;
    w->answer.present = true;
}

/* Fails the effect if the spec has a string with a NUL byte. Returns true if it did. */
static bool work_refuses_nul(struct work *w)
{
    int err = 0;

    if (w->what == KUBELET_PREPARE || w->what == KUBELET_RUN_SANDBOX) {
        err = kubelet_refuse_nul_in_pod(pod_object(w->pod), &w->error);
    } else if (w->what == KUBELET_LOOK_IMAGE || w->what == KUBELET_PULL_IMAGE ||
               w->what == KUBELET_CREATE) {
        err = kubelet_refuse_nul(pod_container(w->pod, w->container), "container", &w->error);
    }
    if (err != 0) {
        work_settle(w, err, w->what == KUBELET_PREPARE ? "Failed" : NULL);
    }
    return err != 0;
}

static void work_begin(struct work *w)
{
    if (work_refuses_nul(w)) {
        return;
    }
    if (w->pod->process != NULL) {
        work_leave(w);
    } else if (w->what == KUBELET_PREPARE || w->what == KUBELET_CREATE ||
               w->what == KUBELET_PULL_IMAGE || w->what == KUBELET_RUN_SANDBOX ||
               (w->what == KUBELET_LOOK_IMAGE && pulls_need_references(w->pod))) {
        w->wait.done = work_references_fetched;
        references_fetch(w->pod, &w->wait);
    } else if (w->what == KUBELET_LOOK_IMAGE) {
        work_ask_image(w, image_known);
    } else if (w->what == KUBELET_START || w->what == KUBELET_STOP_SANDBOX) {
        pod_turn_take(w->pod, &w->turn, w->what, work_has_turn);
    } else if (w->what == KUBELET_REMOVE) {
        runtime_call(kubelet_of(w), CRI_REMOVE, CRI_CONTAINER(w->id), container_removed, w);
    } else if (w->what == KUBELET_POST_START) {
        work_post_start(w);
    } else if (w->what == KUBELET_PRE_STOP) {
        handler_hook(w->pod, w->container, "preStop", w->grace_s * 1000, pre_stop_done, w);
    } else {
        kvs_assert(w->what == KUBELET_STOP || w->what == KUBELET_HURRY);
        work_stop_container(w);
    }
}

/* Lets the attempts of a container be traced in the log. */
static void work_log(const struct work *w)
{
    const struct kubelet_worker *worker = w->pod->worker;

    if (w->what == KUBELET_LOOK_IMAGE || w->what == KUBELET_PREPARE) {
        return;
    }
    log_info(kubelet_of(w)->log, "next step of a pod", LOG_STR("what", kubelet_do_name(w->what)),
             LOG_STR("pod", worker->name),
             LOG_STR("container", w->container != KUBELET_WHOLE_POD
                                      ? worker->containers[w->container].name
                                      : ""),
             LOG_STR("id", cri_text(w->id)), LOG_U64("attempt", w->attempt));
}

void carry_out(struct pod *p, const struct kubelet_effect *effect)
{
    struct work *w = kvs_calloc(1, sizeof *w);

    w->kubelet = p->kubelet;
    w->pod = p;
    w->what = effect->what;
    w->container = effect->container;
    w->attempt = effect->attempt;
    w->grace_s = effect->grace_s;
    w->began_ms = loop_now_ms(p->kubelet->loop);
    if (effect->id != NULL) {
        w->id = kvs_strdup(effect->id);
    }
    if (w->what == KUBELET_LOOK_IMAGE || w->what == KUBELET_PULL_IMAGE ||
        w->what == KUBELET_CREATE) {
        w->image = kvs_strdup(kubelet_wanted_image(&p->worker->containers[w->container]));
    }
    pod_hold(p);
    work_log(w);
    work_begin(w);
}
