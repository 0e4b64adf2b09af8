#include "kube/node/proxy/driver/latency.h"

#include <inttypes.h>
#include <string.h>

#include "base/metrics.h"
#include "base/saturate.h"
#include "base/view.h"
#include "kube/object/text/timestamp.h"

/* 0.25, 0.5, 1, 2 ... 59, 60, 65 ... 115, 120, 150 ... 300 seconds. */
static double bucket_bound_s(size_t i)
{
    return i < 2    ? 0.25 * (double)(i + 1)
           : i < 61 ? (double)(i - 1)
           : i < 73 ? 60 + 5 * (double)(i - 61)
                    : 120 + 30 * (double)(i - 73);
}

void proxy_latency_init(struct proxy_latency *l)
{
    *l = (struct proxy_latency){0};
}

void proxy_latency_fini(struct proxy_latency *l)
{
    buf_fini(&l->changed);
    buf_fini(&l->writing);
}

void proxy_latency_note(struct proxy_latency *l, yyjson_val *slice)
{
    yyjson_val *annotations = yyjson_ptr_get(slice, "/metadata/annotations");
    const char *text = yyjson_get_str(
        yyjson_obj_get(annotations, "endpoints.kubernetes.io/last-change-trigger-time"));
    struct kube_time t;

    if (text != NULL && kube_time_parse(view_str(text), &t, NULL) == 0) {
        buf_append_le64(&l->changed, saturate_ns(t.seconds) + (uint64_t)t.nanos);
    }
}

void proxy_latency_begin(struct proxy_latency *l)
{
    buf_append_view(&l->writing, buf_view(&l->changed)); /* keeps those of a failed script */
    buf_clear(&l->changed);
}

void proxy_latency_end(struct proxy_latency *l, uint64_t now_wall_ns)
{
    for (size_t at = 0; at < l->writing.len; at += sizeof(uint64_t)) {
        uint64_t changed_ns;
        double took_s;
        size_t i = 0;

        memcpy(&changed_ns, l->writing.data + at, sizeof changed_ns);
        took_s = now_wall_ns > changed_ns ? (double)(now_wall_ns - changed_ns) / 1e9 : 0;
        while (i < LATENCY_BUCKETS && took_s > bucket_bound_s(i)) {
            i++;
        }
        l->counts[i]++;
        l->count++;
        l->sum_s += took_s;
    }
    buf_clear(&l->writing);
}

void proxy_latency_print(const struct proxy_latency *l, struct buf *to)
{
    static const char name[] = "kubeproxy_network_programming_duration_seconds";
    uint64_t below = 0;

    metrics_head(to, name, "histogram",
                 "[ALPHA] In Cluster Network Programming Latency in seconds");
    for (size_t i = 0; i < LATENCY_BUCKETS; i++) {
        below += l->counts[i];
        buf_printf(to, "%s_bucket{le=\"%g\"} %" PRIu64 "\n", name, bucket_bound_s(i), below);
    }
    buf_printf(to, "%s_bucket{le=\"+Inf\"} %" PRIu64 "\n", name, l->count);
    buf_printf(to, "%s_sum %.9g\n%s_count %" PRIu64 "\n", name, l->sum_s, name, l->count);
}
