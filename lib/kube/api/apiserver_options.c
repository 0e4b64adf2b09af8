#include "kube/api/apiserver_options.h"

#include <string.h>

#include "base/attr.h"
#include "kube/access/admission/config.h"

void kube_apiserver_options_init(struct kube_apiserver_options *options)
{
    *options = (struct kube_apiserver_options){
        .store = "embedded:default.keelson",
        .bind_address = "0.0.0.0",
        .port = 6443,
        .health_ports = {.controller_manager = 10257, .scheduler = 10259},
        .cert_dir = "default.keelson/pki",
        .issuer = "https://kubernetes.default.svc.cluster.local",
        .service_ips = KUBE_SERVICE_IPS,
        .node_ports = KUBE_NODE_PORTS,
        .reads_max = 400,
        .writes_max = 200,
        .fairness = true,
        .request_timeout_ms = 60000,
        .login = {.webhook_version = "v1beta1", .webhook_ttl_ms = 120000},
        .decisions = {.flags = {.version = "v1beta1",
                                .allowed_ttl_ms = 300000,
                                .denied_ttl_ms = 30000}},
        .store_prefix = "/registry/",
        .compaction_ms = KUBE_COMPACTION_DEFAULT,
        .audit_webhook = {.buffer_size = 10000,
                          .batch_size = 400,
                          .wait_ms = 30000,
                          .backoff_ms = 10000,
                          .qps = 10,
                          .burst = 15},
        .history_age_ms = 86400000,
        .history_megabytes = 64,
        .log_level = LOG_INFO};
}

const char *apiserver_strict_setting(const struct kube_apiserver_options *o)
{
    const struct kube_admission_config *a = o->admission;
    const struct {
        bool is_set;
        const char *flag;
    } settings[] = {
        {o->encryption != NULL, "--encryption-provider-config"},
        {o->audit_policy != NULL, "--audit-policy-file"},
        {memchr(o->gates.is_switched, true, sizeof o->gates.is_switched) != NULL,
         "--feature-gates"},
        {kube_gates_minor(&o->gates) != KUBE_MINOR_DEFAULT, "--emulated-version"},
        {o->not_served != NULL, "--runtime-config"},
        {a != NULL && (a->plugins & KUBE_PLUGINS_OPTIONAL) != 0, "--enable-admission-plugins"},
        {a != NULL && a->doc != NULL, "--admission-control-config-file"},
        {a != NULL && !a->allows_privileged, "--allow-privileged=false"},
        {a != NULL && a->not_ready_s != KUBE_TOLERATION_S,
         "--default-not-ready-toleration-seconds"},
        {a != NULL && a->unreachable_s != KUBE_TOLERATION_S,
         "--default-unreachable-toleration-seconds"},
    };

    for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
        if (settings[i].is_set) {
            return settings[i].flag;
        }
    }
    return NULL;
}
