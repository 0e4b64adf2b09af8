#include "wire.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/if_bridge.h>
#include <linux/nsfs.h>
#include <linux/rtnetlink.h>
#include <linux/veth.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/checksum.h"
#include "base/path.h"
#include "kube/node/proxy/driver/sysctl.h"
#include "records.h"

static int wire_fail(struct cni_fault *fault, const char *what, const char *name, int why)
{
    return cni_fail(fault, CNI_FAILED, "%s %.100s: %s", what, name, strerror(why));
}

/* --- namespaces ------------------------------------------------------------------------------- */

/* Two networks of one container have two names; so have two containers, but for one in 2^44. */
static void name_link(const struct cni_call *call, char ret_name[IFNAMSIZ])
{
    uint64_t sum = checksum64(call->network, strlen(call->network), 0);

    sum = checksum64(call->environment.container, strlen(call->environment.container), sum);
    sum = checksum64(call->environment.interface, strlen(call->environment.interface), sum);
    (void)snprintf(ret_name, IFNAMSIZ, "veth%011" PRIx64, sum >> 20);
}

/* A file that is no namespace (any more) is what is left of one after a reboot. */
static int open_netns(const char *path)
{
    int fd = path == NULL || path[0] == '\0' ? -1 : open(path, O_RDONLY | O_CLOEXEC);

    if (fd >= 0 && ioctl(fd, NS_GET_NSTYPE) != CLONE_NEWNET) {
        (void)close(fd);
        fd = -1;
    }
    return fd;
}

static bool is_same_file(int a, int b)
{
    struct stat x;
    struct stat y;

    return fstat(a, &x) == 0 && fstat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

/* A socket stays in the namespace in which it was opened. */
static int open_pod(struct wire *w, struct cni_fault *fault)
{
    struct kvs_error ignored;
    int err = setns(w->netns, CLONE_NEWNET) == 0 ? 0 : errno;

    if (err == 0) {
        err = netlink_open(&w->pod, NETLINK_ROUTE);
        /* Where it is on, pods do without IPv6, and the address is refused if they need one. */
        (void)sysctl_set("net/ipv6/conf/default/disable_ipv6", 0, &ignored);
        err = setns(w->home, CLONE_NEWNET) == 0 ? err : errno;
    }
    return err == 0 ? 0 : wire_fail(fault, "failed to enter the pod's namespace", "", err);
}

int wire_open(struct wire *w, const struct cni_call *call, struct cni_fault *fault)
{
    const char *path = call->environment.netns;
    int err;

    *w = (struct wire){.home = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC), .netns = -1};
    name_link(call, w->link);
    err = netlink_open(&w->node, NETLINK_ROUTE);
    if (err != 0 || w->home < 0) {
        return wire_fail(fault, "failed to open", "netlink", err);
    }
    w->netns = open_netns(path);
    if (w->netns < 0) {
        return call->command == CNI_DEL
                   ? 0
                   : cni_fail(fault, CNI_NO_CONTAINER,
                              "CNI_NETNS: %.180s is not a network namespace", path);
    }
    return is_same_file(w->netns, w->home)
               ? cni_fail(fault, CNI_BAD_ENVIRONMENT, "CNI_NETNS is the node's own namespace")
               : open_pod(w, fault);
}

void wire_close(struct wire *w)
{
    netlink_close(&w->node);
    netlink_close(&w->pod);
    if (w->netns >= 0) {
        (void)close(w->netns);
    }
    if (w->home >= 0) {
        (void)close(w->home);
    }
}

/* --- interfaces ------------------------------------------------------------------------------- */

static int found_attribute(const struct nlattr *attribute, void *ctx)
{
    struct wire_end *end = ctx;
    uint16_t type = mnl_attr_get_type(attribute);

    if (type == IFLA_ADDRESS && mnl_attr_get_payload_len(attribute) == WIRE_MAC_BYTES) {
        memcpy(end->mac, mnl_attr_get_payload(attribute), WIRE_MAC_BYTES);
    } else if (type == IFLA_MASTER) {
        end->master = mnl_attr_get_u32(attribute);
    }
    return MNL_CB_OK;
}

static int found_end(const struct nlmsghdr *message, void *ctx)
{
    const struct ifinfomsg *head = mnl_nlmsg_get_payload(message);
    struct wire_end *end = ctx;

    end->index = head->ifi_index;
    end->flags = head->ifi_flags;
    return mnl_attr_parse(message, sizeof *head, found_attribute, end);
}

int wire_find(struct netlink *socket, const char *name, struct wire_end *ret_end)
{
    const struct ifinfomsg head = {.ifi_family = AF_UNSPEC};
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message =
        netlink_message(socket, room, RTM_GETLINK, NLM_F_ACK, &head, sizeof head);
    int err;

    *ret_end = (struct wire_end){0};
    mnl_attr_put_strz(message, IFLA_IFNAME, name);
    err = netlink_ask(socket, message, found_end, ret_end);
    return err == ENODEV ? 0 : err;
}

/* `mac` may be NULL: as it is. */
static int switch_end(struct netlink *socket, int index, bool on, const unsigned char *mac)
{
    const struct ifinfomsg head = {
        .ifi_index = index, .ifi_flags = on ? IFF_UP : 0, .ifi_change = IFF_UP};
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message =
        netlink_message(socket, room, RTM_SETLINK, NLM_F_ACK, &head, sizeof head);

    if (mac != NULL) {
        mnl_attr_put(message, IFLA_ADDRESS, WIRE_MAC_BYTES, mac);
    }
    return netlink_ask(socket, message, NULL, NULL);
}

static int remove_end(struct netlink *socket, const char *name)
{
    const struct ifinfomsg head = {.ifi_family = AF_UNSPEC};
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message =
        netlink_message(socket, room, RTM_DELLINK, NLM_F_ACK, &head, sizeof head);
    int err;

    mnl_attr_put_strz(message, IFLA_IFNAME, name);
    err = netlink_ask(socket, message, NULL, NULL);
    return err == ENODEV ? 0 : err;
}

int wire_loopback(struct wire *w, bool on, struct wire_end *ret_end, struct cni_fault *f)
{
    int err = wire_find(&w->pod, "lo", ret_end);

    if (err == 0 && ((ret_end->flags & IFF_UP) != 0) != on) {
        err = switch_end(&w->pod, ret_end->index, on, NULL);
    }
    return err == 0 ? 0 : wire_fail(f, "failed to set the state of", "lo", err);
}

/* --- addresses -------------------------------------------------------------------------------- */

static size_t ip_len(const struct kube_ip *ip)
{
    return ip->is_four ? 4 : KUBE_IP_BYTES;
}

static const unsigned char *ip_bytes(const struct kube_ip *ip)
{
    return ip->bytes + KUBE_IP_BYTES - ip_len(ip);
}

/* Neighbours that remember who had an address last are right: it has the same one again. */
static void mac_of(const struct kube_ip *ip, unsigned char ret_mac[WIRE_MAC_BYTES])
{
    ret_mac[0] = 0x0a;
    ret_mac[1] = 0x58;
    memcpy(ret_mac + 2, ip->bytes + KUBE_IP_BYTES - 4, 4);
}

static int
change_address(struct netlink *socket, bool add, int index, const struct kube_ip *ip, unsigned bits)
{
    const struct ifaddrmsg head = {.ifa_family = ip->is_four ? AF_INET : AF_INET6,
                                   .ifa_prefixlen = (unsigned char)bits,
                                   .ifa_flags = ip->is_four ? 0 : IFA_F_NODAD,
                                   .ifa_index = (unsigned)index};
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message = netlink_message(
        socket, room, add ? RTM_NEWADDR : RTM_DELADDR,
        NLM_F_ACK | (add ? (unsigned)NLM_F_CREATE | NLM_F_EXCL : 0U), &head, sizeof head);

    mnl_attr_put(message, IFA_LOCAL, ip_len(ip), ip_bytes(ip));
    mnl_attr_put(message, IFA_ADDRESS, ip_len(ip), ip_bytes(ip));
    if (add && ip->is_four) {
        unsigned char last[4];

        for (unsigned i = 0; i < 4; i++) {
            unsigned kept = bits >= 8 * (i + 1) ? 8 : bits <= 8 * i ? 0 : bits - 8 * i;

            last[i] = (unsigned char)(ip_bytes(ip)[i] | (0xffU >> kept));
        }
        mnl_attr_put(message, IFA_BROADCAST, sizeof last, last);
    }
    return netlink_ask(socket, message, NULL, NULL);
}

/* Addresses of one interface and family, beside the wanted one. */
struct addresses {
    int index;
    const struct kube_ip_range *wanted; /* with the whole address */
    bool has_wanted;
    struct kube_ip_range others[8]; /* the rest is for the next call */
    size_t n;
};

static int address_attribute(const struct nlattr *attribute, void *ctx)
{
    struct kube_ip *ip = ctx;

    if (mnl_attr_get_type(attribute) == IFA_ADDRESS &&
        mnl_attr_get_payload_len(attribute) == ip_len(ip)) {
        memcpy(ip->bytes + KUBE_IP_BYTES - ip_len(ip), mnl_attr_get_payload(attribute), ip_len(ip));
    }
    return MNL_CB_OK;
}

static int address_listed(const struct nlmsghdr *message, void *ctx)
{
    const struct ifaddrmsg *head = mnl_nlmsg_get_payload(message);
    struct addresses *a = ctx;
    struct kube_ip_range range = {.ip = a->wanted->ip, .bits = head->ifa_prefixlen};

    if ((int)head->ifa_index != a->index || head->ifa_scope == RT_SCOPE_LINK ||
        mnl_attr_parse(message, sizeof *head, address_attribute, &range.ip) != MNL_CB_OK) {
        return MNL_CB_OK;
    }
    if (range.bits == a->wanted->bits &&
        memcmp(range.ip.bytes, a->wanted->ip.bytes, KUBE_IP_BYTES) == 0) {
        a->has_wanted = true;
    } else if (a->n < ARRAY_LEN(a->others)) {
        a->others[a->n++] = range;
    }
    return MNL_CB_OK;
}

static int list_addresses(struct netlink *socket, struct addresses *a)
{
    const struct ifaddrmsg head = {.ifa_family = a->wanted->ip.is_four ? AF_INET : AF_INET6,
                                   .ifa_index = (unsigned)a->index};
    char room[NETLINK_MESSAGE_BYTES];

    return netlink_ask(socket,
                       netlink_message(socket, room, RTM_GETADDR, NLM_F_DUMP, &head, sizeof head),
                       address_listed, a);
}

/* --- the bridge ------------------------------------------------------------------------------- */

/* With an address of its own, which does not change with the pods that come and go. */
static int make_bridge(struct wire *w, const struct cni_call *call)
{
    const struct ifinfomsg head = {.ifi_family = AF_UNSPEC};
    struct kube_ip gateway = records_gateway(&call->subnets[!call->has_subnet[0]]);
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message = netlink_message(
        &w->node, room, RTM_NEWLINK, NLM_F_ACK | NLM_F_CREATE | NLM_F_EXCL, &head, sizeof head);
    unsigned char mac[WIRE_MAC_BYTES];
    struct nlattr *info;
    int err;

    mac_of(&gateway, mac);
    mnl_attr_put_strz(message, IFLA_IFNAME, call->bridge);
    mnl_attr_put(message, IFLA_ADDRESS, sizeof mac, mac);
    if (call->mtu != 0) {
        mnl_attr_put_u32(message, IFLA_MTU, call->mtu);
    }
    info = mnl_attr_nest_start(message, IFLA_LINKINFO);
    mnl_attr_put_str(message, IFLA_INFO_KIND, "bridge");
    mnl_attr_nest_end(message, info);
    err = netlink_ask(&w->node, message, NULL, NULL);
    return err == EEXIST ? 0 : err; /* another call was first */
}

/* The node's range may have changed since; addresses of others that do not overlap stay. */
static int settle_gateway(struct wire *w, int bridge, const struct kube_ip_range *subnet)
{
    const struct kube_ip_range wanted = {.ip = records_gateway(subnet), .bits = subnet->bits};
    struct addresses a = {.index = bridge, .wanted = &wanted};
    int err = list_addresses(&w->node, &a);

    for (size_t i = 0; err == 0 && i < a.n; i++) {
        if (wanted.ip.is_four || kube_ip_range_has(&a.others[i], &wanted.ip) ||
            kube_ip_range_has(&wanted, &a.others[i].ip)) {
            err = change_address(&w->node, false, bridge, &a.others[i].ip, a.others[i].bits);
            err = err == EADDRNOTAVAIL ? 0 : err;
        }
    }
    if (err == 0 && !a.has_wanted) {
        err = change_address(&w->node, true, bridge, &wanted.ip, wanted.bits);
    }
    return err == EEXIST ? 0 : err;
}

/* A pod could announce itself as the node's IPv6 router (CVE-2020-10749). While the bridge checks
 * that its link-local address is unique, nothing is forwarded to pods. The settings do not exist on
 * a kernel without IPv6. */
static void configure_six(const char *bridge)
{
    struct kvs_error ignored = {0};
    char name[64];

    (void)path_format(name, sizeof name, "net/ipv6/conf/%s/accept_ra", bridge);
    (void)sysctl_set(name, 0, &ignored);
    (void)path_format(name, sizeof name, "net/ipv6/conf/%s/accept_dad", bridge);
    (void)sysctl_set(name, 0, &ignored);
}

int wire_bridge(struct wire *w,
                const struct cni_call *call,
                struct wire_end *ret_bridge,
                struct cni_fault *fault)
{
    struct kvs_error error = {0};
    int err = wire_find(&w->node, call->bridge, ret_bridge);

    if (err == 0 && ret_bridge->index == 0) {
        err = make_bridge(w, call);
        err = err != 0 ? err : wire_find(&w->node, call->bridge, ret_bridge);
    }
    if (err == 0) {
        configure_six(call->bridge);
    }
    if (err == 0 && (ret_bridge->flags & IFF_UP) == 0) {
        err = switch_end(&w->node, ret_bridge->index, true, NULL);
    }
    for (int six = 0; err == 0 && six < 2; six++) {
        if (call->has_subnet[six]) {
            err = settle_gateway(w, ret_bridge->index, &call->subnets[six]);
            if (err == 0 && sysctl_forward(six != 0, &error) != 0) {
                return cni_fail(fault, CNI_FAILED, "%s", error.msg);
            }
        }
    }
    return err == 0 ? 0 : wire_fail(fault, "failed to set up the bridge", call->bridge, err);
}

/* --- the pair --------------------------------------------------------------------------------- */

static int make_pair(struct wire *w, const struct cni_call *call, int bridge)
{
    const struct ifinfomsg head = {.ifi_family = AF_UNSPEC};
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message = netlink_message(
        &w->node, room, RTM_NEWLINK, NLM_F_ACK | NLM_F_CREATE | NLM_F_EXCL, &head, sizeof head);
    struct nlattr *info;
    struct nlattr *data;
    struct nlattr *peer;

    mnl_attr_put_strz(message, IFLA_IFNAME, w->link);
    mnl_attr_put_u32(message, IFLA_MASTER, (uint32_t)bridge);
    if (call->mtu != 0) {
        mnl_attr_put_u32(message, IFLA_MTU, call->mtu);
    }
    info = mnl_attr_nest_start(message, IFLA_LINKINFO);
    mnl_attr_put_str(message, IFLA_INFO_KIND, "veth");
    data = mnl_attr_nest_start(message, IFLA_INFO_DATA);
    peer = mnl_attr_nest_start(message, VETH_INFO_PEER);
    (void)mnl_nlmsg_put_extra_header(message, sizeof head);
    mnl_attr_put_strz(message, IFLA_IFNAME, call->environment.interface);
    mnl_attr_put_u32(message, IFLA_NET_NS_FD, (uint32_t)w->netns);
    if (call->mtu != 0) {
        mnl_attr_put_u32(message, IFLA_MTU, call->mtu);
    }
    mnl_attr_nest_end(message, peer);
    mnl_attr_nest_end(message, data);
    mnl_attr_nest_end(message, info);
    return netlink_ask(&w->node, message, NULL, NULL);
}

/* A pod reaches itself through a service only if the bridge sends packets back where they came
 * from. */
static int allow_hairpin(struct wire *w, int index)
{
    const struct ifinfomsg head = {.ifi_family = AF_BRIDGE, .ifi_index = index};
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message =
        netlink_message(&w->node, room, RTM_SETLINK, NLM_F_ACK, &head, sizeof head);
    struct nlattr *port = mnl_attr_nest_start(message, IFLA_PROTINFO);

    mnl_attr_put_u8(message, IFLA_BRPORT_MODE, 1);
    mnl_attr_nest_end(message, port);
    return netlink_ask(&w->node, message, NULL, NULL);
}

int wire_join(struct wire *w,
              const struct cni_call *call,
              const struct wire_end *bridge,
              struct cni_fault *fault)
{
    struct wire_end old;
    int err = wire_find(&w->node, w->link, &old);

    if (err == 0 && old.index != 0 && (old.flags & IFF_UP) == 0) {
        err = remove_end(&w->node, w->link);
    }
    if (err == 0) {
        err = make_pair(w, call, bridge->index);
    }
    return err == 0 ? 0
           : err == EEXIST
               ? cni_fail(fault, CNI_FAILED, "container %.80s already has an interface %s",
                          call->environment.container, call->environment.interface)
               : wire_fail(fault, "failed to connect the pod to", call->bridge, err);
}

static int add_route(struct netlink *socket, int index, const struct kube_ip *via)
{
    const struct rtmsg head = {.rtm_family = via->is_four ? AF_INET : AF_INET6,
                               .rtm_table = RT_TABLE_MAIN,
                               .rtm_protocol = RTPROT_BOOT,
                               .rtm_scope = RT_SCOPE_UNIVERSE,
                               .rtm_type = RTN_UNICAST};
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message = netlink_message(
        socket, room, RTM_NEWROUTE, NLM_F_ACK | NLM_F_CREATE | NLM_F_EXCL, &head, sizeof head);

    mnl_attr_put(message, RTA_GATEWAY, ip_len(via), ip_bytes(via));
    mnl_attr_put_u32(message, RTA_OIF, (uint32_t)index);
    return netlink_ask(socket, message, NULL, NULL);
}

/* `ret_ends`: the node's, and the pod's. */
int wire_start(struct wire *w,
               const struct cni_call *call,
               const struct kube_ip ips[2],
               struct wire_end *ret_ends,
               struct cni_fault *fault)
{
    int err = wire_find(&w->node, w->link, &ret_ends[0]);
    struct wire_end *pod = &ret_ends[1];

    err = err != 0 ? err : wire_find(&w->pod, call->environment.interface, pod);
    mac_of(&ips[!call->has_subnet[0]], pod->mac);
    err = err != 0 ? err : switch_end(&w->pod, pod->index, true, pod->mac);
    for (int six = 0; err == 0 && six < 2; six++) {
        if (call->has_subnet[six]) {
            const struct kube_ip_range *subnet = &call->subnets[six];
            struct kube_ip gateway = records_gateway(subnet);

            err = change_address(&w->pod, true, pod->index, &ips[six], subnet->bits);
            err = err != 0 ? err : add_route(&w->pod, pod->index, &gateway);
        }
    }
    err = err != 0 ? err : allow_hairpin(w, ret_ends[0].index);
    err = err != 0 ? err : switch_end(&w->node, ret_ends[0].index, true, NULL);
    return err == 0
               ? 0
               : wire_fail(fault, "failed to set up the pod's", call->environment.interface, err);
}

int wire_cut(struct wire *w, const struct cni_call *call, struct cni_fault *fault)
{
    int err = remove_end(&w->node, w->link);

    if (err == 0 && w->netns >= 0) {
        err = remove_end(&w->pod, call->environment.interface);
    }
    return err == 0 ? 0 : wire_fail(fault, "failed to remove", call->environment.interface, err);
}

/* --- checks ----------------------------------------------------------------------------------- */

struct default_route {
    int index;
    bool is_there;
};

static int route_attribute(const struct nlattr *attribute, void *ctx)
{
    struct default_route *r = ctx;

    r->is_there = r->is_there || (mnl_attr_get_type(attribute) == RTA_OIF &&
                                  mnl_attr_get_u32(attribute) == (uint32_t)r->index);
    return MNL_CB_OK;
}

static int route_listed(const struct nlmsghdr *message, void *ctx)
{
    const struct rtmsg *head = mnl_nlmsg_get_payload(message);

    return head->rtm_dst_len != 0 || head->rtm_type != RTN_UNICAST
               ? MNL_CB_OK
               : mnl_attr_parse(message, sizeof *head, route_attribute, ctx);
}

int wire_check(struct wire *w,
               const struct cni_call *call,
               const struct kube_ip *ip,
               struct cni_fault *fault)
{
    const struct rtmsg head = {.rtm_family = ip->is_four ? AF_INET : AF_INET6};
    const char *interface = call->environment.interface;
    const struct kube_ip_range wanted = {.ip = *ip, .bits = call->subnets[!ip->is_four].bits};
    char room[NETLINK_MESSAGE_BYTES];
    char text[KUBE_IP_TEXT_MAX];
    struct wire_end end;
    struct wire_end pod;
    int err = wire_find(&w->node, w->link, &end);

    err = err != 0 ? err : wire_find(&w->pod, interface, &pod);
    if (err == 0 && (end.index == 0 || end.master == 0 || pod.index == 0 ||
                     (end.flags & pod.flags & IFF_UP) == 0)) {
        return cni_fail(fault, CNI_FAILED, "the pod's %s is not connected to %s", interface,
                        call->bridge);
    }
    struct addresses a = {.index = pod.index, .wanted = &wanted};
    struct default_route route = {.index = pod.index};

    err = err != 0 ? err : list_addresses(&w->pod, &a);
    err = err != 0 ? err
                   : netlink_ask(&w->pod,
                                 netlink_message(&w->pod, room, RTM_GETROUTE, NLM_F_DUMP, &head,
                                                 sizeof head),
                                 route_listed, &route);
    if (err != 0) {
        return wire_fail(fault, "failed to inspect", interface, err);
    }
    (void)kube_ip_range_print(&wanted, text);
    return !a.has_wanted
               ? cni_fail(fault, CNI_FAILED, "%s has lost its address %s", interface, text)
           : !route.is_there
               ? cni_fail(fault, CNI_FAILED, "%s has lost its default route", interface)
               : 0;
}
