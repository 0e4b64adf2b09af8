/* Validation of Ingresses, IngressClasses and NetworkPolicies. */
#include <stdio.h>
#include <string.h>

#include "base/among.h"
#include "base/view.h"
#include "kube/object/kinds/policy/admission.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/kinds/versions.h"
#include "kube/object/text/ip.h"

/* --- backends --------------------------------------------------------------------------------- */

static void say_backend(const struct check *backend, const char *why)
{
    kube_errors_invalid(backend->errors, backend->path, kube_bad_string(view_str("")), why);
}

static void check_backend_service(const struct check *backend, const struct check *service)
{
    yyjson_mut_val *port = kube_json_get(service->object, "port");
    bool has_name = kube_json_get_str(port, "name").len > 0;
    bool has_number = kube_json_get_int(port, "number", 0) != 0;
    struct kube_path path;
    struct check at;

    check_filled(service, "name", "",
                 check_gate(service, KUBE_GATE_RelaxedServiceNameValidation)
                     ? kube_name_dns1123_label
                     : kube_name_dns1035_label);
    check_enter(service, "port", &path, &at);
    if (has_name && has_number) {
        say_backend(backend, "cannot set both port name & port number");
    } else if (has_name) {
        check_name(&at, "name", kube_name_port);
    } else if (has_number) {
        check_range(&at, "number", 1, UINT16_MAX);
    } else {
        kube_errors_required(backend->errors, backend->path, "port name or number is required");
    }
}

static void check_typed_reference(const struct check *ref)
{
    check_if_set(ref, "apiGroup", kube_name_dns1123_subdomain);
    check_reference(ref, "kind is required", "name is required");
}

static void check_backend(const struct check *owner, const char *name)
{
    struct kube_path path;
    struct kube_path part_path;
    struct check backend;
    struct check service;
    struct check resource;

    check_enter(owner, name, &path, &backend);
    check_enter(&backend, "resource", &part_path, &resource);
    if (kube_json_is_set(resource.object)) {
        if (kube_json_is_set(kube_json_get(backend.object, "service"))) {
            say_backend(&backend, "cannot set both resource and service backends");
        } else {
            check_typed_reference(&resource);
        }
        return;
    }
    check_enter(&backend, "service", &part_path, &service);
    if (kube_json_is_set(service.object)) {
        check_backend_service(&backend, &service);
    } else {
        say_backend(&backend, "resource or service backend is required");
    }
}

/* --- paths ------------------------------------------------------------------------------------ */

/* Rejects paths that a proxy would normalize. */
static void check_clean_path(const struct check *at, struct kvs_view path)
{
    static const char *const parts[] = {"//", "/./", "/../", "%2f", "%2F"};
    static const char *const ends[] = {"/..", "/."};
    char why[64];

    for (size_t i = 0; path.len > 0 && i < ARRAY_LEN(parts); i++) {
        if (memmem(path.data, path.len, parts[i], strlen(parts[i])) != NULL) {
            (void)snprintf(why, sizeof why, "must not contain '%s'", parts[i]);
            check_say(at, "path", kube_bad_string(path), why);
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(ends); i++) {
        if (view_ends_with(path, ends[i])) {
            (void)snprintf(why, sizeof why, "cannot end with '%s'", ends[i]);
            check_say(at, "path", kube_bad_string(path), why);
        }
    }
}

static void check_http_path(const struct check *at, void *ctx)
{
    static const char *const types[] = {"Exact", "ImplementationSpecific", "Prefix"};
    struct kvs_view path = check_text_of(kube_json_get(at->object, "path"));
    bool specific = kube_json_is(at->object, "pathType", "ImplementationSpecific");
    bool absolute = path.len > 0 && ((const char *)path.data)[0] == '/';

    (void)ctx;
    if (!kube_json_is_set(kube_json_get(at->object, "pathType"))) {
        check_need(at, "pathType", "pathType must be specified");
        return;
    }
    if (!specific && !kube_json_is(at->object, "pathType", "Exact") &&
        !kube_json_is(at->object, "pathType", "Prefix")) {
        check_plain_choice(at, "pathType", types, ARRAY_LEN(types));
    } else if (!absolute && !(specific && path.len == 0)) {
        check_say(at, "path", kube_bad_string(path), "must be an absolute path");
    }
    if (kube_json_is(at->object, "pathType", "Exact") ||
        kube_json_is(at->object, "pathType", "Prefix")) {
        check_clean_path(at, path);
    }
    check_backend(at, "backend");
}

static void check_http(const struct check *rule)
{
    struct kube_path path;
    struct check http;

    check_enter(rule, "http", &path, &http);
    if (kube_json_is_set(http.object)) {
        if (kube_json_is_empty(kube_json_get(http.object, "paths"))) {
            check_need(&http, "paths", "");
        }
        check_each(&http, "paths", check_http_path, NULL);
    }
}

/* --- ingresses -------------------------------------------------------------------------------- */

static bool is_wildcard(struct kvs_view host)
{
    return host.len > 0 && memchr(host.data, '*', host.len) != NULL;
}

static kube_name_fn host_grammar(struct kvs_view host)
{
    return is_wildcard(host) ? kube_name_wildcard_subdomain : kube_name_dns1123_subdomain;
}

/* `any_wildcard`: the stored ingress has rules for wildcards that would be refused today. */
static void check_ingress_rule(const struct check *rule, void *any_wildcard)
{
    struct kvs_view host = kube_json_get_str(rule->object, "host");
    struct kube_name_messages messages;

    if (host.len > 0 && kube_name_ip(host, &messages)) {
        check_say(rule, "host", kube_bad_string(host), "must be a DNS name, not an IP address");
    }
    check_name(rule, "host", host_grammar(host));
    if (!is_wildcard(host) || any_wildcard == NULL) {
        check_http(rule);
    }
}

static void check_tls_host(const struct check *host, void *ctx)
{
    (void)ctx;
    check_item(host, host_grammar(kube_json_str(host->object)));
}

static void check_tls(const struct check *tls, void *any_secret)
{
    check_each(tls, "hosts", check_tls_host, NULL);
    if (any_secret == NULL) {
        check_name(tls, "secretName", kube_name_dns1123_subdomain);
    }
}

static void find_old_wildcard(const struct check *rule, void *ctx)
{
    size_t before = rule->errors->count;
    bool *found = ctx;

    if (is_wildcard(kube_json_get_str(rule->object, "host"))) {
        check_http(rule);
        *found = *found || rule->errors->count > before;
    }
}

static void find_old_secret(const struct check *tls, void *ctx)
{
    struct kvs_view name = kube_json_get_str(tls->object, "secretName");
    struct kube_name_messages messages;
    bool *found = ctx;

    *found = *found || (name.len > 0 && !kube_name_dns1123_subdomain(name, &messages));
}

/* An update may keep what older servers accepted. */
static void look_back(const struct check *spec, bool *ret_wildcard, bool *ret_secret)
{
    struct kube_errors ignored;
    struct check old = {.change = spec->change,
                        .errors = &ignored,
                        .object = kube_json_get(spec->change->old, "spec")};

    *ret_wildcard = false;
    *ret_secret = false;
    kube_errors_init(&ignored);
    check_each(&old, "rules", find_old_wildcard, ret_wildcard);
    check_each(&old, "tls", find_old_secret, ret_secret);
    spec->errors->failed = spec->errors->failed || ignored.failed;
    kube_errors_fini(&ignored);
}

static void check_class_annotation(const struct check *spec, yyjson_mut_val *object)
{
    static const char key[] = "kubernetes.io/ingress.class";
    yyjson_mut_val *annotations = kube_json_get(kube_json_get(object, "metadata"), "annotations");
    yyjson_mut_val *class = kube_json_get(spec->object, "ingressClassName");
    struct kvs_view value = check_text_of(kube_json_get(annotations, key));
    struct kube_path path = kube_path_root("annotations");
    struct check at = {.errors = spec->errors, .path = &path, .object = annotations};

    if (kube_json_get(annotations, key) != NULL && kube_json_is_set(class) &&
        !view_equal(value, kube_json_str(class))) {
        check_say(&at, key, kube_bad_string(value),
                  "must match `ingressClassName` when both are specified");
    }
}

void ingress_validate(const struct kube_change *change,
                      yyjson_mut_val *object,
                      struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("spec");
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};
    bool has_rules = !kube_json_is_empty(kube_json_get(spec.object, "rules"));
    bool has_default = kube_json_is_set(kube_json_get(spec.object, "defaultBackend"));
    bool any_wildcard;
    bool any_secret;

    look_back(&spec, &any_wildcard, &any_secret);
    if (!has_rules && !has_default) {
        kube_errors_invalid(errors, &path, kube_bad_text(view_str("[]networking.IngressRule(nil)")),
                            "either `defaultBackend` or `rules` must be specified");
    }
    if (has_default) {
        check_backend(&spec, "defaultBackend");
    }
    check_each(&spec, "rules", check_ingress_rule, any_wildcard ? &spec : NULL);
    check_each(&spec, "tls", check_tls, any_secret ? &spec : NULL);
    check_if_set(&spec, "ingressClassName", kube_name_dns1123_subdomain);
    if (change->old == NULL) {
        check_class_annotation(&spec, object);
    }
}

/* --- classes ---------------------------------------------------------------------------------- */

static void check_parameters(const struct check *parameters)
{
    static const char *const scopes[] = {"Cluster", "Namespace"};
    yyjson_mut_val *namespace = kube_json_get(parameters->object, "namespace");

    check_typed_reference(parameters);
    if (!kube_json_is_set(kube_json_get(parameters->object, "scope"))) {
        check_need(parameters, "scope", "");
        return;
    }
    check_plain_choice(parameters, "scope", scopes, ARRAY_LEN(scopes));
    if (kube_json_is(parameters->object, "scope", "Namespace")) {
        if (kube_json_is_set(namespace)) {
            check_always(parameters, "namespace", kube_name_dns1123_label);
        } else {
            check_need(parameters, "namespace", "`parameters.scope` is set to 'Namespace'");
        }
    } else if (kube_json_is(parameters->object, "scope", "Cluster") &&
               kube_json_is_set(namespace)) {
        check_forbid(parameters, "namespace", "`parameters.scope` is set to 'Cluster'");
    }
}

void ingress_class_validate(const struct kube_change *change,
                            yyjson_mut_val *object,
                            struct kube_errors *errors)
{
    enum { CONTROLLER_MAX_BYTES = 250 };
    struct kube_path path = kube_path_root("spec");
    struct kube_path controller = kube_path_child(&path, "controller");
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};
    struct kube_path parameters_path;
    struct check parameters;

    if (kube_json_get_str(spec.object, "controller").len > CONTROLLER_MAX_BYTES) {
        kube_errors_too_long(errors, &controller, CONTROLLER_MAX_BYTES);
    }
    check_domain_path(&spec, "controller");
    check_enter(&spec, "parameters", &parameters_path, &parameters);
    if (kube_json_is_set(parameters.object)) {
        check_parameters(&parameters);
    }
}

void ingress_class_validate_update(const struct kube_change *change,
                                   yyjson_mut_val *object,
                                   yyjson_mut_val *old,
                                   struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("spec");
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};

    check_immutable(&spec, kube_json_get(old, "spec"), "controller");
}

/* --- network policies ------------------------------------------------------------------------- */

static void check_end_port(const struct check *port)
{
    yyjson_mut_val *first = kube_json_get(port->object, "port");
    yyjson_mut_val *last = kube_json_get(port->object, "endPort");
    struct kube_bad_value value = kube_bad_int(yyjson_mut_get_sint(last));

    if (!kube_json_is_set(last)) {
        return;
    }
    if (!kube_json_is_set(first)) {
        check_say(port, "endPort", value, "may not be specified when `port` is not specified");
    } else if (yyjson_mut_is_str(first)) {
        check_say(port, "endPort", value, "may not be specified when `port` is non-numeric");
    } else {
        if (yyjson_mut_get_sint(last) < yyjson_mut_get_sint(first)) {
            check_say(port, "endPort", value, "must be greater than or equal to `port`");
        }
        check_range(port, "endPort", 1, UINT16_MAX);
    }
}

static void check_policy_port(const struct check *port, void *ctx)
{
    static const char *const protocols[] = {"TCP", "UDP", "SCTP"};

    (void)ctx;
    check_choice(port, "protocol", protocols, ARRAY_LEN(protocols));
    if (kube_json_is_set(kube_json_get(port->object, "port"))) {
        check_port(port, "port");
    }
    check_end_port(port);
}

static void check_exception(const struct check *item, void *ctx)
{
    const struct kube_ip_range *block = ctx;
    struct kvs_view text = check_text_of(item->object);
    struct kube_ip_range except;

    check_item(item, kube_name_cidr);
    if (kube_ip_range_parse(text, &except) &&
        (!kube_ip_range_has(block, &except.ip) || block->bits >= except.bits)) {
        kube_errors_invalid(item->errors, item->path, kube_bad_string(text),
                            "must be a strict subset of `cidr`");
    }
}

static void check_ip_block(const struct check *block)
{
    struct kube_ip_range range;

    check_filled(block, "cidr", "", kube_name_cidr);
    if (kube_ip_range_parse(kube_json_get_str(block->object, "cidr"), &range)) {
        check_each(block, "except", check_exception, &range);
    }
}

static void check_peer(const struct check *peer, void *any_values)
{
    bool has_pods = kube_json_is_set(kube_json_get(peer->object, "podSelector"));
    bool has_namespaces = kube_json_is_set(kube_json_get(peer->object, "namespaceSelector"));
    struct kube_path path;
    struct check block;

    check_selector(peer, "podSelector", any_values != NULL);
    check_selector(peer, "namespaceSelector", any_values != NULL);
    check_enter(peer, "ipBlock", &path, &block);
    if (kube_json_is_set(block.object)) {
        check_ip_block(&block);
        if (has_pods || has_namespaces) {
            kube_errors_forbidden(peer->errors, peer->path,
                                  "may not specify both ipBlock and another peer");
        }
    } else if (!has_pods && !has_namespaces) {
        kube_errors_required(peer->errors, peer->path, "must specify a peer");
    }
}

static void check_policy_rule(const struct check *rule, void *any_values)
{
    check_each(rule, "ports", check_policy_port, NULL);
    check_each(rule, "from", check_peer, any_values);
    check_each(rule, "to", check_peer, any_values);
}

static const char *const directions[] = {"Ingress", "Egress"};

static void check_direction(const struct check *item, void *ctx)
{
    struct kvs_view text = check_text_of(item->object);

    (void)ctx;
    if (!view_is_among(text, directions, ARRAY_LEN(directions))) {
        kube_errors_not_supported(item->errors, item->path, kube_bad_string(text), directions,
                                  ARRAY_LEN(directions));
    }
}

/* Invalid label values are allowed if the stored policy already selects by such values. */
static bool had_odd_values(const struct check *spec)
{
    struct kube_errors ignored;
    struct check old = {.errors = &ignored, .object = kube_json_get(spec->change->old, "spec")};
    bool found;

    kube_errors_init(&ignored);
    check_selector(&old, "podSelector", false);
    found = ignored.count > 0;
    spec->errors->failed = spec->errors->failed || ignored.failed;
    kube_errors_fini(&ignored);
    return found;
}

void network_policy_validate(const struct kube_change *change,
                             yyjson_mut_val *object,
                             struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("spec");
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};
    bool any_values = had_odd_values(&spec);

    check_selector(&spec, "podSelector", any_values);
    check_each(&spec, "ingress", check_policy_rule, any_values ? &spec : NULL);
    check_each(&spec, "egress", check_policy_rule, any_values ? &spec : NULL);
    if (yyjson_mut_arr_size(kube_json_get(spec.object, "policyTypes")) > ARRAY_LEN(directions)) {
        check_say_list(&spec, "policyTypes", "networking.PolicyType",
                       "may not specify more than two policyTypes");
    } else {
        check_each(&spec, "policyTypes", check_direction, NULL);
    }
}
