#include "kube/node/proxy/driver/serving.h"

#include <stdio.h>
#include <time.h>

#include "base/alloc.h"
#include "base/metrics.h"
#include "base/metrics_filter.h"
#include "base/view.h"
#include "kube/api/pages/pages.h"
#include "kube/node/proxy/driver/configz.h"
#include "kube/object/schema/version.h"
#include "loop/requests.h"
#include "rpc/front.h"

enum { TAG_HEALTH, TAG_METRICS, TIME_MAX = 64 };

struct proxy_serving {
    struct proxy_serving_options options;
};

/* As Go prints a time. */
static void time_print(uint64_t wall_ns, char ret_text[TIME_MAX])
{
    time_t seconds = (time_t)(wall_ns / 1000000000);
    struct tm t;
    size_t len;

    (void)gmtime_r(&seconds, &t);
    len = strftime(ret_text, TIME_MAX, "%Y-%m-%d %H:%M:%S", &t);
    (void)snprintf(ret_text + len, TIME_MAX - len, ".%09u +0000 UTC",
                   (unsigned)(wall_ns % 1000000000));
}

/* Healthy, unless a change has waited too long. */
static void serving_health(const struct proxy_serving *s, struct rpc_call *call, bool is_live)
{
    const struct clock *clock = loop_clock(s->options.loop);
    uint64_t since_ms = proxy_driver_waiting_since(s->options.driver);
    uint64_t waited_ms = since_ms == 0 ? 0 : loop_now_ms(s->options.loop) - since_ms;
    bool is_late = waited_ms > s->options.late_ms;
    bool is_eligible = proxy_driver_is_eligible(s->options.driver);
    uint64_t now_ns = clock->wall_ns(clock->ctx);
    char now[TIME_MAX];
    char updated[TIME_MAX];
    struct buf body;

    time_print(now_ns, now);
    time_print(is_late ? now_ns - waited_ms * 1000000 : now_ns, updated);
    buf_init(&body);
    buf_printf(&body, "{\"lastUpdated\": \"%s\",\"currentTime\": \"%s\", \"nodeEligible\": %s}",
               updated, now, is_eligible ? "true" : "false");
    kube_page_reply(call, KUBE_PAGE_NOSNIFF, is_late || (!is_eligible && !is_live) ? 503 : 200,
                    "application/json", &body);
}

static void serving_metrics(const struct proxy_serving *s, struct buf *body)
{
    proxy_driver_metrics(s->options.driver, body);
    loop_requests_metrics(s->options.loop, body);
    kube_version_metrics(body);
    metrics_process(body);
    metrics_filter(body, s->options.process->disabled_metrics);
}

static bool serving_zpage(const struct proxy_serving *s, struct rpc_call *call)
{
    const struct kube_zpages z = {"kube-proxy", NULL, s->options.process->flags,
                                  "/configz,/flagz,/healthz,/metrics,/proxyMode"};

    return kube_page_reply_z(call, KUBE_PAGE_NOSNIFF, &z);
}

static void serving_handle(void *ctx, struct rpc_call *call)
{
    const struct proxy_serving *s = ctx;
    bool is_health = rpc_call_listener_tag(call) == TAG_HEALTH;
    struct kvs_view path = rpc_call_path(call);
    const char *type = "text/plain; charset=utf-8";
    unsigned code = 200;
    struct buf body;

    log_debug(s->options.log, "request", LOG_STR("port", is_health ? "health" : "metrics"));
    if (is_health && (view_equal_str(path, "/healthz") || view_equal_str(path, "/livez"))) {
        serving_health(s, call, view_equal_str(path, "/livez"));
        return;
    }
    if (!is_health && serving_zpage(s, call)) {
        return;
    }
    buf_init(&body);
    if (!is_health && view_equal_str(path, "/proxyMode")) {
        buf_append_str(&body, proxy_driver_mode(s->options.driver));
    } else if (!is_health && view_equal_str(path, "/healthz")) {
        buf_append_str(&body, "ok");
    } else if (!is_health && view_equal_str(path, "/metrics")) {
        type = "text/plain; version=0.0.4; charset=utf-8";
        serving_metrics(s, &body);
    } else if (!is_health && view_equal_str(path, "/configz")) {
        type = "application/json";
        configz_print(s->options.process, proxy_driver_mode(s->options.driver), &body);
    } else {
        code = 404;
        buf_append_str(&body, "404 page not found\n");
    }
    kube_page_reply(call, KUBE_PAGE_NOSNIFF, code, type, &body);
}

static int serving_listen(struct proxy_serving *s,
                          const struct net_addr *addr,
                          unsigned tag,
                          struct kvs_error *error)
{
    int err = addr->port == 0
                  ? 0
                  : rpc_front_listen(s->options.front, addr, tag, serving_handle, s, error);

    if (err != 0 && !s->options.must) {
        log_error(s->options.log, "failed to listen", LOG_STR("error", error->msg));
        *error = (struct kvs_error){0};
        return 0;
    }
    return err;
}

int proxy_serving_open(const struct proxy_serving_options *options,
                       struct proxy_serving **ret_serving,
                       struct kvs_error *error)
{
    struct proxy_serving *s = kvs_calloc(1, sizeof *s);
    int err;

    if (s == NULL) {
        return KVS_E_NOMEM;
    }
    s->options = *options;
    err = serving_listen(s, options->health, TAG_HEALTH, error);
    if (err == 0) {
        err = serving_listen(s, options->metrics, TAG_METRICS, error);
    }
    if (err != 0) {
        proxy_serving_close(s);
        return err;
    }
    *ret_serving = s;
    return 0;
}

void proxy_serving_close(struct proxy_serving *s)
{
    if (s != NULL) {
        rpc_front_unlisten(s->options.front, s);
        kvs_free(s);
    }
}
