/* The plan as nftables rules: a table `kube-proxy` in each family, with kube-proxy's names. One map
 * lookup finds the service, however many there are:
 *
 *     prerouting, output --> services --service-ips--> service-HASH-ns/name/tcp/port --> dnat
 *                                `---service-nodeports--> external-HASH-... (masquerades) --^
 *
 * Packets that are not translated there are then rejected or dropped by no-endpoint-services. A
 * service with affinity has a chain and a set of clients for each of its endpoints. */
#include <stdio.h>
#include <string.h>

#include "base/view.h"
#include "kube/node/proxy/chain_name.h"
#include "kube/node/proxy/mode.h"

enum nft_kind {
    NFT_AFFINITY, /* sets of clients */
    NFT_CHAIN,
    NFT_CLUSTER_IPS, /* from here on: elements of the sets and maps below */
    NFT_LOOPS,
    NFT_FIREWALL_IPS,
    NFT_SERVICE_IPS,
    NFT_NO_ENDPOINT_SERVICES,
    NFT_SERVICE_NODEPORTS,
    NFT_NO_ENDPOINT_NODEPORTS,
    NFT_KIND_COUNT,
};

/* The kernel allows names of up to 255 bytes, including the chain's prefix. */
enum {
    SUFFIX_MAX = 240,
    TEXT_MAX = 512,
    HASH_LEN = 8,
    FEW_TARGETS = 16,
    TARGET_MAX = KUBE_IP_TEXT_MAX + 8
};

/* The key of each set or map: addresses of the family, followed by a protocol and a port. */
static const struct {
    const char *name;
    unsigned n_addresses;
    bool has_port;
    bool is_map; /* to verdicts */
} nft_tables[NFT_KIND_COUNT] = {
    [NFT_CLUSTER_IPS] = {"cluster-ips", 1, false, false},
    [NFT_LOOPS] = {"hairpin-connections", 2, false, false},
    [NFT_FIREWALL_IPS] = {"firewall-ips", 1, true, true},
    [NFT_SERVICE_IPS] = {"service-ips", 1, true, true},
    [NFT_NO_ENDPOINT_SERVICES] = {"no-endpoint-services", 1, true, true},
    [NFT_SERVICE_NODEPORTS] = {"service-nodeports", 0, true, true},
    [NFT_NO_ENDPOINT_NODEPORTS] = {"no-endpoint-nodeports", 0, true, true},
};

static const char *nft_family(bool is_six)
{
    return is_six ? "ip6" : "ip";
}

/* --- one port --------------------------------------------------------------------------------- */

/* A port while its pieces are made. */
struct nft_port {
    const struct proxy_port *port;
    const struct proxy_settings *settings;
    struct proxy_draft *to;
    const char *ip;          /* "ip", "ip6" */
    const char *protocol;    /* "tcp" */
    char suffix[SUFFIX_MAX]; /* of its chains: HASH-namespace/name/tcp/port */
};

/* Hashes the whole text, because the name may be truncated. */
static void nft_hashed(char *to, const char *text)
{
    char hash[HASH_LEN + 1];

    chain_hash(view_str(text), HASH_LEN, hash);
    (void)snprintf(to, SUFFIX_MAX, "%s-%.*s", hash, SUFFIX_MAX - HASH_LEN - 2, text);
}

static void nft_name_port(struct nft_port *p)
{
    const struct proxy_port *port = p->port;
    char text[TEXT_MAX];

    (void)snprintf(text, sizeof text, "%.*s/%s/%.*s", (int)port->service_name.len,
                   (const char *)port->service_name.data, p->protocol, (int)port->name.len,
                   (const char *)port->name.data);
    nft_hashed(p->suffix, text);
}

static void nft_add(struct nft_port *p, enum nft_kind kind)
{
    proxy_draft_add(p->to, kind, p->port->is_six);
}

/* "10.1.2.3:80", "[fd00::1]:80"; in maps "10.1.2.3 . 80". */
static void nft_target(const struct proxy_target *t, bool in_map, char *ret_text)
{
    char ip[KUBE_IP_TEXT_MAX];

    (void)kube_ip_print(&t->ip, ip);
    (void)snprintf(ret_text, TARGET_MAX,
                   in_map          ? "%s . %u"
                   : t->ip.is_four ? "%s:%u"
                                   : "[%s]:%u",
                   ip, t->port);
}

/* Chooses a target at random. A few targets become consecutive rules: each map is a separate set,
 * and thousands of sets make every change of the table slow. */
static void nft_translate(struct nft_port *p, const struct proxy_targets *targets)
{
    struct buf *text = &p->to->text;
    char target[TARGET_MAX];

    if (targets->n > FEW_TARGETS) {
        buf_printf(text, "meta l4proto %s dnat %s to numgen random mod %zu map { ", p->protocol,
                   p->ip, targets->n);
        for (size_t i = 0; i < targets->n; i++) {
            nft_target(&targets->all[i], true, target);
            buf_printf(text, "%s%zu : %s", i == 0 ? "" : ", ", i, target);
        }
        buf_append_str(text, " }\n");
        return;
    }
    for (size_t i = 0; i < targets->n; i++) {
        nft_target(&targets->all[i], false, target);
        if (i + 1 < targets->n) {
            buf_printf(text, "numgen random mod %zu 0 ", targets->n - i);
        }
        buf_printf(text, "meta l4proto %s dnat to %s\n", p->protocol, target);
    }
}

/* HASH-namespace/name/tcp/port__10.1.2.3/80 */
static void nft_name_endpoint(const struct nft_port *p, const struct proxy_target *t, char *ret)
{
    char text[TEXT_MAX];
    char ip[KUBE_IP_TEXT_MAX];

    (void)kube_ip_print(&t->ip, ip);
    for (char *at = ip; (at = strchr(at, ':')) != NULL;) {
        *at = '.'; /* a colon ends a name */
    }
    (void)snprintf(text, sizeof text, "%s__%s/%u", p->suffix + HASH_LEN + 1, ip, t->port);
    nft_hashed(ret, text);
}

/* Session affinity: the client's previous endpoint, else a random one. */
static void nft_stay(struct nft_port *p, const struct proxy_targets *targets)
{
    struct buf *text = &p->to->text;
    char name[SUFFIX_MAX];

    for (size_t i = 0; i < targets->n; i++) {
        nft_name_endpoint(p, &targets->all[i], name);
        buf_printf(text, "%s saddr @affinity-%s goto endpoint-%s\n", p->ip, name, name);
    }
    buf_printf(text, "numgen random mod %zu vmap { ", targets->n);
    for (size_t i = 0; i < targets->n; i++) {
        nft_name_endpoint(p, &targets->all[i], name);
        buf_printf(text, "%s%zu : goto endpoint-%s", i == 0 ? "" : ", ", i, name);
    }
    buf_append_str(text, " }\n");
}

static void nft_endpoints(struct nft_port *p, const struct proxy_targets *targets)
{
    char name[SUFFIX_MAX];
    char target[TARGET_MAX];

    for (size_t i = 0; i < targets->n; i++) {
        nft_name_endpoint(p, &targets->all[i], name);
        buf_printf(&p->to->name, "affinity-%s", name);
        nft_add(p, NFT_AFFINITY);
        nft_target(&targets->all[i], false, target);
        buf_printf(&p->to->text, "update @affinity-%s { %s saddr timeout %us }\n", name, p->ip,
                   p->port->service->affinity_s);
        buf_printf(&p->to->text, "meta l4proto %s dnat to %s\n", p->protocol, target);
        buf_printf(&p->to->name, "endpoint-%s", name);
        nft_add(p, NFT_CHAIN);
    }
}

/* Appends a match for packets from pods, or (`is` "!= ") for all others. False if it is unknown. */
static bool nft_from_pods(struct nft_port *p, const char *is)
{
    const struct proxy_settings *s = p->settings;
    char range[KUBE_IP_TEXT_MAX];

    if (s->pod_interface[0] != '\0') {
        buf_printf(&p->to->text, "iifname %s\"%s\" ", is, s->pod_interface);
        return true;
    }
    if (s->pods.has[p->port->is_six]) {
        (void)kube_ip_range_print(&s->pods.of[p->port->is_six], range);
        buf_printf(&p->to->text, "%s saddr %s%s ", p->ip, is, range);
    }
    return s->pods.has[p->port->is_six];
}

/* Masquerades outside traffic to the cluster IP, so that replies return the same way. */
static void nft_masquerade(struct nft_port *p)
{
    const struct proxy_settings *s = p->settings;
    const struct proxy_port *port = p->port;
    char ip[KUBE_IP_TEXT_MAX];

    if (!s->masquerade_all && !s->pods.has[port->is_six] && s->pod_interface[0] == '\0') {
        return;
    }
    (void)kube_ip_print(&port->cluster_ip, ip);
    buf_printf(&p->to->text, "%s daddr %s %s dport %u ", p->ip, ip, p->protocol, port->port);
    (void)(s->masquerade_all || nft_from_pods(p, "!= "));
    buf_append_str(&p->to->text, "jump mark-for-masquerade\n");
}

/* The chain that chooses among targets; none without them. */
static void nft_service(struct nft_port *p, const char *what, const struct proxy_targets *targets)
{
    if (targets->n == 0) {
        return;
    }
    if (targets == proxy_port_inside(p->port)) {
        nft_masquerade(p);
    }
    if (p->port->service->affinity_s > 0) {
        nft_stay(p, targets);
    } else {
        nft_translate(p, targets);
    }
    buf_printf(&p->to->name, "%s-%s", what, p->suffix);
    nft_add(p, NFT_CHAIN);
}

/* --- service addresses ------------------------------------------------------------------------ */

/* An element whose key is an address, or none (node ports), and the port. */
static void nft_at(struct nft_port *p,
                   enum nft_kind kind,
                   const struct kube_ip *ip,
                   uint16_t port,
                   const char *verdict,
                   const char *chain)
{
    char text[KUBE_IP_TEXT_MAX] = "";

    if (ip != NULL) {
        (void)kube_ip_print(ip, text);
    }
    buf_printf(&p->to->name, "%s%s%s . %u", text, ip == NULL ? "" : " . ", p->protocol, port);
    buf_printf(&p->to->text, "%s%s", verdict, chain);
    nft_add(p, kind);
}

static void nft_inside(struct nft_port *p)
{
    const struct proxy_port *port = p->port;
    const struct proxy_targets *targets = proxy_port_inside(port);
    char ip[KUBE_IP_TEXT_MAX];

    (void)kube_ip_print(&port->cluster_ip, ip);
    buf_append_str(&p->to->name, ip);
    nft_add(p, NFT_CLUSTER_IPS);
    if (targets->n > 0) {
        nft_at(p, NFT_SERVICE_IPS, &port->cluster_ip, port->port,
               targets == &port->local ? "goto local-" : "goto service-", p->suffix);
    } else {
        nft_at(p, NFT_NO_ENDPOINT_SERVICES, &port->cluster_ip, port->port,
               port->has_any ? "drop" : "goto refuse", "");
    }
}

/* Pods and this node reach all endpoints, even through an external address. */
static void nft_external_local(struct nft_port *p)
{
    struct buf *text = &p->to->text;

    if (p->port->cluster.n > 0) {
        if (nft_from_pods(p, "")) {
            buf_printf(text, "goto service-%s\n", p->suffix);
        }
        buf_append_str(text, "fib saddr type local jump mark-for-masquerade\n");
        buf_printf(text, "fib saddr type local goto service-%s\n", p->suffix);
    }
    if (p->port->local.n > 0) {
        buf_printf(text, "goto local-%s\n", p->suffix);
    }
}

static void nft_external_chain(struct nft_port *p)
{
    if (p->port->service->external_local) {
        nft_external_local(p);
    } else {
        buf_append_str(&p->to->text, "jump mark-for-masquerade\n");
        buf_printf(&p->to->text, "goto service-%s\n", p->suffix);
    }
    buf_printf(&p->to->name, "external-%s", p->suffix);
    nft_add(p, NFT_CHAIN);
}

/* An external address, or (NULL) a node port. */
static void nft_outside(struct nft_port *p, const struct kube_ip *ip, uint16_t number)
{
    const struct proxy_port *port = p->port;
    bool is_local = port->service->external_local;

    if (port->cluster.n > 0 || (is_local && port->local.n > 0)) {
        nft_at(p, ip == NULL ? NFT_SERVICE_NODEPORTS : NFT_SERVICE_IPS, ip, number,
               "goto external-", p->suffix);
    }
    if (is_local ? port->local.n == 0 : port->cluster.n == 0) {
        nft_at(p, ip == NULL ? NFT_NO_ENDPOINT_NODEPORTS : NFT_NO_ENDPOINT_SERVICES, ip, number,
               port->has_any ? "drop" : "goto refuse", "");
    }
}

/* Restricts the load balancer addresses to the source ranges. */
static void nft_firewall(struct nft_port *p)
{
    const struct proxy_service *s = p->port->service;
    char range[KUBE_IP_TEXT_MAX];

    for (size_t i = 0; i < s->n_source_ranges; i++) {
        if (s->source_ranges[i].ip.is_four != p->port->is_six) {
            (void)kube_ip_range_print(&s->source_ranges[i], range);
            buf_printf(&p->to->text, "%s saddr %s return\n", p->ip, range);
        }
    }
    buf_append_str(&p->to->text, "drop\n");
    buf_printf(&p->to->name, "firewall-%s", p->suffix);
    nft_add(p, NFT_CHAIN);
}

static void nft_all_outside(struct nft_port *p)
{
    const struct proxy_service *s = p->port->service;
    bool has_chain = proxy_port_is_on_node(p->port);
    bool has_balancer = false;

    for (size_t i = 0; i < s->n_external_ips; i++) {
        if (s->external_ips[i].is_four != p->port->is_six) {
            has_chain = true;
            nft_outside(p, &s->external_ips[i], p->port->port);
        }
    }
    for (size_t i = 0; i < s->n_balancer_ips; i++) {
        if (s->balancer_ips[i].is_four != p->port->is_six) {
            has_balancer = true;
            nft_outside(p, &s->balancer_ips[i], p->port->port);
            if (s->has_source_ranges) {
                nft_at(p, NFT_FIREWALL_IPS, &s->balancer_ips[i], p->port->port, "goto firewall-",
                       p->suffix);
            }
        }
    }
    for (size_t i = 0; i < PROXY_NODE_PORTS; i++) {
        if (p->port->node_ports[i] != 0) {
            nft_outside(p, NULL, p->port->node_ports[i]);
        }
    }
    if (has_balancer && s->has_source_ranges) {
        nft_firewall(p);
    }
    if ((has_chain || has_balancer) &&
        (p->port->cluster.n > 0 || (s->external_local && p->port->local.n > 0))) {
        nft_external_chain(p);
    }
}

/* Hairpin: a pod that reaches itself through a service would reply directly, bypassing NAT. */
static void nft_loops(struct nft_port *p, const struct proxy_targets *targets)
{
    char ip[KUBE_IP_TEXT_MAX];

    for (size_t i = 0; i < targets->n; i++) {
        if (targets->all[i].may_be_here) {
            (void)kube_ip_print(&targets->all[i].ip, ip);
            buf_printf(&p->to->name, "%s . %s", ip, ip);
            nft_add(p, NFT_LOOPS);
        }
    }
}

static void
nft_describe(const struct proxy_port *port, const struct proxy_settings *s, struct proxy_draft *to)
{
    struct nft_port p = {.port = port,
                         .settings = s,
                         .to = to,
                         .ip = nft_family(port->is_six),
                         .protocol = proxy_protocol_name(port->protocol)};

    nft_name_port(&p);
    nft_inside(&p);
    nft_all_outside(&p);
    nft_service(&p, "service", &port->cluster);
    nft_service(&p, "local", &port->local);
    nft_loops(&p, &port->cluster);
    nft_loops(&p, &port->local);
    if (port->service->affinity_s > 0) {
        nft_endpoints(&p, &port->cluster);
        nft_endpoints(&p, &port->local);
    }
}

/* --- scripts ---------------------------------------------------------------------------------- */

/* Begins a command on an object in the family's table. */
static void nft_command(struct buf *to, const char *what, bool is_six)
{
    buf_printf(to, "%s %s kube-proxy ", what, nft_family(is_six));
}

static void nft_rules(struct buf *to, bool is_six, struct kvs_view chain, struct kvs_view text)
{
    const char *at = text.data;
    const char *end = at + text.len;

    while (at < end) {
        const char *stop = memchr(at, '\n', (size_t)(end - at));

        nft_command(to, "add rule", is_six);
        buf_append_view(to, chain);
        buf_append_str(to, " ");
        buf_append(to, at, (size_t)(stop - at) + 1);
        at = stop + 1;
    }
}

static void nft_on(struct buf *to, const char *what, bool is_six, struct kvs_view name)
{
    nft_command(to, what, is_six);
    buf_append_view(to, name);
    buf_append_str(to, "\n");
}

/* Writes the elements of one map in one command. `add` false: deletes removed and changed ones. */
static void nft_elements(struct buf *to,
                         enum nft_kind kind,
                         const struct proxy_change *changes,
                         size_t n,
                         bool is_six,
                         bool add)
{
    bool begun = false;

    for (size_t i = 0; i < n; i++) {
        const struct proxy_change *c = &changes[i];

        if (c->kind != kind || c->is_six != is_six ||
            c->type == (add ? PROXY_REMOVED : PROXY_ADDED)) {
            continue;
        }
        if (!begun) {
            nft_command(to, add ? "add element" : "delete element", is_six);
            buf_printf(to, "%s { ", nft_tables[kind].name);
        }
        buf_append_str(to, begun ? ", " : "");
        buf_append_view(to, c->name);
        if (add && nft_tables[kind].is_map) {
            buf_append_str(to, " : ");
            buf_append_view(to, c->text);
        }
        begun = true;
    }
    buf_append_str(to, begun ? " }\n" : "");
}

/* Chains and sets are created before the elements that refer to them, and deleted after those. */
static void nft_write(const struct proxy_change *changes, size_t n, bool is_six, struct buf *to)
{
    for (size_t i = 0; i < n; i++) {
        const struct proxy_change *c = &changes[i];

        if (c->is_six != is_six || c->type == PROXY_REMOVED) {
            continue;
        }
        if (c->kind == NFT_AFFINITY) {
            nft_command(to, "add set", is_six);
            buf_append_view(to, c->name);
            buf_printf(to, " { type %s; flags dynamic,timeout; }\n",
                       is_six ? "ipv6_addr" : "ipv4_addr");
        } else if (c->kind == NFT_CHAIN) {
            nft_on(to, c->type == PROXY_CHANGED ? "flush chain" : "add chain", is_six, c->name);
        }
    }
    for (unsigned kind = NFT_CLUSTER_IPS; kind < NFT_KIND_COUNT; kind++) {
        nft_elements(to, kind, changes, n, is_six, false);
    }
    for (size_t i = 0; i < n; i++) {
        if (changes[i].is_six == is_six && changes[i].kind == NFT_CHAIN) {
            if (changes[i].type == PROXY_REMOVED) {
                nft_on(to, "flush chain", is_six, changes[i].name);
            } else {
                nft_rules(to, is_six, changes[i].name, changes[i].text);
            }
        }
    }
    for (unsigned kind = NFT_CLUSTER_IPS; kind < NFT_KIND_COUNT; kind++) {
        nft_elements(to, kind, changes, n, is_six, true);
    }
    for (size_t i = 0; i < n; i++) {
        if (changes[i].is_six == is_six && changes[i].type == PROXY_REMOVED &&
            changes[i].kind <= NFT_CHAIN) {
            nft_on(to, changes[i].kind == NFT_CHAIN ? "delete chain" : "delete set", is_six,
                   changes[i].name);
        }
    }
}

/* --- the common parts ------------------------------------------------------------------------- */

struct nft_common {
    const char *chain;
    const char *hook;  /* NULL: none */
    const char *rules; /* $ip: the family; $ports: the match for node port addresses */
};

/* Source ranges are checked before DNAT, and missing endpoints after it. TCP is rejected with a
 * reset: over IPv6 the kernel may miss the first ICMP error, and the client then waits a second for
 * the next. */
static const struct nft_common nft_commons[] = {
    {"mark-for-masquerade", NULL, "meta mark set meta mark | $mark\n"},
    {"refuse", NULL, "meta l4proto tcp reject with tcp reset\nreject\n"},
    {"services", NULL,
     "$ip daddr . meta l4proto . th dport vmap @service-ips\n"
     "$ports meta l4proto . th dport vmap @service-nodeports\n"},
    {"firewall-check", NULL, "$ip daddr . meta l4proto . th dport vmap @firewall-ips\n"},
    {"endpoints-check", NULL,
     "$ip daddr . meta l4proto . th dport vmap @no-endpoint-services\n"
     "$ip daddr @cluster-ips goto refuse\n"
     "$ports meta l4proto . th dport vmap @no-endpoint-nodeports\n"},
    {"masquerading", NULL,
     "ct status dnat $ip saddr . $ip daddr @hairpin-connections masquerade fully-random\n"
     "meta mark & $mark == 0 return\n"
     "meta mark set meta mark ^ $mark\n"
     "masquerade fully-random\n"},
    {"filter-prerouting", "filter hook prerouting priority -110",
     "ct state new jump firewall-check\n"},
    {"filter-output", "filter hook output priority -110", "ct state new jump firewall-check\n"},
    {"filter-input", "filter hook input priority 0", "ct state new jump endpoints-check\n"},
    {"filter-forward", "filter hook forward priority 0", "ct state new jump endpoints-check\n"},
    {"filter-output-post-dnat", "filter hook output priority -90",
     "ct state new jump endpoints-check\n"},
    {"nat-prerouting", "nat hook prerouting priority -100", "jump services\n"},
    {"nat-output", "nat hook output priority -100", "jump services\n"},
    {"nat-postrouting", "nat hook postrouting priority 100", "jump masquerading\n"},
};

/* The match for the node addresses that serve node ports. */
static void nft_node_ports(const struct proxy_settings *s, bool is_six, struct buf *to)
{
    char range[KUBE_IP_TEXT_MAX];
    size_t n = 0;

    if (!is_six && proxy_nftables_has_loopback(s)) {
        buf_append_str(to, "fib daddr type local");
        return;
    }
    buf_printf(to, "fib daddr type local %s daddr ", nft_family(is_six));
    for (size_t i = 0; i < s->n_node_ports; i++) {
        if (s->node_ports[i].ip.is_four != is_six) {
            (void)kube_ip_range_print(&s->node_ports[i], range);
            buf_printf(to, "%s%s", n++ == 0 ? "{ " : ", ", range);
        }
    }
    buf_append_str(to, n > 0 ? " }" : is_six ? "!= ::1" : "!= 127.0.0.0/8");
}

/* Expands the $variables. */
static void
nft_expand(const char *text, const struct proxy_settings *s, bool is_six, struct buf *to)
{
    while (*text != '\0') {
        size_t len = strcspn(text, "$");

        buf_append(to, text, len);
        text += len;
        if (strncmp(text, "$ports", 6) == 0) {
            nft_node_ports(s, is_six, to);
            text += 6;
        } else if (strncmp(text, "$mark", 5) == 0) {
            buf_printf(to, "0x%x", s->masquerade_mark);
            text += 5;
        } else if (*text != '\0') {
            buf_append_str(to, nft_family(is_six));
            text += 3;
        }
    }
}

static void nft_declare(struct buf *to, bool is_six)
{
    for (unsigned kind = NFT_CLUSTER_IPS; kind < NFT_KIND_COUNT; kind++) {
        const char *what = nft_tables[kind].is_map ? "map" : "set";
        const char *between = "";

        buf_printf(to, "add %s %s kube-proxy %s { type ", what, nft_family(is_six),
                   nft_tables[kind].name);
        for (unsigned i = 0; i < nft_tables[kind].n_addresses; i++) {
            buf_printf(to, "%s%s", between, is_six ? "ipv6_addr" : "ipv4_addr");
            between = " . ";
        }
        if (nft_tables[kind].has_port) {
            buf_printf(to, "%sinet_proto . inet_service", between);
        }
        buf_printf(to, "%s; }\n", nft_tables[kind].is_map ? " : verdict" : "");
        buf_printf(to, "flush %s %s kube-proxy %s\n", what, nft_family(is_six),
                   nft_tables[kind].name);
    }
}

static bool nft_is_added(const struct proxy_change *changes, size_t n, struct kvs_view set)
{
    for (size_t i = 0; i < n; i++) {
        if (changes[i].kind == NFT_AFFINITY && view_equal(changes[i].name, set)) {
            return true;
        }
    }
    return false;
}

static bool nft_is_set(struct kvs_view name)
{
    return name.len > 9 && memcmp(name.data, "affinity-", 9) == 0;
}

/* Deletes the old service chains; those still wanted are recreated. Affinity sets are kept. */
static void nft_clean(const struct proxy_found *found, bool is_six, struct buf *to)
{
    for (size_t i = 0; i < found->n; i++) {
        if (!nft_is_set(found->names[i])) {
            nft_on(to, "flush chain", is_six, found->names[i]);
        }
    }
    for (size_t i = 0; i < found->n; i++) {
        if (!nft_is_set(found->names[i])) {
            nft_on(to, "delete chain", is_six, found->names[i]);
        }
    }
}

static void nft_begin(const struct proxy_settings *s,
                      const struct proxy_found *found,
                      bool is_six,
                      struct buf *to)
{
    BUF(rules);

    buf_printf(to, "add table %s kube-proxy\n", nft_family(is_six));
    if (found->remove_all) {
        buf_printf(to, "delete table %s kube-proxy\nadd table %s kube-proxy\n", nft_family(is_six),
                   nft_family(is_six));
    }
    nft_declare(to, is_six);
    for (size_t i = 0; i < ARRAY_LEN(nft_commons); i++) {
        nft_command(to, "add chain", is_six);
        buf_append_str(to, nft_commons[i].chain);
        if (nft_commons[i].hook != NULL) {
            buf_printf(to, " { type %s; }", nft_commons[i].hook);
        }
        buf_append_str(to, "\n");
        nft_on(to, "flush chain", is_six, view_str(nft_commons[i].chain));
    }
    nft_clean(found, is_six, to);
    for (size_t i = 0; i < ARRAY_LEN(nft_commons); i++) {
        buf_clear(&rules);
        nft_expand(nft_commons[i].rules, s, is_six, &rules);
        nft_rules(to, is_six, view_str(nft_commons[i].chain), buf_view(&rules));
    }
    /* With route_localnet, other hosts could reach this node's loopback (CVE-2020-8558). The chain
     * stays as long as the table, even without the setting. */
    if (!is_six && proxy_nftables_has_loopback(s)) {
        buf_append_str(
            to, "add chain ip kube-proxy loopback-guard { type filter hook input priority 0; }\n"
                "flush chain ip kube-proxy loopback-guard\n"
                "add rule ip kube-proxy loopback-guard iif != lo ip daddr 127.0.0.0/8 "
                "ct state & (established | related) == 0 ct status & dnat == 0 drop\n"
                "add rule ip kube-proxy loopback-guard iif != lo ip daddr 127.0.0.0/8 "
                "ct state { invalid, untracked } drop\n");
    }
}

static void nft_script(const struct proxy_change *changes,
                       size_t n,
                       bool is_six,
                       const struct proxy_settings *settings,
                       const struct proxy_found *found,
                       struct buf *to)
{
    if (found != NULL) {
        nft_begin(settings, found, is_six, to);
    }
    nft_write(changes, n, is_six, to);
    for (size_t i = 0; found != NULL && i < found->n; i++) {
        if (nft_is_set(found->names[i]) && !nft_is_added(changes, n, found->names[i])) {
            nft_on(to, "delete set", is_six, found->names[i]);
        }
    }
}

const struct proxy_mode proxy_nftables = {
    .name = "nftables", .describe = nft_describe, .script = nft_script};
