#include "kube/api/bootstrap.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/clock.h"
#include "base/view.h"
#include "kube/api/bootstrap_policy.h"
#include "kube/access/auth/secret_token.h"

#define NAMESPACE(name) "", "namespaces", name, "{\"metadata\":{\"name\":\"" name "\"}}"
#define PRIORITY(name, value, description)                                                         \
    "scheduling.k8s.io", "priorityclasses", name,                                                  \
        "{\"metadata\":{\"name\":\"" name "\"},\"value\":" value ",\"description\":\"" description \
        "\"}"

static const struct {
    const char *group;
    const char *plural;
    const char *key;
    const char *body; /* NULL: the one that has today's date */
} objects[] = {
    {NAMESPACE("default")},
    {NAMESPACE("kube-system")},
    {NAMESPACE("kube-public")},
    {NAMESPACE("kube-node-lease")},
    {PRIORITY("system-node-critical",
              "2000001000",
              "Used for system critical pods that must not be moved from their current node.")},
    {PRIORITY("system-cluster-critical",
              "2000000000",
              "Used for system critical pods that must run in the cluster, but can be moved to "
              "another node if necessary.")},
    {"", "configmaps", "kube-system/" KUBE_TOKEN_TRACKING, NULL},
};

enum { CONFLICT = 409 };

struct kube_bootstrap {
    struct kube_registry *registry;
    void (*cb)(void *ctx, int status);
    void *ctx;
    size_t at;
    bool with_policy;
    struct arena arena;
    struct kube_route route;
    struct kube_query query;
    struct kube_request request;
    char body[160];
};

static const struct kube_resource *bootstrap_resource(size_t at)
{
    return kube_resource_find(view_str(objects[at].group), view_str("v1"),
                              view_str(objects[at].plural));
}

static int bootstrap_next(struct kube_bootstrap *b);

static void bootstrap_end(struct kube_bootstrap *b, int status)
{
    void (*cb)(void *ctx, int status) = b->cb;
    void *ctx = b->ctx;
    struct kube_registry *registry = b->registry;
    bool with_policy = b->with_policy;

    arena_fini(&b->arena);
    kvs_free(b);
    if (status == 0 && with_policy) {
        status = bootstrap_policy_start(registry, cb, ctx);
        if (status == 0) {
            return; /* it goes on there */
        }
    }
    cb(ctx, status);
}

static void bootstrap_done(struct kube_request *q)
{
    struct kube_bootstrap *b = container_of(q, struct kube_bootstrap, request);
    bool ok = q->status.code == 0 || q->status.code == CONFLICT;
    int err = KVS_E_UNAVAILABLE;

    kube_request_fini(q);
    if (ok) {
        b->at++;
        err = b->at == ARRAY_LEN(objects) ? 0 : bootstrap_next(b);
        if (err == 0 && b->at < ARRAY_LEN(objects)) {
            return;
        }
    }
    bootstrap_end(b, err);
}

static struct kvs_view bootstrap_tracking(struct kube_bootstrap *b)
{
    const struct clock *clock = clock_system();
    char text[KUBE_TIME_TEXT_MAX];
    struct kvs_view today =
        kube_token_day((int64_t)(clock->wall_ns(clock->ctx) / 1000000000), text);

    (void)snprintf(b->body, sizeof b->body,
                   "{\"metadata\":{\"name\":\"" KUBE_TOKEN_TRACKING
                   "\"},\"data\":{\"since\":\"%.*s\"}}",
                   (int)today.len, text);
    return view_str(b->body);
}

static int bootstrap_next(struct kube_bootstrap *b)
{
    const char *body = objects[b->at].body;

    arena_reset(&b->arena);
    b->route.resource = bootstrap_resource(b->at);
    b->route.namespace = view_str(b->route.resource->namespaced ? "kube-system" : "");
    kube_request_init(&b->request);
    b->request.cb = bootstrap_done;
    b->request.arena = &b->arena;
    b->request.route = &b->route;
    b->request.query = &b->query;
    b->request.media = KUBE_MEDIA_JSON;
    b->request.user_agent = VIEW_LITERAL("kube-apiserver");
    b->request.body = body != NULL ? view_str(body) : bootstrap_tracking(b);
    return kube_registry_submit(b->registry, &b->request);
}

static int bootstrap_new(struct kube_registry *registry,
                         bool with_policy,
                         void (*cb)(void *ctx, int status),
                         void *ctx)
{
    struct kube_bootstrap *b = kvs_calloc(1, sizeof *b);
    int err;

    if (b == NULL) {
        return KVS_E_NOMEM;
    }
    b->registry = registry;
    b->with_policy = with_policy;
    b->cb = cb;
    b->ctx = ctx;
    arena_init(&b->arena, 0);
    b->query.grace_period_s = -1;
    b->route = (struct kube_route){.kind = KUBE_ROUTE_RESOURCE, .action = KUBE_ACTION_CREATE};
    err = bootstrap_next(b);
    if (err != 0) {
        kube_request_fini(&b->request);
        arena_fini(&b->arena);
        kvs_free(b);
    }
    return err;
}

int kube_bootstrap_start(struct kube_registry *registry,
                         void (*cb)(void *ctx, int status),
                         void *ctx)
{
    return bootstrap_new(registry, true, cb, ctx);
}

int kube_bootstrap_restore(struct kube_registry *registry,
                           void (*cb)(void *ctx, int status),
                           void *ctx)
{
    return bootstrap_new(registry, false, cb, ctx);
}

bool kube_bootstrap_is_missing(struct kube_registry *registry)
{
    for (size_t i = 0; i < ARRAY_LEN(objects); i++) {
        const struct kube_cache *cache = kube_registry_cache(registry, bootstrap_resource(i));

        if (cache->loaded && kube_cache_get(cache, view_str(objects[i].key)) == NULL) {
            return true;
        }
    }
    return false;
}
