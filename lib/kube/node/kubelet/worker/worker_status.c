/* Writes a pod's status as a strategic merge patch. Such a patch leaves absent fields unchanged, so
 * conditions set their missing fields to null. */
#include <string.h>

#include "base/saturate.h"
#include "base/utf8.h"
#include "base/view.h"
#include "kube/node/kubelet/worker/worker_int.h"
#include "kube/object/text/timestamp.h"
#include "kube/node/kubelet/worker/restart_rules.h"

enum { MESSAGES_MAX = 12 * 1024 }; /* of all containers of a pod together */

/* Containers and runtimes write any bytes; the API server takes only UTF-8. */
static void write_cut(struct buf *to, const char *text, size_t bytes_max)
{
    utf8_append_json(to, text != NULL ? view_make(text, strnlen(text, bytes_max)) : view_str(""));
}

static void write_text(struct buf *to, const char *text)
{
    write_cut(to, text, SIZE_MAX >> 1);
}

static void write_time(struct buf *to, int64_t ms)
{
    char text[KUBE_TIME_TEXT_MAX];

    if (ms == 0) {
        buf_append_str(to, "null");
        return;
    }
    (void)kube_time_print((struct kube_time){.seconds = ms / 1000}, text);
    buf_printf(to, "\"%s\"", text);
}

/* --- phase ------------------------------------------------------------------------------------ */

/* How many of the pod's containers are in a state. */
struct tally {
    bool init_failed;
    bool init_pending;
    bool any_runs; /* or is being started */
    unsigned mains;
    unsigned waiting; /* for their first start */
    unsigned exited;  /* for good */
    unsigned succeeded;
};

static struct tally tally_of(const struct kubelet_worker *w)
{
    struct tally t = {0};

    for (size_t i = 0; i < w->n_containers; i++) {
        const struct kubelet_container *c = &w->containers[i];
        bool stopped = c->state == KUBELET_EXITED || (c->state == KUBELET_WAITING && c->has_last);
        int exit_code = c->state == KUBELET_EXITED ? c->run.exit_code : c->last.exit_code;

        t.any_runs = t.any_runs || c->state == KUBELET_RUNNING || c->doing == KUBELET_START;
        if (c->role == KUBELET_INIT && !c->passed) {
            bool runs_again = c->restart != KUBELET_NO_RESTART ||
                              kubelet_rule_for(c->rules, exit_code) != KUBELET_NO_RULE ||
                              (w->may_restart_all && c->state == KUBELET_WAITING);

            t.init_failed = t.init_failed || (stopped && exit_code != 0 && !runs_again);
            t.init_pending = t.init_pending || !stopped;
        } else if (c->role == KUBELET_SIDECAR && !c->passed) {
            t.init_pending = t.init_pending || (c->state == KUBELET_RUNNING && !c->started);
        } else if (c->role == KUBELET_MAIN) {
            t.mains++;
            t.waiting += container_shown_state(c) == KUBELET_WAITING && !c->has_last;
            t.exited += container_is_over(w, c);
            t.succeeded += stopped && exit_code == 0;
        }
    }
    return t;
}

/* Nothing is started any more. */
static bool is_done(const struct kubelet_worker *w, const struct tally *t)
{
    return worker_is_ending(w) || (!w->restarting && (t->init_failed || t->exited == t->mains));
}

/* The phase is final only when nothing runs; controllers that replace the pod rely on that. */
const char *kubelet_worker_phase(const struct kubelet_worker *w)
{
    struct tally t = tally_of(w);

    if (w->final) {
        return w->failed ? "Failed" : "Succeeded";
    }
    if (!t.any_runs && is_done(w, &t)) {
        return !w->failed && t.succeeded == t.mains ? "Succeeded" : "Failed";
    }
    return t.waiting > 0 || t.init_pending ? "Pending" : "Running";
}

/* --- containers ------------------------------------------------------------------------------- */

static void write_id(const char *runtime, const char *id, struct buf *to)
{
    buf_printf(to, "\"containerID\":\"%s://%s\"", runtime, id);
}

static bool has_messages(const struct kubelet_worker *w)
{
    return w->refusals < WORKER_BRIEF_AFTER;
}

static void write_terminated(const struct kubelet_worker *w,
                             const struct kubelet_run *run,
                             const char *runtime,
                             struct buf *to)
{
    buf_append_str(to, "{\"terminated\":{");
    if (run->id != NULL) {
        write_id(runtime, run->id, to);
        buf_append_u8(to, ',');
    }
    buf_printf(to, "\"exitCode\":%d,\"finishedAt\":", run->exit_code);
    write_time(to, run->finished_ms);
    if (run->message != NULL && has_messages(w)) {
        buf_append_str(to, ",\"message\":");
        write_cut(to, run->message, MESSAGES_MAX / w->n_containers);
    }
    buf_append_str(to, ",\"reason\":");
    write_text(to, run->reason != NULL ? run->reason : run->exit_code == 0 ? "Completed" : "Error");
    buf_append_str(to, ",\"startedAt\":");
    write_time(to, run->started_ms);
    buf_append_str(to, "}}");
}

static void
write_waiting(const struct kubelet_worker *w, const struct kubelet_container *c, struct buf *to)
{
    const char *first =
        w->containers[0].role != KUBELET_MAIN ? "PodInitializing" : "ContainerCreating";

    buf_append_str(to, "{\"waiting\":{");
    if (c->why != NULL && has_messages(w)) {
        buf_append_str(to, "\"message\":");
        write_text(to, c->why);
        buf_append_u8(to, ',');
    }
    buf_printf(to, "\"reason\":\"%s\"}}", c->waiting != NULL ? c->waiting : first);
}

/* An init container that has done its work, and of which neither the runtime nor the stored status
 * has a record. */
static bool is_forgotten(const struct kubelet_container *c)
{
    return c->role == KUBELET_INIT && c->passed && c->state == KUBELET_WAITING && !c->has_last;
}

static void write_state(const struct kubelet_worker *w,
                        const struct kubelet_container *c,
                        const char *runtime,
                        struct buf *to)
{
    switch (is_forgotten(c) ? KUBELET_EXITED : container_shown_state(c)) {
    case KUBELET_RUNNING:
        buf_append_str(to, "{\"running\":{\"startedAt\":");
        write_time(to, c->run.started_ms);
        buf_append_str(to, "}}");
        break;
    case KUBELET_EXITED:
        write_terminated(w, &c->run, runtime, to);
        break;
    case KUBELET_WAITING:
        write_waiting(w, c, to);
        break;
    }
}

static void write_container(const struct kubelet_worker *w,
                            const struct kubelet_container *c,
                            const char *runtime,
                            struct buf *to)
{
    const struct kubelet_run *run =
        container_shown_state(c) == KUBELET_WAITING ? &c->last : &c->run;

    buf_append_u8(to, '{');
    if (run->id != NULL) {
        write_id(runtime, run->id, to);
        buf_append_u8(to, ',');
    }
    buf_append_str(to, "\"image\":");
    write_text(to, run->image != NULL ? run->image : c->image);
    buf_append_str(to, ",\"imageID\":");
    write_text(to, run->image_id);
    buf_append_str(to, ",\"lastState\":");
    if (c->has_last) {
        write_terminated(w, &c->last, runtime, to);
    } else {
        buf_append_str(to, "{}");
    }
    buf_printf(to, ",\"name\":\"%s\",\"ready\":%s,\"restartCount\":%u,", c->name,
               c->ready || is_forgotten(c) ? "true" : "false",
               (unsigned)saturate_int32(c->restarts));
    if (c->role != KUBELET_EPHEMERAL) {
        buf_printf(to, "\"started\":%s,", c->started ? "true" : "false");
    }
    buf_append_str(to, c->resources != NULL ? c->resources : "");
    buf_append_str(to, c->health != NULL ? c->health : "");
    buf_append_str(to, "\"state\":");
    write_state(w, c, runtime, to);
    if (run->user != NULL) {
        buf_printf(to, ",\"user\":%s", run->user);
    }
    if (c->mounts[w->recursive_mounts] != NULL) {
        buf_printf(to, ",\"volumeMounts\":%s", c->mounts[w->recursive_mounts]);
    }
    buf_append_u8(to, '}');
}

/* The container of this role whose name comes next; `after` NULL: the first. */
static const struct kubelet_container *next_by_name(const struct kubelet_worker *w,
                                                    enum kubelet_role role,
                                                    const struct kubelet_container *after)
{
    const struct kubelet_container *next = NULL;

    for (size_t i = 0; i < w->n_containers; i++) {
        const struct kubelet_container *c = &w->containers[i];

        if (c->role == role && (after == NULL || strcmp(c->name, after->name) > 0) &&
            (next == NULL || strcmp(c->name, next->name) < 0)) {
            next = c;
        }
    }
    return next;
}

/* Init containers and sidecars are listed in their order, the others by name. */
static const struct kubelet_container *next_in_list(const struct kubelet_worker *w,
                                                    enum kubelet_role role,
                                                    const struct kubelet_container *after)
{
    const struct kubelet_container *next = after != NULL ? after + 1 : w->containers;

    if (role != KUBELET_INIT) {
        return next_by_name(w, role, after);
    }
    return next < w->containers + w->n_containers && container_comes_first(next) ? next : NULL;
}

static void write_containers(const struct kubelet_worker *w,
                             const char *list,
                             enum kubelet_role role,
                             const char *runtime,
                             struct buf *to)
{
    const struct kubelet_container *c = next_in_list(w, role, NULL);

    if (c != NULL) {
        buf_printf(to, "\"%s\":[", list);
    }
    while (c != NULL) {
        write_container(w, c, runtime, to);
        c = next_in_list(w, role, c);
        buf_append_str(to, c != NULL ? "," : "],");
    }
}

/* --- conditions ------------------------------------------------------------------------------- */

struct condition {
    const char *type;
    bool is;
    int64_t since_ms;
    const char *reason;  /* NULL: none */
    const char *message; /* likewise */
};

static void write_generation(int64_t generation, struct buf *to)
{
    if (generation > 0) {
        buf_printf(to, "\"observedGeneration\":%lld,", (long long)generation);
    }
}

static void write_condition(int64_t generation, const struct condition *c, struct buf *to)
{
    bool first = to->len > 0 && to->data[to->len - 1] == '[';

    buf_printf(to, "%s{\"type\":\"%s\",\"status\":\"%s\",\"lastProbeTime\":null,", first ? "" : ",",
               c->type, c->is ? "True" : "False");
    write_generation(generation, to);
    buf_append_str(to, "\"lastTransitionTime\":");
    write_time(to, c->since_ms);
    if (c->reason != NULL) {
        buf_printf(to, ",\"reason\":\"%s\"", c->reason);
    } else {
        buf_append_str(to, ",\"reason\":null");
    }
    if (c->message != NULL) {
        buf_append_str(to, ",\"message\":");
        write_text(to, c->message);
        buf_append_u8(to, '}');
    } else {
        buf_append_str(to, ",\"message\":null}");
    }
}

/* "containers with unready status: [a b]" */
static void write_names(const struct kubelet_worker *w, bool init, struct buf *to)
{
    const char *gap = "";

    buf_printf(to, "containers with %s status: [", init ? "incomplete" : "unready");
    for (size_t i = 0; i < w->n_containers; i++) {
        const struct kubelet_container *c = &w->containers[i];

        if (init ? container_comes_first(c) && !container_lets_pass(c)
                 : container_is_service(c) && !c->ready) {
            buf_printf(to, "%s%s", gap, c->name);
            gap = " ";
        }
    }
    buf_append_str(to, "]");
    buf_append_u8(to, 0);
}

/* Job failure policies and disruption budgets treat disruptions differently from failures. */
static bool is_disrupted(const struct kubelet_worker *w)
{
    return w->failure != NULL && w->failure->disrupted;
}

/* `over`: the reason of a pod whose phase is final; else NULL. */
static void write_readiness(const struct kubelet_worker *w, const char *over, struct buf *to)
{
    struct condition containers = {"ContainersReady", w->containers_ready,
                                   w->since.containers_ready_ms, over, NULL};
    struct condition ready;
    BUF(unready);

    if (!containers.is && over == NULL) {
        write_names(w, false, &unready);
        containers.reason = "ContainersNotReady";
        containers.message = (const char *)unready.data;
    }
    ready = (struct condition){"Ready", w->ready, w->since.ready_ms, containers.reason,
                               containers.message};
    if (containers.is && !ready.is) {
        ready.reason = "ReadinessGatesNotReady";
        ready.message = w->closed_gates;
    }
    write_condition(w->generation, &ready, to);
    write_condition(w->generation, &containers, to);
}

static void write_sandbox(const struct kubelet_worker *w, const char *over, struct buf *to)
{
    struct condition c = {"PodReadyToStartContainers",
                          w->sandbox == KUBELET_SANDBOX_READY && over == NULL, w->since.sandbox_ms,
                          NULL, NULL};

    if (!c.is && w->explains_sandbox) {
        c.reason = "PodSandboxNotReady";
        c.message = w->sandbox_id == NULL ? "no pod sandbox exists" : "pod sandbox is not ready";
    }
    write_condition(w->generation, &c, to);
}

static void write_initialized(const struct kubelet_worker *w, bool succeeded, struct buf *to)
{
    struct condition c = {"Initialized", w->initialized, w->since.initialized_ms,
                          succeeded ? "PodCompleted" : NULL, NULL};
    BUF(incomplete);

    if (!c.is) {
        write_names(w, true, &incomplete);
        c.reason = "ContainersNotInitialized";
        c.message = (const char *)incomplete.data;
    }
    write_condition(w->generation, &c, to);
}

static void write_restarting(const struct kubelet_worker *w, const char *over, struct buf *to)
{
    struct condition c = {"AllContainersRestarting", w->restarting && !worker_is_ending(w),
                          w->since.restarting_ms, over, NULL};

    if (c.is) {
        c.reason = "RestartAllContainersStarted";
        c.message = "container exited with restart policy rule";
    }
    write_condition(w->generation, &c, to);
}

static const char *const resize_types[] = {"PodResizePending", "PodResizeInProgress"};

static void write_resize_order(const struct kubelet_worker *w, struct buf *to)
{
    for (size_t i = 0; w->resize != NULL && i < KUBELET_RESIZE_STAGES; i++) {
        if (w->resize[i].reason != NULL) {
            buf_printf(to, "{\"type\":\"%s\"},", resize_types[i]);
        }
    }
}

/* These come first in the list. */
static void write_resize(const struct kubelet_worker *w, struct buf *to)
{
    for (size_t i = 0; w->resize != NULL && i < KUBELET_RESIZE_STAGES; i++) {
        const struct kubelet_resize_condition *c = &w->resize[i];
        bool has_reason = c->reason != NULL && c->reason[0] != '\0';

        if (c->reason == NULL) {
            buf_printf(to, "%s{\"type\":\"%s\",\"$patch\":\"delete\"}", i > 0 ? "," : "",
                       resize_types[i]);
        } else {
            write_condition(w->generation > 0 ? c->generation : 0,
                            &(struct condition){resize_types[i], true, c->since_ms,
                                                has_reason ? c->reason : NULL,
                                                has_reason ? c->message : NULL},
                            to);
        }
    }
}

static void write_conditions(const struct kubelet_worker *w, const char *phase, struct buf *to)
{
    bool succeeded = strcmp(phase, "Succeeded") == 0;
    const char *over = strcmp(phase, "Failed") == 0 ? "PodFailed" : NULL;

    if (succeeded) {
        over = "PodCompleted";
    }
    if (is_disrupted(w)) {
        write_condition(w->generation,
                        &(struct condition){"DisruptionTarget", true, w->since.failed_ms,
                                            "TerminationByKubelet", w->failure->message},
                        to);
    }
    if (w->may_restart_all) {
        write_restarting(w, over, to);
    }
    write_sandbox(w, over, to);
    write_initialized(w, succeeded, to);
    write_readiness(w, over, to);
    if (!w->scheduled_known) {
        write_condition(w->generation,
                        &(struct condition){"PodScheduled", true, w->started_ms, NULL, NULL}, to);
    } else if (w->generation > 0) {
        buf_append_str(to, ",{");
        write_generation(w->generation, to);
        buf_append_str(to, "\"type\":\"PodScheduled\",\"status\":\"True\"}");
    }
}

/* --- the complete status ---------------------------------------------------------------------- */

/* Address lists would otherwise be merged with the stored ones of an earlier sandbox. */
#define REPLACE "{\"$patch\":\"replace\"}"

/* A machine may have no address, and an empty one makes the whole status invalid. */
static void write_ips(const char *field, struct kvs_view first, const char *second, struct buf *to)
{
    if (first.len == 0) {
        return;
    }
    buf_printf(to, "\"%s\":\"%.*s\",\"%ss\":[{\"ip\":\"%.*s\"},", field, PRINT_VIEW(first), field,
               PRINT_VIEW(first));
    if (second != NULL && second[0] != '\0') {
        buf_printf(to, "{\"ip\":\"%s\"},", second);
    }
    buf_append_str(to, REPLACE "],");
}

static void write_addresses(const struct kubelet_worker *w, const char *host_ip, struct buf *to)
{
    struct kvs_view first = {0};
    const char *second = host_ip;

    (void)view_next_item(&second, &first);
    write_ips("hostIP", first, second, to);
    if (w->host_network && w->sandbox != KUBELET_SANDBOX_NONE) {
        write_ips("podIP", first, second, to);
    } else if (!w->host_network && w->ip != NULL) {
        write_ips("podIP", view_str(w->ip), w->second_ip, to);
    }
}

void kubelet_worker_print_status(const struct kubelet_worker *w,
                                 const char *uid,
                                 const char *runtime,
                                 const char *host_ip,
                                 struct buf *to)
{
    const char *phase = kubelet_worker_phase(w);

    if (w->defers_phase && !w->final) {
        phase = w->initialized && w->sandbox_id != NULL ? "Running" : "Pending";
    }
    buf_printf(to, "{\"metadata\":{\"uid\":\"%s\"},\"status\":{", uid);
    if (!w->rejected) {
        buf_append_str(to, "\"$setElementOrder/conditions\":[");
        write_resize_order(w, to);
        buf_append_str(to, is_disrupted(w) ? "{\"type\":\"DisruptionTarget\"}," : "");
        buf_append_str(to, w->may_restart_all ? "{\"type\":\"AllContainersRestarting\"}," : "");
        buf_append_str(to, "{\"type\":\"PodReadyToStartContainers\"},{\"type\":\"Initialized\"},"
                           "{\"type\":\"Ready\"},{\"type\":\"ContainersReady\"},"
                           "{\"type\":\"PodScheduled\"}],\"conditions\":[");
        write_resize(w, to);
        write_conditions(w, phase, to);
        buf_append_str(to, "],");
        write_containers(w, "containerStatuses", KUBELET_MAIN, runtime, to);
        write_containers(w, "initContainerStatuses", KUBELET_INIT, runtime, to);
        write_containers(w, "ephemeralContainerStatuses", KUBELET_EPHEMERAL, runtime, to);
        write_addresses(w, host_ip, to);
        buf_append_str(to, w->resources != NULL ? w->resources : "");
    }
    write_generation(w->generation, to);
    if (w->failure != NULL && strcmp(phase, "Failed") == 0) {
        buf_printf(to, "\"reason\":\"%s\",\"message\":", w->failure->reason);
        write_text(to, w->failure->message);
        buf_append_u8(to, ',');
    }
    buf_printf(to, "\"phase\":\"%s\",\"startTime\":", phase);
    write_time(to, w->started_ms);
    buf_append_str(to, "}}");
}

void kubelet_worker_write_status(struct kubelet_worker *w,
                                 const char *uid,
                                 const char *runtime,
                                 const char *host_ip,
                                 struct buf *to)
{
    kubelet_worker_print_status(w, uid, runtime, host_ip, to);
    w->changed = false;
    w->report_ms = KUBELET_NEVER;
}
