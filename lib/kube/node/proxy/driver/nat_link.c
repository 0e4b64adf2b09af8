#include "kube/node/proxy/driver/nat_link.h"

#include <linux/rtnetlink.h>
#include <net/if.h>
#include <string.h>

#include "base/error.h"
#include "kube/node/proxy/driver/device.h"
#include "kube/object/meta/behind_nat.h"

/* The packets travel in a TCP stream, so the network below does not limit their size. */
enum { NAT_MTU = 9216 };

static int link_raise(struct device *d)
{
    const struct ifinfomsg head = {
        .ifi_index = (int)d->index, .ifi_flags = IFF_UP, .ifi_change = IFF_UP};
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message =
        netlink_message(&d->netlink, room, RTM_SETLINK, NLM_F_ACK, &head, sizeof head);

    mnl_attr_put_u32(message, IFLA_MTU, NAT_MTU);
    return netlink_ask(&d->netlink, message, NULL, NULL);
}

static int link_set_address(struct device *d, const struct kube_ip_range *pods)
{
    const struct kube_ip wanted = pod_network_gateway(pods);
    BUF(list);
    int why = device_list(d, !wanted.is_four, &list);
    const struct kube_ip *there = (const void *)list.data;

    for (size_t i = 0; i < list.len / sizeof *there && why == 0; i++) {
        if (memcmp(there[i].bytes, wanted.bytes, KUBE_IP_BYTES) != 0) {
            why = device_drop(d, &there[i]);
        }
    }
    return why != 0 ? why : device_add(d, &wanted);
}

int nat_link_apply(const struct proxy_ranges *pods, struct kvs_error *error)
{
    struct device d;
    int why = device_open(&d, NAT_DEVICE);

    if (why == 0 && d.index != 0) {
        why = link_raise(&d);
        for (int six = 0; six < 2 && why == 0; six++) {
            why = pods->has[six] ? link_set_address(&d, &pods->of[six]) : 0;
        }
    }
    device_close(&d);
    return why == 0 ? 0 : error_set(error, KVS_E_UNAVAILABLE, NAT_DEVICE ": %s", strerror(why));
}
