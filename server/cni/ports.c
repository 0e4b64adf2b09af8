#include "ports.h"

#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "kube/node/proxy/driver/conntrack.h"
#include "kube/node/proxy/driver/nft.h"
#include "kube/node/proxy/driver/sysctl.h"

#define ROUTE_LOCALNET "net/ipv4/conf/%s/route_localnet"

/* Clients whose answers would pass the node by: pods of the same bridge, and the node's own
 * loopback. */
static void add_neighbours(const struct cni_call *call, bool is_six, struct buf *to)
{
    char subnet[KUBE_IP_TEXT_MAX];

    buf_append_str(to, is_six ? "{ ::1" : "{ 127.0.0.0/8");
    if (call->has_subnet[is_six]) {
        (void)kube_ip_range_print(&call->subnets[is_six], subnet);
        buf_printf(to, ", %s", subnet);
    }
    buf_append_str(to, " }");
}

/* One line of a record. */
static void
add_port(const struct cni_call *call, const struct kube_ip *pod, const char *line, struct buf *to)
{
    const char *ip = pod->is_four ? "ip" : "ip6";
    char protocol[8] = "";
    char at[KUBE_IP_TEXT_MAX] = "";
    char match[2 * KUBE_IP_TEXT_MAX];
    char target[KUBE_IP_TEXT_MAX];
    struct kube_ip address;
    unsigned host = 0;
    unsigned container = 0;

    if (sscanf(line, "%7[a-z] %u %u %63[0-9a-f.:]", protocol, &host, &container, at) < 3) {
        return;
    }
    (void)kube_ip_print(pod, target);
    (void)snprintf(match, sizeof match, "%s dport %u", protocol, host);
    if (at[0] != '\0' && strcmp(at, "0.0.0.0") != 0 && strcmp(at, "::") != 0 &&
        kube_ip_parse((struct kvs_view){at, strlen(at)}, &address)) {
        (void)snprintf(match, sizeof match, "%s daddr %s %s dport %u", ip, at, protocol, host);
    }
    buf_printf(to, "%s %s saddr ", match, ip);
    add_neighbours(call, !pod->is_four, to);
    buf_append_str(to, " meta mark set meta mark | 0x2000\n");
    buf_printf(to, pod->is_four ? "%s dnat to %s:%u\n" : "%s dnat to [%s]:%u\n", match, target,
               container);
}

static void
add_ports(const struct cni_records *r, const struct cni_call *call, bool is_six, struct buf *to)
{
    for (size_t i = 0; i < r->n; i++) {
        const struct cni_record *record = &r->all[i];

        if (record->is_free || record->ip.is_four == is_six) {
            continue;
        }
        for (const char *line = record->ports; *line != '\0';) {
            add_port(call, &record->ip, line, to);
            line += strcspn(line, "\n");
            line += *line == '\n';
        }
    }
}

void ports_script(const struct cni_records *r,
                  const struct cni_call *call,
                  bool is_six,
                  struct buf *to)
{
    const char *ip = is_six ? "ip6" : "ip";
    size_t begin;
    size_t empty;

    buf_printf(to, "add table %s host-ports\ndelete table %s host-ports\n", ip, ip);
    begin = to->len;
    buf_printf(to, "table %s host-ports {\nchain ports {\n", ip);
    if (is_six) { /* IPv6 cannot route it; if it is refused, a client of localhost tries IPv4 */
        buf_append_str(to, "ip6 daddr ::1 return\n");
    }
    empty = to->len;
    add_ports(r, call, is_six, to);
    if (to->len == empty) {
        to->len = begin; /* nobody needs the table */
        return;
    }
    buf_append_str(to, "}\n"
                       "chain prerouting {\ntype nat hook prerouting priority -99\n"
                       "fib daddr type local jump ports\n}\n"
                       "chain output {\ntype nat hook output priority -99\n"
                       "fib daddr type local jump ports\n}\n"
                       "chain postrouting {\ntype nat hook postrouting priority 99\n"
                       "meta mark & 0x2000 == 0x2000 masquerade\n}\n}\n");
}

/* Lets the node's loopback reach pods. The same setting would let pods reach the node's loopback
 * (CVE-2020-8558), so it is made only behind a guard, in a table that stays as long as it does. */
static int route_loopback(const struct cni_call *call, struct cni_fault *fault)
{
    static const char guard[] =
        "add table ip loopback-guard\ndelete table ip loopback-guard\n"
        "table ip loopback-guard {\nchain input {\ntype filter hook input priority -1\n"
        "ct state established,related accept\nct status dnat accept\n"
        "iif != lo ip daddr 127.0.0.0/8 drop\niif != lo ip saddr 127.0.0.0/8 drop\n}\n}\n";
    struct kvs_error error = {0};
    char name[64];

    if (nft_run(false, false, guard, NULL, &error) != 0) {
        return cni_fail(fault, CNI_FAILED, "host ports: %.200s", error.msg);
    }
    (void)snprintf(name, sizeof name, ROUTE_LOCALNET, call->bridge);
    (void)sysctl_set(name, 1, &error); /* all other ways work without */
    return 0;
}

int ports_apply(const struct cni_records *r, const struct cni_call *call, struct cni_fault *fault)
{
    struct kvs_error error = {0};
    int code = 0;

    for (int six = 0; code == 0 && six < 2; six++) {
        BUF(script);

        ports_script(r, call, six != 0, &script);
        buf_append(&script, "", 1);
        if (nft_run(six != 0, false, (const char *)script.data, NULL, &error) != 0) {
            code = cni_fail(fault, CNI_FAILED, "host ports: %.200s", error.msg);
        }
    }
    if (code == 0 && call->command == CNI_ADD && call->n_ports > 0 && call->has_subnet[0]) {
        code = route_loopback(call, fault);
    }
    return code;
}

int ports_restore(const struct cni_records *r, const struct cni_call *call, struct cni_fault *fault)
{
    struct kvs_error ignored;
    uint64_t is_routed = 0;
    char name[64];
    int code = 0;

    (void)snprintf(name, sizeof name, ROUTE_LOCALNET, call->bridge);
    if (sysctl_get(name, &is_routed, &ignored) == 0 && is_routed != 0) {
        code = route_loopback(call, fault);
    }
    for (size_t i = 0; code == 0 && i < r->n; i++) {
        if (!r->all[i].is_free && r->all[i].ports[0] != '\0') {
            return ports_apply(r, call, fault);
        }
    }
    return code;
}

static uint8_t protocol_number(const char *name)
{
    return strcmp(name, "udp") == 0   ? IPPROTO_UDP
           : strcmp(name, "tcp") == 0 ? IPPROTO_TCP
                                      : IPPROTO_SCTP;
}

void ports_forget(const struct cni_call *call, const struct kube_ip ips[2])
{
    size_t n;

    for (size_t i = 0; i < 2 * call->n_ports; i++) {
        const struct cni_port *port = &call->ports[i / 2];
        bool is_six = i % 2 != 0;
        struct proxy_target target = {.ip = ips[is_six], .port = port->container};
        struct proxy_flow flow = {.is_node_port = true,
                                  .ip = {.is_four = !is_six},
                                  .port = port->host,
                                  .targets = &target,
                                  .n_targets = 1};
        const struct proxy_flows flows = {.all = &flow, .n = 1};

        if (call->has_subnet[is_six] &&
            conntrack_clean(&flows, protocol_number(port->protocol), &n) != 0) {
            return; /* what the kernel remembers ends when the clients pause */
        }
    }
}
