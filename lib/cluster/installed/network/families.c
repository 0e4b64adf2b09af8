#include "cluster/installed/network/families.h"

#include <stdio.h>
#include <stdlib.h>

#include "cluster/installed/machine/address.h"
#include "cluster/plan/plan.h"
#include "cluster/script/files.h"
#include "cluster/script/resolvers.h"
#include "kube/object/text/ip.h"

/* Unspecified, loopback, link-local and multicast. */
#define UNROUTED_SIX "::/96,fe80::/10,ff00::/8"

/* The arrays are by family, IPv4 first. */
struct range_kind {
    const char *defaults[2];
    unsigned least_bits[2];
    unsigned most_bits[2];
};

/* A node gets a /24 and a /64. */
static const struct range_kind pods = {{"10.244.0.0/16", "fd00:10:244::/56"}, {8, 48}, {24, 64}};
static const struct range_kind services = {
    {PLAN_SERVICE_CIDR, "fd00:10:96::/112"}, {12, 108}, {28, 124}};

static bool is_dual(const char *list)
{
    return strchr(list, ',') != NULL;
}

static bool cluster_has(const struct cluster_state *cluster, bool is_six)
{
    return address_of_family(cluster->service_cidr, is_six) != NULL;
}

/* --- settings --------------------------------------------------------------------------------- */

static bool spell_address(const char *key, yyjson_mut_val *item, char ret_text[KUBE_IP_TEXT_MAX])
{
    const char *text = json_str(item, "");
    struct kube_ip ip;

    if (!address_is_valid(text) || !kube_ip_parse(view_str(text), &ip) ||
        address_ranges_overlap("0.0.0.0,127.0.0.0/8," UNROUTED_SIX, text)) {
        return fail("%s: %s is not an %s address that other machines can reach", key,
                    json_text(item), address_family(address_is_six(text)));
    }
    (void)kube_ip_print(&ip, ret_text);
    return true;
}

static bool spell_range(const char *key,
                        yyjson_mut_val *item,
                        const struct range_kind *kind,
                        char ret_text[KUBE_IP_TEXT_MAX])
{
    bool six = address_is_six(json_str(item, ""));
    struct kube_ip_range range;
    struct kube_ip_range masked;

    if (!kube_ip_range_parse(kube_json_str(item), &range) || range.ip.is_mapped ||
        range.bits < kind->least_bits[six] || range.bits > kind->most_bits[six]) {
        return fail("%s: %s is not one %s range with a prefix length of %u to %u", key,
                    json_text(item), address_family(six), kind->least_bits[six],
                    kind->most_bits[six]);
    }
    masked = kube_ip_range_masked(&range);
    (void)kube_ip_range_print(&masked, ret_text);
    if (address_ranges_overlap(UNROUTED_SIX, ret_text)) {
        return fail("%s: %s cannot be routed; use a range such as %s", key, json_text(item),
                    kind->defaults[six]);
    }
    return memcmp(range.ip.bytes, masked.ip.bytes, KUBE_IP_BYTES) == 0 ||
           fail("%s: %s is not the start of a range; did you mean %s?", key, json_text(item),
                ret_text);
}

/* `kind` is NULL for addresses. */
static bool check_list(const char *key, yyjson_mut_val *value, const struct range_kind *kind)
{
    yyjson_mut_val *items = yyjson_mut_is_arr(value) ? value : address_split(json_str(value, ""));
    const char *list = "";

    JSON_EACH(item, items) {
        char text[KUBE_IP_TEXT_MAX] = "";

        if (!(kind == NULL ? spell_address(key, item, text) : spell_range(key, item, kind, text))) {
            return false;
        }
        if (address_of_family(list, address_is_six(text)) != NULL) {
            return fail("%s: %s has %s twice; give at most one of each family", key,
                        json_text(value), address_family(address_is_six(text)));
        }
        list = textf("%s%s%s", list, *list == '\0' ? "" : ",", text);
    }
    if (*list == '\0') {
        return fail("%s: %s is not %s", key, json_text(value),
                    kind == NULL ? "an address" : "a range");
    }
    return yyjson_mut_set_str(value, list);
}

bool families_check_pods(const char *key, yyjson_mut_val *value)
{
    return check_list(key, value, &pods);
}

bool families_check_services(const char *key, yyjson_mut_val *value)
{
    return check_list(key, value, &services);
}

bool families_check_addresses(const char *key, yyjson_mut_val *value)
{
    return check_list(key, value, NULL);
}

bool families_check_virtual_address(const char *key, yyjson_mut_val *value)
{
    return yyjson_mut_equals_str(value, "") ||
           (check_list(key, value, NULL) &&
            (!is_dual(json_str(value, "")) ||
             fail("%s: give only one address, of either family", key)));
}

static bool
check_in_family(const struct cluster_state *cluster, const char *key, const char *addresses)
{
    const char *ranges = cluster->service_cidr;
    const char *other = address_of_family(addresses, !address_is_six(ranges));

    return other == NULL || is_dual(ranges) ||
           fail("%s: %s is an %s address, but the cluster has only %s ranges", key, other,
                address_family(address_is_six(other)), address_family(address_is_six(ranges)));
}

bool families_check_cluster(const struct cluster_state *cluster)
{
    const char *of_pods = cluster->pod_cidr;
    const char *of_services = cluster->service_cidr;

    if (address_is_six(of_pods) != address_is_six(of_services) ||
        is_dual(of_pods) != is_dual(of_services)) {
        return fail(
            "podCIDR %s and serviceCIDR %s must have the same IP families, in the same order",
            of_pods, of_services);
    }
    if (address_ranges_overlap(of_pods, of_services)) {
        return fail("podCIDR %s and serviceCIDR %s overlap", of_pods, of_services);
    }
    return check_in_family(cluster, "virtualAddress", cluster->virtual_address);
}

static const char *defaults_like(const struct range_kind *kind, const char *list)
{
    bool six = address_is_six(list);

    return is_dual(list) ? textf("%s,%s", kind->defaults[six], kind->defaults[!six])
                         : kind->defaults[six];
}

void families_set_ranges(struct host *h, const struct given *given)
{
    const char *const models[] = {given->address, given->service_cidr, given->pod_cidr};
    const char *model = h->address;

    for (size_t i = 0; i < ARRAY_LEN(models); i++) {
        model = *models[i] != '\0' ? models[i] : model;
    }
    h->cluster.pod_cidr = defaults_like(&pods, model);
    h->cluster.service_cidr = defaults_like(&services, model);
}

/* --- the node's addresses --------------------------------------------------------------------- */

const char *families_given_address(const struct host *h, const struct given *given)
{
    const char *saved = h->address;
    const char *list = given->address;
    const char *address = address_of_family(list, address_is_six(*saved != '\0' ? saved : list));

    return address != NULL ? address : "";
}

/* Prefers the source of the default route. NULL if the interface has no address for a node. */
static const char *choose_on(const struct host *h, const char *interface, bool is_six)
{
    const char *usual = address_default(is_six);
    const char *best = NULL;

    JSON_EACH(item, address_candidates(interface, is_six)) {
        if (!yyjson_mut_equals_str(item, h->cluster.virtual_address) &&
            (best == NULL || yyjson_mut_equals_str(item, usual))) {
            best = json_str(item, "");
        }
    }
    return best;
}

static const char *choose(const struct host *h, const struct given *given, bool is_six)
{
    const char *address = address_of_family(given->address, is_six);
    const char *saved = textf("%s,%s", h->address, h->second_address);

    if (address != NULL && address_interface(address) == NULL) {
        (void)fail("no interface of this machine has the address %s; correct --address or the "
                   "configuration file",
                   address);
        return NULL;
    }
    if (address != NULL && is_six && !json_has(address_candidates(NULL, true), address)) {
        (void)fail("the address %s is temporary or deprecated; choose a lasting one", address);
        return NULL;
    }
    address = address != NULL ? address : address_of_family(saved, is_six);
    address = address != NULL ? address : choose_on(h, h->interface, is_six);
    address = address != NULL ? address : address_default(is_six);
    if (address == NULL) {
        (void)fail("the cluster has the range %s, but this machine has no lasting %s address on "
                   "%s; add one, or choose one of another interface with --address",
                   address_of_family(h->cluster.pod_cidr, is_six), address_family(is_six),
                   h->interface);
    }
    return address;
}

static void set_address(const char **address, const char **its_interface, const char *to)
{
    const char *interface = address_interface(to);

    if (interface != NULL && !text_is(to, *address)) {
        *address = to;
        *its_interface = interface;
    }
}

bool families_place(struct host *h, const struct given *given)
{
    const char *ranges = h->cluster.service_cidr;
    bool six = address_is_six(ranges);
    const char *first =
        check_in_family(&h->cluster, "address", given->address) ? choose(h, given, six) : NULL;
    const char *second = first != NULL && is_dual(ranges) ? choose(h, given, !six) : "";

    if (first == NULL || second == NULL) {
        return false;
    }
    set_address(&h->address, &h->interface, first);
    if (*second == '\0') {
        h->second_address = "";
        return true;
    }
    set_address(&h->second_address, &h->second_interface, second);
    return !text_is(second, h->cluster.virtual_address) ||
           fail("%s is the virtual address; the machine needs another one", second);
}

const char *families_address(const struct host *h, const char *other)
{
    return address_is_six(other) == address_is_six(h->address) ? h->address : h->second_address;
}

const char *families_current_second(const struct host *h)
{
    const char *saved = h->second_address;
    const char *successor = *saved == '\0' || address_interface(saved) != NULL
                                ? NULL
                                : choose_on(h, h->second_interface, address_is_six(saved));

    return successor != NULL ? successor : saved;
}

bool families_follow_second(struct host *h)
{
    const char *saved = h->second_address;
    const char *address = families_current_second(h);

    if (text_is(address, saved)) {
        return true;
    }
    (void)printf("The address has changed from %s to %s.\n", saved, address);
    h->second_address = address;
    return host_save(h);
}

/* --- the machine ------------------------------------------------------------------------------ */

static bool has_name_server_of_six(void)
{
    struct resolvers resolvers;
    char server[KUBE_IP_TEXT_MAX];
    const char *line;

    resolvers_find(&resolvers);
    for (const char *rest = resolvers.text; text_next_line(&rest, &line);) {
        if (sscanf(line, " nameserver %63[0-9a-fA-F:]", server) == 1 && address_is_six(server) &&
            !address_ranges_overlap(UNROUTED_SIX, server)) {
            return true;
        }
    }
    return false;
}

/* Linux fragments the packets of VXLAN over IPv4, but not over IPv6. */
bool families_check_mtu(const struct host *h)
{
    const char *interface = h->interface;
    const char *path = textf("/proc/sys/net/ipv6/conf/%s/mtu", interface);
    long own = strtol(text_of(files_read(path)), NULL, 10);
    long limit = (long)h->cluster.mtu;
    long mtu = limit > 0 && limit < own ? limit : own;

    return !address_is_six(h->address) || !text_is(h->cluster.pod_network, "vxlan") ||
           h->nat.is_behind || mtu == 0 || mtu >= FAMILIES_VXLAN_MTU_MIN ||
           fail("VXLAN over IPv6 needs an MTU of %d, but that of %s is %ld; raise it, choose "
                "keelson init --pod-network routes or wireguard, or put IPv4 ranges first",
                FAMILIES_VXLAN_MTU_MIN, mtu == own ? interface : "the setting mtu", mtu);
}

bool families_check_machine(const struct host *h)
{
    if (!families_check_mtu(h)) {
        return false;
    }
    if (h->is_server && !cluster_has(&h->cluster, false) && !has_name_server_of_six()) {
        (void)fail("warning: pods will resolve only the cluster's names, because they cannot reach "
                   "IPv4 or link-local name servers; add another to /etc/resolv.conf");
    }
    return !cluster_has(&h->cluster, true) ||
           !view_starts_with(files_read("/proc/sys/net/ipv6/conf/default/disable_ipv6"), "1") ||
           fail("IPv6 is disabled for new interfaces, and the pod network needs it. Enable it:\n"
                "  $ echo net.ipv6.conf.default.disable_ipv6=0 >/etc/sysctl.d/zz-ipv6.conf\n"
                "  $ echo 0 >/proc/sys/net/ipv6/conf/default/disable_ipv6");
}
