/* Follows one resource of an API server: a list, then a watch from its revision on, for as long as
 * it is open. Each object is handed over once, as it arrives; nothing is kept here.
 *
 *     LISTING --last page--> WATCHING --410 (history is gone)--> LISTING
 *        |  ^                 |    ^
 *        v  |                 v    |     any failure, or the end of the answer: a pause that
 * doubles PAUSED               PAUSED      from 20 ms to 5 s, then on from where it was
 *
 * Loop thread. */
#ifndef KUBE_CLIENT_REFLECT_H
#define KUBE_CLIENT_REFLECT_H

#include <stdint.h>

#include "kube/storage/client/https.h"
#include "kube/object/json/json.h"
#include "kube/object/schema/resource.h"

struct kube_reflect;

/* All of it dies with the callback. */
struct kube_reflect_object {
    struct kvs_view key; /* "namespace/name", or "name" */
    uint64_t revision;
    struct kvs_view json; /* in lists of foreign servers without kind and apiVersion */
    yyjson_val *root;     /* the same, parsed */
};

/* What becomes of the objects. Those that return an int: an error (KVS_E_NOMEM) makes it begin
 * again with a list. */
struct kube_reflect_ops {
    void (*reset)(void *ctx); /* all that was there is gone: a list follows */
    int (*put)(void *ctx, const struct kube_reflect_object *o); /* of the list */
    void (*loaded)(void *ctx, uint64_t revision);               /* the list was complete */
    int (*changed)(void *ctx, const struct kube_reflect_object *o);
    int (*deleted)(void *ctx, const struct kube_reflect_object *o); /* its last state */
    void (*progress)(void *ctx, uint64_t revision); /* nothing else happened up to there */
    /* The server does not have this built-in resource. It is asked again now and then. Optional. */
    void (*unserved)(void *ctx);
    /* The server has answered a list with status 500, as it does for as long as it cannot decrypt
     * one of the objects. It is asked again. Optional. */
    void (*list_failed)(void *ctx);
    /* True while the resource is known not to exist, so that no request is repeated. Optional. */
    bool (*is_undefined)(void *ctx);
    void (*wake)(void *ctx); /* after one or more of the above */
};

/* Borrows `https`, which is closed after it; `log` may be NULL. `query` ("labelSelector=...") is
 * copied and may be NULL. KVS_E_NOMEM. */
KVS_MUST_USE int kube_reflect_open(struct loop *l,
                                   struct log *log,
                                   struct kube_https *https,
                                   const struct kube_resource *resource,
                                   const char *query,
                                   const struct kube_reflect_ops *ops,
                                   void *ctx,
                                   struct kube_reflect **ret_reflect);

/* The same, but it begins with the watch, unless `revision` is 0. */
KVS_MUST_USE int kube_reflect_open_after(struct loop *l,
                                         struct log *log,
                                         struct kube_https *https,
                                         const struct kube_resource *resource,
                                         const char *query,
                                         uint64_t revision,
                                         const struct kube_reflect_ops *ops,
                                         void *ctx,
                                         struct kube_reflect **ret_reflect);

/* Asks how far the server is, by watching anew: servers tell at the beginning of a watch or shortly
 * before its end, and this one is short. To be repeated while progress is awaited: a server that
 * tells none is made to catch up, and after 10 s the resource is listed again. Not from a callback
 * of its own. */
void kube_reflect_hurry(struct kube_reflect *r);

/* No callback comes any more. Not from one of its own. NULL is allowed. */
void kube_reflect_close(struct kube_reflect *r);

#endif
