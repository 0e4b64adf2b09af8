/* Graceful node shutdown. logind announces the shutdown and waits while the kubelet holds its lock.
 * lib/kube/node/kubelet/node/shutdown.c decides which pods stop when. */
#include "base/attr.h"
#include "kube/node/kubelet/driver/kubelet.h"
#include "kube/node/kubelet/driver/node/logind.h"

enum { LOOK_EVERY_MS = 100 };

static bool is_running(const struct pod *p)
{
    return !kubelet_worker_is_stopped(p->worker) && p->process == NULL;
}

static unsigned count_running(const struct kubelet *k, bool critical)
{
    unsigned n = 0;

    LIST_FOREACH(it, &k->pods)
    {
        const struct pod *p = list_entry(it, struct pod, node);

        n += is_running(p) && kubelet_is_critical(pod_object(p)) == critical;
    }
    return n;
}

static void end_pods(struct kubelet *k, bool critical)
{
    LIST_FOREACH_SAFE(it, after, &k->pods)
    {
        struct pod *p = list_entry(it, struct pod, node);

        if (is_running(p) && !p->worker->over && kubelet_is_critical(pod_object(p)) == critical) {
            pod_fail(p, &(struct kubelet_failure){
                            .reason = "Terminated",
                            .message = "Pod was terminated in response to imminent node shutdown.",
                            .disrupted = true,
                            .grace_s = kubelet_shutdown_grace_s(
                                &k->shutdown.now, &k->settings.shutdown, p->worker->grace_s)});
        }
    }
}

static void begin_stage(struct kubelet *k)
{
    if (k->shutdown.now.stage == KUBELET_ENDED) {
        log_info(k->log, "pods terminated; allowing the shutdown");
        logind_release(k->shutdown.logind);
    } else {
        end_pods(k, k->shutdown.now.stage == KUBELET_ENDING_CRITICAL);
    }
}

static void look(struct loop_timer *t)
{
    struct kubelet *k = container_of(t, struct kubelet, shutdown.timer);
    struct kubelet_shutdown *now = &k->shutdown.now;

    if (kubelet_shutdown_step(now, &k->settings.shutdown, count_running(k, false),
                              count_running(k, true), kubelet_now_ms(k))) {
        begin_stage(k);
    }
    if (now->stage != KUBELET_ENDED) {
        loop_timer_start(t, LOOK_EVERY_MS);
    }
}

static void told(void *ctx, bool goes_down)
{
    struct kubelet *k = ctx;

    if (goes_down == (k->shutdown.now.stage != KUBELET_UP)) {
        return;
    }
    log_info(k->log, goes_down ? "the machine is shutting down; terminating pods"
                               : "the shutdown was canceled");
    loop_timer_stop(&k->shutdown.timer);
    k->shutdown.now.stage = KUBELET_UP;
    if (goes_down) {
        node_event(k, false, "Shutdown", "Shutdown manager detected shutdown event");
        kubelet_shutdown_begin(&k->shutdown.now, &k->settings.shutdown, kubelet_now_ms(k));
        begin_stage(k);
        loop_timer_start(&k->shutdown.timer, LOOK_EVERY_MS);
    }
    node_report_soon(k); /* so that no more pods are scheduled here */
}

void shutdown_open(struct kubelet *k)
{
    const struct logind_options options = {.loop = k->loop,
                                           .log = k->log,
                                           .delay_ms = k->settings.shutdown.all_ms,
                                           .told = told,
                                           .ctx = k};

    loop_timer_init(k->loop, &k->shutdown.timer, look);
    if (options.delay_ms > 0) {
        k->shutdown.logind = logind_open(&options);
    }
}

void shutdown_close(struct kubelet *k)
{
    loop_timer_stop(&k->shutdown.timer);
    logind_close(k->shutdown.logind);
    k->shutdown.logind = NULL;
}
