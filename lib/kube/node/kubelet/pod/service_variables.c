/* Services as variables: X_SERVICE_HOST, X_PORT_80_TCP_ADDR and the like. */
#include "kube/node/kubelet/pod/service_variables.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>

#include "base/arena.h"
#include "base/view.h"

struct service {
    struct kubelet_variables *v;
    struct kvs_view prefix; /* WEB_APP of web-app */
    struct kvs_view address;
};

static struct kvs_view
change_case(struct kubelet_variables *v, struct kvs_view text, int (*letter)(int), char dash)
{
    char *copy = arena_strndup(v->arena, text.len > 0 ? text.data : "", text.len);

    for (size_t i = 0; i < text.len; i++) {
        copy[i] = (char)(copy[i] == '-' ? dash : letter((unsigned char)copy[i]));
    }
    return view_make(copy, text.len);
}

static void add(const struct service *s, struct kvs_view name, struct kvs_view value)
{
    struct kvs_view whole =
        arena_printf(s->v->arena, "%.*s_%.*s", PRINT_VIEW(s->prefix), PRINT_VIEW(name));

    kubelet_variables_set(s->v, whole, value);
}

/* PORT_80_TCP and its parts; PORT for the first one. */
static void add_link(const struct service *s, yyjson_mut_val *port, bool is_first)
{
    struct arena *arena = s->v->arena;
    struct kvs_view protocol = kube_json_get_str(port, "protocol");
    struct kvs_view lower;
    struct kvs_view number = arena_printf(arena, "%" PRId64, kube_json_get_int(port, "port", 0));
    bool is_six = s->address.len > 0 && memchr(s->address.data, ':', s->address.len) != NULL;
    struct kvs_view url;
    struct kvs_view name;

    protocol = protocol.len > 0 ? protocol : VIEW_LITERAL("TCP");
    lower = change_case(s->v, protocol, tolower, '-');
    protocol = change_case(s->v, protocol, toupper, '-');
    url = arena_printf(arena, is_six ? "%.*s://[%.*s]:%.*s" : "%.*s://%.*s:%.*s", PRINT_VIEW(lower),
                       PRINT_VIEW(s->address), PRINT_VIEW(number));
    if (is_first) {
        add(s, VIEW_LITERAL("PORT"), url);
    }
    name = arena_printf(arena, "PORT_%.*s_%.*s", PRINT_VIEW(number), PRINT_VIEW(protocol));
    add(s, name, url);
    add(s, arena_printf(arena, "%.*s_PROTO", PRINT_VIEW(name)), lower);
    add(s, arena_printf(arena, "%.*s_PORT", PRINT_VIEW(name)), number);
    add(s, arena_printf(arena, "%.*s_ADDR", PRINT_VIEW(name)), s->address);
}

/* SERVICE_PORT_HTTP of a port named http; SERVICE_PORT of the first one, whatever its name. */
static void add_port(const struct service *s, yyjson_mut_val *port, bool is_first)
{
    struct arena *arena = s->v->arena;
    struct kvs_view name = kube_json_get_str(port, "name");
    struct kvs_view number = arena_printf(arena, "%" PRId64, kube_json_get_int(port, "port", 0));

    if (is_first) {
        add(s, VIEW_LITERAL("SERVICE_PORT"), number);
    }
    if (name.len > 0) {
        name = change_case(s->v, name, toupper, '_');
        add(s, arena_printf(arena, "SERVICE_PORT_%.*s", PRINT_VIEW(name)), number);
    }
}

static void each_port(const struct service *s,
                      yyjson_mut_val *ports,
                      void (*fn)(const struct service *, yyjson_mut_val *, bool))
{
    bool is_first = true;

    JSON_EACH(port, ports) {
        fn(s, port, is_first);
        is_first = false;
    }
}

static void add_service(struct kubelet_variables *v, yyjson_mut_val *service)
{
    yyjson_mut_val *spec = kube_json_get(service, "spec");
    struct kvs_view name = kube_json_get_str(kube_json_get(service, "metadata"), "name");
    struct service s = {
        .v = v,
        .prefix = change_case(v, name, toupper, '_'),
        .address = kube_json_get_str(spec, "clusterIP"),
    };

    add(&s, VIEW_LITERAL("SERVICE_HOST"), s.address);
    each_port(&s, kube_json_get(spec, "ports"), add_port);
    each_port(&s, kube_json_get(spec, "ports"), add_link);
}

static bool has_address(yyjson_mut_val *service)
{
    struct kvs_view ip = kube_json_get_str(kube_json_get(service, "spec"), "clusterIP");

    return ip.len > 0 && !view_equal_str(ip, "None");
}

void kubelet_service_variables(struct kubelet_variables *v,
                               yyjson_mut_val *const *services,
                               size_t n,
                               struct kvs_view space,
                               bool links)
{
    yyjson_mut_val *server = NULL;
    bool has_own = false; /* the pod's namespace has a service named kubernetes */

    for (size_t i = 0; i < n; i++) {
        yyjson_mut_val *metadata = kube_json_get(services[i], "metadata");
        bool is_named = kube_json_is(metadata, "name", "kubernetes");

        if (!has_address(services[i])) {
            continue;
        }
        if (is_named && kube_json_is(metadata, "namespace", "default")) {
            server = services[i];
        } else if (links && view_equal(kube_json_get_str(metadata, "namespace"), space)) {
            has_own = has_own || is_named;
            add_service(v, services[i]);
        }
    }
    if (server != NULL && !has_own) {
        add_service(v, server);
    }
}
