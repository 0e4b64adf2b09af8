/* Lists and watches from the registry's caches. As in the real server, a list is consistent, and a
 * watch begins with a bookmark if the cache is ahead of it. */
#include <inttypes.h>
#include <stdlib.h>

#include "api.h"
#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/storage/registry/filter.h"
#include "store.h"

struct reader {
    struct list node;
    struct exchange *exchange;
    struct sim_process *server;
    struct kube_cache *cache;
    struct kube_filter filter;
    char namespace[64];
    uint64_t revision; /* after which a watch begins */
    struct kube_cache_wait wait;
    struct kube_cache_watch watch;
};

static struct list watches = {&watches, &watches};
static struct buf text;

static void reader_end(struct reader *r, struct kvs_view last, uint64_t revision)
{
    network_answer(r->exchange, 200, last, revision);
    kube_filter_fini(&r->filter);
    kvs_free(r);
}

static void list_send(struct kube_cache_wait *wait)
{
    struct reader *r = container_of(wait, struct reader, wait);
    struct kube_keymap_at at = kube_cache_seek(r->cache, r->filter.namespace);
    const struct kube_item *item;
    const char *comma = "";

    buf_clear(&text);
    buf_printf(&text, "{\"metadata\":{\"resourceVersion\":\"%" PRIu64 "\"},\"items\":[",
               r->cache->revision);
    while ((item = kube_cache_next(r->cache, &at, r->filter.namespace)) != NULL) {
        if (kube_filter_matches(&r->filter, item)) {
            buf_append_str(&text, comma);
            buf_append_view(&text, kube_item_json(item));
            comma = ",";
        }
    }
    buf_append_str(&text, "]}");
    reader_end(r, buf_view(&text), r->cache->revision);
}

static void watch_expire(void *reader)
{
    reader_end(reader, view_str("{\"type\":\"ERROR\",\"object\":{\"code\":410}}\n"), 0);
}

static void watch_detach(struct reader *r)
{
    kube_cache_watch_close(&r->watch);
    list_remove(&r->node);
}

static void watch_append(struct reader *r, struct kube_event *e)
{
    bool was = e->prev != NULL && kube_filter_matches(&r->filter, e->prev);
    bool is = e->type != KUBE_EVENT_DELETED && kube_filter_matches(&r->filter, e->item);
    struct kube_item *item = e->item;

    if (was || is) {
        kvs_assert(is || kube_cache_last_seen(r->cache, e, &item) == 0);
        buf_append_str(&text, "{\"type\":\"");
        buf_append_str(&text, !is ? "DELETED" : was ? "MODIFIED" : "ADDED");
        buf_append_str(&text, "\",\"object\":");
        buf_append_view(&text, kube_item_json(item));
        buf_append_str(&text, "}\n");
    }
}

static void watch_send(struct reader *r, bool with_bookmark)
{
    struct kube_event *e;

    if (r->exchange->is_over || r->exchange->client->is_dead ||
        kube_cache_watch_expired(r->cache, &r->watch)) {
        watch_detach(r);
        watch_expire(r);
        return;
    }
    buf_clear(&text);
    while ((e = kube_cache_watch_next(r->cache, &r->watch)) != NULL) {
        watch_append(r, e);
    }
    if (with_bookmark) {
        buf_printf(&text,
                   "{\"type\":\"BOOKMARK\",\"object\":{\"metadata\":{\"resourceVersion\":\"%" PRIu64
                   "\"}}}\n",
                   r->cache->revision);
    }
    if (text.len > 0) {
        network_send(r->exchange, buf_view(&text), r->cache->revision);
    }
}

static void watch_readable(struct kube_cache_watch *watch)
{
    watch_send(container_of(watch, struct reader, watch), false);
}

static void watch_begin(struct kube_cache_wait *wait)
{
    struct reader *r = container_of(wait, struct reader, wait);

    if (kube_cache_watch_open(r->cache, &r->watch, r->revision, watch_readable) != 0) {
        watch_expire(r);
        return;
    }
    list_push_back(&watches, &r->node);
    watch_send(r, r->cache->revision > r->revision);
}

void api_watch_serve(struct kube_registry *registry,
                     struct exchange *x,
                     const struct kube_route *route,
                     const struct kube_query *query)
{
    struct reader *r = sim_alloc(sizeof *r);
    struct kube_status status;

    kube_status_init(&status);
    kvs_assert(kube_filter_parse(route, query, NULL, &r->filter, &status) == 0);
    kube_status_fini(&status);
    if (route->namespace.len > 0) {
        r->filter.namespace.data =
            memcpy(r->namespace, route->namespace.data, route->namespace.len);
    }
    x->is_watch = route->action == KUBE_ACTION_WATCH;
    r->exchange = x;
    r->server = sim_current();
    r->cache = kube_registry_cache(registry, route->resource);
    r->revision = strtoull(sim_text("%.*s", PRINT_VIEW(query->resource_version)), NULL, 10);
    r->wait.cb = x->is_watch ? watch_begin : list_send;
    if (r->cache->loaded && r->cache->revision == store_revision()) {
        r->wait.cb(&r->wait);
    } else {
        kube_registry_wait(registry, r->cache, &r->wait, store_revision());
    }
}

void api_watch_lose(struct sim_process *p, enum kube_resource_id id, uint64_t after_ms)
{
    LIST_FOREACH_SAFE(it, after, &watches)
    {
        struct reader *r = list_entry(it, struct reader, node);

        if (r->exchange->client == p && (id == KUBE_RES_COUNT || id == r->exchange->resource)) {
            watch_detach(r);
            sim_after(r->server, after_ms, watch_expire, r);
        }
    }
}
