#include "kube/node/proxy/pod_network.h"

#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/checksum.h"
#include "base/must.h"
#include "base/view.h"
#include "kube/node/proxy/pod_network_int.h"
#include "kube/object/json/source.h"
#include "kube/object/meta/behind_nat.h"

/* Bytes that a tunnel adds over IPv4; IPv6 adds 20 more. */
enum { VXLAN_OVERHEAD = 50, WIREGUARD_OVERHEAD = 60, SIX_OVERHEAD = 20, USUAL_MTU = 1500 };
enum { SIX_MTU_MIN = 1280 };

void pod_network_init(struct pod_network *n,
                      const struct proxy_settings *settings,
                      const char *here)
{
    *n = (struct pod_network){.settings = settings, .here = here};
    kube_keymap_init(&n->nodes);
}

void pod_network_fini(struct pod_network *n)
{
    struct kube_keymap_at at = kube_keymap_seek(&n->nodes, view_make("", 0));
    struct network_node *node;

    while ((node = kube_keymap_next(&n->nodes, &at, NULL)) != NULL) {
        kvs_free(node);
    }
    kube_keymap_fini(&n->nodes);
}

/* --- nodes ------------------------------------------------------------------------------------ */

static void node_read(struct network_node *node, yyjson_val *object)
{
    struct kube_ip_range first;
    struct kube_ip ip;

    proxy_ranges_read(object, &node->pods);
    node->is_six_first =
        kube_ip_range_parse(kube_source_text(yyjson_ptr_get(object, "/spec/podCIDR")), &first) &&
        !first.ip.is_four;
    pod_published_read(yyjson_ptr_get(object, "/metadata/annotations"), &node->published);
    SOURCE_EACH(item, yyjson_ptr_get(object, "/status/addresses")) {
        if (yyjson_equals_str(yyjson_obj_get(item, "type"), "InternalIP") &&
            kube_ip_parse(kube_source_text(yyjson_obj_get(item, "address")), &ip) &&
            !node->has_address[!ip.is_four]) {
            ip.is_mapped = false;
            node->address[!ip.is_four] = ip;
            node->has_address[!ip.is_four] = true;
        }
    }
}

/* The private address of a node behind NAT means nothing on other nodes. */
static void node_read_nat(struct network_node *node, yyjson_val *object, bool is_here)
{
    yyjson_val *annotations = yyjson_ptr_get(object, "/metadata/annotations");
    struct kube_ip ip;

    if (yyjson_obj_get(yyjson_ptr_get(object, "/metadata/labels"), NAT_LABEL) == NULL) {
        return;
    }
    node->is_behind_nat = true;
    node->has_address[0] = node->has_address[1] = false;
    if (is_here && kube_ip_parse(kube_source_get_text(annotations, NAT_ANNOTATION), &ip)) {
        node->address[!ip.is_four] = ip;
        node->has_address[!ip.is_four] = true;
    }
}

/* Nodes update their status often, mostly without a change that matters here. */
static bool node_is_same(const struct network_node *a, const struct network_node *b)
{
    bool is_same =
        proxy_ranges_equal(&a->pods, &b->pods) && pod_published_equal(&a->published, &b->published);

    for (int six = 0; six < 2; six++) {
        is_same = is_same && a->has_address[six] == b->has_address[six] &&
                  memcmp(&a->address[six], &b->address[six], sizeof a->address[six]) == 0;
    }
    return is_same && a->is_behind_nat == b->is_behind_nat;
}

void pod_network_put(struct pod_network *n, struct kvs_view name, yyjson_val *object)
{
    struct network_node *node = kvs_calloc(1, sizeof *node + name.len);
    void *old;

    memcpy(node->name, name.data, name.len);
    node->name_len = name.len;
    node->is_listed = true;
    node_read(node, object);
    node_read_nat(node, object, view_equal_str(name, n->here));
    must(kube_keymap_put(&n->nodes, view_make(node->name, name.len), node, &old));
    n->is_dirty = n->is_dirty || old == NULL || !node_is_same(old, node);
    kvs_free(old);
}

void pod_network_remove(struct pod_network *n, struct kvs_view name)
{
    struct network_node *node = kube_keymap_remove(&n->nodes, name);

    n->is_dirty = n->is_dirty || node != NULL;
    kvs_free(node);
}

void pod_network_list(struct pod_network *n)
{
    struct kube_keymap_at at = kube_keymap_seek(&n->nodes, view_make("", 0));
    struct network_node *node;

    while ((node = kube_keymap_next(&n->nodes, &at, NULL)) != NULL) {
        node->is_listed = false;
    }
}

void pod_network_listed(struct pod_network *n)
{
    struct kube_keymap_at at = kube_keymap_seek(&n->nodes, view_make("", 0));
    struct network_node *node;

    while ((node = kube_keymap_next(&n->nodes, &at, NULL)) != NULL) {
        if (!node->is_listed) {
            struct kvs_view name = view_make(node->name, node->name_len);

            (void)kube_keymap_remove(&n->nodes, name);
            at = kube_keymap_seek(&n->nodes, name);
            n->is_dirty = true;
            kvs_free(node);
        }
    }
}

const struct kube_ip *pod_network_address(const struct pod_network *n, bool is_six)
{
    const struct network_node *here = kube_keymap_get(&n->nodes, view_str(n->here));

    return here != NULL && here->has_address[is_six] ? &here->address[is_six] : NULL;
}

bool pod_network_is_over_six(const struct pod_network *n)
{
    const struct network_node *here = kube_keymap_get(&n->nodes, view_str(n->here));

    return here != NULL && (!here->has_address[0] || (here->is_six_first && here->has_address[1]));
}

const struct pod_published *pod_network_published(const struct pod_network *n)
{
    const struct network_node *here = kube_keymap_get(&n->nodes, view_str(n->here));

    return here != NULL ? &here->published : NULL;
}

/* --- routes ----------------------------------------------------------------------------------- */

int pod_route_compare(const void *a, const void *b)
{
    const struct kube_ip_range *left = &((const struct pod_route *)a)->to;
    const struct kube_ip_range *right = &((const struct pod_route *)b)->to;
    int order = (int)right->ip.is_four - (int)left->ip.is_four;

    if (order == 0) {
        order = memcmp(left->ip.bytes, right->ip.bytes, KUBE_IP_BYTES);
    }
    return order != 0 ? order : (int)left->bits - (int)right->bits;
}

/* Drops duplicate CIDRs, where one node is about to be deleted, and this node's own CIDR. */
static size_t routes_settle(struct pod_route *routes, size_t n, const struct network_node *here)
{
    size_t kept = 0;

    qsort(routes, n, sizeof *routes, pod_route_compare);
    for (size_t i = 0; i < n; i++) {
        bool is_six = !routes[i].to.ip.is_four;
        const struct pod_route own = {.to = here->pods.of[is_six]};

        if ((kept == 0 || pod_route_compare(&routes[kept - 1], &routes[i]) != 0) &&
            !(here->pods.has[is_six] && pod_route_compare(&own, &routes[i]) == 0)) {
            routes[kept++] = routes[i];
        }
    }
    return kept;
}

/* An annotation about an earlier address does not count. */
static bool node_sees(const struct network_node *a, const struct network_node *b, bool is_six)
{
    const struct kube_ip_range *subnet = &a->published.subnets.of[is_six];

    return a->published.subnets.has[is_six] && a->has_address[is_six] && b->has_address[is_six] &&
           memcmp(subnet->ip.bytes, a->address[is_six].bytes, KUBE_IP_BYTES) == 0 &&
           kube_ip_range_has(subnet, &b->address[is_six]);
}

/* Only the Node objects decide, so that both ends agree even if their netmasks differ. */
bool pod_network_is_direct(const struct pod_network *n,
                           const struct network_node *a,
                           const struct network_node *b,
                           bool is_six)
{
    enum pod_network_mode mode = n->settings->network.mode;

    if (a->is_behind_nat || b->is_behind_nat) {
        return false;
    }
    return mode == POD_NETWORK_ROUTES ||
           (mode == POD_NETWORK_AUTO && node_sees(a, b, is_six) && node_sees(b, a, is_six));
}

/* The MAC address follows from the pod range, so nodes need not publish it. */
static struct pod_peer peer_make(const struct network_node *node, bool is_six)
{
    uint64_t sum = checksum64(node->pods.of[!node->pods.has[0]].ip.bytes, KUBE_IP_BYTES, 0);
    struct pod_peer peer = {
        .address = node->address[is_six], .mac = {0x0e}, .key = node->published.key};

    for (unsigned i = 1; i < POD_MAC_BYTES; i++) {
        peer.mac[i] = (unsigned char)(sum >> (8 * i));
    }
    return peer;
}

static unsigned smaller_mtu(unsigned a, unsigned b)
{
    return a == 0 || (b != 0 && b < a) ? b : a;
}

/* A node silently drops a neighbour's packets if they exceed its own MTU. */
static unsigned
shared_mtu(const struct pod_network *n, const struct network_node *here, unsigned own)
{
    struct kube_keymap_at at = kube_keymap_seek(&n->nodes, view_make("", 0));
    unsigned mtu = smaller_mtu(own, n->settings->network.mtu_max);
    const struct network_node *node;

    while ((node = kube_keymap_next(&n->nodes, &at, NULL)) != NULL) {
        mtu = node != here || own == 0 ? smaller_mtu(mtu, node->published.mtu) : mtu;
    }
    return mtu;
}

/* The tunnel runs over the primary family if the node has such an address, and carries both. Mode
 * auto always leaves room for it: a running pod keeps its MTU when a distant node joins. */
static void plan_tunnel(const struct pod_network *n,
                        const struct network_node *here,
                        unsigned mtu,
                        struct pod_tunnel *t)
{
    bool is_wireguard = n->settings->network.mode == POD_NETWORK_WIREGUARD;
    bool is_six = pod_network_is_over_six(n);
    unsigned overhead =
        (is_wireguard ? WIREGUARD_OVERHEAD : VXLAN_OVERHEAD) + (is_six ? SIX_OVERHEAD : 0U);

    t->mtu = mtu;
    if (n->settings->network.mode == POD_NETWORK_ROUTES) {
        return;
    }
    t->mtu = (mtu > overhead ? mtu : USUAL_MTU) - overhead;
    if (here->has_address[is_six] && !here->is_behind_nat) {
        t->device = is_wireguard ? POD_WIREGUARD_DEVICE : POD_VXLAN_DEVICE;
        t->own = peer_make(here, is_six);
        t->own.pods = here->pods;
    }
}

/* The gateway only names a neighbour entry. IPv6 accepts a link-local one without a route to it. */
static struct pod_route route_through(const struct pod_peer *peer, const struct kube_ip_range *to)
{
    struct pod_route route = {.to = *to, .via = to->ip, .peer = peer};

    if (!to->ip.is_four) {
        route.via = (struct kube_ip){.bytes = {0xfe, 0x80}};
        memcpy(route.via.bytes + KUBE_IP_BYTES - POD_MAC_BYTES, peer->mac, POD_MAC_BYTES);
    }
    return route;
}

struct kube_ip pod_network_gateway(const struct kube_ip_range *pods)
{
    struct kube_ip ip = pods->ip;

    ip.bytes[KUBE_IP_BYTES - 1] |= 1;
    return ip;
}

/* The device ignores the gateway, which tells this route from the other kinds. */
static struct pod_route route_relayed(const struct kube_ip_range *to)
{
    const struct kube_ip local = {.bytes = {0xfe, 0x80, [KUBE_IP_BYTES - 1] = 1}};

    return (struct pod_route){
        .to = *to, .via = to->ip.is_four ? pod_network_gateway(to) : local, .is_relayed = true};
}

static void plan_routes(const struct pod_network *n,
                        const struct network_node *here,
                        struct arena *arena,
                        struct pod_network_plan *plan)
{
    struct kube_keymap_at at = kube_keymap_seek(&n->nodes, view_make("", 0));
    struct pod_route *routes = arena_calloc(arena, 2 * n->nodes.count, sizeof *routes);
    struct pod_tunnel *t = &plan->tunnel;
    struct pod_peer *peers =
        arena_calloc(arena, t->device != NULL ? n->nodes.count : 0, sizeof *peers);
    bool needs_key = n->settings->network.mode == POD_NETWORK_WIREGUARD;
    bool over_six = !t->own.address.is_four;
    const struct network_node *node;
    size_t count = 0;

    while ((node = kube_keymap_next(&n->nodes, &at, NULL)) != NULL) {
        struct pod_peer *peer = NULL;

        if (node != here && t->device != NULL && node->has_address[over_six] &&
            (!needs_key || node->published.key.is_set)) {
            peer = &peers[t->n_peers++];
            *peer = peer_make(node, over_six);
        }
        for (int six = 0; six < 2 && node != here; six++) {
            bool is_direct = pod_network_is_direct(n, here, node, six != 0);

            if (node->pods.has[six] && (here->is_behind_nat || node->is_behind_nat)) {
                routes[count++] = route_relayed(&node->pods.of[six]);
            } else if (node->pods.has[six] && is_direct && node->has_address[six]) {
                routes[count++] =
                    (struct pod_route){.to = node->pods.of[six], .via = node->address[six]};
            } else if (node->pods.has[six] && peer != NULL && here->pods.has[six]) {
                routes[count++] = route_through(peer, &node->pods.of[six]);
            }
        }
    }
    plan->routes = routes;
    plan->n_routes = routes_settle(routes, count, here);
    t->peers = peers;
    for (size_t i = 0; i < plan->n_routes; i++) {
        if (routes[i].peer != NULL) {
            struct proxy_ranges *pods = &peers[routes[i].peer - peers].pods;

            pods->of[!routes[i].to.ip.is_four] = routes[i].to;
            pods->has[!routes[i].to.ip.is_four] = true;
        }
    }
}

/* --- configuration ---------------------------------------------------------------------------- */

/* For server/cni: addresses, routes and host ports in one process. */
static void plan_own_config(const struct network_node *here, unsigned mtu, struct buf *to)
{
    char pods[KUBE_IP_TEXT_MAX];
    const char *between = "";

    buf_append_str(to, "{\n"
                       "  \"cniVersion\": \"0.4.0\",\n"
                       "  \"name\": \"pods\",\n"
                       "  \"plugins\": [\n"
                       "    {\n"
                       "      \"type\": \"keelson-cni\",\n"
                       "      \"bridge\": \"cni0\",\n");
    if (mtu > 0) {
        buf_printf(to, "      \"mtu\": %u,\n", mtu);
    }
    buf_append_str(to, "      \"subnets\": [");
    for (int six = 0; six < 2; six++) {
        if (here->pods.has[six]) {
            (void)kube_ip_range_print(&here->pods.of[six], pods);
            buf_printf(to, "%s\"%s\"", between, pods);
            between = ", ";
        }
    }
    buf_append_str(to, "],\n"
                       "      \"capabilities\": {\"portMappings\": true}\n"
                       "    }\n"
                       "  ]\n"
                       "}\n");
}

/* The bridge does not masquerade (ipMasq): it would hide pods from those of other nodes. */
static void plan_config(const struct network_node *here, unsigned mtu, struct buf *to)
{
    static const char *const everywhere[2] = {"0.0.0.0/0", "::/0"};
    char pods[KUBE_IP_TEXT_MAX];
    const char *between = "";

    buf_append_str(to, "{\n"
                       "  \"cniVersion\": \"0.4.0\",\n"
                       "  \"name\": \"pods\",\n"
                       "  \"plugins\": [\n"
                       "    {\n"
                       "      \"type\": \"bridge\",\n"
                       "      \"bridge\": \"cni0\",\n"
                       "      \"isGateway\": true,\n"
                       "      \"forceAddress\": true,\n"
                       "      \"hairpinMode\": true,\n"
                       "      \"ipMasq\": false,\n");
    if (mtu > 0) {
        buf_printf(to, "      \"mtu\": %u,\n", mtu);
    }
    buf_append_str(to, "      \"ipam\": {\n"
                       "        \"type\": \"host-local\",\n"
                       "        \"ranges\": [");
    for (int six = 0; six < 2; six++) {
        if (here->pods.has[six]) {
            (void)kube_ip_range_print(&here->pods.of[six], pods);
            buf_printf(to, "%s[{\"subnet\": \"%s\"}]", between, pods);
            between = ", ";
        }
    }
    buf_append_str(to, "],\n        \"routes\": [");
    between = "";
    for (int six = 0; six < 2; six++) {
        if (here->pods.has[six]) {
            buf_printf(to, "%s{\"dst\": \"%s\"}", between, everywhere[six]);
            between = ", ";
        }
    }
    buf_append_str(to, "]\n"
                       "      }\n"
                       "    },\n"
                       "    {\n"
                       "      \"type\": \"portmap\",\n"
                       "      \"capabilities\": {\"portMappings\": true}\n"
                       "    }\n"
                       "  ]\n"
                       "}\n");
}

/* Moves the buffer's contents into the arena, and frees the buffer. */
static void plan_keep(struct buf *from, struct arena *arena, struct kvs_view *ret_text)
{
    char *copy = arena_strndup(arena, (const char *)from->data, from->len);

    *ret_text = view_make(copy, from->len);
    buf_fini(from);
}

struct pod_network_plan pod_network_plan(struct pod_network *n, unsigned mtu, struct arena *arena)
{
    const struct network_node *here = kube_keymap_get(&n->nodes, view_str(n->here));
    struct pod_network_plan plan = {0};
    struct buf config;
    struct buf rules;

    if (here == NULL || (!here->pods.has[0] && !here->pods.has[1])) {
        n->is_dirty = false;
        return plan;
    }
    plan.pods = here->pods;
    plan_tunnel(n, here, n->settings->network.shares_mtu ? shared_mtu(n, here, mtu) : mtu,
                &plan.tunnel);
    /* With less, an interface loses its IPv6 addresses. The tunnel's packets are then fragmented.
     */
    if (here->pods.has[1] && plan.tunnel.mtu != 0 && plan.tunnel.mtu < SIX_MTU_MIN) {
        plan.tunnel.mtu = SIX_MTU_MIN;
    }
    mtu = plan.tunnel.mtu;
    buf_init(&config);
    buf_init(&rules);
    if (n->has_plugin) {
        plan_own_config(here, mtu, &config);
    } else {
        plan_config(here, mtu, &config);
    }
    pod_network_rules(n, here, &plan.tunnel, &rules);
    plan_routes(n, here, arena, &plan);
    plan_keep(&config, arena, &plan.config);
    plan_keep(&rules, arena, &plan.rules);
    n->is_dirty = false;
    return plan;
}
