/* Container probes. kube/node/kubelet/worker/probe.h decides when they run and what a result means;
 * handlers.c runs them. */
#include "kube/node/kubelet/driver/pods/probes.h"

#include <inttypes.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/metrics.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/pods/handlers.h"

struct prober {
    struct pod *pod;
    int container;
    struct kubelet_probes probes;
    struct loop_timer timer;
    uint64_t n_results[KUBELET_PROBE_COUNT][2]; /* successful, failed */
};

static bool has_probe(const struct kubelet_probes *p)
{
    return p->each[KUBELET_STARTUP].period_ms != 0 || p->each[KUBELET_READINESS].period_ms != 0 ||
           p->each[KUBELET_LIVENESS].period_ms != 0;
}

static const struct kubelet_container *container_of_prober(const struct prober *p)
{
    return &p->pod->worker->containers[p->container];
}

/* --- results ---------------------------------------------------------------------------------- */

static void prober_kill(struct prober *p, enum kubelet_probe_kind kind)
{
    const struct kubelet_container *c = container_of_prober(p);
    int64_t grace_s = p->probes.each[kind].grace_s;
    BUF(message);

    kubelet_probe_kill_message(kind, view_str(c->name), c->role == KUBELET_SIDECAR,
                               c->restart != KUBELET_NO_RESTART, &message);
    buf_append_u8(&message, 0);
    pod_kill(p->pod, p->container, (const char *)message.data, grace_s);
}

static void prober_schedule(struct prober *p)
{
    int64_t next_ms = kubelet_probes_next_ms(&p->probes);
    int64_t now_ms = kubelet_now_ms(p->pod->kubelet);

    loop_timer_stop(&p->timer);
    if (next_ms != KUBELET_PROBE_NEVER) {
        loop_timer_start(&p->timer, next_ms > now_ms ? (uint64_t)(next_ms - now_ms) : 1);
    }
}

/* A probe in progress. */
struct probing {
    struct pod *pod;
    int container;
    struct kubelet_probe_try tried;
};

static void prober_tell(struct prober *p,
                        enum kubelet_probe_kind kind,
                        enum kubelet_probe_answer answer,
                        const char *output)
{
    const char *reason;
    BUF(message);

    reason = kubelet_probe_event(kind, answer, view_str(output), &message);
    buf_append_u8(&message, 0);
    pod_event(p->pod, p->container, true, reason, (const char *)message.data);
}

static void prober_answered(void *ctx, enum kubelet_probe_answer answer, const char *output)
{
    struct probing probing = *(struct probing *)ctx;
    struct prober *p = &probing.pod->probers[probing.container];
    int64_t now_ms = kubelet_now_ms(probing.pod->kubelet);
    struct kubelet_probe_result result;

    kvs_free(ctx);
    if (probing.pod->kubelet->stopping) {
        return;
    }
    if (answer != KUBELET_PROBE_BROKEN) {
        p->n_results[probing.tried.kind][answer == KUBELET_PROBE_FAILED]++;
    }
    result = kubelet_probes_answer(&p->probes, probing.tried, answer, now_ms);
    if (result.tell) {
        prober_tell(p, probing.tried.kind, answer, output);
    }
    if (result.changed) {
        kubelet_worker_set_ready(p->pod->worker, (size_t)p->container, p->probes.started,
                                 p->probes.ready, now_ms);
    }
    prober_schedule(p);
    if (result.kill) {
        prober_kill(p, probing.tried.kind);
    }
}

static void prober_try(struct prober *p, struct kubelet_probe_try tried)
{
    static const char *const names[KUBELET_PROBE_COUNT] = {
        [KUBELET_STARTUP] = "startupProbe",
        [KUBELET_READINESS] = "readinessProbe",
        [KUBELET_LIVENESS] = "livenessProbe",
    };
    struct probing *probing = kvs_calloc(1, sizeof *probing);

    *probing = (struct probing){p->pod, p->container, tried};
    handler_probe(p->pod, p->container, names[tried.kind], p->probes.each[tried.kind].timeout_ms,
                  prober_answered, probing);
}

/* --- timers ----------------------------------------------------------------------------------- */

static void prober_due(struct loop_timer *t)
{
    struct prober *p = container_of(t, struct prober, timer);
    struct kubelet_probe_try tried;

    if (p->pod->kubelet->stopping || p->pod->stage == POD_REMOVING) {
        return; /* a new probe would outlive its pod */
    }
    while (kubelet_probes_take(&p->probes, kubelet_now_ms(p->pod->kubelet), &tried)) {
        prober_try(p, tried);
    }
    prober_schedule(p);
}

/* The container's status as an earlier kubelet reported it. */
static yyjson_mut_val *reported_status(const struct prober *p)
{
    static const char *const lists[] = {"containerStatuses", "initContainerStatuses"};
    yyjson_mut_val *status = kube_json_get(pod_object(p->pod), "status");

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        JSON_EACH(item, kube_json_get(status, lists[i])) {
            if (kube_json_is(item, "name", container_of_prober(p)->name)) {
                return item;
            }
        }
    }
    return NULL;
}

static void prober_begin(struct prober *p)
{
    const struct kubelet_container *c = container_of_prober(p);
    int64_t now_ms = kubelet_now_ms(p->pod->kubelet);
    int64_t kubelet_ms = p->pod->kubelet->node.began_ms;

    if (c->run.started_ms < kubelet_ms) {
        kubelet_probes_resume(&p->probes, reported_status(p), c->run.started_ms, now_ms,
                              (uint32_t)(now_ms * 2654435761U));
    } else {
        kubelet_probes_start(&p->probes, c->run.started_ms, now_ms);
    }
    kubelet_worker_set_ready(p->pod->worker, (size_t)p->container, p->probes.started,
                             p->probes.ready, now_ms);
}

void probes_follow(struct pod *pod)
{
    for (size_t i = 0; i < pod->n_probers; i++) {
        struct prober *p = &pod->probers[i];
        bool runs =
            container_of_prober(p)->state == KUBELET_RUNNING && !container_of_prober(p)->starting;

        if (!has_probe(&p->probes)) {
            continue;
        }
        if (runs && !p->probes.running && !container_of_prober(p)->stopping) {
            prober_begin(p);
        } else if (!runs && p->probes.running) {
            kubelet_probes_stop(&p->probes);
        } else if ((pod->worker->deleting || pod->worker->over) && !p->probes.ending) {
            kubelet_probes_end(&p->probes);
        } else {
            continue;
        }
        prober_schedule(p);
    }
}

/* --- metrics ---------------------------------------------------------------------------------- */

static void prober_metrics(const struct prober *p, struct buf *to)
{
    static const char *const types[KUBELET_PROBE_COUNT] = {
        [KUBELET_STARTUP] = "Startup",
        [KUBELET_READINESS] = "Readiness",
        [KUBELET_LIVENESS] = "Liveness",
    };
    static const char *const results[] = {"successful", "failed"};
    const struct kubelet_worker *w = p->pod->worker;

    for (size_t kind = 0; kind < KUBELET_PROBE_COUNT; kind++) {
        for (size_t i = 0; i < ARRAY_LEN(results) && p->probes.each[kind].period_ms != 0; i++) {
            buf_printf(to,
                       "prober_probe_total{container=\"%s\",namespace=\"%s\",pod=\"%s\","
                       "pod_uid=\"%s\",probe_type=\"%s\",result=\"%s\"} %" PRIu64 "\n",
                       container_of_prober(p)->name, w->namespace, w->name, w->uid, types[kind],
                       results[i], p->n_results[kind][i]);
        }
    }
}

void probes_metrics(const struct kubelet *k, struct buf *to)
{
    metrics_head(to, "prober_probe_total", "counter", "Probes of containers, by their result.");
    for (const struct list *at = k->pods.next; at != &k->pods; at = at->next) {
        const struct pod *pod = list_entry(at, struct pod, node);

        for (size_t i = 0; i < pod->n_probers; i++) {
            prober_metrics(&pod->probers[i], to);
        }
    }
}

/* --- init and fini ---------------------------------------------------------------------------- */

void probes_init(struct pod *pod)
{
    size_t n = pod->worker->n_containers;
    bool any = false;

    pod->probers = kvs_calloc(n, sizeof *pod->probers);
    for (size_t i = 0; i < n; i++) {
        struct prober *p = &pod->probers[i];

        p->pod = pod;
        p->container = (int)i;
        loop_timer_init(pod->kubelet->loop, &p->timer, prober_due);
        kubelet_probes_init(&p->probes, pod_container(pod, (int)i));
        any = any || has_probe(&p->probes);
    }
    pod->n_probers = any ? n : 0;
    if (!any) {
        kvs_free(pod->probers); /* saves memory in pods without probes */
        pod->probers = NULL;
    }
}

void probes_fini(struct pod *pod)
{
    for (size_t i = 0; i < pod->n_probers; i++) {
        loop_timer_stop(&pod->probers[i].timer);
    }
    kvs_free(pod->probers);
}
