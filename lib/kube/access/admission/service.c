/* The fields of a service around its addresses: what an update may leave out, and what a change of
 * type leaves behind. */
#include <string.h>

#include "base/attr.h"
#include "kube/access/admission/address_int.h"
#include "kube/object/kinds/strategy.h"

/* --- types ------------------------------------------------------------------------------------ */

bool service_has_ip(yyjson_mut_val *spec)
{
    return spec != NULL && !kube_json_is(spec, "type", "ExternalName");
}

bool service_has_node_ports(yyjson_mut_val *spec)
{
    return kube_json_is(spec, "type", "NodePort") || kube_json_is(spec, "type", "LoadBalancer");
}

bool service_has_health_check(yyjson_mut_val *spec)
{
    return kube_json_is(spec, "type", "LoadBalancer") &&
           kube_json_is(spec, "externalTrafficPolicy", "Local");
}

bool service_is_headless(yyjson_mut_val *spec)
{
    return kube_json_is(spec, "clusterIP", "None");
}

/* --- updates ---------------------------------------------------------------------------------- */

static bool is_zero(yyjson_mut_val *value)
{
    return kube_json_is_empty(value) ||
           (yyjson_mut_is_int(value) && yyjson_mut_get_sint(value) == 0) ||
           (yyjson_mut_is_str(value) && yyjson_mut_get_len(value) == 0);
}

static bool is_same(yyjson_mut_val *spec, yyjson_mut_val *old, const char *name)
{
    yyjson_mut_val *value = kube_json_get(spec, name);
    yyjson_mut_val *before = kube_json_get(old, name);

    return is_zero(value) ? is_zero(before) : before != NULL && kube_json_equal(value, before);
}

static void
carry_member(struct kube_edit *e, yyjson_mut_val *spec, yyjson_mut_val *old, const char *name)
{
    if (is_zero(kube_json_get(spec, name))) {
        edit_copy(e, spec, name, kube_json_get(old, name));
    }
}

static int64_t node_port(yyjson_mut_val *port)
{
    return kube_json_get_int(port, "nodePort", 0);
}

static yyjson_mut_val *port_by_name(yyjson_mut_val *ports, struct kvs_view name)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(ports);
    yyjson_mut_val *port;

    while ((port = yyjson_mut_arr_iter_next(&at)) != NULL) {
        if (view_equal(kube_json_get_str(port, "name"), name)) {
            return port;
        }
    }
    return NULL;
}

static bool ports_use(yyjson_mut_val *ports, int64_t number)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(ports);
    yyjson_mut_val *port;

    while ((port = yyjson_mut_arr_iter_next(&at)) != NULL) {
        if (node_port(port) == number) {
            return true;
        }
    }
    return false;
}

/* A port keeps its node port by its name, unless another has got that. */
static void carry_ports(struct kube_edit *e, yyjson_mut_val *spec, yyjson_mut_val *old)
{
    yyjson_mut_val *ports = kube_json_get(spec, "ports");
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(ports);
    yyjson_mut_val *port;

    if (yyjson_mut_arr_size(ports) > KUBE_NODE_PORTS_MAX) {
        return; /* refused later on */
    }
    while ((port = yyjson_mut_arr_iter_next(&at)) != NULL) {
        yyjson_mut_val *before =
            port_by_name(kube_json_get(old, "ports"), kube_json_get_str(port, "name"));

        if (node_port(port) == 0 && node_port(before) != 0 &&
            !ports_use(ports, node_port(before))) {
            edit_copy(e, port, "nodePort", kube_json_get(before, "nodePort"));
        }
    }
}

static bool node_ports_same(yyjson_mut_val *spec, yyjson_mut_val *old)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(spec, "ports"));
    yyjson_mut_val *port;

    while ((port = yyjson_mut_arr_iter_next(&at)) != NULL) {
        if (node_port(port) != 0 && !ports_use(kube_json_get(old, "ports"), node_port(port))) {
            return false;
        }
    }
    return true;
}

static void drop_node_port(struct kube_edit *e, yyjson_mut_val *port)
{
    (void)e;
    (void)yyjson_mut_obj_remove_key(port, "nodePort");
}

static void drop_if_same(yyjson_mut_val *spec, yyjson_mut_val *old, const char *name)
{
    if (is_same(spec, old, name)) {
        (void)yyjson_mut_obj_remove_key(spec, name);
    }
}

/* The type has changed to one that has no use for a field: it goes, unless the client has changed
 * it, too, and then is told. */
static void drop_unused(struct kube_edit *e, yyjson_mut_val *spec, yyjson_mut_val *old)
{
    bool balanced = kube_json_is(spec, "type", "LoadBalancer");

    if (service_has_ip(old) && !service_has_ip(spec)) {
        bool same = is_same(spec, old, "clusterIP") && is_same(spec, old, "clusterIPs");

        if (same) {
            (void)yyjson_mut_obj_remove_key(spec, "clusterIP");
            (void)yyjson_mut_obj_remove_key(spec, "clusterIPs");
        }
        drop_if_same(spec, old, "ipFamilies");
        drop_if_same(spec, old, "ipFamilyPolicy");
    }
    if (service_has_node_ports(old) && !service_has_node_ports(spec)) {
        if (node_ports_same(spec, old)) {
            edit_each(e, spec, "ports", drop_node_port);
        }
    }
    if (kube_service_is_exposed(old) && !kube_service_is_exposed(spec)) {
        drop_if_same(spec, old, "externalTrafficPolicy");
    }
    if (service_has_health_check(old) && !service_has_health_check(spec)) {
        drop_if_same(spec, old, "healthCheckNodePort");
    }
    if (kube_json_is(old, "type", "LoadBalancer") && !balanced) {
        drop_if_same(spec, old, "allocateLoadBalancerNodePorts");
        drop_if_same(spec, old, "loadBalancerClass");
    }
}

void service_carry(struct kube_edit *e, yyjson_mut_val *spec, yyjson_mut_val *old)
{
    if (service_has_ip(old) && service_has_ip(spec)) {
        bool ip_changed = !is_zero(kube_json_get(spec, "clusterIP")) &&
                          !is_same(spec, old, "clusterIP") && is_same(spec, old, "clusterIPs");

        carry_member(e, spec, old, "clusterIP");
        carry_member(e, spec, old, "clusterIPs");
        if (ip_changed) { /* one of the two says what both mean */
            (void)yyjson_mut_obj_remove_key(spec, "clusterIPs");
        }
    }
    if (service_has_node_ports(old) && service_has_node_ports(spec)) {
        carry_ports(e, spec, old);
    }
    if (service_has_health_check(old) && service_has_health_check(spec)) {
        carry_member(e, spec, old, "healthCheckNodePort");
    }
    drop_unused(e, spec, old);
}
