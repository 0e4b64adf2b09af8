/* The names of a cluster: objects and a question in, a message out. The cases are those that
 * CoreDNS keeps for its plugin `kubernetes`, and the edges of the specification. */
#include "dns_text.h"

#include "kube/node/dns/zone.h"

#define SLICE(service, ports, endpoints)                                                           \
    "{'metadata':{'labels':{'kubernetes.io/service-name':'" service "'}},'ports':[" ports          \
    "],'endpoints':[" endpoints "]}"
#define HTTP          "{'name':'http','port':80,'protocol':'TCP'}"
#define ENDPOINT(ip)  "{'addresses':['" ip "'],'conditions':{'ready':true}}"
#define NAMED(ip, is) "{'addresses':['" ip "'],'hostname':'" is "'}"
#define SPEC(spec)    "{'spec':{" spec "}}"
#define PORTS         "'ports':[" HTTP "]"

static const struct {
    enum dns_kind kind;
    const char *key;
    const char *object;
} objects[] = {
    {DNS_NAMESPACES, "shop", "{}"},
    {DNS_NAMESPACES, "empty", "{}"},
    {DNS_SERVICES, "shop/web", SPEC("'clusterIPs':['10.0.0.1']," PORTS)},
    {DNS_SERVICES, "shop/old", SPEC("'clusterIP':'10.0.0.9'," PORTS)},
    {DNS_SERVICES, "shop/six", SPEC("'clusterIPs':['1234:abcd::1']," PORTS)},
    {DNS_SERVICES, "shop/dual", SPEC("'clusterIPs':['10.0.0.3','10::3']," PORTS)},
    {DNS_SERVICES, "shop/silent", SPEC("'clusterIPs':['10.0.0.4']")},
    {DNS_SERVICES, "shop/two",
     SPEC("'clusterIPs':['10.0.0.5'],'ports':[" HTTP
          ",{'name':'dns','port':53,'protocol':'UDP'}]")},
    {DNS_SERVICES, "shop/db", SPEC("'clusterIP':'None','clusterIPs':['None']," PORTS)},
    {DNS_SERVICES, "shop/raw", SPEC("'clusterIP':'None'")},
    {DNS_SERVICES, "shop/gone", SPEC("'clusterIP':'None'," PORTS)},
    {DNS_SERVICES, "shop/alias", SPEC("'type':'ExternalName','externalName':'ext.example.test'")},
    {DNS_SERVICES, "shop/inner",
     SPEC("'type':'ExternalName','externalName':'web.shop.svc.cluster.local'")},
    {DNS_SLICES, "shop/db-a", SLICE("db", HTTP, ENDPOINT("172.0.0.2") "," ENDPOINT("172.0.0.3"))},
    {DNS_SLICES, "shop/db-b",
     SLICE("db", HTTP, NAMED("172.0.0.4", "twin") "," NAMED("172.0.0.5", "twin"))},
    {DNS_SLICES, "shop/db-c",
     SLICE("db", HTTP, ENDPOINT("5678:abcd::1") "," ENDPOINT("172.0.0.2"))},
    {DNS_SLICES, "shop/raw-a",
     SLICE("raw",
           "",
           ENDPOINT("172.0.0.20") ",{'addresses':['172.0.0.21'],'conditions':{'ready':false}}")},
    {DNS_SLICES, "shop/gone-a",
     SLICE("gone", HTTP, "{'addresses':['172.0.0.30'],'conditions':{'ready':false}}")},
    {DNS_SLICES, "shop/web-a", SLICE("web", HTTP, NAMED("172.0.0.40", "first"))},
    {DNS_SLICES, "shop/none", "{'endpoints':[" ENDPOINT("172.0.0.50") "]}"},
    {DNS_PODS, "shop/p1", "{'status':{'podIPs':[{'ip':'172.0.0.2'},{'ip':'fd00::2'}]}}"},
    {DNS_PODS, "shop/p2", "{'status':{'phase':'Succeeded','podIPs':[{'ip':'172.0.0.8'}]}}"},
};

#define Z     "cluster.local."
#define S     ".svc." Z
#define SOA   " | " Z " 5 SOA ns.dns." Z " hostmaster." Z " 77 5"
#define NONE  "NXDOMAIN aa:" SOA
#define EMPTY "NOERROR aa:" SOA

static const struct {
    const char *question;
    const char *answer;
} cases[] = {
    /* services */
    {"web.shop.svc.cluster.local A", "NOERROR aa: web.shop" S " 5 A 10.0.0.1"},
    {"old.shop.svc.cluster.local A", "NOERROR aa: old.shop" S " 5 A 10.0.0.9"},
    {"web.shop.svc.cluster.local AAAA", EMPTY},
    {"six.shop.svc.cluster.local AAAA", "NOERROR aa: six.shop" S " 5 AAAA 1234:abcd::1"},
    {"six.shop.svc.cluster.local A", EMPTY},
    {"dual.shop.svc.cluster.local A", "NOERROR aa: dual.shop" S " 5 A 10.0.0.3"},
    {"dual.shop.svc.cluster.local AAAA", "NOERROR aa: dual.shop" S " 5 AAAA 10::3"},
    {"silent.shop.svc.cluster.local A", "NOERROR aa: silent.shop" S " 5 A 10.0.0.4"},
    {"nobody.shop.svc.cluster.local A", NONE},
    {"nobody.shop.svc.cluster.local AAAA", NONE},
    {"web.nowhere.svc.cluster.local A", NONE},
    {"web.empty.svc.cluster.local A", NONE},
    {"web.shop.svc.cluster.local MX", EMPTY},
    {"web.shop.svc.cluster.local TXT", EMPTY},
    {"web.shop.svc.cluster.local SOA", EMPTY},
    {"web.shop.svc.cluster.local NS", EMPTY},
    {"web.shop.svc.cluster.local CNAME", EMPTY},
    {"web.shop.svc.cluster.local TYPE65", EMPTY},
    {"web.shop.svc.cluster.local PTR", EMPTY},
    {"nobody.shop.svc.cluster.local TYPE65", NONE},
    /* ports */
    {"_http._tcp.web.shop.svc.cluster.local SRV",
     "NOERROR aa: _http._tcp.web.shop" S " 5 SRV 0 100 80 web.shop" S " | | web.shop" S
     " 5 A 10.0.0.1"},
    {"http.tcp.web.shop.svc.cluster.local SRV",
     "NOERROR aa: http.tcp.web.shop" S " 5 SRV 0 100 80 web.shop" S " | | web.shop" S
     " 5 A 10.0.0.1"},
    {"web.shop.svc.cluster.local SRV",
     "NOERROR aa: web.shop" S " 5 SRV 0 100 80 web.shop" S " | | web.shop" S " 5 A 10.0.0.1"},
    {"_http._udp.web.shop.svc.cluster.local SRV", NONE},
    {"_https._tcp.web.shop.svc.cluster.local SRV", NONE},
    {"_http._tcp.web.shop.svc.cluster.local A",
     "NOERROR aa: _http._tcp.web.shop" S " 5 A 10.0.0.1"},
    {"_http._tcp.silent.shop.svc.cluster.local SRV", NONE},
    {"silent.shop.svc.cluster.local SRV", EMPTY},
    {"dual.shop.svc.cluster.local SRV",
     "NOERROR aa: dual.shop" S " 5 SRV 0 50 80 dual.shop" S " | | dual.shop" S
     " 5 A 10.0.0.3, dual.shop" S " 5 AAAA 10::3"},
    {"two.shop.svc.cluster.local SRV",
     "NOERROR aa: two.shop" S " 5 SRV 0 50 53 two.shop" S ", two.shop" S " 5 SRV 0 50 80 two.shop" S
     " | | two.shop" S " 5 A 10.0.0.5"},
    {"_dns._udp.two.shop.svc.cluster.local SRV",
     "NOERROR aa: _dns._udp.two.shop" S " 5 SRV 0 100 53 two.shop" S " | | two.shop" S
     " 5 A 10.0.0.5"},
    /* headless services */
    {"db.shop.svc.cluster.local A",
     "NOERROR aa: db.shop" S " 5 A 172.0.0.2, db.shop" S " 5 A 172.0.0.3, db.shop" S
     " 5 A 172.0.0.4, db.shop" S " 5 A 172.0.0.5"},
    {"db.shop.svc.cluster.local AAAA", "NOERROR aa: db.shop" S " 5 AAAA 5678:abcd::1"},
    {"raw.shop.svc.cluster.local A", "NOERROR aa: raw.shop" S " 5 A 172.0.0.20"},
    {"raw.shop.svc.cluster.local AAAA", EMPTY},
    {"raw.shop.svc.cluster.local SRV", EMPTY},
    {"gone.shop.svc.cluster.local A", NONE},
    {"_http._tcp.db.shop.svc.cluster.local SRV",
     "NOERROR aa: _http._tcp.db.shop" S " 5 SRV 0 20 80 172-0-0-2.db.shop" S
     ", _http._tcp.db.shop" S " 5 SRV 0 20 80 172-0-0-3.db.shop" S ", _http._tcp.db.shop" S
     " 5 SRV 0 20 80 5678-abcd--1.db.shop" S ", _http._tcp.db.shop" S
     " 5 SRV 0 20 80 twin.db.shop" S " | | 172-0-0-2.db.shop" S
     " 5 A 172.0.0.2, 172-0-0-3.db.shop" S " 5 A 172.0.0.3, 5678-abcd--1.db.shop" S
     " 5 AAAA 5678:abcd::1, twin.db.shop" S " 5 A 172.0.0.4, twin.db.shop" S " 5 A 172.0.0.5"},
    {"_none._tcp.db.shop.svc.cluster.local SRV", NONE},
    /* endpoints */
    {"172-0-0-2.db.shop.svc.cluster.local A", "NOERROR aa: 172-0-0-2.db.shop" S " 5 A 172.0.0.2"},
    {"172-0-0-20.raw.shop.svc.cluster.local A",
     "NOERROR aa: 172-0-0-20.raw.shop" S " 5 A 172.0.0.20"},
    {"172-0-0-21.raw.shop.svc.cluster.local A", NONE},
    {"5678-abcd--1.db.shop.svc.cluster.local AAAA",
     "NOERROR aa: 5678-abcd--1.db.shop" S " 5 AAAA 5678:abcd::1"},
    {"5678-abcd--1.db.shop.svc.cluster.local A", EMPTY},
    {"twin.db.shop.svc.cluster.local A",
     "NOERROR aa: twin.db.shop" S " 5 A 172.0.0.4, twin.db.shop" S " 5 A 172.0.0.5"},
    {"172-0-0-4.db.shop.svc.cluster.local A", NONE},
    {"bogus.db.shop.svc.cluster.local A", NONE},
    {"bogus.nobody.shop.svc.cluster.local A", NONE},
    {"first.web.shop.svc.cluster.local A", "NOERROR aa: first.web.shop" S " 5 A 172.0.0.40"},
    /* aliases */
    {"alias.shop.svc.cluster.local CNAME", "NOERROR aa: alias.shop" S " 5 CNAME ext.example.test."},
    {"alias.shop.svc.cluster.local A",
     "NOERROR aa: alias.shop" S " 5 CNAME ext.example.test. -> ext.example.test."},
    {"alias.shop.svc.cluster.local SRV", EMPTY},
    {"x.alias.shop.svc.cluster.local CNAME", NONE},
    {"_http._tcp.alias.shop.svc.cluster.local SRV", NONE},
    /* names without records */
    {"svc.cluster.local A", EMPTY},
    {"pod.cluster.local A", EMPTY},
    {"shop.svc.cluster.local A", EMPTY},
    {"shop.svc.cluster.local NS", EMPTY},
    {"empty.svc.cluster.local A", EMPTY},
    {"nowhere.svc.cluster.local A", NONE},
    {"foo.cluster.local NS", NONE},
    {"svc.shop.cluster.local A", NONE},
    {"a.b.c.d.shop.svc.cluster.local A", NONE},
    {"web.shop.svc.cluster.local.cluster.local A", NONE},
    /* the zone itself */
    {"cluster.local A", EMPTY},
    {"cluster.local HINFO", EMPTY},
    {"cluster.local SOA", "NOERROR aa: " Z " 5 SOA ns.dns." Z " hostmaster." Z " 77 5"},
    {"cluster.local NS", "NOERROR aa: " Z " 5 NS ns.dns." Z " | | ns.dns." Z " 5 A 192.168.0.7"},
    {"ns.dns.cluster.local A", "NOERROR aa: ns.dns." Z " 5 A 192.168.0.7"},
    {"ns.dns.cluster.local AAAA", EMPTY},
    {"dns-version.cluster.local TXT", "NOERROR aa: dns-version." Z " 28800 TXT 1.1.0"},
    {"version.cluster.local TXT", NONE},
    {"cluster.local AXFR", "REFUSED:"},
    /* letters stay as they were asked */
    {"wEb.ShOp.SvC.cLuStEr.LoCaL A", "NOERROR aa: wEb.ShOp.SvC.cLuStEr.LoCaL. 5 A 10.0.0.1"},
    {"_HtTp._TcP.wEb.ShOp.SvC.cLuStEr.LoCaL SRV",
     "NOERROR aa: _HtTp._TcP.wEb.ShOp.SvC.cLuStEr.LoCaL. 5 SRV 0 100 80 "
     "web.shop.svc.cLuStEr.LoCaL. | | web.shop.svc.cLuStEr.LoCaL. 5 A 10.0.0.1"},
    {"nobody.shop.svc.Cluster.lOcal A",
     "NXDOMAIN aa: | Cluster.lOcal. 5 SOA ns.dns.Cluster.lOcal. hostmaster.Cluster.lOcal. 77 5"},
    /* addresses back to names */
    {"1.0.0.10.in-addr.arpa PTR", "NOERROR aa: 1.0.0.10.in-addr.arpa. 5 PTR web.shop" S},
    {"4.0.0.172.in-addr.arpa PTR", "NOERROR aa: 4.0.0.172.in-addr.arpa. 5 PTR twin.db.shop" S},
    {"2.0.0.172.in-addr.arpa PTR", "NOERROR aa: 2.0.0.172.in-addr.arpa. 5 PTR 172-0-0-2.db.shop" S},
    {"1.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.d.c.b.a.4.3.2.1.ip6.arpa PTR",
     "NOERROR aa: 1.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.d.c.b.a.4.3.2.1.ip6.arpa. 5 PTR "
     "six.shop" S},
    {"50.0.0.172.in-addr.arpa PTR", "next"},
    {"99.0.0.10.in-addr.arpa PTR", "next"},
    {"0.0.10.in-addr.arpa PTR", "next"},
    {"1.0.0.10.in-addr.arpa A", "next"},
    {"web.shop.svc.in-addr.arpa A", "next"},
    {"1.0.0.10.cluster.local PTR", NONE},
    /* other zones */
    {"example.org A", "next"},
    {"notcluster.local A", "next"},
    {"local A", "next"},
    {". NS", "next"},
};

struct fixture {
    struct dns_cluster cluster;
    struct dns_name zones[3];
    struct dns_zone_options options;
    struct kube_ip self;
};

static void fixture_init(struct fixture *f)
{
    *f = (struct fixture){.options = {.ttl = 5}};
    dns_cluster_init(&f->cluster);
    f->cluster.serial = 77;
    for (unsigned i = 0; i < DNS_KIND_COUNT; i++) {
        dns_cluster_begin_list(&f->cluster, (enum dns_kind)i);
    }
    for (size_t i = 0; i < ARRAY_LEN(objects); i++) {
        dns_text_put(&f->cluster, objects[i].kind, objects[i].key, objects[i].object);
    }
    for (unsigned i = 0; i < DNS_KIND_COUNT; i++) {
        dns_cluster_end_list(&f->cluster, (enum dns_kind)i);
    }
    assert_int_equal(dns_name_parse(view_str("cluster.local"), &f->zones[0]), 0);
    assert_int_equal(dns_name_parse(view_str("in-addr.arpa"), &f->zones[1]), 0);
    assert_int_equal(dns_name_parse(view_str("ip6.arpa"), &f->zones[2]), 0);
    f->options.zones = (struct dns_zones){f->zones, 3};
    f->options.primary = f->zones[0];
    f->options.fallthrough = (struct dns_fallthrough){true, {f->zones + 1, 2}};
    assert_true(kube_ip_parse(view_str("192.168.0.7"), &f->self));
}

/* The answer as text; " -> NAME" behind it is where an alias leads. */
static const char *ask_in(struct fixture *f, const char *question, size_t size)
{
    static char text[DNS_TEXT_MAX + sizeof " -> " + DNS_NAME_TEXT_MAX];
    static uint8_t message[DNS_MESSAGE_MAX];
    const struct dns_self self = {&f->self, 1};
    char name[DNS_NAME_TEXT_MAX];
    struct rng rng = {42};
    uint8_t asked[600];
    struct dns_writer w;
    struct dns_query q;
    struct dns_name target;
    enum dns_result result;

    assert_int_equal(dns_query_read(view_make(asked, dns_text_question(question, asked)), &q), 0);
    dns_write_begin(&w, message, size, &q);
    result = dns_zone_answer(&f->options, &f->cluster, &self, &q, &rng, &w, &target);
    if (result == DNS_RESULT_NEXT) {
        return "next";
    }
    (void)snprintf(text, sizeof text, "%s%s%s", dns_text(message, dns_write_end(&w)),
                   result == DNS_RESULT_CHASE ? " -> " : "",
                   result == DNS_RESULT_CHASE ? dns_name_print(&target, name) : "");
    return text;
}

static const char *ask(struct fixture *f, const char *question)
{
    return ask_in(f, question, DNS_MESSAGE_MAX);
}

TEST(test_names)
{
    struct fixture f;

    fixture_init(&f);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const char *answer = ask(&f, cases[i].question);

        if (strcmp(answer, cases[i].answer) != 0) {
            print_error("%s\n", cases[i].question);
        }
        assert_string_equal(answer, cases[i].answer);
    }
    dns_cluster_fini(&f.cluster);
}

/* --- pods ------------------------------------------------------------------------------------- */

#define P ".pod." Z

static const struct {
    enum dns_pods mode;
    const char *question;
    const char *answer;
} pod_cases[] = {
    {DNS_PODS_DISABLED, "172-0-0-2.shop.pod.cluster.local A", NONE},
    {DNS_PODS_DISABLED, "shop.pod.cluster.local A", NONE},
    {DNS_PODS_INSECURE, "10-240-0-1.shop.pod.cluster.local A",
     "NOERROR aa: 10-240-0-1.shop" P " 5 A 10.240.0.1"},
    {DNS_PODS_INSECURE, "2001-db8--1.shop.pod.cluster.local AAAA",
     "NOERROR aa: 2001-db8--1.shop" P " 5 AAAA 2001:db8::1"},
    {DNS_PODS_INSECURE, "10-240-0-1.shop.pod.cluster.local AAAA", EMPTY},
    {DNS_PODS_INSECURE, "10-240-0-1.nowhere.pod.cluster.local A", NONE},
    {DNS_PODS_INSECURE, "10-240-0.shop.pod.cluster.local A", NONE},
    {DNS_PODS_INSECURE, "blah.shop.pod.cluster.local A", NONE},
    {DNS_PODS_INSECURE, "x.10-240-0-1.shop.pod.cluster.local A", NONE},
    {DNS_PODS_INSECURE, "shop.pod.cluster.local A", EMPTY},
    {DNS_PODS_VERIFIED, "172-0-0-2.shop.pod.cluster.local A",
     "NOERROR aa: 172-0-0-2.shop" P " 5 A 172.0.0.2"},
    {DNS_PODS_VERIFIED, "fd00--2.shop.pod.cluster.local AAAA",
     "NOERROR aa: fd00--2.shop" P " 5 AAAA fd00::2"},
    {DNS_PODS_VERIFIED, "172-0-0-2.empty.pod.cluster.local A", NONE},
    {DNS_PODS_VERIFIED, "172-0-0-8.shop.pod.cluster.local A", NONE},
    {DNS_PODS_VERIFIED, "172-0-0-3.shop.pod.cluster.local A", NONE},
};

TEST(test_pods)
{
    struct fixture f;

    fixture_init(&f);
    for (size_t i = 0; i < ARRAY_LEN(pod_cases); i++) {
        f.options.pods = pod_cases[i].mode;
        assert_string_equal(ask(&f, pod_cases[i].question), pod_cases[i].answer);
    }
    dns_cluster_fini(&f.cluster);
}

/* --- options ---------------------------------------------------------------------------------- */

TEST(test_options)
{
    const struct kvs_view others[] = {{"empty", 5}};
    struct fixture f;

    fixture_init(&f);
    f.options.ignore_empty_service = true;
    assert_string_equal(ask(&f, "two.shop.svc.cluster.local A"), NONE);
    assert_string_equal(ask(&f, "web.shop.svc.cluster.local A"),
                        "NOERROR aa: web.shop" S " 5 A 10.0.0.1");
    f.options.no_endpoints = true;
    assert_string_equal(ask(&f, "db.shop.svc.cluster.local A"), NONE);
    assert_string_equal(ask(&f, "2.0.0.172.in-addr.arpa PTR"), "next");
    f.options.namespaces = others;
    f.options.n_namespaces = 1;
    assert_string_equal(ask(&f, "web.shop.svc.cluster.local A"), NONE);
    assert_string_equal(ask(&f, "1.0.0.10.in-addr.arpa PTR"), "next");
    assert_string_equal(ask(&f, "empty.svc.cluster.local A"), EMPTY);
    f.options.fallthrough.zones.n = 0;
    assert_string_equal(ask(&f, "web.shop.svc.cluster.local A"), "next");
    f.options.ttl = 0;
    assert_string_equal(ask(&f, "cluster.local A"),
                        "NOERROR aa: | " Z " 0 SOA ns.dns." Z " hostmaster." Z " 77 0");
    dns_cluster_fini(&f.cluster);
}

/* Endpoints may go by the names of their pods; hostnames come first. */
TEST(test_pod_names)
{
    struct fixture f;

    fixture_init(&f);
    f.cluster.keep_pod_names = f.options.endpoint_pod_names = true;
    dns_text_put(
        &f.cluster, DNS_SLICES, "shop/raw-a",
        SLICE("raw", "",
              "{'addresses':['172.0.0.20'],'targetRef':{'name':'raw-x7'}},{'addresses':['172.0."
              "0.21'],'hostname':'h','targetRef':{'name':'raw-x8'}}"));
    assert_string_equal(ask(&f, "raw-x7.raw.shop.svc.cluster.local A"),
                        "NOERROR aa: raw-x7.raw.shop" S " 5 A 172.0.0.20");
    assert_string_equal(ask(&f, "h.raw.shop.svc.cluster.local A"),
                        "NOERROR aa: h.raw.shop" S " 5 A 172.0.0.21");
    assert_string_equal(ask(&f, "raw-x8.raw.shop.svc.cluster.local A"), NONE);
    f.options.endpoint_pod_names = false;
    assert_string_equal(ask(&f, "172-0-0-20.raw.shop.svc.cluster.local A"),
                        "NOERROR aa: 172-0-0-20.raw.shop" S " 5 A 172.0.0.20");
    dns_cluster_fini(&f.cluster);
}

/* A server that is behind a service is known by its name. */
TEST(test_own_service)
{
    struct fixture f;

    fixture_init(&f);
    dns_text_put(&f.cluster, DNS_SLICES, "shop/web-b", SLICE("web", HTTP, ENDPOINT("192.168.0.7")));
    assert_string_equal(ask(&f, "cluster.local NS"),
                        "NOERROR aa: " Z " 5 NS web.shop" S " | | web.shop" S " 5 A 10.0.0.1");
    assert_string_equal(ask(&f, "ns.dns.cluster.local A"), "NOERROR aa: ns.dns." Z " 5 A 10.0.0.1");
    dns_cluster_fini(&f.cluster);
}

/* --- changes ---------------------------------------------------------------------------------- */

/* What a new list does not have goes at its end, not before. */
TEST(test_lists)
{
    static const char web[] = "NOERROR aa: web.shop" S " 5 A 10.0.0.1";
    struct fixture f;

    fixture_init(&f);
    dns_cluster_begin_list(&f.cluster, DNS_SERVICES);
    assert_string_equal(ask(&f, "web.shop.svc.cluster.local A"), web);
    dns_text_put(&f.cluster, DNS_SERVICES, "shop/db", SPEC("'clusterIPs':['10.0.0.2']," PORTS));
    dns_cluster_end_list(&f.cluster, DNS_SERVICES);
    assert_string_equal(ask(&f, "web.shop.svc.cluster.local A"), NONE);
    assert_string_equal(ask(&f, "1.0.0.10.in-addr.arpa PTR"), "next");
    assert_string_equal(ask(&f, "db.shop.svc.cluster.local A"),
                        "NOERROR aa: db.shop" S " 5 A 10.0.0.2");
    /* Slices were there first: the service finds them when it comes back. */
    dns_text_put(&f.cluster, DNS_SERVICES, "shop/raw", SPEC("'clusterIP':'None'"));
    assert_string_equal(ask(&f, "raw.shop.svc.cluster.local A"),
                        "NOERROR aa: raw.shop" S " 5 A 172.0.0.20");
    dns_cluster_remove(&f.cluster, DNS_SLICES, view_str("shop/raw-a"));
    dns_cluster_remove(&f.cluster, DNS_SLICES, view_str("shop/raw-a"));
    assert_string_equal(ask(&f, "raw.shop.svc.cluster.local A"), NONE);
    dns_cluster_remove(&f.cluster, DNS_NAMESPACES, view_str("shop"));
    assert_string_equal(ask(&f, "db.shop.svc.cluster.local A"), NONE);
    dns_cluster_fini(&f.cluster);
}

/* Before the objects are there, nobody is told that a name does not exist. */
TEST(test_not_loaded)
{
    struct fixture f;

    fixture_init(&f);
    for (unsigned i = 0; i < DNS_KIND_COUNT; i++) {
        f.cluster.loaded[i] = false;
        assert_string_equal(ask(&f, "nobody.shop.svc.cluster.local A"), "SERVFAIL aa:");
        f.cluster.loaded[i] = true;
    }
    dns_cluster_fini(&f.cluster);
}

/* --- size ------------------------------------------------------------------------------------- */

/* Whole records, as many as there is room for, and the mark that there are more. */
TEST(test_truncation)
{
    struct fixture f;
    BUF(slice);
    const char *text;
    unsigned n = 0;

    fixture_init(&f);
    buf_append_str(&slice,
                   "{'metadata':{'labels':{'kubernetes.io/service-name':'db'}},'endpoints':[");
    for (unsigned i = 0; i < 200; i++) {
        buf_printf(&slice, "%s{'addresses':['10.9.0.%u']}", i > 0 ? "," : "", i);
    }
    buf_append_str(&slice, "]}");
    buf_append_u8(&slice, 0);
    dns_text_put(&f.cluster, DNS_SLICES, "shop/db-many", (const char *)slice.data);
    text = ask_in(&f, "db.shop.svc.cluster.local A", DNS_UDP_BYTES);
    assert_int_equal(strncmp(text, "NOERROR aa tc: ", 15), 0);
    for (const char *at = text; (at = strstr(at, " A ")) != NULL; at++) {
        n++;
    }
    assert_int_equal(n, (DNS_UDP_BYTES - DNS_HEADER_BYTES - 31) / 16);
    text = ask(&f, "db.shop.svc.cluster.local A");
    assert_int_equal(strncmp(text, "NOERROR aa: ", 12), 0);
    dns_cluster_fini(&f.cluster);
}
