/* Warnings about containers: variables and ports that hide each other, fractional bytes, profiles
 * in annotations. */
#include <string.h>

#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/pods/pod_warn.h"
#include "kube/object/kinds/versions.h"

/* --- environment ------------------------------------------------------------------------------ */

/* A second definition is intended if it refers to the first: X="$(X):more". */
static bool builds_on_itself(yyjson_mut_val *variable, struct kvs_view name, struct buf *reference)
{
    struct kvs_view value = pod_text(variable, "value");

    buf_clear(reference);
    buf_append_str(reference, "$(");
    buf_append_view(reference, name);
    buf_append_str(reference, ")");
    return !reference->failed && !yyjson_mut_is_obj(kube_json_get(variable, "valueFrom")) &&
           value.len > reference->len &&
           memmem(value.data, value.len, reference->data, reference->len) != NULL;
}

static void warn_variable(const struct check *variable, void *ctx)
{
    struct pod_warnings *w = ctx;
    struct kvs_view name = pod_text(variable->object, "name");
    BUF(reference);

    if (!check_seen(variable, "name")) {
        return;
    }
    if (!builds_on_itself(variable->object, name, &reference)) {
        warn_quoting(w->out, variable->path, "hides previous definition of", name,
                     ", which may be dropped when using apply");
    }
}

/* --- one container ---------------------------------------------------------------------------- */

static void warn_amounts(const struct check *container, struct buf *out)
{
    static const char *const resources[] = {"memory", "ephemeral-storage"};
    static const char *const maps[] = {"limits", "requests"};
    struct kube_path path = kube_path_child(container->path, "resources");
    yyjson_mut_val *amounts = kube_json_get(container->object, "resources");

    for (size_t r = 0; r < ARRAY_LEN(resources); r++) {
        for (size_t m = 0; m < ARRAY_LEN(maps); m++) {
            struct kube_path map = kube_path_child(&path, maps[m]);

            warn_of_fraction(out, &map, kube_json_get(amounts, maps[m]), resources[r]);
        }
    }
}

/* The annotation `prefix`CONTAINER, if there is one. */
static void warn_annotation(struct pod_warnings *w,
                            const struct check *container,
                            const char *prefix,
                            const char *text)
{
    BUF(key);
    struct kube_path path;

    buf_append_str(&key, prefix);
    buf_append_view(&key, pod_text(container->object, "name"));
    buf_append_u8(&key, 0);
    if (key.failed) {
        w->out->failed = true;
    } else if (check_lookup(&w->index, view_str((const char *)key.data)) != NULL) {
        path = kube_path_key(w->annotated, view_str((const char *)key.data));
        warn_at(w->out, &path, NULL, text);
    }
}

static void warn_profiles(struct pod_warnings *w, const struct check *container)
{
    yyjson_mut_val *context = kube_json_get(container->object, "securityContext");
    yyjson_mut_val *of_pod = kube_json_get(w->spec->object, "securityContext");

    if (!yyjson_mut_is_obj(kube_json_get(context, "seccompProfile"))) {
        warn_annotation(w, container, "container.seccomp.security.alpha.kubernetes.io/",
                        "non-functional in v1.27+; use the \"seccompProfile\" field instead");
    }
    if (!yyjson_mut_is_obj(kube_json_get(context, "appArmorProfile")) &&
        !yyjson_mut_is_obj(kube_json_get(of_pod, "appArmorProfile")) &&
        !w->is_pod) { /* for pods, pod_prepare.c warns */
        warn_annotation(w, container, "container.apparmor.security.beta.kubernetes.io/",
                        "deprecated since v1.30; use the \"appArmorProfile\" field instead");
    }
}

static void warn_container(const struct check *container, void *ctx)
{
    struct pod_warnings *w = ctx;

    if (w->annotations != NULL) {
        warn_profiles(w, container);
    }
    warn_amounts(container, w->out);
    check_each(container, "env", warn_variable, w);
}

/* --- ports ------------------------------------------------------------------------------------ */

/* Each port is compared with those before it, in all containers. For pods with hundreds of ports
 * the comparison stops early: the number of warnings sent is limited anyway. */
enum { COMPARISONS_MAX = 200000, COMPARISONS_OF_A_WARNING = 1000 };

struct port_search {
    struct pod_warnings *w;
    const struct check *port; /* compared with the earlier ones */
    size_t left;              /* comparisons */
    bool found_itself;
};

static int64_t number(yyjson_mut_val *port, const char *name)
{
    return kube_json_get_int(port, name, 0);
}

/* NULL: no conflict. */
static const char *port_conflict(yyjson_mut_val *port, yyjson_mut_val *other)
{
    struct kvs_view address = pod_text(port, "hostIP");
    struct kvs_view other_address = pod_text(other, "hostIP");
    int64_t host_port = number(port, "hostPort");
    int64_t other_port = number(other, "hostPort");

    if (number(port, "containerPort") != number(other, "containerPort") ||
        !view_equal(pod_text(port, "protocol"), pod_text(other, "protocol"))) {
        return NULL;
    }
    if (host_port == other_port && view_equal(address, other_address)) {
        return "duplicate port definition with ";
    }
    if (host_port == 0 || other_port == 0) {
        return "overlapping port definition with ";
    }
    return host_port == other_port && (address.len == 0) != (other_address.len == 0)
               ? "dangerously ambiguous port definition with "
               : NULL;
}

static void search_spend(struct port_search *search, size_t comparisons)
{
    search->left -= comparisons < search->left ? comparisons : search->left;
}

static void compare_port(const struct check *other, void *ctx)
{
    struct port_search *search = ctx;
    struct buf *out = search->w->out;
    const char *conflict;

    search_spend(search, 1);
    search->found_itself = search->found_itself || other->object == search->port->object;
    if (search->found_itself || search->left == 0) {
        return;
    }
    conflict = port_conflict(search->port->object, other->object);
    if (conflict != NULL) {
        kube_path_print(search->port->path, out);
        buf_append_str(out, ": ");
        buf_append_str(out, conflict);
        kube_path_print(other->path, out);
        buf_append_u8(out, 0);
        search_spend(search, COMPARISONS_OF_A_WARNING);
    }
}

static void compare_ports(const struct check *container, void *ctx)
{
    struct port_search *search = ctx;

    search_spend(search, 1);
    if (!search->found_itself && search->left > 0) {
        check_each(container, "ports", compare_port, search);
    }
}

static void warn_port(const struct check *port, void *ctx)
{
    struct port_search *search = ctx;
    struct buf *out = search->w->out;
    struct kvs_view name = pod_text(port->object, "name");
    struct kvs_view protocol = pod_text(port->object, "protocol");
    struct kvs_view address = pod_text(port->object, "hostIP");

    if (address.len > 0 && number(port->object, "hostPort") == 0) {
        kube_path_print(port->path, out);
        buf_printf(out,
                   ": hostIP set without hostPort: {Name:%.*s HostPort:0 ContainerPort:%lld "
                   "Protocol:%.*s HostIP:%.*s}",
                   (int)name.len, (const char *)name.data,
                   (long long)number(port->object, "containerPort"), (int)protocol.len,
                   (const char *)protocol.data, (int)address.len, (const char *)address.data);
        buf_append_u8(out, 0);
    }
    if (search->left > 0) {
        search->port = port;
        search->found_itself = false;
        pod_each_container(search->w->spec, compare_ports, search);
    }
}

static void warn_ports(const struct check *container, void *ctx)
{
    check_each(container, "ports", warn_port, ctx);
}

struct port_names {
    struct buf *out;
    struct kube_keymap first; /* by name: the path of its first use */
};

static void warn_port_name(const struct check *port, void *ctx)
{
    struct port_names *names = ctx;
    struct kvs_view name = pod_text(port->object, "name");
    char *first = kube_keymap_get(&names->first, name);
    void *before = NULL;
    BUF(text);

    if (name.len == 0) {
        return;
    }
    if (first != NULL) {
        kube_path_print(port->path, names->out);
        buf_printf(names->out,
                   ": duplicate port name \"%.*s\" with %s, services and probes that select ports "
                   "by name will use ",
                   (int)name.len, (const char *)name.data, first);
        warn_say(names->out, first);
    } else {
        kube_path_print(port->path, &text);
        first = text.failed
                    ? NULL
                    : arena_strndup(&port->errors->arena, (const char *)text.data, text.len);
        if (first == NULL || kube_keymap_put(&names->first, name, first, &before) != 0) {
            port->errors->failed = true;
        }
    }
}

static void warn_port_names(const struct check *container, void *names)
{
    check_each(container, "ports", warn_port_name, names);
}

void pod_warn_containers(struct pod_warnings *w)
{
    struct port_search search = {.w = w, .left = COMPARISONS_MAX};

    pod_each_container(w->spec, warn_container, w);
    pod_each_container(w->spec, warn_ports, &search);
    if (check_since(w->spec, 33)) {
        struct port_names names = {.out = w->out};

        kube_keymap_init(&names.first);
        pod_each_container(w->spec, warn_port_names, &names);
        kube_keymap_fini(&names.first);
    }
}
