/* The cgroups of all pods together, of each QoS class and of each pod. The runtime creates
 * container cgroups below them. Changes are queued and run on a worker thread, one at a time and in
 * order: systemd may be slow, and a static pod's cgroup is removed and recreated under the same
 * name. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/error.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/cgroups/cgroup_tree.h"
#include "kube/node/kubelet/driver/runtime/cri_config.h"
#include "kube/node/kubelet/driver/server/measures.h"
#include "kube/node/kubelet/resources/cgroup.h"
#include "kube/node/kubelet/containers.h"

enum { AGAIN_MS = 60 * 1000 };

struct change {
    struct list node;
    struct loop_work work;
    struct kubelet *kubelet;
    char path[PATH_BYTES];
    bool systemd;
    bool removes;
    char *container; /* the ID of the only one to remove; owned, or NULL */
    bool only_raises;
    struct kubelet_machine machine;
    struct kubelet_resources limits;
    const char *operation; /* for the metric */
    uint64_t took_ns;
    int err;
    struct kvs_error error;
    void (*ended)(struct change *c);
    struct pod *pod;
    cgroups_done_fn *done;
    void *ctx;
};

static bool is_systemd(const struct kubelet *k)
{
    return strcmp(k->settings.cgroup_driver, "systemd") == 0;
}

/* With `uid` "", the path of the class; KUBELET_GUARANTEED then means all pods. The result is "" if
 * there is no valid name. */
static void
path_of(const struct kubelet *k, enum kubelet_qos class, const char *uid, char ret[PATH_BYTES])
{
    struct kvs_view path;
    ARENA(arena);

    ret[0] = '\0';
    if (kubelet_cgroup_path(is_systemd(k) ? KUBELET_SYSTEMD : KUBELET_CGROUPFS,
                            view_str(k->settings.cgroup_root), class, view_str(uid), &arena,
                            &path) == 0 &&
        path.len < PATH_BYTES) {
        memcpy(ret, path.data, path.len + 1);
    }
}

/* --- the queue -------------------------------------------------------------------------------- */

static void change_run(struct loop_work *work)
{
    struct change *c = container_of(work, struct change, work);
    uint64_t began_ns = clock_ns(clock_system());

    c->operation = c->removes ? "destroy" : cgroup_tree_exists(c->path) ? "update" : "create";
    if (c->path[0] == '\0') {
        c->err = error_set(&c->error, KVS_E_INVALID, "the cgroup has no valid name");
    } else if (c->container != NULL) {
        c->err = cgroup_tree_kill_container(c->path, c->container, &c->error);
    } else if (c->removes) {
        c->err = cgroup_tree_remove(c->path, c->systemd, &c->error);
    } else {
        if (c->only_raises) {
            cgroup_tree_drop_lower(c->path, &c->limits);
        }
        c->err = cgroup_tree_apply(c->path, c->systemd, &c->machine, &c->limits, &c->error);
    }
    c->took_ns = clock_ns(clock_system()) - began_ns;
}

static void run_first(struct kubelet *k)
{
    if (loop_work_submit(k->loop,
                         &list_entry(k->cgroups.changes.next, struct change, node)->work) != 0) {
        kvs_assert(!"a worker thread can be had");
    }
    k->n_working++;
}

static void change_done(struct loop_work *work)
{
    struct change *c = container_of(work, struct change, work);
    struct kubelet *k = c->kubelet;

    kvs_assert(k->cgroups.changes.next == &c->node);
    list_remove(&c->node);
    if (!list_empty(&k->cgroups.changes)) {
        run_first(k);
    }
    measures_cgroup_changed(k, c->operation, c->took_ns);
    c->ended(c);
    kvs_free(c->container);
    kvs_free(c);
    kubelet_end_work(k);
}

static void queue(struct kubelet *k, enum kubelet_qos class, const char *uid, struct change change)
{
    struct change *c = kvs_malloc(sizeof *c);
    bool is_idle = list_empty(&k->cgroups.changes);

    *c = change;
    c->kubelet = k;
    c->systemd = is_systemd(k);
    c->machine = config_machine(k);
    c->work = (struct loop_work){.run = change_run, .done = change_done};
    path_of(k, class, uid, c->path);
    list_init(&c->node);
    list_push_back(&k->cgroups.changes, &c->node);
    if (is_idle) {
        run_first(k);
    }
}

/* --- all pods, and QoS classes ---------------------------------------------------------------- */

static void shared_ended(struct change *c)
{
    char text[400];

    if (c->err != 0 && !c->kubelet->stopping) {
        (void)snprintf(text, sizeof text, "Failed to update the limits of %.100s: %s", c->path,
                       c->error.msg);
        log_warn(c->kubelet->log, "pod limits are not enforced", LOG_STR("why", text));
        node_event(c->kubelet, true, "FailedNodeAllocatableEnforcement", text);
    }
}

/* Burstable pods together get the CPU weight that they request. BestEffort pods get the minimum. */
static void class_limits(struct kubelet *k, enum kubelet_qos class, struct kubelet_resources *ret)
{
    const struct kubelet_machine machine = config_machine(k);
    ARENA(arena);
    BUF(pods);

    LIST_FOREACH(it, &k->pods)
    {
        const struct pod *p = list_entry(it, struct pod, node);
        yyjson_mut_val *object = pod_object(p);

        if (p->stage >= POD_ADMITTED && p->stage < POD_RELEASED && p->process == NULL) {
            buf_append(&pods, (const void *)&object, sizeof(yyjson_mut_val *));
        }
    }
    *ret = kubelet_class_resources(&machine, class, (yyjson_mut_val **)pods.data,
                                   pods.len / sizeof(yyjson_mut_val *), &arena);
}

/* True if the memory that all pods have protected has changed. */
static bool update_protection(struct kubelet *k)
{
    struct kubelet_memory_qos *last = &k->cgroups.all.memory_qos;
    struct kubelet_resources now;

    if (!k->cgroups.memory_policy.is_applied) {
        return false;
    }
    class_limits(k, KUBELET_GUARANTEED, &now);
    if (last->is_set && last->min_bytes == now.memory_qos.min_bytes &&
        last->low_bytes == now.memory_qos.low_bytes) {
        return false;
    }
    *last = now.memory_qos;
    queue(k, KUBELET_GUARANTEED, "",
          (struct change){.ended = shared_ended, .limits = k->cgroups.all});
    return true;
}

static void update_burstable(struct kubelet *k)
{
    struct change c = {.ended = shared_ended};

    class_limits(k, KUBELET_BURSTABLE, &c.limits);
    if (update_protection(k) || c.limits.cpu_shares != k->cgroups.burstable_shares) {
        k->cgroups.burstable_shares = c.limits.cpu_shares;
        queue(k, KUBELET_BURSTABLE, "", c);
    }
}

/* Runs periodically, to retry failures and to undo changes by other programs. */
static void update_all(struct loop_timer *t)
{
    struct kubelet *k = container_of(t, struct kubelet, cgroups.timer);
    struct change c = {.ended = shared_ended, .limits = k->cgroups.all};

    queue(k, KUBELET_GUARANTEED, "", c);
    class_limits(k, KUBELET_BEST_EFFORT, &c.limits);
    queue(k, KUBELET_BEST_EFFORT, "", c);
    if (k->pods_loaded) {
        k->cgroups.burstable_shares = 0;
        update_burstable(k);
    }
    loop_timer_start(t, AGAIN_MS);
}

/* Without the gate, the policy only clears what an earlier kubelet may have set. */
static void choose_memory_policy(struct kubelet *k)
{
    const struct kubelet_settings *s = &k->settings;
    bool is_beta = kube_gates_minor(&s->gates) >= 37;
    char path[PATH_BYTES];

    path_of(k, KUBELET_GUARANTEED, "", path);
    if ((is_beta || kube_gates_is_on(&s->gates, KUBE_GATE_MemoryQoS) ||
         (s->cgroups_per_qos && cgroup_tree_is_protected(path))) &&
        cgroup_tree_has_unified_memory()) {
        k->cgroups.memory_policy =
            (struct kubelet_memory_policy){.is_applied = true,
                                           .protects = s->protects_memory,
                                           .throttles_all = is_beta,
                                           .throttling = s->memory_throttling,
                                           .all_bytes = k->cgroups.all.memory_bytes,
                                           .page_bytes = sysconf(_SC_PAGESIZE)};
    } else if (s->protects_memory || s->memory_throttling > 0) {
        log_warn(k->log, "memoryReservationPolicy and memoryThrottlingFactor have no effect",
                 LOG_STR("why", "they need the memory controller of cgroup v2"));
    }
}

void cgroups_open(struct kubelet *k)
{
    list_init(&k->cgroups.changes);
    loop_timer_init(k->loop, &k->cgroups.timer, update_all);
    choose_memory_policy(k);
    if (k->settings.cgroups_per_qos) {
        update_all(&k->cgroups.timer);
    }
}

void cgroups_use_driver(struct kubelet *k, const char *driver)
{
    if (strcmp(k->settings.cgroup_driver, driver) == 0) {
        return;
    }
    log_warn(k->log, "cgroupDriver has no effect: the container runtime uses another",
             LOG_STR("driver", driver));
    k->settings.cgroup_driver = driver;
    choose_memory_policy(k);
    if (k->settings.cgroups_per_qos) {
        update_all(&k->cgroups.timer);
    }
}

void cgroups_close(struct kubelet *k)
{
    loop_timer_stop(&k->cgroups.timer);
}

/* --- pods ------------------------------------------------------------------------------------- */

static bool has_limits(const struct pod *p)
{
    struct kubelet_containers all = kubelet_containers(pod_object(p));
    yyjson_mut_val *container;

    while ((container = kubelet_containers_next(&all)) != NULL) {
        yyjson_mut_val *limits = kube_json_get(kube_json_get(container, "resources"), "limits");

        if (kube_json_get(limits, "cpu") != NULL || kube_json_get(limits, "memory") != NULL) {
            return true;
        }
    }
    return !kube_json_is_empty(kube_json_get(kube_json_get(all.spec, "resources"), "limits"));
}

static bool wants_pages(const struct pod *p)
{
    ARENA(arena);
    struct kube_amounts limits;
    bool wants = false;

    limits = kube_amounts_of_pod(&arena, pod_object(p), "limits", false);
    for (size_t i = 0; i < limits.n; i++) {
        wants = wants || (view_starts_with(limits.items[i].name, "hugepages-") &&
                          limits.items[i].value.nano > 0);
    }
    return wants;
}

static void report_unenforced(struct pod *p)
{
    if (has_limits(p) && !cgroup_tree_is_writable()) {
        pod_event(p, KUBELET_WHOLE_POD, true, "LimitsNotEnforced",
                  "CPU and memory limits are not enforced: the node may not create cgroups");
    }
    if (p->kubelet->settings.pids_max > 0) {
        pod_event(p, KUBELET_WHOLE_POD, true, "LimitsNotEnforced",
                  "podPidsLimit is not enforced: cgroupsPerQOS is false");
    }
}

/* A pod starts if the machine lacks a controller, but not if the kernel rejects a limit. */
static void pod_ended(struct change *c)
{
    struct pod *p = c->pod;
    bool may_start = c->err == 0 || c->err == KVS_E_UNSUPPORTED;
    char text[400];

    p->has_cgroup = may_start;
    if (c->err != 0 && (may_start || c->done == NULL) && !c->kubelet->stopping) {
        pod_event(p, KUBELET_WHOLE_POD, true, "LimitsNotEnforced", c->error.msg);
    }
    pod_release(p);
    if (c->done == NULL) {
        pod_step(p);
        return;
    }
    (void)snprintf(text, sizeof text, "unable to ensure pod container exists: %s",
                   c->error.msg[0] != '\0' ? c->error.msg : kvs_strerror(c->err));
    c->done(c->ctx, may_start ? NULL : text);
}

void cgroups_prepare(struct pod *p, cgroups_done_fn *done, void *ctx)
{
    struct kubelet *k = p->kubelet;
    struct change c = {.ended = pod_ended, .pod = p, .done = done, .ctx = ctx};
    ARENA(arena);

    if (k->node.machine.n_pools > 0 && !(k->cgroups.limits_pages && k->settings.cgroups_per_qos) &&
        wants_pages(p)) {
        pod_event(p, KUBELET_WHOLE_POD, true, "LimitsNotEnforced",
                  "limits of huge pages are not enforced: they need cgroupsPerQOS and the cgroup "
                  "controller hugetlb");
    }
    if (!k->settings.cgroups_per_qos) {
        report_unenforced(p);
        done(ctx, NULL);
        return;
    }
    c.limits = config_pod_resources(p, &arena);
    update_burstable(k);
    pod_hold(p);
    queue(k, kubelet_qos(pod_object(p)), p->worker->uid, c);
}

void cgroups_adopt(struct pod *p)
{
    if (p->kubelet->settings.cgroups_per_qos && !p->has_cgroup && p->stage < POD_RELEASED &&
        p->process == NULL) {
        cgroups_prepare(p, NULL, NULL);
    }
}

void cgroups_resize(struct pod *p,
                    const struct kubelet_resources *limits,
                    bool only_raises,
                    cgroups_done_fn *done,
                    void *ctx)
{
    if (!p->kubelet->settings.cgroups_per_qos) {
        done(ctx, NULL);
        return;
    }
    update_burstable(p->kubelet);
    pod_hold(p);
    p->has_cgroup = true;
    queue(p->kubelet, kubelet_qos(pod_object(p)), p->worker->uid,
          (struct change){.ended = pod_ended,
                          .pod = p,
                          .done = done,
                          .ctx = ctx,
                          .limits = *limits,
                          .only_raises = only_raises});
}

static void removal_ended(struct change *c)
{
    if (c->err != 0) {
        failure_note(c->kubelet, "FailedRemoveCgroup", c->path, c->error.msg);
    }
}

void cgroups_clean(struct kubelet *k, const char *uid)
{
    if (!k->settings.cgroups_per_qos || uid[0] == '\0') { /* "" would stand for all pods */
        return;
    }
    for (int class = 0; class < KUBELET_QOS_COUNT; class ++) {
        queue(k, (enum kubelet_qos) class, uid,
              (struct change){.removes = true, .ended = removal_ended});
    }
    update_burstable(k);
}

void cgroups_kill_container(const struct pod *p, const char *id)
{
    if (p->kubelet->settings.cgroups_per_qos && !p->kubelet->stopping) {
        queue(
            p->kubelet, kubelet_qos(pod_object(p)), p->worker->uid,
            (struct change){.removes = true, .container = kvs_strdup(id), .ended = removal_ended});
    }
}

/* --- usage ------------------------------------------------------------------------------------ */

uint64_t cgroups_processes(const struct pod *p)
{
    char path[PATH_BYTES];

    path_of(p->kubelet, kubelet_qos(pod_object(p)), p->worker->uid, path);
    return path[0] != '\0' ? cgroup_tree_processes(path) : 0;
}

uint64_t cgroups_working_bytes(const struct pod *p, const char *id)
{
    char path[PATH_BYTES];

    path_of(p->kubelet, kubelet_qos(pod_object(p)), p->worker->uid, path);
    if (path[0] == '\0') {
        return 0;
    }
    return id != NULL ? cgroup_tree_container_bytes(path, id) : cgroup_tree_working_bytes(path);
}

bool cgroups_path_of_all(const struct kubelet *k, char ret_path[PATH_BYTES])
{
    path_of(k, KUBELET_GUARANTEED, "", ret_path);
    return k->settings.cgroups_per_qos && ret_path[0] != '\0';
}

int64_t cgroups_available_bytes(const struct kubelet *k)
{
    char path[PATH_BYTES];

    if (!cgroups_path_of_all(k, path)) {
        return INT64_MAX;
    }
    return k->cgroups.all.memory_bytes - (int64_t)cgroup_tree_working_bytes(path);
}
