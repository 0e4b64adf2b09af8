#include "cluster/installed/machine/address.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <net/route.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <linux/rtnetlink.h>

#include "cluster/script/files.h"
#include "kube/object/text/ip.h"

/* Reserved for documentation, so that only a default route leads there. */
#define ANY_REMOTE_FOUR "203.0.113.1"
#define ANY_REMOTE_SIX  "2001:db8:ffff:ffff::1"
/* Loopback, link-local, and the IPv4 side of a translator on an IPv6-only machine (RFC 7335). */
#define NOT_FOR_NODES "127.0.0.0/8,169.254.0.0/16,192.0.0.0/29,::1"

enum { DUMP_BYTES = 8192 };

struct own {
    struct own *next;
    const char *address;
    struct ifaddrmsg facts;
};

union address_socket address_to_socket(const char *address, unsigned port)
{
    union address_socket s = {.six.sin6_port = htons((uint16_t)port)};

    if (inet_pton(AF_INET, address, &s.four.sin_addr) == 1) {
        s.any.sa_family = AF_INET;
    } else if (inet_pton(AF_INET6, address, &s.six.sin6_addr) == 1) {
        s.any.sa_family = AF_INET6;
    }
    return s;
}

static const char *address_print(int family, const void *bytes)
{
    char text[INET6_ADDRSTRLEN] = "";

    (void)inet_ntop(family, bytes, text, sizeof text);
    return textf("%s", text);
}

const char *address_of_socket(const struct sockaddr *socket)
{
    size_t at = socket->sa_family == AF_INET6 ? offsetof(struct sockaddr_in6, sin6_addr)
                                              : offsetof(struct sockaddr_in, sin_addr);

    return address_print(socket->sa_family, (const char *)socket + at);
}

/* NULL for a duplicate, and for a link-local IPv6 address, of which there is one for each pod. */
static struct own *own_parse(struct nlmsghdr *message, int family)
{
    struct ifaddrmsg *facts = NLMSG_DATA(message);
    long left = (long)IFA_PAYLOAD(message);
    struct own *own;

    if (facts->ifa_family != family || (facts->ifa_flags & IFA_F_DADFAILED) != 0 ||
        (family == AF_INET6 && facts->ifa_scope == RT_SCOPE_LINK)) {
        return NULL;
    }
    own = scratch_alloc(sizeof *own);
    *own = (struct own){.address = "", .facts = *facts};
    for (struct rtattr *a = IFA_RTA(facts); RTA_OK(a, left); a = RTA_NEXT(a, left)) {
        /* Where there are both, IFA_ADDRESS may be the other end of the link. */
        if (a->rta_type == IFA_LOCAL || (a->rta_type == IFA_ADDRESS && *own->address == '\0')) {
            own->address = address_print(family, RTA_DATA(a));
        }
    }
    return own;
}

/* Unlike getifaddrs, this has the addresses' flags, and does not list the interfaces of all pods.
 */
static const struct own *own_list(bool is_six)
{
    const struct {
        struct nlmsghdr header;
        struct ifaddrmsg facts;
    } request = {.header = {.nlmsg_len = sizeof request,
                            .nlmsg_type = RTM_GETADDR,
                            .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
                 .facts.ifa_family = is_six ? AF_INET6 : AF_INET};
    struct nlmsghdr answer[DUMP_BYTES / sizeof(struct nlmsghdr)];
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    bool has_more = send(fd, &request, sizeof request, 0) > 0;
    struct own *first = NULL;
    struct own **end = &first;

    while (has_more) {
        ssize_t left = recv(fd, answer, sizeof answer, 0);

        has_more = left > 0;
        for (struct nlmsghdr *m = answer; has_more && NLMSG_OK(m, left); m = NLMSG_NEXT(m, left)) {
            has_more = m->nlmsg_type == RTM_NEWADDR;
            *end = has_more ? own_parse(m, request.facts.ifa_family) : NULL;
            end = *end != NULL ? &(*end)->next : end;
        }
    }
    (void)close(fd);
    return first;
}

static const struct own *own_find(const char *address)
{
    const struct own *own = own_list(address_is_six(address));

    while (own != NULL && !text_is(own->address, address)) {
        own = own->next;
    }
    return own;
}

const char *address_interface(const char *address)
{
    const struct own *own = own_find(address);

    return own == NULL ? NULL : if_indextoname(own->facts.ifa_index, scratch_alloc(IF_NAMESIZE));
}

const char *address_subnet(const char *address)
{
    const struct own *own = own_find(address);
    char *text = scratch_alloc(KUBE_IP_TEXT_MAX);
    struct kube_ip_range range;

    if (own == NULL || !kube_ip_parse(view_str(address), &range.ip)) {
        return NULL;
    }
    /* DHCPv6 gives an address without the length of the link's prefix. */
    range.bits = own->facts.ifa_prefixlen == 128 ? 64 : own->facts.ifa_prefixlen;
    range = kube_ip_range_masked(&range);
    (void)kube_ip_range_print(&range, text);
    return text;
}

bool address_is_neighbor(const char *address, const char *other)
{
    const char *subnet = address_subnet(address);
    in_addr_t next = htonl(ntohl(inet_addr(other)) + 1);

    return subnet != NULL && address_ranges_overlap(subnet, other) &&
           !view_starts_with(view_str(subnet), textf("%s/", other)) &&
           (address_is_six(other) || address_ranges_overlap(subnet, address_print(AF_INET, &next)));
}

yyjson_mut_val *address_candidates(const char *interface, bool is_six)
{
    unsigned index = interface == NULL ? 0 : if_nametoindex(interface);
    unsigned passing = is_six ? IFA_F_TEMPORARY | IFA_F_DEPRECATED : 0;
    yyjson_mut_val *list = jsonf("[]");

    for (const struct own *own = own_list(is_six); own != NULL; own = own->next) {
        if ((interface == NULL || own->facts.ifa_index == index) &&
            (own->facts.ifa_flags & passing) == 0 &&
            !address_ranges_overlap(NOT_FOR_NODES, own->address)) {
            json_push(list, own->address);
        }
    }
    return list;
}

static bool route_parse_four(const char *line, struct address_route *route)
{
    char *at = (char *)line + strcspn(line, "\t");
    unsigned long fields[7]; /* destination, gateway, flags, three counters, mask */

    route->interface = text_of(view_between(line, at));
    for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
        fields[i] = strtoul(at, &at, 16);
    }
    route->to = textf("%s/%d", address_print(AF_INET, &(uint32_t){(uint32_t)fields[0]}),
                      __builtin_popcountl(fields[6]));
    route->is_on_link = fields[1] == 0;
    return fields[2] != 0; /* not the heading */
}

static bool route_parse_six(const char *line, struct address_route *route)
{
    unsigned char to[sizeof(struct in6_addr)];
    char *interface = scratch_alloc(IF_NAMESIZE);
    char digits[2 * sizeof to + 1] = "";
    char bits[3];
    char flags[9];

    if (sscanf(line, "%32s %2s %*s %*s %*s %*s %*s %*s %8s %15s", digits, bits, flags, interface) !=
        4) {
        return false;
    }
    for (size_t i = 0; i < sizeof to; i++) {
        to[i] = (unsigned char)strtoul((char[]){digits[2 * i], digits[2 * i + 1], '\0'}, NULL, 16);
    }
    route->to = textf("%s/%lu", address_print(AF_INET6, to), strtoul(bits, NULL, 16));
    route->interface = interface;
    route->is_on_link = (strtoul(flags, NULL, 16) & (RTF_GATEWAY | RTF_REJECT)) == 0;
    return true;
}

const struct address_route *address_routes(bool is_six)
{
    const char *rest = text_of(files_read(is_six ? "/proc/net/ipv6_route" : "/proc/net/route"));
    const struct address_route *first = NULL;
    const char *line;

    while (text_next_line(&rest, &line)) {
        struct address_route *route = scratch_alloc(sizeof *route);

        if (is_six ? route_parse_six(line, route) : route_parse_four(line, route)) {
            route->next = first;
            first = route;
        }
    }
    return first;
}

/* The kernel prefers a temporary IPv6 address as the source, which is gone after a few days. */
static const char *address_lasting(const char *source)
{
    const char *interface = address_interface(source);
    yyjson_mut_val *candidates = interface == NULL ? NULL : address_candidates(interface, true);

    if (json_has(candidates, source)) {
        return source;
    }
    JSON_EACH(candidate, candidates) {
        if (address_is_neighbor(source, json_str(candidate, ""))) {
            return json_str(candidate, "");
        }
    }
    return yyjson_mut_get_str(yyjson_mut_arr_get_first(candidates));
}

static const char *address_source(const char *peer)
{
    union address_socket s = address_to_socket(peer, 9);
    socklen_t len = sizeof s;
    int fd = socket(s.any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool ok = connect(fd, &s.any, sizeof s) == 0 && getsockname(fd, &s.any, &len) == 0;
    const char *source = address_of_socket(&s.any);

    (void)close(fd);
    if (!ok || text_is(source, "0.0.0.0")) {
        return NULL;
    }
    return address_is_six(source) ? address_lasting(source) : source;
}

const char *address_default(bool is_six)
{
    return address_source(is_six ? ANY_REMOTE_SIX : ANY_REMOTE_FOUR);
}

const char *address_towards(const char *peer)
{
    const char *source = peer == NULL ? address_default(false) : address_source(peer);
    const char *six;

    if (peer != NULL) {
        return source != NULL ? source : address_default(address_is_six(peer));
    }
    if (source != NULL && !address_ranges_overlap(NOT_FOR_NODES, source)) {
        return source;
    }
    six = address_default(true);
    return six != NULL ? six : source;
}
