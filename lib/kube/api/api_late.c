/* Request timeouts. The client gets an error, and the request's later result is discarded.
 * Long-running requests such as watches have no timeout. */
#include "base/attr.h"
#include "base/duration.h"
#include "kube/api/api_int.h"
#include "kube/api/relay/params.h"
#include "kube/object/text/duration.h"

enum { NS_PER_MS = 1000000 };

/* Clients may ask for a shorter timeout than the server's. api_late_refuse rejects invalid ones. */
uint64_t api_late_after_ms(const struct api_call *c)
{
    uint64_t most_ms = c->api->request_timeout_ms;
    struct kvs_view query = rpc_http_query(c->call);
    struct kvs_view unit;
    struct kvs_view raw;
    int64_t ns;

    if (query.len > 0 && relay_params_find(query, "timeout", &raw) &&
        duration_parse(raw, &ns, &unit) == DURATION_OK && ns > 0 &&
        (most_ms == 0 || (uint64_t)ns / NS_PER_MS < most_ms)) {
        return (uint64_t)ns / NS_PER_MS + 1;
    }
    return most_ms;
}

bool api_late_refuse(struct api_call *c)
{
    struct kube_status status;
    struct kvs_view text;
    BUF(why);
    bool refused;
    int64_t ns;

    if (kube_access_is_long(&c->access) ||
        relay_params_text(rpc_http_query(c->call), "timeout", c->arena, &text) != 0 ||
        text.len == 0) {
        return false;
    }
    refused = kube_duration_parse(text, &ns, &why) != 0;
    if (refused) {
        buf_append_u8(&why, 0);
        kube_status_init(&status);
        kube_status_bad_request(&status, "invalid timeout specified in the request URL - %s",
                                why.failed ? "" : (const char *)why.data);
        api_reply_status(c, &status);
        kube_status_fini(&status);
    }
    return refused;
}

static void late_tell(struct loop_timer *t)
{
    struct api_call *c = container_of(t, struct api_call, timeout);
    struct kube_status status;

    kube_status_init(&status);
    kube_status_late(&status);
    api_metrics_terminated(c, status.code);
    api_give_up(c, &status);
    kube_status_fini(&status);
}

void api_late_start(struct api_call *c)
{
    uint64_t waited_ms = (clock_ns(loop_clock(c->api->loop)) - c->begun_ns) / NS_PER_MS;
    uint64_t most_ms = kube_access_is_long(&c->access) ? 0 : api_late_after_ms(c);

    loop_timer_init(c->api->loop, &c->timeout, late_tell);
    if (most_ms > 0) {
        loop_timer_start(&c->timeout, most_ms > waited_ms ? most_ms - waited_ms : 1);
    }
}
