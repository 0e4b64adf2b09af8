/* Health and metrics of a sealer. Metric names and labels are kube-apiserver's. */
#include <stdio.h>

#include "base/alloc.h"
#include "base/metrics.h"
#include "kube/storage/encryption/sealer_int.h"

static const struct seal_provider *health_providers(const struct kube_sealer *s)
{
    return s == NULL || s->config == NULL ? NULL : s->config->providers;
}

bool kube_sealer_has_health(const struct kube_sealer *s)
{
    for (const struct seal_provider *p = health_providers(s); p != NULL; p = p->next) {
        if (p->kms != NULL) {
            return true;
        }
    }
    return s != NULL && s->options.reloads;
}

bool kube_sealer_is_well(const struct kube_sealer *s)
{
    for (const struct seal_provider *p = health_providers(s); p != NULL; p = p->next) {
        if (p->kms != NULL && !seal_kms_is_well(p->kms)) {
            return false;
        }
    }
    return true;
}

static void
health_values(const struct seal_count *counts, const char *way, const char *name, struct buf *to)
{
    char labels[160];

    for (enum seal_method method = 0; method < SEAL_METHOD_COUNT; method++) {
        const struct seal_count *c = &counts[method];

        for (unsigned failed = 0; failed < 2; failed++) {
            uint64_t n = failed == 1 ? c->failed : c->ok;

            (void)snprintf(labels, sizeof labels,
                           "status=\"%s\",transformation_type=\"%s\",transformer_prefix=\"%s%s%s\"",
                           failed == 1 ? "Unknown" : "OK", way,
                           method == SEAL_IDENTITY ? "" : "k8s:enc:", seal_method_name(method),
                           method == SEAL_IDENTITY ? ""
                           : method == SEAL_KMS    ? ":v2:"
                                                   : ":v1:");
            if (n > 0) {
                metrics_u64(to, name, labels, n);
            }
        }
    }
}

static void health_reloads(const struct kube_sealer *s, struct buf *to)
{
    static const char total[] = "apiserver_encryption_config_controller_automatic_reloads_total";
    static const char last[] =
        "apiserver_encryption_config_controller_automatic_reload_last_timestamp_seconds";

    metrics_head(to, total, "counter",
                 "[ALPHA] Total number of reload successes and failures of encryption "
                 "configuration split by apiserver identity.");
    metrics_u64(to, total, "status=\"failure\"", s->reloads.failed);
    metrics_u64(to, total, "status=\"success\"", s->reloads.ok);
    metrics_head(to, last, "gauge",
                 "[ALPHA] Timestamp of the last successful or failed automatic reload of "
                 "encryption configuration split by apiserver identity.");
    for (unsigned ok = 0; ok < 2; ok++) {
        if (s->reloaded_ns[ok] > 0) {
            metrics_f64(to, last, ok == 1 ? "status=\"success\"" : "status=\"failure\"",
                        (double)s->reloaded_ns[ok] / 1e9);
        }
    }
}

static void health_kms(const struct kube_sealer *s, struct buf *to)
{
    struct seal_kms **kms;
    size_t n = 0;

    for (const struct seal_provider *p = health_providers(s); p != NULL; p = p->next) {
        n += p->kms != NULL;
    }
    kms = kvs_calloc(n, sizeof(struct seal_kms *));
    if (kms == NULL) {
        return;
    }
    n = 0;
    for (const struct seal_provider *p = health_providers(s); p != NULL; p = p->next) {
        if (p->kms != NULL) {
            kms[n++] = p->kms;
        }
    }
    seal_kms_metrics(kms, n, to);
    kvs_free(kms);
}

void kube_sealer_metrics(const struct kube_sealer *s, struct buf *to)
{
    static const char operations[] = "apiserver_storage_transformation_operations_total";

    if (s == NULL) {
        return;
    }
    metrics_head(to, operations, "counter",
                 "[ALPHA] Total number of transformations. Successful transformation will have a "
                 "status 'OK' and a varied status string when the transformation fails.");
    health_values(s->from_store, "from_storage", operations, to);
    health_values(s->to_store, "to_storage", operations, to);
    if (s->options.reloads) {
        health_reloads(s, to);
    }
    health_kms(s, to);
}
