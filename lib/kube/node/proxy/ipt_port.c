/* The rules that a port has in every mode that writes iptables. */
#include <stdio.h>
#include <string.h>

#include "base/view.h"
#include "kube/node/proxy/ipt.h"

struct ipt_port ipt_port_make(const struct proxy_port *port,
                              const struct proxy_settings *settings,
                              struct proxy_draft *to)
{
    struct ipt_port p = {.port = port,
                         .settings = settings,
                         .to = to,
                         .protocol = proxy_protocol_name(port->protocol)};

    (void)snprintf(p.name, sizeof p.name, "%.*s%s%.*s", (int)port->service_name.len,
                   (const char *)port->service_name.data, port->name.len > 0 ? ":" : "",
                   (int)port->name.len, (const char *)port->name.data);
    (void)kube_ip_print(&port->cluster_ip, p.cluster_ip);
    return p;
}

void ipt_endpoint(const struct proxy_target *t, char ret_text[IPT_ENDPOINT_MAX])
{
    char ip[KUBE_IP_TEXT_MAX];

    (void)kube_ip_print(&t->ip, ip);
    (void)snprintf(ret_text, IPT_ENDPOINT_MAX, t->ip.is_four ? "%s:%u" : "[%s]:%u", ip, t->port);
}

const char *ipt_pods(const struct proxy_settings *s, bool is_six, char ret_text[IPT_MATCH_MAX])
{
    size_t len = strlen(s->pod_interface);
    char range[KUBE_IP_TEXT_MAX];

    if (len > 0) {
        bool is_prefix = s->pod_interface[len - 1] == '*';

        (void)snprintf(ret_text, IPT_MATCH_MAX, "-i %.*s%s", (int)(len - is_prefix),
                       s->pod_interface, is_prefix ? "+" : "");
        return ret_text;
    }
    if (!s->pods.has[is_six]) {
        return NULL;
    }
    (void)kube_ip_range_print(&s->pods.of[is_six], range);
    (void)snprintf(ret_text, IPT_MATCH_MAX, "-s %s", range);
    return ret_text;
}

/* Only node port traffic reaches these chains, so their rules need no address match. */
static bool kind_is_of_node_ports(enum ipt_kind kind)
{
    return kind == IPT_NAT_NODEPORTS || kind == IPT_NODEPORT_CONTAINER || kind == IPT_NODEPORT_HOST;
}

void ipt_at(
    struct ipt_port *p, enum ipt_kind kind, const char *comment, const char *ip, const char *target)
{
    struct buf *rule = &p->to->name;

    buf_printf(rule, "-m comment --comment \"%s%s\"", p->name, comment);
    if (ip == NULL && !kind_is_of_node_ports(kind)) {
        buf_append_str(rule, " -m addrtype --dst-type LOCAL");
    }
    buf_printf(rule, " -m %s -p %s", p->protocol, p->protocol);
    if (ip != NULL) {
        buf_printf(rule, " -d %s", ip);
    }
    buf_printf(rule, " --dport %u -j %s", ip == NULL ? p->node_port : p->port->port, target);
    proxy_draft_add(p->to, kind, p->port->is_six);
}

void ipt_at_nobody(struct ipt_port *p, enum ipt_kind kind, const char *ip)
{
    ipt_at(p, kind, p->port->has_any ? " has no local endpoints" : " has no endpoints", ip,
           p->port->has_any ? "DROP" : "REJECT");
}

void ipt_at_balancers(struct ipt_port *p, const char *comment)
{
    const struct proxy_service *s = p->port->service;
    char text[KUBE_IP_TEXT_MAX];

    for (size_t i = 0; i < s->n_balancer_ips; i++) {
        if (s->balancer_ips[i].is_four != p->port->is_six) {
            (void)kube_ip_print(&s->balancer_ips[i], text);
            ipt_at(p, IPT_FILTER_FIREWALL, comment, text, "DROP");
        }
    }
}

void ipt_health(struct ipt_port *p)
{
    if (p->port->service->health_port != 0) {
        buf_printf(&p->to->name,
                   "-m comment --comment \"%s health check node port\" -m tcp -p tcp --dport %u "
                   "-j ACCEPT",
                   p->name, p->port->service->health_port);
        proxy_draft_add(p->to, IPT_FILTER_NODEPORTS, p->port->is_six);
    }
}
