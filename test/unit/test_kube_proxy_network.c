/* What a node writes for its part of the pod network, as the nodes of the cluster change. */
#include "proxy_objects.h"

#include <stdio.h>

#include "base/search.h"
#include "kube/node/proxy/pod_network.h"

struct network {
    struct proxy_settings settings;
    struct pod_network nodes;
    struct arena arena;
    struct pod_network_plan plan;
};

static int setup(void **state)
{
    static struct network n;

    n = (struct network){.settings = {.pods = {.has = {true}}}};
    assert_true(kube_ip_range_parse(view_str("10.244.0.0/16"), &n.settings.pods.of[0]));
    pod_network_init(&n.nodes, &n.settings, "me");
    arena_init(&n.arena, 0);
    *state = &n;
    return 0;
}

static int teardown(void **state)
{
    struct network *n = *state;

    pod_network_fini(&n->nodes);
    arena_fini(&n->arena);
    return 0;
}

static void put(struct network *n, const char *name, const char *ranges, const char *addresses)
{
    char text[512];
    yyjson_doc *doc;

    (void)snprintf(text, sizeof text, "{spec: {%s}, status: {addresses: [%s]}}", ranges, addresses);
    doc = object_read(text);
    pod_network_put(&n->nodes, view_str(name), yyjson_doc_get_root(doc));
    yyjson_doc_free(doc);
}

static const char *routes(struct network *n)
{
    static char text[512];
    char to[KUBE_IP_TEXT_MAX];
    char via[KUBE_IP_TEXT_MAX];
    size_t len = 0;

    arena_reset(&n->arena);
    n->plan = pod_network_plan(&n->nodes, 1400, &n->arena);
    text[0] = '\0';
    for (size_t i = 0; i < n->plan.n_routes; i++) {
        (void)kube_ip_range_print(&n->plan.routes[i].to, to);
        (void)kube_ip_print(&n->plan.routes[i].via, via);
        len += (size_t)snprintf(text + len, sizeof text - len, "%s>%s ", to, via);
    }
    return text;
}

#define INTERNAL(address) "{type: InternalIP, address: " address "}"

TEST_WITH(test_waits_for_its_range, setup, teardown)
{
    struct network *n = *state;

    put(n, "other", "podCIDR: 10.244.2.0/24", INTERNAL("192.0.2.2"));
    assert_string_equal(routes(n), "");
    put(n, "me", "", INTERNAL("192.0.2.1"));
    assert_string_equal(routes(n), "");
    assert_int_equal(n->plan.config.len, 0);
    put(n, "me", "podCIDR: 10.244.1.0/24", INTERNAL("192.0.2.1"));
    assert_string_equal(routes(n), "10.244.2.0/24>192.0.2.2 ");
    assert_true(view_contains(n->plan.config, "\"ranges\": [[{\"subnet\": \"10.244.1.0/24\"}]]"));
    assert_true(view_contains(n->plan.config, "\"routes\": [{\"dst\": \"0.0.0.0/0\"}]"));
    assert_true(view_contains(n->plan.config, "\"mtu\": 1400,"));
}

TEST_WITH(test_routes_follow_nodes, setup, teardown)
{
    struct network *n = *state;

    put(n, "me", "podCIDR: 10.244.1.0/24", INTERNAL("192.0.2.1"));
    put(n, "b", "podCIDR: 10.244.3.0/24",
        "{type: ExternalIP, address: 1.2.3.4}, " INTERNAL("192.0.2.3"));
    put(n, "a", "podCIDR: 10.244.2.0/24", "{type: Hostname, address: a}");
    assert_string_equal(routes(n), "10.244.3.0/24>192.0.2.3 ");
    put(n, "a", "podCIDR: 10.244.2.0/24", INTERNAL("192.0.2.2"));
    assert_string_equal(routes(n), "10.244.2.0/24>192.0.2.2 10.244.3.0/24>192.0.2.3 ");
    /* Of a name that is gone, but whose object is not yet: one route for a range, none for ours. */
    put(n, "a-again", "podCIDR: 10.244.2.0/24", INTERNAL("192.0.2.9"));
    put(n, "me-before", "podCIDR: 10.244.1.0/24", INTERNAL("192.0.2.8"));
    assert_int_equal(strlen(routes(n)), strlen("10.244.2.0/24>192.0.2.2 10.244.3.0/24>192.0.2.3 "));
    pod_network_remove(&n->nodes, view_str("a-again"));
    pod_network_remove(&n->nodes, view_str("b"));
    assert_string_equal(routes(n), "10.244.2.0/24>192.0.2.2 ");
}

TEST_WITH(test_both_families, setup, teardown)
{
    struct network *n = *state;

    put(n, "me", "podCIDR: 10.244.1.0/24, podCIDRs: [10.244.1.0/24, 'fd00:1::/64']",
        INTERNAL("192.0.2.1") ", " INTERNAL("'fd99::1'"));
    put(n, "b", "podCIDRs: ['fd00:2::/64', 10.244.2.0/24]",
        INTERNAL("192.0.2.2") ", " INTERNAL("'fd99::2'"));
    assert_string_equal(routes(n), "10.244.2.0/24>192.0.2.2 fd00:2::/64>fd99::2 ");
    assert_true(view_contains(
        n->plan.config, "[[{\"subnet\": \"10.244.1.0/24\"}], [{\"subnet\": \"fd00:1::/64\"}]]"));
    assert_true(view_contains(n->plan.config, "[{\"dst\": \"0.0.0.0/0\"}, {\"dst\": \"::/0\"}]"));
    assert_true(
        view_contains(n->plan.rules, "ip saddr 10.244.1.0/24 ip daddr != @cluster masquerade"));
    assert_true(
        view_contains(n->plan.rules, "ip6 saddr fd00:1::/64 ip6 daddr != @cluster masquerade"));
    assert_true(view_contains(n->plan.rules, ", 10.244.0.0/16, 10.244.2.0/24, 192.0.2.2, "));
}

/* One plugin in place of three, where the runtime finds it. */
TEST_WITH(test_own_plugin, setup, teardown)
{
    struct network *n = *state;

    put(n, "me", "podCIDRs: [10.244.1.0/24, 'fd00:1::/64']", INTERNAL("192.0.2.1"));
    n->nodes.has_plugin = true;
    assert_string_equal(routes(n), "");
    assert_true(view_contains(n->plan.config, "\"type\": \"keelson-cni\""));
    assert_true(view_contains(n->plan.config, "\"subnets\": [\"10.244.1.0/24\", \"fd00:1::/64\"]"));
    assert_true(view_contains(n->plan.config, "\"mtu\": 1400,"));
    assert_false(view_contains(n->plan.config, "portmap"));
}

/* Nodes report themselves every few seconds; only news are work. */
TEST_WITH(test_only_news_are_dirty, setup, teardown)
{
    struct network *n = *state;
    static const struct {
        const char *ranges;
        const char *addresses;
        bool is_news;
    } steps[] = {
        {"podCIDR: 10.244.2.0/24", INTERNAL("192.0.2.2"), true},
        {"podCIDR: 10.244.2.0/24", INTERNAL("192.0.2.2"), false},
        {"podCIDR: 10.244.2.0/24, unschedulable: true", INTERNAL("192.0.2.2"), false},
        {"podCIDR: 10.244.2.0/24", INTERNAL("192.0.2.3"), true},
        {"podCIDR: 10.244.2.0/25", INTERNAL("192.0.2.3"), true},
        {"podCIDR: nonsense", INTERNAL("192.0.2.3"), true},
        {"podCIDR: 7", INTERNAL("nonsense"), true},
    };

    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        put(n, "b", steps[i].ranges, steps[i].addresses);
        assert_int_equal(n->nodes.is_dirty, steps[i].is_news);
        (void)routes(n);
        assert_false(n->nodes.is_dirty);
    }
}

/* After the connection was lost, a list tells who is there. */
TEST_WITH(test_list_removes_others, setup, teardown)
{
    struct network *n = *state;

    put(n, "me", "podCIDR: 10.244.1.0/24", INTERNAL("192.0.2.1"));
    put(n, "b", "podCIDR: 10.244.2.0/24", INTERNAL("192.0.2.2"));
    put(n, "c", "podCIDR: 10.244.3.0/24", INTERNAL("192.0.2.3"));
    (void)routes(n);
    pod_network_list(&n->nodes);
    put(n, "me", "podCIDR: 10.244.1.0/24", INTERNAL("192.0.2.1"));
    put(n, "c", "podCIDR: 10.244.3.0/24", INTERNAL("192.0.2.3"));
    assert_false(n->nodes.is_dirty);
    pod_network_listed(&n->nodes);
    assert_true(n->nodes.is_dirty);
    assert_string_equal(routes(n), "10.244.3.0/24>192.0.2.3 ");
}

/* A node without a key gets no route, and a tunnel over IPv6 takes 20 bytes more. */
TEST_WITH(test_wireguard_waits_for_keys, setup, teardown)
{
    struct network *n = *state;
    static const char *const keys[] = {"AAAA", "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA",
                                       "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAE="};
    char spec[200];

    n->settings.network.mode = POD_NETWORK_WIREGUARD;
    put(n, "me", "podCIDR: 10.244.1.0/24", INTERNAL("'fd99::1'"));
    for (size_t i = 0; i < 3; i++) {
        (void)snprintf(spec, sizeof spec,
                       "podCIDR: 10.244.2.0/24}, "
                       "metadata: {annotations: {keelson.io/wireguard-public-key: '%s'}",
                       keys[i]);
        put(n, "b", spec, INTERNAL("'fd99::2'"));
        assert_string_equal(routes(n), i < 2 ? "" : "10.244.2.0/24>10.244.2.0 ");
    }
    assert_true(view_contains(n->plan.config, "\"mtu\": 1320,"));
}

TEST_WITH(test_wireguard_lets_nodes_behind_nat_pass, setup, teardown)
{
    struct network *n = *state;
    yyjson_doc *doc = object_read("{metadata: {labels: {keelson.io/behind-nat: 'true'}}, "
                                  "spec: {podCIDR: 10.244.2.0/24}}");

    n->settings.network.mode = POD_NETWORK_WIREGUARD;
    put(n, "me", "podCIDR: 10.244.1.0/24", INTERNAL("192.0.2.1"));
    pod_network_put(&n->nodes, view_str("home"), yyjson_doc_get_root(doc));
    yyjson_doc_free(doc);
    assert_string_equal(routes(n), "10.244.2.0/24>10.244.2.1 ");
    assert_true(n->plan.routes[0].is_relayed);
    assert_true(view_contains(n->plan.rules, "iifname != { \"keelson-wg\", \"keelson-nat\" }"));
}
