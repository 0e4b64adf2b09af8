#include "kube/node/kubelet/driver/resize/resize.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "kube/node/kubelet/driver/resize/resize_int.h"
#include "kube/node/kubelet/driver/runtime/cri_config.h"
#include "kube/object/meta/object_meta.h"

enum { FAILURE_RETRY_MS = 3000 };

static size_t n_containers(const struct resize *r)
{
    return yyjson_mut_arr_size(r->allocated) - 1;
}

static bool
show(struct resize *r, enum kubelet_resize_stage stage, const char *reason, const char *message)
{
    bool is_allocated = stage == KUBELET_RESIZE_IN_PROGRESS && r->phase != RESIZE_DONE;

    return kubelet_worker_show_resize(r->pod->worker, stage, reason, message,
                                      is_allocated ? r->generation
                                                   : kube_meta_generation(pod_object(r->pod)),
                                      kubelet_now_ms(r->pod->kubelet));
}

static void tell(struct resize *r, const char *reason, const char *what)
{
    char text[80];

    (void)snprintf(text, sizeof text, "Pod resize %s: generation %lld", what,
                   (long long)r->generation);
    pod_event(r->pod, KUBELET_WHOLE_POD, false, reason, text);
}

static void fail(struct resize *r, const char *why)
{
    r->retry_ms = loop_now_ms(r->pod->kubelet->loop) + FAILURE_RETRY_MS;
    if (show(r, KUBELET_RESIZE_IN_PROGRESS, "Error", why)) {
        pod_event(r->pod, KUBELET_WHOLE_POD, true, "ResizeError", why);
    }
}

/* --- applying the allocated sizes ------------------------------------------------------------- */

static void settle(struct resize *r, size_t at)
{
    yyjson_mut_val *size = kube_json_copy(r->edit.doc, yyjson_mut_arr_get(r->allocated, at));

    kvs_assert(size != NULL);
    (void)yyjson_mut_arr_replace(r->actual, at, size);
}

/* A container that is created after the allocation has the new size from its start. */
static void settle_stopped(struct resize *r)
{
    for (size_t i = 0; i < n_containers(r); i++) {
        const struct kubelet_container *c = &r->pod->worker->containers[i];
        yyjson_mut_val *size = yyjson_mut_arr_get(r->actual, i);

        if (kube_json_get(size, "id") != NULL &&
            (c->state != KUBELET_RUNNING || !kube_json_is(size, "id", cri_text(c->run.id)))) {
            settle(r, i);
        }
    }
}

static void call_begin(struct resize *r)
{
    r->is_busy = true;
    pod_hold(r->pod);
}

/* True if the call has succeeded. */
static bool call_end(struct resize *r, const char *why)
{
    r->is_busy = false;
    pod_release(r->pod);
    if (r->pod->kubelet->stopping) {
        return false;
    }
    if (why != NULL) {
        fail(r, why);
    }
    loop_timer_start(&r->timer, 1);
    return why == NULL;
}

/* A lower limit would have the kernel kill a process. `container` NULL: the whole pod. */
static bool has_room(struct resize *r, const struct kubelet_container *container, int64_t limit)
{
    uint64_t used = cgroups_working_bytes(r->pod, container != NULL ? container->run.id : NULL);
    char why[KUBELET_RESIZE_MESSAGE_BYTES];
    char whose[80] = "pod";

    if (limit == 0 || used <= (uint64_t)limit) {
        return true;
    }
    if (container != NULL) {
        (void)snprintf(whose, sizeof whose, "container \"%s\"", container->name);
    }
    (void)snprintf(why, sizeof why,
                   "cannot decrease memory limits: attempting to set %s memory limit (%lld) below "
                   "current usage (%llu)",
                   whose, (long long)limit, (unsigned long long)used);
    fail(r, why);
    return false;
}

static void container_updated(void *ctx, const struct cri_result *result)
{
    struct resize *r = ctx;

    if (call_end(r, result->status == RPC_OK ? NULL : result->text)) {
        settle(r, r->updating);
    } else {
        r->is_unsure = true;
    }
}

static void update_container(struct resize *r, size_t at)
{
    const struct kubelet_container *c = &r->pod->worker->containers[at];
    Cri__LinuxContainerResources resources;
    ARENA(arena);
    int err;

    err = config_resources(r->pod, (int)at, &arena, &resources);
    if (err != 0) {
        fail(r, kvs_strerror(err));
    } else if (has_room(r, c, resources.memory_limit_in_bytes)) {
        r->updating = at;
        call_begin(r);
        runtime_call(
            r->pod->kubelet, CRI_UPDATE,
            &(Cri__UpdateContainerResourcesRequest){.container_id = c->run.id, .linux = &resources},
            container_updated, r);
    }
}

/* True if the container has its allocated size. */
static bool resize_container(struct resize *r, size_t at)
{
    struct kubelet_container *c = &r->pod->worker->containers[at];
    yyjson_mut_val *spec = pod_container(r->pod, (int)at);
    yyjson_mut_val *from = yyjson_mut_arr_get(r->actual, at);
    yyjson_mut_val *to = yyjson_mut_arr_get(r->allocated, at);
    bool cpu = kubelet_size_changes(from, to, "cpu");
    bool memory = kubelet_size_changes(from, to, "memory");

    if (kube_json_get(from, "id") == NULL) {
        return true;
    }
    if (!cpu && !memory && !r->is_unsure) {
        settle(r, at);
        return true;
    }
    if ((cpu && kubelet_resize_restarts(spec, "cpu")) ||
        (memory && kubelet_resize_restarts(spec, "memory"))) {
        c->outdated = c->role != KUBELET_INIT; /* that one is left to finish */
    } else if (!r->is_busy) {
        update_container(r, at);
    }
    return false;
}

static void cgroup_changed(void *ctx, const char *why)
{
    struct resize *r = ctx;
    struct kvs_error error = {0};

    if (!call_end(r, why)) {
        return;
    }
    if (r->phase == RESIZE_WIDEN) {
        r->phase = RESIZE_CONTAINERS;
        return;
    }
    r->phase = RESIZE_DONE;
    r->is_unsure = false;
    settle(r, n_containers(r));
    if (resize_save(r, &error) != 0) { /* a restarted kubelet repeats the resize */
        failure_note(r->pod->kubelet, "FailedSaveState", "resizes", error.msg);
    }
    tell(r, "ResizeCompleted", "completed");
    if (r->pod->refresh.active) {
        loop_timer_start(&r->pod->refresh, 1); /* for the downward API */
    }
}

static void apply(struct resize *r, struct arena *arena)
{
    struct kubelet_resources limits;

    if (r->phase == RESIZE_CONTAINERS) {
        bool is_done = true;

        for (size_t i = 0; i < n_containers(r); i++) {
            is_done = resize_container(r, i) && is_done;
        }
        if (!is_done) {
            return;
        }
        r->phase = RESIZE_NARROW;
    }
    limits = config_pod_resources(r->pod, arena);
    if (r->phase == RESIZE_WIDEN || has_room(r, NULL, limits.memory_bytes)) {
        call_begin(r);
        cgroups_resize(r->pod, &limits, r->phase == RESIZE_WIDEN, cgroup_changed, r);
    }
}

/* --- allocating the wanted sizes -------------------------------------------------------------- */

/* True while a container may exist, with the old size, that does not run yet. */
static bool is_starting(const struct kubelet_worker *w)
{
    for (size_t i = 0; i < w->n_containers; i++) {
        const struct kubelet_container *c = &w->containers[i];

        if (c->doing == KUBELET_CREATE || c->doing == KUBELET_START ||
            c->remains != KUBELET_NO_REMAINS) {
            return true;
        }
    }
    return false;
}

static void allocate(struct resize *r)
{
    struct kube_edit object = {.doc = r->pod->doc};
    struct kvs_error error = {0};
    struct resize next = *r;

    for (size_t i = 0; i < n_containers(r); i++) {
        const struct kubelet_container *c = &r->pod->worker->containers[i];

        edit_text(&r->edit, yyjson_mut_arr_get(r->actual, i), "id",
                  view_str(c->state == KUBELET_RUNNING ? cri_text(c->run.id) : "none"));
    }
    next.allocated = r->wanted;
    next.generation = kube_meta_generation(pod_object(r->pod));
    next.phase = RESIZE_WIDEN;
    if (resize_save(&next, &error) != 0) {
        fail(r, error.msg);
        return;
    }
    r->allocated = next.allocated;
    r->generation = next.generation;
    r->phase = next.phase;
    r->retry_ms = 0;
    kubelet_sizes_apply(&object, pod_object(r->pod), r->allocated);
    kvs_assert(!object.failed && !r->edit.failed);
    settle_stopped(r);
    (void)show(r, KUBELET_RESIZE_IN_PROGRESS, "", "");
    tell(r, "ResizeStarted", "started");
}

/* True if a new size is wanted and fits. */
static bool admit(struct resize *r, struct arena *arena)
{
    bool is_wanted = kubelet_sizes_differ(r->wanted, r->allocated);
    struct kubelet_verdict v = is_wanted ? resize_judge(r, arena) : (struct kubelet_verdict){0};
    bool is_deferred = v.reason != NULL && strcmp(v.reason, "Deferred") == 0;

    if (!is_deferred || r->deferred_ms == 0) {
        r->deferred_ms = is_deferred ? loop_now_ms(r->pod->kubelet->loop) : 0;
    }
    if (show(r, KUBELET_RESIZE_PENDING, v.reason, cri_text(v.message)) && v.reason != NULL) {
        pod_event(r->pod, KUBELET_WHOLE_POD, true,
                  is_deferred ? "ResizeDeferred" : "ResizeInfeasible", cri_text(v.message));
    }
    return is_wanted && v.reason == NULL;
}

static void advance(struct resize *r, struct arena *arena)
{
    const struct kubelet_worker *w = r->pod->worker;
    bool fits = admit(r, arena);

    if (!fits && r->phase == RESIZE_DONE) {
        (void)show(r, KUBELET_RESIZE_IN_PROGRESS, NULL, "");
    } else if (w->resize == NULL || w->resize[KUBELET_RESIZE_IN_PROGRESS].reason == NULL) {
        (void)show(r, KUBELET_RESIZE_IN_PROGRESS, "", "");
    }
    if (fits || r->phase != RESIZE_DONE || r->deferred_ms != 0) {
        loop_timer_start(&r->timer, RESIZE_RETRY_MS);
    }
    if (r->is_busy) {
        return;
    }
    settle_stopped(r);
    if (fits && !is_starting(w)) {
        allocate(r);
    }
    if (r->phase != RESIZE_DONE && loop_now_ms(r->pod->kubelet->loop) >= r->retry_ms) {
        apply(r, arena);
    }
}

void resize_step(struct pod *p)
{
    struct resize *r = p->resize;
    ARENA(arena);

    if (r == NULL) {
        return;
    }
    if (p->worker->over || p->worker->deleting) {
        r->deferred_ms = 0;
        (void)show(r, KUBELET_RESIZE_IN_PROGRESS, NULL, "");
        return;
    }
    advance(r, &arena);
    resize_show(p);
}
