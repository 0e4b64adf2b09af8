#include "kube/node/proxy/policy/rules.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/view.h"
#include "kube/node/proxy/chain_name.h"

enum {
    SHORT_HASH_LEN = 8,
    CHAIN_LEN_MAX = 240,
    EXCEPT_INLINE_MAX = 4, /* the kernel takes 128 expressions in a rule */
    PAIRS_INLINE_MAX = 16,
};

/* --- names ------------------------------------------------------------------------------------ */

bool policy_name_port(const struct policy_port *port, char ret_name[POLICY_NAME_MAX])
{
    const char *letters = port->name.data;

    for (size_t i = 0; i < port->name.len; i++) {
        if (letters[i] != '-' && !(letters[i] >= 'a' && letters[i] <= 'z') &&
            !(letters[i] >= '0' && letters[i] <= '9')) {
            return false;
        }
    }
    (void)snprintf(ret_name, POLICY_NAME_MAX, "port-%s-%.*s", proxy_protocol_name(port->protocol),
                   (int)port->name.len, letters);
    return port->name.len > 0 && port->name.len < 64;
}

void policy_name_chain(struct kvs_view key,
                       enum policy_direction direction,
                       char ret_name[POLICY_NAME_MAX])
{
    char hash[SHORT_HASH_LEN + 1];

    chain_hash(key, SHORT_HASH_LEN, hash);
    (void)snprintf(ret_name, CHAIN_LEN_MAX, "%s-%s-%.*s", policy_direction_name(direction), hash,
                   (int)key.len, (const char *)key.data);
}

/* --- a policy --------------------------------------------------------------------------------- */

static const char *family_name(bool is_six)
{
    return is_six ? "ip6" : "ip";
}

/* Appends "ip saddr 10.0.0.0/8 ". A range that has all addresses needs no match. */
static void print_range(const struct kube_ip_range *range,
                        const char *side,
                        const char *is,
                        bool is_six,
                        struct buf *to)
{
    char text[KUBE_IP_TEXT_MAX];
    struct kube_ip_range masked = kube_ip_range_masked(range);

    if (range->bits > 0 || is[0] != '\0') {
        (void)kube_ip_range_print(&masked, text);
        buf_printf(to, "%s %s %s%s ", family_name(is_six), side, is, text);
    }
}

static void
print_exception_set(const struct policy_peer *peer, const char *side, bool is_six, struct buf *to)
{
    char text[KUBE_IP_TEXT_MAX];
    size_t n = 0;

    for (size_t i = 0; i < peer->n_except; i++) {
        struct kube_ip_range masked = kube_ip_range_masked(&peer->except[i]);

        if (masked.ip.is_four == is_six) {
            continue;
        }
        if (n++ == 0) {
            buf_printf(to, "%s %s != {", family_name(is_six), side);
        } else {
            buf_append_str(to, ",");
        }
        (void)kube_ip_range_print(&masked, text);
        buf_append_str(to, text);
    }
    buf_append_str(to, n > 0 ? "} " : "");
}

/* False if the peer has no address in this family. */
static bool
print_peer(const struct policy_peer *peer, const char *side, bool is_six, struct buf *to)
{
    if (!peer->is_block) {
        buf_printf(to, "%s %s @%s ", family_name(is_six), side, peer->set);
        return true;
    }
    if (peer->block.ip.is_four == is_six) {
        return false;
    }
    print_range(&peer->block, side, "", is_six, to);
    if (peer->n_except > EXCEPT_INLINE_MAX) {
        print_exception_set(peer, side, is_six, to);
        return true;
    }
    for (size_t i = 0; i < peer->n_except; i++) {
        if (peer->except[i].ip.is_four != is_six) {
            print_range(&peer->except[i], side, "!= ", is_six, to);
        }
    }
    return true;
}

static bool print_port(const struct policy_port *port, bool is_six, struct buf *to)
{
    const char *protocol = proxy_protocol_name(port->protocol);
    char name[POLICY_NAME_MAX];

    if (port->name.len > 0) {
        if (!policy_name_port(port, name)) {
            return false;
        }
        buf_printf(to, "%s daddr . %s dport @%s ", family_name(is_six), protocol, name);
    } else if (port->first == 0) {
        buf_printf(to, "meta l4proto %s ", protocol);
    } else if (port->first == port->last) {
        buf_printf(to, "%s dport %u ", protocol, port->first);
    } else {
        buf_printf(to, "%s dport %u-%u ", protocol, port->first, port->last);
    }
    return true;
}

/* Writes the rules that allow the peer (NULL: any) at each of the ports. */
static void print_allowed(const struct policy_rule *rule,
                          const struct policy_peer *peer,
                          const char *side,
                          bool is_six,
                          struct buf *to)
{
    for (size_t i = 0; i < rule->n_ports || (i == 0 && rule->has_any_port); i++) {
        size_t len = to->len;

        if ((peer == NULL || print_peer(peer, side, is_six, to)) &&
            (rule->has_any_port || print_port(&rule->ports[i], is_six, to))) {
            buf_append_str(to, "accept\n");
        } else {
            to->len = len;
        }
    }
}

/* Otherwise the rules would grow with the product of peers and ports. */
static bool has_port_chain(const struct policy_rule *rule)
{
    return rule->n_peers > 1 && rule->n_ports > 1 &&
           rule->n_peers * rule->n_ports > PAIRS_INLINE_MAX;
}

/* The rule with this number in the policy's chain `chain`. */
static void print_rule(const struct policy_rule *rule,
                       size_t number,
                       const char *chain,
                       const char *side,
                       bool is_six,
                       struct buf *to)
{
    if (rule->has_any_peer) {
        print_allowed(rule, NULL, side, is_six, to);
    }
    for (size_t i = 0; i < rule->n_peers; i++) {
        if (!has_port_chain(rule)) {
            print_allowed(rule, &rule->peers[i], side, is_six, to);
        } else if (print_peer(&rule->peers[i], side, is_six, to)) {
            buf_printf(to, "jump p%zu-%s\n", number, chain);
        }
    }
}

void policy_draft_chains(const struct policy *p,
                         const char *chain,
                         enum policy_direction direction,
                         bool is_six,
                         struct proxy_draft *draft)
{
    const char *side = direction == POLICY_INGRESS ? "saddr" : "daddr";
    const struct policy_rule *rules = p->rules[direction];

    for (size_t i = 0; i < p->n_rules[direction]; i++) {
        if (has_port_chain(&rules[i])) {
            buf_printf(&draft->name, "p%zu-%s", i, chain);
            print_allowed(&rules[i], NULL, side, is_six, &draft->text);
            proxy_draft_add(draft, POLICY_CHAIN, is_six);
        }
    }
    buf_append_str(&draft->name, chain);
    for (size_t i = 0; i < p->n_rules[direction]; i++) {
        print_rule(&rules[i], i, chain, side, is_six, &draft->text);
    }
    proxy_draft_add(draft, POLICY_CHAIN, is_six);
}

size_t policy_count_sets(const struct policy *p)
{
    size_t n = 0;

    for (int d = 0; d < POLICY_DIRECTION_COUNT; d++) {
        for (size_t i = 0; p->applies[d] && i < p->n_rules[d]; i++) {
            const struct policy_rule *rule = &p->rules[d][i];

            for (size_t k = 0; k < rule->n_peers; k++) {
                if (!rule->peers[k].is_block || rule->peers[k].n_except > EXCEPT_INLINE_MAX) {
                    n++;
                }
            }
            for (size_t k = 0; k < rule->n_ports; k++) {
                if (rule->ports[k].name.len > 0) {
                    n++;
                }
            }
        }
    }
    return n;
}

/* --- scripts ---------------------------------------------------------------------------------- */

/* $ip: the family, $type: its address type. Neighbour discovery must work, also over a bridge. */
static const char script_begin[] =
    "add table $ip network-policy\n"
    "delete table $ip network-policy\n"
    "add table $ip network-policy\n"
    "add set $ip network-policy known-pods { type $type; }\n"
    "add set $ip network-policy starting { type $type; flags interval; }\n"
    "add map $ip network-policy egress-pods { type $type : verdict; }\n"
    "add map $ip network-policy ingress-pods { type $type : verdict; }\n"
    "add chain $ip network-policy egress { type filter hook forward priority -2; }\n"
    "add chain $ip network-policy ingress { type filter hook forward priority -1; }\n";
/* With IPVS, service traffic passes the output hook instead of forward, with the pod's source
 * address. The node's own traffic has a local source address. */
static const char script_begin_output[] =
    "add chain $ip network-policy egress-output { type filter hook output priority -2; }\n"
    "add chain $ip network-policy ingress-output { type filter hook output priority -1; }\n"
    "add rule $ip network-policy egress-output fib saddr type local accept\n"
    "add rule $ip network-policy ingress-output fib saddr type local accept\n";
static const char script_neighbours[] =
    "add rule ip6 network-policy $at icmpv6 type { nd-router-solicit, nd-router-advert, "
    "nd-neighbor-solicit, nd-neighbor-advert } accept\n";
static const char script_rules[] =
    "add rule $ip network-policy $at ct state related accept\n"
    "add rule $ip network-policy $at ct state established ct direction reply accept\n"
    "add rule $ip network-policy $at $ip $side vmap @$chain-pods\n"
    "add rule $ip network-policy $at $ip $side @starting $ip $side != @known-pods drop\n";

/* `at`: the chain that the rules are in, if it is not `chain` itself. */
static void
print_template(const char *text, bool is_six, const char *chain, const char *at, struct buf *to)
{
    const struct {
        const char *word;
        const char *value;
    } words[] = {{"$ip", family_name(is_six)},
                 {"$type", is_six ? "ipv6_addr" : "ipv4_addr"},
                 {"$chain", chain},
                 {"$at", at},
                 {"$side", strcmp(chain, "egress") == 0 ? "saddr" : "daddr"}};

    while (*text != '\0') {
        size_t len = strcspn(text, "$");

        buf_append(to, text, len);
        text += len;
        for (size_t i = 0; i < ARRAY_LEN(words); i++) {
            if (strncmp(text, words[i].word, strlen(words[i].word)) == 0) {
                buf_append_str(to, words[i].value);
                text += strlen(words[i].word);
                break;
            }
        }
    }
}

void policy_print_begin(bool is_six, bool has_output, struct buf *to)
{
    static const struct {
        const char *chain;
        const char *at;
    } chains[] = {{"egress", "egress"},
                  {"ingress", "ingress"},
                  {"egress", "egress-output"},
                  {"ingress", "ingress-output"}};

    print_template(script_begin, is_six, "", "", to);
    if (has_output) {
        print_template(script_begin_output, is_six, "", "", to);
    }
    for (size_t i = 0; i < (has_output ? ARRAY_LEN(chains) : 2); i++) {
        if (is_six) {
            print_template(script_neighbours, is_six, chains[i].chain, chains[i].at, to);
        }
        print_template(script_rules, is_six, chains[i].chain, chains[i].at, to);
    }
}

static int change_compare(const void *a, const void *b)
{
    const struct proxy_change *left = a;
    const struct proxy_change *right = b;

    return left->kind != right->kind ? (left->kind < right->kind ? -1 : 1)
                                     : view_compare(left->name, right->name);
}

static void print_command(struct buf *to, const char *what, bool is_six, struct kvs_view name)
{
    buf_printf(to, "%s %s network-policy ", what, family_name(is_six));
    buf_append_view(to, name);
}

static void print_chain(const struct proxy_change *c, struct buf *to)
{
    const char *at = c->text.data;
    const char *end = at + c->text.len;

    while (at < end) {
        const char *stop = memchr(at, '\n', (size_t)(end - at));

        print_command(to, "add rule", c->is_six, c->name);
        buf_append_str(to, " ");
        buf_append(to, at, (size_t)(stop - at) + 1);
        at = stop + 1;
    }
}

/* Sets and chains are added before references to them, and (`adds` false) deleted after those. */
static void print_holders(const struct proxy_change *changes, size_t n, bool adds, struct buf *to)
{
    for (size_t i = 0; i < n; i++) {
        const struct proxy_change *c = &changes[i];
        bool is_set = c->kind == POLICY_SET;

        if (c->kind == POLICY_ELEMENT || (c->type == PROXY_REMOVED) == adds ||
            (is_set && c->type == PROXY_CHANGED)) {
            continue;
        }
        print_command(to,
                      !adds                      ? (is_set ? "delete set" : "delete chain")
                      : is_set                   ? "add set"
                      : c->type == PROXY_CHANGED ? "flush chain"
                                                 : "add chain",
                      c->is_six, c->name);
        if (is_set && adds) {
            buf_printf(to, " { type %s%.*s; }", c->is_six ? "ipv6_addr" : "ipv4_addr",
                       (int)c->text.len, (const char *)c->text.data);
        }
        buf_append_str(to, "\n");
    }
}

static struct kvs_view element_set(const struct proxy_change *c)
{
    const char *blank = memchr(c->name.data, ' ', c->name.len);

    return view_make(c->name.data, (size_t)(blank - (const char *)c->name.data));
}

/* One command for all elements of a set, which are adjacent after sorting. */
static void print_elements(const struct proxy_change *changes, size_t n, bool adds, struct buf *to)
{
    struct kvs_view last = {NULL, 0};

    for (size_t i = 0; i < n; i++) {
        const struct proxy_change *c = &changes[i];
        struct kvs_view set;

        if (c->kind != POLICY_ELEMENT || c->type == (adds ? PROXY_REMOVED : PROXY_ADDED)) {
            continue;
        }
        set = element_set(c);
        if (!view_equal(set, last)) {
            buf_append_str(to, last.len > 0 ? " }\n" : "");
            print_command(to, adds ? "add element" : "delete element", c->is_six, set);
            buf_append_str(to, " { ");
        } else {
            buf_append_str(to, ", ");
        }
        buf_append(to, (const char *)set.data + set.len + 1, c->name.len - set.len - 1);
        if (adds && c->text.len > 0) {
            buf_append_str(to, " : ");
            buf_append_view(to, c->text);
        }
        last = set;
    }
    buf_append_str(to, last.len > 0 ? " }\n" : "");
}

void policy_print_script(struct proxy_change *changes, size_t n, bool is_six, struct buf *to)
{
    size_t count = 0;

    for (size_t i = 0; i < n; i++) {
        if (changes[i].is_six == is_six) {
            struct proxy_change other = changes[count];

            changes[count++] = changes[i];
            changes[i] = other;
        }
    }
    if (count > 1) {
        qsort(changes, count, sizeof *changes, change_compare);
    }
    print_holders(changes, count, true, to);
    print_elements(changes, count, false, to);
    for (size_t i = 0; i < count; i++) {
        if (changes[i].kind == POLICY_CHAIN && changes[i].type != PROXY_REMOVED) {
            print_chain(&changes[i], to);
        } else if (changes[i].kind == POLICY_CHAIN) {
            print_command(to, "flush chain", is_six, changes[i].name);
            buf_append_str(to, "\n");
        }
    }
    print_elements(changes, count, true, to);
    print_holders(changes, count, false, to);
}

const char *policy_script_of_end(bool is_six)
{
    return is_six ? "add table ip6 network-policy\ndelete table ip6 network-policy\n"
                  : "add table ip network-policy\ndelete table ip network-policy\n";
}
