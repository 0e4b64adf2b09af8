#include "kube/api/api_plugins.h"

#include "base/alloc.h"
#include "kube/api/hooks/hook.h"
#include "kube/api/users/reviewer.h"

enum { IMAGES_TIMEOUT_MS = 30000 };

static bool plugin_is_on(const struct api_plugins *p, enum kube_plugin plugin)
{
    return p != NULL && (p->config->plugins & KUBE_PLUGIN_BIT(plugin)) != 0;
}

int api_plugins_new(struct kube_api *api,
                    const struct kube_admission_config *config,
                    struct api_plugins **ret_plugins,
                    struct kvs_error *error)
{
    struct api_plugins *p = config == NULL ? NULL : kvs_calloc(1, sizeof *p);
    int err = 0;

    if (p == NULL) {
        *ret_plugins = NULL;
        return config == NULL ? 0 : KVS_E_NOMEM;
    }
    p->config = config;
    if (plugin_is_on(p, KUBE_PLUGIN_EVENT_RATE)) {
        err = event_rate_new(config->event_limits, config->n_event_limits, &p->events);
    }
    if (err == 0 && plugin_is_on(p, KUBE_PLUGIN_IMAGE_POLICY)) {
        const struct api_reviewer_options o = {.kubeconfig = config->image_policy.kubeconfig,
                                               .timeout_ms = IMAGES_TIMEOUT_MS,
                                               .keep = api_images_keep_ms,
                                               .ctx = p};

        err = api_reviewer_new(api, &o, &p->images, error);
    }
    if (err != 0) {
        api_plugins_free(p);
        return err;
    }
    *ret_plugins = p;
    return 0;
}

void api_plugins_free(struct api_plugins *p)
{
    if (p != NULL) {
        event_rate_free(p->events);
        api_reviewer_free(p->images);
        kvs_free(p);
    }
}

/* --- before validating webhooks --------------------------------------------------------------- */

static bool is_core(const struct kube_route *route, const char *plural)
{
    return route->resource->group[0] == '\0' && strcmp(route->resource->plural, plural) == 0;
}

static bool concerns_images(const struct api_call *c)
{
    return c->api->plugins != NULL && c->api->plugins->images != NULL &&
           is_core(&c->route, "pods") &&
           (c->route.sub == KUBE_SUB_NONE || c->route.sub == KUBE_SUB_EPHEMERALCONTAINERS);
}

static bool concerns_events(const struct api_call *c)
{
    return c->api->plugins != NULL && c->api->plugins->events != NULL &&
           is_core(&c->route, "events");
}

static bool concerns_owners(const struct api_call *c)
{
    return plugin_is_on(c->api->plugins, KUBE_PLUGIN_OWNER_PERMISSION) &&
           !(is_core(&c->route, "pods") && c->route.sub == KUBE_SUB_STATUS);
}

static bool concerns_claims(const struct api_call *c)
{
    return c->route.sub == KUBE_SUB_STATUS && c->route.resource->id == KUBE_RES_RESOURCE_CLAIM &&
           kube_gates_is_on(kube_registry_gates(c->api->registry),
                            KUBE_GATE_DRAResourceClaimGranularStatusAuthorization);
}

static bool concerns_signers(const struct api_call *c)
{
    return c->route.resource->id == KUBE_RES_CLUSTER_TRUST_BUNDLE ||
           c->route.resource->id == KUBE_RES_POD_CERTIFICATE_REQUEST;
}

static void plugins_resume(struct api_call *c);

static int plugins_check(struct api_call *c, struct kube_request *q)
{
    int err = 0;

    c->go_on = plugins_resume;
    if (concerns_images(c)) {
        err = api_images_check(c, q);
    }
    /* A request is counted once, however often it is retried. */
    if (err == 0 && concerns_events(c) && !q->dry_run && !c->plugins.is_counted) {
        c->plugins.is_counted = true;
        err = event_rate_take(c->api->plugins->events, q, loop_now_ms(c->api->loop));
    }
    if (err == 0 && concerns_owners(c)) {
        err = api_owners_check(c, q);
    }
    if (err == 0 && concerns_claims(c)) {
        err = api_claims_check(c, q);
    }
    if (err == 0 && concerns_signers(c)) {
        err = api_signers_check(c, q);
    }
    if (err != API_WAITS) {
        c->go_on = NULL;
    }
    return err;
}

static int plugins_hook(struct kube_request *q, enum kube_hook_stage stage)
{
    struct api_call *c = q->hook_ctx;
    int err = stage == KUBE_HOOK_VALIDATE ? plugins_check(c, q) : 0;

    if (err != 0) {
        return err == API_WAITS ? KUBE_HOOK_WAITS : err;
    }
    return c->plugins.next == NULL ? 0 : c->plugins.next(q, stage);
}

static void plugins_resume(struct api_call *c)
{
    struct kube_request *q = c->plugins.request;
    int err = plugins_hook(q, KUBE_HOOK_VALIDATE);

    if (err != KUBE_HOOK_WAITS) {
        kube_request_go_on(q, err);
    }
}

void api_plugins_ask(struct api_call *c, struct kube_request *q)
{
    enum kube_action action = c->route.action;
    bool writes = action == KUBE_ACTION_UPDATE || action == KUBE_ACTION_PATCH ||
                  (action == KUBE_ACTION_CREATE && c->route.sub == KUBE_SUB_NONE);

    if (writes && (concerns_images(c) || concerns_events(c) || concerns_owners(c) ||
                   concerns_claims(c) || concerns_signers(c))) {
        c->plugins.request = q;
        c->plugins.next = q->hook;
        q->hook = plugins_hook;
        q->hook_ctx = c;
    }
}

/* --- NamespaceAutoProvision ------------------------------------------------------------------- */

struct provision {
    struct api_call *waiting;
    void (*again)(struct api_call *c);
    struct api_call call; /* the server's own, as webhooks and policies see it */
    struct kube_request request;
    struct buf body;
};

static void provision_done(struct kube_request *q)
{
    struct provision *p = container_of(q, struct provision, request);
    struct api_call *c = p->waiting;
    void (*again)(struct api_call * c) = p->again;
    bool is_there = q->status.code == 0 || q->status.code == 409;
    struct kube_status status;

    kube_status_init(&status);
    if (!is_there) {
        kube_status_forbidden(
            &status, c->route.resource, c->route.name, "%.*s", (int)q->status.message.len,
            q->status.message.len == 0 ? "" : (const char *)q->status.message.data);
    }
    kube_request_fini(q);
    buf_fini(&p->body);
    kvs_free(p);
    if (is_there) {
        again(c);
    } else {
        api_reply_status(c, &status);
    }
    kube_status_fini(&status);
}

static int provision_start(struct provision *p, const struct kube_resource *namespaces)
{
    static const struct kvs_view groups[] = {{KUBE_GROUP_MASTERS, sizeof KUBE_GROUP_MASTERS - 1}};
    const struct api_call *c = p->waiting;
    int err;

    p->call = (struct api_call){
        .api = c->api,
        .call = c->call,
        .arena = c->arena,
        .begun_ns = c->begun_ns,
        .user = {.name = VIEW_LITERAL("system:apiserver"), .groups = groups, .n_groups = 1},
        .route = {.kind = KUBE_ROUTE_RESOURCE,
                  .group = VIEW_LITERAL(""),
                  .version = VIEW_LITERAL("v1"),
                  .resource = namespaces,
                  .action = KUBE_ACTION_CREATE},
        .query = {.grace_period_s = -1}};
    buf_init(&p->body);
    buf_append_str(&p->body, "{\"metadata\":{\"name\":");
    kube_json_quote(&p->body, c->route.namespace);
    buf_append_str(&p->body, "}}");
    api_request_init(&p->call, &p->request);
    p->request.cb = provision_done;
    p->request.media = KUBE_MEDIA_JSON;
    p->request.user_agent = VIEW_LITERAL("kube-apiserver");
    p->request.body = buf_view(&p->body);
    api_hooks_ask(&p->call, &p->request);
    err = p->body.failed ? KVS_E_NOMEM : kube_registry_submit(c->api->registry, &p->request);
    if (err != 0) {
        kube_request_fini(&p->request);
        buf_fini(&p->body);
    }
    return err;
}

bool api_plugins_provision(struct api_call *c, void (*again)(struct api_call *c))
{
    const struct kube_resource *namespaces;
    struct provision *p;

    if (!plugin_is_on(c->api->plugins, KUBE_PLUGIN_NAMESPACE_PROVISION) ||
        c->plugins.is_provisioned || c->route.action != KUBE_ACTION_CREATE ||
        c->route.namespace.len == 0 || c->query.dry_run) {
        return false;
    }
    c->plugins.is_provisioned = true;
    namespaces = kube_resource_find(view_str(""), view_str("v1"), view_str("namespaces"));
    if (kube_cache_get(kube_registry_cache(c->api->registry, namespaces), c->route.namespace) !=
        NULL) {
        return false;
    }
    p = kvs_calloc(1, sizeof *p);
    if (p != NULL) {
        p->waiting = c;
        p->again = again;
    }
    if (p == NULL || provision_start(p, namespaces) != 0) {
        kvs_free(p);
        api_fail(c);
    }
    return true;
}
