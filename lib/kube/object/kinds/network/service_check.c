/* What makes services valid. Their addresses and families are judged by admission, which gives them
 * out (admission/service.c). */
#include <stdio.h>
#include <string.h>

#include "base/view.h"
#include "kube/object/kinds/network/address.h"
#include "kube/object/kinds/network/ip_fields.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/kinds/versions.h"
#include "kube/object/meta/meta_validate.h"
#include "kube/object/text/quote.h"

static const char *const protocols[] = {"SCTP", "TCP", "UDP"};

/* --- ports of services ------------------------------------------------------------------------ */

static void check_port_name(const struct check *port, yyjson_mut_val *list)
{
    struct kvs_view name = kube_json_get_str(port->object, "name");
    struct kube_path path = kube_path_child(port->path, "name");

    if (name.len == 0) {
        if (yyjson_mut_arr_size(list) > 1) {
            kube_errors_required(port->errors, &path, "");
        }
        return;
    }
    check_name(port, "name", kube_name_dns1123_label);
    if (check_seen(port, "name")) {
        kube_errors_duplicate(port->errors, &path, kube_bad_string(name));
    }
}

static void check_service_port(const struct check *port, void *list)
{
    check_port_name(port, list);
    check_range(port, "port", 1, UINT16_MAX);
    check_required_one_of(port, "protocol", protocols, ARRAY_LEN(protocols));
    check_port(port, "targetPort");
    check_if_set(port, "appProtocol", kube_name_qualified);
}

static bool port_seen(const struct check *port, const char *number)
{
    struct kvs_view protocol = kube_json_get_str(port->object, "protocol");
    char text[64];

    (void)snprintf(text, sizeof text, "%.*s/%lld", (int)protocol.len,
                   protocol.len == 0 ? "" : (const char *)protocol.data,
                   (long long)kube_json_get_int(port->object, number, 0));
    return check_seen_text(port, view_str(text));
}

static void check_node_port(const struct check *port, void *service)
{
    yyjson_mut_val *spec = service;
    int64_t number = kube_json_get_int(port->object, "nodePort", 0);
    struct kube_path path = kube_path_child(port->path, "nodePort");

    if (number == 0) {
        return;
    }
    if (kube_json_is(spec, "type", "ClusterIP")) {
        kube_errors_forbidden(port->errors, &path, "may not be used when `type` is 'ClusterIP'");
        return;
    }
    check_range(port, "nodePort", 1, UINT16_MAX);
    if (port_seen(port, "nodePort")) {
        kube_errors_duplicate(port->errors, &path, kube_bad_int(number));
    }
}

static void check_port_twice(const struct check *port, void *ctx)
{
    struct buf text;

    (void)ctx;
    if (!port_seen(port, "port")) {
        return;
    }
    buf_init(&text);
    buf_append_str(&text, "core.ServicePort{Name:\"\", Protocol:");
    kube_quote(&text, kube_json_get_str(port->object, "protocol"));
    buf_printf(&text,
               ", AppProtocol:(*string)(nil), Port:%lld, TargetPort:intstr.IntOrString{Type:0, "
               "IntVal:0, StrVal:\"\"}, NodePort:0}",
               (long long)kube_json_get_int(port->object, "port", 0));
    if (text.failed) {
        port->errors->failed = true;
    } else {
        kube_errors_duplicate(port->errors, port->path, kube_bad_text(buf_view(&text)));
    }
    buf_fini(&text);
}

/* --- services --------------------------------------------------------------------------------- */

static void check_external_name(const struct check *spec)
{
    static const char *const of_addresses[] = {"clusterIPs", "ipFamilies", "ipFamilyPolicy"};
    struct kvs_view name = kube_json_get_str(spec->object, "externalName");

    for (size_t i = 0; i < ARRAY_LEN(of_addresses); i++) {
        if (!kube_json_is_empty(kube_json_get(spec->object, of_addresses[i])) ||
            (i == 0 && kube_json_get_str(spec->object, "clusterIP").len > 0)) {
            check_forbid(spec, of_addresses[i], "may not be set for ExternalName services");
        }
    }
    if (name.len > 0 && ((const char *)name.data)[name.len - 1] == '.') {
        name.len--;
    }
    if (name.len == 0) {
        check_need(spec, "externalName", "");
    } else {
        check_text(spec, "externalName", name, kube_name_dns1123_subdomain);
    }
}

static void check_headless(const struct check *spec)
{
    struct kube_path path = kube_path_child(spec->path, "clusterIPs");
    struct kube_path first = kube_path_index(&path, 0);
    bool balanced = kube_json_is(spec->object, "type", "LoadBalancer");

    if (balanced || kube_json_is(spec->object, "type", "NodePort")) {
        kube_errors_invalid(spec->errors, &first, kube_bad_string(view_str("None")),
                            balanced ? "may not be set to 'None' for LoadBalancer services"
                                     : "may not be set to 'None' for NodePort services");
    }
}

static void check_session(const struct check *spec)
{
    static const char *const affinities[] = {"ClientIP", "None"};
    enum { DAY_S = 86400 };
    struct kube_path path;
    struct kube_path client_path;
    struct check config;
    struct check client;
    int64_t seconds;

    check_required_one_of(spec, "sessionAffinity", affinities, ARRAY_LEN(affinities));
    check_enter(spec, "sessionAffinityConfig", &path, &config);
    if (!kube_json_is(spec->object, "sessionAffinity", "ClientIP")) {
        if (kube_json_is(spec->object, "sessionAffinity", "None") &&
            kube_json_is_set(config.object)) {
            check_forbid(spec, "sessionAffinityConfig",
                         "must not be set when session affinity is None");
        }
        return;
    }
    check_enter(&config, "clientIP", &client_path, &client);
    seconds = kube_json_get_int(client.object, "timeoutSeconds", 0);
    if (seconds <= 0 || seconds > DAY_S) {
        check_say(&client, "timeoutSeconds", kube_bad_int(seconds),
                  "must be greater than 0 and less than 86400");
    }
}

/* --- traffic from outside --------------------------------------------------------------------- */

static void check_external_ip(const struct check *item, void *ctx)
{
    struct kvs_view text = check_text_of(item->object);
    struct kube_name_messages messages;

    (void)ctx;
    if (kube_name_ip(text, &messages)) {
        check_ordinary_ip(item, text);
    } else {
        kube_errors_names(item->errors, item->path, text, &messages);
    }
}

static void
check_range_text(struct kube_errors *errors, const struct kube_path *path, struct kvs_view text)
{
    struct kube_name_messages messages;

    if (!kube_name_cidr(view_trim_space(text), &messages)) {
        kube_errors_names(errors, path, view_trim_space(text), &messages);
    }
}

static void check_source_range(const struct check *item, void *ctx)
{
    (void)ctx;
    check_range_text(item->errors, item->path, check_text_of(item->object));
}

/* The annotation that came before the field: "10.0.0.0/8, 192.0.2.0/24". */
static void check_source_annotation(const struct check *spec, struct kvs_view text)
{
    static const char key[] = "service.beta.kubernetes.io/load-balancer-source-ranges";
    struct kube_path metadata = kube_path_root("metadata");
    struct kube_path annotations = kube_path_child(&metadata, "annotations");
    struct kube_path path = kube_path_key(&annotations, view_str(key));

    if (!kube_json_is(spec->object, "type", "LoadBalancer")) {
        kube_errors_forbidden(spec->errors, &path,
                              "may only be used when `type` is 'LoadBalancer'");
    }
    text = view_trim_space(text);
    if (text.len == 0) {
        return;
    }
    for (;;) {
        const char *p = memchr(text.data, ',', text.len);
        struct kvs_view range =
            p == NULL ? text : view_make(text.data, (size_t)(p - (const char *)text.data));

        check_range_text(spec->errors, &path, range);
        if (check_gate(spec, KUBE_GATE_StrictIPCIDRValidation)) {
            ip_fields_need_unambiguous(spec->errors, &path, view_trim_space(range), true);
        }
        if (p == NULL) {
            return;
        }
        text = view_make(p + 1, text.len - (size_t)(p + 1 - (const char *)text.data));
    }
}

static void check_source_ranges(const struct check *spec, yyjson_mut_val *annotations)
{
    static const char key[] = "service.beta.kubernetes.io/load-balancer-source-ranges";
    yyjson_mut_val *ranges = kube_json_get(spec->object, "loadBalancerSourceRanges");
    struct kube_path path = kube_path_child(spec->path, "LoadBalancerSourceRanges");
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(ranges);
    yyjson_mut_val *item;

    if (kube_json_is_empty(ranges)) {
        if (kube_json_get(annotations, key) != NULL) {
            check_source_annotation(spec, check_text_of(kube_json_get(annotations, key)));
        }
        return;
    }
    if (!kube_json_is(spec->object, "type", "LoadBalancer")) {
        kube_errors_forbidden(spec->errors, &path,
                              "may only be used when `type` is 'LoadBalancer'");
    }
    for (size_t i = 0; (item = yyjson_mut_arr_iter_next(&it)) != NULL; i++) {
        struct kube_path at = kube_path_index(&path, i);
        struct check range = {.errors = spec->errors, .path = &at, .object = item};

        check_source_range(&range, NULL);
    }
}

static void check_balancer(const struct check *spec)
{
    bool balanced = kube_json_is(spec->object, "type", "LoadBalancer");
    bool has_nodes = kube_json_is_set(kube_json_get(spec->object, "allocateLoadBalancerNodePorts"));
    struct kube_path path = kube_path_root("allocateLoadBalancerNodePorts");

    if (has_nodes && !balanced) {
        check_forbid(spec, "allocateLoadBalancerNodePorts",
                     "may only be used when `type` is 'LoadBalancer'");
    } else if (!has_nodes && balanced) {
        kube_errors_required(spec->errors, &path, "");
    }
    if (!kube_json_is_set(kube_json_get(spec->object, "loadBalancerClass"))) {
        return;
    }
    if (balanced) {
        check_always(spec, "loadBalancerClass", kube_name_qualified);
    } else {
        check_forbid(spec, "loadBalancerClass", "may only be used when `type` is 'LoadBalancer'");
    }
}

static bool has_health_check(yyjson_mut_val *spec)
{
    return kube_json_is(spec, "type", "LoadBalancer") &&
           kube_json_is(spec, "externalTrafficPolicy", "Local");
}

static void check_traffic(const struct check *spec)
{
    static const char *const policies[] = {"Cluster", "Local"};
    static const char *const distributions[] = {"PreferClose", "PreferSameZone", "PreferSameNode"};
    struct kvs_view policy = kube_json_get_str(spec->object, "externalTrafficPolicy");
    int64_t port = kube_json_get_int(spec->object, "healthCheckNodePort", 0);

    if (kube_service_is_exposed(spec->object)) {
        check_required_one_of(spec, "externalTrafficPolicy", policies, ARRAY_LEN(policies));
    } else if (policy.len > 0) {
        check_say(spec, "externalTrafficPolicy", kube_bad_string(policy),
                  "may only be set for externally-accessible services");
    }
    if (port != 0 && !has_health_check(spec->object)) {
        check_say(spec, "healthCheckNodePort", kube_bad_int(port),
                  "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is "
                  "'Local'");
    } else if (port != 0) {
        check_range(spec, "healthCheckNodePort", 1, UINT16_MAX);
    }
    check_choice(spec, "internalTrafficPolicy", policies, ARRAY_LEN(policies));
    check_choice(
        spec, "trafficDistribution", distributions,
        check_gate(spec, KUBE_GATE_PreferSameTrafficDistribution) ? ARRAY_LEN(distributions) : 1);
}

/* --- the whole -------------------------------------------------------------------------------- */

static void check_service_spec(const struct check *spec, yyjson_mut_val *annotations)
{
    static const char *const types[] = {"ClusterIP", "ExternalName", "LoadBalancer", "NodePort"};
    struct kube_path selector = kube_path_child(spec->path, "selector");
    yyjson_mut_val *ports = kube_json_get(spec->object, "ports");
    bool headless = kube_json_is(spec->object, "clusterIP", "None");

    if (kube_json_is_empty(ports) && !headless &&
        !kube_json_is(spec->object, "type", "ExternalName")) {
        check_need(spec, "ports", "");
    }
    if (headless) {
        check_headless(spec);
    }
    if (kube_json_is(spec->object, "type", "ExternalName")) {
        check_external_name(spec);
    }
    check_each(spec, "ports", check_service_port, ports);
    kube_meta_validate_labels(kube_json_get(spec->object, "selector"), &selector, spec->errors);
    check_session(spec);
    check_each(spec, "externalIPs", check_external_ip, NULL);
    check_required_one_of(spec, "type", types, ARRAY_LEN(types));
    check_each(spec, "ports", check_node_port, spec->object);
    check_each(spec, "ports", check_port_twice, NULL);
    check_source_ranges(spec, annotations);
    check_balancer(spec);
    check_traffic(spec);
}

static void check_topology_annotations(const struct check *spec, yyjson_mut_val *annotations)
{
    static const char mode[] = "service.kubernetes.io/topology-mode";
    static const char hints[] = "service.kubernetes.io/topology-aware-hints";
    struct kube_path metadata = kube_path_root("metadata");
    struct kube_path path = kube_path_child(&metadata, "annotations");
    struct kube_path at = kube_path_key(&path, view_str(mode));
    yyjson_mut_val *a = kube_json_get(annotations, mode);
    yyjson_mut_val *b = kube_json_get(annotations, hints);

    if (a != NULL && b != NULL && !view_equal(kube_json_str(a), kube_json_str(b))) {
        kube_errors_invalid(spec->errors, &at, kube_bad_string(check_text_of(a)),
                            "must match annotations[service.kubernetes.io/topology-aware-hints] "
                            "when both are specified");
    }
}

static void check_not_kubelet_port(const struct check *port, void *ctx)
{
    enum { KUBELET_PORT = 10250 };

    (void)ctx;
    if (kube_json_get_int(port->object, "port", 0) == KUBELET_PORT) {
        kube_errors_invalid(port->errors, port->path, kube_bad_int(KUBELET_PORT),
                            "may not expose port 10250 externally since it is used by kubelet");
    }
}

void service_validate(const struct kube_change *change,
                      yyjson_mut_val *object,
                      struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("spec");
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};
    yyjson_mut_val *annotations = kube_json_get(kube_json_get(object, "metadata"), "annotations");

    check_topology_annotations(&spec, annotations);
    if (!check_since(&spec, 33) && kube_json_is(spec.object, "type", "LoadBalancer")) {
        check_each(&spec, "ports", check_not_kubelet_port, NULL);
    }
    check_service_spec(&spec, annotations);
}

/* --- changes ---------------------------------------------------------------------------------- */

/* Who balances a service is settled when it becomes one for a balancer. */
static void check_balancer_kept(const struct check *spec, yyjson_mut_val *old)
{
    static const char name[] = "loadBalancerClass";

    if (kube_json_is(spec->object, "type", "LoadBalancer") &&
        kube_json_is(old, "type", "LoadBalancer") &&
        !check_equal(spec, kube_json_get(spec->object, name), kube_json_get(old, name))) {
        check_say(spec, name, kube_bad_string(check_text_of(kube_json_get(spec->object, name))),
                  "may not change once set");
    }
}

/* An address that was given out stays, as long as the service has one at all. */
void service_validate_update(const struct kube_change *change,
                             yyjson_mut_val *object,
                             yyjson_mut_val *old_object,
                             struct kube_errors *errors)
{
    struct kube_path spec_path = kube_path_root("spec");
    struct kube_path path = kube_path_child(&spec_path, "clusterIPs");
    struct kube_path first = kube_path_index(&path, 0);
    yyjson_mut_val *spec = kube_json_get(object, "spec");
    yyjson_mut_val *old = kube_json_get(old_object, "spec");
    struct kvs_view ip = kube_json_get_str(spec, "clusterIP");
    struct kvs_view before = kube_json_get_str(old, "clusterIP");
    struct check at = {.change = change, .errors = errors, .path = &spec_path, .object = spec};
    struct buf text;

    check_balancer_kept(&at, old);
    if (has_health_check(spec) && has_health_check(old) &&
        !check_equal(&at, kube_json_get(spec, "healthCheckNodePort"),
                     kube_json_get(old, "healthCheckNodePort"))) {
        check_forbid(&at, "healthCheckNodePort", CHECK_IMMUTABLE);
    }
    if (kube_json_is(spec, "type", "ExternalName") || kube_json_is(old, "type", "ExternalName") ||
        before.len == 0 || ip.len == 0 || view_equal(ip, before)) {
        return;
    }
    buf_init(&text);
    buf_append_str(&text, "[]string{");
    kube_quote(&text, ip);
    buf_append_u8(&text, '}');
    if (text.failed) {
        errors->failed = true;
    } else {
        kube_errors_invalid(errors, &first, kube_bad_text(buf_view(&text)),
                            "may not change once set");
    }
    buf_fini(&text);
}
