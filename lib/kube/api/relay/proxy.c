#include "kube/api/relay/proxy.h"

#include <netdb.h>
#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/api/relay/params.h"
#include "kube/object/json/fields.h"
#include "kube/object/json/lists.h"
#include "kube/object/text/ip.h"
#include "kube/object/text/quote.h"
#include "kube/object/text/url.h"

/* --- names ------------------------------------------------------------------------------------ */

bool relay_name_parse(struct kvs_view text, struct relay_name *ret_name)
{
    struct kvs_view parts[3] = {{"", 0}, {"", 0}, {"", 0}};
    const char *at = text.data;
    size_t from = 0;
    size_t n = 0;

    for (size_t i = 0; i <= text.len; i++) {
        if (i == text.len || at[i] == ':') {
            if (n == ARRAY_LEN(parts)) {
                return false;
            }
            parts[n++] = view_make(at + from, i - from);
            from = i + 1;
        }
    }
    if (n == 3 && parts[0].len > 0 && !view_equal_str(parts[0], "http") &&
        !view_equal_str(parts[0], "https")) {
        return false;
    }
    *ret_name = (struct relay_name){.name = parts[n == 3],
                                    .port = parts[n == 3 ? 2 : 1],
                                    .tls = n == 3 && view_equal_str(parts[0], "https")};
    return ret_name->name.len > 0;
}

/* --- addresses -------------------------------------------------------------------------------- */

int relay_check_host(struct kvs_view host, struct kube_status *status)
{
    struct kube_ip ip;

    if (!kube_ip_parse(host, &ip)) {
        kube_status_bad_request(status, "no valid address");
        return KVS_E_INVALID;
    }
    if (!net_ip_is_global(ip.bytes, true)) {
        kube_status_bad_request(status, "address not allowed");
        return KVS_E_INVALID;
    }
    return 0;
}

int relay_check_resolved(const char *host, struct kube_status *status)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found;
    char text[NI_MAXHOST];
    int err = getaddrinfo(host, NULL, &hints, &found);

    if (err != 0) {
        kube_status_bad_request(status, "lookup %s: %s", host, gai_strerror(err));
        return KVS_E_INVALID;
    }
    for (const struct addrinfo *at = found; err == 0 && at != NULL; at = at->ai_next) {
        if (getnameinfo(at->ai_addr, at->ai_addrlen, text, sizeof text, NULL, 0, NI_NUMERICHOST) !=
            0) {
            text[0] = '\0';
        }
        err = relay_check_host(view_str(text), status);
    }
    freeaddrinfo(found);
    return err;
}

static bool target_set(struct net_addr *target, struct kvs_view host, int64_t port, bool tls)
{
    if (host.len >= sizeof target->host || port <= 0 || port > UINT16_MAX) {
        return false;
    }
    *target = (struct net_addr){.port = (uint16_t)port, .tls = tls};
    memcpy(target->host, host.data, host.len);
    return true;
}

static int target_refuse_port(const struct relay_name *name, struct kube_status *status)
{
    kube_status_bad_request(status, "invalid port \"%.*s\"", (int)name->port.len,
                            (const char *)name->port.data);
    return KVS_E_INVALID;
}

int relay_node_target(const struct net_addr *kubelet,
                      const struct relay_name *name,
                      struct net_addr *ret_target,
                      struct kube_status *status)
{
    int64_t port;

    if (!relay_params_number(name->port, &port) ||
        !target_set(ret_target, view_str(kubelet->host), port, name->tls)) {
        return target_refuse_port(name, status);
    }
    return 0;
}

/* --- pods ------------------------------------------------------------------------------------- */

bool relay_pod_has_ip(yyjson_mut_val *pod, struct kvs_view ip)
{
    yyjson_mut_val *status = kube_json_get(pod, "status");

    JSON_EACH(entry, kube_json_get(status, "podIPs")) {
        if (view_equal(kube_json_get_str(entry, "ip"), ip)) {
            return true;
        }
    }
    return ip.len > 0 && view_equal(kube_json_get_str(status, "podIP"), ip);
}

static int64_t pod_first_port(yyjson_mut_val *pod)
{
    JSON_EACH(container, kube_json_get(kube_json_get(pod, "spec"), "containers")) {
        yyjson_mut_val *ports = kube_json_get(container, "ports");

        if (yyjson_mut_arr_size(ports) > 0) {
            return kube_json_get_int(yyjson_mut_arr_get_first(ports), "containerPort", 0);
        }
    }
    return 0;
}

int relay_pod_target(yyjson_mut_val *pod,
                     const struct relay_name *name,
                     struct net_addr *ret_target,
                     struct kube_status *status)
{
    struct kvs_view ip = kube_json_get_str(kube_json_get(pod, "status"), "podIP");
    int64_t port = 0;
    int err = relay_check_host(ip, status);

    if (err != 0) {
        return err;
    }
    if (name->port.len == 0) {
        port = pod_first_port(pod);
        port = port != 0 ? port : name->tls ? 443 : 80;
    }
    if ((name->port.len > 0 && !relay_params_number(name->port, &port)) ||
        !target_set(ret_target, ip, port, name->tls)) {
        return target_refuse_port(name, status);
    }
    return 0;
}

/* --- services --------------------------------------------------------------------------------- */

static int service_refuse(struct kube_status *status, const char *what, struct kvs_view name)
{
    BUF(text);

    buf_append_str(&text, what);
    kube_quote(&text, name);
    kube_status_unavailable(status, buf_view(&text));
    return KVS_E_INVALID;
}

int relay_service_port(yyjson_mut_val *service,
                       const struct relay_name *name,
                       struct kvs_view *ret_port,
                       struct kube_status *status)
{
    int64_t number;
    BUF(text);

    *ret_port = name->port;
    if (!relay_params_number(name->port, &number)) {
        return 0;
    }
    JSON_EACH(port, kube_json_get(kube_json_get(service, "spec"), "ports")) {
        if (kube_json_get_int(port, "port", 0) == number) {
            *ret_port = kube_json_get_str(port, "name");
            return 0;
        }
    }
    buf_printf(&text, "no service port %.*s found for service ", (int)name->port.len,
               (const char *)name->port.data);
    buf_append_u8(&text, 0);
    (void)service_refuse(status, text.failed ? "" : (const char *)text.data, name->name);
    return KVS_E_INVALID;
}

/* The port's number in a subset or a slice; 0: it has none of that name. */
static int64_t subset_port(yyjson_mut_val *subset, struct kvs_view name)
{
    yyjson_mut_val *port = kube_json_list_find(kube_json_get(subset, "ports"), "name", name);

    return kube_json_get_int(port, "port", 0);
}

int relay_service_target(yyjson_mut_val *endpoints,
                         const struct relay_name *name,
                         struct kvs_view port,
                         uint64_t chance,
                         relay_is_pods_fn is_pods,
                         void *ctx,
                         struct net_addr *ret_target,
                         struct kube_status *status)
{
    yyjson_mut_val *subsets = kube_json_get(endpoints, "subsets");
    size_t n_subsets = yyjson_mut_arr_size(subsets);

    for (size_t i = 0; i < n_subsets; i++) {
        yyjson_mut_val *subset = yyjson_mut_arr_get(subsets, (chance + i) % n_subsets);
        yyjson_mut_val *addresses = kube_json_get(subset, "addresses");
        size_t n = yyjson_mut_arr_size(addresses);
        int64_t number = subset_port(subset, port);

        for (size_t j = 0; number != 0 && j < n; j++) {
            yyjson_mut_val *address = yyjson_mut_arr_get(addresses, (chance + j) % n);
            struct kvs_view ip = kube_json_get_str(address, "ip");

            if (is_pods(ctx, kube_json_get_str(kube_json_get(address, "targetRef"), "name"), ip) &&
                target_set(ret_target, ip, number, name->tls)) {
                return relay_check_host(ip, status);
            }
        }
    }
    return relay_no_endpoints(name, status);
}

bool relay_slice_target(yyjson_mut_val *object,
                        const struct relay_name *name,
                        struct kvs_view port,
                        uint64_t chance,
                        relay_is_pods_fn is_pods,
                        void *ctx,
                        struct net_addr *ret_target)
{
    struct discoveryv1_endpoint_slice slice = {.json = object};
    yyjson_mut_val *endpoints = FIELD(slice, endpoints).json;
    size_t n = yyjson_mut_arr_size(endpoints);
    int64_t number = subset_port(object, port);

    for (size_t i = 0; number != 0 && i < n; i++) {
        struct discoveryv1_endpoint e = {.json = yyjson_mut_arr_get(endpoints, (chance + i) % n)};
        struct kvs_view ip = kube_json_str(yyjson_mut_arr_get_first(FIELD(e, addresses).json));

        if (!FIELD_IS_FALSE(e, conditions, ready) &&
            (is_pods == NULL || (view_equal(FIELD_TEXT(e, targetRef, namespace),
                                            FIELD_TEXT(slice, metadata, namespace)) &&
                                 is_pods(ctx, FIELD_TEXT(e, targetRef, name), ip))) &&
            target_set(ret_target, ip, number, name->tls)) {
            return true;
        }
    }
    return false;
}

int relay_no_endpoints(const struct relay_name *name, struct kube_status *status)
{
    return service_refuse(status, "no endpoints available for service ", name->name);
}

/* --- paths ------------------------------------------------------------------------------------ */

bool relay_path_split(struct kvs_view path,
                      bool namespaced,
                      struct kvs_view *ret_prefix,
                      struct kvs_view *ret_rest)
{
    static const char proxy[] = "/proxy";
    const size_t before = namespaced ? 6 : 4; /* segments: api v1 namespaces NS pods NAME */
    const char *at = path.data;
    size_t len = sizeof proxy - 1;
    size_t n = 0;
    size_t i = 0;

    for (; i < path.len; i++) {
        if (at[i] == '/' && n++ == before) {
            break;
        }
    }
    if (path.len - i < len || memcmp(at + i, proxy, len) != 0 ||
        (path.len - i > len && at[i + len] != '/')) {
        return false;
    }
    *ret_prefix = view_make(at, i + len);
    *ret_rest = view_make(at + i + len, path.len - i - len);
    return true;
}

void relay_locate(struct buf *to,
                  const char *location,
                  struct kvs_view host,
                  struct kvs_view asked,
                  struct kvs_view prefix)
{
    struct kvs_view text = view_str(location);
    struct kube_url url;
    struct buf why;
    bool is_url;

    buf_init(&why);
    is_url = kube_url_parse(text, &url, &why);
    buf_fini(&why);
    if (!is_url ||
        (url.host.len > 0 && !view_equal(url.host, host) && !view_equal(url.host, asked)) ||
        url.path.len == 0 || *(const char *)url.path.data != '/') {
        buf_append_view(to, text);
        return;
    }
    if (url.host.len > 0 && view_equal(url.host, asked)) {
        buf_printf(to, "%.*s://%.*s", (int)url.scheme.len, (const char *)url.scheme.data,
                   (int)url.host.len, (const char *)url.host.data);
    }
    if (url.path.len < prefix.len || memcmp(url.path.data, prefix.data, prefix.len) != 0) {
        buf_append_view(to, prefix);
    }
    buf_append_view(
        to, view_make(url.path.data, text.len - (size_t)((const char *)url.path.data - location)));
}
