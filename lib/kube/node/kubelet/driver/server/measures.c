#include "kube/node/kubelet/driver/server/measures.h"

#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "base/metrics.h"
#include "kube/node/kubelet/driver/node/identity.h"
#include "kube/node/kubelet/driver/runtime/user_namespace.h"
#include "kube/node/kubelet/driver/volumes/pod_certificates.h"
#include "kube/node/kubelet/driver/volumes/tally.h"
#include "loop/requests.h"

static const double seconds[] = {0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10};
static const double start_seconds[] = {0.5, 1,   2,   3,    4,    5,    6,   8,   10,
                                       20,  30,  45,  60,   120,  180,  240, 300, 360,
                                       480, 600, 900, 1200, 1800, 2700, 3600};

static const struct metrics_spec starts = {"kubelet_pod_start_duration_seconds",
                                           "Seconds from first seeing a pod until it is Running.",
                                           start_seconds, ARRAY_LEN(start_seconds)};
static const struct metrics_spec work = {"kubelet_pod_worker_duration_seconds",
                                         "Seconds of uninterrupted work on a pod.", seconds,
                                         ARRAY_LEN(seconds)};
static const struct metrics_spec relists = {
    "kubelet_pleg_relist_duration_seconds",
    "Seconds that it takes to list the runtime's sandboxes and containers.", seconds,
    ARRAY_LEN(seconds)};
static const struct metrics_spec intervals = {"kubelet_pleg_relist_interval_seconds",
                                              "Seconds from one such list to the next.", seconds,
                                              ARRAY_LEN(seconds)};
static const struct metrics_spec cgroups = {"kubelet_cgroup_manager_duration_seconds",
                                            "Seconds that it takes to change a cgroup.", seconds,
                                            ARRAY_LEN(seconds)};
static const struct metrics_spec evictions = {.name = "kubelet_evictions",
                                              .help = "Pods that have been evicted."};
static const struct metrics_spec exits = {.name = "kubelet_terminated_containers_total",
                                          .help = "Containers that have ended."};
static const struct metrics_spec failures = {.name = "keelson_kubelet_failures_total",
                                             .help = "Warning events and logged failures."};

static uint64_t now_ns(const struct kubelet *k)
{
    return clock_ns(loop_clock(k->loop));
}

static double seconds_since(const struct kubelet *k, uint64_t then_ns)
{
    return (double)(now_ns(k) - then_ns) / 1e9;
}

void measures_failed(struct kubelet *k, const char *reason)
{
    char labels[100];

    (void)snprintf(labels, sizeof labels, "reason=\"%.80s\"", reason);
    metrics_family_add(&k->measures.failures, &failures, labels, 1);
}

void measures_cgroup_changed(struct kubelet *k, const char *operation, uint64_t took_ns)
{
    char labels[40];

    (void)snprintf(labels, sizeof labels, "operation_type=\"%s\"", operation);
    metrics_family_add(&k->measures.cgroups, &cgroups, labels, (double)took_ns / 1e9);
}

/* --- evictions -------------------------------------------------------------------------------- */

static void add_evictions(struct kubelet *k, const char *signal, unsigned n)
{
    char labels[80];

    (void)snprintf(labels, sizeof labels, "eviction_signal=\"%s\"", signal);
    metrics_family_add(&k->measures.evictions, &evictions, labels, n);
}

void measures_evicted(struct kubelet *k, const char *signal)
{
    add_evictions(k, signal, 1);
}

/* The counters start at 0: rate() would miss the first eviction of a series that begins with it. */
void measures_open(struct kubelet *k)
{
    for (int i = 0; i < KUBELET_SIGNAL_COUNT; i++) {
        add_evictions(k, kubelet_signal_name((enum kubelet_signal)i), 0);
    }
    add_evictions(k, KUBELET_EMPTYDIR_LIMIT, 0);
    add_evictions(k, KUBELET_POD_LIMIT, 0);
    add_evictions(k, KUBELET_CONTAINER_LIMIT, 0);
    k->measures.opened_ms = kubelet_now_ms(k);
}

void measures_close(struct kubelet *k)
{
    metrics_family_fini(&k->measures.starts);
    metrics_family_fini(&k->measures.work);
    metrics_family_fini(&k->measures.relists);
    metrics_family_fini(&k->measures.intervals);
    metrics_family_fini(&k->measures.evictions);
    metrics_family_fini(&k->measures.failures);
    metrics_family_fini(&k->measures.cgroups);
    metrics_family_fini(&k->measures.mounts);
    metrics_family_fini(&k->measures.exits);
}

/* --- pods ------------------------------------------------------------------------------------- */

static bool is_busy(const struct kubelet_worker *w)
{
    bool busy = w->doing != KUBELET_DO_COUNT;

    for (size_t i = 0; i < w->n_containers && !busy; i++) {
        busy = w->containers[i].doing != KUBELET_DO_COUNT;
    }
    return busy;
}

static const char *operation_of(const struct pod *p)
{
    if (p->worker->deleting || p->worker->over) {
        return "kill";
    }
    return p->timing.has_worked || p->timing.has_started ? "sync" : "create";
}

/* Does not count a pod that was already running when this kubelet found it. */
static void follow_start(struct pod *p)
{
    struct kubelet *k = p->kubelet;
    const char *phase = kubelet_worker_phase(p->worker);

    p->timing.has_started = strcmp(phase, "Pending") != 0;
    if (p->timing.has_worked && strcmp(phase, "Running") == 0) {
        metrics_family_add(&k->measures.starts, &starts, "",
                           (double)(loop_now_ms(k->loop) - p->born_ms) / 1e3);
    }
}

void measures_follow(struct pod *p)
{
    struct kubelet *k = p->kubelet;
    struct pod_timing *t = &p->timing;
    bool busy = is_busy(p->worker);
    char labels[40];

    if (!t->has_started) {
        follow_start(p);
    }
    if (busy && t->operation == NULL) {
        t->operation = operation_of(p);
        t->since_ns = now_ns(k);
        t->has_worked = true;
    } else if (!busy && t->operation != NULL) {
        (void)snprintf(labels, sizeof labels, "operation_type=\"%s\"", t->operation);
        metrics_family_add(&k->measures.work, &work, labels, seconds_since(k, t->since_ns));
        t->operation = NULL;
    }
}

void measures_answered(struct pod *p, const struct kubelet_answer *answer)
{
    struct measures_state *m = &p->kubelet->measures;
    bool is_sandbox = answer->what == KUBELET_RUN_SANDBOX;
    bool is_first_start =
        !p->timing.has_started && (answer->what == KUBELET_PULL_IMAGE ||
                                   answer->what == KUBELET_CREATE || answer->what == KUBELET_START);

    if (is_sandbox && user_namespace_is_wanted(p)) {
        m->userns_starts++;
        p->timing.is_starting_userns = true;
    }
    if (p->timing.is_starting_userns && !answer->ok && (is_sandbox || is_first_start)) {
        m->userns_errors++;
        p->timing.is_starting_userns = false;
    }
}

/* A restarted kubelet sees earlier exits again, and does not count them. */
void measures_exited(struct kubelet *k, enum kubelet_role role, const struct kubelet_seen *seen)
{
    static const char *const types[] = {[KUBELET_INIT] = "init_container",
                                        [KUBELET_SIDECAR] = "init_container",
                                        [KUBELET_MAIN] = "container",
                                        [KUBELET_EPHEMERAL] = "ephemeral_container"};
    const char *reason = seen->reason != NULL ? seen->reason : "";
    char labels[160];

    if (seen->finished_ms >= k->measures.opened_ms) {
        (void)snprintf(labels, sizeof labels,
                       "container_type=\"%s\",exit_code=\"%d\",reason=\"%.64s\"", types[role],
                       seen->exit_code, strpbrk(reason, "\"\\\n") == NULL ? reason : "Unknown");
        metrics_family_add(&k->measures.exits, &exits, labels, 1);
    }
}

/* --- the runtime ------------------------------------------------------------------------------ */

void measures_relist_begin(struct kubelet *k)
{
    struct measures_state *m = &k->measures;

    if (m->relist_ns != 0) {
        metrics_family_add(&m->intervals, &intervals, "", seconds_since(k, m->relist_ns));
    }
    m->relist_ns = now_ns(k);
}

void measures_relist_end(struct kubelet *k)
{
    metrics_family_add(&k->measures.relists, &relists, "", seconds_since(k, k->measures.relist_ns));
}

/* --- the page --------------------------------------------------------------------------------- */

static void write_work(const struct kubelet *k, struct buf *to)
{
    metrics_family_write(&k->measures.starts, &starts, to);
    metrics_family_write(&k->measures.work, &work, to);
    metrics_family_write(&k->measures.relists, &relists, to);
    metrics_family_write(&k->measures.intervals, &intervals, to);
    metrics_family_write(&k->measures.evictions, &evictions, to);
    metrics_family_write(&k->measures.exits, &exits, to);
    metrics_family_write(&k->measures.failures, &failures, to);
    metrics_family_write(&k->measures.cgroups, &cgroups, to);
    metrics_counter(to, "kubelet_started_user_namespaced_pods_total",
                    "Attempts to start a pod in a user namespace.", k->measures.userns_starts);
    metrics_counter(to, "kubelet_started_user_namespaced_pods_errors_total",
                    "Failed attempts to start a pod in a user namespace.",
                    k->measures.userns_errors);
    cri_metrics(k->cri, to);
}

void measures_serve(const struct serve_request *r)
{
    uint64_t n_running = 0;
    uint64_t n_exited = 0;
    uint64_t n_pods = 0;
    struct buf body;

    LIST_FOREACH(it, &r->kubelet->pods)
    {
        const struct kubelet_worker *w = list_entry(it, struct pod, node)->worker;

        n_pods += w->sandbox == KUBELET_SANDBOX_READY;
        for (size_t i = 0; i < w->n_containers; i++) {
            n_running += w->containers[i].state == KUBELET_RUNNING;
            n_exited += w->containers[i].state == KUBELET_EXITED;
        }
    }
    buf_init(&body);
    metrics_gauge(&body, "kubelet_running_pods", "Number of pods that have a running pod sandbox",
                  n_pods);
    metrics_head(&body, "kubelet_running_containers", "gauge",
                 "Number of containers currently running");
    metrics_u64(&body, "kubelet_running_containers", "container_state=\"exited\"", n_exited);
    metrics_u64(&body, "kubelet_running_containers", "container_state=\"running\"", n_running);
    metrics_head(&body, "kubelet_node_name", "gauge", "The node's name. The count is always 1.");
    buf_printf(&body, "kubelet_node_name{node=\"%s\"} 1\n", r->kubelet->options.hostname);
    write_work(r->kubelet, &body);
    tally_write(r->kubelet, &body);
    identity_metrics(r->kubelet, &body);
    pod_certificates_metrics(r->kubelet, &body);
    loop_requests_metrics(r->kubelet->loop, &body);
    kube_version_metrics(&body);
    metrics_process(&body);
    serve_with_volume_metrics(r, &body);
}
