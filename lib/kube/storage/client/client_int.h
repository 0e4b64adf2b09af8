/* What a transport is to the client: a table of functions, and its own struct around this one. */
#ifndef KUBE_CLIENT_INT_H
#define KUBE_CLIENT_INT_H

#include "kube/storage/client/client.h"
#include "base/attr.h"

struct kube_client_ops {
    int (*call)(struct kube_client *client, struct kube_call *c);
    struct kube_client *(*as)(struct kube_client *client, const char *name); /* NULL: itself */
    struct kube_cache *(*cache)(struct kube_client *client, const struct kube_resource *resource);
    /* Starts to follow a built-in resource; NULL: not possible. */
    struct kube_cache *(*demand)(struct kube_client *client, const struct kube_resource *resource);
    const struct kube_catalog *(*catalog)(struct kube_client *client); /* NULL: built-in ones */
    void (*wait)(struct kube_client *client,
                 struct kube_cache *cache,
                 struct kube_cache_wait *w,
                 uint64_t revision);
    bool (*is_ready)(const struct kube_client *client);
    uint64_t (*epoch)(const struct kube_client *client); /* NULL: it has no outages */
    void (*on_ready)(struct kube_client *client, void (*cb)(void *ctx), void *ctx);
    void (*close)(struct kube_client *client, void (*cb)(void *ctx), void *ctx);
};

struct kube_client {
    const struct kube_client_ops *ops;
};

#endif
