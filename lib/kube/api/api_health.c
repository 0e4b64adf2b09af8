/* What this server's health rests on; "etcd" is whatever store there is. */
#include <string.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/api/api_int.h"
#include "kube/object/rest/health.h"
#include "kube/object/rest/zpages.h"
#include "kube/api/users/signer.h"

static bool health_always(const void *api)
{
    (void)api;
    return true;
}

static bool health_store(const void *api)
{
    return kube_registry_is_connected(((const struct kube_api *)api)->registry);
}

static bool health_caches(const void *api)
{
    return kube_registry_is_ready(((const struct kube_api *)api)->registry);
}

void kube_api_started(struct kube_api *api)
{
    api->is_started = true;
}

static bool health_started(const void *api)
{
    const struct kube_api *a = api;

    return a->is_started && !api_signer_is_missing(a) &&
           (a->started_file == NULL || access(a->started_file, F_OK) == 0);
}

static bool health_stays(const void *api)
{
    const struct kube_api *a = api;

    return !a->closing && !a->retiring;
}

static struct kube_sealer *health_sealer(const struct kube_api *a)
{
    return kube_store_sealer(kube_registry_store(a->registry));
}

static bool health_kms(const void *api)
{
    return kube_sealer_is_well(health_sealer(api));
}

#define STEP(name)                                                                                 \
    {                                                                                              \
        "poststarthook/" name, KUBE_HEALTH_ALL, health_started                                     \
    }

static const struct kube_health_check checks[] = {
    {"kms-providers", KUBE_HEALTH_ALL, health_kms}, /* the first one: see health_checks */
    {"ping", KUBE_HEALTH_ALL, health_always},
    {"log", KUBE_HEALTH_ALL, health_always},
    {"etcd", KUBE_HEALTH_ALL, health_store},
    {"etcd-readiness", KUBE_HEALTH_READY, health_store},
    {"informer-sync", KUBE_HEALTH_READY, health_caches},
    /* Steps of the start (apiserver.c) under Kubernetes' names. Each passes once all are done. */
    /* The caches are loaded, including those of admission, CRDs and APIServices. */
    STEP("generic-apiserver-start-informers"),
    STEP("storage-readiness"),
    STEP("start-apiserver-admission-initializer"),
    STEP("start-apiextensions-informers"),
    STEP("crd-informer-synced"),
    STEP("start-kube-aggregator-informers"),
    /* bootstrap.h, repair.h, upkeep/trust.h, token_usage.h, upkeep/definer.h */
    STEP("start-system-namespaces-controller"),
    STEP("rbac/bootstrap-roles"),
    STEP("scheduling/bootstrap-system-priority-classes"),
    STEP("start-service-ip-repair-controllers"),
    STEP("start-kubernetes-service-cidr-controller"),
    STEP("start-cluster-authentication-info-controller"),
    STEP("start-legacy-token-tracking-controller"),
    STEP("start-apiextensions-controllers"),
    /* forward/extension.h: routes to APIServices, checks them, and fetches their documents */
    STEP("apiservice-registration-controller"),
    STEP("apiservice-status-remote-available-controller"),
    STEP("apiservice-discovery-controller"),
    STEP("apiservice-openapi-controller"),
    STEP("apiservice-openapiv3-controller"),
    /* api_flow.h, upkeep/flow_keeper.h, upkeep/registrar.h, presence.h */
    STEP("priority-and-fairness-config-consumer"),
    STEP("priority-and-fairness-config-producer"),
    STEP("kube-apiserver-autoregistration"),
    STEP("apiservice-status-local-available-controller"),
    {"autoregister-completion", KUBE_HEALTH_ALL, health_started},
    STEP("bootstrap-controller"),
    {"shutdown", KUBE_HEALTH_READY, health_stays},
    {NULL, 0, NULL},
};

static const struct kube_health_check *health_checks(const struct kube_api *a)
{
    return kube_sealer_has_health(health_sealer(a)) ? checks : checks + 1;
}

static void health_indicators(struct api_call *c)
{
    struct buf text;

    buf_init(&text);
    kube_health_metrics(health_checks(c->api), c->api, &text);
    api_reply(c, 200, "text/plain; version=0.0.4; charset=utf-8", NULL, 0, &text);
}

static bool health_zpage(struct api_call *c)
{
    const struct kube_zpages z = {"kube-apiserver", kube_registry_gates(c->api->registry),
                                  c->api->flags,
                                  "/flagz,/healthz,/livez,/metrics,/readyz,/version"};
    struct kvs_view accept = {"", 0};
    const char *type;
    struct buf body;
    unsigned code;

    buf_init(&body);
    (void)rpc_call_header(c->call, "accept", &accept);
    code = kube_zpage(&z, rpc_call_path(c->call), accept, &type, &body);
    if (code != 0) {
        api_reply(c, code, type, NULL, 0, &body);
    }
    return code != 0;
}

bool api_health(struct api_call *c)
{
    static const struct rpc_http_field fields[] = {{"cache-control", "no-cache, private"},
                                                   {"x-content-type-options", "nosniff"}};
    struct kvs_view path = rpc_call_path(c->call);
    bool is_part;
    unsigned code;
    struct buf text;

    if (view_equal_str(path, "/metrics/slis")) {
        health_indicators(c);
        return true;
    }
    buf_init(&text);
    code = kube_health(health_checks(c->api), c->api, path, rpc_http_query(c->call), &text);
    if (code == 0) {
        buf_fini(&text);
        return health_zpage(c);
    }
    is_part = memchr((const char *)path.data + 1, '/', path.len - 1) != NULL;
    api_reply(c, code, "text/plain; charset=utf-8", fields, is_part && code == 200 ? 1 : 2, &text);
    return true;
}

bool api_health_path(const struct kube_api *api, size_t i, char *to, size_t size)
{
    return kube_health_path(health_checks(api), i, to, size);
}
