/* Corefiles: what their words mean, and what is said about wrong ones. */
#include "test_base.h"

#include <string.h>

#include "kube/node/dns/config.h"

static const char kubeadm[] = ".:53 {\n"
                              "    errors\n"
                              "    health {\n"
                              "       lameduck 5s\n"
                              "    }\n"
                              "    ready\n"
                              "    kubernetes cluster.local in-addr.arpa ip6.arpa {\n"
                              "       pods insecure\n"
                              "       fallthrough in-addr.arpa ip6.arpa\n"
                              "       ttl 30\n"
                              "    }\n"
                              "    prometheus :9153\n"
                              "    forward . /etc/resolv.conf {\n"
                              "       max_concurrent 1000\n"
                              "    }\n"
                              "    cache 30 {\n"
                              "       disable success cluster.local\n"
                              "       disable denial cluster.local\n"
                              "    }\n"
                              "    loop\n"
                              "    reload\n"
                              "    loadbalance\n"
                              "}\n";

static int import(void *ctx, const char *pattern, struct buf *to, struct kvs_error *error)
{
    (void)ctx;
    if (strcmp(pattern, "/etc/resolv.conf") == 0) {
        buf_append_str(
            to, "# made by hand\nsearch lan\nnameserver 10.0.0.2\nnameserver fe80::1%eth0\n");
    } else if (strcmp(pattern, "more/*.server") == 0) {
        buf_append_str(to, "lan {\n forward . 10.0.0.3\n}\n");
    } else if (strcmp(pattern, "itself") == 0) {
        buf_append_str(to, "import itself\n");
    } else if (strcmp(pattern, "/empty") != 0) {
        *error = (struct kvs_error){KVS_E_IO, "no such file"};
        return KVS_E_IO;
    }
    return 0;
}

static const char *environment(void *ctx, const char *name)
{
    (void)ctx;
    return strcmp(name, "ZONE") == 0 ? "cluster.test" : NULL;
}

static int read_text(const char *text, struct dns_config *c, struct kvs_error *error)
{
    const struct corefile_source source = {
        .file = "Corefile", .text = view_str(text), .environment = environment, .import = import};

    return dns_config_read(&source, 53, c, error);
}

static void read_good(const char *text, struct dns_config *c)
{
    struct kvs_error error = {0};
    int err = read_text(text, c, &error);

    assert_string_equal(error.msg, "");
    assert_int_equal(err, 0);
}

static const char *name_of(const struct dns_name *name)
{
    static char text[DNS_NAME_TEXT_MAX];

    return dns_name_print(name, text);
}

TEST(test_kubeadm)
{
    struct dns_config c;
    const struct dns_block *b;

    read_good(kubeadm, &c);
    assert_int_equal(c.n_blocks, 1);
    b = &c.blocks[0];
    assert_int_equal(b->n_keys, 1);
    assert_int_equal(b->keys[0].port, 53);
    assert_string_equal(name_of(&b->keys[0].zone), ".");
    assert_true(b->errors && b->loop && b->loadbalance);
    assert_int_equal(b->health->port, 8080);
    assert_int_equal(b->lameduck_ms, 5000);
    assert_int_equal(b->ready->port, 8181);
    assert_string_equal(b->prometheus->host, "");
    assert_int_equal(b->prometheus->port, 9153);
    assert_int_equal(b->kubernetes->zones.n, 3);
    assert_string_equal(name_of(&b->kubernetes->primary), "cluster.local.");
    assert_int_equal(b->kubernetes->pods, DNS_PODS_INSECURE);
    assert_int_equal(b->kubernetes->ttl, 30);
    assert_int_equal(b->kubernetes->fallthrough.zones.n, 2);
    assert_int_equal(b->n_forwards, 1);
    assert_int_equal(b->forwards[0].n_to, 2);
    assert_string_equal(b->forwards[0].to[0].place.host, "10.0.0.2");
    assert_string_equal(b->forwards[0].to[1].place.host, "fe80::1%eth0");
    assert_int_equal(b->forwards[0].to[0].place.port, 53);
    assert_int_equal(b->forwards[0].max_concurrent, 1000);
    assert_int_equal(b->cache.success_ttl, 30);
    assert_int_equal(b->cache.denial_ttl, 30);
    assert_int_equal(b->cache.no_success_zones.n, 1);
    assert_int_equal(b->cache.no_denial_zones.n, 1);
    assert_int_equal(c.reload_ms, 30000);
    assert_int_equal(c.reload_jitter_ms, 15000);
    assert_true(c.cluster.is_on && c.cluster.endpoints && !c.cluster.pods);
    dns_config_fini(&c);
}

/* Which block answers for a name at a port. */
TEST(test_blocks)
{
    static const struct {
        const char *name;
        uint16_t port;
        int block;
    } cases[] = {
        {"web.shop.svc.cluster.test", 53, 0},
        {"example.org", 53, 1},
        {"a.corp.example.org", 53, 2},
        {"corp.example.org", 53, 2},
        {"xcorp.example.org", 53, 1},
        {"corp.example.org", 1053, 3},
        {"example.org", 1053, -1},
        {"1.2.0.10.in-addr.arpa", 53, 4},
        {"1.4.0.10.in-addr.arpa", 53, 1},
        {"x.lan", 53, 5},
    };
    struct dns_config c;

    read_good(
        "(out) {\n forward . 9.9.9.9\n}\n"
        "{$ZONE} { # by a variable\n kubernetes\n}\n"
        ".:53 {\n import out\n}\n"
        "corp.example.org, dns://other.example.org:53 {\n forward . 10.0.0.9:5353 \"10.0.0.8\"\n}\n"
        "corp.example.org:1053 {\n import out\n}\n"
        "10.0.2.0/23 {\n import out\n}\n"
        "import more/*.server\n",
        &c);
    assert_int_equal(c.n_blocks, 6);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct dns_place place = {.port = cases[i].port};
        const struct dns_key *key;
        const struct dns_block *b;
        struct dns_name name;

        assert_int_equal(dns_name_parse(view_str(cases[i].name), &name), 0);
        b = dns_config_match(&c, &place, &name, &key);
        assert_int_equal(b != NULL ? b - c.blocks : -1, cases[i].block);
    }
    assert_int_equal(c.blocks[2].forwards[0].to[0].place.port, 5353);
    assert_int_equal(c.blocks[2].forwards[0].n_to, 2);
    dns_config_fini(&c);
}

/* Each place is listened at once; blocks may have addresses of their own. */
TEST(test_places)
{
    const struct dns_place one = {"10.0.0.1", 53};
    const struct dns_key *key;
    struct dns_place place;
    struct dns_config c;
    struct dns_name root;
    size_t n = 0;

    read_good(
        "a b {\n debug\n}\nc {\n debug\n}\nd:54 {\n debug\n}\n. {\n bind 10.0.0.1 10.0.0.2\n}\n",
        &c);
    while (dns_config_place(&c, n, &place)) {
        n++;
    }
    assert_int_equal(n, 4);
    assert_string_equal(place.host, "10.0.0.2");
    dns_name_root(&root);
    assert_ptr_equal(dns_config_match(&c, &one, &root, &key), &c.blocks[3]);
    dns_config_fini(&c);
}

TEST(test_options)
{
    struct dns_config c;
    const struct dns_block *b;

    read_good("a.test {\n"
              " kubernetes {\n  pods verified\n  namespaces one two\n  endpoint_pod_names\n"
              "  labels a in (b, c),d=e\n  ignore empty_service\n }\n"
              " forward . tls://9.9.9.9 {\n  tls_servername dns.quad9.net\n  policy sequential\n"
              "  health_check 1s no_rec domain example.org\n  except x.test\n }\n"
              " cache 60 a.test {\n  success 5000 100 10\n  denial 2000\n  serve_stale 1h\n }\n"
              " hosts {\n  192.168.1.1 host.minikube.internal\n  fallthrough\n }\n"
              " rewrite name suffix .corp .svc.a.test\n"
              " rewrite stop {\n  name regex (.*)\\.x {1}.y\n  answer name (.*)\\.y {1}.x\n }\n"
              " rewrite ttl example.org 30-300\n"
              " acl {\n  allow type A net 10.0.0.0/8\n  block\n }\n"
              " log . \"{remote} {name}\" {\n  class denial error\n }\n"
              " bufsize\n"
              "}\n",
              &c);
    b = &c.blocks[0];
    assert_true(c.cluster.pods && c.cluster.pod_names);
    assert_string_equal(c.cluster.labels, "a in (b, c),d=e");
    assert_int_equal(b->kubernetes->n_namespaces, 2);
    assert_true(b->forwards[0].to[0].tls);
    assert_int_equal(b->forwards[0].to[0].place.port, 853);
    assert_int_equal(b->forwards[0].policy, DNS_POLICY_SEQUENTIAL);
    assert_int_equal(b->forwards[0].health_check_ms, 1000);
    assert_int_equal(b->cache.success_max, 5000);
    assert_int_equal(b->cache.success_ttl, 100);
    assert_int_equal(b->cache.denial_ttl, 60);
    assert_int_equal(b->cache.stale_s, 3600);
    assert_string_equal(b->hosts.lines, "192.168.1.1 host.minikube.internal\n");
    assert_int_equal(b->n_rewrites, 3);
    assert_int_equal(b->rewrites[1].how, DNS_REWRITE_REGEX);
    assert_int_equal(b->rewrites[2].ttl_max, 300);
    assert_int_equal(b->n_acls, 2);
    assert_int_equal(b->logs[0].classes, DNS_LOG_DENIAL | DNS_LOG_ERROR);
    assert_int_equal(b->udp_bytes_max, 1232);
    dns_config_fini(&c);
}

#define BAD(line, text) "Corefile:" line " - Error during parsing: " text

static const struct {
    const char *text;
    const char *error;
} wrong[] = {
    {". {\n errors\n frobnicate\n}\n", BAD("3", "Unknown directive 'frobnicate'")},
    {". {\n route53 x\n}\n", BAD("2", "Unknown directive 'route53'")},
    {". {\n kubernetes a {\n  pods\n }\n}\n",
     BAD("3", "Wrong argument count or unexpected line ending after 'pods'")},
    {". {\n kubernetes a {\n  pods maybe\n }\n}\n",
     BAD("3", "pods must be disabled, insecure or verified, not 'maybe'")},
    {". {\n kubernetes a {\n  resyncperiod 5m\n }\n}\n",
     BAD("3", "unknown property 'resyncperiod' of kubernetes")},
    {". {\n kubernetes a {\n  ttl 3601\n }\n}\n",
     BAD("3", "'3601' is not a number from 0 to 3600")},
    {". {\n kubernetes in-addr.arpa\n}\n",
     BAD("2", "kubernetes needs a zone that is not a reverse zone, such as cluster.local")},
    {". {\n kubernetes a\n kubernetes b\n}\n",
     BAD("3", "kubernetes can only be used once per server block")},
    {". {\n errors\n", BAD("1", "missing closing brace of .")},
    {". {\n hosts {\n  fallthrough\n", BAD("2", "missing closing brace of hosts")},
    {". {\n errors \"x\n}\n", BAD("2", "missing closing quote")},
    {"}\n", BAD("1", "Unexpected '}'")},
    {". {\n errors\n}\n}\n", BAD("4", "Unexpected '}'")},
    {". {\n forward .\n}\n", BAD("2", "Wrong argument count or unexpected line ending after '.'")},
    {". {\n forward . example.org\n}\n", BAD("2", "'example.org' is not an IP address")},
    {". {\n forward . /empty\n}\n", BAD("2", "no nameservers found in /empty")},
    {". {\n forward . /missing\n}\n", "no such file"},
    {". {\n forward . 1.1.1.1 {\n  policy best\n }\n}\n", BAD("3", "unknown policy 'best'")},
    {". {\n cache x..y\n}\n", BAD("2", "'x..y' is not a domain name")},
    {". {\n cache {\n  prefetch 10\n }\n}\n", BAD("3", "unknown property 'prefetch' of cache")},
    {". {\n reload soon\n}\n", BAD("2", "'soon' is not a duration such as 5s")},
    {". {\n health :99999\n}\n", BAD("2", "'99999' is not a number from 0 to 65535")},
    {". {\n loop now\n}\n", BAD("2", "loop: unexpected argument 'now'")},
    {". {\n rewrite name regex ( x\n}\n", BAD("2", "'(' is not a valid regular expression")},
    {". {\n rewrite name regex [a-z]++++++++++++ x\n}\n",
     BAD("2", "the regular expression '[a-z]++++++++++++' repeats too much")},
    {". {\n rewrite name regex ((a{1,99})*){99} x\n}\n",
     BAD("2", "the regular expression '((a{1,99})*){99}' repeats too much")},
    {". {\n rewrite edns0 local set 0xffee 0x61\n}\n",
     BAD("2", "rewrite supports name, type and ttl, not 'edns0'")},
    {". {\n rewrite name a b answer value c d\n}\n",
     BAD("2", "rewrite: expected 'answer auto' or 'answer name FROM TO' at 'answer'")},
    {". {\n log {\n  class some\n }\n}\n", BAD("3", "unknown class 'some'")},
    {". {\n acl {\n  allow 10.0.0.0/8\n }\n}\n",
     BAD("3", "expected 'type' or 'net' before '10.0.0.0/8'")},
    {". {\n template IN A {\n  answer \"{{ .Meta }} 60 IN A 1.2.3.4\"\n }\n}\n",
     BAD("3", "unknown value in a template: '.Meta'")},
    {". {\n template IN A {\n  match (?P<a\n }\n}\n",
     BAD("3", "'(?P<a' is not a valid regular expression")},
    {". {\n autopath @kubernetes\n kubernetes a\n}\n",
     BAD("1", "autopath needs kubernetes with 'pods verified' in its server block")},
    {". {\n template CH A\n}\n", BAD("2", "the class must be IN or ANY, not 'CH'")},
    {"https://a {\n errors\n}\n", BAD("1", "'https://a': only dns:// is supported")},
    {"a:x {\n errors\n}\n", BAD("1", "'x' is not a number from 1 to 65535")},
    {"a {\n errors\n}\nb a {\n errors\n}\n", BAD("4", "dns://a.:53 is already defined")},
    {"import itself\n",
     "itself:1 - Error during parsing: too many imports: does a file import itself?"},
    {". {\n import nothing\n}\n", "no such file"},
};

TEST(test_errors)
{
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
        struct kvs_error error = {0};
        struct dns_config c;

        assert_int_not_equal(read_text(wrong[i].text, &c, &error), 0);
        assert_string_equal(error.msg, wrong[i].error);
    }
}
