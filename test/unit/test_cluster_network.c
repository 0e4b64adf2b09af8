/* What an installed machine makes of its firewall's rules and of its proxy variables. */
#include "cluster/installed/network/firewall_int.h"
#include "cluster/installed/machine/http_proxy.h"

#include "test_base.h" /* last, because cmocka has a macro `fail` */

enum fate { PASSES, DOUBTFUL, DROPPED };

static const struct packet to_api = {
    .protocol = "tcp", .port = 6443, .to = "192.0.2.1", .pods = "10.244.0.0/16", .in = "eth0"};

static enum fate fate_in(yyjson_mut_val *chains)
{
    return packet_filter_drops(chains, "in", true, &to_api, PACKET_CERTAIN)  ? DROPPED
           : packet_filter_drops(chains, "in", true, &to_api, PACKET_LIKELY) ? DOUBTFUL
                                                                             : PASSES;
}

struct row {
    enum fate fate;
    const char *rules;
};

TEST(test_iptables_rules)
{
    static const struct row rows[] = {
        {DROPPED, ""},
        {PASSES, "-A in -p tcp -m multiport --dports 22,6000:7000 -j ACCEPT"},
        {DROPPED, "-A in -p udp -m udp --dport 6443 -j ACCEPT"},
        {PASSES, "-A in -i eth+ -j ACCEPT"},
        {DROPPED, "-A in ! -i eth0 -j ACCEPT"},
        {DOUBTFUL, "-A in -s 192.0.2.7/32 -j ACCEPT"},
        {DROPPED, "-A in -s 10.244.0.0/16 -j ACCEPT\n-A in -d 192.0.2.2/32 -j ACCEPT"},
        {DOUBTFUL, "-A in -m set --match-set nodes src -j ACCEPT"},
        {DROPPED, "-A in -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT"},
        {PASSES, "-A in -j LOG\n-A in -m comment --comment \"a \\\" -j DROP\" -j ACCEPT"},
        {DROPPED, "-A in -j a\n-A in -j ACCEPT\n-A a -j REJECT --reject-with tcp-reset"},
        {PASSES, "-A in -j a\n-A in -j ACCEPT\n-A a -j RETURN\n-A a -j DROP"},
        {DROPPED, "-A in -g a\n-A in -j ACCEPT"},
        {PASSES, "-A in -s 192.0.2.7/32 -j DROP\n-A in -j ACCEPT"},
        {DROPPED, "-A in -m comment --comment \"cut off\\"},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        if (fate_in(packet_filter_from_iptables(rows[i].rules)) != rows[i].fate) {
            fail_msg("%s", rows[i].rules);
        }
    }
}

#define ACCEPT_IF(left, op, right)                                                                 \
    "{match: {left: " left ", op: '" op "', right: " right "}}, {accept: null}"
#define PORT(protocol) "{payload: {protocol: " protocol ", field: dport}}"

TEST(test_nftables_rules)
{
    static const struct row rows[] = {
        {PASSES,
         "{counter: {}}, " ACCEPT_IF(PORT("tcp"), "==", "{set: [22, {range: [80, 7000]}]}")},
        {DROPPED, ACCEPT_IF(PORT("udp"), "==", "6443")},
        {DROPPED, ACCEPT_IF(PORT("th"), "!=", "6443")},
        {DOUBTFUL, ACCEPT_IF(PORT("tcp"), "==", "'@ports'")},
        {DOUBTFUL, ACCEPT_IF(PORT("tcp"), ">", "1024")},
        {DROPPED, ACCEPT_IF("{ct: {key: state}}", "in", "[established, related]")},
        {DROPPED, ACCEPT_IF("{meta: {key: nfproto}}", "==", "ipv6")},
        {PASSES, ACCEPT_IF("{payload: {protocol: ip, field: daddr}}",
                           "==", "{prefix: {addr: 192.0.2.0, len: 24}}")},
        {PASSES, "{vmap: {key: {meta: {key: iifname}}, data: {set: [[eth1, {drop: null}], "
                 "[eth0, {accept: null}]]}}}"},
        {DOUBTFUL, "{vmap: {key: {meta: {key: iifname}}, data: '@zones'}}"},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        yyjson_mut_val *listing = json_from_yaml(
            view_str(textf("nftables: [{rule: {chain: in, expr: [%s]}}]", rows[i].rules)), NULL);

        if (listing == NULL || fate_in(packet_filter_from_nft(listing)) != rows[i].fate) {
            fail_msg("%s", rows[i].rules);
        }
    }
}

TEST(test_commands_quote_the_interface)
{
    static const char *const first_lines[] = {
        [WALL_UFW] = "ufw allow in on 'a;b' to any port 6443 proto tcp comment keelson",
        [WALL_FIREWALLD] = "firewall-cmd --permanent --add-port=6443/tcp",
        [WALL_NFTABLES] = "nft 'insert rule ip t in iifname \"a;b\" tcp dport 6443 accept'",
        [WALL_IPTABLES] = "iptables -I in -i 'a;b' -p tcp --dport 6443 -j ACCEPT"};
    struct wall w = {.family = "ip", .table = "t", .chain = "in", .zone = ""};
    struct packet p = to_api;

    p.in = "a;b";
    for (w.kind = WALL_UFW; w.kind <= WALL_IPTABLES; w.kind++) {
        const char *lines = wall_allow(&w, &p).add;

        assert_string_equal(text_of(view_make(lines, strcspn(lines, "\n"))), first_lines[w.kind]);
    }
}

TEST(test_proxy_urls)
{
    JSON_EACH(url,
              jsonf("[\"\", \"proxy:3128\", \"http://[fd00::1]:80/\", \"https://a:b@%%2f$@c\"]")) {
        assert_true(http_proxy_check_url("url", url));
    }
    JSON_EACH(url, jsonf("[1, \"ftp://a\", \"http://\", \"http://a:b#@c\", \"http://a:%%@c\", "
                         "\"http://a:b\", \"a\\nPATH=/\"]")) {
        assert_false(http_proxy_check_url("url", url));
    }
}

static const char *proxy_after(struct host *machine, const char *variable, const char *given)
{
    assert_int_equal(clearenv(), 0);
    assert_true(variable == NULL || setenv("https_proxy", variable, 1) == 0);
    assert_true(http_proxy_place(machine, given_from_json(jsonf("%s", given))));
    return machine->https_proxy;
}

TEST(test_proxy_is_kept_changed_and_removed)
{
    struct host h = host_blank();
    struct host *machine = &h;

    assert_string_equal(proxy_after(machine, "a:1", "{}"), "a:1");
    assert_string_equal(proxy_after(machine, NULL, "{}"), "a:1");
    assert_string_equal(proxy_after(machine, "b:1", "{}"), "b:1");
    assert_string_equal(proxy_after(machine, "b:1", "{\"httpsProxy\":\"\"}"), "");
    assert_string_equal(proxy_after(machine, "b:1", "{}"), "");
    assert_string_equal(proxy_after(machine, "c:1", "{}"), "c:1");
    assert_string_equal(proxy_after(machine, "", "{}"), "");
}
