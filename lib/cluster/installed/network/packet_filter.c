#include "cluster/installed/network/packet_filter.h"

#include <stdlib.h>
#include <strings.h>

#include "kube/object/text/ip.h"

enum match { MATCH_NO, MATCH_MAYBE, MATCH_YES };
enum { MAY_ACCEPT = 1, MAY_RETURN = 2, DEPTH_MAX = 32 };

static enum match match_if(bool condition)
{
    return condition ? MATCH_YES : MATCH_NO;
}

static bool parse_range(const char *text, struct kube_ip_range *ret_range)
{
    return text != NULL &&
           (kube_ip_range_parse(view_str(text), ret_range) ||
            kube_ip_range_parse(view_str(textf("%s/%d", text, strchr(text, ':') ? 128 : 32)),
                                ret_range));
}

static bool contains(const char *outer, const char *inner)
{
    struct kube_ip_range a;
    struct kube_ip_range b;

    return parse_range(outer, &a) && parse_range(inner, &b) && a.bits <= b.bits &&
           kube_ip_range_has(&a, &b.ip);
}

static enum match match_address(const struct packet *p, const char *address, const char *value)
{
    struct kube_ip_range range;

    if (!parse_range(value, &range)) {
        return MATCH_MAYBE;
    }
    if (range.bits == 0 || contains(value, address)) {
        return MATCH_YES;
    }
    if (address != NULL) {
        return contains(address, value) ? MATCH_MAYBE : MATCH_NO;
    }
    return contains(p->pods, value) || contains(p->is_six ? "::1" : "127.0.0.0/8", value)
               ? MATCH_NO
               : MATCH_MAYBE;
}

static enum match match_interface(const char *name, const char *value)
{
    size_t len = strcspn(value, "+*");

    if (name == NULL) {
        return text_is(value, "lo") ? MATCH_NO : MATCH_MAYBE;
    }
    return match_if(value[len] != '\0' ? strncmp(name, value, len) == 0 : text_is(name, value));
}

static enum match match_port(unsigned port, const char *value)
{
    char *end;
    unsigned long first = strtoul(value, &end, 10);
    unsigned long last = *end == ':' || *end == '-' ? strtoul(end + 1, &end, 10) : first;

    return port == 0 || *end != '\0' ? MATCH_MAYBE : match_if(first <= port && port <= last);
}

/* The keys are those of nft. */
static enum match match_value(const struct packet *p, const char *key, const char *value)
{
    if (*value == '@' || *value == '\0') { /* a named set, or an expression */
        return MATCH_MAYBE;
    }
    if (text_is(key, "saddr") || text_is(key, "daddr")) {
        return match_address(p, *key == 's' ? p->from : p->to, value);
    }
    if (text_is(key, "iif") || text_is(key, "iifname")) {
        return match_interface(p->in, value);
    }
    if (text_is(key, "oif") || text_is(key, "oifname")) {
        return match_interface(p->out, value);
    }
    if (text_is(key, "dport")) {
        return match_port(p->port, value);
    }
    if (text_is(key, "l4proto") || text_is(key, "protocol") || text_is(key, "nexthdr")) {
        return match_if(text_is(value, p->protocol) ||
                        text_is(value, text_is(p->protocol, "tcp") ? "6" : "17") ||
                        text_is(value, p->is_six ? "ip6" : "ip"));
    }
    if (text_is(key, "nfproto")) {
        return match_if(text_is(value, p->is_six ? "ipv6" : "ipv4"));
    }
    if (text_is(key, "state") || text_is(key, "status")) {
        return match_if(strcasecmp(value, "new") == 0 ||
                        (p->is_translated && strcasecmp(value, "dnat") == 0));
    }
    if (text_is(key, "dst-type")) {
        return match_if(text_is(value, p->is_forwarded ? "UNICAST" : "LOCAL"));
    }
    return MATCH_MAYBE;
}

static enum match match_rule(const struct packet *p, yyjson_mut_val *rule)
{
    enum match all = MATCH_YES;

    JSON_EACH(test, json_find(rule, "tests")) {
        enum match any = MATCH_NO;

        JSON_EACH(value, json_find(test, "values")) {
            enum match one = match_value(p, json_str(test, "key"), json_str(value, ""));

            any = one > any ? one : any;
        }
        if (any != MATCH_MAYBE && kube_json_get_bool(test, "negated")) {
            any = match_if(any == MATCH_NO);
        }
        all = any < all ? any : all;
    }
    return all;
}

struct walk {
    yyjson_mut_val *chains;
    yyjson_mut_val *known; /* the results of the chains so far */
    const struct packet *packet;
    enum match least; /* of the rules that count */
};

/* What can become of the packet, other than being dropped. */
static unsigned walk_chain(const struct walk *w, const char *chain, unsigned depth)
{
    yyjson_mut_val *known = kube_json_get(w->known, chain);
    unsigned ends = 0;
    bool goes_on = true;

    if (known != NULL || depth > DEPTH_MAX) {
        return known != NULL ? (unsigned)yyjson_mut_get_uint(known) : MAY_ACCEPT;
    }
    JSON_EACH(rule, kube_json_get(w->chains, chain)) {
        const char *verdict = json_str(rule, "verdict");
        const char *target = json_str(rule, "target");
        enum match match = goes_on ? match_rule(w->packet, rule) : MATCH_NO;
        unsigned result = 0;

        if (match < w->least) {
            continue;
        }
        if (*target != '\0') {
            result = walk_chain(w, target, depth + 1);
        } else if (!text_is(verdict, "drop") && !text_is(verdict, "reject")) {
            result = text_is(verdict, "return") ? MAY_RETURN : MAY_ACCEPT;
        }
        ends |= text_is(verdict, "jump") ? result & MAY_ACCEPT : result;
        goes_on = match == MATCH_MAYBE || (text_is(verdict, "jump") && (result & MAY_RETURN) != 0);
    }
    ends |= goes_on ? MAY_RETURN : 0U;
    json_set(w->known, chain, jsonf("%u", ends));
    return ends;
}

bool packet_filter_drops(yyjson_mut_val *chains,
                         const char *chain,
                         bool drops_rest,
                         const struct packet *packet,
                         enum packet_doubt doubt)
{
    const struct walk w = {chains, jsonf("{}"), packet,
                           doubt == PACKET_CERTAIN ? MATCH_MAYBE : MATCH_YES};
    unsigned ends = walk_chain(&w, chain, 0);

    return ends == 0 || (ends == MAY_RETURN && drops_rest);
}
