/* Calls that the registry in this process executes, for a program that uses the store without an
 * API server. A write is rejected with 503 unless kube/storage/registry/direct.h allows it. Loop
 * thread. */
#ifndef KUBE_CLIENT_DIRECT_CALL_H
#define KUBE_CLIENT_DIRECT_CALL_H

#include "kube/storage/client/client.h"
#include "kube/storage/registry/registry.h"

/* A program that does an API server's part itself, so that no other server is considered. */
struct kube_direct_server {
    /* May set the user and hooks. False: it has answered the request itself. */
    bool (*prepare)(struct kube_direct_server *s, struct kube_request *q);
    void (*answered)(struct kube_direct_server *s, const struct kube_request *q);
};

/* Caller-allocated; must live while calls are in progress. */
struct kube_direct_calls {
    struct kube_registry *registry;            /* in */
    const char *agent;                         /* in: the manager of written fields */
    void (*idle)(struct kube_direct_calls *d); /* in: the last call has ended; may free `d` */
    struct kube_direct_server *server;         /* in: may be NULL; else `idle` may be */
    size_t n;                                  /* calls in progress */
};

/* As kube_client_call. KVS_E_INVALID: only an API server can do that (lists, proxies, resources
 * that are not stored). KVS_E_NOMEM. */
KVS_MUST_USE int kube_direct_call(struct kube_direct_calls *d, struct kube_call *c);

#endif
