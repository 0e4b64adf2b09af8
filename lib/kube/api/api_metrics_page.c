/* /metrics. Queries the store's size first, then writes the page. */
#include <stdio.h>

#include "base/attr.h"
#include "base/metrics.h"
#include "base/metrics_filter.h"
#include "base/view.h"
#include "kube/api/api_auth.h"
#include "kube/api/users/decide.h"
#include "kube/api/users/login.h"
#include "kube/api/forward/extension.h"
#include "kube/api/hooks/static_folders.h"
#include "kube/api/api_flow.h"
#include "kube/api/api_int.h"
#include "kube/api/api_share.h"
#include "kube/object/rest/metrics_format.h"
#include "kube/storage/registry/store_metrics.h"
#include "kube/object/schema/version.h"

/* Short, since the page is needed most when the store does not respond. */
enum { SIZE_TIMEOUT_MS = 1000 };

struct scrape {
    struct kube_store_size size;
    struct api_call *call;
};

static void metrics_objects(struct kube_registry *registry, struct buf *to)
{
    char label[128];

    metrics_head(to, "apiserver_storage_objects", "gauge",
                 "[STABLE] Number of stored objects at the time of last check split by kind.");
    for (size_t i = 0; i < kube_resource_count(); i++) {
        const struct kube_resource *r = kube_resource_at(i);
        const struct kube_cache *cache = kube_registry_cache(registry, r);

        if (cache == NULL || cache->resource != r) {
            continue; /* reported under another version */
        }
        (void)snprintf(label, sizeof label, "resource=\"%s%s%s\"", r->plural,
                       r->group[0] == '\0' ? "" : ".", r->group);
        metrics_u64(to, "apiserver_storage_objects", label, cache->objects.count);
    }
}

static void metrics_reads(struct kube_registry *registry, struct buf *to)
{
    static const char name[] = "apiserver_cache_list_fetched_objects_total";
    char label[128];

    metrics_head(to, name, "counter",
                 "[ALPHA] Number of objects read from watch cache in the course of serving a LIST "
                 "request");
    for (size_t i = 0; i < kube_resource_count(); i++) {
        const struct kube_resource *r = kube_resource_at(i);
        const struct kube_cache *cache = kube_registry_cache(registry, r);

        if (cache != NULL && cache->resource == r && cache->n_read > 0) {
            (void)snprintf(label, sizeof label, "index=\"\",resource_prefix=\"/%s\"", r->storage);
            metrics_u64(to, name, label, cache->n_read);
        }
    }
}

static void metrics_load(const struct kube_api *api, struct buf *to)
{
    const struct api_metrics *m = &api->metrics;
    size_t n_watches = 0;

    for (const struct list *at = api->watches.next; at != &api->watches; at = at->next) {
        n_watches++;
    }
    metrics_head(
        to, "apiserver_current_inflight_requests", "gauge",
        "[STABLE] Maximal number of currently used inflight request limit of this apiserver "
        "per request kind in last second.");
    metrics_u64(to, "apiserver_current_inflight_requests", "request_kind=\"readOnly\"",
                m->inflight[0]);
    metrics_u64(to, "apiserver_current_inflight_requests", "request_kind=\"mutating\"",
                m->inflight[1]);
    metrics_head(to, "apiserver_longrunning_requests", "gauge",
                 "[STABLE] Gauge of all active long-running apiserver requests broken out by verb, "
                 "group, version, resource, scope and component.");
    metrics_u64(to, "apiserver_longrunning_requests", "component=\"apiserver\",verb=\"WATCH\"",
                n_watches);
    metrics_counter(to, "apiserver_watch_events_total",
                    "[ALPHA] Number of events sent in watch clients", m->watch_events);
}

static void metrics_workers(const struct loop *loop, struct buf *to)
{
    static const char name[] = "keelson_parallel_cpu_seconds_total";
    struct loop_workers_stats stats = loop_workers_stats(loop);

    metrics_gauge(to, "keelson_workers", "Worker threads that have started.", stats.n_started);
    metrics_head(to, name, "counter", "CPU time of work that any thread could take.");
    metrics_f64(to, name, NULL, (double)stats.parallel_ns / 1e9);
}

/* `size_bytes` is negative if unknown. */
static void metrics_reply(struct api_call *c, int64_t size_bytes)
{
    static const char size[] = "apiserver_storage_size_bytes";
    struct kube_api *api = c->api;
    struct kube_store *store = kube_registry_store(api->registry);
    struct kvs_view accept = {"", 0};
    struct buf page;

    buf_init(&page);
    api_metrics_write(&api->metrics, &page);
    metrics_load(api, &page);
    metrics_workers(api->loop, &page);
    metrics_objects(api->registry, &page);
    metrics_reads(api->registry, &page);
    if (size_bytes >= 0) {
        metrics_head(&page, size, "gauge", "[STABLE] Size of the store's database in bytes.");
        metrics_u64(&page, size, "storage_cluster_id=\"etcd-0\"", (uint64_t)size_bytes);
    }
    kube_store_meter_write(kube_store_meter(store), &page);
    api_extensions_metrics(api->extensions, &page);
    static_folders_metrics(api->static_folders, &page);
    kube_version_metrics(&page);
    kube_gates_metrics(kube_registry_gates(c->api->registry), &page);
    metrics_process(&page);
    kube_sealer_metrics(kube_store_sealer(store), &page);
    api_flow_metrics(api->flow, &page);
    api_decisions_metrics(api, &page);
    api_login_metrics(api->auth->login, &page);
    metrics_filter(&page, api->disabled_metrics);
    (void)rpc_call_header(c->call, "accept", &accept);
    api_reply(c, 200, kube_metrics_format(accept, &page), NULL, 0, &page);
}

static void metrics_sized(struct kube_store_size *size)
{
    struct api_call *c = container_of(size, struct scrape, size)->call;
    struct api_shares *shares = api_share_start(c);

    metrics_reply(c, size->bytes);
    api_share_stop(shares);
}

bool api_metrics_page(struct api_call *c)
{
    struct scrape *s;

    if (!view_equal_str(rpc_call_path(c->call), "/metrics")) {
        return false;
    }
    s = arena_calloc(c->arena, 1, sizeof *s);
    if (s == NULL) {
        api_fail(c);
        return true;
    }
    *s = (struct scrape){.size.cb = metrics_sized, .call = c};
    if (kube_store_size(kube_registry_store(c->api->registry), SIZE_TIMEOUT_MS, &s->size) != 0) {
        metrics_reply(c, -1);
    }
    return true;
}
