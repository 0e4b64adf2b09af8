#include "kube/api/api_sealed.h"

#include "base/attr.h"
#include "base/search.h"
#include "base/view.h"
#include "kube/api/api_auth.h"
#include "kube/api/users/wait.h"
#include "kube/object/openapi/extend.h"

enum { REMOVALS_AGE_MS = 5000, REMOVALS_RETRY_MS = 500 };

/* --- admission -------------------------------------------------------------------------------- */

static bool is_admitted(const struct kube_route *route)
{
    const unsigned streams =
        (unsigned)KUBE_SUB_EXEC | KUBE_SUB_ATTACH | KUBE_SUB_PORTFORWARD | KUBE_SUB_PROXY;

    return (route->sub & streams) != 0 ||
           (route->action != KUBE_ACTION_GET && route->action != KUBE_ACTION_LIST &&
            route->action != KUBE_ACTION_WATCH);
}

/* Their own configuration passes no webhook or policy, so it can still be repaired. Kubelets and
 * extension servers need reviews for all their clients. */
static bool passes_hooks(const struct api_call *c)
{
    return c->route.resource->storage != NULL &&
           !view_equal_str(c->route.group, "admissionregistration.k8s.io");
}

static bool may_take_resources(const struct api_call *c)
{
    enum kube_resource_id id = c->route.resource->id;

    return c->route.namespace.len > 0 && c->route.resource->storage != NULL &&
           c->route.action != KUBE_ACTION_DELETE &&
           c->route.action != KUBE_ACTION_DELETECOLLECTION &&
           (c->route.sub == KUBE_SUB_RESIZE ||
            (c->route.sub == KUBE_SUB_NONE &&
             (c->route.action == KUBE_ACTION_CREATE || id == KUBE_RES_POD ||
              id == KUBE_RES_SERVICE || id == KUBE_RES_PERSISTENT_VOLUME_CLAIM)));
}

/* Webhooks, policies and Pod Security read its labels. */
static bool is_in_namespace(const struct api_call *c)
{
    return c->route.resource->namespaced && c->route.resource->storage != NULL;
}

static bool creates(const struct api_call *c, enum kube_resource_id id)
{
    struct kvs_view type;

    return c->route.resource->id == id && c->route.sub == KUBE_SUB_NONE &&
           (c->route.action == KUBE_ACTION_CREATE ||
            (rpc_call_header(c->call, "content-type", &type) &&
             view_contains(type, "apply-patch")));
}

static bool may_create_pod(const struct api_call *c)
{
    return creates(c, KUBE_RES_POD);
}

static bool may_create_claim(const struct api_call *c)
{
    return creates(c, KUBE_RES_PERSISTENT_VOLUME_CLAIM);
}

static bool may_create_ingress(const struct api_call *c)
{
    return creates(c, KUBE_RES_INGRESS);
}

/* Those whose absence lets a request pass, or leaves its object without a default. */
static const struct {
    enum kube_resource_id resource;
    enum kube_plugin plugin; /* KUBE_PLUGIN_COUNT: several */
    bool (*applies)(const struct api_call *c);
} guards[] = {
    {KUBE_RES_NAMESPACE, KUBE_PLUGIN_COUNT, is_in_namespace},
    {KUBE_RES_PRIORITY_CLASS, KUBE_PLUGIN_PRIORITY, may_create_pod},
    {KUBE_RES_STORAGE_CLASS, KUBE_PLUGIN_DEFAULT_STORAGE_CLASS, may_create_claim},
    {KUBE_RES_INGRESS_CLASS, KUBE_PLUGIN_DEFAULT_INGRESS_CLASS, may_create_ingress},
    {KUBE_RES_MUTATING_ADMISSION_POLICY, KUBE_PLUGIN_MUTATING_POLICY, passes_hooks},
    {KUBE_RES_MUTATING_ADMISSION_POLICY_BINDING, KUBE_PLUGIN_MUTATING_POLICY, passes_hooks},
    {KUBE_RES_MUTATING_WEBHOOK_CONFIGURATION, KUBE_PLUGIN_MUTATING_WEBHOOK, passes_hooks},
    {KUBE_RES_VALIDATING_ADMISSION_POLICY, KUBE_PLUGIN_VALIDATING_POLICY, passes_hooks},
    {KUBE_RES_VALIDATING_ADMISSION_POLICY_BINDING, KUBE_PLUGIN_VALIDATING_POLICY, passes_hooks},
    {KUBE_RES_VALIDATING_WEBHOOK_CONFIGURATION, KUBE_PLUGIN_VALIDATING_WEBHOOK, passes_hooks},
    {KUBE_RES_LIMIT_RANGE, KUBE_PLUGIN_LIMIT_RANGER, may_take_resources},
    {KUBE_RES_RESOURCE_QUOTA, KUBE_PLUGIN_RESOURCE_QUOTA, may_take_resources},
};

static const struct kube_resource *missing_guard(const struct api_call *c)
{
    if (!kube_registry_has_sealed(c->api->registry) || c->route.kind != KUBE_ROUTE_RESOURCE ||
        !is_admitted(&c->route)) {
        return NULL;
    }
    for (size_t i = 0; i < ARRAY_LEN(guards); i++) {
        const struct kube_resource *r = kube_resource_of(guards[i].resource);
        const struct kube_cache *cache = kube_registry_cache(c->api->registry, r);

        if (cache != NULL && cache->sealed &&
            (guards[i].plugin == KUBE_PLUGIN_COUNT || api_has_plugin(c->api, guards[i].plugin)) &&
            guards[i].applies(c)) {
            return r;
        }
    }
    return NULL;
}

bool api_sealed_refuse(struct api_call *c)
{
    const struct kube_resource *guard = missing_guard(c);
    struct kube_status status;

    if (guard == NULL) {
        return false;
    }
    kube_status_init(&status);
    kube_status_internal(&status,
                         "admission cannot decrypt one of the %s; add its key to "
                         "--encryption-provider-config",
                         guard->plural);
    api_reply_status(c, &status);
    kube_status_fini(&status);
    return true;
}

/* --- discovery -------------------------------------------------------------------------------- */

/* client-go knows this from an extension server that is down: it uses the other groups, and tells
 * its caller that the list is incomplete. */
int api_sealed_tell(const struct kube_api *api, struct buf *json)
{
    struct kube_extension missing = {.group = VIEW_LITERAL("undecryptable-definitions.keelson.io"),
                                     .version = VIEW_LITERAL("v1")};
    const struct kube_cache *definitions =
        kube_registry_cache(api->registry, kube_resource_of(KUBE_RES_CUSTOM_RESOURCE_DEFINITION));

    return definitions != NULL && definitions->sealed ? kube_extend_discovery(json, &missing, 1)
                                                      : 0;
}

/* --- removed machines ------------------------------------------------------------------------- */

static void removals_read(struct kube_store_read *r)
{
    struct kube_api *api = container_of(r, struct kube_api, removals.read);
    struct api_removals *removals = &api->removals;
    struct kube_removed *removed = &api->auth->removed;
    struct kube_item *item = NULL;
    struct list due;
    int err = r->status;

    if (err == 0 && r->found) {
        err = kube_cache_item(removed->secrets, VIEW_LITERAL(KUBE_REMOVED_KEY), r->value,
                              r->mod_revision, &item);
    }
    err = err != 0 ? err : kube_removed_set(removed, item);
    removals->is_unreadable = err == KVS_E_PERMISSION || err == KVS_E_MALFORMED;
    removals->has_failed = err != 0 && !removals->is_unreadable;
    if (removals->is_unreadable) {
        log_error(api->log, "cannot read the list of removed machines, so all nodes are refused",
                  LOG_STR("reason", kvs_strerror(err)));
    }
    kube_item_unref(item);
    removals->due_ms =
        loop_now_ms(api->loop) + (removals->has_failed ? REMOVALS_RETRY_MS : REMOVALS_AGE_MS);
    list_init(&due);
    list_splice_back(&due, &removals->waiting);
    api_wait_end(api, &due);
}

static int removals_ask(struct kube_api *api)
{
    BUF(key);

    buf_printf(&key, "%ssecrets/" KUBE_REMOVED_KEY, kube_registry_prefix(api->registry));
    api->removals.read.cb = removals_read;
    return key.failed ? KVS_E_NOMEM
                      : kube_store_read(kube_registry_store(api->registry), buf_view(&key),
                                        &api->removals.read);
}

/* The administrator has to repair the list, and has the certificate of a server. Admitting those
 * gives a removed server nothing, since it has held the key of the CA. */
static int removals_refuse_node(const struct api_call *c, struct kube_status *status)
{
    if (!c->api->removals.is_unreadable ||
        !kube_removed_is_node(rpc_call_peer(c->call)->common_name)) {
        return 0;
    }
    kube_status_internal(status,
                         "cannot tell whether this machine was removed, because the Secret "
                         "%s cannot be read; add its key to --encryption-provider-config",
                         KUBE_REMOVED_KEY);
    return KVS_E_INVALID;
}

int api_sealed_read_removals(struct api_call *c, struct kube_status *status)
{
    struct kube_api *api = c->api;
    struct api_removals *r = &api->removals;
    bool is_due = loop_now_ms(api->loop) >= r->due_ms;

    if (!api->auth->removed.secrets->sealed) {
        return 0;
    }
    if (!is_due && !r->has_failed) {
        return removals_refuse_node(c, status);
    }
    if (!is_due || (list_empty(&r->waiting) && removals_ask(api) != 0)) {
        kube_status_loading(status);
        return KVS_E_INVALID;
    }
    api_wait_begin(c, &r->waiting);
    return API_WAITS;
}
