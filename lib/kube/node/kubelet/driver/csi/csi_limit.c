/* Refreshes how many volumes a driver can attach to the node, as often as its CSIDriver says in
 * nodeAllocatableUpdatePeriodSeconds. The CSIDriver is read again in each round. */
#include <string.h>

#include "base/alloc.h"
#include "kube/node/kubelet/driver/csi/csi.h"

enum { WITHOUT_PERIOD_S = 60, PERIOD_MAX_S = 365 * 24 * 3600 };

/* The plugin may go while its CSIDriver is being read. */
struct question {
    struct kubelet *kubelet;
    char driver[];
};

static void limit_known(void *ctx, const struct csi_result *result)
{
    struct plugin *p = ctx;
    const Csi__NodeGetInfoResponse *info = result->answer;

    if (p->state != PLUGIN_REGISTERED) {
        return;
    }
    if (result->status != RPC_OK) {
        failure_note(p->kubelet, "FailedVolumeLimit", p->member.name, result->text);
    } else if (info->max_volumes_per_node != p->member.info.volumes_max) {
        p->member.info.volumes_max = info->max_volumes_per_node;
        csi_node_sync(p->kubelet);
    }
}

void csi_limit_refresh(struct plugin *p)
{
    csi_call(p->driver, CSI_GET_NODE, NULL, CSI_CALL_MS, limit_known, p);
}

static void period_known(void *ctx, const struct kube_call *call)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    struct question *q = ctx;
    struct plugin *p = q->kubelet->stopping ? NULL : plugins_find(q->kubelet, view_str(q->driver));
    struct csi_driver driver;
    yyjson_mut_doc *doc;

    kvs_free(q);
    if (p == NULL || !kube_call_is_ok(call) ||
        kube_json_read(call->json, &limits, kube_json_heap(), &doc, NULL) != 0) {
        return;
    }
    csi_driver_read(yyjson_mut_doc_get_root(doc), &driver);
    yyjson_mut_doc_free(doc);
    if (driver.limit_period_s > 0) {
        int64_t seconds =
            driver.limit_period_s < PERIOD_MAX_S ? driver.limit_period_s : PERIOD_MAX_S;

        loop_timer_start(&p->limit, (uint64_t)seconds * 1000);
        csi_limit_refresh(p);
    }
}

void csi_limit_look(struct loop_timer *t)
{
    struct plugin *p = container_of(t, struct plugin, limit);
    struct kubelet *k = p->kubelet;
    size_t size = strlen(p->member.name) + 1;
    struct question *q;
    struct buf path;
    struct buf body;

    if (k->stopping ||
        !kube_gates_is_on(&k->settings.gates, KUBE_GATE_MutableCSINodeAllocatableCount)) {
        return;
    }
    loop_timer_start(t, (uint64_t)WITHOUT_PERIOD_S * 1000);
    q = kvs_calloc(1, sizeof *q + size);
    q->kubelet = k;
    memcpy(q->driver, p->member.name, size);
    buf_init(&path);
    buf_init(&body);
    buf_printf(&path, "/apis/storage.k8s.io/v1/csidrivers/%s", q->driver);
    api_send(k, "GET", NULL, &path, &body, period_known, q);
}
