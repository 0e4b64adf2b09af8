/* The client over HTTPS: each followed resource has a reflector that fills its cache, and a call is
 * a request. A cache's revision is that of its resource: it moves with the resource's own events
 * and the server's bookmarks. Who waits for a revision usually has just written, and the event is
 * on its way; if it does not come, the server is asked how far it is. */
#include "kube/storage/client/client_https.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/object/cache/cache_tidy.h"
#include "kube/object/cache/definitions.h"
#include "kube/object/custom/lifetime.h"
#include "kube/storage/client/accounts.h"
#include "kube/storage/client/client_int.h"
#include "kube/storage/client/https_call.h"
#include "kube/storage/client/reflect.h"
#include "kube/object/meta/object_meta.h"

enum {
    WINDOW_EVENTS = 16, /* it grows for a watch that is behind */
    HURRY_MS = 200,     /* until an awaited event is late */
};

struct https_client;

struct https_follow {
    struct https_client *client;
    struct kube_cache *cache; /* `own`, or one that is borrowed (kube_client_fill) */
    struct kube_cache own;
    struct kube_reflect *reflect;
    bool loaded; /* once, at least */
};

/* A resource that is followed on demand: a custom one, or one with a borrowed cache. */
struct https_custom {
    struct list node;
    struct https_follow follow;
};

struct https_client {
    struct kube_client client;
    struct loop *loop;
    struct log *log;
    struct kube_https *https;
    const char *(*account)(const char *part); /* NULL: every call is the kubeconfig's user's */
    struct kube_accounts *accounts;
    struct https_follow *follows;
    size_t n_follows;
    size_t n_unloaded; /* built-in resources that have not been listed yet */
    struct kube_definitions_follow definitions; /* of custom resources, if they are followed */
    struct list customs;                        /* struct https_custom.node */
    bool closing;
    struct loop_timer hurry;
    struct loop_timer tidy;
    struct loop_task wake; /* for waiters that came when their revision was there */
    struct loop_task ready;
    void (*ready_cb)(void *ctx);
    void *ready_ctx;
    struct loop_task close;
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

static struct https_client *https_of(const struct kube_client *client)
{
    return container_of((struct kube_client *)(uintptr_t)client, struct https_client, client);
}

/* --- caches ----------------------------------------------------------------------------------- */

/* Lists leave out of each object what they say of all. */
static int https_item_with_kind(const struct kube_cache *cache,
                                const struct kube_reflect_object *o,
                                struct kube_item **ret_item)
{
    const struct kube_resource *r = cache->resource;
    struct buf json;
    int err;

    buf_init(&json);
    buf_printf(&json, "{\"kind\":\"%s\",\"apiVersion\":\"%s%s%s\",", r->kind, r->group,
               r->group[0] == '\0' ? "" : "/", r->version);
    buf_append(&json, (const char *)o->json.data + 1, o->json.len - 1);
    err = json.failed ? KVS_E_NOMEM
                      : kube_cache_item(cache, o->key, buf_view(&json), o->revision, ret_item);
    buf_fini(&json);
    return err;
}

static int https_item(const struct kube_cache *cache,
                      const struct kube_reflect_object *o,
                      struct kube_item **ret_item)
{
    return yyjson_obj_get(o->root, "kind") == NULL
               ? https_item_with_kind(cache, o, ret_item)
               : kube_cache_item(cache, o->key, o->json, o->revision, ret_item);
}

static void follow_reset(void *ctx)
{
    struct https_follow *f = ctx;

    kube_cache_reset(f->cache);
}

static int follow_put(void *ctx, const struct kube_reflect_object *o)
{
    struct https_follow *f = ctx;
    struct kube_item *item;
    int err = https_item(f->cache, o, &item);

    if (err == 0) {
        err = kube_cache_put(f->cache, item);
        if (err != 0) {
            kube_item_unref(item);
        }
    }
    return err;
}

static void follow_loaded(void *ctx, uint64_t revision)
{
    struct https_follow *f = ctx;

    kube_cache_loaded(f->cache, revision);
    f->cache->is_stuck = false;
    if (f->loaded) {
        return;
    }
    f->loaded = true;
    if (f->cache->resource->custom != NULL) {
        return; /* nobody waits for them to begin */
    }
    kvs_assert(f->client->n_unloaded > 0);
    if (--f->client->n_unloaded == 0 && f->client->ready_cb != NULL) {
        loop_task_post(f->client->loop, &f->client->ready);
    }
}

/* At a revision that nobody waits for, so that nothing is concluded from its being empty. */
static void follow_unserved(void *ctx)
{
    struct https_follow *f = ctx;

    kube_cache_reset(f->cache);
    f->cache->unserved = true;
    follow_loaded(f, 1);
}

/* Only controllers that name these resources read them, so all others can work without them. */
static bool is_dispensable(enum kube_resource_id id)
{
    return id == KUBE_RES_SECRET || id == KUBE_RES_CONFIG_MAP;
}

static void follow_list_failed(void *ctx)
{
    struct https_follow *f = ctx;

    if (!is_dispensable(f->cache->resource->id)) {
        f->cache->is_stuck = true;
    } else if (!f->cache->unserved) {
        log_warn(f->client->log, "cannot list a resource; features that need it are suspended",
                 LOG_STR("resource", f->cache->resource->plural));
        follow_unserved(f);
    }
}

static int follow_changed(void *ctx, const struct kube_reflect_object *o)
{
    struct https_follow *f = ctx;
    struct kube_item *item;
    int err = https_item(f->cache, o, &item);

    return err != 0 ? err : kube_cache_apply_put(f->cache, item);
}

static int follow_deleted(void *ctx, const struct kube_reflect_object *o)
{
    struct https_follow *f = ctx;

    return kube_cache_apply_delete(f->cache, o->key, o->revision);
}

static void follow_progress(void *ctx, uint64_t revision)
{
    struct https_follow *f = ctx;

    kube_cache_progress(f->cache, revision);
}

static void follow_wake(void *ctx)
{
    struct https_follow *f = ctx;

    kube_cache_wake(f->cache);
}

static bool follow_is_undefined(void *ctx)
{
    struct https_follow *f = ctx;

    return kube_resource_is_deleted(f->cache->resource);
}

static const struct kube_reflect_ops follow_ops = {
    .reset = follow_reset,
    .put = follow_put,
    .loaded = follow_loaded,
    .changed = follow_changed,
    .deleted = follow_deleted,
    .progress = follow_progress,
    .unserved = follow_unserved,
    .list_failed = follow_list_failed,
    .is_undefined = follow_is_undefined,
    .wake = follow_wake,
};

static const struct kube_catalog *https_catalog(struct kube_client *client)
{
    struct https_client *c = https_of(client);

    return c->definitions.definitions == NULL ? NULL
                                              : kube_definitions_follow_catalog(&c->definitions);
}

static void https_add_custom(struct https_client *c, struct https_custom *x)
{
    list_push_back(&c->customs, &x->node);
    if (kube_resource_hold(x->follow.cache->resource)->custom != NULL && !c->tidy.active) {
        loop_timer_start_repeat(&c->tidy, KUBE_TIDY_MS, KUBE_TIDY_MS);
    }
}

static void https_free_custom(struct https_custom *x)
{
    list_remove(&x->node);
    if (x->follow.cache == &x->follow.own) {
        kube_cache_fini(&x->follow.own);
    }
    kvs_free(x);
}

static void https_tidy(struct loop_timer *t)
{
    struct https_client *c = container_of(t, struct https_client, tidy);

    LIST_FOREACH_SAFE(it, after, &c->customs)
    {
        struct https_custom *x = list_entry(it, struct https_custom, node);
        const struct kube_cache *cache = x->follow.cache;
        unsigned n_holds = cache == &x->follow.own ? 1 : 2; /* the lender has one too */

        if (kube_resource_is_abandoned(cache->resource, n_holds) && !kube_cache_is_read(cache)) {
            kube_reflect_close(x->follow.reflect);
            kube_resource_release(cache->resource);
            https_free_custom(x);
        }
    }
    kube_definitions_sweep(c->definitions.definitions);
}

/* NULL if there is no memory. */
static struct kube_cache *https_custom_cache(struct https_client *c,
                                             const struct kube_resource *resource)
{
    struct https_custom *x;

    LIST_FOREACH(it, &c->customs)
    {
        x = list_entry(it, struct https_custom, node);
        if (x->follow.cache->resource->storage == resource->storage) {
            return x->follow.cache;
        }
    }
    x = kvs_calloc(1, sizeof *x);
    if (x == NULL || kube_cache_init(&x->follow.own, resource, WINDOW_EVENTS) != 0) {
        kvs_free(x);
        return NULL;
    }
    x->follow.cache = &x->follow.own;
    x->follow.client = c;
    if (kube_reflect_open(c->loop, c->log, c->https, resource, NULL, &follow_ops, &x->follow,
                          &x->follow.reflect) != 0) {
        kube_cache_fini(x->follow.cache);
        kvs_free(x);
        return NULL;
    }
    x->follow.loaded = true; /* the client is ready without it */
    https_add_custom(c, x);
    return x->follow.cache;
}

static struct kube_cache *https_demand(struct kube_client *client,
                                       const struct kube_resource *resource)
{
    return https_custom_cache(https_of(client), resource);
}

int kube_client_fill(struct kube_client *client, struct kube_cache *cache)
{
    struct https_client *c = https_of(client);
    struct https_custom *x = kvs_calloc(1, sizeof *x);

    if (x == NULL) {
        return KVS_E_NOMEM;
    }
    x->follow.client = c;
    x->follow.cache = cache;
    if (kube_reflect_open(c->loop, c->log, c->https, cache->resource, NULL, &follow_ops, &x->follow,
                          &x->follow.reflect) != 0) {
        kvs_free(x);
        return KVS_E_NOMEM;
    }
    c->n_unloaded += cache->resource->custom == NULL;
    https_add_custom(c, x);
    return 0;
}

bool kube_client_fills(struct kube_client *client, const struct kube_cache *cache)
{
    LIST_FOREACH(it, &https_of(client)->customs)
    {
        if (list_entry(it, struct https_custom, node)->follow.cache == cache) {
            return true;
        }
    }
    return false;
}

/* Versions of one resource share a cache, as in the registry. */
static struct kube_cache *https_cache(struct kube_client *client,
                                      const struct kube_resource *resource)
{
    struct https_client *c = https_of(client);

    if (resource->custom != NULL) {
        return https_custom_cache(c, resource);
    }

    for (size_t i = 0; i < c->n_follows; i++) {
        const struct kube_resource *followed = c->follows[i].cache->resource;

        if (followed->id == resource->id) {
            return c->follows[i].cache;
        }
    }
    return NULL;
}

static void https_wake(struct loop_task *t)
{
    struct https_client *c = container_of(t, struct https_client, wake);

    for (size_t i = 0; i < c->n_follows; i++) {
        kube_cache_wake(c->follows[i].cache);
    }
    LIST_FOREACH(it, &c->customs)
    {
        kube_cache_wake(list_entry(it, struct https_custom, node)->follow.cache);
    }
}

/* True if somebody waits for what has not come; then the server is asked. */
static bool follow_is_late(struct https_follow *f)
{
    bool late = kube_cache_wanted(f->cache) > f->cache->revision;

    if (late) {
        kube_reflect_hurry(f->reflect);
    }
    return late;
}

static void https_hurry(struct loop_timer *t)
{
    struct https_client *c = container_of(t, struct https_client, hurry);
    bool late = false;

    for (size_t i = 0; i < c->n_follows; i++) {
        late = follow_is_late(&c->follows[i]) || late;
    }
    LIST_FOREACH(it, &c->customs)
    {
        late = follow_is_late(&list_entry(it, struct https_custom, node)->follow) || late;
    }
    if (late) {
        loop_timer_start(t, HURRY_MS);
    }
}

static void https_wait(struct kube_client *client,
                       struct kube_cache *cache,
                       struct kube_cache_wait *w,
                       uint64_t revision)
{
    struct https_client *c = https_of(client);

    kube_cache_wait(cache, w, revision);
    loop_task_post(c->loop, &c->wake);
    if (!c->hurry.active) {
        loop_timer_start(&c->hurry, HURRY_MS);
    }
}

/* --- calls ------------------------------------------------------------------------------------ */

static int https_call(struct kube_client *client, struct kube_call *call)
{
    struct https_client *c = https_of(client);

    return kube_https_call(c->https, &c->closing, NULL, call);
}

static struct kube_client *https_as(struct kube_client *client, const char *part)
{
    struct https_client *c = https_of(client);
    const char *name = c->account == NULL ? NULL : c->account(part);

    return name == NULL ? client : kube_accounts_get(c->accounts, name);
}

/* --- life ------------------------------------------------------------------------------------- */

static bool https_is_ready(const struct kube_client *client)
{
    const struct https_client *c = https_of(client);

    for (size_t i = 0; i < c->n_follows; i++) {
        if (!c->follows[i].cache->loaded) {
            return false;
        }
    }
    return true;
}

static uint64_t https_epoch(const struct kube_client *client)
{
    return kube_https_epoch(https_of(client)->https);
}

static void https_tell_ready(struct loop_task *t)
{
    struct https_client *c = container_of(t, struct https_client, ready);
    void (*cb)(void *ctx) = c->ready_cb;

    c->ready_cb = NULL;
    cb(c->ready_ctx);
}

static void https_on_ready(struct kube_client *client, void (*cb)(void *ctx), void *ctx)
{
    struct https_client *c = https_of(client);

    c->ready_cb = cb;
    c->ready_ctx = ctx;
    if (c->n_unloaded == 0) {
        loop_task_post(c->loop, &c->ready);
    }
}

static void https_free(struct https_client *c)
{
    loop_timer_stop(&c->tidy);
    kube_definitions_follow_stop(&c->definitions);
    LIST_FOREACH(it, &c->customs)
    {
        kube_reflect_close(list_entry(it, struct https_custom, node)->follow.reflect);
    }
    for (size_t i = 0; i < c->n_follows; i++) {
        kube_reflect_close(c->follows[i].reflect);
    }
    kube_https_close(c->https); /* what is under way ends in here */
    kube_accounts_close(c->accounts);
    for (size_t i = 0; i < c->n_follows; i++) {
        kube_cache_fini(c->follows[i].cache);
    }
    LIST_FOREACH_SAFE(it, after, &c->customs)
    {
        https_free_custom(list_entry(it, struct https_custom, node));
    }
    kube_definitions_follow_free(&c->definitions);
    loop_timer_stop(&c->hurry);
    loop_task_cancel(&c->wake); /* answers that came after https_close may have posted them again */
    loop_task_cancel(&c->ready);
    kvs_free(c->follows);
    kvs_free(c);
}

static void https_close_now(struct loop_task *t)
{
    struct https_client *c = container_of(t, struct https_client, close);
    void (*cb)(void *ctx) = c->close_cb;
    void *ctx = c->close_ctx;

    https_free(c);
    if (cb != NULL) {
        cb(ctx);
    }
}

static void https_close(struct kube_client *client, void (*cb)(void *ctx), void *ctx)
{
    struct https_client *c = https_of(client);

    c->closing = true;
    c->close_cb = cb;
    c->close_ctx = ctx;
    loop_timer_stop(&c->hurry);
    loop_task_cancel(&c->wake);
    loop_task_cancel(&c->ready);
    loop_task_post(c->loop, &c->close);
}

static const struct kube_client_ops https_ops = {
    .call = https_call,
    .as = https_as,
    .cache = https_cache,
    .demand = https_demand,
    .catalog = https_catalog,
    .wait = https_wait,
    .is_ready = https_is_ready,
    .epoch = https_epoch,
    .on_ready = https_on_ready,
    .close = https_close,
};

static int
https_follow(struct https_client *c, const struct kube_client_follow *what, size_t window)
{
    struct https_follow *f = &c->follows[c->n_follows];
    int err = kube_cache_init(&f->own, what->resource, window);

    if (err != 0) {
        return err;
    }
    c->n_follows++;
    c->n_unloaded++;
    f->cache = &f->own;
    f->client = c;
    return kube_reflect_open(c->loop, c->log, c->https, what->resource, what->query, &follow_ops, f,
                             &f->reflect);
}

static int https_follow_all(struct https_client *c, const struct kube_client_https_options *options)
{
    struct kube_cache *definitions;
    int err = 0;

    c->follows = kvs_calloc(options->n_follow + 1, sizeof *c->follows);
    if (c->follows == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; err == 0 && i < options->n_follow; i++) {
        if (https_cache(&c->client, options->follow[i].resource) == NULL) {
            err = https_follow(c, &options->follow[i],
                               options->window == 0 ? WINDOW_EVENTS : options->window);
        }
    }
    definitions =
        https_cache(&c->client, kube_resource_find(view_str("apiextensions.k8s.io"), view_str("v1"),
                                                   view_str("customresourcedefinitions")));
    if (err != 0 || definitions == NULL) {
        return err;
    }
    loop_timer_start_repeat(&c->tidy, KUBE_TIDY_MS, KUBE_TIDY_MS);
    return kube_definitions_follow_open(&c->definitions, definitions, c->log);
}

struct kube_https *kube_client_connection(struct kube_client *client)
{
    return https_of(client)->https;
}

int kube_client_open_https(const struct kube_client_https_options *options,
                           struct kube_client **ret_client,
                           struct kvs_error *error)
{
    struct https_client *c = kvs_calloc(1, sizeof *c);
    int err;

    if (c == NULL) {
        *error = (struct kvs_error){KVS_E_NOMEM, "out of memory"};
        return KVS_E_NOMEM;
    }
    c->client.ops = &https_ops;
    list_init(&c->customs);
    c->loop = options->loop;
    c->log = options->log;
    c->account = options->account;
    loop_timer_init(c->loop, &c->hurry, https_hurry);
    loop_timer_init(c->loop, &c->tidy, https_tidy);
    loop_task_init(&c->wake, https_wake);
    loop_task_init(&c->ready, https_tell_ready);
    loop_task_init(&c->close, https_close_now);
    err = kube_https_open_at(options->loop, options->log, options->kubeconfig, options->server,
                             options->agent, &c->https, error);
    if (err == 0 && options->account != NULL) {
        err = kube_accounts_open(options, c->https, &c->closing, &c->accounts, error);
    }
    if (err == 0) {
        err = https_follow_all(c, options);
        if (err != 0) {
            *error = (struct kvs_error){err, "out of memory"};
        }
    }
    if (err != 0) {
        https_free(c);
        return err;
    }
    *ret_client = &c->client;
    return 0;
}
