#include "kube/node/proxy/driver/device.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <string.h>
#include <sys/socket.h>

int device_open(struct device *d, const char *name)
{
    *d = (struct device){.name = name, .index = if_nametoindex(name)};
    return netlink_open(&d->netlink, NETLINK_ROUTE);
}

void device_close(struct device *d)
{
    netlink_close(&d->netlink);
}

/* --- the interface ---------------------------------------------------------------------------- */

static int device_change(struct device *d, uint16_t type, unsigned flags)
{
    const struct ifinfomsg head = {.ifi_family = AF_UNSPEC};
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message =
        netlink_message(&d->netlink, room, type, NLM_F_ACK | flags, &head, sizeof head);

    mnl_attr_put_strz(message, IFLA_IFNAME, d->name);
    if (type == RTM_NEWLINK) {
        struct nlattr *info = mnl_attr_nest_start(message, IFLA_LINKINFO);

        mnl_attr_put_str(message, IFLA_INFO_KIND, "dummy");
        mnl_attr_nest_end(message, info);
    }
    return netlink_ask(&d->netlink, message, NULL, NULL);
}

int device_make(struct device *d)
{
    int err = 0;

    d->index = if_nametoindex(d->name);
    if (d->index == 0) {
        err = device_change(d, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL);
        d->index = if_nametoindex(d->name);
    }
    return err == EEXIST ? 0 : err;
}

int device_remove(struct device *d)
{
    return d->index == 0 ? 0 : device_change(d, RTM_DELLINK, 0);
}

/* --- its addresses ---------------------------------------------------------------------------- */

struct listing {
    unsigned index;
    bool has_prefixes;
    struct buf *to;
};

static int listed_attribute(const struct nlattr *a, void *ctx)
{
    struct kube_ip *ip = ctx;

    if (mnl_attr_get_type(a) == IFA_ADDRESS) {
        memcpy(ip->bytes + (ip->is_four ? 12 : 0), mnl_attr_get_payload(a),
               ip->is_four ? 4 : KUBE_IP_BYTES);
    }
    return MNL_CB_OK;
}

static int listed_address(const struct nlmsghdr *message, void *ctx)
{
    const struct ifaddrmsg *head = mnl_nlmsg_get_payload(message);
    struct kube_ip ip = {.is_four = head->ifa_family == AF_INET};
    const struct listing *l = ctx;

    if (ip.is_four) {
        ip.bytes[10] = ip.bytes[11] = 0xff;
    }
    if (head->ifa_index == l->index && head->ifa_scope != RT_SCOPE_LINK &&
        mnl_attr_parse(message, sizeof *head, listed_attribute, &ip) == MNL_CB_OK) {
        const struct kube_ip_range range = {ip, head->ifa_prefixlen};

        buf_append(l->to, &range, l->has_prefixes ? sizeof range : sizeof range.ip);
    }
    return MNL_CB_OK;
}

static int addresses_list(struct device *d, bool is_six, struct listing *l)
{
    const struct ifaddrmsg head = {.ifa_family = is_six ? AF_INET6 : AF_INET};
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message =
        netlink_message(&d->netlink, room, RTM_GETADDR, NLM_F_DUMP, &head, sizeof head);
    return netlink_ask(&d->netlink, message, listed_address, l);
}

int device_list(struct device *d, bool is_six, struct buf *to)
{
    return addresses_list(d, is_six, &(struct listing){d->index, false, to});
}

int device_list_subnets(struct device *d, bool is_six, struct buf *to)
{
    return addresses_list(d, is_six, &(struct listing){d->index, true, to});
}

static int address_change(struct device *d, const struct kube_ip *ip, uint16_t type, unsigned flags)
{
    const struct ifaddrmsg head = {.ifa_family = ip->is_four ? AF_INET : AF_INET6,
                                   .ifa_prefixlen = ip->is_four ? 32 : 128,
                                   .ifa_flags = ip->is_four ? 0 : IFA_F_NODAD,
                                   .ifa_index = d->index};
    size_t len = ip->is_four ? 4 : KUBE_IP_BYTES;
    const void *bytes = ip->bytes + (ip->is_four ? 12 : 0);
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message =
        netlink_message(&d->netlink, room, type, NLM_F_ACK | flags, &head, sizeof head);

    mnl_attr_put(message, IFA_LOCAL, len, bytes);
    mnl_attr_put(message, IFA_ADDRESS, len, bytes);
    return netlink_ask(&d->netlink, message, NULL, NULL);
}

int device_add(struct device *d, const struct kube_ip *ip)
{
    int err = address_change(d, ip, RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL);

    return err == EEXIST ? 0 : err;
}

int device_drop(struct device *d, const struct kube_ip *ip)
{
    int err = address_change(d, ip, RTM_DELADDR, 0);

    return err == EADDRNOTAVAIL ? 0 : err;
}
