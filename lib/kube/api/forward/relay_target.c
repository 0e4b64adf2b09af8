/* Finds the target server and path of a forwarded request in the caches. */
#include <stdio.h>
#include <string.h>

#include "base/rand.h"
#include "base/view.h"
#include "kube/api/forward/relay_int.h"
#include "kube/api/forward/slices.h"
#include "kube/api/relay/params.h"
#include "kube/object/json/json.h"
#include "kube/api/relay/kubelet.h"
#include "kube/api/relay/proxy.h"
#include "kube/object/text/ip.h"

/* --- objects ---------------------------------------------------------------------------------- */

/* In the call's arena. NULL: not found, or out of memory. */
static yyjson_mut_val *
target_look_up(struct api_relay *r, const struct kube_resource *resource, struct kvs_view name)
{
    const struct kube_json_limits limits = {.bytes_max = SIZE_MAX,
                                            .depth_max = KUBE_JSON_DEPTH_MAX};
    struct api_call *c = r->call;
    yyjson_alc alc = kube_json_arena(c->arena);
    const struct kube_item *item;
    yyjson_mut_doc *doc;
    BUF(key);

    if (resource->namespaced) {
        buf_append_view(&key, c->route.namespace);
        buf_append_str(&key, "/");
    }
    buf_append_view(&key, name);
    item = kube_cache_get(kube_registry_cache(c->api->registry, resource), buf_view(&key));
    if (item == NULL || kube_json_read(kube_item_json(item), &limits, &alc, &doc, NULL) != 0) {
        return NULL;
    }
    return yyjson_mut_doc_get_root(doc);
}

static yyjson_mut_val *target_object(struct api_relay *r, const char *plural, struct kvs_view name)
{
    const struct kube_resource *resource =
        kube_resource_find(view_str(""), view_str("v1"), view_str(plural));
    yyjson_mut_val *object = target_look_up(r, resource, name);

    if (object == NULL) {
        kube_status_not_found(&r->status, resource, name);
    }
    return object;
}

/* --- nodes ------------------------------------------------------------------------------------ */

/* The addresses of simulated nodes are unused or belong to other hosts. Sets the status if true. */
static bool target_is_simulated(struct api_relay *r, yyjson_mut_val *node)
{
    static const char fake[] = "fakeRuntime:";
    struct kvs_view name = kube_json_get_str(kube_json_get(node, "metadata"), "name");
    struct kvs_view runtime = kube_json_get_str(
        kube_json_get(kube_json_get(node, "status"), "nodeInfo"), "containerRuntimeVersion");
    char text[320];
    int len;

    if (runtime.len < sizeof fake || memcmp(runtime.data, fake, sizeof fake - 1) != 0) {
        return false;
    }
    len = snprintf(text, sizeof text, "node %.*s is simulated: its pods have no containers",
                   (int)name.len, (const char *)name.data);
    kube_status_plain(&r->status, 501, view_make(text, (size_t)len));
    return true;
}

static int target_kubelet(struct api_relay *r, struct kvs_view name)
{
    yyjson_mut_val *node = target_object(r, "nodes", name);

    if (node == NULL || target_is_simulated(r, node)) {
        return KVS_E_INVALID;
    }
    r->is_kubelet = true;
    return relay_kubelet_address(node, r->call->api->kubelets.address_types, &r->target,
                                 &r->status);
}

/* A node reports its own address, so the address must not lead to this machine (CVE-2022-3294). A
 * port other than the kubelet's is treated like any other server. */
static int target_node(struct api_relay *r, const struct relay_name *name)
{
    struct net_addr other;
    struct kube_ip ip;
    int err = target_kubelet(r, name->name);

    if (err == 0 && name->port.len > 0) {
        err = relay_node_target(&r->target, name, &other, &r->status);
        if (err == 0 && other.port != r->target.port) {
            r->is_kubelet = false;
            r->target = other;
        }
    }
    if (err != 0) {
        return err;
    }
    r->checks_name = !kube_ip_parse(view_str(r->target.host), &ip);
    return r->checks_name ? 0 : relay_check_host(view_str(r->target.host), &r->status);
}

/* --- pods, and services that lead to them ----------------------------------------------------- */

static bool target_pod_is_simulated(struct api_relay *r, yyjson_mut_val *pod)
{
    const struct kube_resource *nodes =
        kube_resource_find(view_str(""), view_str("v1"), view_str("nodes"));
    struct kvs_view name = kube_json_get_str(kube_json_get(pod, "spec"), "nodeName");
    yyjson_mut_val *node = name.len == 0 ? NULL : target_look_up(r, nodes, name);

    return node != NULL && target_is_simulated(r, node);
}

static int target_pod(struct api_relay *r, const struct relay_name *name)
{
    yyjson_mut_val *pod = target_object(r, "pods", name->name);

    if (pod == NULL || target_pod_is_simulated(r, pod)) {
        return KVS_E_INVALID;
    }
    return relay_pod_target(pod, name, &r->target, &r->status);
}

static bool target_is_pods(void *ctx, struct kvs_view name, struct kvs_view ip)
{
    struct api_relay *r = ctx;
    const struct kube_resource *pods =
        kube_resource_find(view_str(""), view_str("v1"), view_str("pods"));
    yyjson_mut_val *pod = name.len == 0 ? NULL : target_look_up(r, pods, name);

    return pod != NULL && relay_pod_has_ip(pod, ip) && !target_pod_is_simulated(r, pod);
}

static int target_service(struct api_relay *r, const struct relay_name *name)
{
    yyjson_mut_val *service = target_object(r, "services", name->name);
    struct rng chance;
    yyjson_mut_val *endpoints;
    struct kvs_view port;
    int err;

    if (service == NULL) {
        return KVS_E_INVALID;
    }
    err = relay_service_port(service, name, &port, &r->status);
    endpoints = err != 0 ? NULL : target_object(r, "endpoints", name->name);
    if (endpoints == NULL) {
        return KVS_E_INVALID;
    }
    rng_init(&chance, clock_ns(loop_clock(r->call->api->loop)));
    return relay_service_target(endpoints, name, port, rng_next(&chance), target_is_pods, r,
                                &r->target, &r->status);
}

/* The Service itself is needed only to name a port that is given by its number. */
static int target_sliced_service(struct api_relay *r, const struct relay_name *name)
{
    struct api_slice_search search = {.namespace = r->call->route.namespace,
                                      .service = name,
                                      .port = name->port,
                                      .chance = clock_ns(loop_clock(r->call->api->loop)),
                                      .is_pods = target_is_pods,
                                      .ctx = r};
    int64_t number;

    if (relay_params_number(name->port, &number)) {
        yyjson_mut_val *service = target_object(r, "services", name->name);

        if (service == NULL || relay_service_port(service, name, &search.port, &r->status) != 0) {
            return KVS_E_INVALID;
        }
    }
    return api_slices_find(r->call->api, &search, &r->target)
               ? relay_check_host(view_str(r->target.host), &r->status)
               : relay_no_endpoints(name, &r->status);
}

/* --- proxies ---------------------------------------------------------------------------------- */

/* The path after "proxy", with the query, as the client escaped it. */
static int target_proxy_path(struct api_relay *r)
{
    struct rpc_call *call = r->call->call;
    struct kvs_view method = rpc_http_method(call);
    struct kvs_view query = rpc_http_query(call);
    struct kvs_view rest;
    BUF(path);

    if (!relay_path_split(rpc_call_path(call), r->call->route.resource->namespaced, &r->prefix,
                          &rest)) {
        kube_status_no_path(&r->status);
        return KVS_E_INVALID;
    }
    /* Relative links need the slash; but clients repeat other methods as GET after a 301. */
    if (rest.len == 0 && !r->upgrade &&
        (view_equal_str(method, "GET") || view_equal_str(method, "HEAD"))) {
        kube_status_plain(&r->status, 301, view_str(""));
        return KVS_E_INVALID;
    }
    buf_append_view(&path, rest.len == 0 ? view_str("/") : rest);
    if (query.len > 0) {
        buf_append_str(&path, "?");
        buf_append_view(&path, query);
    }
    return path.failed ? KVS_E_NOMEM : arena_copy(r->call->arena, buf_view(&path), &r->path);
}

static int target_proxy(struct api_relay *r)
{
    const struct kube_route *route = &r->call->route;
    struct relay_name name;
    int err;

    if (!relay_name_parse(route->name, &name)) {
        kube_status_bad_request(&r->status, "invalid %s request \"%.*s\"",
                                route->resource->singular, (int)route->name.len,
                                (const char *)route->name.data);
        return KVS_E_INVALID;
    }
    if (route->resource->id == KUBE_RES_NODE) {
        err = target_node(r, &name);
    } else if (route->resource->id == KUBE_RES_POD) {
        err = target_pod(r, &name);
    } else if (kube_gates_minor(kube_registry_gates(r->call->api->registry)) >= 37) {
        err = target_sliced_service(r, &name);
    } else {
        err = target_service(r, &name);
    }
    return err != 0 ? err : target_proxy_path(r);
}

/* --- logs and streams ------------------------------------------------------------------------- */

int api_relay_find(struct api_relay *r)
{
    struct api_call *c = r->call;
    struct kvs_view query = rpc_http_query(c->call);
    bool is_log = c->route.sub == KUBE_SUB_LOG;
    yyjson_mut_val *pod;
    struct kvs_view node;
    BUF(path);
    int err;

    if (c->route.sub == KUBE_SUB_PROXY) {
        return target_proxy(r);
    }
    pod = target_object(r, "pods", c->route.name);
    if (pod == NULL) {
        return KVS_E_INVALID;
    }
    err = is_log ? relay_log_path(pod, query, c->arena, &path, &r->status)
                 : relay_stream_path(c->route.sub, pod, query, c->arena, &path, &r->status);
    if (err == 0) {
        err = arena_copy(c->arena, buf_view(&path), &r->path);
    }
    node = kube_json_get_str(kube_json_get(pod, "spec"), "nodeName");
    if (err == 0 && node.len == 0) {
        if (is_log) {
            kube_status_plain(&r->status, 204, view_str(""));
        } else {
            kube_status_bad_request(&r->status, "pod %.*s does not have a host assigned",
                                    (int)c->route.name.len, (const char *)c->route.name.data);
        }
        return KVS_E_INVALID;
    }
    return err != 0 ? err : target_kubelet(r, node);
}
