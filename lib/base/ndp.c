#include "base/ndp.h"

#include <errno.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/icmp6.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

/* A solicitation has the same layout. The kernel fills in the checksum. */
struct ndp_message {
    struct nd_neighbor_advert head;
    struct nd_opt_hdr option;
    unsigned char mac[ETH_ALEN];
};

int ndp_open(bool hears_advertisements)
{
    const int hops = 255; /* by which receivers know that no router has forwarded it */
    const int loops = 0;
    int fd = socket(AF_INET6, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_ICMPV6);
    struct icmp6_filter filter;

    ICMP6_FILTER_SETBLOCKALL(&filter);
    if (hears_advertisements) {
        ICMP6_FILTER_SETPASS(ND_NEIGHBOR_ADVERT, &filter);
    }
    if (fd >= 0) {
        (void)setsockopt(fd, IPPROTO_ICMPV6, ICMP6_FILTER, &filter, sizeof filter);
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_UNICAST_HOPS, &hops, sizeof hops);
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &hops, sizeof hops);
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_LOOP, &loops, sizeof loops);
    }
    return fd;
}

struct in6_addr ndp_group(const struct in6_addr *target)
{
    struct in6_addr group = {.s6_addr = {0xff, 0x02, [11] = 0x01, 0xff}};

    memcpy(&group.s6_addr[13], &target->s6_addr[13], 3);
    return group;
}

static int ndp_send(int fd, unsigned interface, struct ndp_message *m, struct in6_addr to)
{
    const struct sockaddr_in6 address = {
        .sin6_family = AF_INET6, .sin6_addr = to, .sin6_scope_id = interface};
    struct ifreq device = {.ifr_ifindex = (int)interface};

    if (ioctl(fd, SIOCGIFNAME, &device) != 0 || ioctl(fd, SIOCGIFHWADDR, &device) != 0) {
        return errno;
    }
    memcpy(m->mac, device.ifr_hwaddr.sa_data, ETH_ALEN);
    return sendto(fd, m, sizeof *m, 0, (const struct sockaddr *)&address, sizeof address) < 0
               ? errno
               : 0;
}

int ndp_solicit(int fd, unsigned interface, const struct in6_addr *target)
{
    struct ndp_message m = {.head = {.nd_na_type = ND_NEIGHBOR_SOLICIT, .nd_na_target = *target},
                            .option = {ND_OPT_SOURCE_LINKADDR, 1}};

    return ndp_send(fd, interface, &m, ndp_group(target));
}

int ndp_advertise(int fd,
                  unsigned interface,
                  const struct in6_addr *target,
                  const struct in6_addr *asker)
{
    const struct in6_addr all_nodes = {.s6_addr = {0xff, 0x02, [15] = 0x01}};
    struct ndp_message m = {.head = {.nd_na_type = ND_NEIGHBOR_ADVERT, .nd_na_target = *target},
                            .option = {ND_OPT_TARGET_LINKADDR, 1}};

    m.head.nd_na_flags_reserved = ND_NA_FLAG_OVERRIDE | (asker != NULL ? ND_NA_FLAG_SOLICITED : 0);
    return ndp_send(fd, interface, &m, asker != NULL ? *asker : all_nodes);
}
