/* Names, /etc/hosts and /etc/resolv.conf of pods. */
#include "kube_json_text.h"

#include "base/attr.h"
#include "json_doc.h"
#include "kube/node/kubelet/pod/host_files.h"
#include "kube/node/kubelet/pod/resolver.h"
#include "kube_expect.h"

#define TEN   "aaaaaaaaaa"
#define SIXTY TEN TEN TEN TEN TEN TEN
#define POD(name, spec)                                                                            \
    "{'metadata':{'name':'" name "','namespace':'shop','uid':'u1'},'spec':{" spec "}}"

/* --- names ------------------------------------------------------------------------------------ */

TEST(names)
{
    static const struct {
        const char *pod;
        const char *expected; /* name|domain|kernel, or the error */
        int err;
    } cases[] = {
        {POD("web-0", ""), "web-0||web-0", 0},
        {POD("web-0", "'hostname':'db'"), "db||db", 0},
        {POD("web-0", "'subdomain':'web'"), "web-0|web.shop.svc.cluster.local|web-0", 0},
        {POD("web-0", "'subdomain':'web','hostname':'a'"), "a|web.shop.svc.cluster.local|a", 0},
        {POD("web-0", "'subdomain':'web','setHostnameAsFQDN':true"),
         "web-0|web.shop.svc.cluster.local|web-0.web.shop.svc.cluster.local", 0},
        {POD("web-0", "'setHostnameAsFQDN':true"), "web-0||web-0", 0},
        {POD(SIXTY "-bcde", ""), SIXTY "-bc||" SIXTY "-bc", 0},
        {POD(SIXTY "bc-.-d", ""), SIXTY "bc||" SIXTY "bc", 0},
        {POD("web-0", "'hostname':'a.b'"),
         "pod Hostname \"a.b\" is not a valid DNS label: must not contain dots", KVS_E_INVALID},
        {POD("web-0", "'subdomain':'" SIXTY "aaaa'"),
         "pod Subdomain \"" SIXTY "aaaa\" is not a valid DNS label: must be no more than 63 "
         "characters",
         KVS_E_INVALID},
        {POD(SIXTY, "'subdomain':'web','setHostnameAsFQDN':true"),
         "failed to construct FQDN from pod hostname and cluster domain, FQDN " SIXTY
         ".web.shop.svc.cluster.local is too long (64 characters is the max, 87 characters "
         "requested)",
         KVS_E_INVALID},
    };
    ARENA(arena);
    BUF(text);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        DOC(doc) = doc_of(cases[i].pod);
        struct kubelet_hostname h;
        int err = kubelet_hostname(yyjson_mut_doc_get_root(doc), view_str("cluster.local"), &arena,
                                   &h, &text);

        assert_int_equal(err, cases[i].err);
        if (err == 0) {
            buf_append_view(&text, h.name);
            buf_append_u8(&text, '|');
            buf_append_view(&text, h.domain);
            buf_append_u8(&text, '|');
            buf_append_view(&text, h.kernel);
        }
        assert_text(&text, cases[i].expected);
    }
}

/* --- /etc/hosts ------------------------------------------------------------------------------- */

#define MANAGED                                                                                    \
    "# Kubernetes-managed hosts file.\n127.0.0.1\tlocalhost\n"                                     \
    "::1\tlocalhost ip6-localhost ip6-loopback\nfe00::0\tip6-localnet\nfe00::0\tip6-mcastprefix\n" \
    "fe00::1\tip6-allnodes\nfe00::2\tip6-allrouters\n"
#define ALIASES                                                                                    \
    "'hostAliases':[{'ip':'1.2.3.4','hostnames':['foo.local','bar']},{'ip':'::5','hostnames':['x'" \
    "]}]"
#define ALIASED "\n# Entries added by HostAliases.\n1.2.3.4\tfoo.local\tbar\n::5\tx\n"

TEST(hosts)
{
    static const struct kvs_view ips[] = {{"10.1.0.5", 8}, {"fd00::5", 7}};
    static const struct {
        const char *pod;
        size_t n_ips;
        const char *of_node; /* NULL: a network of its own */
        const char *expected;
    } cases[] = {
        {POD("p", ""), 1, NULL, MANAGED "10.1.0.5\tp\n"},
        {POD("p", ""), 2, NULL, MANAGED "10.1.0.5\tp\nfd00::5\tp\n"},
        {POD("p", "'subdomain':'s'"), 2, NULL,
         MANAGED "10.1.0.5\tp.s.shop.svc.c\tp\nfd00::5\tp.s.shop.svc.c\tp\n"},
        {POD("p", ALIASES), 1, NULL, MANAGED "10.1.0.5\tp\n" ALIASED},
        {POD("p", "'hostAliases':[]"), 0, NULL, MANAGED},
        {POD("p", "'hostNetwork':true"), 1, "1.1.1.1 node\n",
         "# Kubernetes-managed hosts file (host network).\n1.1.1.1 node\n"},
        {POD("p", "'hostNetwork':true," ALIASES), 1, "1.1.1.1 node\n",
         "# Kubernetes-managed hosts file (host network).\n1.1.1.1 node\n" ALIASED},
    };
    ARENA(arena);
    BUF(text);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        DOC(doc) = doc_of(cases[i].pod);
        yyjson_mut_val *pod = yyjson_mut_doc_get_root(doc);
        struct kubelet_hostname h;

        assert_int_equal(kubelet_hostname(pod, view_str("c"), &arena, &h, &text), 0);
        if (cases[i].of_node != NULL) {
            kubelet_hosts_file_of_node(pod, view_str(cases[i].of_node), &text);
        } else {
            kubelet_hosts_file(pod, &h, ips, cases[i].n_ips, &text);
        }
        assert_text(&text, cases[i].expected);
    }
}

/* --- /etc/resolv.conf ------------------------------------------------------------------------- */

static const char of_node[] = "# a comment\nnameserver 9.9.9.9\n  nameserver\t8.8.8.8 \n"
                              "search old.example\nsearch example.com. corp\noptions rotate\n";
#define CLUSTER                                                                                    \
    "nameserver 10.96.0.10\nsearch shop.svc.cluster.local svc.cluster.local cluster.local"
#define NODE "nameserver 9.9.9.9\nnameserver 8.8.8.8\nsearch example.com corp\noptions rotate\n"
#define FALLBACK                                                                                   \
    "MissingClusterDNS: pod: \"p_shop(u1)\". kubelet does not have ClusterDNS IP configured and "  \
    "cannot create Pod using \"ClusterFirst\" policy. Falling back to \"Default\" policy.\n"

TEST(resolvers)
{
    static const struct kvs_view cluster_dns = {"10.96.0.10", 10};
    static const struct kvs_view node_ips[] = {{"1.1.1.1", 7}, {"fd00::1", 7}};
    static const struct {
        const char *spec;
        const char *resolv_conf;
        size_t n_cluster_dns;
        const char *expected; /* the file, and warnings behind it */
    } cases[] = {
        {"", of_node, 1, CLUSTER " example.com corp\noptions ndots:5\n"},
        {"'dnsPolicy':'ClusterFirst'", "", 1, CLUSTER "\noptions ndots:5\n"},
        {"'dnsPolicy':'ClusterFirst'", NULL, 1, CLUSTER "\noptions ndots:5\n"},
        {"'dnsPolicy':'ClusterFirst'", "search svc.cluster.local x\n", 1,
         CLUSTER " x\noptions ndots:5\n"},
        {"'dnsPolicy':'ClusterFirst','hostNetwork':true", of_node, 1, NODE},
        {"'dnsPolicy':'ClusterFirstWithHostNet','hostNetwork':true", of_node, 1,
         CLUSTER " example.com corp\noptions ndots:5\n"},
        {"'dnsPolicy':'Default'", of_node, 1, NODE},
        {"'dnsPolicy':'Default'", NULL, 1, "nameserver 127.0.0.1\nnameserver ::1\nsearch .\n"},
        {"'dnsPolicy':'None'", of_node, 1, ""},
        {"'dnsPolicy':'None','dnsConfig':{'nameservers':['1.2.3.4'],'searches':['a','b','a'],"
         "'options':[{'name':'ndots','value':'2'},{'name':'edns0'}]}",
         of_node, 1, "nameserver 1.2.3.4\nsearch a b\noptions ndots:2 edns0\n"},
        {"'dnsConfig':{'nameservers':['1.2.3.4','10.96.0.10'],'searches':['corp','a'],"
         "'options':[{'name':'ndots','value':'1'},{'name':'rotate'}]}",
         of_node, 1,
         "nameserver 10.96.0.10\nnameserver 1.2.3.4\nsearch shop.svc.cluster.local "
         "svc.cluster.local cluster.local example.com corp a\noptions ndots:1 rotate\n"},
        {"'dnsPolicy':'Default','dnsConfig':{'options':[{'name':'rotate'},{'name':'timeout',"
         "'value':'3'}]}",
         of_node, 1,
         "nameserver 9.9.9.9\nnameserver 8.8.8.8\nsearch example.com corp\noptions rotate "
         "timeout:3\n"},
        {"'dnsPolicy':'Default','dnsConfig':{'nameservers':['1.2.3.4','5.6.7.8']}", of_node, 1,
         "nameserver 9.9.9.9\nnameserver 8.8.8.8\nnameserver 1.2.3.4\nsearch example.com corp\n"
         "options rotate\nDNSConfigForming: Nameserver limits were exceeded, some nameservers have "
         "been omitted, the applied nameserver line is: 9.9.9.9 8.8.8.8 1.2.3.4\n"},
        {"'dnsPolicy':'Default'", "search " SIXTY SIXTY SIXTY SIXTY "aaaaaaaaaaaaaa b\n", 1,
         "search b\nDNSConfigForming: Search Line limits were exceeded, some search paths have "
         "been "
         "omitted, the applied search line is: b\n"},
        {"'dnsPolicy':'ClusterFirst'", of_node, 0, NODE FALLBACK},
        {"'dnsPolicy':'Default'", "search .\nnameserver 1.1.1.1", 1,
         "nameserver 1.1.1.1\nsearch .\n"},
    };
    ARENA(arena);
    BUF(text);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct kubelet_resolver_settings settings = {
            .resolv_conf =
                cases[i].resolv_conf == NULL ? view_make(NULL, 0) : view_str(cases[i].resolv_conf),
            .cluster_dns = &cluster_dns,
            .n_cluster_dns = cases[i].n_cluster_dns,
            .cluster_domain = view_str("cluster.local"),
            .node_ips = node_ips,
            .n_node_ips = ARRAY_LEN(node_ips),
        };
        struct kubelet_resolver r;
        DOC(doc) = NULL;

        buf_printf(&text, POD("p", "%s"), cases[i].spec);
        buf_append_u8(&text, '\0');
        print_message("%s\n", cases[i].spec);
        doc = doc_of((const char *)text.data);
        buf_clear(&text);
        assert_int_equal(
            kubelet_resolver(yyjson_mut_doc_get_root(doc), &settings, &arena, &r, &text), 0);
        kubelet_resolver_print(&r, &text);
        for (const struct kubelet_warning *w = r.warnings.first; w != NULL; w = w->next) {
            buf_printf(&text, "%s: %.*s\n", w->reason, (int)w->message.len,
                       (const char *)w->message.data);
        }
        assert_text(&text, cases[i].expected);
    }
}

/* 33 short domains, and 10 that are 2,109 bytes together. */
TEST(searches_have_limits)
{
    static const struct {
        int n;
        int len;
        size_t kept;
    } cases[] = {{32, 3, 32}, {33, 3, 32}, {10, 210, 9}, {9, 210, 9}, {300, 3, 32}};
    DOC(doc) = doc_of(POD("p", "'dnsPolicy':'Default'"));
    ARENA(arena);
    BUF(text);
    BUF(why);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kubelet_resolver_settings settings = {0};
        struct kubelet_resolver r;

        buf_append_str(&text, "search");
        for (int k = 0; k < cases[i].n; k++) {
            buf_printf(&text, " %0*d", cases[i].len, k);
        }
        settings.resolv_conf = buf_view(&text);
        assert_int_equal(
            kubelet_resolver(yyjson_mut_doc_get_root(doc), &settings, &arena, &r, &why), 0);
        assert_int_equal(r.searches.n, cases[i].kept);
        assert_true((r.warnings.first != NULL) == ((size_t)cases[i].n > cases[i].kept));
        buf_clear(&text);
    }
}

TEST(bad_file)
{
    const struct kubelet_resolver_settings settings = {.resolv_conf = view_str("nameserver \n")};
    DOC(doc) = doc_of(POD("p", ""));
    struct kubelet_resolver r;
    ARENA(arena);
    BUF(why);

    assert_int_equal(kubelet_resolver(yyjson_mut_doc_get_root(doc), &settings, &arena, &r, &why),
                     KVS_E_MALFORMED);
    assert_text(&why, "nameserver list is empty ");
}
