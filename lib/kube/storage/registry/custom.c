/* Custom resources in the store: each gets its own cache and feed on first use. */

#include "base/alloc.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/object/cache/cache_tidy.h"
#include "kube/object/custom/lifetime.h"
#include "kube/storage/registry/feed_int.h"
#include "kube/storage/registry/registry_int.h"
#include "kube/storage/registry/store_metrics.h"

enum { CUSTOM_WINDOW = 1024 };

/* The objects of one custom resource, whatever their version. */
struct custom_keeper {
    struct list node;
    struct kube_registry *registry;
    const char *storage; /* of its resources */
    struct kube_cache cache;
    struct kube_feed *feed;
    struct kube_feed_target target;
    struct buf prefix;
    bool is_closing;
};

/* ---- objects --------------------------------------------------------------------------------- */

static void keeper_free(struct custom_keeper *k)
{
    kube_resource_release(k->cache.resource);
    kube_cache_fini(&k->cache);
    buf_fini(&k->prefix);
    list_remove(&k->node);
    kvs_free(k);
}

static struct custom_keeper *keeper_find(const struct kube_registry *r, const char *storage)
{
    LIST_FOREACH(it, &r->custom.keepers)
    {
        struct custom_keeper *k = list_entry(it, struct custom_keeper, node);

        if (k->storage == storage) {
            return k;
        }
    }
    return NULL;
}

const struct kube_feed_target *feed_custom_target(const struct kube_registry *r,
                                                  struct kvs_view key)
{
    LIST_FOREACH(it, &r->custom.keepers)
    {
        const struct custom_keeper *k = list_entry(it, struct custom_keeper, node);

        if (!k->is_closing && view_has_prefix(key, k->target.prefix)) {
            return &k->target;
        }
    }
    return NULL;
}

static struct custom_keeper *keeper_new(struct kube_registry *r, const struct kube_defined *c)
{
    struct custom_keeper *k = kvs_calloc(1, sizeof *k);

    if (k == NULL) {
        return NULL;
    }
    list_init(&k->node);
    buf_printf(&k->prefix, "%s%s/", r->prefix, c->resource.storage);
    k->registry = r;
    k->storage = c->resource.storage;
    if (k->prefix.failed || kube_cache_init(&k->cache, c->custom.storage, CUSTOM_WINDOW) != 0) {
        buf_fini(&k->prefix);
        kvs_free(k);
        return NULL;
    }
    (void)kube_resource_hold(k->cache.resource);
    k->cache.window_grows = r->serves;
    k->target = (struct kube_feed_target){.prefix = buf_view(&k->prefix), .cache = &k->cache};
    if (kube_feed_open(r->loop, r->store, k->target.prefix, &k->target, 1, r->log, &k->feed) != 0) {
        keeper_free(k);
        return NULL;
    }
    kube_feed_set_delegate(k->feed, &r->delegate);
    list_push_back(&r->custom.keepers, &k->node);
    return k;
}

struct kube_cache *registry_custom_cache(struct kube_registry *r,
                                         const struct kube_resource *resource)
{
    struct kube_defined *c = kube_defined_of(resource);
    struct custom_keeper *k = c->keeper;

    if (k == NULL) {
        k = keeper_find(r, c->resource.storage);
        k = k != NULL ? k : keeper_new(r, c);
        c->keeper = k;
    }
    return k == NULL ? NULL : &k->cache;
}

struct kube_feed *registry_custom_feed(struct kube_cache *cache)
{
    return container_of(cache, struct custom_keeper, cache)->feed;
}

static void keeper_abandoned(void *ctx)
{
    struct custom_keeper *k = ctx;

    kube_store_meter_forget(kube_store_meter(k->registry->store), k->cache.resource->custom->name);
    keeper_free(k);
}

void registry_custom_tidy(struct kube_registry *r, uint64_t revision)
{
    LIST_FOREACH_SAFE(it, after, &r->custom.keepers)
    {
        struct custom_keeper *k = list_entry(it, struct custom_keeper, node);

        registry_tidy_cache(r, &k->cache, revision);
        if (!k->is_closing && kube_resource_is_abandoned(k->cache.resource, 1) &&
            !kube_cache_is_read(&k->cache)) {
            k->is_closing = true;
            kube_feed_close(k->feed, keeper_abandoned, k);
        }
    }
    kube_definitions_sweep(r->custom.follow.definitions);
}

/* ---- lifecycle ------------------------------------------------------------------------------- */

int registry_custom_open(struct kube_registry *r)
{
    struct kube_cache *cache =
        kube_registry_cache(r, kube_resource_find(view_str("apiextensions.k8s.io"), view_str("v1"),
                                                  view_str("customresourcedefinitions")));

    return cache == NULL ? 0 : kube_definitions_follow_open(&r->custom.follow, cache, r->log);
}

const struct kube_catalog *kube_registry_catalog(struct kube_registry *r)
{
    return r->custom.follow.definitions == NULL
               ? NULL
               : kube_definitions_follow_catalog(&r->custom.follow);
}

const struct kube_catalog *kube_registry_peek_catalog(const struct kube_registry *r)
{
    const struct kube_definitions *definitions = r->custom.follow.definitions;

    return definitions == NULL ? NULL : kube_definitions_catalog(definitions);
}

uint64_t kube_registry_revision(const struct kube_registry *r)
{
    const struct kube_cache *definitions = r->custom.follow.cache;

    return definitions == NULL ? 0 : definitions->revision; /* NULL: closing */
}

static void custom_feed_closed(void *ctx)
{
    struct custom_keeper *k = ctx;
    struct kube_registry *r = k->registry;

    keeper_free(k);
    registry_custom_close(r);
}

/* Closes the feeds one at a time. */
void registry_custom_close(struct kube_registry *r)
{
    struct custom_keeper *k;

    kube_definitions_follow_stop(&r->custom.follow);
    if (list_empty(&r->custom.keepers)) {
        registry_closed(r);
        return;
    }
    k = list_entry(r->custom.keepers.next, struct custom_keeper, node);
    kube_feed_close(k->feed, custom_feed_closed, k);
}

void registry_custom_free(struct kube_registry *r)
{
    if (r->custom.follow.definitions != NULL) {
        kube_definitions_follow_stop(&r->custom.follow); /* a failed open has not stopped it */
    }
    kube_definitions_follow_free(&r->custom.follow);
}
