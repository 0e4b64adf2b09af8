#include "kube/node/proxy/driver/underlay.h"

#include <errno.h>
#include <ifaddrs.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/path.h"
#include "kube/node/proxy/driver/netlink.h"
#include "kube/node/proxy/driver/routes.h"
#include "kube/node/proxy/driver/sysctl.h"

enum { NOTIFICATION_BYTES = 8192 };

/* NULL if it is of another family. */
static const unsigned char *address_bytes(const struct sockaddr *a, bool is_four)
{
    if (a == NULL || a->sa_family != (is_four ? AF_INET : AF_INET6)) {
        return NULL;
    }
    return is_four ? (const void *)&((const struct sockaddr_in *)(const void *)a)->sin_addr
                   : (const void *)&((const struct sockaddr_in6 *)(const void *)a)->sin6_addr;
}

static unsigned interface_mtu(const char *name)
{
    struct ifreq request = {0};
    int s = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    (void)snprintf(request.ifr_name, sizeof request.ifr_name, "%s", name);
    if (s < 0 || ioctl(s, SIOCGIFMTU, &request) != 0) {
        request.ifr_mtu = 0;
    }
    if (s >= 0) {
        (void)close(s);
    }
    return (unsigned)request.ifr_mtu;
}

/* A router may advertise less than the interface has. */
static unsigned interface_mtu_of_six(const char *name)
{
    struct kvs_error ignored;
    char setting[64];
    uint64_t mtu;

    (void)path_format(setting, sizeof setting, "net/ipv6/conf/%s/mtu", name);
    return sysctl_get(setting, &mtu, &ignored) == 0 ? (unsigned)mtu : interface_mtu(name);
}

bool underlay_find(const struct kube_ip *address, struct underlay *ret_underlay)
{
    size_t len = address->is_four ? 4 : KUBE_IP_BYTES;
    struct ifaddrs *all = NULL;

    *ret_underlay = (struct underlay){0};
    if (getifaddrs(&all) != 0) {
        return false;
    }
    for (const struct ifaddrs *i = all; i != NULL && ret_underlay->mtu == 0; i = i->ifa_next) {
        const unsigned char *bytes = address_bytes(i->ifa_addr, address->is_four);
        const unsigned char *mask = address_bytes(i->ifa_netmask, address->is_four);

        if (bytes != NULL && mask != NULL && (i->ifa_flags & IFF_LOOPBACK) == 0 &&
            memcmp(bytes, address->bytes + KUBE_IP_BYTES - len, len) == 0) {
            *ret_underlay =
                (struct underlay){.index = if_nametoindex(i->ifa_name),
                                  .mtu = address->is_four ? interface_mtu(i->ifa_name)
                                                          : interface_mtu_of_six(i->ifa_name)};
            for (size_t at = 0; at < len; at++) {
                ret_underlay->bits += (unsigned)__builtin_popcount(mask[at]);
            }
        }
    }
    freeifaddrs(all);
    return ret_underlay->mtu > 0;
}

int underlay_watch(struct loop *l, void (*cb)(void *ctx), void *ctx, struct loop_ready **ret_watch)
{
    const struct sockaddr_nl groups = {.nl_family = AF_NETLINK,
                                       .nl_groups = RTMGRP_LINK | RTMGRP_IPV4_IFADDR |
                                                    RTMGRP_IPV4_ROUTE | RTMGRP_IPV6_ROUTE};
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_ROUTE);

    if (fd >= 0 && bind(fd, (const void *)&groups, sizeof groups) != 0) {
        (void)close(fd);
        fd = -1;
    }
    return fd < 0 ? KVS_E_UNAVAILABLE : loop_ready_new(l, fd, cb, ctx, ret_watch);
}

static int link_attribute(const struct nlattr *a, void *ctx)
{
    if (mnl_attr_get_type(a) == IFLA_IFNAME && strncmp(mnl_attr_get_str(a), "veth", 4) != 0) {
        *(bool *)ctx = true;
    }
    return MNL_CB_OK;
}

static int notification_read(const struct nlmsghdr *message, void *ctx)
{
    const struct rtmsg *route = mnl_nlmsg_get_payload(message);
    uint16_t type = message->nlmsg_type;

    if (type == RTM_NEWLINK || type == RTM_DELLINK) {
        return mnl_attr_parse(message, sizeof(struct ifinfomsg), link_attribute, ctx);
    }
    if (type == RTM_NEWADDR || type == RTM_DELADDR || route->rtm_dst_len == 0 ||
        (type == RTM_DELROUTE && route->rtm_protocol == ROUTES_PROTOCOL)) {
        *(bool *)ctx = true;
    }
    return MNL_CB_OK;
}

bool underlay_has_changed(struct loop_ready *watch)
{
    _Alignas(struct nlmsghdr) char room[NOTIFICATION_BYTES];
    ssize_t len = recv(loop_ready_fd(watch), room, sizeof room, 0);
    bool has_changed = len < 0 && errno == ENOBUFS; /* notifications were lost */

    if (len > 0) {
        (void)mnl_cb_run(room, (size_t)len, 0, 0, notification_read, &has_changed);
    }
    return has_changed;
}
