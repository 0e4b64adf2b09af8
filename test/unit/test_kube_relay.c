/* Where requests about nodes, pods and services lead, and in which words they are refused. */
#include "kube/api/relay/proxy.h"

#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/api/relay/kubelet.h"
#include "kube/api/relay/links.h"
#include "kube/api/relay/params.h"
#include "test_base.h"

struct objects {
    struct arena arena;
    struct kube_status status;
    struct buf out;
};

static void setup(struct objects *o)
{
    arena_init(&o->arena, 0);
    kube_status_init(&o->status);
    buf_init(&o->out);
}

static void teardown(struct objects *o)
{
    buf_fini(&o->out);
    kube_status_fini(&o->status);
    arena_fini(&o->arena);
}

/* JSON with ' for ". */
static yyjson_mut_val *object(struct objects *o, const char *text)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_alc alc = kube_json_arena(&o->arena);
    char *json = arena_strndup(&o->arena, text, strlen(text));
    yyjson_mut_doc *doc;

    for (char *at = json; *at != '\0'; at++) {
        *at = *at == '\'' ? '"' : *at;
    }
    assert_int_equal(kube_json_read(view_str(json), &limits, &alc, &doc, NULL), 0);
    return yyjson_mut_doc_get_root(doc);
}

/* What came out, or the refusal as "400 text". */
static void assert_result(struct objects *o, int err, const char *expected)
{
    if (err != 0) {
        buf_clear(&o->out);
        buf_printf(&o->out, "%u %.*s", o->status.code, (int)o->status.message.len,
                   (const char *)o->status.message.data);
    }
    buf_append_u8(&o->out, 0);
    assert_string_equal(o->out.data, expected);
}

#define POD(containers)                                                                            \
    "{'metadata':{'name':'p','namespace':'ns'},'spec':{" containers "},'status':{}}"
#define ONE "'containers':[{'name':'a'}]"
#define TWO "'containers':[{'name':'a'},{'name':'b'}]"

TEST(test_kubelet_paths)
{
    static const struct {
        enum kube_subresource sub;
        const char *pod, *query, *expected;
    } cases[] = {
        {KUBE_SUB_LOG, POD(ONE), "", "/containerLogs/ns/p/a"},
        {KUBE_SUB_LOG, POD(ONE), "follow=true&previous=0&timestamps&pretty=1",
         "/containerLogs/ns/p/a?follow=true&timestamps=true"},
        {KUBE_SUB_LOG, POD(TWO), "container=b&tailLines=0&limitBytes=5&sinceSeconds=3",
         "/containerLogs/ns/p/b?sinceSeconds=3&tailLines=0&limitBytes=5"},
        {KUBE_SUB_LOG, POD(TWO), "container=%62", "/containerLogs/ns/p/b"},
        {KUBE_SUB_LOG, POD(TWO), "",
         "400 a container name must be specified for pod p, choose one of: [a b]"},
        {KUBE_SUB_LOG,
         POD("'initContainers':[{'name':'i'}]," TWO ",'ephemeralContainers':[{'name':'e'}]"), "",
         "400 a container name must be specified for pod p, choose one of: [i a b e]"},
        {KUBE_SUB_LOG, POD(ONE ",'ephemeralContainers':[{'name':'e'}]"), "container=e",
         "/containerLogs/ns/p/e"},
        {KUBE_SUB_LOG, POD(ONE), "container=x", "400 container x is not valid for pod p"},
        {KUBE_SUB_LOG, POD(ONE), "container=%", "400 invalid URL escape in query"},
        {KUBE_SUB_LOG, POD(ONE), "tailLines=x",
         "400 strconv.ParseInt: parsing \"x\": invalid syntax"},
        {KUBE_SUB_LOG, POD(ONE), "sinceSeconds=0",
         "422 PodLogOptions \"p\" is invalid: sinceSeconds: Invalid value: 0: must be greater "
         "than 0"},
        {KUBE_SUB_EXEC, POD(ONE), "command=sh&command=-c&command=a%26b+c&stdout=true&stderr=false",
         "/exec/ns/p/a?output=1&command=sh&command=-c&command=a%26b+c"},
        {KUBE_SUB_ATTACH, POD(ONE), "stdin=1&tty=1&command=x", "/attach/ns/p/a?input=1&tty=1"},
        {KUBE_SUB_ATTACH, POD(TWO), "container=c", "400 container c is not valid for pod p"},
        {KUBE_SUB_PORTFORWARD, POD(TWO), "", "/portForward/ns/p"},
        {KUBE_SUB_PORTFORWARD, POD(TWO), "ports=80&ports=81", "/portForward/ns/p?port=80%2C81"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kvs_view query = view_str(cases[i].query);
        struct objects o;
        yyjson_mut_val *pod;
        int err;

        setup(&o);
        pod = object(&o, cases[i].pod);
        err = cases[i].sub == KUBE_SUB_LOG
                  ? relay_log_path(pod, query, &o.arena, &o.out, &o.status)
                  : relay_stream_path(cases[i].sub, pod, query, &o.arena, &o.out, &o.status);
        assert_result(&o, err, cases[i].expected);
        teardown(&o);
    }
}

static void assert_target(struct objects *o, int err, struct net_addr *target, const char *expected)
{
    char url[NET_TEXT_MAX];

    if (err == 0) {
        buf_append_str(&o->out, net_addr_url(target, url));
    }
    assert_result(o, err, expected);
}

#define ADDRESS(type, address) "{'type':'" type "','address':'" address "'}"
#define NODE(addresses, more)  "{'status':{'addresses':[" addresses "]" more "}}"

TEST(test_kubelet_address)
{
    static const struct {
        const char *node, *types, *expected;
    } cases[] = {
        {NODE(ADDRESS("Hostname", "n") "," ADDRESS("InternalIP", "10.0.0.1"), ""),
         "InternalIP,Hostname", "https://10.0.0.1:10250"},
        {NODE(ADDRESS("Hostname", "n") "," ADDRESS("InternalIP", "10.0.0.1"),
              ",'daemonEndpoints':{'kubeletEndpoint':{'Port':1}}"),
         "ExternalIP, Hostname", "https://n:1"},
        {NODE(ADDRESS("InternalIP", "fd00::1"), ""), "InternalIP", "https://[fd00::1]:10250"},
        {NODE(ADDRESS("Hostname", "n") "," ADDRESS("InternalIP", "10.0.0.1"), ""), "ExternalIP",
         "500 no preferred addresses found; known addresses: [{Hostname n} {InternalIP 10.0.0.1}]"},
        {"{}", "InternalIP", "500 no preferred addresses found; known addresses: []"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct net_addr target;
        struct objects o;
        int err;

        setup(&o);
        err = relay_kubelet_address(object(&o, cases[i].node), cases[i].types, &target, &o.status);
        assert_target(&o, err, &target, cases[i].expected);
        teardown(&o);
    }
}

#define WITH_IP(ip)                                                                                \
    "{'spec':{'containers':[{},{'ports':[{'containerPort':8080}]}]},'status':{'podIP':'" ip "'}}"

TEST(test_pod_targets)
{
    static const struct {
        const char *name, *pod, *expected;
    } cases[] = {
        {"p", WITH_IP("10.0.0.1"), "http://10.0.0.1:8080"},
        {"p:81", WITH_IP("10.0.0.1"), "http://10.0.0.1:81"},
        {"https:p:81", WITH_IP("10.0.0.1"), "https://10.0.0.1:81"},
        {"https:p:", "{'status':{'podIP':'10.0.0.1'}}", "https://10.0.0.1:443"},
        {"http:p:", "{'status':{'podIP':'fd00::1'}}", "http://[fd00::1]:80"},
        {"p:http", WITH_IP("10.0.0.1"), "400 invalid port \"http\""},
        {"p:65536", WITH_IP("10.0.0.1"), "400 invalid port \"65536\""},
        {"p:-80", WITH_IP("10.0.0.1"), "400 invalid port \"-80\""},
        {"p", WITH_IP(""), "400 no valid address"},
        {"p", WITH_IP("127.0.0.1"), "400 address not allowed"},
        {"p", WITH_IP("127.1.2.3"), "400 address not allowed"},
        {"p", WITH_IP("::1"), "400 address not allowed"},
        {"p", WITH_IP("::ffff:127.0.0.1"), "400 address not allowed"},
        {"p", WITH_IP("169.254.169.254"), "400 address not allowed"},
        {"p", WITH_IP("fe80::1"), "400 address not allowed"},
        {"p", WITH_IP("0.0.0.0"), "400 address not allowed"},
        {"p", WITH_IP("::"), "400 address not allowed"},
    };
    static const char *const bad[] = {"", ":80", "ftp:p:80", "a:b:c:d", "https::80"};
    struct relay_name name;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct net_addr target;
        struct objects o;
        int err;

        setup(&o);
        assert_true(relay_name_parse(view_str(cases[i].name), &name));
        err = relay_pod_target(object(&o, cases[i].pod), &name, &target, &o.status);
        assert_target(&o, err, &target, cases[i].expected);
        teardown(&o);
    }
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        assert_false(relay_name_parse(view_str(bad[i]), &name));
    }
}

static bool is_pods(void *ctx, struct kvs_view pod, struct kvs_view ip)
{
    (void)ctx;
    return view_equal_str(pod, "p") && ip.len > 0;
}

TEST(test_service_targets)
{
    static const char service[] = "{'spec':{'ports':[{'port':80,'name':'web'},{'port':81}]}}";
    static const char endpoints[] =
        "{'subsets':[{'addresses':[{'ip':'10.9.9.9'},{'ip':'10.0.0.1','targetRef':{'name':'p'}}],"
        "'ports':[{'name':'web','port':8080}]},{'notReadyAddresses':[{'ip':'10.0.0.2','targetRef':"
        "{'name':'p'}}],'ports':[{'port':8081}]}]}";
    static const struct {
        const char *name, *expected;
    } cases[] = {
        {"s:80", "http://10.0.0.1:8080"},
        {"https:s:web", "https://10.0.0.1:8080"},
        {"s", "503 no endpoints available for service \"s\""},
        {"s:81", "503 no endpoints available for service \"s\""},
        {"s:82", "503 no service port 82 found for service \"s\""},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases) * 4; i++) {
        struct relay_name name;
        struct net_addr target;
        struct kvs_view port;
        struct objects o;
        int err;

        setup(&o);
        assert_true(relay_name_parse(view_str(cases[i / 4].name), &name));
        err = relay_service_port(object(&o, service), &name, &port, &o.status);
        if (err == 0) {
            err = relay_service_target(object(&o, endpoints), &name, port, i, is_pods, NULL,
                                       &target, &o.status);
        }
        assert_target(&o, err, &target, cases[i / 4].expected);
        teardown(&o);
    }
}

TEST(test_paths_of_proxies)
{
    static const struct {
        const char *path;
        bool namespaced;
        const char *expected;
    } cases[] = {
        {"/api/v1/nodes/n/proxy/a%2Fb//c/", false, "/api/v1/nodes/n/proxy /a%2Fb//c/"},
        {"/api/v1/nodes/n/proxy", false, "/api/v1/nodes/n/proxy "},
        {"/api/v1/namespaces/ns/pods/p:80/proxy/proxy", true,
         "/api/v1/namespaces/ns/pods/p:80/proxy /proxy"},
        {"/api/v1/nodes/n/proxyx", false, "none"},
        {"/api/v1/nodes/n%2Fproxy/x", false, "none"},
        {"/api", false, "none"},
        {"", true, "none"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kvs_view prefix = VIEW_LITERAL("none");
        struct kvs_view rest = {"", 0};
        struct objects o;

        setup(&o);
        if (relay_path_split(view_str(cases[i].path), cases[i].namespaced, &prefix, &rest)) {
            buf_append_view(&o.out, prefix);
            buf_append_str(&o.out, " ");
            buf_append_view(&o.out, rest);
        } else {
            buf_append_str(&o.out, "none");
        }
        assert_result(&o, 0, cases[i].expected);
        teardown(&o);
    }
}

TEST(test_locations)
{
    static const struct {
        const char *location, *expected;
    } cases[] = {
        {"/x?a=b#c", "/pre/x?a=b#c"},
        {"/pre/x", "/pre/x"},
        {"x/y", "x/y"},
        {"", ""},
        {"http://10.0.0.1:80/x", "/pre/x"},
        {"http://10.0.0.1:81/x", "http://10.0.0.1:81/x"},
        {"http://localhost:8001/x", "http://localhost:8001/pre/x"},
        {"//elsewhere/x", "//elsewhere/x"},
        {"http://[", "http://["},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct objects o;

        setup(&o);
        relay_locate(&o.out, cases[i].location, view_str("10.0.0.1:80"), view_str("localhost:8001"),
                     view_str("/pre"));
        assert_result(&o, 0, cases[i].expected);
        teardown(&o);
    }
}

/* The page in pieces of every length. */
TEST(test_links)
{
    static const struct {
        const char *page, *expected;
    } cases[] = {
        {"<a href=\"/x\">/x</a>", "<a href=\"/pre/x\">/x</a>"},
        {"<A class=b HREF='/x?a=1&amp;b'>", "<A class=b HREF='/pre/x?a=1&amp;b'>"},
        {"<a href = /x>y", "<a href = /pre/x>y"},
        {"<a href=/x title=/y>", "<a href=/pre/x title=/y>"},
        {"<a href=\"\"><a href><a href=>", "<a href=\"\"><a href><a href=>"},
        {"<a href=\"x\"><a href=\"#x\"><a href=\"javascript:go('/x')\">",
         "<a href=\"x\"><a href=\"#x\"><a href=\"javascript:go('/x')\">"},
        {"<a href=\"http://10.0.0.1:80/x\"><a href=\"http://other/x\">",
         "<a href=\"/pre/x\"><a href=\"http://other/x\">"},
        {"<img alt=\"a>b\" src=/i/><img data-src=/i>",
         "<img alt=\"a>b\" src=/pre/i/><img data-src=/i>"},
        {"<object data='/a' usemap='/b' id='/c'/>",
         "<object data='/pre/a' usemap='/pre/b' id='/c'/>"},
        {"<div href=/x></a href=/x><!a href=/x><?a href=/x?>",
         "<div href=/x></a href=/x><!a href=/x><?a href=/x?>"},
        {"<!-- <a href=/x> --><a href=/x>", "<!-- <a href=/x> --><a href=/pre/x>"},
        {"<!--><a href=/x><!----><a href=/x>", "<!--><a href=/pre/x><!----><a href=/pre/x>"},
        {"<script src=/x>'<a href=/x></scripts></scrip</script><a href=/x>",
         "<script src=/pre/x>'<a href=/x></scripts></scrip</script><a href=/pre/x>"},
        {"1 < 2 <<a href=/x>", "1 < 2 <<a href=/pre/x>"},
        {"<blockquote cite=/x><verylongelementname href=/x>",
         "<blockquote cite=/pre/x><verylongelementname href=/x>"},
        {"<a href=\"/x", "<a href=\"/x"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        size_t len = strlen(cases[i].page);

        for (size_t step = 1; step <= len; step++) {
            struct relay_links *l = relay_links_new(view_str("10.0.0.1:80"),
                                                    view_str("localhost:8001"), view_str("/pre"));
            BUF(out);

            for (size_t at = 0; at < len; at += step) {
                relay_links_feed(
                    l, view_make(cases[i].page + at, len - at < step ? len - at : step), &out);
            }
            relay_links_end(l, &out);
            buf_append_u8(&out, 0);
            assert_string_equal((const char *)out.data, cases[i].expected);
            relay_links_free(l);
        }
    }
}

TEST(test_long_link_stays)
{
    enum { LONG = 20000 };
    struct relay_links *l = relay_links_new(view_str("h"), view_str("localhost"), view_str("/pre"));
    BUF(page);
    BUF(out);

    buf_append_str(&page, "<a href=\"/");
    for (size_t i = 0; i < LONG; i++) {
        buf_append_u8(&page, 'x');
    }
    buf_append_str(&page, "\"><a href=/x>");
    relay_links_feed(l, buf_view(&page), &out);
    relay_links_end(l, &out);
    assert_int_equal(out.len, page.len + 4);
    assert_memory_equal(out.data, page.data, LONG);
    assert_memory_equal(out.data + out.len - 15, "<a href=/pre/x>", 15);
    relay_links_free(l);
}

TEST(test_numbers)
{
    static const struct {
        const char *text;
        bool ok;
        int64_t number;
    } cases[] = {
        {"0", true, 0},
        {"-7", true, -7},
        {"9223372036854775807", true, INT64_MAX},
        {"-9223372036854775808", true, INT64_MIN},
        {"9223372036854775808", false, 0},
        {"", false, 0},
        {"-", false, 0},
        {"1x", false, 0},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        int64_t number = 0;

        assert_int_equal(relay_params_number(view_str(cases[i].text), &number), cases[i].ok);
        assert_int_equal(number, cases[i].number);
    }
}
