/* Kubelets take their intervals from the ConfigMap kube-system/kubelet-config, as those of kubeadm
 * do from the copy that it gives them: read once, at the start. What the command line says counts
 * more. */
#include "base/view.h"
#include "hollow.h"
#include "kube/object/json/yaml.h"
#include "kube/object/text/duration.h"

enum {
    LEASE_S = 40,
    LEASE_S_MAX = 3600,
    LEASE_RENEWALS = 4,
    REPORT_MS = 300 * 1000,
    RETRY_MS = 1000
};

/* A duration that is given and not 0, or `otherwise`. */
static uint32_t config_ms(yyjson_mut_val *config, const char *name, uint32_t otherwise)
{
    int64_t ns;

    if (kube_duration_parse(kube_json_get_str(config, name), &ns, NULL) != 0 || ns < 1000000 ||
        ns / 1000000 > UINT32_MAX) {
        return otherwise;
    }
    return (uint32_t)(ns / 1000000);
}

/* Who only says how often a status is made has it sent as often. */
static void config_use(struct hollow *h, yyjson_mut_val *config)
{
    int64_t lease_s = kube_json_get_int(config, "nodeLeaseDurationSeconds", 0);
    uint32_t update_ms = config_ms(config, "nodeStatusUpdateFrequency", REPORT_MS);

    if (lease_s > 0 && lease_s <= LEASE_S_MAX) {
        h->lease_s = (uint32_t)lease_s;
    }
    h->lease_ms =
        h->options.lease_ms != 0 ? h->options.lease_ms : h->lease_s * 1000 / LEASE_RENEWALS;
    h->status_ms = h->options.status_ms != 0
                       ? h->options.status_ms
                       : config_ms(config, "nodeStatusReportFrequency", update_ms);
}

static void config_read(struct hollow *h, struct kvs_view answer)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = NULL;
    yyjson_mut_val *config = NULL;
    struct kvs_error error = {0};
    int err = kube_json_read(answer, &limits, kube_json_heap(), &doc, &error);

    if (err == 0) {
        yyjson_mut_val *data = kube_json_get(yyjson_mut_doc_get_root(doc), "data");

        err = kube_yaml_read_into(doc, kube_json_get_str(data, "kubelet"), &limits, &config, NULL,
                                  &error);
    }
    if (err == 0) {
        config_use(h, config);
    } else {
        log_warn(h->log, "ignored an invalid kubelet-config", LOG_STR("why", error.msg));
    }
    yyjson_mut_doc_free(doc);
}

static void config_answered(void *ctx, const struct kube_call *call)
{
    struct hollow *h = ctx;

    if (kube_call_is_ok(call)) {
        config_read(h, call->json);
    } else if (call->status != 0 || call->code >= 500) {
        loop_timer_start(&h->config_timer, RETRY_MS);
    }
}

static void config_ask(struct job *job)
{
    struct hollow *h = container_of(job, struct hollow, config_job);
    struct buf path;
    struct buf body;

    buf_init(&path);
    buf_init(&body);
    buf_append_str(&path, "/api/v1/namespaces/kube-system/configmaps/kubelet-config");
    calls_send(h->nodes, "GET", NULL, &path, &body, config_answered, h);
}

static void config_again(struct loop_timer *t)
{
    struct hollow *h = container_of(t, struct hollow, config_timer);

    calls_queue(&h->calls, QUEUE_NODE, &h->config_job);
}

void kubelet_config_open(struct hollow *h)
{
    h->lease_s = LEASE_S;
    config_use(h, NULL);
    job_init(&h->config_job, config_ask);
    loop_timer_init(h->loop, &h->config_timer, config_again);
    calls_queue(&h->calls, QUEUE_NODE, &h->config_job);
}

void kubelet_config_close(struct hollow *h)
{
    loop_timer_stop(&h->config_timer);
}
