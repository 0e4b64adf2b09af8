#include "kube/api/forward/backend.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/base64.h"
#include "base/view.h"
#include "kube/api/forward/slices.h"
#include "kube/api/relay/proxy.h"

/* KVS_E_INVALID: there is none. */
static int backend_object(struct kube_api *api,
                          const struct api_backend *b,
                          const char *plural,
                          yyjson_mut_doc **ret_doc)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    const struct kube_cache *cache = kube_registry_cache(
        api->registry, kube_resource_find(view_str(""), view_str("v1"), view_str(plural)));
    const struct kube_item *item;
    struct buf key;

    *ret_doc = NULL;
    buf_init(&key);
    buf_append_view(&key, b->namespace);
    buf_append_str(&key, "/");
    buf_append_view(&key, b->name);
    if (key.failed) {
        return KVS_E_NOMEM;
    }
    item = kube_cache_get(cache, buf_view(&key));
    buf_fini(&key);
    if (item == NULL) {
        return KVS_E_INVALID;
    }
    return kube_json_read(kube_item_json(item), &limits, kube_json_heap(), ret_doc, NULL) == 0
               ? 0
               : KVS_E_NOMEM; /* it was JSON when it came */
}

/* Whoever may configure such a server may name any address; the certificate still has to match. */
static bool backend_takes_any(void *ctx, struct kvs_view pod, struct kvs_view ip)
{
    (void)ctx;
    (void)pod;
    (void)ip;
    return true;
}

/* The step of the lookup, which names what is missing if it fails there. */
enum backend_step { STEP_SERVICE, STEP_PORT, STEP_ENDPOINTS, STEP_ADDRESSES };

struct backend_search {
    const struct api_backend *backend;
    enum backend_step step;
    yyjson_mut_doc *service;
    yyjson_mut_doc *endpoints;
    struct relay_name name;
    struct kvs_view port; /* its name in the endpoints */
};

static int
search_run(struct kube_api *api, struct backend_search *s, uint64_t chance, struct net_addr *target)
{
    struct kube_status status; /* less specific than the step */
    int err = backend_object(api, s->backend, "services", &s->service);

    kube_status_init(&status);
    if (err == 0) {
        s->step = STEP_PORT;
        err = relay_service_port(yyjson_mut_doc_get_root(s->service), &s->name, &s->port, &status);
    }
    if (err == 0) {
        s->step = STEP_ENDPOINTS;
        err = backend_object(api, s->backend, "endpoints", &s->endpoints);
    }
    if (err == 0) {
        s->step = STEP_ADDRESSES;
        err = relay_service_target(yyjson_mut_doc_get_root(s->endpoints), &s->name, s->port, chance,
                                   backend_takes_any, NULL, target, &status);
    }
    /* A Service without a selector may have only slices. Endpoints are found without a scan. */
    if (err == KVS_E_INVALID && s->step >= STEP_ENDPOINTS) {
        struct api_slice_search search = {.namespace = s->backend->namespace,
                                          .service = &s->name,
                                          .port = s->port,
                                          .chance = chance};

        kube_status_fini(&status);
        kube_status_init(&status);
        if (api_slices_find(api, &search, target)) {
            err = relay_check_host(view_str(target->host), &status);
        }
    }
    kube_status_fini(&status);
    return err;
}

static void search_explain(const struct backend_search *s, struct buf *why)
{
    static const char *const begins[] = {"", "", "cannot find endpoints for ", "endpoints for "};
    const struct api_backend *b = s->backend;

    buf_printf(why, "%sservice/%.*s in \"%.*s\"", begins[s->step], (int)b->name.len,
               (const char *)b->name.data, (int)b->namespace.len, (const char *)b->namespace.data);
    switch (s->step) {
    case STEP_SERVICE:
        buf_append_str(why, " is not present");
        break;
    case STEP_PORT:
        buf_printf(why, " is not listening on port %lld", (long long)b->port);
        break;
    case STEP_ENDPOINTS:
        break;
    case STEP_ADDRESSES:
        buf_append_str(why, " have no addresses with port name \"");
        buf_append_view(why, s->port);
        buf_append_str(why, "\"");
        break;
    }
}

int api_backend_find(struct kube_api *api,
                     const struct api_backend *backend,
                     uint64_t chance,
                     struct net_addr *ret_target,
                     const char **ret_reason,
                     struct buf *why)
{
    static const char *const reasons[] = {"ServiceNotFound", "ServicePortError",
                                          "EndpointsNotFound", "MissingEndpoints"};
    struct backend_search s = {.backend = backend, .name = {.name = backend->name, .tls = true}};
    char port[32];
    int err;

    (void)snprintf(port, sizeof port, "%lld", (long long)backend->port);
    s.name.port = view_str(port);
    err = search_run(api, &s, chance, ret_target);
    *ret_reason = reasons[s.step];
    if (err == KVS_E_INVALID && why != NULL) {
        search_explain(&s, why);
    }
    yyjson_mut_doc_free(s.service);
    yyjson_mut_doc_free(s.endpoints);
    return err;
}

int api_backend_tls(const struct tls_options *options,
                    struct kvs_view bundle,
                    const struct api_backend *backend,
                    struct tls_context **ret_tls,
                    struct kvs_error *error)
{
    struct tls_options o = *options;
    char *text = kvs_malloc(bundle.len / 4 * 3 + 4);
    char name[300];
    size_t len = 0;
    size_t bad_at;
    int err;

    if (text == NULL) {
        return KVS_E_NOMEM;
    }
    if (base64_decode((uint8_t *)text, bundle, &len, &bad_at) && len > 0) {
        text[len] = '\0';
        o.ca_text = text;
    }
    if (backend != NULL) {
        (void)snprintf(name, sizeof name, "%.*s.%.*s.svc", (int)backend->name.len,
                       (const char *)backend->name.data, (int)backend->namespace.len,
                       (const char *)backend->namespace.data);
        o.server_name = name;
    }
    err = tls_context_new_client(&o, ret_tls, error);
    kvs_free(text);
    return err;
}
