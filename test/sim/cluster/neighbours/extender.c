/* A scheduler extender behind rpc/rpc_exchange.h. It keeps pods with the label avoid=NODE off that
 * node, prefers n1, and agrees to every preemption. */
#include "base/view.h"
#include "objects.h"
#include "rpc/rpc_exchange.h"
#include "sandbox.h"
#include "stuck.h"

SIM_REPLACES(rpc_exchange_start_via);
SIM_REPLACES(rpc_exchange_cut);

struct rpc_exchange {
    const struct rpc_exchange_ops *ops;
    void *ctx;
    unsigned code;
    struct buf answer;
    const char *cut; /* why; NULL if it was not cut */
    bool has_ended;
};

static void answer_filter(yyjson_val *question, struct buf *to)
{
    const char *avoided = json_text(question, "/Pod/metadata/labels/avoid");
    const char *comma = "";
    bool has_failed = false;

    buf_append_str(to, "{\"NodeNames\":[");
    EACH_ITEM(node, yyjson_obj_get(question, "NodeNames")) {
        if (yyjson_equals_str(node, avoided)) {
            has_failed = true;
        } else {
            buf_printf(to, "%s\"%s\"", comma, yyjson_get_str(node));
            comma = ",";
        }
    }
    buf_printf(to, "],\"FailedNodes\":{%s}}",
               has_failed ? sim_text("\"%s\":\"avoided\"", avoided) : "");
}

static void exchange_end(void *ctx)
{
    struct rpc_exchange *e = ctx;

    if (e->has_ended) {
        return;
    }
    e->has_ended = true;
    if (e->cut == NULL) {
        e->ops->on_head(e->ctx, e->code, NULL, 0);
        e->ops->on_data(e->ctx, buf_view(&e->answer));
    }
    e->ops->on_end(e->ctx, e->cut != NULL ? KVS_E_CLOSED : 0, e->cut);
    buf_fini(&e->answer);
}

int __wrap_rpc_exchange_start_via(struct loop *l,
                                  const struct rpc_proxy *proxy,
                                  const struct net_addr *target,
                                  struct tls_context *tls,
                                  struct kvs_view request,
                                  bool is_head,
                                  const struct rpc_exchange_ops *ops,
                                  void *ctx,
                                  struct rpc_exchange **ret_exchange)
{
    struct kvs_view body = view_between(memmem(request.data, request.len, "\r\n\r\n", 4),
                                        (const char *)request.data + request.len);
    yyjson_doc *doc = yyjson_read(body.data, body.len, 0);
    yyjson_val *question = yyjson_doc_get_root(doc);
    enum stuck_fate fate = stuck_judge("extender", json_text(question, "/Pod/metadata/name"));
    struct rpc_exchange *e = sim_alloc(sizeof *e);

    (void)l;
    (void)proxy;
    (void)target;
    (void)tls;
    (void)is_head;
    e->ops = ops;
    e->ctx = ctx;
    e->code = rng_percent(sim_rng(), sim_current()->link.error_percent) ? 500 : 200;
    if (fate == STUCK_REFUSED) {
        buf_append_str(&e->answer, "{\"Error\":\"" STUCK_REASON "\"}");
    } else if (view_starts_with(request, "POST /filter ")) {
        answer_filter(question, &e->answer);
    } else if (view_starts_with(request, "POST /prioritize ")) {
        buf_append_str(&e->answer, "[{\"Host\":\"n1\",\"Score\":1}]");
    } else {
        buf_append_view(&e->answer, body);
    }
    if (fate != STUCK_HANGS) {
        sim_after(sim_current(), fate == STUCK_SLOW ? STUCK_SLOW_MS : rng_between(sim_rng(), 1, 50),
                  exchange_end, e);
    }
    yyjson_doc_free(doc);
    *ret_exchange = e;
    return 0;
}

void __wrap_rpc_exchange_cut(struct rpc_exchange *e, const char *why)
{
    e->cut = why;
    sim_after(sim_current(), 0, exchange_end, e);
}
