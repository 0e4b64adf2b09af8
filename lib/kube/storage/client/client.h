/* The objects of a cluster, as its own programs use them: caches that follow resources, and calls.
 * Two ways lead there, and whoever uses this does not know which:
 *
 *     scheduler, controllers ---> kube_client ---+--- store: watched; calls go to an API server
 *     hollow nodes, node programs ---^           `--- HTTPS: an API server, by a kubeconfig
 *
 * A call is a request of the Kubernetes API: method, path with its query, body; the answer is the
 * object, or a Status.
 *
 * Contract of calls: caller-allocated; a submit returns an error and the callback never runs, or 0
 * and it runs exactly once, later, on the loop, as the last use of the struct. Loop thread. */
#ifndef KUBE_CLIENT_H
#define KUBE_CLIENT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"
#include "kube/object/cache/cache.h"
#include "kube/object/schema/catalog.h"
#include "kvstore/types.h"

struct kube_client;

/* One request. */
struct kube_call {
    void (*cb)(struct kube_call *c); /* in */
    const char *method;              /* in: "GET", "POST", "PUT", "PATCH", "DELETE" */
    struct kvs_view path;            /* in: "/api/v1/namespaces/default/pods?dryRun=All"; copied */
    const char *content_type;        /* in: NULL: application/json; a constant */
    struct kvs_view body;            /* in: copied */
    bool is_last_chance;             /* in: tries to connect even if that has just failed */
    int status;           /* out: 0, or KVS_E_*: there was no answer, and it may have happened */
    unsigned code;        /* out: HTTP's: 200, 201, 409 */
    struct kvs_view json; /* out: the object, or a Status; until the callback returns */
    uint64_t revision;    /* out: of the write; 0 if nothing was written or it is not told */
    void *inner;          /* the transport's */
};

/* True if the answer is an object, not a refusal. */
static inline bool kube_call_is_ok(const struct kube_call *c)
{
    return c->status == 0 && c->code >= 200 && c->code < 300;
}

/* KVS_E_NOMEM; KVS_E_CLOSED once it is closing. */
KVS_MUST_USE int kube_client_call(struct kube_client *client, struct kube_call *c);

/* The cache of a resource that the client follows; NULL if it does not. Borrowed until the client
 * is closed. Its watches and waiters are for everybody (kube/object/cache/cache.h). */
struct kube_cache *kube_client_cache(struct kube_client *client,
                                     const struct kube_resource *resource);

/* All resources, with the custom ones that are defined now. A custom resource is followed from the
 * moment that somebody asks for its cache. */
const struct kube_catalog *kube_client_catalog(struct kube_client *client);

/* As kube_cache_wait, and asks the source how far it is. */
void kube_client_wait(struct kube_client *client,
                      struct kube_cache *cache,
                      struct kube_cache_wait *w,
                      uint64_t revision);

/* All caches are loaded. */
bool kube_client_is_ready(const struct kube_client *client);

/* 0 while the API server is unreachable; otherwise a number that changes with each outage. */
uint64_t kube_client_epoch(const struct kube_client *client);

/* Runs `cb` once, when the caches are loaded for the first time; later, even if they are. */
void kube_client_on_ready(struct kube_client *client, void (*cb)(void *ctx), void *ctx);

/* Calls under way end with KVS_E_CANCELED or their answer; watches of the caches have been closed
 * before. `cb` (may be NULL) runs once, when all is freed. */
void kube_client_close(struct kube_client *client, void (*cb)(void *ctx), void *ctx);

#endif
