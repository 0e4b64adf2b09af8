/* The plan as iptables rules, with kube-proxy's chains and comments:
 *
 *     KUBE-SERVICES --address and port--> KUBE-SVC-HASH --at random--> KUBE-SEP-HASH --> DNAT
 *          |                                 ^
 *          |--from outside--> KUBE-EXT-HASH -'--only this node's--> KUBE-SVL-HASH --> KUBE-SEP-...
 *          `--> KUBE-NODEPORTS --^
 *
 * Each rule of a shared chain is a separate piece, and is added and removed individually. */
#include <stdio.h>
#include <string.h>

#include "base/view.h"
#include "kube/node/proxy/ipt.h"

enum { IPT_CHAIN_MAX = 32 };

/* --- one port --------------------------------------------------------------------------------- */

static void ipt_name_port(struct ipt_port *p)
{
    char text[IPT_TEXT_MAX + 8];

    (void)snprintf(text, sizeof text, "%s%s", p->name, p->protocol);
    chain_hash(view_str(text), CHAIN_HASH_MAX, p->hash);
}

static void ipt_name_endpoint(const struct ipt_port *p,
                              const struct proxy_target *t,
                              char ret_chain[IPT_CHAIN_MAX])
{
    char text[IPT_TEXT_MAX + 8 + IPT_ENDPOINT_MAX];
    char endpoint[IPT_ENDPOINT_MAX];
    char hash[CHAIN_HASH_MAX + 1];

    ipt_endpoint(t, endpoint);
    (void)snprintf(text, sizeof text, "%s%s%s", p->name, p->protocol, endpoint);
    chain_hash(view_str(text), CHAIN_HASH_MAX, hash);
    (void)snprintf(ret_chain, IPT_CHAIN_MAX, "KUBE-SEP-%s", hash);
}

/* Adds the text so far as the chain KUBE-what-HASH. */
static void ipt_chain(struct ipt_port *p, const char *what)
{
    buf_printf(&p->to->name, "KUBE-%s-%s", what, p->hash);
    proxy_draft_add(p->to, IPT_CHAIN, p->port->is_six);
}

/* Masquerades outside traffic to the cluster IP, so that replies return the same way. */
static void ipt_masquerade(struct ipt_port *p)
{
    char text[IPT_MATCH_MAX];
    const char *pods = ipt_pods(p->settings, p->port->is_six, text);

    if (!p->settings->masquerade_all && pods == NULL) {
        return;
    }
    buf_printf(&p->to->text, "-m comment --comment \"%s cluster IP\" -m %s -p %s -d %s --dport %u",
               p->name, p->protocol, p->protocol, p->cluster_ip, p->port->port);
    if (!p->settings->masquerade_all) {
        buf_printf(&p->to->text, " ! %s", pods);
    }
    buf_append_str(&p->to->text, " -j KUBE-MARK-MASQ\n");
}

/* The chain that chooses among targets; none without them. */
static void ipt_service(struct ipt_port *p, const char *what, const struct proxy_targets *targets)
{
    uint32_t affinity_s = p->port->service->affinity_s;
    struct buf *text = &p->to->text;
    char endpoint[IPT_ENDPOINT_MAX];
    char chain[IPT_CHAIN_MAX];

    if (targets->n == 0) {
        return;
    }
    if (targets == proxy_port_inside(p->port)) {
        ipt_masquerade(p);
    }
    for (size_t i = 0; affinity_s > 0 && i < targets->n; i++) {
        ipt_name_endpoint(p, &targets->all[i], chain);
        ipt_endpoint(&targets->all[i], endpoint);
        buf_printf(text,
                   "-m comment --comment \"%s -> %s\" -m recent --name %s --rcheck --seconds %u "
                   "--reap -j %s\n",
                   p->name, endpoint, chain, affinity_s, chain);
    }
    for (size_t i = 0; i < targets->n; i++) {
        ipt_name_endpoint(p, &targets->all[i], chain);
        ipt_endpoint(&targets->all[i], endpoint);
        buf_printf(text, "-m comment --comment \"%s -> %s\"", p->name, endpoint);
        if (i + 1 < targets->n) {
            buf_printf(text, " -m statistic --mode random --probability %.10f",
                       1.0 / (double)(targets->n - i));
        }
        buf_printf(text, " -j %s\n", chain);
    }
    ipt_chain(p, what);
}

static void ipt_endpoints(struct ipt_port *p, const struct proxy_targets *targets)
{
    struct buf *text = &p->to->text;
    char endpoint[IPT_ENDPOINT_MAX];
    char chain[IPT_CHAIN_MAX];
    char ip[KUBE_IP_TEXT_MAX];

    for (size_t i = 0; i < targets->n; i++) {
        const struct proxy_target *t = &targets->all[i];

        ipt_name_endpoint(p, t, chain);
        ipt_endpoint(t, endpoint);
        (void)kube_ip_print(&t->ip, ip);
        buf_printf(text, "-m comment --comment %s -s %s -j KUBE-MARK-MASQ\n", p->name, ip);
        buf_printf(text, "-m comment --comment %s", p->name);
        if (p->port->service->affinity_s > 0) {
            buf_printf(text, " -m recent --name %s --set", chain);
        }
        buf_printf(text, " -m %s -p %s -j DNAT --to-destination %s\n", p->protocol, p->protocol,
                   endpoint);
        buf_append_str(&p->to->name, chain);
        proxy_draft_add(p->to, IPT_CHAIN, p->port->is_six);
    }
}

/* --- service addresses ------------------------------------------------------------------------ */

static void ipt_inside(struct ipt_port *p)
{
    const struct proxy_targets *targets = proxy_port_inside(p->port);
    char chain[IPT_CHAIN_MAX];

    (void)snprintf(chain, sizeof chain, "KUBE-%s-%s", targets == &p->port->local ? "SVL" : "SVC",
                   p->hash);
    if (targets->n > 0) {
        ipt_at(p, IPT_NAT_SERVICES, " cluster IP", p->cluster_ip, chain);
    } else {
        ipt_at_nobody(p, IPT_FILTER_SERVICES, p->cluster_ip);
    }
}

static bool ipt_has_outside(const struct proxy_port *port)
{
    return port->cluster.n > 0 || (port->service->external_local && port->local.n > 0);
}

/* An external address, or (NULL) the node port. `what`: "EXT", or "FW" with source ranges. */
static void ipt_outside(struct ipt_port *p,
                        const struct kube_ip *address,
                        const char *comment,
                        const char *what)
{
    const struct proxy_port *port = p->port;
    size_t n = port->service->external_local ? port->local.n : port->cluster.n;
    char text[KUBE_IP_TEXT_MAX];
    char chain[IPT_CHAIN_MAX];

    if (address != NULL) {
        (void)kube_ip_print(address, text);
    }
    (void)snprintf(chain, sizeof chain, "KUBE-%s-%s", what, p->hash);
    if (ipt_has_outside(port)) {
        ipt_at(p, address == NULL ? IPT_NAT_NODEPORTS : IPT_NAT_SERVICES, comment,
               address == NULL ? NULL : text, chain);
    }
    if (n == 0) {
        ipt_at_nobody(p, IPT_FILTER_EXTERNAL, address == NULL ? NULL : text);
    }
}

/* Pods and this node reach all endpoints, even through an external address. */
static void ipt_external_local(struct ipt_port *p)
{
    struct buf *text = &p->to->text;
    char text_of_pods[IPT_MATCH_MAX];
    const char *pods = ipt_pods(p->settings, p->port->is_six, text_of_pods);

    if (p->port->cluster.n > 0) {
        if (pods != NULL) {
            buf_printf(text,
                       "-m comment --comment \"pod traffic for %s external destinations\" %s "
                       "-j KUBE-SVC-%s\n",
                       p->name, pods, p->hash);
        }
        buf_printf(text,
                   "-m comment --comment \"masquerade LOCAL traffic for %s external destinations\" "
                   "-m addrtype --src-type LOCAL -j KUBE-MARK-MASQ\n",
                   p->name);
        buf_printf(text,
                   "-m comment --comment \"route LOCAL traffic for %s external destinations\" "
                   "-m addrtype --src-type LOCAL -j KUBE-SVC-%s\n",
                   p->name, p->hash);
    }
    if (p->port->local.n > 0) {
        buf_printf(text, "-j KUBE-SVL-%s\n", p->hash);
    }
}

static void ipt_external_chain(struct ipt_port *p)
{
    if (p->settings->counts_localhost && proxy_port_is_on_node(p->port) && !p->port->is_six) {
        buf_append_str(&p->to->text, IPT_COUNT_LOCALHOST "\n");
    }
    if (p->port->service->external_local) {
        ipt_external_local(p);
    } else {
        buf_printf(&p->to->text,
                   "-m comment --comment \"masquerade traffic for %s external destinations\" "
                   "-j KUBE-MARK-MASQ\n-j KUBE-SVC-%s\n",
                   p->name, p->hash);
    }
    ipt_chain(p, "EXT");
}

/* Restricts the load balancer addresses to the source ranges. A packet that matches none is not
 * translated, and is then dropped. */
static void ipt_firewall(struct ipt_port *p)
{
    const struct proxy_service *s = p->port->service;
    char comment[64];
    char text[KUBE_IP_TEXT_MAX];

    for (size_t i = 0; ipt_has_outside(p->port) && i < s->n_source_ranges; i++) {
        if (s->source_ranges[i].ip.is_four != p->port->is_six) {
            (void)kube_ip_range_print(&s->source_ranges[i], text);
            buf_printf(&p->to->text,
                       "-m comment --comment \"%s loadbalancer IP\" -s %s -j KUBE-EXT-%s\n",
                       p->name, text, p->hash);
        }
    }
    if (ipt_has_outside(p->port)) {
        ipt_chain(p, "FW");
    }
    (void)snprintf(comment, sizeof comment, " traffic not accepted by KUBE-FW-%s", p->hash);
    ipt_at_balancers(p, comment);
}

static void ipt_all_outside(struct ipt_port *p)
{
    const struct proxy_service *s = p->port->service;
    bool is_six = p->port->is_six;
    size_t n_balancers = 0;
    size_t n = 0;

    for (size_t i = 0; i < s->n_external_ips; i++) {
        if (s->external_ips[i].is_four != is_six) {
            ipt_outside(p, &s->external_ips[i], " external IP", "EXT");
            n++;
        }
    }
    for (size_t i = 0; i < s->n_balancer_ips; i++) {
        if (s->balancer_ips[i].is_four != is_six) {
            ipt_outside(p, &s->balancer_ips[i], " loadbalancer IP",
                        s->has_source_ranges ? "FW" : "EXT");
            n_balancers++;
        }
    }
    for (size_t i = 0; i < PROXY_NODE_PORTS; i++) {
        if ((p->node_port = p->port->node_ports[i]) != 0) {
            ipt_outside(p, NULL, "", "EXT");
            n++;
        }
    }
    if (n_balancers > 0 && s->has_source_ranges) {
        ipt_firewall(p);
    }
    if (n + n_balancers > 0 && ipt_has_outside(p->port)) {
        ipt_external_chain(p);
    }
}

static void
ipt_describe(const struct proxy_port *port, const struct proxy_settings *s, struct proxy_draft *to)
{
    struct ipt_port p = ipt_port_make(port, s, to);

    ipt_name_port(&p);
    ipt_inside(&p);
    ipt_all_outside(&p);
    ipt_health(&p);
    ipt_service(&p, "SVC", &port->cluster);
    ipt_service(&p, "SVL", &port->local);
    ipt_endpoints(&p, &port->cluster);
    ipt_endpoints(&p, &port->local);
}

static void write_script(const struct proxy_change *changes,
                         size_t n,
                         bool is_six,
                         const struct proxy_settings *settings,
                         const struct proxy_found *found,
                         struct buf *to)
{
    ipt_script(IPT_IPTABLES, changes, n, is_six, settings, found, to);
}

const struct proxy_mode proxy_iptables = {
    .name = "iptables", .chains = IPT_IPTABLES, .describe = ipt_describe, .script = write_script};
