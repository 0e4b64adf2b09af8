#include "kube/storage/client/client_local.h"

#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "kube/storage/client/client_int.h"

struct local_client {
    struct kube_client client;
    struct kube_direct_calls direct;
    struct kube_client *next_part;
};

static struct local_client *local_of(struct kube_client *client)
{
    return container_of(client, struct local_client, client);
}

static int local_call(struct kube_client *client, struct kube_call *c)
{
    return kube_direct_call(&local_of(client)->direct, c);
}

static struct kube_client *local_as(struct kube_client *client, const char *name)
{
    while (client != NULL && strcmp(local_of(client)->direct.agent, name) != 0) {
        struct local_client *l = local_of(client);

        if (l->next_part == NULL) {
            l->next_part = kube_client_open_local(l->direct.registry, l->direct.server, name);
        }
        client = l->next_part;
    }
    return client;
}

static struct kube_cache *local_cache(struct kube_client *client, const struct kube_resource *r)
{
    struct kube_registry *registry = local_of(client)->direct.registry;

    return kube_catalog_serves(kube_registry_peek_catalog(registry), r)
               ? kube_registry_cache(registry, r)
               : NULL;
}

static const struct kube_catalog *local_catalog(struct kube_client *client)
{
    return kube_registry_catalog(local_of(client)->direct.registry);
}

static void local_wait(struct kube_client *client,
                       struct kube_cache *cache,
                       struct kube_cache_wait *w,
                       uint64_t revision)
{
    kube_registry_wait(local_of(client)->direct.registry, cache, w, revision);
}

static bool local_is_ready(const struct kube_client *client)
{
    (void)client;
    return true;
}

static void local_close(struct kube_client *client, void (*cb)(void *ctx), void *ctx)
{
    while (client != NULL) {
        struct local_client *l = local_of(client);

        kvs_assert(l->direct.n == 0);
        client = l->next_part;
        kvs_free(l);
    }
    if (cb != NULL) {
        cb(ctx);
    }
}

struct kube_client *kube_client_open_local(struct kube_registry *registry,
                                           struct kube_direct_server *server,
                                           const char *agent)
{
    static const struct kube_client_ops ops = {.call = local_call,
                                               .as = local_as,
                                               .cache = local_cache,
                                               .catalog = local_catalog,
                                               .wait = local_wait,
                                               .is_ready = local_is_ready,
                                               .close = local_close};
    struct local_client *l = kvs_calloc(1, sizeof *l);

    if (l == NULL) {
        return NULL;
    }
    l->client.ops = &ops;
    l->direct = (struct kube_direct_calls){.registry = registry, .agent = agent, .server = server};
    return &l->client;
}
