/* What the proxy's world keeps through lists that begin anew, refused scripts, and UDP clients that
 * do not pause. */
#include "proxy_objects.h"

#include <stdio.h>

#include "kube/node/proxy/world.h"

#define SERVICE(ip)                                                                                \
    "{spec: {clusterIPs: [" ip "], externalIPs: [192.0.2.1], ports: [{port: 53, protocol: UDP, "   \
    "nodePort: 30053}]}}"
#define SLICE(service, ip)                                                                         \
    "{metadata: {namespace: ns, labels: {kubernetes.io/service-name: " service "}}, "              \
    "addressType: IPv4, ports: [{port: 5353, protocol: UDP}], endpoints: [{addresses: [" ip "]}]}"

static const struct proxy_settings settings = {.masquerade_mark = 0x4000};

static void put(struct proxy_world *w, enum proxy_kind kind, const char *key, const char *yaml)
{
    yyjson_doc *doc = object_read(yaml);

    proxy_world_put(w, kind, view_str(key), yyjson_doc_get_root(doc));
    yyjson_doc_free(doc);
}

/* Counts the lines of what is written that have `word`. */
static size_t write_lines(struct proxy_world *w, const char *word)
{
    struct buf scripts[2];
    size_t n = 0;

    buf_init(&scripts[0]);
    buf_init(&scripts[1]);
    proxy_world_script(w, NULL, scripts);
    buf_append_u8(&scripts[0], '\0');
    for (const char *at = (const char *)scripts[0].data; (at = strstr(at, word)) != NULL; at++) {
        n++;
    }
    proxy_world_written(w);
    buf_fini(&scripts[0]);
    buf_fini(&scripts[1]);
    return n;
}

/* Pods are known by their range, or by the interface that they come from. */
TEST(test_who_is_a_pod)
{
    static const struct {
        const struct proxy_mode *mode;
        const char *interface;
        const char *other; /* matches who is no pod */
        const char *pod;
    } cases[] = {
        {&proxy_nftables, "", "ip saddr != 10.1.0.0/16 jump mark", "ip saddr 10.1.0.0/16 goto"},
        {&proxy_nftables, "cni0", "iifname != \"cni0\" jump mark", "iifname \"cni0\" goto"},
        {&proxy_nftables, "veth*", "iifname != \"veth*\" jump mark", "iifname \"veth*\" goto"},
        {&proxy_iptables, "", "! -s 10.1.0.0/16 -j KUBE-MARK", " -s 10.1.0.0/16 -j KUBE-SVC"},
        {&proxy_iptables, "cni0", "! -i cni0 -j KUBE-MARK", "\" -i cni0 -j KUBE-SVC"},
        {&proxy_iptables, "veth*", "! -i veth+ -j KUBE-MARK", "\" -i veth+ -j KUBE-SVC"},
    };
    struct proxy_settings of_case = {.masquerade_mark = 0x4000, .pods = {.has = {true}}};

    assert_true(kube_ip_range_parse(view_str("10.1.0.0/16"), &of_case.pods.of[0]));
    for (size_t i = 0; i < 2 * ARRAY_LEN(cases); i++) {
        struct proxy_world w;

        (void)snprintf(of_case.pod_interface, sizeof of_case.pod_interface, "%s",
                       cases[i / 2].interface);
        proxy_world_init(&w, cases[i / 2].mode, &of_case, "me");
        put(&w, PROXY_SERVICES, "ns/a",
            "{spec: {clusterIPs: [10.0.0.1], externalIPs: [192.0.2.1], "
            "externalTrafficPolicy: Local, type: LoadBalancer, ports: [{port: 53, "
            "protocol: UDP}]}}");
        put(&w, PROXY_SLICES, "ns/a-1", SLICE("a", "10.1.0.1"));
        assert_int_equal(write_lines(&w, i % 2 == 0 ? cases[i / 2].other : cases[i / 2].pod), 1);
        proxy_world_fini(&w);
    }
}

/* While a list arrives everything goes on; what it did not have is gone at its end. */
TEST(test_list)
{
    struct proxy_world w;

    proxy_world_init(&w, &proxy_nftables, &settings, "me");
    put(&w, PROXY_SERVICES, "ns/a", SERVICE("10.0.0.1"));
    put(&w, PROXY_SERVICES, "ns/b", SERVICE("10.0.0.2"));
    put(&w, PROXY_SLICES, "ns/a-1", SLICE("a", "10.1.0.1"));
    put(&w, PROXY_SLICES, "ns/b-1", SLICE("b", "10.1.0.2"));
    assert_int_equal(write_lines(&w, "dnat to"), 2);
    proxy_world_list(&w, PROXY_SERVICES);
    proxy_world_list(&w, PROXY_SLICES);
    assert_int_equal(write_lines(&w, "\n"), 0);
    put(&w, PROXY_SERVICES, "ns/a", SERVICE("10.0.0.1"));
    put(&w, PROXY_SLICES, "ns/a-1", SLICE("a", "10.1.0.1"));
    assert_int_equal(write_lines(&w, "\n"), 0);
    proxy_world_listed(&w, PROXY_SERVICES);
    proxy_world_listed(&w, PROXY_SLICES);
    assert_int_equal(write_lines(&w, "delete chain ip kube-proxy service-"), 1);
    assert_int_equal(w.objects[PROXY_SERVICES].count, 1);
    assert_int_equal(w.objects[PROXY_SLICES].count, 1);
    proxy_world_fini(&w);
}

/* --- UDP -------------------------------------------------------------------------------------- */

static bool is_stale(const struct proxy_world *w,
                     const char *to,
                     uint16_t port,
                     bool is_here,
                     const char *from,
                     uint16_t from_port)
{
    struct proxy_target target = {.port = from_port};
    struct kube_ip ip;

    assert_true(kube_ip_parse(view_str(to), &ip));
    assert_true(kube_ip_parse(view_str(from), &target.ip));
    return proxy_flows_is_stale(&w->flows, &ip, port, is_here, &target);
}

TEST(test_flows)
{
    struct proxy_world w;

    proxy_world_init(&w, &proxy_nftables, &settings, "me");
    put(&w, PROXY_SERVICES, "ns/a", SERVICE("10.0.0.1"));
    put(&w, PROXY_SLICES, "ns/a-1", SLICE("a", "10.1.0.1"));
    (void)write_lines(&w, "\n");
    assert_false(is_stale(&w, "10.0.0.1", 53, false, "10.1.0.1", 5353));
    assert_true(is_stale(&w, "10.0.0.1", 53, false, "10.1.0.9", 5353));
    assert_true(is_stale(&w, "10.0.0.1", 53, false, "10.1.0.1", 53));
    /* Its first packets went on as they were, because the service came later. */
    assert_true(is_stale(&w, "10.0.0.1", 53, false, "10.0.0.1", 53));
    assert_true(is_stale(&w, "192.0.2.1", 53, false, "10.1.0.9", 5353));
    assert_true(is_stale(&w, "192.0.2.77", 30053, true, "10.1.0.9", 5353));
    assert_false(is_stale(&w, "192.0.2.77", 30053, false, "10.1.0.9", 5353));
    assert_false(is_stale(&w, "10.0.0.2", 53, false, "10.1.0.9", 5353));
    assert_false(is_stale(&w, "10.0.0.1", 54, false, "10.1.0.9", 5353));

    /* Another address: nobody answers at the old one. */
    put(&w, PROXY_SERVICES, "ns/a", SERVICE("10.0.0.2"));
    (void)write_lines(&w, "\n");
    assert_true(is_stale(&w, "10.0.0.1", 53, false, "10.1.0.1", 5353));
    assert_false(is_stale(&w, "10.0.0.2", 53, false, "10.1.0.1", 5353));
    assert_false(is_stale(&w, "192.0.2.1", 53, false, "10.1.0.1", 5353));

    proxy_world_remove(&w, PROXY_SERVICES, view_str("ns/a"));
    (void)write_lines(&w, "\n");
    assert_true(is_stale(&w, "10.0.0.2", 53, false, "10.1.0.1", 5353));
    (void)write_lines(&w, "\n");
    assert_false(is_stale(&w, "10.0.0.2", 53, false, "10.1.0.1", 5353));
    proxy_world_fini(&w);
}

TEST(test_flows_end_with_the_last_endpoint)
{
    struct proxy_world w;

    proxy_world_init(&w, &proxy_nftables, &settings, "me");
    put(&w, PROXY_SERVICES, "ns/a", SERVICE("10.0.0.1"));
    put(&w, PROXY_SLICES, "ns/a-1", SLICE("a", "10.1.0.1"));
    (void)write_lines(&w, "\n");
    proxy_world_remove(&w, PROXY_SLICES, view_str("ns/a-1"));
    (void)write_lines(&w, "\n");
    assert_true(is_stale(&w, "10.0.0.1", 53, false, "10.1.0.1", 5353));
    proxy_world_fini(&w);
}

/* After the kernel has refused a script, everything is written again. */
TEST(test_forget)
{
    const struct proxy_mode *const modes[] = {&proxy_nftables, &proxy_iptables};

    for (size_t m = 0; m < ARRAY_LEN(modes); m++) {
        const char *rule = m == 0 ? "dnat to" : "--to-destination";
        struct kvs_view at = view_make("", 0);
        struct proxy_health h;
        struct proxy_world w;

        proxy_world_init(&w, modes[m], &settings, "me");
        put(&w, PROXY_SERVICES, "ns/a", SERVICE("10.0.0.1"));
        put(&w, PROXY_SLICES, "ns/a", SLICE("a", "10.1.0.1"));
        assert_int_equal(write_lines(&w, rule), 1);
        assert_false(proxy_world_is_dirty(&w));
        assert_false(proxy_world_health(&w, &at, &h));
        proxy_world_forget(&w);
        assert_int_equal(write_lines(&w, rule), 1);
        proxy_world_fini(&w);
    }
}
