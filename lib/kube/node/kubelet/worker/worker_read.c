/* Builds a worker from a pod object, and restores its state from a previously reported status. The
 * worker and its strings are one allocation, and so are the containers and theirs. */
#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/node/kubelet/worker/worker_int.h"
#include "kube/object/json/lists.h"
#include "kube/object/meta/object_meta.h"
#include "kube/node/kubelet/worker/restart_rules.h"

enum { GRACE_S = 30 };

/* Space for strings. In the first pass `at` is NULL and only the size is computed. */
struct room {
    char *at;
    size_t size;
};

static const char *room_text(struct room *r, struct kvs_view text)
{
    char *copy = r->at;

    r->size += text.len + 1;
    if (copy == NULL) {
        return NULL;
    }
    if (text.len > 0) {
        memcpy(copy, text.data, text.len);
    }
    copy[text.len] = '\0';
    r->at += text.len + 1;
    return copy;
}

static int64_t time_ms(yyjson_mut_val *object, const char *name)
{
    return kube_json_get_time(object, name) * 1000;
}

/* --- containers ------------------------------------------------------------------------------- */

const char *kubelet_role_list(enum kubelet_role role)
{
    static const char *const names[] = {[KUBELET_INIT] = "initContainers",
                                        [KUBELET_SIDECAR] = "initContainers",
                                        [KUBELET_MAIN] = "containers",
                                        [KUBELET_EPHEMERAL] = "ephemeralContainers"};

    return names[role];
}

static enum kubelet_pull read_pull(yyjson_mut_val *object, const char *name)
{
    return kube_json_is(object, name, "Always")  ? KUBELET_PULL_ALWAYS
           : kube_json_is(object, name, "Never") ? KUBELET_PULL_NEVER
                                                 : KUBELET_PULL_IF_NOT_PRESENT;
}

static enum kubelet_restart read_restart(yyjson_mut_val *spec, yyjson_mut_val *container)
{
    yyjson_mut_val *from = kube_json_get_str(container, "restartPolicy").len > 0 ? container : spec;

    return kube_json_is(from, "restartPolicy", "Never")       ? KUBELET_NO_RESTART
           : kube_json_is(from, "restartPolicy", "OnFailure") ? KUBELET_ON_FAILURE
                                                              : KUBELET_ALWAYS;
}

static const char *read_rules(yyjson_mut_val *container, struct room *r)
{
    char table[KUBELET_RULES_BYTES];

    return kubelet_rules_read(container, table) ? room_text(r, view_make(table, sizeof table))
                                                : NULL;
}

static bool is_mounted(yyjson_mut_val *volume, yyjson_mut_val *container)
{
    return kube_json_list_find(kube_json_get(container, "volumeMounts"), "name",
                               kube_json_get_str(volume, "name")) != NULL;
}

static const char *
read_volume_images(yyjson_mut_val *spec, yyjson_mut_val *container, struct room *r)
{
    const char *list = r->at;

    JSON_EACH(volume, kube_json_get(spec, "volumes")) {
        yyjson_mut_val *image = kube_json_get(volume, "image");
        const char *name = kube_json_get_str(image, "reference").data;

        if (name != NULL && is_mounted(volume, container)) {
            r->size++;
            if (r->at != NULL) {
                *r->at++ = (char)('0' + read_pull(image, "pullPolicy"));
            }
            (void)room_text(r, view_str(name));
        }
    }
    (void)room_text(r, view_str(""));
    return list;
}

/* The status reports this for each read-only mount. */
bool kubelet_wants_recursive(yyjson_mut_val *mount)
{
    return kube_json_get_bool(mount, "readOnly") &&
           (kube_json_is(mount, "recursiveReadOnly", "Enabled") ||
            kube_json_is(mount, "recursiveReadOnly", "IfPossible"));
}

static const char *read_mounts(yyjson_mut_val *container, bool recursive, struct room *r)
{
    yyjson_mut_val *mounts = kube_json_get(container, "volumeMounts");
    BUF(json);

    if (yyjson_mut_arr_size(mounts) == 0) {
        return NULL;
    }
    JSON_EACH(mount, mounts) {
        buf_append_str(&json, json.len == 0 ? "[{\"mountPath\":" : ",{\"mountPath\":");
        buf_append_json(&json, kube_json_get_str(mount, "mountPath"));
        buf_append_str(&json, ",\"name\":");
        buf_append_json(&json, kube_json_get_str(mount, "name"));
        if (kube_json_get_bool(mount, "readOnly")) {
            buf_printf(&json, ",\"readOnly\":true,\"recursiveReadOnly\":\"%s\"",
                       recursive && kubelet_wants_recursive(mount) ? "Enabled" : "Disabled");
        }
        buf_append_str(&json, "}");
    }
    buf_append_str(&json, "]");
    return room_text(r, buf_view(&json));
}

/* `c` NULL: only for the size. */
static void read_container(struct kubelet_container *c,
                           yyjson_mut_val *spec,
                           yyjson_mut_val *container,
                           enum kubelet_role role,
                           struct room *r)
{
    bool always = kube_json_is(container, "restartPolicy", "Always");
    yyjson_mut_val *hooks = kube_json_get(container, "lifecycle");
    yyjson_mut_val *pre_stop = kube_json_get(hooks, "preStop");
    yyjson_mut_val *sleep = kube_json_get(pre_stop, "sleep");
    int64_t sleep_s = kube_json_get_int(sleep, "seconds", 0);
    struct kubelet_container read = {
        .name = room_text(r, kube_json_get_str(container, "name")),
        .image = room_text(r, kube_json_get_str(container, "image")),
        .mounts = {read_mounts(container, false, r), read_mounts(container, true, r)},
        .role = (uint8_t)(role == KUBELET_INIT && always ? KUBELET_SIDECAR : role),
        .pull = (uint8_t)read_pull(container, "imagePullPolicy"),
        .volume_images = read_volume_images(spec, container, r),
        .restart = (uint8_t)read_restart(spec, container),
        .rules = read_rules(container, r),
        .doing = KUBELET_DO_COUNT,
        .has_post_start = kube_json_is_set(kube_json_get(hooks, "postStart")),
        .has_pre_stop = kube_json_is_set(pre_stop) && !kube_json_is_set(sleep),
        .pre_stop_sleep_s = sleep_s > 0 ? (uint32_t)earlier(sleep_s, UINT32_MAX) : 0,
        .probed = kube_json_is_set(kube_json_get(container, "readinessProbe")) ||
                  kube_json_is_set(kube_json_get(container, "startupProbe")),
    };

    if (c != NULL) {
        *c = read;
    }
}

/* Returns how many there are. `to` NULL: only for the size. */
static size_t read_containers(yyjson_mut_val *spec, struct kubelet_container *to, struct room *r)
{
    static const enum kubelet_role lists[] = {KUBELET_INIT, KUBELET_MAIN, KUBELET_EPHEMERAL};
    size_t n = 0;

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        JSON_EACH(container, kube_json_get(spec, kubelet_role_list(lists[i]))) {
            read_container(to != NULL ? &to[n] : NULL, spec, container, lists[i], r);
            n++;
        }
    }
    return n;
}

/* KVS_E_INVALID: there are none. */
static int
make_containers(yyjson_mut_val *spec, struct kubelet_container **ret_containers, size_t *ret_n)
{
    struct room r = {0};
    size_t n = read_containers(spec, NULL, &r);
    struct kubelet_container *made;

    if (n == 0) {
        return KVS_E_INVALID;
    }
    made = kvs_calloc(1, n * sizeof *made + r.size);
    r.at = (char *)(made + n);
    (void)read_containers(spec, made, &r);
    *ret_containers = made;
    *ret_n = n;
    return 0;
}

/* --- what may change -------------------------------------------------------------------------- */

/* Keeps the state of `c` and takes the strings of the new definition. A new image resets the
 * back-offs. */
static void continue_container(struct kubelet_container *c, const struct kubelet_container *read)
{
    bool changed = strcmp(c->image, read->image) != 0;

    c->name = read->name;
    c->image = read->image;
    c->rules = read->rules;
    c->volume_images = read->volume_images;
    memcpy(c->mounts, read->mounts, sizeof c->mounts);
    if (changed) {
        c->outdated = c->state == KUBELET_RUNNING || c->doing != KUBELET_DO_COUNT ||
                      c->remains != KUBELET_NO_REMAINS;
        c->crash = (struct kubelet_backoff){0};
        c->image_backoff = (struct kubelet_backoff){0};
        c->due_ms = c->stopping ? c->due_ms : 0;
    }
}

/* True if containers were added or images changed. */
static bool
has_changed(const struct kubelet_worker *w, const struct kubelet_container *read, size_t n)
{
    for (size_t i = 0; i < n && i < w->n_containers; i++) {
        if (strcmp(w->containers[i].image, read[i].image) != 0) {
            return true;
        }
    }
    return n > w->n_containers;
}

static void update_containers(struct kubelet_worker *w, yyjson_mut_val *spec)
{
    struct kubelet_container *read;
    size_t n;

    if (make_containers(spec, &read, &n) != 0) {
        return;
    }
    if (!has_changed(w, read, n) || n < w->n_containers) {
        kvs_free(read);
        return;
    }
    for (size_t i = 0; i < w->n_containers; i++) {
        continue_container(&w->containers[i], &read[i]);
        read[i] = w->containers[i];
    }
    kvs_free(w->containers);
    w->containers = read;
    w->n_containers = n;
    w->changed = true;
}

/* --- what was reported ------------------------------------------------------------------------ */

/* "containerd://ID" */
static void take_id(char **to, yyjson_mut_val *object)
{
    struct kvs_view text = kube_json_get_str(object, "containerID");
    const char *id = text.len > 0 ? strstr(text.data, "://") : NULL;

    worker_set_text(to, id != NULL ? id + 3 : NULL);
}

static void take_terminated(struct kubelet_run *run, yyjson_mut_val *terminated)
{
    take_id(&run->id, terminated);
    worker_set_text(&run->reason, kube_json_get_str(terminated, "reason").data);
    worker_set_text(&run->message, kube_json_get_str(terminated, "message").data);
    run->started_ms = time_ms(terminated, "startedAt");
    run->finished_ms = time_ms(terminated, "finishedAt");
    run->exit_code = (int)kube_json_get_int(terminated, "exitCode", 0);
}

static void take_user(struct kubelet_run *run, yyjson_mut_val *user)
{
    BUF(json);

    if (user != NULL && kube_json_write(&json, user) == 0) {
        buf_append_u8(&json, 0);
        worker_set_text(&run->user, (const char *)json.data);
    }
}

/* A container that was waiting starts its wait again. */
static void adopt_container(struct kubelet_container *c, yyjson_mut_val *status)
{
    yyjson_mut_val *state = kube_json_get(status, "state");
    yyjson_mut_val *running = kube_json_get(state, "running");
    yyjson_mut_val *terminated = kube_json_get(state, "terminated");
    yyjson_mut_val *last = kube_json_get(kube_json_get(status, "lastState"), "terminated");
    int64_t restarts = kube_json_get_int(status, "restartCount", 0);

    c->restarts = restarts > 0 ? (unsigned)restarts : 0;
    c->ready = kube_json_get_bool(status, "ready");
    c->started = kube_json_get_bool(status, "started");
    if (last != NULL) {
        c->has_last = true;
        take_terminated(&c->last, last);
    }
    if (running != NULL || terminated != NULL) {
        take_terminated(&c->run, terminated);
        take_id(&c->run.id, status);
        take_user(&c->run, kube_json_get(status, "user"));
        worker_set_text(&c->run.image, kube_json_get_str(status, "image").data);
        worker_set_text(&c->run.image_id, kube_json_get_str(status, "imageID").data);
        c->state = running != NULL ? KUBELET_RUNNING : KUBELET_EXITED;
        c->ran = terminated != NULL;
    }
    if (running != NULL) {
        c->run.started_ms = time_ms(running, "startedAt");
    } else if (terminated == NULL) {
        c->ran = last != NULL; /* it waited for its next start */
        c->run.finished_ms = c->last.finished_ms;
        if (kube_json_is(kube_json_get(state, "waiting"), "reason", WORKER_RESTARTING_ALL)) {
            c->waiting = WORKER_RESTARTING_ALL;
        }
    }
}

static void adopt_containers(struct kubelet_worker *w, yyjson_mut_val *statuses)
{
    JSON_EACH(status, statuses) {
        for (size_t i = 0; i < w->n_containers; i++) {
            if (kube_json_is(status, "name", w->containers[i].name)) {
                adopt_container(&w->containers[i], status);
            }
        }
    }
}

static void adopt_conditions(struct kubelet_worker *w, yyjson_mut_val *conditions)
{
    JSON_EACH(condition, conditions) {
        bool is = kube_json_is(condition, "status", "True");
        int64_t since_ms = time_ms(condition, "lastTransitionTime");

        if (kube_json_is(condition, "type", "PodScheduled")) {
            w->scheduled_known = is;
        } else if (kube_json_is(condition, "type", "Initialized")) {
            w->initialized = is;
            w->since.initialized_ms = since_ms;
        } else if (kube_json_is(condition, "type", "Ready")) {
            w->ready = is;
            w->since.ready_ms = since_ms;
        } else if (kube_json_is(condition, "type", "ContainersReady")) {
            w->containers_ready = is;
            w->since.containers_ready_ms = since_ms;
        } else if (kube_json_is(condition, "type", "PodReadyToStartContainers")) {
            w->since.sandbox_ms = since_ms;
        } else if (kube_json_is(condition, "type", "AllContainersRestarting")) {
            w->restarting = is && w->may_restart_all;
            w->since.restarting_ms = since_ms;
        }
    }
}

/* A sidecar has started once if a later container has been started. */
static void adopt_order(struct kubelet_worker *w)
{
    bool later_began = false;

    for (size_t i = w->n_containers; i-- > 0;) {
        struct kubelet_container *c = &w->containers[i];

        c->passed = c->role == KUBELET_SIDECAR && later_began;
        later_began =
            later_began || (c->role != KUBELET_EPHEMERAL &&
                            (c->state != KUBELET_WAITING || (c->has_last && c->waiting == NULL)));
    }
}

/* A pod whose stored phase is final terminates, regardless of who wrote the phase. */
static void adopt_phase(struct kubelet_worker *w, yyjson_mut_val *status)
{
    bool failed = kube_json_is(status, "phase", "Failed");

    if (failed || kube_json_is(status, "phase", "Succeeded")) {
        w->final = true;
        w->failed = failed;
        w->over = true;
    }
}

static void adopt(struct kubelet_worker *w, yyjson_mut_val *status)
{
    int64_t started_ms = time_ms(status, "startTime");
    const char *ip = kube_json_get_str(status, "podIP").data;
    yyjson_mut_val *second = yyjson_mut_arr_get(kube_json_get(status, "podIPs"), 1);

    adopt_conditions(w, kube_json_get(status, "conditions"));
    adopt_phase(w, status);
    w->rejected = w->failed && kube_json_is_empty(kube_json_get(status, "containerStatuses"));
    if (started_ms == 0) {
        return;
    }
    w->started_ms = started_ms;
    w->changed = false;
    adopt_containers(w, kube_json_get(status, "initContainerStatuses"));
    adopt_containers(w, kube_json_get(status, "containerStatuses"));
    adopt_containers(w, kube_json_get(status, "ephemeralContainerStatuses"));
    adopt_order(w);
    if (ip != NULL) {
        w->sandbox = w->over ? KUBELET_SANDBOX_STOPPED : KUBELET_SANDBOX_READY;
        w->ip_is_adopted = true;
        worker_set_text(&w->ip, ip);
        worker_set_text(&w->second_ip, kube_json_get_str(second, "ip").data);
    }
}

/* --- readiness gates -------------------------------------------------------------------------- */

yyjson_mut_val *worker_find_condition(yyjson_mut_val *status, struct kvs_view type)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(kube_json_get(status, "conditions"));
    yyjson_mut_val *condition;

    while ((condition = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (view_equal(kube_json_get_str(condition, "type"), type)) {
            break;
        }
    }
    return condition;
}

static void write_closed_gates(yyjson_mut_val *gates, yyjson_mut_val *status, struct buf *to)
{
    JSON_EACH(gate, gates) {
        struct kvs_view type = kube_json_get_str(gate, "conditionType");
        yyjson_mut_val *condition = worker_find_condition(status, type);
        struct kvs_view value = kube_json_get_str(condition, "status");
        const char *gap = to->len > 0 ? ", " : "";

        if (condition == NULL) {
            buf_printf(to,
                       "%scorresponding condition of pod readiness gate \"%.*s\" does not exist.",
                       gap, PRINT_VIEW(type));
        } else if (!view_equal_str(value, "True")) {
            buf_printf(to, "%sthe status of pod readiness gate \"%.*s\" is not \"True\", but %.*s",
                       gap, PRINT_VIEW(type), PRINT_VIEW(value));
        }
    }
}

static void update_gates(struct kubelet_worker *w, yyjson_mut_val *pod)
{
    yyjson_mut_val *gates = kube_json_get(kube_json_get(pod, "spec"), "readinessGates");
    const char *before = w->closed_gates != NULL ? w->closed_gates : "";
    BUF(closed);

    write_closed_gates(gates, kube_json_get(pod, "status"), &closed);
    if (!view_equal_str(buf_view(&closed), before)) {
        buf_append_u8(&closed, 0);
        worker_set_text(&w->closed_gates, (const char *)closed.data);
        w->changed = w->changed || w->containers_ready;
    }
}

/* --- the pod ---------------------------------------------------------------------------------- */

static void read_names(struct kubelet_worker *w, yyjson_mut_val *pod, struct room *r)
{
    w->name = room_text(r, kube_meta_name(pod));
    w->namespace = room_text(r, kube_meta_namespace(pod));
    w->uid = room_text(r, kube_meta_uid(pod));
}

void kubelet_worker_update(struct kubelet_worker *w, yyjson_mut_val *pod)
{
    yyjson_mut_val *spec = kube_json_get(pod, "spec");
    int64_t active_s = kube_json_get_int(spec, "activeDeadlineSeconds", 0);

    w->deadline_ms =
        active_s > 0 && active_s <= UINT32_MAX ? w->started_ms + active_s * 1000 : KUBELET_NEVER;
    update_containers(w, spec);
    update_gates(w, pod);
    adopt_phase(w, kube_json_get(pod, "status"));
    if (kube_meta_is_deleting(pod)) {
        kubelet_worker_delete(
            w, kube_json_get_int(kube_meta_get(pod), "deletionGracePeriodSeconds", w->grace_s));
    }
}

int kubelet_worker_new(yyjson_mut_val *pod, int64_t now_ms, struct kubelet_worker **ret_worker)
{
    yyjson_mut_val *spec = kube_json_get(pod, "spec");
    struct kubelet_worker sized = {0};
    struct room r = {0};
    struct kubelet_worker *w;
    int err;

    read_names(&sized, pod, &r);
    w = kvs_calloc(1, sizeof *w + r.size);
    err = make_containers(spec, &w->containers, &w->n_containers);
    if (err != 0) {
        kvs_free(w);
        return err;
    }
    r.at = (char *)(w + 1);
    read_names(w, pod, &r);
    w->doing = KUBELET_DO_COUNT;
    for (size_t i = 0; i < w->n_containers && !w->may_restart_all; i++) {
        const char *rules = w->containers[i].rules;

        w->may_restart_all =
            rules != NULL && memchr(rules, KUBELET_RESTART_ALL, KUBELET_RULES_BYTES) != NULL;
    }
    w->host_network = kube_json_get_bool(spec, "hostNetwork");
    w->changed = true;
    w->started_ms = now_ms;
    w->since = (struct kubelet_since){now_ms, now_ms, now_ms, now_ms, now_ms, now_ms};
    w->report_ms = KUBELET_NEVER;
    w->grace_s =
        worker_limit_grace(kube_json_get_int(spec, "terminationGracePeriodSeconds", GRACE_S));
    adopt(w, kube_json_get(pod, "status"));
    kubelet_worker_update(w, pod);
    *ret_worker = w;
    return 0;
}

void kubelet_run_fini(struct kubelet_run *run)
{
    kvs_free(run->id);
    kvs_free(run->image);
    kvs_free(run->image_id);
    kvs_free(run->user);
    kvs_free(run->reason);
    kvs_free(run->message);
    *run = (struct kubelet_run){0};
}

void kubelet_worker_free(struct kubelet_worker *w)
{
    if (w == NULL) {
        return;
    }
    for (size_t i = 0; i < w->n_containers; i++) {
        kubelet_run_fini(&w->containers[i].run);
        kubelet_run_fini(&w->containers[i].last);
        kvs_free(w->containers[i].why);
        kvs_free(w->containers[i].resources);
        kvs_free(w->containers[i].health);
    }
    kvs_free(w->containers);
    kvs_free(w->failure);
    kvs_free(w->resources);
    kvs_free(w->resize);
    kvs_free(w->closed_gates);
    kvs_free(w->sandbox_id);
    kvs_free(w->ip);
    kvs_free(w->second_ip);
    kvs_free(w);
}
