#include "kube/node/proxy/object.h"

#include <string.h>

#include "base/alloc.h"
#include "base/must.h"
#include "base/view.h"
#include "kube/object/json/source.h"

/* Most objects fit into one chunk of this size. */
enum { OBJECT_CHUNK_BYTES = 384, AFFINITY_DEFAULT_S = 10800 };

const char *proxy_protocol_name(enum proxy_protocol protocol)
{
    static const char *const names[] = {"tcp", "udp", "sctp"};

    return names[protocol];
}

static bool read_is(yyjson_val *object, const char *name, const char *text)
{
    return view_equal_str(kube_source_get_text(object, name), text);
}

/* A missing or invalid port is 0. */
static uint16_t read_port(yyjson_val *object, const char *name)
{
    int64_t port = yyjson_get_sint(yyjson_obj_get(object, name));

    return port > 0 && port <= UINT16_MAX ? (uint16_t)port : 0;
}

static enum proxy_protocol read_protocol(yyjson_val *port)
{
    return read_is(port, "protocol", "UDP")    ? PROXY_UDP
           : read_is(port, "protocol", "SCTP") ? PROXY_SCTP
                                               : PROXY_TCP;
}

static const struct proxy_service_port *
read_ports(struct arena *arena, yyjson_val *list, size_t *ret_n)
{
    struct proxy_service_port *ports = arena_calloc(arena, yyjson_arr_size(list), sizeof *ports);
    size_t n = 0;

    SOURCE_EACH(port, list) {
        ports[n].protocol = read_protocol(port);
        ports[n].port = read_port(port, "port");
        ports[n].node_port = read_port(port, "nodePort");
        ports[n].name = arena_dup(arena, kube_source_get_text(port, "name"));
        n += ports[n].port != 0;
    }
    *ret_n = n;
    return ports;
}

/* --- services --------------------------------------------------------------------------------- */

/* With ipMode Proxy the load balancer translates the address, so no traffic for it arrives here. */
static struct kvs_view address_of_balancer(yyjson_val *value)
{
    return read_is(value, "ipMode", "Proxy") ? view_make("", 0) : kube_source_get_text(value, "ip");
}

static const struct kube_ip *read_addresses(struct arena *arena,
                                            yyjson_val *list,
                                            struct kvs_view (*address)(yyjson_val *value),
                                            size_t *ret_n)
{
    struct kube_ip *ips = arena_calloc(arena, yyjson_arr_size(list), sizeof *ips);
    size_t n = 0;

    SOURCE_EACH(value, list) {
        n += kube_ip_parse(address(value), &ips[n]);
    }
    *ret_n = n;
    return ips;
}

static void read_ranges(struct proxy_service *s, yyjson_val *list)
{
    struct kube_ip_range *ranges = arena_calloc(&s->arena, yyjson_arr_size(list), sizeof *ranges);

    s->has_source_ranges = yyjson_arr_size(list) > 0;
    SOURCE_EACH(value, list) {
        const char *text = yyjson_is_str(value) ? yyjson_get_str(value) : "";
        struct kvs_view trimmed;

        if (view_next_item(&text, &trimmed) &&
            kube_ip_range_parse(trimmed, &ranges[s->n_source_ranges])) {
            ranges[s->n_source_ranges] = kube_ip_range_masked(&ranges[s->n_source_ranges]);
            s->n_source_ranges++;
        }
    }
    s->source_ranges = ranges;
}

static uint32_t read_affinity(yyjson_val *spec)
{
    yyjson_val *seconds = yyjson_ptr_get(spec, "/sessionAffinityConfig/clientIP/timeoutSeconds");

    if (!read_is(spec, "sessionAffinity", "ClientIP")) {
        return 0;
    }
    return yyjson_get_sint(seconds) > 0 ? (uint32_t)yyjson_get_sint(seconds) : AFFINITY_DEFAULT_S;
}

/* Services from before dual-stack have only clusterIP. */
static void read_cluster_ips(struct proxy_service *s, yyjson_val *spec)
{
    yyjson_val *all = yyjson_obj_get(spec, "clusterIPs");
    struct kube_ip *one;

    if (yyjson_arr_size(all) > 0) {
        s->cluster_ips = read_addresses(&s->arena, all, kube_source_text, &s->n_cluster_ips);
        return;
    }
    one = arena_alloc(&s->arena, sizeof *one);
    s->n_cluster_ips = kube_ip_parse(kube_source_get_text(spec, "clusterIP"), one);
    s->cluster_ips = one;
}

static bool service_is_ours(yyjson_val *object)
{
    yyjson_val *labels = yyjson_ptr_get(object, "/metadata/labels");

    return !read_is(yyjson_obj_get(object, "spec"), "type", "ExternalName") &&
           yyjson_obj_get(labels, "service.kubernetes.io/service-proxy-name") == NULL;
}

static struct kvs_view read_announcer(yyjson_val *object)
{
    return kube_source_get_text(yyjson_ptr_get(object, "/metadata/annotations"),
                                "keelson.io/announced-by");
}

static bool read_is_at_nodes(yyjson_val *object)
{
    SOURCE_EACH(condition, yyjson_ptr_get(object, "/status/conditions")) {
        if (read_is(condition, "type", "keelson.io/NodeAddresses")) {
            return read_is(condition, "status", "True");
        }
    }
    return false;
}

/* The controller lists the ports that it has granted, in the order of the spec. A port that was
 * added since might be the API server's. */
static bool ports_are_granted(const struct proxy_service *s, yyjson_val *ingress)
{
    yyjson_arr_iter iter = yyjson_arr_iter_with(yyjson_ptr_get(ingress, "/0/ports"));
    bool are_granted = true;

    for (size_t i = 0; i < s->n_ports && are_granted; i++) {
        yyjson_val *port = yyjson_arr_iter_next(&iter);

        are_granted = read_port(port, "port") == s->ports[i].port &&
                      read_protocol(port) == s->ports[i].protocol;
    }
    return are_granted;
}

static void service_fill(struct proxy_service *s, yyjson_val *object)
{
    yyjson_val *spec = yyjson_obj_get(object, "spec");
    yyjson_val *ingress = yyjson_ptr_get(object, "/status/loadBalancer/ingress");

    read_cluster_ips(s, spec);
    if (s->n_cluster_ips == 0) {
        return;
    }
    s->affinity_s = read_affinity(spec);
    s->internal_local = read_is(spec, "internalTrafficPolicy", "Local");
    s->external_local = read_is(spec, "externalTrafficPolicy", "Local");
    s->health_port = s->external_local && read_is(spec, "type", "LoadBalancer")
                         ? read_port(spec, "healthCheckNodePort")
                         : 0;
    s->ports = read_ports(&s->arena, yyjson_obj_get(spec, "ports"), &s->n_ports);
    s->is_at_nodes = read_is_at_nodes(object);
    if (s->is_at_nodes && !ports_are_granted(s, ingress)) {
        ingress = NULL;
    }
    if (!s->is_at_nodes) {
        s->announcer = arena_dup(&s->arena, read_announcer(object));
    }
    s->external_ips = read_addresses(&s->arena, yyjson_obj_get(spec, "externalIPs"),
                                     kube_source_text, &s->n_external_ips);
    s->balancer_ips = read_addresses(&s->arena, ingress, address_of_balancer, &s->n_balancer_ips);
    read_ranges(s, yyjson_obj_get(spec, "loadBalancerSourceRanges"));
}

struct proxy_service *proxy_service_read(yyjson_val *object)
{
    struct proxy_service *s = kvs_calloc(1, sizeof *s);

    arena_set_chunk(&s->arena, OBJECT_CHUNK_BYTES);
    if (service_is_ours(object)) {
        service_fill(s, object);
    }
    return s;
}

void proxy_service_free(struct proxy_service *service)
{
    if (service != NULL) {
        arena_fini(&service->arena);
        kvs_free(service);
    }
}

/* --- slices ----------------------------------------------------------------------------------- */

/* The condition's value, or `absent` if it is not set. */
static bool read_condition(yyjson_val *conditions, const char *name, bool absent)
{
    yyjson_val *value = yyjson_obj_get(conditions, name);

    return yyjson_is_bool(value) ? yyjson_get_bool(value) : absent;
}

static void read_node_hints(yyjson_val *list, const char *node, struct proxy_endpoint *e)
{
    SOURCE_EACH(hint, list) {
        e->has_node_hints = true;
        e->is_hinted_here =
            e->is_hinted_here || view_equal_str(kube_source_get_text(hint, "name"), node);
    }
}

static void read_zones(struct arena *arena, yyjson_val *list, struct proxy_endpoint *e)
{
    struct kvs_view *zones;

    if (yyjson_arr_size(list) == 0) {
        return;
    }
    zones = arena_calloc(arena, yyjson_arr_size(list), sizeof *zones);
    SOURCE_EACH(zone, list) {
        zones[e->n_zones++] = arena_dup(arena, kube_source_get_text(zone, "name"));
    }
    e->zones = zones;
}

/* All addresses of an endpoint belong to one pod. Only the first is used, as in kube-proxy. */
static void read_endpoint(struct arena *arena,
                          yyjson_val *object,
                          const struct proxy_node *node,
                          struct proxy_endpoint *e)
{
    yyjson_val *conditions = yyjson_obj_get(object, "conditions");
    struct kvs_view where = kube_source_get_text(object, "nodeName");

    e->is_ready = read_condition(conditions, "ready", true);
    e->is_serving = read_condition(conditions, "serving", e->is_ready) &&
                    read_condition(conditions, "terminating", false);
    e->has_node = where.len > 0;
    e->is_here = e->has_node && view_equal_str(where, node->name);
    read_node_hints(yyjson_ptr_get(object, "/hints/forNodes"), node->name, e);
    read_zones(arena, yyjson_ptr_get(object, "/hints/forZones"), e);
}

static void read_endpoints(struct proxy_slice *s, yyjson_val *list, const struct proxy_node *node)
{
    struct proxy_endpoint *all = arena_calloc(&s->arena, yyjson_arr_size(list), sizeof *all);

    s->endpoints = all;
    SOURCE_EACH(object, list) {
        yyjson_val *first = yyjson_arr_get_first(yyjson_obj_get(object, "addresses"));
        struct proxy_endpoint *e = &all[s->n_endpoints];

        if (!kube_ip_parse(kube_source_text(first), &e->ip) || e->ip.is_four == s->is_six) {
            continue;
        }
        read_endpoint(&s->arena, object, node, e);
        s->n_endpoints++;
    }
}

static void slice_name_service(struct proxy_slice *s, yyjson_val *object)
{
    yyjson_val *meta = yyjson_obj_get(object, "metadata");
    struct kvs_view namespace = kube_source_get_text(meta, "namespace");
    struct kvs_view name =
        kube_source_get_text(yyjson_obj_get(meta, "labels"), "kubernetes.io/service-name");
    char *text = arena_alloc(&s->arena, namespace.len + name.len + 1);

    memcpy(text, namespace.data, namespace.len);
    text[namespace.len] = '/';
    memcpy(text + namespace.len + 1, name.data, name.len);
    s->service = view_make(text, name.len == 0 ? 0 : namespace.len + name.len + 1);
}

struct proxy_slice *proxy_slice_read(yyjson_val *object, const struct proxy_node *node)
{
    struct proxy_slice *s = kvs_calloc(1, sizeof *s);

    arena_set_chunk(&s->arena, OBJECT_CHUNK_BYTES);
    s->is_six = read_is(object, "addressType", "IPv6");
    slice_name_service(s, object);
    s->ports = read_ports(&s->arena, yyjson_obj_get(object, "ports"), &s->n_ports);
    read_endpoints(s, yyjson_obj_get(object, "endpoints"), node);
    return s;
}

void proxy_slice_free(struct proxy_slice *slice)
{
    if (slice != NULL) {
        arena_fini(&slice->arena);
        kvs_free(slice);
    }
}

/* --- nodes ------------------------------------------------------------------------------------ */

static void ranges_add(struct proxy_ranges *r, yyjson_val *text)
{
    struct kube_ip_range range;

    if (kube_ip_range_parse(kube_source_text(text), &range) && !r->has[!range.ip.is_four]) {
        r->of[!range.ip.is_four] = kube_ip_range_masked(&range);
        r->has[!range.ip.is_four] = true;
    }
}

void proxy_ranges_read(yyjson_val *node, struct proxy_ranges *ret_ranges)
{
    *ret_ranges = (struct proxy_ranges){0};
    SOURCE_EACH(item, yyjson_ptr_get(node, "/spec/podCIDRs")) {
        ranges_add(ret_ranges, item);
    }
    if (!ret_ranges->has[0] && !ret_ranges->has[1]) {
        ranges_add(ret_ranges, yyjson_ptr_get(node, "/spec/podCIDR"));
    }
}

bool proxy_ranges_equal(const struct proxy_ranges *a, const struct proxy_ranges *b)
{
    for (int six = 0; six < 2; six++) {
        if (a->has[six] != b->has[six] || a->of[six].bits != b->of[six].bits ||
            memcmp(&a->of[six].ip, &b->of[six].ip, sizeof a->of[six].ip) != 0) {
            return false;
        }
    }
    return true;
}
