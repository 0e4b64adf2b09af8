/* The chains of the modes that write iptables, and changes as text for iptables-restore. */
#include <stdio.h>
#include <string.h>

#include "base/must.h"
#include "base/view.h"
#include "kube/node/proxy/ipt.h"

#define ALL_MODES (IPT_IPTABLES | IPT_USERSPACE | IPT_IPVS)

/* Where the single rules are. */
static const struct {
    const char *table;
    const char *chain;
} ipt_shared[IPT_KIND_COUNT] = {
    [IPT_CHAIN] = {"nat", NULL},
    [IPT_NAT_SERVICES] = {"nat", "KUBE-SERVICES"},
    [IPT_NAT_NODEPORTS] = {"nat", "KUBE-NODEPORTS"},
    [IPT_FILTER_SERVICES] = {"filter", "KUBE-SERVICES"},
    [IPT_FILTER_EXTERNAL] = {"filter", "KUBE-EXTERNAL-SERVICES"},
    [IPT_FILTER_FIREWALL] = {"filter", "KUBE-PROXY-FIREWALL"},
    [IPT_FILTER_NODEPORTS] = {"filter", "KUBE-NODEPORTS"},
    [IPT_PORTALS_CONTAINER] = {"nat", "KUBE-PORTALS-CONTAINER"},
    [IPT_PORTALS_HOST] = {"nat", "KUBE-PORTALS-HOST"},
    [IPT_NODEPORT_CONTAINER] = {"nat", "KUBE-NODEPORT-CONTAINER"},
    [IPT_NODEPORT_HOST] = {"nat", "KUBE-NODEPORT-HOST"},
    [IPT_PROXY_PORTS] = {"filter", "KUBE-NODEPORT-NON-LOCAL"},
};

/* --- the common parts ------------------------------------------------------------------------- */

/* Jumps from built-in chains, in reverse order: each is inserted at the front. */
static const struct {
    unsigned modes;
    const char *table;
    const char *from;
    const char *to;
    const char *match;
} ipt_jumps[] = {
    {IPT_IPTABLES, "filter", "INPUT", "KUBE-FIREWALL", ""},
    {IPT_IPTABLES, "filter", "OUTPUT", "KUBE-FIREWALL", ""},
    {IPT_IPTABLES | IPT_USERSPACE, "filter", "FORWARD", "KUBE-EXTERNAL-SERVICES",
     "-m conntrack --ctstate NEW -m comment --comment "
     "\"kubernetes externally-visible service portals\" "},
    {IPT_IPTABLES | IPT_USERSPACE, "filter", "INPUT", "KUBE-EXTERNAL-SERVICES",
     "-m conntrack --ctstate NEW -m comment --comment "
     "\"kubernetes externally-visible service portals\" "},
    {IPT_USERSPACE, "filter", "INPUT", "KUBE-NODEPORT-NON-LOCAL",
     "-m comment --comment \"Ensure that non-local NodePort traffic can flow\" "},
    {IPT_IPTABLES | IPT_USERSPACE, "filter", "INPUT", "KUBE-NODEPORTS",
     "-m comment --comment \"kubernetes health check service ports\" "},
    {IPT_IPTABLES | IPT_USERSPACE, "filter", "FORWARD", "KUBE-SERVICES",
     "-m conntrack --ctstate NEW -m comment --comment \"kubernetes service portals\" "},
    {IPT_IPTABLES | IPT_USERSPACE, "filter", "OUTPUT", "KUBE-SERVICES",
     "-m conntrack --ctstate NEW -m comment --comment \"kubernetes service portals\" "},
    {IPT_IPTABLES | IPT_IPVS, "filter", "FORWARD", "KUBE-FORWARD",
     "-m comment --comment \"kubernetes forwarding rules\" "},
    {IPT_IPVS, "filter", "INPUT", "KUBE-IPVS-FILTER",
     "-m comment --comment \"kubernetes ipvs access filter\" "},
    {IPT_IPVS, "filter", "INPUT", "KUBE-NODE-PORT",
     "-m comment --comment \"kubernetes health check rules\" "},
    {ALL_MODES, "filter", "INPUT", "KUBE-PROXY-FIREWALL",
     "-m conntrack --ctstate NEW -m comment --comment \"kubernetes load balancer firewall\" "},
    {IPT_IPTABLES | IPT_USERSPACE, "filter", "OUTPUT", "KUBE-PROXY-FIREWALL",
     "-m conntrack --ctstate NEW -m comment --comment \"kubernetes load balancer firewall\" "},
    {ALL_MODES, "filter", "FORWARD", "KUBE-PROXY-FIREWALL",
     "-m conntrack --ctstate NEW -m comment --comment \"kubernetes load balancer firewall\" "},
    {IPT_IPTABLES | IPT_IPVS, "nat", "OUTPUT", "KUBE-SERVICES",
     "-m comment --comment \"kubernetes service portals\" "},
    {IPT_IPTABLES | IPT_IPVS, "nat", "PREROUTING", "KUBE-SERVICES",
     "-m comment --comment \"kubernetes service portals\" "},
    {IPT_IPTABLES | IPT_IPVS, "nat", "POSTROUTING", "KUBE-POSTROUTING",
     "-m comment --comment \"kubernetes postrouting rules\" "},
    {IPT_USERSPACE, "nat", "OUTPUT", "KUBE-PORTALS-HOST",
     "-m comment --comment \"handle ClusterIPs\" "},
    {IPT_USERSPACE, "nat", "PREROUTING", "KUBE-PORTALS-CONTAINER",
     "-m comment --comment \"handle ClusterIPs\" "},
};

#define MASQUERADE_MARKED                                                                          \
    "-m mark ! --mark $mark/$mark -j RETURN\n"                                                     \
    "-j MARK --xor-mark $mark\n"                                                                   \
    "-m comment --comment \"kubernetes service traffic requiring SNAT\" -j MASQUERADE "            \
    "--random-fully\n"

static const struct {
    unsigned modes;
    const char *table;
    const char *chain;
    const char *rules; /* with the variables of ipt_expand */
} ipt_commons[] = {
    {IPT_IPTABLES | IPT_USERSPACE, "filter", "KUBE-EXTERNAL-SERVICES", ""},
    {IPT_IPTABLES, "filter", "KUBE-FIREWALL",
     "$four-m comment --comment \"block incoming localnet connections\" -d 127.0.0.0/8 "
     "! -s 127.0.0.0/8 -m conntrack ! --ctstate RELATED,ESTABLISHED,DNAT -j DROP\n"},
    {IPT_IPTABLES | IPT_IPVS, "filter", "KUBE-FORWARD",
     "-m conntrack --ctstate INVALID -j DROP\n"
     "-m comment --comment \"kubernetes forwarding rules\" -m mark --mark $mark/$mark -j ACCEPT\n"
     "-m comment --comment \"kubernetes forwarding conntrack rule\" -m conntrack "
     "--ctstate RELATED,ESTABLISHED -j ACCEPT\n"},
    {IPT_USERSPACE, "filter", "KUBE-NODEPORT-NON-LOCAL", ""},
    {IPT_IPTABLES | IPT_USERSPACE, "filter", "KUBE-NODEPORTS", ""},
    {IPT_IPTABLES | IPT_USERSPACE, "filter", "KUBE-PROXY-FIREWALL", ""},
    {IPT_IPVS, "filter", "KUBE-PROXY-FIREWALL",
     "-m comment --comment \"Kubernetes service load balancer ip + port for load balancer with "
     "sourceRange\" -m set --match-set $set:LOAD-BALANCER-FW dst,dst "
     "-j KUBE-SOURCE-RANGES-FIREWALL\n"},
    {IPT_IPVS, "filter", "KUBE-SOURCE-RANGES-FIREWALL",
     "-m comment --comment \"Kubernetes service load balancer ip + port + source cidr for packet "
     "filter purpose\" -m set --match-set $set:LOAD-BALANCER-SOURCE-CIDR dst,dst,src -j RETURN\n"
     "-j DROP\n"},
    {IPT_IPVS, "filter", "KUBE-NODE-PORT",
     "-m comment --comment \"Kubernetes health check node port\" "
     "-m set --match-set $set:HEALTH-CHECK-NODE-PORT dst -j ACCEPT\n"},
    {IPT_IPVS, "filter", "KUBE-IPVS-FILTER",
     "-m set --match-set $set:LOAD-BALANCER dst,dst -j RETURN\n"
     "-m set --match-set $set:CLUSTER-IP dst,dst -j RETURN\n"
     "-m set --match-set $set:EXTERNAL-IP dst,dst -j RETURN\n"
     "-m set --match-set $set:EXTERNAL-IP-LOCAL dst,dst -j RETURN\n"
     "-m set --match-set $set:HEALTH-CHECK-NODE-PORT dst -j RETURN\n"
     "-m conntrack --ctstate NEW -m set --match-set $set:IPVS-IPS dst -j REJECT\n"},
    {IPT_IPTABLES | IPT_USERSPACE, "filter", "KUBE-SERVICES", ""},
    {IPT_IPTABLES | IPT_IPVS, "nat", "KUBE-MARK-MASQ", "-j MARK --or-mark $mark\n"},
    {IPT_IPTABLES, "nat", "KUBE-NODEPORTS", ""},
    {IPT_IPTABLES, "nat", "KUBE-POSTROUTING", MASQUERADE_MARKED},
    {IPT_IPTABLES, "nat", "KUBE-SERVICES", ""},
    {IPT_IPVS, "nat", "KUBE-LOAD-BALANCER",
     "-m comment --comment \"Kubernetes service load balancer ip + port with "
     "externalTrafficPolicy=local\" -m set --match-set $set:LOAD-BALANCER-LOCAL dst,dst -j RETURN\n"
     "-j KUBE-MARK-MASQ\n"},
    {IPT_IPVS, "nat", "KUBE-NODE-PORT",
     "-p tcp -m comment --comment \"Kubernetes nodeport TCP port with "
     "externalTrafficPolicy=local\" "
     "-m set --match-set $set:NODE-PORT-LOCAL-TCP dst -j RETURN\n"
     "-p tcp -m comment --comment \"Kubernetes nodeport TCP port for masquerade purpose\" "
     "-m set --match-set $set:NODE-PORT-TCP dst -j KUBE-MARK-MASQ\n"
     "-p udp -m comment --comment \"Kubernetes nodeport UDP port with "
     "externalTrafficPolicy=local\" "
     "-m set --match-set $set:NODE-PORT-LOCAL-UDP dst -j RETURN\n"
     "-p udp -m comment --comment \"Kubernetes nodeport UDP port for masquerade purpose\" "
     "-m set --match-set $set:NODE-PORT-UDP dst -j KUBE-MARK-MASQ\n"
     "-p sctp -m comment --comment \"Kubernetes nodeport SCTP port with "
     "externalTrafficPolicy=local\" "
     "-m set --match-set $set:NODE-PORT-LOCAL-SCTP-HASH dst,dst -j RETURN\n"
     "-p sctp -m comment --comment \"Kubernetes nodeport SCTP port for masquerade purpose\" "
     "-m set --match-set $set:NODE-PORT-SCTP-HASH dst,dst -j KUBE-MARK-MASQ\n"},
    {IPT_IPVS, "nat", "KUBE-POSTROUTING",
     "-m comment --comment \"Kubernetes endpoints dst ip:port, source ip for solving hairpin "
     "purpose\" -m set --match-set $set:LOOP-BACK dst,dst,src -j MASQUERADE\n" MASQUERADE_MARKED},
    {IPT_IPVS, "nat", "KUBE-SERVICES",
     "-m comment --comment \"Kubernetes service lb portal\" "
     "-m set --match-set $set:LOAD-BALANCER dst,dst -j KUBE-LOAD-BALANCER\n"
     "-m comment --comment \"Kubernetes service cluster ip + port for masquerade purpose\" "
     "-m set --match-set $set:CLUSTER-IP $strangers -j KUBE-MARK-MASQ\n"
     "-m comment --comment \"Kubernetes service external ip + port for masquerade and filter "
     "purpose\" -m set --match-set $set:EXTERNAL-IP dst,dst -j KUBE-MARK-MASQ\n"
     "-m addrtype --dst-type LOCAL -j KUBE-NODE-PORT\n"
     "-m set --match-set $set:CLUSTER-IP dst,dst -j ACCEPT\n"
     "-m set --match-set $set:LOAD-BALANCER dst,dst -j ACCEPT\n"},
    {IPT_USERSPACE, "nat", "KUBE-NODEPORT-CONTAINER", ""},
    {IPT_USERSPACE, "nat", "KUBE-NODEPORT-HOST", ""},
    {IPT_USERSPACE, "nat", "KUBE-PORTALS-CONTAINER", ""},
    {IPT_USERSPACE, "nat", "KUBE-PORTALS-HOST", ""},
};

/* Appends the rules, each prefixed with "-A CHAIN". */
static void ipt_rules(struct buf *to, struct kvs_view chain, struct kvs_view text)
{
    const char *at = text.data;
    const char *end = at + text.len;

    while (at < end) {
        const char *stop = memchr(at, '\n', (size_t)(end - at));

        buf_append_str(to, "-A ");
        buf_append_view(to, chain);
        buf_append_str(to, " ");
        buf_append(to, at, (size_t)(stop - at) + 1);
        at = stop + 1;
    }
}

/* Expands the name after "$set:". Returns the rest of the text. */
static const char *ipt_expand_set(const char *name, bool is_six, struct buf *to)
{
    size_t len = strcspn(name, " ");
    char wanted[IPT_SET_MAX];
    char set[IPT_SET_MAX];

    (void)snprintf(wanted, sizeof wanted, "%.*s", (int)len, name);
    ipt_set_name(is_six, wanted, set);
    buf_append_str(to, set);
    return name + len;
}

/* The set match for traffic to masquerade: all of it, or all that is not from pods. If pods cannot
 * be identified: only this node's, whose source is the service's own address. */
static void ipt_expand_strangers(const struct proxy_settings *s, bool is_six, struct buf *to)
{
    char text[IPT_MATCH_MAX];
    const char *pods = s->masquerade_all ? NULL : ipt_pods(s, is_six, text);

    if (pods != NULL) {
        buf_printf(to, "dst,dst ! %s", pods);
    } else {
        buf_append_str(to, s->masquerade_all ? "dst,dst" : "src,dst");
    }
}

/* Expands the $variables. */
static void
ipt_expand(const char *text, const struct proxy_settings *s, bool is_six, struct buf *to)
{
    if (strncmp(text, "$four", 5) == 0) {
        text = is_six ? "" : text + 5;
    }
    while (*text != '\0') {
        size_t len = strcspn(text, "$");

        buf_append(to, text, len);
        text += len;
        if (strncmp(text, "$mark", 5) == 0) {
            buf_printf(to, "0x%x", s->masquerade_mark);
            text += 5;
        } else if (strncmp(text, "$strangers", 10) == 0) {
            ipt_expand_strangers(s, is_six, to);
            text += 10;
        } else if (*text != '\0') {
            text = ipt_expand_set(text + 5, is_six, to);
        }
    }
}

/* Node ports are matched last, at the node addresses that serve them. */
static const struct {
    unsigned mode;
    const char *from;
    const char *to;
} ipt_lasts[] = {
    {IPT_IPTABLES, "KUBE-SERVICES", "KUBE-NODEPORTS"},
    {IPT_USERSPACE, "KUBE-PORTALS-CONTAINER", "KUBE-NODEPORT-CONTAINER"},
    {IPT_USERSPACE, "KUBE-PORTALS-HOST", "KUBE-NODEPORT-HOST"},
};

static void ipt_last(const char *from,
                     const char *target,
                     const struct proxy_settings *s,
                     bool is_six,
                     struct buf *to)
{
    static const char comment[] = "-m comment --comment \"kubernetes service nodeports; NOTE: this "
                                  "must be the last rule in this chain\" -m addrtype --dst-type "
                                  "LOCAL";
    char range[KUBE_IP_TEXT_MAX];
    size_t n = 0;

    if (s->no_localhost_node_ports && !is_six && strcmp(from, "KUBE-SERVICES") == 0) {
        buf_printf(to, "-A %s -d 127.0.0.0/8 -j RETURN\n", from);
    }
    for (size_t i = 0; i < s->n_node_ports; i++) {
        if (s->node_ports[i].ip.is_four != is_six) {
            (void)kube_ip_range_print(&s->node_ports[i], range);
            buf_printf(to, "-A %s %s -d %s -j %s\n", from, comment, range, target);
            n++;
        }
    }
    if (n == 0) {
        buf_printf(to, "-A %s %s -j %s\n", from, comment, target);
    }
}

static bool found_has(const struct proxy_found *found, const char *from, const char *to)
{
    char jump[64];

    (void)snprintf(jump, sizeof jump, "%s %s", from, to);
    for (size_t i = 0; i < found->n; i++) {
        if (view_equal_str(found->names[i], jump)) {
            return true;
        }
    }
    return false;
}

static void ipt_begin(unsigned mode,
                      const char *table,
                      bool is_six,
                      const struct proxy_settings *s,
                      const struct proxy_found *found,
                      struct buf *to)
{
    BUF(rules);

    for (size_t i = 0; i < ARRAY_LEN(ipt_commons); i++) {
        if ((ipt_commons[i].modes & mode) != 0 && strcmp(ipt_commons[i].table, table) == 0) {
            buf_printf(to, ":%s - [0:0]\n", ipt_commons[i].chain);
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(ipt_commons); i++) {
        if ((ipt_commons[i].modes & mode) != 0 && strcmp(ipt_commons[i].table, table) == 0) {
            buf_clear(&rules);
            ipt_expand(ipt_commons[i].rules, s, is_six, &rules);
            ipt_rules(to, view_str(ipt_commons[i].chain), buf_view(&rules));
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(ipt_lasts); i++) {
        if (ipt_lasts[i].mode == mode && strcmp(table, "nat") == 0) {
            ipt_last(ipt_lasts[i].from, ipt_lasts[i].to, s, is_six, to);
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(ipt_jumps); i++) {
        char from[32];

        (void)snprintf(from, sizeof from, "%s %s", table, ipt_jumps[i].from);
        if ((ipt_jumps[i].modes & mode) != 0 && strcmp(ipt_jumps[i].table, table) == 0 &&
            !found_has(found, from, ipt_jumps[i].to)) {
            buf_printf(to, "-I %s %s-j %s\n", ipt_jumps[i].from, ipt_jumps[i].match,
                       ipt_jumps[i].to);
        }
    }
}

/* --- scripts ---------------------------------------------------------------------------------- */

/* A script being written, for one family. */
struct ipt_writer {
    const struct proxy_change *changes;
    size_t n;
    bool is_six;
    const struct proxy_found *found;
    struct buf *to;
};

/* True if the change is an iptables piece in this table. */
static bool ipt_is_in(const struct ipt_writer *s, const struct proxy_change *c, const char *table)
{
    return c->is_six == s->is_six && c->kind < IPT_KIND_COUNT &&
           strcmp(ipt_shared[c->kind].table, table) == 0;
}

/* Declaring a chain creates or flushes it. */
static void ipt_declare(const struct ipt_writer *s)
{
    for (size_t i = 0; i < s->n; i++) {
        if (s->changes[i].kind == IPT_CHAIN && s->changes[i].is_six == s->is_six) {
            buf_append_str(s->to, ":");
            buf_append_view(s->to, s->changes[i].name);
            buf_append_str(s->to, " - [0:0]\n");
        }
    }
}

/* New rules are inserted at the front, because the chain's last rule must stay last. */
static void ipt_write_shared(const struct ipt_writer *s, const char *table)
{
    for (size_t i = 0; i < s->n; i++) {
        const struct proxy_change *c = &s->changes[i];

        if (c->kind != IPT_CHAIN && ipt_is_in(s, c, table)) {
            buf_printf(s->to, "%s %s ", c->type == PROXY_REMOVED ? "-D" : "-I",
                       ipt_shared[c->kind].chain);
            buf_append_view(s->to, c->name);
            buf_append_str(s->to, "\n");
        }
    }
}

static void ipt_write_chains(const struct ipt_writer *s)
{
    for (size_t i = 0; i < s->n; i++) {
        const struct proxy_change *c = &s->changes[i];

        if (c->kind == IPT_CHAIN && c->is_six == s->is_six && c->type != PROXY_REMOVED) {
            ipt_rules(s->to, c->name, c->text);
        }
    }
}

static void ipt_remove_chains(const struct ipt_writer *s)
{
    for (size_t i = 0; i < s->n; i++) {
        const struct proxy_change *c = &s->changes[i];

        if (c->kind == IPT_CHAIN && c->is_six == s->is_six && c->type == PROXY_REMOVED) {
            buf_append_str(s->to, "-X ");
            buf_append_view(s->to, c->name);
            buf_append_str(s->to, "\n");
        }
    }
}

static bool ipt_touches(const struct ipt_writer *s, const char *table)
{
    for (size_t i = 0; i < s->n; i++) {
        if (ipt_is_in(s, &s->changes[i], table)) {
            return true;
        }
    }
    return s->found != NULL;
}

/* Removes old service chains that are no longer wanted. Names with a space are jumps. */
static void ipt_clean(const struct ipt_writer *s, bool declare)
{
    struct kube_keymap wanted;
    void *old;

    kube_keymap_init(&wanted);
    for (size_t i = 0; i < s->n; i++) {
        if (s->changes[i].kind == IPT_CHAIN && s->changes[i].is_six == s->is_six) {
            must(kube_keymap_put(&wanted, s->changes[i].name, (void *)&s->changes[i], &old));
        }
    }
    for (size_t i = 0; i < s->found->n; i++) {
        struct kvs_view name = s->found->names[i];

        if (memchr(name.data, ' ', name.len) == NULL && kube_keymap_get(&wanted, name) == NULL) {
            buf_append_str(s->to, declare ? ":" : "-X ");
            buf_append_view(s->to, name);
            buf_append_str(s->to, declare ? " - [0:0]\n" : "\n");
        }
    }
    kube_keymap_fini(&wanted);
}

void ipt_script(unsigned mode,
                const struct proxy_change *changes,
                size_t n,
                bool is_six,
                const struct proxy_settings *settings,
                const struct proxy_found *found,
                struct buf *to)
{
    const struct ipt_writer s = {changes, n, is_six, found, to};
    /* Another mode's chains are still in use, and are removed once this mode's are in place. */
    bool cleans = found != NULL && (mode & IPT_IPTABLES) != 0;

    if (ipt_touches(&s, "filter")) {
        buf_append_str(to, "*filter\n");
        if (found != NULL) {
            ipt_begin(mode, "filter", is_six, settings, found, to);
        }
        ipt_write_shared(&s, "filter");
        buf_append_str(to, "COMMIT\n");
    }
    if (ipt_touches(&s, "nat")) {
        buf_append_str(to, "*nat\n");
        if (found != NULL) {
            ipt_begin(mode, "nat", is_six, settings, found, to);
        }
        if (cleans) {
            ipt_clean(&s, true);
        }
        ipt_declare(&s);
        ipt_write_chains(&s);
        ipt_write_shared(&s, "nat");
        ipt_remove_chains(&s);
        if (cleans) {
            ipt_clean(&s, false);
        }
        buf_append_str(to, "COMMIT\n");
    }
}

/* --- chain ownership -------------------------------------------------------------------------- */

bool ipt_is_of_service(struct kvs_view chain)
{
    static const char *const beginnings[] = {"KUBE-SVC-", "KUBE-SVL-", "KUBE-SEP-",
                                             "KUBE-EXT-", "KUBE-FW-",  "KUBE-XLB-"};

    for (size_t i = 0; i < ARRAY_LEN(beginnings); i++) {
        size_t len = strlen(beginnings[i]);

        if (chain.len >= len && memcmp(chain.data, beginnings[i], len) == 0) {
            return true;
        }
    }
    return false;
}

bool ipt_has_chain(unsigned modes, const char *table, struct kvs_view chain)
{
    for (size_t i = 0; i < ARRAY_LEN(ipt_commons); i++) {
        if ((ipt_commons[i].modes & modes) != 0 && strcmp(ipt_commons[i].table, table) == 0 &&
            view_equal_str(chain, ipt_commons[i].chain)) {
            return true;
        }
    }
    return (modes & IPT_IPTABLES) != 0 && ipt_is_of_service(chain);
}
