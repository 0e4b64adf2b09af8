/* A cloud whose instances are the simulated machines. */
#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "checks/checks.h"
#include "cluster.h"
#include "kube/object/cache/keymap.h"
#include "neighbours.h"
#include "stuck.h"

static struct kube_keymap balancers; /* the names of services, by their uid */
static struct kube_keymap routes;    /* the names of nodes, by destination */

static void table_put(struct kube_keymap *table, const char *key, const char *value)
{
    void *old;

    kvs_assert(kube_keymap_put(table, view_str(kvs_strdup(key)), kvs_strdup(value), &old) == 0);
}

static void answer_instance(const char *method, const char *name, struct buf *to)
{
    const struct program *node = cluster_node(name);

    if (same(method, "instances.metadata")) {
        buf_printf(to,
                   "{\"providerID\":\"sim://%s\",\"instanceType\":\"small\",\"region\":\"here\","
                   "\"additionalLabels\":{\"example.com/rack\":\"1\"},\"nodeAddresses\":[{\"type\":"
                   "\"InternalIP\",\"address\":\"10.0.0.%d\"}]}",
                   name, node != NULL ? name[1] - '0' + 1 : 9);
    } else {
        buf_printf(to, "{\"exists\":%s,\"shutdown\":%s}",
                   node != NULL && node->is_gone ? "false" : "true",
                   node != NULL && node->is_off ? "true" : "false");
    }
}

static void answer_balancer(const char *method, yyjson_val *arguments, struct buf *to)
{
    const char *uid = json_text(arguments, "/service/metadata/uid");

    if (same(method, "loadBalancers.ensure")) {
        table_put(&balancers, uid, json_text(arguments, "/service/metadata/name"));
    } else if (same(method, "loadBalancers.delete")) {
        (void)kube_keymap_remove(&balancers, view_str(uid));
    }
    buf_printf(to, "{\"exists\":%s,\"ingress\":[{\"hostname\":\"%s.example.com\"}]}",
               kube_keymap_get(&balancers, view_str(uid)) != NULL ? "true" : "false", uid);
}

static void answer_route(const char *method, yyjson_val *arguments, struct buf *to)
{
    struct kvs_view destination = view_str(json_text(arguments, "/route/destinationCIDR"));
    struct kube_keymap_at at = {0, 0};
    const char *comma = "";
    const char *node;

    if (same(method, "routes.create")) {
        table_put(&routes, destination.data, json_text(arguments, "/route/targetNode"));
    } else if (same(method, "routes.delete")) {
        (void)kube_keymap_remove(&routes, destination);
    }
    buf_append_str(to, "{\"routes\":[");
    while ((node = kube_keymap_next(&routes, &at, &destination)) != NULL) {
        buf_printf(to, "%s{\"name\":\"%.*s\",\"targetNode\":\"%s\",\"destinationCIDR\":\"%.*s\"}",
                   comma, PRINT_VIEW(destination), node, PRINT_VIEW(destination));
        comma = ",";
    }
    buf_append_str(to, "]}");
}

static void cloud_deliver(void *ctx)
{
    struct kube_call *c = ctx;
    void *json = c->inner;

    c->cb(c);
    kvs_free(json);
}

static int cloud_call(struct cloud_provider *p, struct kube_call *c)
{
    const struct sim_link *link = &sim_current()->link;
    const char *method = sim_text("%.*s", PRINT_VIEW(cloud_call_method(c)));
    yyjson_doc *doc = yyjson_read(c->body.data, c->body.len, 0);
    yyjson_val *arguments = yyjson_doc_get_root(doc);
    const char *subject = json_text(arguments, method[0] == 'i'   ? "/node/metadata/name"
                                               : method[0] == 'l' ? "/service/metadata/name"
                                                                  : "/route/targetNode");
    enum stuck_fate fate = stuck_judge(method, subject);
    struct buf json = {0};

    (void)p;
    c->code = 200;
    if (fate == STUCK_REFUSED || fate == STUCK_HANGS || sim_current()->is_dead ||
        rng_percent(sim_rng(), link->error_percent)) {
        c->code = 500;
        buf_append_str(&json, "{\"message\":\"" STUCK_REASON "\"}");
    } else if (method[0] == 'i') {
        answer_instance(method, subject, &json);
    } else if (method[0] == 'l') {
        answer_balancer(method, arguments, &json);
    } else {
        answer_route(method, arguments, &json);
    }
    c->status = fate == STUCK_HANGS || rng_percent(sim_rng(), link->loss_percent)
                    ? KVS_E_DEADLINE_EXCEEDED
                    : 0;
    c->json = buf_view(&json);
    c->inner = json.data;
    sim_trace("%s %s: %u", method, subject, c->code);
    sim_after(sim_current(),
              fate == STUCK_HANGS  ? 120000
              : fate == STUCK_SLOW ? STUCK_SLOW_MS
                                   : rng_between(sim_rng(), 10, 1000),
              cloud_deliver, c);
    yyjson_doc_free(doc);
    return 0;
}

struct cloud_provider *cloud_provider(void)
{
    static const struct cloud_provider_ops ops = {.instance_exists = cloud_call,
                                                  .instance_is_shut_down = cloud_call,
                                                  .instance_metadata = cloud_call,
                                                  .balancer_get = cloud_call,
                                                  .balancer_ensure = cloud_call,
                                                  .balancer_update = cloud_call,
                                                  .balancer_delete = cloud_call,
                                                  .route_list = cloud_call,
                                                  .route_create = cloud_call,
                                                  .route_delete = cloud_call};
    static struct cloud_provider provider = {&ops};

    return &provider;
}

void cloud_check(void)
{
    struct kube_keymap_at at = {0, 0};
    struct kvs_view key;
    const char *name;

    while ((name = kube_keymap_next(&balancers, &at, &key)) != NULL) {
        if (!object_is(objects_by_uid(key.data), "/spec/type", "LoadBalancer")) {
            unsettled("balancer", name, "its load balancer is left in the cloud");
        }
    }
    at = (struct kube_keymap_at){0, 0};
    while ((name = kube_keymap_next(&routes, &at, &key)) != NULL) {
        if (objects_find(KUBE_RES_NODE, "", name) == NULL) {
            unsettled("route", name, "its route is left in the cloud");
        }
    }
    EACH_OBJECT(service, KUBE_RES_SERVICE) {
        if (object_is(service, "/spec/type", "LoadBalancer") &&
            kube_keymap_get(&balancers, view_str(service->uid)) == NULL) {
            unsettled("balancer", service->name, "the cloud has no load balancer for it");
        }
    }
    EACH_OBJECT(node, KUBE_RES_NODE) {
        name = kube_keymap_get(&routes, view_str(object_text(node, "/spec/podCIDR")));
        if (name == NULL || !same(name, node->name)) {
            unsettled("route", node->name, "the cloud has no route to it");
        }
    }
}
