#include "cluster/installed/vip_link.h"

#include <arpa/inet.h>
#include <errno.h>
#include <net/if.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <linux/rtnetlink.h>

#include "cluster/script/deadline.h"

enum { PROBES = 3, PROBE_MS = 100 };

struct address_request {
    struct nlmsghdr header;
    struct ifaddrmsg message;
    struct rtattr local_header;
    in_addr_t local;
    struct rtattr lifetime_header;
    struct ifa_cacheinfo lifetime;
};

static int change(uint16_t type, const char *interface, const char *address, unsigned lifetime_s)
{
    const struct address_request request = {
        .header = {.nlmsg_len = sizeof request,
                   .nlmsg_type = type,
                   .nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK |
                                  (type == RTM_NEWADDR ? NLM_F_CREATE | NLM_F_REPLACE : 0)},
        .message = {.ifa_family = AF_INET,
                    .ifa_prefixlen = 32,
                    .ifa_index = if_nametoindex(interface)},
        .local_header = {RTA_LENGTH(sizeof request.local), IFA_LOCAL},
        .local = inet_addr(address),
        .lifetime_header = {RTA_LENGTH(sizeof request.lifetime), IFA_CACHEINFO},
        .lifetime = {.ifa_prefered = lifetime_s, .ifa_valid = lifetime_s}};
    struct {
        struct nlmsghdr header;
        struct nlmsgerr result;
    } answer = {0};
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    int err;

    if (fd < 0) {
        return errno;
    }
    if (send(fd, &request, sizeof request, 0) < 0 || recv(fd, &answer, sizeof answer, 0) < 0) {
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
    int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int err;

    if (fd < 0) {
        return errno;
    }
    err = send_request(fd, interface, inet_addr(address), inet_addr(address));
    (void)close(fd);
    return err;
}

static bool hears_from(int fd, in_addr_t ip)
{
    uint64_t end_ms = deadline_now_ms() + PROBE_MS;
    struct pollfd readable = {.fd = fd, .events = POLLIN};
    struct ether_arp arp;

    for (uint64_t now_ms = deadline_now_ms(); now_ms < end_ms; now_ms = deadline_now_ms()) {
        if (poll(&readable, 1, (int)(end_ms - now_ms)) == 1 &&
            recv(fd, &arp, sizeof arp, 0) == (ssize_t)sizeof arp &&
            memcmp(arp.arp_spa, &ip, sizeof ip) == 0) {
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
    int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int err;

    if (fd < 0) {
        return errno;
    }
    err = bind(fd, (const struct sockaddr *)&local, sizeof local) == 0 ? 0 : errno;
    for (int i = 0; err == 0 && i < PROBES; i++) {
        err = send_request(fd, interface, INADDR_ANY, inet_addr(address));
        if (err == 0 && hears_from(fd, inet_addr(address))) {
            err = EADDRINUSE;
        }
    }
    (void)close(fd);
    return err;
}
