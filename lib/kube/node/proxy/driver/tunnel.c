#include "kube/node/proxy/driver/tunnel.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/error.h"
#include "kube/node/proxy/driver/device.h"
#include "kube/node/proxy/driver/wireguard.h"

/* --- the device ------------------------------------------------------------------------------- */

struct link_state {
    char alias[3 * KUBE_IP_TEXT_MAX];
    unsigned mtu;
    bool is_up;
};

/* The alias records the settings that a device cannot change; with others it is made again. */
static struct link_state link_wanted(const struct pod_tunnel *t, bool is_wireguard)
{
    struct link_state state = {.mtu = t->mtu, .is_up = true};
    char texts[3][KUBE_IP_TEXT_MAX] = {"", "", ""};

    if (!is_wireguard) { /* its sessions survive a change of address */
        (void)kube_ip_print(&t->own.address, texts[2]);
    }
    for (int six = 0; six < 2; six++) {
        if (t->own.pods.has[six]) {
            (void)kube_ip_range_print(&t->own.pods.of[six], texts[six]);
        }
    }
    (void)snprintf(state.alias, sizeof state.alias, "%s,%s,%s", texts[0], texts[1], texts[2]);
    return state;
}

static int link_attribute(const struct nlattr *a, void *ctx)
{
    struct link_state *state = ctx;

    if (mnl_attr_get_type(a) == IFLA_IFALIAS) {
        (void)snprintf(state->alias, sizeof state->alias, "%s", mnl_attr_get_str(a));
    } else if (mnl_attr_get_type(a) == IFLA_MTU) {
        state->mtu = mnl_attr_get_u32(a);
    }
    return MNL_CB_OK;
}

static int link_found(const struct nlmsghdr *message, void *ctx)
{
    const struct ifinfomsg *head = mnl_nlmsg_get_payload(message);

    ((struct link_state *)ctx)->is_up = (head->ifi_flags & IFF_UP) != 0;
    return mnl_attr_parse(message, sizeof *head, link_attribute, ctx);
}

static struct nlmsghdr *link_message(struct device *d, char *room, uint16_t type, unsigned flags)
{
    unsigned up = type == RTM_SETLINK ? IFF_UP : 0;
    const struct ifinfomsg head = {.ifi_flags = up, .ifi_change = up};
    struct nlmsghdr *message =
        netlink_message(&d->netlink, room, type, NLM_F_ACK | flags, &head, sizeof head);

    mnl_attr_put_strz(message, IFLA_IFNAME, d->name);
    return message;
}

/* VXLAN sends from the node's address, which is the one that other nodes accept. */
static int link_make(struct device *d, const struct pod_tunnel *t, bool is_wireguard)
{
    const struct kube_ip *own = &t->own.address;
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message = link_message(d, room, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL);
    struct nlattr *info;
    int err;

    if (!is_wireguard) {
        mnl_attr_put(message, IFLA_ADDRESS, sizeof t->own.mac, t->own.mac);
    }
    info = mnl_attr_nest_start(message, IFLA_LINKINFO);
    mnl_attr_put_str(message, IFLA_INFO_KIND, is_wireguard ? "wireguard" : "vxlan");
    if (!is_wireguard) {
        struct nlattr *data = mnl_attr_nest_start(message, IFLA_INFO_DATA);

        mnl_attr_put_u32(message, IFLA_VXLAN_ID, POD_VXLAN_ID);
        mnl_attr_put_u16(message, IFLA_VXLAN_PORT, htons(POD_VXLAN_PORT));
        mnl_attr_put_u8(message, IFLA_VXLAN_LEARNING, 0);
        netlink_put_ip(message, own->is_four ? IFLA_VXLAN_LOCAL : IFLA_VXLAN_LOCAL6, own);
        mnl_attr_nest_end(message, data);
    }
    mnl_attr_nest_end(message, info);
    err = netlink_ask(&d->netlink, message, NULL, NULL);
    d->index = if_nametoindex(d->name);
    return err;
}

/* The device has the first address of each pod range: the source of the node's own traffic. */
static int link_settle(struct device *d, const struct pod_tunnel *t, bool is_wireguard)
{
    const struct link_state wanted = link_wanted(t, is_wireguard);
    struct link_state now = {0};
    char room[NETLINK_MESSAGE_BYTES];
    int err = d->index == 0 ? 0
                            : netlink_ask(&d->netlink, link_message(d, room, RTM_GETLINK, 0),
                                          link_found, &now);

    if (err == 0 && strcmp(now.alias, wanted.alias) != 0) {
        now = (struct link_state){0};
        err = device_remove(d);
        err = err != 0 ? err : link_make(d, t, is_wireguard);
    }
    if (err == 0 && (!now.is_up || now.mtu != wanted.mtu)) {
        struct nlmsghdr *message = link_message(d, room, RTM_SETLINK, 0);

        mnl_attr_put_u32(message, IFLA_MTU, wanted.mtu);
        mnl_attr_put_str(message, IFLA_IFALIAS, wanted.alias);
        err = netlink_ask(&d->netlink, message, NULL, NULL);
    }
    for (int six = 0; six < 2 && err == 0; six++) {
        err = t->own.pods.has[six] ? device_add(d, &t->own.pods.of[six].ip) : 0;
    }
    return err;
}

/* --- VXLAN peers ------------------------------------------------------------------------------ */

/* A route's gateway and its MAC address; or, with AF_BRIDGE, the node that has this MAC address. */
struct neighbour {
    unsigned char family;
    unsigned char mac[POD_MAC_BYTES];
    struct kube_ip ip;
};

struct neighbours {
    unsigned index;
    struct buf all; /* struct neighbour */
};

static int neighbour_compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct neighbour));
}

static int neighbour_attribute(const struct nlattr *a, void *ctx)
{
    struct neighbour *n = ctx;

    if (mnl_attr_get_type(a) == NDA_DST) {
        netlink_get_ip(a, &n->ip);
    } else if (mnl_attr_get_type(a) == NDA_LLADDR && mnl_attr_get_payload_len(a) == sizeof n->mac) {
        memcpy(n->mac, mnl_attr_get_payload(a), sizeof n->mac);
    }
    return MNL_CB_OK;
}

static int neighbour_listed(const struct nlmsghdr *message, void *ctx)
{
    const struct ndmsg *head = mnl_nlmsg_get_payload(message);
    struct neighbour n = {.family = head->ndm_family};
    struct neighbours *there = ctx;

    if ((unsigned)head->ndm_ifindex == there->index && (head->ndm_state & NUD_PERMANENT) != 0 &&
        mnl_attr_parse(message, sizeof *head, neighbour_attribute, &n) == MNL_CB_OK) {
        buf_append(&there->all, &n, sizeof n);
    }
    return MNL_CB_OK;
}

static int neighbours_list(struct device *d, unsigned char family, struct neighbours *there)
{
    const struct ndmsg head = {.ndm_family = family};
    char room[NETLINK_MESSAGE_BYTES];

    return netlink_ask(
        &d->netlink,
        netlink_message(&d->netlink, room, RTM_GETNEIGH, NLM_F_DUMP, &head, sizeof head),
        neighbour_listed, there);
}

/* Adds or deletes each entry of `all` that is not in `others`, which is sorted. */
static int
neighbours_change(struct device *d, const struct buf *all, const struct buf *others, bool adds)
{
    const struct neighbour *n = (const void *)all->data;
    char room[NETLINK_MESSAGE_BYTES];
    int first = 0;

    for (size_t i = 0; i < all->len / sizeof *n; i++) {
        const struct ndmsg head = {.ndm_family = n[i].family,
                                   .ndm_ifindex = (int)d->index,
                                   .ndm_state = NUD_PERMANENT,
                                   .ndm_flags = n[i].family == AF_BRIDGE ? NTF_SELF : 0};
        struct nlmsghdr *message;
        int err;

        if (others->len > 0 && bsearch(&n[i], others->data, others->len / sizeof *n, sizeof *n,
                                       neighbour_compare) != NULL) {
            continue;
        }
        message = netlink_message(&d->netlink, room, adds ? RTM_NEWNEIGH : RTM_DELNEIGH,
                                  NLM_F_ACK | (adds ? (unsigned)NLM_F_CREATE | NLM_F_REPLACE : 0U),
                                  &head, sizeof head);
        netlink_put_ip(message, NDA_DST, &n[i].ip);
        mnl_attr_put(message, NDA_LLADDR, sizeof n[i].mac, n[i].mac);
        err = netlink_ask(&d->netlink, message, NULL, NULL);
        first = first != 0 || err == ENOENT ? first : err;
    }
    return first;
}

static void neighbours_sort(struct buf *all)
{
    if (all->len > 0) {
        qsort(all->data, all->len / sizeof(struct neighbour), sizeof(struct neighbour),
              neighbour_compare);
    }
}

static int vxlan_settle(struct device *d, const struct pod_network_plan *plan)
{
    struct neighbours there = {.index = d->index};
    BUF(wanted);
    int err;

    buf_init(&there.all);
    for (size_t i = 0; i < plan->n_routes; i++) {
        const struct pod_route *r = &plan->routes[i];

        if (r->peer != NULL) {
            struct neighbour both[] = {{r->via.is_four ? AF_INET : AF_INET6, {0}, r->via},
                                       {AF_BRIDGE, {0}, r->peer->address}};

            memcpy(both[0].mac, r->peer->mac, POD_MAC_BYTES);
            memcpy(both[1].mac, r->peer->mac, POD_MAC_BYTES);
            buf_append(&wanted, both, sizeof both);
        }
    }
    err = neighbours_list(d, AF_UNSPEC, &there);
    err = err != 0 ? err : neighbours_list(d, AF_BRIDGE, &there);
    neighbours_sort(&wanted);
    neighbours_sort(&there.all);
    err = err != 0 ? err : neighbours_change(d, &there.all, &wanted, false);
    err = err != 0 ? err : neighbours_change(d, &wanted, &there.all, true);
    buf_fini(&there.all);
    return err;
}

/* --- both kinds ------------------------------------------------------------------------------- */

int tunnel_remove(const char *kept)
{
    static const char *const names[] = {POD_VXLAN_DEVICE, POD_WIREGUARD_DEVICE};
    int err = 0;

    for (size_t i = 0; i < ARRAY_LEN(names) && err == 0; i++) {
        struct device d;

        if ((kept == NULL || strcmp(names[i], kept) != 0) && if_nametoindex(names[i]) != 0) {
            err = device_open(&d, names[i]);
            err = err != 0 ? err : device_remove(&d);
            device_close(&d);
        }
    }
    return err;
}

int tunnel_apply(const struct pod_network_plan *plan,
                 const struct pod_key *private_key,
                 unsigned *ret_index,
                 struct pod_key *ret_public_key,
                 struct kvs_error *error)
{
    const struct pod_tunnel *t = &plan->tunnel;
    struct device d = {0};
    int why = tunnel_remove(t->device);

    *ret_index = 0;
    *ret_public_key = (struct pod_key){0};
    if (why == 0 && t->device != NULL) {
        why = device_open(&d, t->device);
        why = why != 0 ? why : link_settle(&d, t, private_key != NULL);
    }
    if (why == 0 && t->device != NULL) {
        *ret_index = d.index; /* one peer's failure must not take the others' routes */
        why = private_key != NULL ? wireguard_settle(t, private_key, ret_public_key)
                                  : vxlan_settle(&d, plan);
    }
    device_close(&d);
    if (why == 0) {
        return 0;
    }
    return error_set(error, KVS_E_UNAVAILABLE, "%s: %s",
                     t->device != NULL ? t->device : "removing the old device",
                     why == EOPNOTSUPP ? "the kernel lacks this kind of device" : strerror(why));
}
