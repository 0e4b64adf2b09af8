#include "kube/storage/client/client_as.h"
#include "kube/object/custom/lifetime.h"
#include "kube/storage/client/client_demand.h"
#include "kube/storage/client/client_int.h"

int kube_client_call(struct kube_client *client, struct kube_call *c)
{
    c->status = 0;
    c->code = 0;
    c->json = (struct kvs_view){NULL, 0};
    c->revision = 0;
    return client->ops->call(client, c);
}

struct kube_client *kube_client_as(struct kube_client *client, const char *name)
{
    return client->ops->as == NULL ? client : client->ops->as(client, name);
}

struct kube_cache *kube_client_cache(struct kube_client *client,
                                     const struct kube_resource *resource)
{
    return kube_resource_is_deleted(resource) ? NULL : client->ops->cache(client, resource);
}

const struct kube_catalog *kube_client_catalog(struct kube_client *client)
{
    return client->ops->catalog == NULL ? NULL : client->ops->catalog(client);
}

void kube_client_wait(struct kube_client *client,
                      struct kube_cache *cache,
                      struct kube_cache_wait *w,
                      uint64_t revision)
{
    client->ops->wait(client, cache, w, revision);
}

bool kube_client_is_ready(const struct kube_client *client)
{
    return client->ops->is_ready(client);
}

uint64_t kube_client_epoch(const struct kube_client *client)
{
    return client->ops->epoch == NULL ? 1 : client->ops->epoch(client);
}

void kube_client_on_ready(struct kube_client *client, void (*cb)(void *ctx), void *ctx)
{
    client->ops->on_ready(client, cb, ctx);
}

void kube_client_close(struct kube_client *client, void (*cb)(void *ctx), void *ctx)
{
    client->ops->close(client, cb, ctx);
}

struct kube_cache *kube_client_demand(struct kube_client *client,
                                      const struct kube_resource *resource)
{
    struct kube_cache *cache = kube_client_cache(client, resource);

    return cache != NULL || client->ops->demand == NULL ? cache
                                                        : client->ops->demand(client, resource);
}
