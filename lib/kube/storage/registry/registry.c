#include "kube/storage/registry/registry.h"

#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/object/custom/served.h"
#include "kube/storage/registry/registry_int.h"
#include "kube/storage/registry/store_metrics.h"

enum { WINDOW_DEFAULT = 1024, WINDOW_UNSERVED = 16, EVENT_TTL_S = 3600 };

/* --- caches ----------------------------------------------------------------------------------- */

static int registry_target_order(const void *a, const void *b)
{
    return view_compare(((const struct kube_feed_target *)a)->prefix,
                        ((const struct kube_feed_target *)b)->prefix);
}

/* The cache that the stored version of a resource already has; NULL if it has none yet. */
static struct kube_cache *registry_shared(const struct kube_registry *r, size_t index)
{
    const struct kube_resource *stored = kube_resource_storage(kube_resource_at(index));

    return r->by_resource[kube_resource_index(stored)];
}

/* These are most of a large cluster. Secrets are needed early, for authentication. */
static bool registry_is_bulk(const struct kube_resource *r)
{
    return r->id == KUBE_RES_POD || r->id == KUBE_RES_REPLICA_SET || r->id == KUBE_RES_DEPLOYMENT ||
           r->id == KUBE_RES_JOB || r->id == KUBE_RES_CONTROLLER_REVISION ||
           r->id == KUBE_RES_CONFIG_MAP;
}

static int registry_add_target(struct kube_registry *r, size_t index, size_t window, bool serves)
{
    const struct kube_resource *resource = kube_resource_at(index);
    struct kube_feed_target *t = &r->targets[r->n_targets];
    struct kube_cache *cache = kvs_malloc(sizeof *cache);
    struct buf prefix;
    struct kvs_blob text;

    buf_init(&prefix);
    buf_printf(&prefix, "%s%s/", r->prefix, resource->storage);
    if (cache == NULL || prefix.failed || kube_cache_init(cache, resource, window) != 0) {
        buf_fini(&prefix);
        kvs_free(cache);
        return KVS_E_NOMEM;
    }
    cache->window_grows = serves;
    text = buf_take(&prefix);
    t->prefix = view_make(text.data, text.len);
    t->cache = cache;
    t->is_late = serves && registry_is_bulk(resource);
    r->by_resource[index] = cache;
    r->n_targets++;
    return 0;
}

static bool registry_follows(const struct kube_registry_options *options,
                             const struct kube_resource *resource)
{
    if (resource->storage == NULL || options->follow == NULL) {
        return resource->storage != NULL;
    }
    if (options->fill_encrypted == NULL && kube_resource_has(resource, KUBE_TRAIT_ALWAYS_CACHED)) {
        return true;
    }
    for (size_t i = 0; i < options->n_follow; i++) {
        if (options->follow[i]->id == resource->id) {
            return true;
        }
    }
    return false;
}

static int registry_add_targets(struct kube_registry *r,
                                const struct kube_registry_options *options)
{
    /* Only clients of the API begin a watch in the past. For one that is behind, a window grows. */
    size_t window = options->window != 0 ? options->window
                    : options->serves    ? WINDOW_DEFAULT
                                         : WINDOW_UNSERVED;

    for (size_t i = 0; i < kube_resource_count(); i++) {
        if (!registry_follows(options, kube_resource_at(i))) {
            continue;
        }
        r->by_resource[i] = registry_shared(r, i);
        if (r->by_resource[i] == NULL && registry_add_target(r, i, window, options->serves) != 0) {
            return KVS_E_NOMEM;
        }
    }
    qsort(r->targets, r->n_targets, sizeof *r->targets, registry_target_order);
    r->namespaces = kube_registry_cache(
        r, kube_resource_find(view_str(""), view_str("v1"), view_str("namespaces")));
    r->budgets = kube_registry_cache(r, kube_resource_find(view_str("policy"), view_str("v1"),
                                                           view_str("poddisruptionbudgets")));
    return 0;
}

static void registry_set_ranges(struct kube_registry *r, const struct kube_address_ranges *ranges)
{
    struct kvs_error error;

    if (ranges != NULL) {
        r->ranges = *ranges;
    } else if (kube_address_ranges_parse(KUBE_SERVICE_IPS, KUBE_NODE_PORTS, &r->ranges, &error) !=
               0) {
        kvs_assert(false);
    }
}

static void registry_free(struct kube_registry *r)
{
    registry_custom_free(r);
    for (size_t i = 0; i < r->n_targets; i++) {
        kube_cache_fini(r->targets[i].cache);
        kvs_free(r->targets[i].cache);
        kvs_free((void *)(uintptr_t)r->targets[i].prefix.data);
    }
    kvs_free(r->targets);
    kvs_free(r->by_resource);
    kvs_free(r->hidden);
    kvs_free(r->prefix);
    kvs_free(r);
}

static int registry_hide(struct kube_registry *r, const bool *not_served)
{
    r->hidden = kvs_calloc(kube_resource_count(), sizeof *r->hidden);
    if (r->hidden == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < kube_resource_count(); i++) {
        r->hidden[i] = (not_served != NULL && not_served[i]) ||
                       !kube_resource_is_enabled(kube_resource_at(i), &r->gates);
    }
    if (r->custom.follow.definitions == NULL) {
        return 0;
    }
    return kube_definitions_hide(r->custom.follow.definitions, r->hidden, &r->gates);
}

const struct kube_gates *kube_registry_gates(const struct kube_registry *r)
{
    return &r->gates;
}

uint64_t kube_registry_plugins(const struct kube_registry *r)
{
    return r->admission == NULL ? KUBE_PLUGINS_DEFAULT : r->admission->plugins;
}

/* Events can be most of the objects, and serving needs none of them. An API server is ready without
 * them; lists and watches of events wait until they are loaded. */
static void registry_move_events_last(struct kube_registry *r)
{
    for (size_t i = 0; i + 1 < r->n_targets; i++) {
        struct kube_feed_target t = r->targets[i];

        if (kube_resource_is_event(t.cache->resource)) {
            r->targets[i] = r->targets[i + 1];
            r->targets[i + 1] = t;
        }
    }
}

static struct kube_feed *registry_feed(struct kube_registry *r, struct kube_cache *c)
{
    if (c->resource->custom != NULL) {
        return registry_custom_feed(c);
    }
    return r->event_feed != NULL && kube_resource_is_event(c->resource) ? r->event_feed : r->feed;
}

static void registry_abandon(void *r)
{
    registry_free(r);
}

int kube_registry_open(const struct kube_registry_options *options,
                       struct kube_registry **ret_registry)
{
    struct kube_registry *r = kvs_calloc(1, sizeof *r);
    bool events_apart = options->serves && options->follow == NULL;
    int err = KVS_E_NOMEM;

    if (r == NULL) {
        return KVS_E_NOMEM;
    }
    r->loop = options->loop;
    r->store = options->store;
    r->clock = options->clock;
    r->log = options->log;
    r->admission = options->admission;
    r->gates = options->gates;
    list_init(&r->charging);
    list_init(&r->waiting);
    list_init(&r->paging);
    list_init(&r->custom.keepers);
    r->serves = options->serves;
    r->delegate = (struct kube_feed_delegate){options->fill_encrypted, options->fill_ctx};
    registry_set_ranges(r, options->ranges);
    rng_init(&r->rng, options->seed);
    r->expiry.ttl_s = options->event_ttl_s == 0 ? EVENT_TTL_S : (int64_t)options->event_ttl_s;
    list_init(&r->expiry.waiting);
    r->prefix = kvs_strdup(options->prefix == NULL ? "/registry/" : options->prefix);
    r->targets = kvs_calloc(kube_resource_count(), sizeof *r->targets);
    r->by_resource = kvs_calloc(kube_resource_count(), sizeof(struct kube_cache *));
    if (r->prefix != NULL && r->targets != NULL && r->by_resource != NULL) {
        kube_store_meter_set_prefix(kube_store_meter(r->store), strlen(r->prefix));
        err = registry_add_targets(r, options);
    }
    if (err == 0) {
        err = registry_custom_open(r);
    }
    if (err == 0) {
        err = registry_hide(r, options->not_served);
    }
    if (err == 0 && events_apart) {
        registry_move_events_last(r);
    }
    if (err == 0) {
        err = kube_feed_open(r->loop, r->store, view_str(r->prefix), r->targets,
                             r->n_targets - events_apart, r->log, &r->feed);
    }
    if (err != 0) {
        registry_free(r);
        return err;
    }
    if (events_apart) {
        const struct kube_feed_target *t = &r->targets[r->n_targets - 1];

        if (kube_feed_open_after(r->feed, t, &r->event_feed) != 0) {
            kube_feed_close(r->feed, registry_abandon, r);
            return KVS_E_NOMEM;
        }
    }
    kube_feed_set_delegate(r->feed, &r->delegate);
    if (!r->serves) {
        kube_feed_need_all(r->feed);
    }
    registry_tidy_start(r);
    *ret_registry = r;
    return 0;
}

void registry_closed(struct kube_registry *r)
{
    void (*cb)(void *ctx) = r->close_cb;
    void *close_ctx = r->close_ctx;

    registry_free(r);
    if (cb != NULL) {
        cb(close_ctx);
    }
}

static void registry_feed_closed(void *ctx)
{
    registry_custom_close(ctx);
}

static void registry_close_feed(void *ctx)
{
    struct kube_registry *r = ctx;

    r->event_feed = NULL;
    kube_feed_close(r->feed, registry_feed_closed, r);
}

void kube_registry_close(struct kube_registry *r, void (*cb)(void *ctx), void *ctx)
{
    r->close_cb = cb;
    r->close_ctx = ctx;
    loop_timer_stop(&r->tidy.timer);
    if (r->event_feed != NULL) {
        kube_feed_close(r->event_feed, registry_close_feed, r);
    } else {
        registry_close_feed(r);
    }
}

bool kube_registry_is_ready(const struct kube_registry *r)
{
    return kube_feed_is_ready(r->feed);
}

enum kube_loaded kube_registry_loaded(const struct kube_registry *r)
{
    return kube_feed_loaded(r->feed);
}

uint64_t kube_registry_n_loads(const struct kube_registry *r)
{
    return kube_feed_n_loads(r->feed);
}

bool kube_registry_has_sealed(const struct kube_registry *r)
{
    return kube_feed_has_sealed(r->feed);
}

void kube_registry_await_more(struct kube_registry *r, struct kube_loading_wait *w)
{
    kube_feed_await_more(r->feed, w);
}

bool kube_is_admitted_early(const struct kube_resource *resource)
{
    return resource->id == KUBE_RES_LEASE || resource->id == KUBE_RES_NODE;
}

bool kube_registry_is_connected(const struct kube_registry *r)
{
    return kube_feed_is_following(r->feed) && kube_store_answers(r->store);
}

void kube_registry_on_ready(struct kube_registry *r, void (*cb)(void *ctx), void *ctx)
{
    kube_feed_on_ready(r->feed, cb, ctx);
}

struct kube_cache *kube_registry_cache(struct kube_registry *r,
                                       const struct kube_resource *resource)
{
    return resource->custom != NULL ? registry_custom_cache(r, resource)
                                    : r->by_resource[kube_resource_index(resource)];
}

void kube_registry_wait(struct kube_registry *r,
                        struct kube_cache *c,
                        struct kube_cache_wait *w,
                        uint64_t revision)
{
    kube_cache_wait(c, w, revision);
    if (revision <= c->revision && c->loaded) {
        kube_cache_wake(c);
    } else {
        kube_feed_hurry(registry_feed(r, c));
    }
}

bool kube_registry_recall(struct kube_registry *r,
                          struct kube_cache *c,
                          struct kube_cache_wait *w,
                          uint64_t revision)
{
    return kube_feed_recall(registry_feed(r, c), c, w, revision);
}

struct kube_store *kube_registry_store(struct kube_registry *r)
{
    return r->store;
}

struct loop *kube_registry_loop(struct kube_registry *r)
{
    return r->loop;
}

const char *kube_registry_prefix(const struct kube_registry *r)
{
    return r->prefix;
}
