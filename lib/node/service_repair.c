/* The HTTP pages of a member that has found damage: it is alive, but not ready. */
#include <stdio.h>

#include "base/utf8.h"
#include "base/view.h"
#include "node/node_audit.h"
#include "node/service_metrics.h"

enum { REPAIR_REASON_MAX = 320 };

/* NULL: there is none. */
static const char *repair_damage(struct service *s)
{
    if (s->node == NULL) {
        return s->damage;
    }
    if (mvcc_failure(node_mvcc(s->node)) == KVS_E_DAMAGED) {
        return mvcc_damage(node_mvcc(s->node));
    }
    return node_audit_status(s->node)->diverged_index != 0 ? NODE_DIVERGED_TEXT : NULL;
}

bool service_repair_handle(struct service *s, struct rpc_call *rpc)
{
    const char *type = "text/plain; charset=utf-8";
    const char *damage = repair_damage(s);
    struct kvs_view path = rpc_call_path(rpc);
    char reason[REPAIR_REASON_MAX];
    unsigned status = 503;
    BUF(body);

    if (damage == NULL || !view_equal_str(rpc_http_method(rpc), "GET")) {
        return false;
    }
    (void)snprintf(reason, sizeof reason, "REPAIRING:%s", damage);
    if (view_equal_str(path, "/livez") || view_equal_str(path, "/livez/serializable_read")) {
        status = 200;
        buf_append_str(&body, "ok\n");
    } else if (view_equal_str(path, "/metrics")) {
        status = 200;
        type = "text/plain; version=0.0.4; charset=utf-8";
        service_metrics_write_repairing(s, &body);
    } else if (view_equal_str(path, "/health")) {
        buf_append_str(&body, "{\"health\":\"false\",\"reason\":");
        utf8_append_json(&body, view_str(reason));
        buf_append_str(&body, "}");
    } else if (view_equal_str(path, "/readyz") || view_starts_with(path, "/readyz/")) {
        buf_printf(&body, "[-]data_corruption failed: %s\n", reason);
    } else {
        return false;
    }
    if (body.failed) {
        rpc_fail_err(rpc, KVS_E_NOMEM);
    } else {
        rpc_http_reply(rpc, status, type, NULL, 0, buf_take(&body));
    }
    return true;
}

static void repair_http_cb(void *ctx, struct rpc_call *rpc)
{
    if ((rpc_call_listener_tag(rpc) == SERVICE_METRICS_PORT || service_http_admit(ctx, rpc)) &&
        !service_repair_handle(ctx, rpc)) {
        service_fail_rpc(rpc, KVS_E_DAMAGED);
    }
}

void service_repair_register(struct service *s)
{
    rpc_http(s->rpc, repair_http_cb, s);
}
