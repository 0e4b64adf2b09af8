#include "kube/api/users/keys_metrics.h"

#include <limits.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/metrics.h"
#include "base/view.h"

#define NAME(end) "apiserver_authentication_jwt_authenticator_jwks_fetch_last_" end

void api_keys_fetches_note(struct api_keys_fetches *f, struct kvs_view key_set)
{
    double now_s = (double)clock_system()->wall_ns(clock_system()->ctx) / 1e9;

    if (key_set.data == NULL) {
        f->failed_s = now_s;
    } else {
        f->succeeded_s = now_s;
        kube_pki_hash(key_set, f->sum);
    }
}

void api_keys_metric_head(enum api_keys_metric metric, struct buf *to)
{
    if (metric == API_KEYS_TIME) {
        metrics_head(to, NAME("timestamp_seconds"), "gauge",
                     "[ALPHA] When fetching an issuer's keys last succeeded, and last failed.");
    } else {
        metrics_head(to, NAME("key_set_info"), "gauge",
                     "[ALPHA] The hash of the key set that was last fetched from an issuer.");
    }
}

static void label_sum(const char *name, const uint8_t sum[KUBE_PKI_PIN_BYTES], struct buf *to)
{
    buf_printf(to, "%s%s=\"sha256:", to->len > 0 ? "," : "", name);
    for (size_t i = 0; i < KUBE_PKI_PIN_BYTES; i++) {
        buf_printf(to, "%02x", sum[i]);
    }
    buf_append_str(to, "\"");
}

static void label_hash(const char *name, const char *text, struct buf *to)
{
    uint8_t sum[KUBE_PKI_PIN_BYTES];

    kube_pki_hash(view_str(text), sum);
    label_sum(name, sum, to);
}

static void write_time(struct kvs_view labels, const char *result, double at_s, struct buf *to)
{
    if (at_s > 0) {
        buf_printf(to, NAME("timestamp_seconds") "{%.*s,result=\"%s\"} %.3f\n", PRINT_VIEW(labels),
                   result, at_s);
    }
}

void api_keys_metric_write(enum api_keys_metric metric,
                           const char *issuer,
                           const struct api_keys_fetches *f,
                           struct buf *to)
{
    char host[HOST_NAME_MAX + 1] = "";
    BUF(labels);

    (void)gethostname(host, sizeof host - 1);
    label_hash("apiserver_id_hash", host, &labels);
    if (metric == API_KEYS_SET) {
        label_sum("hash", f->sum, &labels);
    }
    label_hash("jwt_issuer_hash", issuer, &labels);
    if (metric == API_KEYS_TIME) {
        write_time(buf_view(&labels), "failure", f->failed_s, to);
        write_time(buf_view(&labels), "success", f->succeeded_s, to);
    } else if (f->succeeded_s > 0) {
        buf_printf(to, NAME("key_set_info") "{%.*s} 1\n", PRINT_VIEW(buf_view(&labels)));
    }
    to->failed = to->failed || labels.failed;
}
