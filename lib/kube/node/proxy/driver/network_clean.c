/* Removes the pod network from the kernel: what network.c and keelson-cni made. */
#include <errno.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "kube/node/proxy/driver/conntrack.h"
#include "kube/node/proxy/driver/device.h"
#include "kube/node/proxy/driver/forward.h"
#include "kube/node/proxy/driver/network.h"
#include "kube/node/proxy/driver/nft.h"
#include "kube/node/proxy/driver/routes.h"
#include "kube/node/proxy/driver/service_routes.h"
#include "kube/node/proxy/driver/tunnel.h"

struct link {
    char name[IFNAMSIZ];
    unsigned index;
    unsigned master;
    bool is_bridge;
    bool has_our_mac; /* keelson-cni's prefix */
};

static int link_info(const struct nlattr *a, void *ctx)
{
    if (mnl_attr_get_type(a) == IFLA_INFO_KIND) {
        ((struct link *)ctx)->is_bridge = strcmp(mnl_attr_get_str(a), "bridge") == 0;
    }
    return MNL_CB_OK;
}

static int link_attribute(const struct nlattr *a, void *ctx)
{
    struct link *link = ctx;
    uint16_t type = mnl_attr_get_type(a);

    if (type == IFLA_IFNAME) {
        (void)snprintf(link->name, sizeof link->name, "%s", mnl_attr_get_str(a));
    } else if (type == IFLA_MASTER) {
        link->master = mnl_attr_get_u32(a);
    } else if (type == IFLA_ADDRESS && mnl_attr_get_payload_len(a) == POD_MAC_BYTES) {
        link->has_our_mac = memcmp(mnl_attr_get_payload(a), "\x0a\x58", 2) == 0;
    }
    return type == IFLA_LINKINFO ? mnl_attr_parse_nested(a, link_info, link) : MNL_CB_OK;
}

static int link_listed(const struct nlmsghdr *message, void *ctx)
{
    const struct ifinfomsg *head = mnl_nlmsg_get_payload(message);
    struct link link = {.index = (unsigned)head->ifi_index};
    int state = mnl_attr_parse(message, sizeof *head, link_attribute, &link);

    buf_append(ctx, &link, sizeof link);
    return state;
}

static int link_remove(struct device *d, const struct link *link)
{
    int why;

    d->name = link->name;
    d->index = link->index;
    why = device_remove(d);
    return why == ENODEV ? 0 : why;
}

static int bridge_remove(struct device *d,
                         const struct link *bridge,
                         const struct link *all,
                         size_t n,
                         struct buf *pod_ranges)
{
    int why = 0;

    d->index = bridge->index;
    for (int six = 0; six < 2 && why == 0; six++) {
        why = device_list_subnets(d, six != 0, pod_ranges);
        why = why == EOPNOTSUPP ? 0 : why;
    }
    for (size_t i = 0; i < n && why == 0; i++) {
        if (all[i].master == bridge->index && strncmp(all[i].name, "veth", 4) == 0) {
            why = link_remove(d, &all[i]);
        }
    }
    return why != 0 ? why : link_remove(d, bridge);
}

/* Other network add-ons have a cni0 too. It is ours if keelson-cni made it, or if kube-proxy has
 * configured the plugins (`is_configured`). Their subnets are appended to `pod_ranges`. */
static int bridges_remove(bool is_configured, struct buf *pod_ranges)
{
    const struct ifinfomsg head = {.ifi_family = AF_UNSPEC};
    char room[NETLINK_MESSAGE_BYTES];
    const struct link *all;
    struct device d;
    BUF(links);
    int why = device_open(&d, "cni0");

    if (why == 0) {
        why = netlink_ask(
            &d.netlink,
            netlink_message(&d.netlink, room, RTM_GETLINK, NLM_F_DUMP, &head, sizeof head),
            link_listed, &links);
    }
    all = (const void *)links.data;
    for (size_t i = 0, n = links.len / sizeof *all; i < n && why == 0; i++) {
        if (all[i].is_bridge &&
            (all[i].has_our_mac || (is_configured && strcmp(all[i].name, "cni0") == 0))) {
            why = bridge_remove(&d, &all[i], all, n, pod_ranges);
        }
    }
    device_close(&d);
    return why;
}

/* The tables go last: they guard the devices. */
int proxy_network_clean(struct kvs_error *error)
{
    static const char *const tables[] = {"ip pod-network", "ip6 pod-network", "ip host-ports",
                                         "ip6 host-ports", "ip loopback-guard"};
    bool is_there[ARRAY_LEN(tables)];
    char script[64];
    BUF(pod_ranges);
    int why = routes_destinations(&pod_ranges);

    for (size_t i = 0; i < ARRAY_LEN(tables); i++) {
        (void)snprintf(script, sizeof script, "list table %s", tables[i]);
        is_there[i] = nft_run(false, false, script, NULL, error) == 0;
    }
    forward_clean();
    if (routes_apply(NULL, 0, 0, error) != 0 || service_routes_apply(NULL, 0, 0, error) != 0) {
        return error->code;
    }
    why = why != 0 ? why : tunnel_remove(NULL);
    why = why != 0 ? why : bridges_remove(is_there[0] || is_there[1], &pod_ranges);
    if (why != 0) {
        error_set(error, KVS_E_UNAVAILABLE, "failed to remove the devices of the pod network: %s",
                  strerror(why));
    }
    for (size_t i = 0; i < ARRAY_LEN(tables) && error->code == 0; i++) {
        (void)snprintf(script, sizeof script, "delete table %s", tables[i]);
        error->code = is_there[i] ? nft_run(false, false, script, NULL, error) : 0;
    }
    /* Otherwise a client that repeats a port reaches the pod that has the address in the next
     * cluster, or nobody. */
    if (error->code == 0 &&
        conntrack_clean_ranges((const void *)pod_ranges.data,
                               pod_ranges.len / sizeof(struct kube_ip_range)) != 0) {
        error_set(error, KVS_E_UNAVAILABLE,
                  "the pod network is removed, but the conntrack entries of its pods are not");
    }
    return error->code;
}
