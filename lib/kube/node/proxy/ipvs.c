/* The plan as IPVS virtual servers. Service addresses are assigned to a dedicated interface of this
 * node, and their traffic is sent to an endpoint:
 *
 *     10.0.0.1:80 --address on kube-ipvs0--> virtual server --scheduler--> endpoint
 *          `--KUBE-CLUSTER-IP and other sets--> a constant number of iptables rules
 *
 * A script has one part for each handler, in dependency order:
 *
 *     *ipset                                            lines of `ipset restore`
 *     *nat, *filter                                     for iptables-restore, only in a full sync
 *     *servers
 *     anew                                              replaces all previous state
 *     serve tcp 10.0.0.1:80 rr 0 10.1.0.1:8080          scheduler, affinity in seconds, endpoints
 *     close tcp 10.0.0.2:80
 *     *addresses
 *     add 10.0.0.1
 *
 * Each part ends with COMMIT. Only the driver knows the node's addresses: it repeats a line with
 * $node for each of them. */
#include <stdio.h>
#include <string.h>

#include "base/view.h"
#include "kube/node/proxy/ipt.h"

/* The kinds of pieces, sets first. The sets have kube-proxy's names. */
enum vs_kind {
    VS_CLUSTER_IP = IPT_KIND_COUNT,
    VS_LOOP_BACK,
    VS_EXTERNAL_IP,
    VS_EXTERNAL_IP_LOCAL,
    VS_LOAD_BALANCER,
    VS_LOAD_BALANCER_LOCAL,
    VS_LOAD_BALANCER_FW,
    VS_LOAD_BALANCER_SOURCE_CIDR,
    VS_NODE_PORT, /* one for each protocol */
    VS_NODE_PORT_LOCAL = VS_NODE_PORT + PROXY_PROTOCOL_COUNT,
    VS_HEALTH = VS_NODE_PORT_LOCAL + PROXY_PROTOCOL_COUNT,
    VS_ADDRESSES,
    VS_SETS_END,
    VS_SERVER = VS_SETS_END, /* "tcp 10.0.0.1:80" */
    VS_ADDRESS,              /* "10.0.0.1" */
};

#define ADDRESS_PORT "hash:ip,port"
#define PORT         "bitmap:port range 0-65535"

static const struct {
    const char *name;
    const char *type;
} vs_sets[VS_SETS_END - IPT_KIND_COUNT] = {
    [VS_CLUSTER_IP - IPT_KIND_COUNT] = {"CLUSTER-IP", ADDRESS_PORT},
    [VS_LOOP_BACK - IPT_KIND_COUNT] = {"LOOP-BACK", "hash:ip,port,ip"},
    [VS_EXTERNAL_IP - IPT_KIND_COUNT] = {"EXTERNAL-IP", ADDRESS_PORT},
    [VS_EXTERNAL_IP_LOCAL - IPT_KIND_COUNT] = {"EXTERNAL-IP-LOCAL", ADDRESS_PORT},
    [VS_LOAD_BALANCER - IPT_KIND_COUNT] = {"LOAD-BALANCER", ADDRESS_PORT},
    [VS_LOAD_BALANCER_LOCAL - IPT_KIND_COUNT] = {"LOAD-BALANCER-LOCAL", ADDRESS_PORT},
    [VS_LOAD_BALANCER_FW - IPT_KIND_COUNT] = {"LOAD-BALANCER-FW", ADDRESS_PORT},
    [VS_LOAD_BALANCER_SOURCE_CIDR -
        IPT_KIND_COUNT] = {"LOAD-BALANCER-SOURCE-CIDR", "hash:ip,port,net"},
    [VS_NODE_PORT + PROXY_TCP - IPT_KIND_COUNT] = {"NODE-PORT-TCP", PORT},
    [VS_NODE_PORT + PROXY_UDP - IPT_KIND_COUNT] = {"NODE-PORT-UDP", PORT},
    [VS_NODE_PORT + PROXY_SCTP - IPT_KIND_COUNT] = {"NODE-PORT-SCTP-HASH", ADDRESS_PORT},
    [VS_NODE_PORT_LOCAL + PROXY_TCP - IPT_KIND_COUNT] = {"NODE-PORT-LOCAL-TCP", PORT},
    [VS_NODE_PORT_LOCAL + PROXY_UDP - IPT_KIND_COUNT] = {"NODE-PORT-LOCAL-UDP", PORT},
    [VS_NODE_PORT_LOCAL + PROXY_SCTP -
        IPT_KIND_COUNT] = {"NODE-PORT-LOCAL-SCTP-HASH", ADDRESS_PORT},
    [VS_HEALTH - IPT_KIND_COUNT] = {"HEALTH-CHECK-NODE-PORT", PORT},
    [VS_ADDRESSES - IPT_KIND_COUNT] = {"IPVS-IPS", "hash:ip"},
};

static const char node_text[] = "$node";

/* --- one port --------------------------------------------------------------------------------- */

/* Adds a set entry: "ip,tcp:80" followed by `more`. */
static void
vs_entry(struct ipt_port *p, unsigned kind, const char *ip, uint16_t port, const char *more)
{
    buf_printf(&p->to->name, "%s,%s:%u%s", ip, p->protocol, port, more);
    proxy_draft_add(p->to, kind, p->port->is_six);
}

static void
vs_serve(struct ipt_port *p, const char *ip, uint16_t number, const struct proxy_targets *targets)
{
    char endpoint[IPT_ENDPOINT_MAX];

    buf_printf(&p->to->name, p->port->is_six ? "%s [%s]:%u" : "%s %s:%u", p->protocol, ip, number);
    buf_printf(&p->to->text, "%s %u", p->settings->ipvs.scheduler, p->port->service->affinity_s);
    for (size_t i = 0; i < targets->n; i++) {
        ipt_endpoint(&targets->all[i], endpoint);
        buf_printf(&p->to->text, " %s", endpoint);
    }
    buf_append_str(&p->to->text, "\n");
    proxy_draft_add(p->to, VS_SERVER, p->port->is_six);
}

/* Assigns the address to this node, and rejects its other ports. */
static void vs_bind(struct ipt_port *p, const char *ip)
{
    static const unsigned kinds[] = {VS_ADDRESSES, VS_ADDRESS};

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        buf_append_str(&p->to->name, ip);
        proxy_draft_add(p->to, kinds[i], p->port->is_six);
    }
}

/* Hairpin: a pod that reaches itself through a service would reply directly, bypassing NAT. */
static void vs_loops(struct ipt_port *p, const struct proxy_targets *targets)
{
    char ip[KUBE_IP_TEXT_MAX];
    char again[KUBE_IP_TEXT_MAX + 1];

    for (size_t i = 0; i < targets->n; i++) {
        if (targets->all[i].may_be_here) {
            (void)kube_ip_print(&targets->all[i].ip, ip);
            (void)snprintf(again, sizeof again, ",%s", ip);
            vs_entry(p, VS_LOOP_BACK, ip, targets->all[i].port, again);
        }
    }
}

/* --- service addresses ------------------------------------------------------------------------ */

static void vs_inside(struct ipt_port *p)
{
    vs_entry(p, VS_CLUSTER_IP, p->cluster_ip, p->port->port, "");
    vs_serve(p, p->cluster_ip, p->port->port, proxy_port_inside(p->port));
    vs_bind(p, p->cluster_ip);
}

/* A virtual server cannot tell pods from other clients. Without local endpoints it uses all of
 * them, so that pods are served; other clients get replies that they do not recognize. */
static const struct proxy_targets *vs_outside(const struct proxy_port *port)
{
    return port->service->external_local && port->local.n > 0 ? &port->local : &port->cluster;
}

/* Restricts the load balancer address to the source ranges. An ipset cannot hold a /0, so that is
 * added as two halves. */
static void vs_restrict(struct ipt_port *p, const char *ip)
{
    const struct proxy_service *s = p->port->service;
    char range[KUBE_IP_TEXT_MAX + 1] = ",";

    vs_entry(p, VS_LOAD_BALANCER_FW, ip, p->port->port, "");
    for (size_t i = 0; i < s->n_source_ranges; i++) {
        const struct kube_ip_range *r = &s->source_ranges[i];

        if (r->ip.is_four == p->port->is_six) {
            continue;
        }
        if (r->bits == 0) {
            vs_entry(p, VS_LOAD_BALANCER_SOURCE_CIDR, ip, p->port->port,
                     r->ip.is_four ? ",0.0.0.0/1" : ",::/1");
            vs_entry(p, VS_LOAD_BALANCER_SOURCE_CIDR, ip, p->port->port,
                     r->ip.is_four ? ",128.0.0.0/1" : ",8000::/1");
        } else {
            (void)kube_ip_range_print(r, range + 1);
            vs_entry(p, VS_LOAD_BALANCER_SOURCE_CIDR, ip, p->port->port, range);
        }
    }
}

static void vs_balancer(struct ipt_port *p, const char *ip)
{
    vs_entry(p, VS_LOAD_BALANCER, ip, p->port->port, "");
    if (p->port->service->external_local) {
        vs_entry(p, VS_LOAD_BALANCER_LOCAL, ip, p->port->port, "");
    }
    if (p->port->service->has_source_ranges) {
        vs_restrict(p, ip);
    }
}

static void vs_node_port(struct ipt_port *p)
{
    const struct proxy_port *port = p->port;
    unsigned protocol = port->protocol;

    for (unsigned local = 0; local <= port->service->external_local; local++) {
        unsigned kind = (local != 0 ? VS_NODE_PORT_LOCAL : VS_NODE_PORT) + protocol;

        if (protocol == PROXY_SCTP) {
            vs_entry(p, kind, node_text, p->node_port, "");
        } else {
            buf_printf(&p->to->name, "%u", p->node_port);
            proxy_draft_add(p->to, kind, port->is_six);
        }
    }
    vs_serve(p, node_text, p->node_port, vs_outside(port));
}

static void vs_describe(const struct proxy_port *port,
                        const struct proxy_settings *settings,
                        struct proxy_draft *to)
{
    struct ipt_port p = ipt_port_make(port, settings, to);
    const struct proxy_service *s = port->service;
    char ip[KUBE_IP_TEXT_MAX];

    vs_inside(&p);
    for (size_t i = 0; i < s->n_external_ips + s->n_balancer_ips; i++) {
        bool is_balancer = i >= s->n_external_ips;
        const struct kube_ip *address =
            is_balancer ? &s->balancer_ips[i - s->n_external_ips] : &s->external_ips[i];

        if (address->is_four == port->is_six) {
            continue;
        }
        (void)kube_ip_print(address, ip);
        if (is_balancer) {
            vs_balancer(&p, ip);
        } else {
            vs_entry(&p, s->external_local ? VS_EXTERNAL_IP_LOCAL : VS_EXTERNAL_IP, ip, port->port,
                     "");
        }
        vs_serve(&p, ip, port->port, vs_outside(port));
        if (!is_balancer || !s->is_at_nodes) { /* other nodes would become unreachable */
            vs_bind(&p, ip);
        }
    }
    for (size_t i = 0; i < PROXY_NODE_PORTS; i++) {
        if ((p.node_port = port->node_ports[i]) != 0) {
            vs_node_port(&p);
        }
    }
    if (s->health_port != 0) {
        buf_printf(&to->name, "%u", s->health_port);
        proxy_draft_add(to, VS_HEALTH, port->is_six);
    }
    vs_loops(&p, &port->cluster);
    vs_loops(&p, &port->local);
}

/* --- scripts ---------------------------------------------------------------------------------- */

void ipt_set_name(bool is_six, const char *name, char ret_name[IPT_SET_MAX])
{
    (void)snprintf(ret_name, IPT_SET_MAX, "%s%s", is_six ? "KUBE-6-" : "KUBE-", name);
}

bool ipt_is_set(const char *name)
{
    char set[IPT_SET_MAX];

    for (size_t i = 0; i < 2 * ARRAY_LEN(vs_sets); i++) {
        ipt_set_name(i % 2 != 0, vs_sets[i / 2].name, set);
        if (strcmp(set, name) == 0) {
            return true;
        }
    }
    return false;
}

static void vs_create(struct buf *to, unsigned kind, bool is_six, const char *name)
{
    const char *type = vs_sets[kind - IPT_KIND_COUNT].type;

    buf_printf(to, "create %s %s", name, type);
    if (strncmp(type, "hash:", 5) == 0) {
        buf_printf(to, " family %s hashsize 1024 maxelem 65536", is_six ? "inet6" : "inet");
    }
    buf_append_str(to, " -exist\n");
}

static void vs_entries(const struct proxy_change *changes,
                       size_t n,
                       unsigned kind,
                       bool is_six,
                       const char *set,
                       struct buf *to)
{
    for (size_t i = 0; i < n; i++) {
        if (changes[i].kind == kind && changes[i].is_six == is_six) {
            buf_printf(to, "%s %s ", changes[i].type == PROXY_REMOVED ? "del" : "add", set);
            buf_append_view(to, changes[i].name);
            buf_append_str(to, " -exist\n");
        }
    }
}

/* Fills a new set and swaps it with the existing one. */
static void vs_replace(const struct proxy_change *changes,
                       size_t n,
                       unsigned kind,
                       bool is_six,
                       const char *set,
                       struct buf *to)
{
    char fresh[IPT_SET_MAX];
    char name[16];

    (void)snprintf(name, sizeof name, "NEW-%u", kind - IPT_KIND_COUNT);
    ipt_set_name(is_six, name, fresh);
    vs_create(to, kind, is_six, set);
    vs_create(to, kind, is_six, fresh);
    buf_printf(to, "flush %s\n", fresh); /* may be left from an interrupted run */
    vs_entries(changes, n, kind, is_six, fresh, to);
    buf_printf(to, "swap %s %s\ndestroy %s\n", fresh, set, fresh);
}

static void vs_write_sets(
    const struct proxy_change *changes, size_t n, bool is_six, bool begins, struct buf *to)
{
    size_t before = to->len;
    size_t head;

    buf_append_str(to, "*ipset\n");
    head = to->len;
    for (unsigned kind = IPT_KIND_COUNT; kind < VS_SETS_END; kind++) {
        char set[IPT_SET_MAX];

        ipt_set_name(is_six, vs_sets[kind - IPT_KIND_COUNT].name, set);
        if (begins) {
            vs_replace(changes, n, kind, is_six, set, to);
        } else {
            vs_entries(changes, n, kind, is_six, set, to);
        }
    }
    if (to->len == head) {
        to->len = before;
    } else {
        buf_append_str(to, "COMMIT\n");
    }
}

/* Writes a line for each change of a kind, prefixed with its verb. */
static void vs_write_part(const struct proxy_change *changes,
                          size_t n,
                          unsigned kind,
                          bool is_six,
                          bool begins,
                          struct buf *to)
{
    bool is_server = kind == VS_SERVER;
    const char *head = is_server ? "*servers\n" : "*addresses\n";
    bool has_begun = begins;

    if (begins) {
        buf_printf(to, "%sanew\n", head);
    }
    for (size_t i = 0; i < n; i++) {
        const struct proxy_change *c = &changes[i];
        bool goes = c->type == PROXY_REMOVED;

        if (c->kind == kind && c->is_six == is_six) {
            buf_append_str(to, has_begun ? "" : head);
            has_begun = true;
            buf_append_str(to, is_server ? (goes ? "close " : "serve ") : (goes ? "del " : "add "));
            buf_append_view(to, c->name);
            buf_append_str(to, c->text.len > 0 ? " " : "\n");
            buf_append_view(to, c->text);
        }
    }
    buf_append_str(to, has_begun ? "COMMIT\n" : "");
}

static void vs_script(const struct proxy_change *changes,
                      size_t n,
                      bool is_six,
                      const struct proxy_settings *settings,
                      const struct proxy_found *found,
                      struct buf *to)
{
    bool begins = found != NULL;

    vs_write_sets(changes, n, is_six, begins, to);
    ipt_script(IPT_IPVS, changes, n, is_six, settings, found, to);
    vs_write_part(changes, n, VS_SERVER, is_six, begins, to);
    vs_write_part(changes, n, VS_ADDRESS, is_six, begins, to);
}

const struct proxy_mode proxy_ipvs = {
    .name = "ipvs", .chains = IPT_IPVS, .describe = vs_describe, .script = vs_script};
