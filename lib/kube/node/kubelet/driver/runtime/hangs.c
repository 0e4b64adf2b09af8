#include "kube/node/kubelet/driver/runtime/hangs.h"

#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "kube/node/kubelet/driver/runtime/shims.h"

enum { EVERY_MS = 60 * 1000, PATIENCE_S = 20 };

/* It does not hold its pod, whose removal would otherwise have to wait for it. */
struct question {
    struct kubelet *kubelet;
    uint64_t halfway_ms; /* to its timeout */
    char sandbox[];
};

static void report(struct pod *p)
{
    char text[400];

    (void)snprintf(
        text, sizeof text,
        "The container runtime has not answered for this pod within %d s. Its shim may "
        "be stopped or stuck; `pgrep -f %.128s` finds it. If that process is killed, the "
        "pod's containers end, and its restartPolicy applies.",
        PATIENCE_S, shims_id(p));
    pod_event(p, KUBELET_WHOLE_POD, true, "ShimNotResponding", text);
}

static void answered(void *ctx, const struct cri_result *result)
{
    struct question *q = ctx;
    struct kubelet *k = q->kubelet;
    /* If the runtime answers nothing at all, the pod is not the cause. */
    bool hangs = result->status == RPC_DEADLINE_EXCEEDED && k->runtime.listed_ms > q->halfway_ms &&
                 !k->runtime.failing;

    LIST_FOREACH(it, &k->pods)
    {
        struct pod *p = list_entry(it, struct pod, node);

        if (!k->stopping && strcmp(cri_text(p->worker->sandbox_id), q->sandbox) == 0) {
            p->hangs = hangs;
            if (hangs) {
                report(p);
            }
        }
    }
    kvs_free(q);
}

static void ask(struct kubelet *k, const char *sandbox)
{
    struct question *q = kvs_malloc(sizeof *q + strlen(sandbox) + 1);

    *q =
        (struct question){.kubelet = k, .halfway_ms = loop_now_ms(k->loop) + PATIENCE_S * 1000 / 2};
    memcpy(q->sandbox, sandbox, strlen(sandbox) + 1);
    cri_call(k->cri, CRI_LIST_STATS, CRI_STATS_OF(q->sandbox), PATIENCE_S * 1000, answered, q);
}

static void ask_all(struct loop_timer *t)
{
    struct kubelet *k = container_of(t, struct kubelet, runtime.hangs_timer);

    LIST_FOREACH(it, &k->pods)
    {
        struct pod *p = list_entry(it, struct pod, node);

        if (p->worker->sandbox == KUBELET_SANDBOX_READY && p->worker->sandbox_id != NULL &&
            p->process == NULL) {
            ask(k, p->worker->sandbox_id);
        } else {
            p->hangs = false;
        }
    }
    loop_timer_start(t, kubelet_poll_ms(k, EVERY_MS));
}

void hangs_open(struct kubelet *k)
{
    loop_timer_init(k->loop, &k->runtime.hangs_timer, ask_all);
    loop_timer_start(&k->runtime.hangs_timer, kubelet_poll_ms(k, EVERY_MS));
}

void hangs_close(struct kubelet *k)
{
    loop_timer_stop(&k->runtime.hangs_timer);
}
