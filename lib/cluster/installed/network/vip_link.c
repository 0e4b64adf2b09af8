#include "cluster/installed/network/vip_link.h"

#include <arpa/inet.h>
#include <errno.h>
#include <net/if.h>
#include <netinet/icmp6.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <linux/rtnetlink.h>

#include "base/ndp.h"
#include "cluster/installed/machine/address.h"
#include "cluster/script/deadline.h"

enum { PROBES = 3, PROBE_MS = 100 };

struct address_request {
    struct nlmsghdr header;
    struct ifaddrmsg message;
    struct rtattr lifetime_header;
    struct ifa_cacheinfo lifetime;
    struct rtattr flags_header;
    uint32_t flags;
    struct rtattr local_header;
    struct in6_addr local; /* with IPv4, the message ends after four of these bytes */
};

/* An IPv6 address is added as deprecated, so that it is never the source of a new connection. */
static int change(uint16_t type, const char *interface, const char *address, unsigned lifetime_s)
{
    bool is_six = address_is_six(address);
    unsigned char len = is_six ? sizeof(struct in6_addr) : sizeof(in_addr_t);
    struct address_request request = {
        .header = {.nlmsg_len = (uint32_t)offsetof(struct address_request, local) + len,
                   .nlmsg_type = type,
                   .nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK |
                                  (type == RTM_NEWADDR ? NLM_F_CREATE | NLM_F_REPLACE : 0)},
        .message = {.ifa_family = is_six ? AF_INET6 : AF_INET,
                    .ifa_prefixlen = is_six ? 128 : 32,
                    .ifa_index = if_nametoindex(interface)},
        .lifetime_header = {RTA_LENGTH(sizeof request.lifetime), IFA_CACHEINFO},
        .lifetime = {.ifa_prefered = is_six ? 0 : lifetime_s, .ifa_valid = lifetime_s},
        .flags_header = {RTA_LENGTH(sizeof request.flags), IFA_FLAGS},
        .flags = is_six ? IFA_F_NODAD | IFA_F_NOPREFIXROUTE : 0,
        .local_header = {(unsigned short)RTA_LENGTH(len), IFA_LOCAL}};
    struct {
        struct nlmsghdr header;
        struct nlmsgerr result;
    } answer = {0};
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    int err;

    if (fd < 0) {
        return errno;
    }
    (void)inet_pton(request.message.ifa_family, address, &request.local);
    if (send(fd, &request, request.header.nlmsg_len, 0) < 0 ||
        recv(fd, &answer, sizeof answer, 0) < 0) {
        err = errno;
    } else {
        err = -answer.result.error;
    }
    (void)close(fd);
    return err;
}

int vip_link_add(const char *interface, const char *address, unsigned lifetime_s)
{
    return change(RTM_NEWADDR, interface, address, lifetime_s);
}

int vip_link_remove(const char *interface, const char *address)
{
    return change(RTM_DELADDR, interface, address, 0);
}

/* Broadcasts an ARP request on a packet socket. */
static int send_request(int fd, const char *interface, in_addr_t sender, in_addr_t target)
{
    struct sockaddr_ll everyone = {.sll_family = AF_PACKET,
                                   .sll_protocol = htons(ETH_P_ARP),
                                   .sll_ifindex = (int)if_nametoindex(interface),
                                   .sll_halen = ETH_ALEN};
    struct ether_arp arp = {.ea_hdr = {.ar_hrd = htons(ARPHRD_ETHER),
                                       .ar_pro = htons(ETH_P_IP),
                                       .ar_hln = ETH_ALEN,
                                       .ar_pln = sizeof(in_addr_t),
                                       .ar_op = htons(ARPOP_REQUEST)}};
    struct ifreq device = {0};

    (void)snprintf(device.ifr_name, sizeof device.ifr_name, "%s", interface);
    if (ioctl(fd, SIOCGIFHWADDR, &device) != 0) {
        return errno;
    }
    memset(everyone.sll_addr, 0xff, ETH_ALEN);
    memcpy(arp.arp_sha, device.ifr_hwaddr.sa_data, ETH_ALEN);
    memcpy(arp.arp_spa, &sender, sizeof sender);
    memcpy(arp.arp_tpa, &target, sizeof target);
    return sendto(fd, &arp, sizeof arp, 0, (const struct sockaddr *)&everyone, sizeof everyone) < 0
               ? errno
               : 0;
}

int vip_link_announce(const char *interface, const char *address)
{
    const union address_socket ip = address_to_socket(address, 0);
    bool is_six = address_is_six(address);
    int fd = is_six ? ndp_open(false) : socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int err;

    if (fd < 0) {
        return errno;
    }
    err = is_six ? ndp_advertise(fd, if_nametoindex(interface), &ip.six.sin6_addr, NULL)
                 : send_request(fd, interface, inet_addr(address), inet_addr(address));
    (void)close(fd);
    return err;
}

/* Reads one packet. */
static bool is_claimed(int fd, const union address_socket *ip)
{
    struct nd_neighbor_advert advert;
    struct ether_arp arp;

    if (ip->any.sa_family == AF_INET6) {
        return recv(fd, &advert, sizeof advert, 0) == (ssize_t)sizeof advert &&
               IN6_ARE_ADDR_EQUAL(&advert.nd_na_target, &ip->six.sin6_addr);
    }
    return recv(fd, &arp, sizeof arp, 0) == (ssize_t)sizeof arp &&
           memcmp(arp.arp_spa, &ip->four.sin_addr, sizeof arp.arp_spa) == 0;
}

static bool hears_from(int fd, const union address_socket *ip)
{
    uint64_t end_ms = deadline_now_ms() + PROBE_MS;
    struct pollfd readable = {.fd = fd, .events = POLLIN};

    for (uint64_t now_ms = deadline_now_ms(); now_ms < end_ms; now_ms = deadline_now_ms()) {
        if (poll(&readable, 1, (int)(end_ms - now_ms)) == 1 && is_claimed(fd, ip)) {
            return true;
        }
    }
    return false;
}

int vip_link_probe(const char *interface, const char *address)
{
    const struct sockaddr_ll local = {.sll_family = AF_PACKET,
                                      .sll_protocol = htons(ETH_P_ARP),
                                      .sll_ifindex = (int)if_nametoindex(interface)};
    const union address_socket ip = address_to_socket(address, 0);
    bool is_six = address_is_six(address);
    int fd = is_six ? ndp_open(true) : socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int err;

    if (fd < 0) {
        return errno;
    }
    err = is_six || bind(fd, (const struct sockaddr *)&local, sizeof local) == 0 ? 0 : errno;
    for (int i = 0; err == 0 && i < PROBES; i++) {
        err = is_six ? ndp_solicit(fd, if_nametoindex(interface), &ip.six.sin6_addr)
                     : send_request(fd, interface, INADDR_ANY, inet_addr(address));
        if (err == 0 && hears_from(fd, &ip)) {
            err = EADDRINUSE;
        }
    }
    (void)close(fd);
    return err;
}
