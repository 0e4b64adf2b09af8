#include "kube/storage/client/client_store.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "kube/storage/client/client_as.h"
#include "kube/storage/client/client_https.h"
#include "kube/storage/client/client_int.h"
#include "kube/storage/client/direct_call.h"

struct store_client {
    struct kube_client client;
    struct loop *loop;
    struct kube_registry *registry;
    struct kube_client *api; /* NULL: calls are direct */
    struct kube_direct_calls direct;
    struct loop_task task;
    void (*ready_cb)(void *ctx);
    void *ready_ctx;
    bool is_ready;
    bool closing;
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

/* --- closing ---------------------------------------------------------------------------------- */

static void store_client_free(void *client)
{
    struct store_client *s = client;
    void (*cb)(void *ctx) = s->close_cb;
    void *ctx = s->close_ctx;

    loop_task_cancel(&s->task);
    kvs_free(s);
    if (cb != NULL) {
        cb(ctx);
    }
}

static void store_client_closed(struct loop_task *t)
{
    store_client_free(container_of(t, struct store_client, task));
}

static void store_client_idle(struct kube_direct_calls *d)
{
    struct store_client *s = container_of(d, struct store_client, direct);

    if (s->closing) {
        store_client_free(s);
    }
}

static void store_client_close(struct kube_client *client, void (*cb)(void *ctx), void *ctx)
{
    struct store_client *s = container_of(client, struct store_client, client);

    kvs_assert(!s->closing);
    s->closing = true;
    s->close_cb = cb;
    s->close_ctx = ctx;
    loop_task_cancel(&s->task);
    kube_registry_on_ready(s->registry, NULL, NULL);
    if (s->api != NULL) {
        kube_client_close(s->api, store_client_free, s);
    } else if (s->direct.n == 0) {
        loop_task_init(&s->task, store_client_closed);
        loop_task_post(s->loop, &s->task);
    }
}

/* --- calls ------------------------------------------------------------------------------------ */

static int store_client_call(struct kube_client *client, struct kube_call *c)
{
    struct store_client *s = container_of(client, struct store_client, client);

    if (s->closing) {
        return KVS_E_CLOSED;
    }
    return s->api != NULL ? kube_client_call(s->api, c) : kube_direct_call(&s->direct, c);
}

static struct kube_client *store_client_as(struct kube_client *client, const char *name)
{
    struct store_client *s = container_of(client, struct store_client, client);

    return s->api != NULL ? kube_client_as(s->api, name) : client;
}

static uint64_t store_client_epoch(const struct kube_client *client)
{
    const struct store_client *s = container_of(client, const struct store_client, client);

    return s->api != NULL ? kube_client_epoch(s->api) : 1;
}

/* --- caches ----------------------------------------------------------------------------------- */

static struct kube_cache *store_client_cache(struct kube_client *client,
                                             const struct kube_resource *resource)
{
    return kube_registry_cache(container_of(client, struct store_client, client)->registry,
                               resource);
}

static const struct kube_catalog *store_client_catalog(struct kube_client *client)
{
    return kube_registry_catalog(container_of(client, struct store_client, client)->registry);
}

static void store_client_wait(struct kube_client *client,
                              struct kube_cache *cache,
                              struct kube_cache_wait *w,
                              uint64_t revision)
{
    struct store_client *s = container_of(client, struct store_client, client);

    if (s->api != NULL && kube_client_fills(s->api, cache)) {
        kube_client_wait(s->api, cache, w, revision);
    } else {
        kube_registry_wait(s->registry, cache, w, revision);
    }
}

static bool store_client_is_ready(const struct kube_client *client)
{
    return container_of(client, const struct store_client, client)->is_ready;
}

static void store_client_loaded(void *client)
{
    struct store_client *s = client;

    s->is_ready = true;
    s->ready_cb(s->ready_ctx);
}

/* The store has been listed, so it is known by now which caches the API server has to fill. */
static void store_client_listed(void *client)
{
    struct store_client *s = client;

    if (s->api != NULL) {
        kube_client_on_ready(s->api, store_client_loaded, s);
    } else {
        store_client_loaded(s);
    }
}

static void store_client_ready(struct loop_task *t)
{
    store_client_listed(container_of(t, struct store_client, task));
}

static void store_client_on_ready(struct kube_client *client, void (*cb)(void *ctx), void *ctx)
{
    struct store_client *s = container_of(client, struct store_client, client);

    s->ready_cb = cb;
    s->ready_ctx = ctx;
    if (kube_registry_is_ready(s->registry)) {
        loop_task_post(s->loop, &s->task);
    } else {
        kube_registry_on_ready(s->registry, store_client_listed, s);
    }
}

static const struct kube_client_ops store_client_ops = {
    .call = store_client_call,
    .as = store_client_as,
    .cache = store_client_cache,
    .catalog = store_client_catalog,
    .wait = store_client_wait,
    .is_ready = store_client_is_ready,
    .epoch = store_client_epoch,
    .on_ready = store_client_on_ready,
    .close = store_client_close,
};

int kube_client_open_store(struct kube_registry *registry,
                           struct kube_client *api,
                           const char *agent,
                           struct kube_client **ret_client)
{
    struct store_client *s = kvs_calloc(1, sizeof *s);

    if (s == NULL) {
        return KVS_E_NOMEM;
    }
    s->client.ops = &store_client_ops;
    s->loop = kube_registry_loop(registry);
    s->registry = registry;
    s->api = api;
    s->direct =
        (struct kube_direct_calls){.registry = registry, .agent = agent, .idle = store_client_idle};
    loop_task_init(&s->task, store_client_ready);
    *ret_client = &s->client;
    return 0;
}
