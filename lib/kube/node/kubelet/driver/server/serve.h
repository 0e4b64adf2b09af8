/* The request handlers of port 10250. */
#ifndef KUBELET_SERVE_H
#define KUBELET_SERVE_H

#include "kube/node/kubelet/driver/kubelet.h"
#include "rpc/rpc_server.h"

/* A parsed, authorized request. Valid until its call is answered. */
struct serve_request {
    struct kubelet *kubelet;
    struct rpc_call *call;
    struct kvs_view query;
    const char *parts[6]; /* of the path: "containerLogs", "default", "web-0", "web" */
    size_t n_parts;
};

/* The first value of a query parameter, decoded into the call's arena; NULL if there is none. */
const char *serve_option(const struct serve_request *r, const char *name);

#define METRICS_TYPE "text/plain; version=0.0.4; charset=utf-8"

/* Takes ownership of `body`. */
void serve_body(struct rpc_call *call, unsigned code, const char *type, struct buf *body);

void KVS_PRINTF(3, 4) serve_text(struct rpc_call *call, unsigned code, const char *format, ...);

/* --- logs.c ----------------------------------------------------------------------------------- */

/* /containerLogs/NAMESPACE/POD/CONTAINER */
void serve_logs(const struct serve_request *r);

/* --- node_logs.c ------------------------------------------------------------------------------ */

/* /logs/PATH, of any depth: `parts` is not used. */
void serve_node_logs(const struct serve_request *r);
/* Responds with the regular file /var/log + `name`. False, without a response, if there is none. */
bool serve_log_file(struct rpc_call *call, const char *name);

/* --- log_query.c ------------------------------------------------------------------------------ */

/* /logs/?query=SERVICE. False, without a response, if the request is no such query. */
bool serve_log_query(const struct serve_request *r);

/* --- stats.c: /stats/summary, /metrics and the pages below it --------------------------------- */

void serve_stats(const struct serve_request *r);
void serve_metrics(const struct serve_request *r);

/* --- volume_metrics.c ------------------------------------------------------------------------- */

/* Responds with `page`, followed by kubelet_volume_stats_*. Takes ownership of `page`. */
void serve_with_volume_metrics(const struct serve_request *r, struct buf *page);

/* --- streams.c: /exec and /attach/NAMESPACE/POD[/UID]/CONTAINER, /portForward/NAMESPACE/POD[/UID]
 */

void serve_exec(const struct serve_request *r);
void serve_attach(const struct serve_request *r);
void serve_port_forward(const struct serve_request *r);

#endif
