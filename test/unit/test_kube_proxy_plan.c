/* Who answers at a service's address on one node. */
#include "proxy_objects.h"

#include "kube/node/proxy/plan.h"
#include "kube_expect.h"

#define SERVICE(spec) "{metadata: {name: web, namespace: ns}, spec: {" spec "}}"
#define ONE           "clusterIP: 10.0.0.1, clusterIPs: [10.0.0.1]"
#define HTTP          ONE ", ports: [{port: 80}]"
#define SLICE(ports, endpoints)                                                                    \
    "{metadata: {namespace: ns, labels: {kubernetes.io/service-name: web}}, addressType: IPv4, "   \
    "ports: [" ports "], endpoints: [" endpoints "]}"
#define EIGHTY            "{port: 8080, protocol: TCP}"
#define AT(ip, node, ...) "{addresses: [" ip "], nodeName: " node ", " __VA_ARGS__ "}"
#define READY             "conditions: {ready: true}"
#define UNREADY           "conditions: {ready: false}"
#define ENDING            "conditions: {ready: false, serving: true, terminating: true}"
#define GONE              "conditions: {ready: false, serving: false, terminating: true}"
#define FOR(zone)         READY ", hints: {forZones: [{name: " zone "}]}"

struct plan_case {
    const char *name;
    const char *service;
    const char *slices[3];
    const char *expected; /* the node is "me", in zone "east" */
};

/* address:port/protocol name -> cluster | local; "*": it may be on this node. */
static const struct plan_case cases[] = {
    {"one endpoint",
     SERVICE(HTTP),
     {SLICE(EIGHTY, AT("10.1.0.1", "other", READY))},
     "10.0.0.1:80/tcp -> 10.1.0.1:8080 |\n"},
    {"in the order of addresses, wherever they were written",
     SERVICE(HTTP),
     {SLICE(EIGHTY, AT("10.1.0.9", "me", READY) ", " AT("10.1.0.1", "me", READY)),
      SLICE(EIGHTY, AT("10.1.0.5", "other", READY))},
     "10.0.0.1:80/tcp -> 10.1.0.1:8080* 10.1.0.5:8080 10.1.0.9:8080* |\n"},
    {"in two slices while it moves",
     SERVICE(HTTP),
     {SLICE(EIGHTY, AT("10.1.0.1", "other", UNREADY)),
      SLICE(EIGHTY, AT("10.1.0.1", "other", READY))},
     "10.0.0.1:80/tcp -> 10.1.0.1:8080 |\n"},
    {"the address of a pod that ends has gone to a new one",
     SERVICE(HTTP),
     {SLICE(EIGHTY, AT("10.1.0.1", "other", UNREADY) ", " AT("10.1.0.2", "me", ENDING)),
      SLICE(EIGHTY, AT("10.1.0.1", "me", ENDING) ", " AT("10.1.0.2", "other", UNREADY))},
     "10.0.0.1:80/tcp -> | refused\n"},
    {"no slices", SERVICE(HTTP), {NULL}, "10.0.0.1:80/tcp -> | refused\n"},
    {"without conditions it is ready",
     SERVICE(HTTP),
     {SLICE(EIGHTY, "{addresses: [10.1.0.1]}")},
     "10.0.0.1:80/tcp -> 10.1.0.1:8080* |\n"},
    {"not ready",
     SERVICE(HTTP),
     {SLICE(EIGHTY, AT("10.1.0.1", "me", UNREADY) ", " AT("10.1.0.2", "other", READY))},
     "10.0.0.1:80/tcp -> 10.1.0.2:8080 |\n"},
    {"only some that are not ready",
     SERVICE(HTTP),
     {SLICE(EIGHTY, AT("10.1.0.1", "me", UNREADY))},
     "10.0.0.1:80/tcp -> | refused\n"},
    {"those that end still answer if nobody else does",
     SERVICE(HTTP),
     {SLICE(EIGHTY, AT("10.1.0.1", "other", ENDING) ", " AT("10.1.0.2", "other", GONE))},
     "10.0.0.1:80/tcp -> 10.1.0.1:8080 |\n"},
    {"those that end are left alone if others are ready",
     SERVICE(HTTP),
     {SLICE(EIGHTY, AT("10.1.0.1", "other", ENDING) ", " AT("10.1.0.2", "other", READY))},
     "10.0.0.1:80/tcp -> 10.1.0.2:8080 |\n"},
    {"ports by name and protocol",
     SERVICE(ONE ", ports: [{name: dns, port: 53, protocol: UDP}, {name: dns-tcp, port: 53}, "
                 "{name: other, port: 9}]"),
     {SLICE("{name: dns-tcp, port: 5353, protocol: TCP}, {name: dns, port: 5300, protocol: UDP}",
            AT("10.1.0.1", "other", READY))},
     "10.0.0.1:53/udp dns -> 10.1.0.1:5300 |\n"
     "10.0.0.1:53/tcp dns-tcp -> 10.1.0.1:5353 |\n"
     "10.0.0.1:9/tcp other -> | refused\n"},
    {"a named port of a pod may have different numbers",
     SERVICE(HTTP),
     {SLICE(EIGHTY, AT("10.1.0.1", "other", READY)),
      SLICE("{port: 9090, protocol: TCP}", AT("10.1.0.2", "other", READY))},
     "10.0.0.1:80/tcp -> 10.1.0.1:8080 10.1.0.2:9090 |\n"},
    {"a slice without ports",
     SERVICE(HTTP),
     {SLICE("", AT("10.1.0.1", "other", READY))},
     "10.0.0.1:80/tcp -> | refused\n"},
    {"headless",
     SERVICE("clusterIP: None, clusterIPs: [None], ports: [{port: 80}]"),
     {SLICE(EIGHTY, AT("10.1.0.1", "other", READY))},
     ""},
    {"a name elsewhere", SERVICE("type: ExternalName, externalName: example.org"), {NULL}, ""},
    {"without an address yet", SERVICE("ports: [{port: 80}]"), {NULL}, ""},
    {"another proxy's",
     "{metadata: {labels: {service.kubernetes.io/service-proxy-name: mine}}, spec: {" HTTP "}}",
     {NULL},
     ""},
    {"written before there were two families",
     SERVICE("clusterIP: 10.0.0.2, ports: [{port: 80}]"),
     {SLICE(EIGHTY, AT("10.1.0.1", "other", READY))},
     "10.0.0.2:80/tcp -> 10.1.0.1:8080 |\n"},
    {"both families, each with its own slices",
     SERVICE("clusterIPs: [10.0.0.1, 'fd00::1'], ports: [{port: 80}]"),
     {SLICE(EIGHTY, AT("10.1.0.1", "other", READY)),
      "{metadata: {namespace: ns, labels: {kubernetes.io/service-name: web}}, addressType: IPv6, "
      "ports: [{port: 8080}], endpoints: [{addresses: ['fd01::1'], nodeName: other}]}"},
     "10.0.0.1:80/tcp -> 10.1.0.1:8080 |\nfd00::1:80/tcp -> fd01::1:8080 |\n"},
    {"an address of the wrong family is none",
     SERVICE(HTTP),
     {SLICE(EIGHTY, AT("'fd01::1'", "other", READY) ", " AT("nonsense", "other", READY))},
     "10.0.0.1:80/tcp -> | refused\n"},
    {"names of hosts are no addresses",
     SERVICE(HTTP),
     {"{metadata: {namespace: ns, labels: {kubernetes.io/service-name: web}}, addressType: FQDN, "
      "ports: [{port: 80}], endpoints: [{addresses: [example.org]}]}"},
     "10.0.0.1:80/tcp -> | refused\n"},

    {"hints for this zone",
     SERVICE(HTTP),
     {SLICE(EIGHTY,
            AT("10.1.0.1", "other", FOR("east")) ", " AT("10.1.0.2", "other", FOR("west")))},
     "10.0.0.1:80/tcp -> 10.1.0.1:8080 |\n"},
    {"hints for other zones only",
     SERVICE(HTTP),
     {SLICE(EIGHTY, AT("10.1.0.1", "other", FOR("north")) ", " AT("10.1.0.2", "me", FOR("west")))},
     "10.0.0.1:80/tcp -> 10.1.0.1:8080 10.1.0.2:8080* |\n"},
    {"hints that one endpoint lacks",
     SERVICE(HTTP),
     {SLICE(EIGHTY, AT("10.1.0.1", "other", FOR("east")) ", " AT("10.1.0.2", "other", READY))},
     "10.0.0.1:80/tcp -> 10.1.0.1:8080 10.1.0.2:8080 |\n"},
    {"hints of those that are not ready do not count",
     SERVICE(HTTP),
     {SLICE(EIGHTY, AT("10.1.0.1", "other", FOR("east")) ", " AT("10.1.0.2", "other", UNREADY))},
     "10.0.0.1:80/tcp -> 10.1.0.1:8080 |\n"},

    {"only this node's, inside",
     SERVICE(HTTP ", internalTrafficPolicy: Local"),
     {SLICE(EIGHTY, AT("10.1.0.1", "other", READY) ", " AT("10.1.0.2", "me", READY))},
     "10.0.0.1:80/tcp -> 10.1.0.1:8080 10.1.0.2:8080* | 10.1.0.2:8080*\n"},
    {"only this node's, and there is none",
     SERVICE(HTTP ", internalTrafficPolicy: Local"),
     {SLICE(EIGHTY, AT("10.1.0.1", "other", READY))},
     "10.0.0.1:80/tcp -> 10.1.0.1:8080 |\n"},
    {"only this node's, from outside",
     SERVICE(HTTP ", externalTrafficPolicy: Local"),
     {SLICE(EIGHTY, AT("10.1.0.1", "other", READY) ", " AT("10.1.0.2", "me", ENDING))},
     "10.0.0.1:80/tcp -> 10.1.0.1:8080 | 10.1.0.2:8080*\n"},
    {"this node's are chosen without regard to hints",
     SERVICE(HTTP ", externalTrafficPolicy: Local"),
     {SLICE(EIGHTY, AT("10.1.0.1", "other", FOR("east")) ", " AT("10.1.0.2", "me", FOR("west")))},
     "10.0.0.1:80/tcp -> 10.1.0.1:8080 | 10.1.0.2:8080*\n"},
};

static void targets_print(struct buf *to, const struct proxy_targets *targets)
{
    char ip[KUBE_IP_TEXT_MAX];

    for (size_t i = 0; i < targets->n; i++) {
        (void)kube_ip_print(&targets->all[i].ip, ip);
        buf_printf(to, " %s:%u%s", ip, targets->all[i].port,
                   targets->all[i].may_be_here ? "*" : "");
    }
}

static void plan_print(struct buf *to, const struct proxy_plan *plan)
{
    char ip[KUBE_IP_TEXT_MAX];

    for (size_t i = 0; i < plan->n_ports; i++) {
        const struct proxy_port *p = &plan->ports[i];

        (void)kube_ip_print(&p->cluster_ip, ip);
        buf_printf(to, "%s:%u/%s%s%.*s ->", ip, p->port, proxy_protocol_name(p->protocol),
                   p->name.len > 0 ? " " : "", (int)p->name.len, (const char *)p->name.data);
        targets_print(to, &p->cluster);
        buf_append_str(to, " |");
        targets_print(to, &p->local);
        buf_append_str(to, p->has_any ? "\n" : " refused\n");
    }
}

static void case_plan(const struct plan_case *c, const struct proxy_node *node, struct buf *to)
{
    yyjson_doc *doc = object_read(c->service);
    struct proxy_slice *slices[3];
    struct proxy_service *service;
    struct proxy_plan plan;
    ARENA(arena);
    size_t n = 0;

    service = proxy_service_read(yyjson_doc_get_root(doc));
    yyjson_doc_free(doc);
    for (; n < 3 && c->slices[n] != NULL; n++) {
        doc = object_read(c->slices[n]);
        slices[n] = proxy_slice_read(yyjson_doc_get_root(doc), node);
        assert_true(view_equal_str(slices[n]->service, "ns/web"));
        yyjson_doc_free(doc);
    }
    proxy_plan(view_str("ns/web"), service, (const struct proxy_slice *const *)slices, n, node,
               &arena, &plan);
    plan_print(to, &plan);
    proxy_service_free(service);
    while (n > 0) {
        proxy_slice_free(slices[--n]);
    }
}

TEST(test_cases)
{
    const struct proxy_node node = {.name = "me", .zone = "east"};
    BUF(got);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        print_message("%s\n", cases[i].name);
        case_plan(&cases[i], &node, &got);
        assert_text(&got, cases[i].expected);
    }
}

/* What modes need to know of a service beyond its endpoints. */
TEST(test_service)
{
    yyjson_doc *doc = object_read(
        "{spec: {type: LoadBalancer, clusterIPs: [10.0.0.1], externalTrafficPolicy: Local, "
        "ports: [{port: 80, nodePort: 30080}, {port: 70000}], healthCheckNodePort: 31000, "
        "sessionAffinity: ClientIP, externalIPs: [1.2.3.4, 'fd00::9', nonsense], "
        "loadBalancerSourceRanges: [' 1.2.3.4/8', 10.1.2.3/8]}, "
        "status: {loadBalancer: {ingress: [{ip: 5.6.7.8}, {hostname: a}, "
        "{ip: 5.6.7.9, ipMode: Proxy}, {ip: 5.6.7.7, ipMode: VIP}]}}}");
    struct proxy_service *s;
    char text[KUBE_IP_TEXT_MAX];

    s = proxy_service_read(yyjson_doc_get_root(doc));
    yyjson_doc_free(doc);
    assert_int_equal(s->n_ports, 1);
    assert_int_equal(s->ports[0].node_port, 30080);
    assert_int_equal(s->health_port, 31000);
    assert_int_equal(s->affinity_s, 10800);
    assert_int_equal(s->n_external_ips, 2);
    assert_int_equal(s->n_balancer_ips, 2);
    assert_int_equal(s->n_source_ranges, 2);
    (void)kube_ip_range_print(&s->source_ranges[0], text);
    assert_string_equal(text, "1.0.0.0/8");
    proxy_service_free(s);
}
