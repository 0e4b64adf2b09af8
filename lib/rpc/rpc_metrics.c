#include "rpc/rpc_metrics.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/metrics.h"

enum { RPC_LABELS_MAX = 256 };

static const char *rpc_metrics_type(enum rpc_kind kind)
{
    switch (kind) {
    case RPC_SERVER_STREAM:
        return "server_stream";
    case RPC_BIDI:
        return "bidi_stream";
    case RPC_UNARY:
    case RPC_HTTP:
        break;
    }
    return "unary";
}

/* "/package.Service/Method" as the labels of go-grpc-prometheus, in their order: scripts look for
 * whole lines. */
static void rpc_metrics_labels(const struct rpc_method_figures *m, char *labels)
{
    const char *slash = strrchr(m->path, '/');

    kvs_assert(slash != NULL && slash > m->path);
    (void)snprintf(labels, RPC_LABELS_MAX,
                   "grpc_method=\"%s\",grpc_service=\"%.*s\",grpc_type=\"%s\"", slash + 1,
                   (int)(slash - m->path - 1), m->path + 1, rpc_metrics_type(m->kind));
}

static void
rpc_metrics_handled(struct buf *b, const struct rpc_method_figures *m, const char *labels)
{
    char with_code[RPC_LABELS_MAX + 64];

    /* Those that are 0, too: an alert on a rate needs to see the first increase. */
    for (unsigned code = 0; code < RPC_STATUS_COUNT; code++) {
        (void)snprintf(with_code, sizeof with_code, "grpc_code=\"%s\",%s", rpc_status_name(code),
                       labels);
        metrics_u64(b, "grpc_server_handled_total", with_code, m->handled[code]);
    }
}

void rpc_metrics_write(struct buf *b, const struct rpc_server *rpc)
{
    const struct rpc_server_figures *figures = rpc_server_figures(rpc);
    const struct rpc_method_figures *m;
    char labels[RPC_LABELS_MAX];
    size_t at = 0;

    metrics_counter(b, "etcd_network_client_grpc_received_bytes_total",
                    "Bytes received from gRPC clients.", figures->received_bytes);
    metrics_counter(b, "etcd_network_client_grpc_sent_bytes_total", "Bytes sent to gRPC clients.",
                    figures->sent_bytes);
    metrics_head(b, "grpc_server_started_total", "counter", "Calls started.");
    while ((m = rpc_method_figures_next(rpc, &at)) != NULL) {
        rpc_metrics_labels(m, labels);
        metrics_u64(b, "grpc_server_started_total", labels, m->started);
    }
    metrics_head(b, "grpc_server_msg_received_total", "counter", "Messages received.");
    for (at = 0; (m = rpc_method_figures_next(rpc, &at)) != NULL;) {
        rpc_metrics_labels(m, labels);
        metrics_u64(b, "grpc_server_msg_received_total", labels, m->messages_received);
    }
    metrics_head(b, "grpc_server_msg_sent_total", "counter", "Messages sent.");
    for (at = 0; (m = rpc_method_figures_next(rpc, &at)) != NULL;) {
        rpc_metrics_labels(m, labels);
        metrics_u64(b, "grpc_server_msg_sent_total", labels, m->messages_sent);
    }
    metrics_head(b, "grpc_server_handled_total", "counter", "Calls completed, by code.");
    for (at = 0; (m = rpc_method_figures_next(rpc, &at)) != NULL;) {
        rpc_metrics_labels(m, labels);
        rpc_metrics_handled(b, m, labels);
    }
}

void rpc_metrics_write_handling(struct buf *b, const struct rpc_server *rpc)
{
    static const char name[] = "grpc_server_handling_seconds";
    const struct rpc_method_figures *m;
    char labels[RPC_LABELS_MAX];
    size_t at = 0;

    metrics_head(b, name, "histogram", "Duration of calls in seconds.");
    while ((m = rpc_method_figures_next(rpc, &at)) != NULL) {
        rpc_metrics_labels(m, labels);
        metrics_histogram_series(b, name, labels, 0.001, m->handling.counts, METRICS_BUCKETS + 1,
                                 m->handling.sum_s);
    }
}
