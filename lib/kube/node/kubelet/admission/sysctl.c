#include "kube/node/kubelet/admission/sysctl.h"

#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/object/json/fields.h"

static const char safe[] =
    "kernel.shm_rmid_forced,net.ipv4.ip_local_port_range,net.ipv4.ip_local_reserved_ports,"
    "net.ipv4.ip_unprivileged_port_start,net.ipv4.ping_group_range,net.ipv4.tcp_fin_timeout,"
    "net.ipv4.tcp_keepalive_intvl,net.ipv4.tcp_keepalive_probes,net.ipv4.tcp_keepalive_time,"
    "net.ipv4.tcp_rmem,net.ipv4.tcp_syncookies,net.ipv4.tcp_wmem";

/* The namespace of a sysctl or prefix; NULL if it is not namespaced. */
static const char *namespace_of(struct kvs_view name)
{
    static const struct {
        const char *prefix;
        const char *namespace;
    } known[] = {{"kernel.sem", "ipc"},
                 {"kernel.shm", "ipc"},
                 {"kernel.msg", "ipc"},
                 {"fs.mqueue.", "ipc"},
                 {"net.", "net"}};

    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        size_t len = strlen(known[i].prefix);

        if (name.len >= len && memcmp(name.data, known[i].prefix, len) == 0) {
            return known[i].namespace;
        }
    }
    return NULL;
}

/* Removes a trailing asterisk; true if there was one. */
static bool is_pattern(struct kvs_view *text)
{
    bool is = text->len > 0 && ((const char *)text->data)[text->len - 1] == '*';

    text->len -= is;
    return is;
}

static bool is_listed(const char *list, struct kvs_view name)
{
    struct kvs_view item;

    while (view_next_item(&list, &item)) {
        bool pattern = is_pattern(&item);

        if (name.len >= item.len && (pattern || name.len == item.len) &&
            view_equal(view_make(name.data, item.len), item)) {
            return true;
        }
    }
    return false;
}

int kubelet_sysctls_check(const char *unsafe, struct buf *why)
{
    struct kvs_view item;

    while (view_next_item(&unsafe, &item)) {
        struct kvs_view name = item;
        bool pattern = is_pattern(&name);

        if (item.len > 0 && namespace_of(name) == NULL) {
            buf_printf(why, "the sysctl%s \"%.*s\" are not known to be namespaced",
                       pattern ? "s" : "", (int)item.len, (const char *)item.data);
            return KVS_E_INVALID;
        }
    }
    return 0;
}

static bool
is_allowed(const char *unsafe, struct corev1_pod_spec spec, struct kvs_view name, struct buf *why)
{
    const char *namespace = namespace_of(name);

    buf_append_str(why, "forbidden sysctl: ");
    buf_append_json(why, name);
    if (namespace == NULL || (!is_listed(safe, name) && !is_listed(unsafe, name))) {
        buf_append_str(why, " not allowlisted");
        return false;
    }
    if (strcmp(namespace, "net") == 0 ? FIELD_IS_TRUE(spec, hostNetwork)
                                      : FIELD_IS_TRUE(spec, hostIPC)) {
        buf_printf(why, " not allowed with host %s enabled", namespace);
        return false;
    }
    buf_clear(why);
    return true;
}

struct kvs_view kubelet_sysctl_with_dots(struct kvs_view name, char to[256])
{
    const char *from = name.data;
    const char *first = name.len > 0 ? strpbrk(from, "./") : NULL;

    if (first == NULL || *first == '.' || name.len >= 256) {
        return name;
    }
    for (size_t i = 0; i < name.len; i++) {
        to[i] = from[i] == '/' ? '.' : from[i] == '.' ? '/' : from[i];
    }
    return view_make(to, name.len);
}

bool kubelet_sysctls_allow(const char *unsafe, yyjson_mut_val *pod, struct buf *why)
{
    struct corev1_pod_spec spec = FIELD(JSON_AS(corev1_pod, pod), spec);

    FIELD_EACH(item, spec, securityContext, sysctls) {
        char name[256];

        if (!is_allowed(unsafe, spec, kubelet_sysctl_with_dots(FIELD_TEXT(item, name), name),
                        why)) {
            return false;
        }
    }
    return true;
}
