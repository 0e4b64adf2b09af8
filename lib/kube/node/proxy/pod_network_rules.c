/* The nftables rules of the pod network: masquerading, and the filters that guard a tunnel. */
#include "base/view.h"
#include "kube/node/proxy/pod_network_int.h"
#include "kube/object/meta/behind_nat.h"

/* Multicast, broadcast and link-local destinations, which are never masqueraded. */
static const char *const network_near[2] = {"224.0.0.0/4, 255.255.255.255", "fe80::/10, ff00::/8"};

/* The table of one family, while it is written. */
struct rules {
    const struct pod_network *n;
    const struct network_node *here;
    bool is_six;
    const char *ip;              /* "ip", "ip6" */
    char pods[KUBE_IP_TEXT_MAX]; /* this node's; empty: none in this family */
    struct buf *to;
};

enum members { OF_PODS = 1, OF_DIRECT_NODES = 2, OF_ALL_NODES = 4 };

/* `first` is the set's first element, so that it is never empty. */
static void rules_set(const struct rules *r, const char *name, const char *first, unsigned members)
{
    struct kube_keymap_at at = kube_keymap_seek(&r->n->nodes, view_make("", 0));
    const struct proxy_ranges *cluster = &r->n->settings->pods;
    const struct network_node *node;
    char text[KUBE_IP_TEXT_MAX];

    buf_printf(r->to, "set %s {\ntype %s\nflags interval\nauto-merge\nelements = { %s", name,
               r->is_six ? "ipv6_addr" : "ipv4_addr", first);
    if ((members & OF_DIRECT_NODES) != 0 && cluster->has[r->is_six]) {
        (void)kube_ip_range_print(&cluster->of[r->is_six], text);
        buf_printf(r->to, ", %s", text);
    }
    while ((node = kube_keymap_next(&r->n->nodes, &at, NULL)) != NULL) {
        bool is_direct = node == r->here || pod_network_is_direct(r->n, r->here, node, r->is_six);

        if ((members & OF_PODS) != 0 && node->pods.has[r->is_six]) {
            (void)kube_ip_range_print(&node->pods.of[r->is_six], text);
            buf_printf(r->to, ", %s", text);
        }
        if ((members & (is_direct ? OF_DIRECT_NODES | OF_ALL_NODES : OF_ALL_NODES)) != 0 &&
            node->has_address[r->is_six]) {
            (void)kube_ip_print(&node->address[r->is_six], text);
            buf_printf(r->to, ", %s", text);
        }
    }
    buf_append_str(r->to, " }\n}\n");
}

static bool has_node_behind_nat(const struct pod_network *n)
{
    struct kube_keymap_at at = kube_keymap_seek(&n->nodes, view_make("", 0));
    const struct network_node *node;

    while ((node = kube_keymap_next(&n->nodes, &at, NULL)) != NULL && !node->is_behind_nat) {
    }
    return node != NULL;
}

/* Replies must return the way that the request came. So a pod's traffic to the address of a node
 * behind the tunnel, which does not enter it, is masqueraded; and whatever enters it gets a source
 * in this node's pod range.
 *
 * The chain runs after those of services, which clear the masquerade mark. A mark that stayed would
 * pass to the tunnel's outer packet. */
static void rules_masquerade(const struct rules *r, const char *device)
{
    const char *ip = r->ip;

    buf_append_str(r->to, "chain postrouting {\ntype nat hook postrouting priority 110\n");
    if (r->pods[0] != '\0') {
        buf_printf(r->to, "%s saddr %s %s daddr != @cluster masquerade fully-random\n", ip, r->pods,
                   ip);
    }
    if (r->pods[0] != '\0' && device != NULL) {
        buf_printf(r->to, "oifname \"%s\" %s saddr != %s masquerade fully-random\n", device, ip,
                   r->pods);
    }
    if (r->pods[0] != '\0' && has_node_behind_nat(r->n)) {
        buf_printf(r->to, "oifname \"" NAT_DEVICE "\" %s saddr != %s masquerade fully-random\n", ip,
                   r->pods);
    }
    if (r->pods[0] != '\0' && r->n->lacks_bridge_filter) { /* replies would cross the bridge */
        buf_printf(r->to, "ct status dnat %s saddr %s %s daddr %s masquerade fully-random\n", ip,
                   r->pods, ip, r->pods);
    }
    buf_append_str(r->to, "}\n");
}

/* Only nodes may send VXLAN packets. Those that masquerading would give this node's address are
 * not forwarded. The VNI is 96 bits behind the start of the UDP header. */
static void rules_vxlan(const struct rules *r)
{
    char own[KUBE_IP_TEXT_MAX];

    (void)kube_ip_print(&r->here->address[r->is_six], own);
    rules_set(r, "nodes", own, OF_ALL_NODES);
    buf_printf(r->to,
               "chain input {\ntype filter hook input priority -10\n"
               "udp dport %d @th,96,24 %d %s saddr != @nodes drop\n}\n"
               "chain forward {\ntype filter hook forward priority -10\n"
               "udp dport %d @th,96,24 %d ct status dnat drop\n",
               POD_VXLAN_PORT, POD_VXLAN_ID, r->ip, POD_VXLAN_PORT, POD_VXLAN_ID);
    if (r->pods[0] != '\0') {
        buf_printf(r->to, "udp dport %d @th,96,24 %d %s saddr %s %s daddr != @cluster drop\n",
                   POD_VXLAN_PORT, POD_VXLAN_ID, r->ip, r->pods, r->ip);
    }
    buf_append_str(r->to, "}\n");
}

/* Without the device or a node's key, packets would follow the default route unencrypted. */
static void rules_wireguard(const struct rules *r)
{
    static const char both[] = "{ \"" POD_WIREGUARD_DEVICE "\", \"" NAT_DEVICE "\" }";
    const char *devices = has_node_behind_nat(r->n) ? both : "\"" POD_WIREGUARD_DEVICE "\"";

    rules_set(r, "pods", r->pods, OF_PODS);
    buf_printf(r->to,
               "chain encrypted-in {\ntype filter hook prerouting priority -300\n"
               "%s saddr @pods %s saddr != %s iifname != %s drop\n}\n"
               "chain encrypted-out {\ntype filter hook postrouting priority 0\n"
               "%s daddr @pods %s daddr != %s oifname != %s drop\n}\n",
               r->ip, r->ip, r->pods, devices, r->ip, r->ip, r->pods, devices);
}

/* The connections of the API server, the store and the kubelet take the same path as the pods'
 * packets. Both directions are limited, so that this also helps a machine that is about to join. */
static void rules_segments(const struct rules *r)
{
    static const char *const hooks[][2] = {{"input", "iif"}, {"output", "oif"}};
    static const char *const ends[] = {"sport", "dport"};
    unsigned size = r->n->settings->network.mtu_max - (r->is_six ? 60 : 40);

    for (size_t i = 0; i < ARRAY_LEN(hooks); i++) {
        buf_printf(r->to, "chain segments-%s {\ntype filter hook %s priority -150\n", hooks[i][0],
                   hooks[i][0]);
        for (size_t end = 0; end < ARRAY_LEN(ends); end++) {
            buf_printf(r->to,
                       "tcp flags syn %s != lo tcp %s { 2379, 2380, 6443, 6445, 10250 } "
                       "tcp option maxseg size set %u\n",
                       hooks[i][1], ends[end], size);
        }
        buf_append_str(r->to, "}\n");
    }
}

void pod_network_rules(const struct pod_network *n,
                       const struct network_node *here,
                       const struct pod_tunnel *tunnel,
                       struct buf *to)
{
    bool is_encrypted = n->settings->network.mode == POD_NETWORK_WIREGUARD;

    for (int six = 0; six < 2; six++) {
        struct rules r = {n, here, six != 0, six != 0 ? "ip6" : "ip", "", to};
        bool has_vxlan =
            tunnel->device != NULL && !is_encrypted && tunnel->own.address.is_four != r.is_six;

        if (here->pods.has[six]) {
            (void)kube_ip_range_print(&here->pods.of[six], r.pods);
        } else if (!has_vxlan) {
            continue;
        }
        buf_printf(to,
                   "add table %s pod-network\ndelete table %s pod-network\n"
                   "table %s pod-network {\n",
                   r.ip, r.ip, r.ip);
        rules_set(&r, "cluster", network_near[six], OF_PODS | OF_DIRECT_NODES);
        rules_masquerade(&r, tunnel->device);
        if (n->settings->network.mtu_max != 0) {
            rules_segments(&r);
        }
        if (has_vxlan) {
            rules_vxlan(&r);
        } else if (is_encrypted) {
            rules_wireguard(&r);
        }
        buf_append_str(to, "}\n");
    }
}
