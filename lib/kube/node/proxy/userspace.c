/* The plan for userspace mode. The proxy listens on one port for each service port, and on a second
 * one for local endpoints under a Local traffic policy. iptables rules redirect to them:
 *
 *     PREROUTING --> KUBE-PORTALS-CONTAINER --address, port--> REDIRECT --to-ports {tcp ns/web:p}
 *                         `--> KUBE-NODEPORT-CONTAINER --port--^
 *     OUTPUT     --> KUBE-PORTALS-HOST, KUBE-NODEPORT-HOST: the same
 *
 * A port's number is known only once it is open, so the driver substitutes it for the braces. A
 * script begins with the ports:
 *
 *     *listeners
 *     anew                                                 replaces all previous state
 *     listen {tcp ns/web:p} 0 10.1.0.1:8080 10.1.0.2:8080  affinity in seconds, endpoints
 *     close {tcp ns/web:p}
 *     COMMIT */
#include <stdio.h>

#include "kube/node/proxy/ipt.h"

enum { US_LISTENER = IPT_KIND_COUNT, US_KEY_MAX = IPT_TEXT_MAX + 16 };

/* --- one port --------------------------------------------------------------------------------- */

static const char *us_key(const struct ipt_port *p, const struct proxy_targets *targets, char *ret)
{
    (void)snprintf(ret, US_KEY_MAX, "{%s %s%s}", p->protocol, p->name,
                   targets == &p->port->local ? " local" : "");
    return ret;
}

static void us_listen(struct ipt_port *p, const struct proxy_targets *targets)
{
    char endpoint[IPT_ENDPOINT_MAX];
    char key[US_KEY_MAX];

    if (targets->n == 0) {
        return;
    }
    (void)us_key(p, targets, key);
    buf_append_str(&p->to->name, key);
    buf_printf(&p->to->text, "%u", p->port->service->affinity_s);
    for (size_t i = 0; i < targets->n; i++) {
        ipt_endpoint(&targets->all[i], endpoint);
        buf_printf(&p->to->text, " %s", endpoint);
    }
    buf_append_str(&p->to->text, "\n");
    proxy_draft_add(p->to, US_LISTENER, p->port->is_six);
    for (int redirected = 1; redirected >= 0; redirected--) {
        buf_printf(
            &p->to->name,
            "-m comment --comment \"%s\" -m %s -p %s --dport %s -m conntrack %s--ctstate DNAT "
            "-j %s",
            p->name, p->protocol, p->protocol, key, redirected ? "" : "! ",
            redirected ? "ACCEPT" : "REJECT");
        proxy_draft_add(p->to, IPT_PROXY_PORTS, p->port->is_six);
    }
}

/* `ip` NULL: the node port. `who`: another match, or empty. */
static void us_redirect(struct ipt_port *p,
                        enum ipt_kind kind,
                        const char *ip,
                        const char *who,
                        const struct proxy_targets *targets)
{
    struct buf *rule = &p->to->name;
    char key[US_KEY_MAX];

    if (targets->n == 0) {
        return;
    }
    buf_printf(rule, "-m comment --comment \"%s\" -m %s -p %s", p->name, p->protocol, p->protocol);
    if (ip != NULL) {
        buf_printf(rule, " -d %s", ip);
    }
    buf_printf(rule, " --dport %u%s -j REDIRECT --to-ports %s",
               ip == NULL ? p->node_port : p->port->port, who, us_key(p, targets, key));
    proxy_draft_add(p->to, kind, p->port->is_six);
}

/* --- service addresses ------------------------------------------------------------------------ */

static void us_inside(struct ipt_port *p)
{
    const struct proxy_targets *targets = proxy_port_inside(p->port);

    us_redirect(p, IPT_PORTALS_CONTAINER, p->cluster_ip, "", targets);
    us_redirect(p, IPT_PORTALS_HOST, p->cluster_ip, "", targets);
    if (targets->n == 0) {
        ipt_at_nobody(p, IPT_FILTER_SERVICES, p->cluster_ip);
    }
}

/* Pods and this node reach all endpoints, even through an external address. */
static void us_outside(struct ipt_port *p, const char *ip)
{
    const struct proxy_port *port = p->port;
    enum ipt_kind container = ip == NULL ? IPT_NODEPORT_CONTAINER : IPT_PORTALS_CONTAINER;
    const struct proxy_targets *targets = &port->cluster;
    char pods[IPT_MATCH_MAX];
    char who[IPT_MATCH_MAX + 4] = "";

    us_redirect(p, ip == NULL ? IPT_NODEPORT_HOST : IPT_PORTALS_HOST, ip, "", &port->cluster);
    if (port->service->external_local) {
        targets = &port->local;
        if (ipt_pods(p->settings, port->is_six, pods) != NULL) {
            (void)snprintf(who, sizeof who, " %s", pods);
            us_redirect(p, container, ip, who, &port->cluster);
            (void)snprintf(who, sizeof who, " ! %s", pods);
        }
    }
    us_redirect(p, container, ip, who, targets);
    if (targets->n == 0) {
        ipt_at_nobody(p, IPT_FILTER_EXTERNAL, ip);
    }
}

/* A load balancer address with source ranges. Traffic from other sources is dropped. */
static void us_restricted(struct ipt_port *p, const char *ip)
{
    const struct proxy_service *s = p->port->service;
    const struct proxy_targets *targets = s->external_local ? &p->port->local : &p->port->cluster;
    char range[KUBE_IP_TEXT_MAX];
    char who[KUBE_IP_TEXT_MAX + 4];

    for (size_t i = 0; i < s->n_source_ranges; i++) {
        if (s->source_ranges[i].ip.is_four != p->port->is_six) {
            (void)kube_ip_range_print(&s->source_ranges[i], range);
            (void)snprintf(who, sizeof who, " -s %s", range);
            us_redirect(p, IPT_PORTALS_CONTAINER, ip, who, targets);
            us_redirect(p, IPT_PORTALS_HOST, ip, who, targets);
        }
    }
}

/* Returns whether there is any such address. */
static bool us_all_outside(struct ipt_port *p)
{
    const struct proxy_service *s = p->port->service;
    bool is_six = p->port->is_six;
    char text[KUBE_IP_TEXT_MAX];
    size_t n = 0;

    for (size_t i = 0; i < s->n_external_ips + s->n_balancer_ips; i++) {
        bool is_balancer = i >= s->n_external_ips;
        const struct kube_ip *ip =
            is_balancer ? &s->balancer_ips[i - s->n_external_ips] : &s->external_ips[i];

        if (ip->is_four == is_six) {
            continue;
        }
        (void)kube_ip_print(ip, text);
        if (is_balancer && s->has_source_ranges) {
            us_restricted(p, text);
        } else {
            us_outside(p, text);
        }
        n++;
    }
    if (s->has_source_ranges) {
        ipt_at_balancers(p, " traffic not accepted by loadBalancerSourceRanges");
    }
    for (size_t i = 0; i < PROXY_NODE_PORTS; i++) {
        if ((p->node_port = p->port->node_ports[i]) != 0) {
            us_outside(p, NULL);
        }
    }
    return n > 0 || proxy_port_is_on_node(p->port);
}

/* SCTP is not proxied: its connections have several streams and addresses. */
static void us_describe(const struct proxy_port *port,
                        const struct proxy_settings *settings,
                        struct proxy_draft *to)
{
    struct ipt_port p = ipt_port_make(port, settings, to);
    bool has_outside;

    if (port->protocol == PROXY_SCTP) {
        return;
    }
    us_inside(&p);
    has_outside = us_all_outside(&p);
    ipt_health(&p);
    if (has_outside || !port->service->internal_local) {
        us_listen(&p, &port->cluster);
    }
    us_listen(&p, &port->local);
}

/* --- scripts ---------------------------------------------------------------------------------- */

static void us_script(const struct proxy_change *changes,
                      size_t n,
                      bool is_six,
                      const struct proxy_settings *settings,
                      const struct proxy_found *found,
                      struct buf *to)
{
    bool has_begun = found != NULL;

    buf_append_str(to, has_begun ? "*listeners\nanew\n" : "");
    for (size_t i = 0; i < n; i++) {
        const struct proxy_change *c = &changes[i];

        if (c->kind != US_LISTENER || c->is_six != is_six) {
            continue;
        }
        buf_append_str(to, has_begun ? "" : "*listeners\n");
        has_begun = true;
        buf_append_str(to, c->type == PROXY_REMOVED ? "close " : "listen ");
        buf_append_view(to, c->name);
        buf_append_str(to, c->type == PROXY_REMOVED ? "\n" : " ");
        buf_append_view(to, c->text);
    }
    buf_append_str(to, has_begun ? "COMMIT\n" : "");
    ipt_script(IPT_USERSPACE, changes, n, is_six, settings, found, to);
}

const struct proxy_mode proxy_userspace = {
    .name = "userspace", .chains = IPT_USERSPACE, .describe = us_describe, .script = us_script};
