/* Warnings about IP addresses and CIDR ranges, in any field. */
#include <string.h>

#include "kube/object/kinds/warn.h"
#include "kube/object/text/ip.h"
#include "kube/object/text/quote.h"

/* True if a decimal part of an IPv4 address begins with a zero that Go refuses. */
static bool has_leading_zero(struct kvs_view text)
{
    const char *p = text.data;

    for (size_t i = 0; i + 1 < text.len && p[i] != ':' && p[i] != '/'; i++) {
        if (p[i] == '0' && (i == 0 || p[i - 1] == '.') && p[i + 1] >= '0' && p[i + 1] <= '9') {
            return true;
        }
    }
    return false;
}

static void warn_of_form(struct buf *out,
                         const struct kube_path *path,
                         const char *what,
                         struct kvs_view text,
                         const char *canonical)
{
    kube_path_print(path, out);
    buf_append_str(out, ": IPv6 ");
    buf_append_str(out, what);
    buf_append_u8(out, ' ');
    kube_quote(out, text);
    buf_append_str(out, " is not in RFC 5952 canonical format (");
    kube_quote(out, view_str(canonical));
    warn_say(out, "), which may cause controller apply-loops");
}

void warn_of_ip(struct buf *out, const struct kube_path *path, struct kvs_view text)
{
    char canonical[KUBE_IP_TEXT_MAX];
    struct kube_ip ip;
    bool is_ip = kube_ip_parse(text, &ip);

    if (text.len == 0 || view_equal_str(text, "None")) {
        return;
    }
    if (!is_ip || has_leading_zero(text)) {
        kube_path_print(path, out);
        buf_append_str(out, ": IP address was accepted, but will be invalid in a future Kubernetes "
                            "release: ParseAddr(");
        kube_quote(out, text);
        warn_say(out,
                 is_ip ? "): IPv4 field has octet with leading zero" : "): unable to parse IP");
    } else if (!ip.is_four) {
        (void)kube_ip_print(&ip, canonical);
        if (!view_equal_str(text, canonical)) {
            warn_of_form(out, path, "address", text, canonical);
        }
    }
}

void warn_of_range(struct buf *out, const struct kube_path *path, struct kvs_view text)
{
    char canonical[KUBE_IP_TEXT_MAX];
    const char *slash = text.len == 0 ? NULL : memchr(text.data, '/', text.len);
    struct kube_ip_range range;

    if (slash == NULL || !kube_ip_range_parse(text, &range)) {
        return;
    }
    if (has_leading_zero(text)) {
        kube_path_print(path, out);
        buf_append_str(out, ": IP prefix was accepted, but will be invalid in a future Kubernetes "
                            "release: netip.ParsePrefix(");
        kube_quote(out, text);
        buf_append_str(out, "): ParseAddr(");
        kube_quote(out, view_make(text.data, (size_t)(slash - (const char *)text.data)));
        warn_say(out, "): IPv4 field has octet with leading zero");
    } else if (!range.ip.is_four) {
        (void)kube_ip_range_print(&range, canonical);
        if (!view_equal_str(text, canonical)) {
            warn_of_form(out, path, "prefix", text, canonical);
        }
    }
}
