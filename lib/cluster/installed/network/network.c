#include "cluster/installed/network/network.h"

#include <stdlib.h>

#include "cluster/installed/identity/access.h"
#include "cluster/installed/machine/address.h"
#include "cluster/installed/network/families.h"
#include "cluster/installed/network/firewall.h"
#include "cluster/plan/user_flags.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"
#include "kube/object/json/fields.h"

enum { MTU_MIN = 576, MTU_MAX = 65535, NODE_BITS_MAX = 16 };

static bool has_mode(const struct host *h, const char *mode)
{
    return text_is(h->cluster.pod_network, mode);
}

bool network_check_mtu(const char *key, yyjson_mut_val *value)
{
    const char *text = yyjson_mut_is_str(value) ? json_str(value, "") : json_text(value);
    char *end;
    unsigned long mtu = strtoul(text, &end, 10);

    if (*end != '\0' || (mtu != 0 && mtu < MTU_MIN) || mtu > MTU_MAX) {
        return fail("%s: %s is not 0 or a number of bytes from %d to %d", key, json_text(value),
                    MTU_MIN, MTU_MAX);
    }
    return yyjson_mut_set_uint(value, mtu);
}

bool network_check_merge(const struct cluster_state *cluster, const struct given *given)
{
    bool has_plugin =
        text_is(*given->pod_network != '\0' ? given->pod_network : cluster->pod_network, "none");

    return !has_plugin || given->mtu == 0 ||
           fail("mtu has no effect with podNetwork none; set it in your network plugin");
}

static bool has_module(const char *name)
{
    return files_exists(textf("/sys/module/%s", name)) || run_quietly(ARGS("modprobe", name), NULL);
}

bool network_check_kernel(const struct host *h)
{
    if (has_mode(h, "wireguard") && !has_module("wireguard")) {
        return fail("the kernel has no WireGuard; install its module \"wireguard\"");
    }
    /* A container has no modules, but its host loads this one on demand. */
    return !has_mode(h, "vxlan") || has_module("vxlan") ||
           yyjson_mut_arr_size(files_list("/lib/modules")) == 0 ||
           fail("the kernel has no VXLAN; install its module \"vxlan\", or choose keelson init "
                "--pod-network routes");
}

static struct corev1_node_items list_nodes(struct api *api, size_t limit)
{
    struct api_response r = api_get(api, textf("/api/v1/nodes?limit=%zu", limit));

    return JSON_AS(corev1_node_items, kube_json_get(r.body, "items"));
}

static bool nodes_carry_mode(const struct host *h, struct corev1_node_items nodes)
{
    if (!address_is_six(h->address) || !has_mode(h, "vxlan")) {
        return true;
    }
    ITEMS_EACH(node, nodes) {
        long long mtu = json_decimal(
            kube_json_get(FIELD(node, metadata, annotations).json, "keelson.io/mtu"), "");

        if (mtu > 0 && mtu < FAMILIES_VXLAN_MTU_MIN) {
            return fail("VXLAN over IPv6 needs an MTU of %d, but that of the node %s is %lld",
                        FAMILIES_VXLAN_MTU_MIN, text_of(FIELD_TEXT(node, metadata, name)), mtu);
        }
    }
    return true;
}

bool network_check_change(const struct host *h, const struct cluster_state *before)
{
    struct corev1_node_items nodes = {0};
    struct api *api;

    if (has_mode(h, before->pod_network)) {
        return firewall_check(h, false, false);
    }
    if (has_mode(h, "none") && h->nat.has_tunnel) {
        return fail("workers behind NAT need Keelson's pod network; remove them first");
    }
    if (has_mode(h, "none") || text_is(before->pod_network, "none")) {
        (void)printf("Running pods stay on the old network. Once all nodes are Ready again, drain "
                     "and reboot each machine.\n");
    }
    api = access_open(h);
    if (api != NULL) {
        nodes = list_nodes(api, 0);
    }
    api_close(api);
    return network_check_kernel(h) && nodes_carry_mode(h, nodes) &&
           firewall_check(h, yyjson_mut_arr_size(nodes.json) > 1, true);
}

/* The prefix length of each node's part. */
static long node_bits(const struct cluster_state *cluster, bool is_six)
{
    yyjson_mut_val *flags = cluster->components;
    const char *size = user_flags_get(flags, COMPONENT_CONTROLLERS,
                                      textf("node-cidr-mask-size-ipv%d", is_six ? 6 : 4));
    long bits;

    size = size != NULL || is_six
               ? size
               : user_flags_get(flags, COMPONENT_CONTROLLERS, "node-cidr-mask-size");
    bits = size != NULL ? strtol(size, NULL, 0) : 0;
    return bits > 0 ? bits : is_six ? 64 : 24;
}

static size_t capacity(const struct cluster_state *cluster)
{
    long least = NODE_BITS_MAX;

    JSON_EACH(item, address_split(cluster->pod_cidr)) {
        const char *range = json_str(item, "");
        long bits = node_bits(cluster, address_is_six(range)) -
                    strtol(range + strcspn(range, "/") + 1, NULL, 10);

        least = bits < least ? bits : least;
    }
    return least < 0 ? 0 : (size_t)1 << least;
}

void network_print_capacity(const struct host *h)
{
    size_t n = capacity(&h->cluster);

    if (!has_mode(h, "none")) {
        (void)printf("The pod range %s serves %zu node%s, and cannot be changed later.\n",
                     h->cluster.pod_cidr, n, n == 1 ? "" : "s");
    }
}

/* Servers before 0.4.0 refuse the list, so that the check passes. */
bool network_check_room(const struct host *h, struct api *api)
{
    size_t n = capacity(&h->cluster);
    size_t taken = 0;

    if (has_mode(h, "none")) {
        return true;
    }
    ITEMS_EACH(node, list_nodes(api, 2 * n)) {
        taken += FIELD_TEXT(node, spec, podCIDR).len > 0 &&
                 !field_is(FIELD(node, metadata, name), h->name);
    }
    return taken < n ||
           fail("the pod range %s is full: it serves %zu node%s. Free a part with keelson remove "
                "NODE on a server, or create the cluster again with a wider --pod-cidr",
                h->cluster.pod_cidr, n, n == 1 ? "" : "s");
}

const char *network_only_address(void)
{
    yyjson_mut_val *all = address_candidates(NULL, false);
    const char *choices = "";

    all = yyjson_mut_arr_size(all) > 0 ? all : address_candidates(NULL, true);
    if (yyjson_mut_arr_size(all) == 1) {
        return json_str(yyjson_mut_arr_get_first(all), "");
    }
    JSON_EACH(address, all) {
        choices = textf("%s%s%s", choices, *choices == '\0' ? " " : " or ", json_str(address, ""));
    }
    (void)fail("this machine has no default route; choose its address with --address%s", choices);
    return NULL;
}
