#include "chart_watch.h"

#include "base/view.h"
#include "cluster/charts/charts.h"
#include "cluster/plan/paths.h"
#include "kube/object/schema/version.h"

static void on_events(struct rpc_client_call *call, struct kvs_view bytes)
{
    struct chart_stream *s = container_of(call, struct chart_stream, http.call);

    (void)bytes;
    s->owner->has_news = s->owner->has_news || s->http.code == 200;
}

static void
on_end(struct rpc_client_call *call, enum rpc_status status, const char *text, struct kvs_view body)
{
    (void)status;
    (void)text;
    (void)body;
    container_of(call, struct chart_stream, http.call)->owner->is_broken = true;
}

/* Errors are left to the regular pass over the charts, which uses the same credentials. */
void chart_watch_keep(struct chart_watch *w, struct loop *loop, bool is_wanted)
{
    static const char *const paths[] = {CHARTS_API "/helmcharts?watch=1",
                                        CHARTS_API "/helmchartconfigs?watch=1",
                                        CHARTS_JOBS "&watch=1"};
    struct kvs_error error;

    if (w->is_broken || !is_wanted) {
        kube_https_close(w->https);
        w->https = NULL;
        w->is_broken = false;
        return;
    }
    if (w->https != NULL ||
        kube_https_open_at(loop, NULL, HOST_MASTER_CONF, "https://127.0.0.1:" HOST_BALANCER_PORT,
                           "keelson-agent/" KUBE_VERSION, &w->https, &error) != 0) {
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(paths) && !w->is_broken; i++) {
        const struct rpc_http_question question = {.method = "GET", .path = view_str(paths[i])};

        w->streams[i] = (struct chart_stream){
            .http.call = {.on_done = on_end, .on_message = on_events}, .owner = w};
        w->is_broken = kube_https_start(w->https, &w->streams[i].http, &question) != 0;
    }
}
