/* componentstatuses: deprecated, and still the first thing that many type. Nothing is stored: who
 * leads renews a lease, and the store is asked all the time. */

#include "base/attr.h"
#include "base/view.h"
#include "kube/api/api_int.h"
#include "kube/object/json/json.h"
#include "kube/object/text/timestamp.h"

static const struct {
    const char *name;
    const char *lease; /* NULL: the store */
} components[] = {
    {"controller-manager", "kube-system/kube-controller-manager"},
    {"scheduler", "kube-system/kube-scheduler"},
    {"etcd-0", NULL},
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

static void component_write(const struct kube_api *api, size_t i, struct buf *to)
{
    const char *lease = components[i].lease;
    bool is_well =
        lease == NULL ? kube_registry_is_connected(api->registry) : component_leads(api, lease);

    buf_printf(to,
               "{\"kind\":\"ComponentStatus\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"%s\""
               "},\"conditions\":[{\"type\":\"Healthy\",\"status\":\"%s\","
               "\"message\":\"",
               components[i].name, is_well ? "True" : "False");
    if (is_well) {
        buf_append_str(to, "ok");
    } else if (lease != NULL) {
        buf_printf(to, "the Lease %s is not being renewed", lease);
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

static void component_list(struct api_call *c)
{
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
        component_write(c->api, i, &one);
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

static void component_get(struct api_call *c)
{
    struct kube_status status;
    struct buf body;

    for (size_t i = 0; i < ARRAY_LEN(components); i++) {
        if (!view_equal_str(c->route.name, components[i].name)) {
            continue;
        }
        buf_init(&body);
        component_write(c->api, i, &body);
        if (c->format == API_TABLE) {
            api_reply_table(c, 200, buf_view(&body));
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

bool api_component(struct api_call *c)
{
    if (c->route.resource->id != KUBE_RES_COMPONENT_STATUS) {
        return false;
    }
    if (c->route.action == KUBE_ACTION_LIST) {
        component_list(c);
    } else if (c->route.action == KUBE_ACTION_GET) {
        component_get(c);
    } else {
        return false;
    }
    return true;
}
