/* Host names and /etc/hosts. */
#include "kube/node/kubelet/pod/host_files.h"

#include "base/arena.h"
#include "base/view.h"
#include "kube/object/text/names.h"
#include "kube/object/text/quote.h"

enum {
    NAME_MAX_BYTES = 63,   /* Linux's limit, less one for a terminating NUL */
    KERNEL_MAX_BYTES = 64, /* Linux's limit */
};

/* --- names ------------------------------------------------------------------------------------ */

static int check_label(struct kvs_view name, const char *what, struct buf *why)
{
    struct kube_name_messages messages;

    if (name.len == 0 || kube_name_dns1123_label(name, &messages)) {
        return 0;
    }
    buf_printf(why, "pod %s ", what);
    kube_quote(why, name);
    buf_append_str(why, " is not a valid DNS label: ");
    for (size_t i = 0; i < messages.count; i++) {
        buf_printf(why, "%s%s", i == 0 ? "" : ";", messages.text[i]);
    }
    return KVS_E_INVALID;
}

/* Pod names may be longer than host names. */
static struct kvs_view shorten(struct kvs_view name)
{
    const char *text = name.data;
    size_t len = name.len;

    if (len > NAME_MAX_BYTES) {
        len = NAME_MAX_BYTES;
        while (len > 0 && (text[len - 1] == '-' || text[len - 1] == '.')) {
            len--;
        }
    }
    return view_make(text, len);
}

static int set_kernel_name(yyjson_mut_val *spec,
                           struct arena *arena,
                           struct kubelet_hostname *h,
                           struct buf *why)
{
    h->kernel = h->name;
    if (h->domain.len == 0 || !kube_json_get_bool(spec, "setHostnameAsFQDN")) {
        return 0;
    }
    h->kernel = arena_printf(arena, "%.*s.%.*s", PRINT_VIEW(h->name), PRINT_VIEW(h->domain));
    if (h->kernel.len > KERNEL_MAX_BYTES) {
        buf_printf(
            why,
            "failed to construct FQDN from pod hostname and cluster domain, FQDN %.*s is too "
            "long (%d characters is the max, %zu characters requested)",
            PRINT_VIEW(h->kernel), KERNEL_MAX_BYTES, h->kernel.len);
        return KVS_E_INVALID;
    }
    return 0;
}

int kubelet_hostname(yyjson_mut_val *pod,
                     struct kvs_view cluster_domain,
                     struct arena *arena,
                     struct kubelet_hostname *ret_hostname,
                     struct buf *why)
{
    yyjson_mut_val *metadata = kube_json_get(pod, "metadata");
    yyjson_mut_val *spec = kube_json_get(pod, "spec");
    struct kvs_view space = kube_json_get_str(metadata, "namespace");
    struct kvs_view wanted = kube_json_get_str(spec, "hostname");
    struct kvs_view subdomain = kube_json_get_str(spec, "subdomain");
    struct kvs_view override = kube_json_get_str(spec, "hostnameOverride");
    struct kubelet_hostname h = {
        .name = shorten(wanted.len > 0 ? wanted : kube_json_get_str(metadata, "name")),
        .domain = view_make("", 0),
    };
    int err = check_label(wanted, "Hostname", why);

    err = err != 0 ? err : check_label(subdomain, "Subdomain", why);
    if (err == 0 && override.len > 0) {
        h.name = shorten(override);
        if (!kube_name_dns1123_subdomain(override, &(struct kube_name_messages){0})) {
            buf_append_str(why, "pod HostnameOverride is not a valid DNS subdomain");
            err = KVS_E_INVALID;
        }
    } else if (err == 0 && subdomain.len > 0) {
        h.domain = arena_printf(arena, "%.*s.%.*s.svc.%.*s", PRINT_VIEW(subdomain),
                                PRINT_VIEW(space), PRINT_VIEW(cluster_domain));
    }
    err = err != 0 ? err : set_kernel_name(spec, arena, &h, why);
    if (err == 0) {
        *ret_hostname = h;
    }
    return err;
}

/* --- /etc/hosts ------------------------------------------------------------------------------- */

static void append_aliases(yyjson_mut_val *pod, struct buf *out)
{
    yyjson_mut_val *aliases = kube_json_get(kube_json_get(pod, "spec"), "hostAliases");

    if (yyjson_mut_arr_size(aliases) > 0) {
        buf_append_str(out, "\n# Entries added by HostAliases.\n");
    }
    JSON_EACH(alias, aliases) {
        const char *between = "\t";

        buf_append_view(out, kube_json_get_str(alias, "ip"));
        JSON_EACH(name, kube_json_get(alias, "hostnames")) {
            buf_append_str(out, between);
            buf_append_view(out, kube_json_str(name));
        }
        buf_append_str(out, "\n");
    }
}

void kubelet_hosts_file(yyjson_mut_val *pod,
                        const struct kubelet_hostname *hostname,
                        const struct kvs_view *ips,
                        size_t n_ips,
                        struct buf *out)
{
    buf_append_str(out, "# Kubernetes-managed hosts file.\n"
                        "127.0.0.1\tlocalhost\n"
                        "::1\tlocalhost ip6-localhost ip6-loopback\n"
                        "fe00::0\tip6-localnet\n"
                        "fe00::0\tip6-mcastprefix\n"
                        "fe00::1\tip6-allnodes\n"
                        "fe00::2\tip6-allrouters\n");
    for (size_t i = 0; i < n_ips; i++) {
        buf_printf(out, "%.*s\t%.*s", PRINT_VIEW(ips[i]), PRINT_VIEW(hostname->name));
        if (hostname->domain.len > 0) {
            buf_printf(out, ".%.*s\t%.*s", PRINT_VIEW(hostname->domain),
                       PRINT_VIEW(hostname->name));
        }
        buf_append_str(out, "\n");
    }
    append_aliases(pod, out);
}

void kubelet_hosts_file_of_node(yyjson_mut_val *pod, struct kvs_view of_node, struct buf *out)
{
    buf_append_str(out, "# Kubernetes-managed hosts file (host network).\n");
    buf_append_view(out, of_node);
    append_aliases(pod, out);
}
