/* IP addresses and ranges: cidr('10.0.0.0/8').containsIP('10.1.2.3'). */
#include <string.h>

#include "base/view.h"
#include "kube/object/cel/library_int.h"
#include "kube/object/text/ip.h"
#include "kube/object/text/quote.h"

/* ---- parsing ---- */

/* Old objects have octets like 010; expressions have never accepted them. */
static bool has_leading_zero(struct kvs_view text)
{
    const char *at = text.data;

    for (size_t i = 0; i + 1 < text.len; i++) {
        if (at[i] == '0' && (i == 0 || at[i - 1] == '.') && at[i + 1] >= '0' && at[i + 1] <= '9') {
            return memchr(at, '.', text.len) != NULL && memchr(at, ':', text.len) == NULL;
        }
    }
    return false;
}

/* False with the reason in `why`, NUL-terminated. */
static bool parse_ip(struct kvs_view text, struct kube_ip *ret_ip, struct buf *why)
{
    const char *zone = text.len > 0 ? memchr(text.data, '%', text.len) : NULL;
    struct kvs_view address = text;

    if (zone != NULL) {
        address.len = (size_t)(zone - (const char *)text.data);
    }
    if (has_leading_zero(address) || !kube_ip_parse(address, ret_ip)) {
        buf_append_str(why, "IP Address ");
        kube_quote(why, text);
        buf_append_str(why, " parse error during conversion from string: ParseAddr(");
        kube_quote(why, text);
        buf_append_str(why, "): unable to parse IP");
    } else if (zone != NULL) {
        buf_append_str(why, "IP address ");
        kube_quote(why, text);
        buf_append_str(why, " with zone value is not allowed");
    } else if (ret_ip->is_mapped) {
        buf_append_str(why, "IPv4-mapped IPv6 address ");
        kube_quote(why, text);
        buf_append_str(why, " is not allowed");
    } else {
        return true;
    }
    buf_append_u8(why, '\0');
    return false;
}

static bool parse_range(struct kvs_view text, struct kube_ip_range *ret_range, struct buf *why)
{
    if (has_leading_zero(text) || !kube_ip_range_parse(text, ret_range)) {
        buf_append_str(why, "network address parse error during conversion from string: "
                            "netip.ParsePrefix(");
        kube_quote(why, text);
        buf_append_str(why, "): unable to parse range");
    } else if (ret_range->ip.is_mapped) {
        buf_append_str(why, "IPv4-mapped IPv6 address ");
        kube_quote(why, text);
        buf_append_str(why, " is not allowed");
    } else {
        return true;
    }
    buf_append_u8(why, '\0');
    return false;
}

/* ---- values ---- */

static const struct kube_ip *address(const struct cel_value *v)
{
    return v->u.ref.data;
}

static const struct kube_ip_range *range(const struct cel_value *v)
{
    return v->u.ref.data;
}

static bool same_ip(const struct kube_ip *a, const struct kube_ip *b)
{
    return a->is_four == b->is_four && memcmp(a->bytes, b->bytes, sizeof a->bytes) == 0;
}

static bool equal_ips(struct cel_run *run, const struct cel_value *a, const struct cel_value *b)
{
    (void)run;
    return same_ip(address(a), address(b));
}

static bool equal_ranges(struct cel_run *run, const struct cel_value *a, const struct cel_value *b)
{
    (void)run;
    return range(a)->bits == range(b)->bits && same_ip(&range(a)->ip, &range(b)->ip);
}

/* Sizes are in bytes, for costs. */

static size_t ip_size(const struct cel_value *v)
{
    return address(v)->is_four ? 4 : 16;
}

static size_t range_size(const struct cel_value *v)
{
    return (range(v)->bits + 7) / 8;
}

static const struct cel_class ip_class = {.name = "net.IP", .len = ip_size, .equal = equal_ips};
static const struct cel_class range_class = {
    .name = "net.CIDR", .len = range_size, .equal = equal_ranges};

static struct cel_value make_ip(struct cel_run *run, const struct kube_ip *ip)
{
    return kube_cel_object(run, &ip_class, ip, sizeof *ip);
}

static struct cel_value make_range(struct cel_run *run, const struct kube_ip_range *r)
{
    return kube_cel_object(run, &range_class, r, sizeof *r);
}

/* ---- addresses ---- */

static CEL_FUNCTION(ip_of_string)
{
    struct kube_ip ip;
    struct buf why;

    buf_init(&why);
    return parse_ip(args[0].u.text, &ip, &why) ? make_ip(run, &ip) : kube_cel_refuse(run, "", &why);
}

static CEL_FUNCTION(is_ip)
{
    struct kube_ip ip;
    BUF(why);
    bool is_one;

    is_one = parse_ip(args[0].u.text, &ip, &why);
    return cel_bool(is_one);
}

static CEL_FUNCTION(is_canonical)
{
    char text[KUBE_IP_TEXT_MAX];
    struct kube_ip ip;
    struct buf why;

    buf_init(&why);
    if (!parse_ip(args[0].u.text, &ip, &why)) {
        return kube_cel_refuse(run, "", &why);
    }
    return cel_bool(view_equal(args[0].u.text, view_make(text, kube_ip_print(&ip, text))));
}

static CEL_FUNCTION(string_of_ip)
{
    char text[KUBE_IP_TEXT_MAX];

    return kube_cel_text(run, text, kube_ip_print(address(&args[0]), text));
}

static CEL_FUNCTION(family)
{
    return cel_int(address(&args[0])->is_four ? 4 : 6);
}

/* The bytes of the address: four for IPv4, sixteen for IPv6. */
static const unsigned char *written(const struct kube_ip *ip)
{
    return ip->is_four ? ip->bytes + 12 : ip->bytes;
}

static bool is_all(const struct kube_ip *ip, unsigned char value, unsigned char last)
{
    size_t len = ip->is_four ? 4 : 16;
    const unsigned char *bytes = written(ip);

    for (size_t i = 0; i < len; i++) {
        if (bytes[i] != (i + 1 < len ? value : last)) {
            return false;
        }
    }
    return true;
}

static bool is_loopback_ip(const struct kube_ip *ip)
{
    return ip->is_four ? written(ip)[0] == 127 : is_all(ip, 0, 1);
}

static bool is_link_local_ip(const struct kube_ip *ip)
{
    const unsigned char *b = written(ip);

    return ip->is_four ? b[0] == 169 && b[1] == 254 : b[0] == 0xFE && (b[1] & 0xC0) == 0x80;
}

static bool is_multicast_ip(const struct kube_ip *ip)
{
    return ip->is_four ? (written(ip)[0] & 0xF0) == 0xE0 : written(ip)[0] == 0xFF;
}

static CEL_FUNCTION(is_unspecified)
{
    return cel_bool(is_all(address(&args[0]), 0, 0));
}

static CEL_FUNCTION(is_loopback)
{
    return cel_bool(is_loopback_ip(address(&args[0])));
}

static CEL_FUNCTION(is_link_local_multicast)
{
    const struct kube_ip *ip = address(&args[0]);
    const unsigned char *b = written(ip);

    return cel_bool(ip->is_four ? b[0] == 224 && b[1] == 0 && b[2] == 0
                                : b[0] == 0xFF && (b[1] & 0x0F) == 2);
}

static CEL_FUNCTION(is_link_local_unicast)
{
    return cel_bool(is_link_local_ip(address(&args[0])));
}

static CEL_FUNCTION(is_global_unicast)
{
    const struct kube_ip *ip = address(&args[0]);

    return cel_bool(!is_all(ip, 0, 0) && !(ip->is_four && is_all(ip, 255, 255)) &&
                    !is_loopback_ip(ip) && !is_multicast_ip(ip) && !is_link_local_ip(ip));
}

/* ---- ranges ---- */

static CEL_FUNCTION(range_of_string)
{
    struct kube_ip_range r;
    struct buf why;

    buf_init(&why);
    return parse_range(args[0].u.text, &r, &why)
               ? make_range(run, &r)
               : kube_cel_refuse(
                     run, "network address parse error during conversion from string: ", &why);
}

static CEL_FUNCTION(is_range)
{
    struct kube_ip_range r;
    BUF(why);
    bool is_one;

    is_one = parse_range(args[0].u.text, &r, &why);
    return cel_bool(is_one);
}

static CEL_FUNCTION(string_of_range)
{
    char text[KUBE_IP_TEXT_MAX];

    return kube_cel_text(run, text, kube_ip_range_print(range(&args[0]), text));
}

static CEL_FUNCTION(contains_ip)
{
    struct cel_value ip = args[1].kind == CEL_STRING ? ip_of_string(run, &args[1], 1) : args[1];

    return cel_is_error(&ip) ? ip : cel_bool(kube_ip_range_has(range(&args[0]), address(&ip)));
}

static CEL_FUNCTION(contains_range)
{
    struct cel_value inner =
        args[1].kind == CEL_STRING ? range_of_string(run, &args[1], 1) : args[1];

    return cel_is_error(&inner) ? inner
                                : cel_bool(range(&args[0])->bits <= range(&inner)->bits &&
                                           kube_ip_range_has(range(&args[0]), &range(&inner)->ip));
}

static CEL_FUNCTION(ip_of_range)
{
    return make_ip(run, &range(&args[0])->ip);
}

static CEL_FUNCTION(prefix_length)
{
    return cel_int(range(&args[0])->bits);
}

static CEL_FUNCTION(masked)
{
    struct kube_ip_range r = kube_ip_range_masked(range(&args[0]));

    return make_range(run, &r);
}

static const struct cel_function functions[] = {
    {"ip(string) -> net.IP", ip_of_string, NULL, 0},
    {"isIP(string) -> bool", is_ip, NULL, 0},
    {"ip.isCanonical(string) -> bool", is_canonical, NULL, 0},
    {"string(net.IP) -> string", string_of_ip, NULL, 0},
    {"(net.IP).family() -> int", family, NULL, 0},
    {"(net.IP).isUnspecified() -> bool", is_unspecified, NULL, 0},
    {"(net.IP).isLoopback() -> bool", is_loopback, NULL, 0},
    {"(net.IP).isLinkLocalMulticast() -> bool", is_link_local_multicast, NULL, 0},
    {"(net.IP).isLinkLocalUnicast() -> bool", is_link_local_unicast, NULL, 0},
    {"(net.IP).isGlobalUnicast() -> bool", is_global_unicast, NULL, 0},
    {"cidr(string) -> net.CIDR", range_of_string, NULL, 0},
    {"isCIDR(string) -> bool", is_range, NULL, 0},
    {"string(net.CIDR) -> string", string_of_range, NULL, 0},
    {"(net.CIDR).containsIP(string) -> bool", contains_ip, NULL, 0},
    {"(net.CIDR).containsIP(net.IP) -> bool", contains_ip, NULL, 0},
    {"(net.CIDR).containsCIDR(string) -> bool", contains_range, NULL, 0},
    {"(net.CIDR).containsCIDR(net.CIDR) -> bool", contains_range, NULL, 0},
    {"(net.CIDR).ip() -> net.IP", ip_of_range, NULL, 0},
    {"(net.CIDR).prefixLength() -> int", prefix_length, NULL, 0},
    {"(net.CIDR).masked() -> net.CIDR", masked, NULL, 0},
};

const struct cel_library kube_cel_net = {functions, ARRAY_LEN(functions)};
