/* Validation of Endpoints and EndpointSlices. */
#include <string.h>

#include "kube/object/kinds/network/address.h"
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/kinds/versions.h"
#include "kube/object/meta/meta_validate.h"
#include "kube/object/text/ip.h"

static const char *const protocols[] = {"SCTP", "TCP", "UDP"};

/* --- endpoints -------------------------------------------------------------------------------- */

static void check_address(const struct check *address, void *ctx)
{
    struct kube_path path;
    struct check ip;

    (void)ctx;
    check_always(address, "ip", kube_name_ip);
    check_name(address, "hostname", kube_name_dns1123_label);
    check_if_set(address, "nodeName", kube_name_dns1123_subdomain);
    check_enter(address, "ip", &path, &ip);
    check_ordinary_ip(&ip, check_text_of(ip.object));
}

static void check_port_of_subset(const struct check *port, void *list)
{
    if (yyjson_mut_arr_size(list) > 1) {
        (void)check_required(port, "name");
    }
    check_name(port, "name", kube_name_dns1123_label);
    if (yyjson_mut_is_int(kube_json_get(port->object, "port"))) {
        check_range(port, "port", 1, UINT16_MAX);
    } else {
        check_port(port, "port");
    }
    check_required_one_of(port, "protocol", protocols, ARRAY_LEN(protocols));
    check_if_set(port, "appProtocol", kube_name_qualified);
}

static void check_subset(const struct check *subset, void *ctx)
{
    if (kube_json_is_empty(kube_json_get(subset->object, "addresses")) &&
        kube_json_is_empty(kube_json_get(subset->object, "notReadyAddresses"))) {
        kube_errors_required(subset->errors, subset->path,
                             "must specify `addresses` or `notReadyAddresses`");
    }
    check_each(subset, "addresses", check_address, ctx);
    check_each(subset, "notReadyAddresses", check_address, ctx);
    check_each(subset, "ports", check_port_of_subset, kube_json_get(subset->object, "ports"));
}

void endpoints_validate(const struct kube_change *change,
                        yyjson_mut_val *object,
                        struct kube_errors *errors)
{
    struct check root = {.change = change, .errors = errors, .object = object};

    check_each(&root, "subsets", check_subset, NULL);
}

/* --- slices ----------------------------------------------------------------------------------- */

enum { SLICE_ADDRESSES_MAX = 100, SLICE_PORTS_MAX = 20000, SLICE_ENDPOINTS_MAX = 1000 };

/* A fully qualified domain name: at least two labels; a final dot is ignored. */
static void check_full_name(const struct check *item)
{
    struct kvs_view text = check_text_of(item->object);
    struct kube_name_messages messages;
    const char *p = text.data;

    if (text.len == 0) {
        kube_errors_required(item->errors, item->path, "");
        return;
    }
    text.len -= p[text.len - 1] == '.' ? 1 : 0;
    if (!kube_name_dns1123_subdomain(text, &messages)) {
        check_say_joined(item, text, &messages, ",");
        return;
    }
    if (memchr(p, '.', text.len) == NULL) {
        kube_errors_invalid(item->errors, item->path, kube_bad_string(text),
                            "should be a domain with at least two segments separated by dots");
        return;
    }
    for (size_t start = 0, i = 0; i <= text.len; i++) {
        if (i == text.len || p[i] == '.') {
            struct kvs_view label = view_make(p + start, i - start);

            if (!kube_name_dns1123_label(label, &messages)) {
                check_say_joined(item, label, &messages, ",");
                return;
            }
            start = i + 1;
        }
    }
}

static void check_slice_ip(const struct check *item, bool is_four)
{
    struct kvs_view text = check_text_of(item->object);
    char canonical[KUBE_IP_TEXT_MAX];
    char why[KUBE_IP_TEXT_MAX + 32];
    struct kube_ip ip;

    if (!check_since(item, 33)) {
        check_item(item, is_four ? kube_name_ipv4 : kube_name_ipv6);
        check_ordinary_ip(item, text);
    } else if (!kube_ip_parse(text, &ip)) {
        check_item(item, kube_name_ip);
    } else if (!is_four && !view_equal(text, view_make(canonical, kube_ip_print(&ip, canonical)))) {
        (void)snprintf(why, sizeof why, "must be in canonical form (\"%s\")", canonical);
        pod_say_here(item, kube_bad_string(text), why);
    } else {
        if (ip.is_four != is_four) {
            kube_errors_invalid(item->errors, item->path->parent, kube_bad_string(text),
                                is_four ? "must be an IPv4 address" : "must be an IPv6 address");
        }
        check_ordinary_ip(item, text);
    }
}

/* `ctx`: the slice, which gives the address type. */
static void check_slice_address(const struct check *item, void *ctx)
{
    yyjson_mut_val *slice = ctx;

    if (kube_json_is(slice, "addressType", "FQDN")) {
        check_full_name(item);
    } else if (kube_json_is(slice, "addressType", "IPv4")) {
        check_slice_ip(item, true);
    } else if (kube_json_is(slice, "addressType", "IPv6")) {
        check_slice_ip(item, false);
    }
}

static void check_hint(const struct check *hint, void *grammar)
{
    struct kube_path path = kube_path_child(hint->path, "name");

    if (check_seen(hint, "name")) {
        kube_errors_duplicate(hint->errors, &path,
                              kube_bad_string(check_text_of(kube_json_get(hint->object, "name"))));
    }
    check_always(hint, "name", *(kube_name_fn *)grammar);
}

/* False if the list is too long. */
static bool check_hint_list(const struct check *hints, const char *name, kube_name_fn grammar)
{
    enum { HINTS_MAX = 8 };
    struct kube_path path = kube_path_child(hints->path, name);
    size_t n = yyjson_mut_arr_size(kube_json_get(hints->object, name));

    if (n > HINTS_MAX) {
        kube_errors_too_many(hints->errors, &path, (int)n, HINTS_MAX);
        return false;
    }
    check_each(hints, name, check_hint, &grammar);
    return true;
}

static void check_hints(const struct check *endpoint)
{
    struct kube_path path;
    struct check hints;

    check_enter(endpoint, "hints", &path, &hints);
    if (check_hint_list(&hints, "forZones", kube_name_label_value)) {
        (void)check_hint_list(&hints, "forNodes", kube_name_dns1123_subdomain);
    }
}

/* What older versions called topology. */
static void check_topology(const struct check *endpoint)
{
    enum { LABELS_MAX = 16 };
    struct kube_path path = kube_path_child(endpoint->path, "deprecatedTopology");
    yyjson_mut_val *labels = kube_json_get(endpoint->object, "deprecatedTopology");
    size_t n = yyjson_mut_obj_size(labels);

    if (n > LABELS_MAX) {
        kube_errors_too_many(endpoint->errors, &path, (int)n, LABELS_MAX);
    }
    kube_meta_validate_labels(labels, &path, endpoint->errors);
}

static void check_slice_endpoint(const struct check *endpoint, void *slice)
{
    size_t n = yyjson_mut_arr_size(kube_json_get(endpoint->object, "addresses"));
    struct kube_path path = kube_path_child(endpoint->path, "addresses");

    if (n == 0) {
        kube_errors_required(endpoint->errors, &path, "must contain at least 1 address");
    } else if (n > SLICE_ADDRESSES_MAX) {
        kube_errors_too_many(endpoint->errors, &path, (int)n, SLICE_ADDRESSES_MAX);
    }
    check_each(endpoint, "addresses", check_slice_address, slice);
    check_if_set(endpoint, "nodeName", kube_name_dns1123_subdomain);
    check_topology(endpoint);
    check_if_set(endpoint, "hostname", kube_name_dns1123_label);
    check_hints(endpoint);
}

static void check_slice_port(const struct check *port, void *ctx)
{
    struct kube_path path = kube_path_child(port->path, "name");

    (void)ctx;
    check_name(port, "name", kube_name_dns1123_label);
    if (check_seen(port, "name")) {
        kube_errors_duplicate(port->errors, &path,
                              kube_bad_string(check_text_of(kube_json_get(port->object, "name"))));
    }
    if (kube_json_is_set(kube_json_get(port->object, "protocol"))) {
        check_plain_choice(port, "protocol", protocols, ARRAY_LEN(protocols));
    } else {
        check_need(port, "protocol", "");
    }
    check_if_set(port, "appProtocol", kube_name_qualified);
}

static bool check_count(const struct check *root, const char *name, int max)
{
    struct kube_path path = kube_path_root(name);
    size_t n = yyjson_mut_arr_size(kube_json_get(root->object, name));

    if (n > (size_t)max) {
        kube_errors_too_many(root->errors, &path, (int)n, max);
    }
    return n <= (size_t)max;
}

void endpointslice_validate(const struct kube_change *change,
                            yyjson_mut_val *object,
                            struct kube_errors *errors)
{
    static const char *const types[] = {"FQDN", "IPv4", "IPv6"};
    struct check root = {.change = change, .errors = errors, .object = object};
    bool is_unchanged = change->old != NULL && check_since(&root, 33) &&
                        check_equal(&root, kube_json_get(object, "endpoints"),
                                    kube_json_get(change->old, "endpoints"));

    check_required_one_of(&root, "addressType", types, ARRAY_LEN(types));
    if (!is_unchanged && check_count(&root, "endpoints", SLICE_ENDPOINTS_MAX)) {
        check_each(&root, "endpoints", check_slice_endpoint, object);
    }
    if (check_count(&root, "ports", SLICE_PORTS_MAX)) {
        check_each(&root, "ports", check_slice_port, NULL);
    }
}

void endpointslice_validate_update(const struct kube_change *change,
                                   yyjson_mut_val *object,
                                   yyjson_mut_val *old,
                                   struct kube_errors *errors)
{
    struct check root = {.change = change, .errors = errors, .object = object};

    check_immutable(&root, old, "addressType");
}
