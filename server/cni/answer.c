#include "answer.h"

#include <string.h>

#include "base/utf8.h"
#include "base/view.h"
#include "records.h"

/* Before 1.0.0, an address says its family. */
static void add_family(const struct cni_call *call, bool is_six, struct buf *to)
{
    if (strcmp(call->version, "1.0.0") != 0) {
        buf_printf(to, "\"version\": \"%c\", ", is_six ? '6' : '4');
    }
}

static void add_interface(const char *name, const unsigned char *mac, struct buf *to)
{
    buf_append_str(to, "{\"name\": ");
    buf_append_json(to, view_str(name));
    buf_printf(to, ", \"mac\": \"%02x:%02x:%02x:%02x:%02x:%02x\"", mac[0], mac[1], mac[2], mac[3],
               mac[4], mac[5]);
}

static void add_sandbox(const struct cni_call *call, struct buf *to)
{
    buf_append_str(to, ", \"sandbox\": ");
    buf_append_json(to, view_str(call->environment.netns));
    buf_append_str(to, "}]");
}

static void add_ips(const struct cni_call *call, const struct kube_ip ips[2], struct buf *to)
{
    const char *between = "";
    char text[KUBE_IP_TEXT_MAX];

    buf_append_str(to, ",\n \"ips\": [");
    for (int six = 0; six < 2; six++) {
        struct kube_ip gateway = records_gateway(&call->subnets[six]);

        if (call->has_subnet[six]) {
            buf_printf(to, "%s{", between);
            add_family(call, six != 0, to);
            (void)kube_ip_print(&ips[six], text);
            buf_printf(to, "\"interface\": 2, \"address\": \"%s/%u\", ", text,
                       call->subnets[six].bits);
            (void)kube_ip_print(&gateway, text);
            buf_printf(to, "\"gateway\": \"%s\"}", text);
            between = ", ";
        }
    }
    buf_append_str(to, "]");
}

static void add_routes(const struct cni_call *call, struct buf *to)
{
    const char *between = "";
    char text[KUBE_IP_TEXT_MAX];

    buf_append_str(to, ",\n \"routes\": [");
    for (int six = 0; six < 2; six++) {
        struct kube_ip gateway = records_gateway(&call->subnets[six]);

        if (call->has_subnet[six]) {
            (void)kube_ip_print(&gateway, text);
            buf_printf(to, "%s{\"dst\": \"%s\", \"gw\": \"%s\"}", between,
                       six != 0 ? "::/0" : "0.0.0.0/0", text);
            between = ", ";
        }
    }
    buf_append_str(to, "]");
}

void answer_added(const struct cni_call *call,
                  const char *link,
                  const struct wire_end *bridge,
                  const struct wire_end *ends,
                  const struct kube_ip ips[2],
                  struct buf *to)
{
    buf_printf(to, "{\"cniVersion\": \"%s\",\n \"interfaces\": [", call->version);
    add_interface(call->bridge, bridge->mac, to);
    buf_append_str(to, "}, ");
    add_interface(link, ends[0].mac, to);
    buf_append_str(to, "}, ");
    add_interface(call->environment.interface, ends[1].mac, to);
    add_sandbox(call, to);
    add_ips(call, ips, to);
    add_routes(call, to);
    buf_append_str(to, ",\n \"dns\": ");
    if (!yyjson_mut_is_obj(call->dns) || kube_json_write(to, call->dns) != 0) {
        buf_append_str(to, "{}");
    }
    buf_append_str(to, "}\n");
}

void answer_loopback(const struct cni_call *call, struct buf *to)
{
    static const unsigned char none[WIRE_MAC_BYTES];

    if (strcmp(call->version, "0.2.0") == 0) {
        buf_append_str(to, "{\"cniVersion\": \"0.2.0\", \"ip4\": {\"ip\": \"127.0.0.1/8\"}, "
                           "\"ip6\": {\"ip\": \"::1/128\"}, \"dns\": {}}\n");
        return;
    }
    buf_printf(to, "{\"cniVersion\": \"%s\",\n \"interfaces\": [", call->version);
    add_interface("lo", none, to);
    add_sandbox(call, to);
    buf_append_str(to, ",\n \"ips\": [{");
    add_family(call, false, to);
    buf_append_str(to, "\"interface\": 0, \"address\": \"127.0.0.1/8\"}, {");
    add_family(call, true, to);
    buf_append_str(to, "\"interface\": 0, \"address\": \"::1/128\"}],\n \"dns\": {}}\n");
}

void answer_version(struct buf *to)
{
    size_t n = 0;

    while (cni_versions[n + 1] != NULL) {
        n++;
    }
    buf_printf(to, "{\"cniVersion\": \"%s\", \"supportedVersions\": [", cni_versions[n]);
    for (size_t i = 0; i <= n; i++) {
        buf_printf(to, "%s\"%s\"", i == 0 ? "" : ", ", cni_versions[i]);
    }
    buf_append_str(to, "]}\n");
}

void answer_fault(const struct cni_call *call, const struct cni_fault *fault, struct buf *to)
{
    buf_printf(to, "{\"cniVersion\": \"%s\", \"code\": %d, \"msg\": ",
               call->version == NULL ? "1.0.0" : call->version, fault->code);
    utf8_append_json(to, view_str(fault->msg));
    buf_append_str(to, "}\n");
}

bool answer_has(yyjson_mut_val *result, const struct kube_ip *ip)
{
    JSON_EACH(item, kube_json_get(result, "ips")) {
        struct kvs_view text = kube_json_get_str(item, "address");
        struct kube_ip_range range;

        if (text.data != NULL && kube_ip_range_parse(text, &range) &&
            memcmp(range.ip.bytes, ip->bytes, KUBE_IP_BYTES) == 0) {
            return true;
        }
    }
    return false;
}
