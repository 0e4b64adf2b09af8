/* componentstatuses: deprecated, and still the first thing that many type. Nothing is stored: a
 * leader renews a lease, a component without one is asked for /healthz, and the store is asked all
 * the time. */

#include "base/attr.h"
#include "base/view.h"
#include "kube/api/api_int.h"
#include "kube/object/json/json.h"
#include "kube/object/text/timestamp.h"
#include "rpc/http_fetch.h"

static const struct {
    const char *name;
    const char *lease; /* NULL: the store */
} components[] = {
    {"controller-manager", "kube-system/kube-controller-manager"},
    {"scheduler", "kube-system/kube-scheduler"},
    {"etcd-0", NULL},
};

enum { PROBE_MS = 5000 };

/* In the call's arena. */
struct component_call {
    struct api_call *call;
    struct http_fetch probe;
    size_t at; /* the component that is being looked at */
    bool is_well[ARRAY_LEN(components)];
};

/* Somebody holds the lease and has renewed it in time. */
static bool component_leads(const struct kube_api *api, const char *lease)
{
    const struct kube_resource *r =
        kube_resource_find(view_str("coordination.k8s.io"), view_str("v1"), view_str("leases"));
    const struct kube_json_limits limits = kube_json_limits_default();
    const struct kube_item *item =
        kube_cache_get(kube_registry_cache(api->registry, r), view_str(lease));
    const struct clock *clock = loop_clock(api->loop);
    struct kube_time renewed;
    yyjson_mut_val *spec;
    yyjson_mut_doc *doc;
    bool leads;

    if (item == NULL ||
        kube_json_read(kube_item_json(item), &limits, kube_json_heap(), &doc, NULL) != 0) {
        return false;
    }
    spec = kube_json_get(yyjson_mut_doc_get_root(doc), "spec");
    leads = kube_json_get_str(spec, "holderIdentity").len > 0 &&
            kube_time_parse(kube_json_get_str(spec, "renewTime"), &renewed, NULL) == 0 &&
            renewed.seconds + kube_json_get_int(spec, "leaseDurationSeconds", 0) >=
                (int64_t)(clock->wall_ns(clock->ctx) / 1000000000);
    yyjson_mut_doc_free(doc);
    return leads;
}

static void component_write(const struct component_call *k, size_t i, struct buf *to)
{
    const char *lease = components[i].lease;
    bool is_well = k->is_well[i];

    buf_printf(to,
               "{\"kind\":\"ComponentStatus\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"%s\""
               "},\"conditions\":[{\"type\":\"Healthy\",\"status\":\"%s\","
               "\"message\":\"",
               components[i].name, is_well ? "True" : "False");
    if (is_well) {
        buf_append_str(to, "ok");
    } else if (lease != NULL) {
        buf_printf(to, "the Lease %s is not being renewed, and /healthz does not answer with 200",
                   lease);
    } else {
        buf_append_str(to, "cannot reach the store");
    }
    buf_append_str(to, "\"}]}");
}

static void component_reply(struct api_call *c, struct buf *body)
{
    static const struct rpc_http_field fields[] = {
        {"cache-control", "no-cache, private"},
        {"warning", "299 - \"v1 ComponentStatus is deprecated in v1.19+\""}};

    api_reply_object(c, 200, fields, ARRAY_LEN(fields), body);
}

static void component_list(const struct component_call *k)
{
    struct api_call *c = k->call;
    const struct kube_list_facts facts = {0};
    bool is_table = c->format == API_TABLE;
    struct buf body;
    struct buf type;
    struct buf one;

    buf_init(&body);
    buf_init(&type);
    buf_init(&one);
    kube_list_type(c->route.resource, &type);
    if (is_table) {
        api_table_begin(c, &facts, &body);
    } else {
        kube_list_begin(c->route.resource, &facts, &body);
    }
    for (size_t i = 0; i < ARRAY_LEN(components); i++) {
        buf_clear(&one);
        component_write(k, i, &one);
        if (is_table) {
            buf_append_str(&body, i == 0 ? "" : ",");
            api_table_row(c, buf_view(&one), &body);
        } else {
            kube_list_add(buf_view(&one), buf_view(&type), i == 0, &body);
        }
    }
    body.failed = body.failed || one.failed || type.failed;
    buf_append_str(&body, "]}");
    buf_fini(&one);
    buf_fini(&type);
    component_reply(c, &body);
}

static void component_get(const struct component_call *k)
{
    struct api_call *c = k->call;
    struct kube_status status;
    struct buf body;

    for (size_t i = 0; i < ARRAY_LEN(components); i++) {
        if (!view_equal_str(c->route.name, components[i].name)) {
            continue;
        }
        buf_init(&body);
        component_write(k, i, &body);
        if (c->format == API_TABLE) {
            BUF(table);

            api_table_object(c, buf_view(&body), &table);
            component_reply(c, &table);
            buf_fini(&body);
        } else {
            component_reply(c, &body);
        }
        return;
    }
    kube_status_init(&status);
    kube_status_not_found(&status, c->route.resource, c->route.name);
    api_reply_status(c, &status);
    kube_status_fini(&status);
}

/* True if an answer will follow. */
static bool component_probe(struct component_call *k)
{
    struct kube_api *api = k->call->api;
    const unsigned ports[ARRAY_LEN(components)] = {api->health_ports.controller_manager,
                                                   api->health_ports.scheduler};
    const struct net_addr target = {
        .host = "127.0.0.1", .port = (uint16_t)ports[k->at], .tls = true};
    const struct http_fetch_options o = {.loop = api->loop,
                                         .target = &target,
                                         .tls = api->kubelets.any_tls,
                                         .method = VIEW_LITERAL("GET"),
                                         .path = VIEW_LITERAL("/healthz"),
                                         .timeout_ms = PROBE_MS,
                                         .among = &api->asks};

    return target.port != 0 && !api->drained && http_fetch_start(&k->probe, &o) == 0;
}

static void component_go_on(struct component_call *k)
{
    const struct api_call *c = k->call;
    bool is_list = c->route.action == KUBE_ACTION_LIST;

    for (; k->at < ARRAY_LEN(components); k->at++) {
        const char *lease = components[k->at].lease;

        if (!is_list && !view_equal_str(c->route.name, components[k->at].name)) {
            continue;
        }
        k->is_well[k->at] = lease == NULL ? kube_registry_is_connected(c->api->registry)
                                          : component_leads(c->api, lease);
        if (!k->is_well[k->at] && component_probe(k)) {
            return;
        }
    }
    http_fetch_fini(&k->probe);
    if (is_list) {
        component_list(k);
    } else {
        component_get(k);
    }
}

static void component_probed(struct http_fetch *x, const char *failure)
{
    struct component_call *k = container_of(x, struct component_call, probe);
    struct kube_api *api = k->call->api;

    k->is_well[k->at++] = failure == NULL && x->code == 200;
    component_go_on(k);
    api_close_if_unused(api);
}

bool api_component(struct api_call *c)
{
    struct component_call *k;

    if (c->route.resource->id != KUBE_RES_COMPONENT_STATUS ||
        (c->route.action != KUBE_ACTION_LIST && c->route.action != KUBE_ACTION_GET)) {
        return false;
    }
    k = arena_calloc(c->arena, 1, sizeof *k);
    if (k == NULL) {
        api_fail(c);
        return true;
    }
    k->call = c;
    http_fetch_init(&k->probe, component_probed);
    component_go_on(k);
    return true;
}
