#include "kube/object/kinds/network/address.h"

#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "kube/object/text/ip.h"

enum { FOUR_AT = 12 }; /* IPv4 in the sixteen bytes */

static bool is_unspecified(const struct kube_ip *ip, const struct in6_addr *six)
{
    static const unsigned char none[4] = {0};

    return ip->is_four ? memcmp(ip->bytes + FOUR_AT, none, sizeof none) == 0
                       : IN6_IS_ADDR_UNSPECIFIED(six);
}

static bool is_loopback(const struct kube_ip *ip, const struct in6_addr *six)
{
    return ip->is_four ? ip->bytes[FOUR_AT] == 127 : IN6_IS_ADDR_LOOPBACK(six);
}

static bool is_of_link(const struct kube_ip *ip, const struct in6_addr *six)
{
    return ip->is_four ? ip->bytes[FOUR_AT] == 169 && ip->bytes[FOUR_AT + 1] == 254
                       : IN6_IS_ADDR_LINKLOCAL(six);
}

static bool is_link_multicast(const struct kube_ip *ip, const struct in6_addr *six)
{
    return ip->is_four ? ip->bytes[FOUR_AT] == 224 && ip->bytes[FOUR_AT + 1] == 0 &&
                             ip->bytes[FOUR_AT + 2] == 0
                       : IN6_IS_ADDR_MC_LINKLOCAL(six);
}

void check_ordinary_ip(const struct check *at, struct kvs_view text)
{
    struct kube_ip ip;
    struct in6_addr six;
    char why[KUBE_IP_TEXT_MAX + 64];

    if (!kube_ip_parse(text, &ip)) {
        kube_errors_invalid(at->errors, at->path, kube_bad_string(text),
                            "must be a valid IP address");
        return;
    }
    memcpy(&six, ip.bytes, sizeof six);
    if (is_unspecified(&ip, &six)) {
        (void)snprintf(why, sizeof why, "may not be unspecified (%.*s)", (int)text.len,
                       (const char *)text.data);
        kube_errors_invalid(at->errors, at->path, kube_bad_string(text), why);
    }
    if (is_loopback(&ip, &six)) {
        kube_errors_invalid(at->errors, at->path, kube_bad_string(text),
                            "may not be in the loopback range (127.0.0.0/8, ::1/128)");
    }
    if (is_of_link(&ip, &six)) {
        kube_errors_invalid(at->errors, at->path, kube_bad_string(text),
                            "may not be in the link-local range (169.254.0.0/16, fe80::/10)");
    }
    if (is_link_multicast(&ip, &six)) {
        kube_errors_invalid(
            at->errors, at->path, kube_bad_string(text),
            "may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)");
    }
}
