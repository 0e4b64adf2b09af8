/* What every client asks first: versions, groups, resources; and what needs no identity. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/api/forward/extension.h"
#include "kube/api/forward/peers.h"
#include "kube/api/api_int.h"
#include "kube/api/api_sealed.h"
#include "kube/object/meta/behind_nat.h"
#include "kube/object/openapi/discovery.h"
#include "kube/object/schema/version.h"

static const char *api_aggregated_version(const struct api_call *c)
{
    return c->format == API_AGGREGATED_V2        ? "v2"
           : c->format == API_AGGREGATED_V2BETA1 ? "v2beta1"
                                                 : NULL;
}

/* The aggregated form has a content type of its own, by which clients know it. */
static void api_reply_aggregated(struct api_call *c, const char *version, struct buf *json)
{
    static const struct rpc_http_field fields[] = {{"vary", "Accept"}};
    char type[96];

    (void)snprintf(type, sizeof type,
                   "application/json;g=apidiscovery.k8s.io;v=%s;as=APIGroupDiscoveryList", version);
    api_reply(c, 200, type, fields, 1, json);
}

static void api_tell_extensions(struct api_call *c, struct buf *json)
{
    if (c->route.kind == KUBE_ROUTE_GROUPS && (api_extensions_tell(c->api->extensions, json) != 0 ||
                                               api_sealed_tell(c->api, json) != 0)) {
        json->failed = true;
    }
}

void api_discovery(struct api_call *c)
{
    const struct kube_catalog *catalog = kube_registry_catalog(c->api->registry);
    const char *aggregated = api_aggregated_version(c);
    struct kube_status status;
    struct buf json;

    buf_init(&json);
    switch (c->route.kind) {
    case KUBE_ROUTE_VERSIONS:
    case KUBE_ROUTE_GROUPS:
        if (aggregated != NULL) {
            kube_discovery_aggregated(catalog, c->route.kind == KUBE_ROUTE_VERSIONS, aggregated,
                                      &json);
            api_peers_tell(c, &json);
            api_tell_extensions(c, &json);
            api_reply_aggregated(c, aggregated, &json);
            break;
        }
        if (c->route.kind == KUBE_ROUTE_VERSIONS) {
            kube_discovery_versions(view_str(c->api->address), &json);
        } else {
            kube_discovery_groups(catalog, &json);
            api_tell_extensions(c, &json);
        }
        api_reply_json(c, 200, &json);
        break;
    case KUBE_ROUTE_GROUP:
        kube_discovery_group(kube_catalog_group_find(catalog, c->route.group), &json);
        api_reply_json(c, 200, &json);
        break;
    case KUBE_ROUTE_LIST:
        kube_discovery_resources(catalog, c->route.group, c->route.version, &json);
        api_reply_json(c, 200, &json);
        break;
    case KUBE_ROUTE_OTHER:
    case KUBE_ROUTE_RESOURCE:
        kube_status_init(&status);
        kube_status_no_path(&status);
        api_reply_status(c, &status);
        kube_status_fini(&status);
        break;
    }
    buf_fini(&json);
}

/* --- everything that there is ----------------------------------------------------------------- */

enum { PATHS_OWN = 256, PATH_MAX_BYTES = 400 };

struct api_paths {
    char (*at)[PATH_MAX_BYTES];
    size_t room;
    size_t n;
};

static void paths_add(struct api_paths *p, const char *format, ...) KVS_PRINTF(2, 3);

static void paths_add(struct api_paths *p, const char *format, ...)
{
    va_list args;

    kvs_assert(p->n < p->room);
    va_start(args, format);
    (void)vsnprintf(p->at[p->n++], PATH_MAX_BYTES, format, args);
    va_end(args);
}

static int paths_compare(const void *a, const void *b)
{
    return strcmp(a, b);
}

static void
paths_collect(struct api_paths *p, const struct kube_api *api, const struct kube_catalog *catalog)
{
    static const char *const fixed[] = {
        "/.well-known/openid-configuration",
        "/api",
        "/api/v1",
        "/apis",
        "/apis/",
        "/metrics",
        "/openapi/v2",
        "/openapi/v3",
        "/openapi/v3/",
        "/openid/v1/jwks",
        "/version",
    };

    for (size_t i = 0; i < ARRAY_LEN(fixed); i++) {
        paths_add(p, "%s", fixed[i]);
    }
    for (size_t i = 0; i < kube_catalog_group_count(catalog); i++) {
        const struct kube_group *g = kube_catalog_group_at(catalog, i);

        paths_add(p, "/apis/%s", g->name);
        for (size_t v = 0; g->versions[v] != NULL; v++) {
            paths_add(p, "/apis/%s/%s", g->name, g->versions[v]);
        }
    }
    if (kube_gates_is_on(kube_registry_gates(api->registry), KUBE_GATE_ComponentFlagz)) {
        paths_add(p, "/flagz");
    }
    if (kube_gates_is_on(kube_registry_gates(api->registry), KUBE_GATE_ComponentStatusz)) {
        paths_add(p, "/statusz");
    }
    for (size_t i = 0; api_health_path(api, i, p->at[p->n], PATH_MAX_BYTES); i++) {
        p->n++;
    }
    qsort(p->at, p->n, sizeof p->at[0], paths_compare);
}

bool api_index(struct api_call *c)
{
    const struct kube_catalog *catalog = kube_registry_catalog(c->api->registry);
    struct kvs_view path = rpc_call_path(c->call);
    struct api_paths paths = {.room = PATHS_OWN + 2 * kube_catalog_count(catalog)};
    struct buf json;

    if (!view_equal_str(path, "/") && !view_equal_str(path, "/index.html")) {
        return false;
    }
    buf_init(&json);
    paths.at = arena_calloc(c->arena, paths.room, sizeof *paths.at);
    if (paths.at == NULL) {
        api_fail(c);
        return true;
    }
    paths_collect(&paths, c->api, catalog);
    buf_append_str(&json, "{\n  \"paths\": [");
    for (size_t i = 0; i < paths.n; i++) {
        buf_printf(&json, "%s\n    \"%s\"", i == 0 ? "" : ",", paths.at[i]);
    }
    buf_append_str(&json, "\n  ]\n}");
    api_reply_plain(c, 200, &json);
    return true;
}

/* --- open to everybody ------------------------------------------------------------------------ */

bool api_refuse_method(struct api_call *c)
{
    struct kube_status status;

    if (view_equal_str(rpc_http_method(c->call), "GET")) {
        return false;
    }
    kube_status_init(&status);
    kube_status_no_method(&status, NULL, "");
    api_reply_status(c, &status);
    kube_status_fini(&status);
    return true;
}

static void api_version(struct api_call *c)
{
    struct kube_status status;
    struct buf json;

    if (api_refuse_method(c)) {
        return;
    }
    if (!api_accept(c, API_FORM_JSON_ONLY)) {
        kube_status_init(&status);
        kube_status_not_acceptable(&status,
                                   "only the following media types are accepted: application/json");
        api_reply_status(c, &status);
        kube_status_fini(&status);
        return;
    }
    buf_init(&json);
    kube_version_write(c->api->version, kube_gates_minor(kube_registry_gates(c->api->registry)),
                       &json);
    api_reply_plain(c, 200, &json);
    buf_fini(&json);
}

static void api_client_address(struct api_call *c)
{
    const struct stream_peer *peer = rpc_call_peer(c->call);
    BUF(json);

    if (!api_refuse_method(c)) {
        buf_printf(&json, "{\"address\":\"%s\"}\n", peer == NULL ? "" : peer->address);
        api_reply_plain(c, 200, &json);
    }
}

bool api_open_path(struct api_call *c)
{
    struct kvs_view path = rpc_call_path(c->call);

    if (view_equal_str(path, "/version") || view_equal_str(path, "/version/")) {
        api_version(c);
        return true;
    }
    if (view_equal_str(path, NAT_ECHO_PATH)) {
        api_client_address(c);
        return true;
    }
    return api_health(c);
}
