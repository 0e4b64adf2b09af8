/* The way of a question through the plugins of a server block: a Corefile and questions in,
 * messages out. Other servers are a table. */
#include "dns_text.h"

#include "kube/node/dns/record_text.h"

static const char corefile[] =
    ". {\n"
    " autopath @kubernetes\n"
    " kubernetes cluster.local in-addr.arpa {\n  pods verified\n  fallthrough in-addr.arpa\n }\n"
    " hosts /none {\n  192.168.1.1 host.test Twin.test # a comment\n  192.168.1.2 twin.test\n"
    "  fd00::1 six.test\n  ttl 60\n  fallthrough\n }\n"
    " rewrite name old.test web.shop.svc.cluster.local\n"
    " rewrite name suffix .corp.test .shop.svc.cluster.local\n"
    " rewrite name prefix my- your-\n"
    " rewrite name substring -x- -y-\n"
    " rewrite name regex ^(.*)\\.dc\\.(.*)\\.test\\.$ {2}-{1}.test\n"
    " rewrite continue type MX A\n"
    " rewrite ttl slow.test 100-200\n"
    " template ANY AAAA v4.test {\n  rcode NXDOMAIN\n"
    "  authority \"{{ .Zone }} 60 {{ .Class }} SOA ns.v4.test. root.v4.test. (1 2 3 4 60)\"\n }\n"
    " template IN A ip.test {\n"
    "  match ^ip-(?P<a>\\d+)-(?P<b>\\d+)-(?:q-)?(?P<c>[\\d]+)-(?P<d>[0-9]*)[.]ip[.]test[.]$\n"
    "  answer \"{{ .Name }} 60 IN A {{ .Group.a }}.{{.Group.b}}.{{ .Group.c }}.{{ index .Match 4 "
    "}}\"\n"
    "  fallthrough\n }\n"
    " template IN ANY text.test {\n  answer \"text.test 60 IN TXT \\\"v=spf1 (a) -all\\\"\"\n }\n"
    " template IN ANY foogle.test {\n  answer \"foogle.test 60 IN CNAME ext.example\"\n }\n"
    " forward . 10.0.0.2 {\n  except private.test\n }\n"
    " forward corp.example 10.0.0.3\n"
    " cache 300 {\n  serve_stale 1h\n  servfail 5s\n }\n"
    " acl {\n  block type TXT\n  filter type HINFO\n  allow net 10.0.0.0/8\n"
    "  drop type NAPTR net 192.168.0.0/16\n }\n"
    "}\n";

/* What the other server knows: answers as records of its own. */
static const struct {
    const char *question;
    const char *target; /* an alias, or an address */
    uint32_t ttl;
    enum dns_rcode rcode;
} upstream[] = {
    {"ext.example A", "93.184.216.34", 700, DNS_OK},
    {"slow.test A", "10.9.9.9", 7, DNS_OK},
    {"your-name.test A", "10.9.9.1", 60, DNS_OK},
    {"a-y-b.test A", "10.9.9.2", 60, DNS_OK},
    {"east-db.test A", "10.9.9.3", 60, DNS_OK},
    {"WWW.example CNAME", "Other.example", 60, DNS_OK},
    {"gone.example A", NULL, 40, DNS_NAME_ERROR},
    {"ill.example A", NULL, 0, DNS_SERVER_FAILURE},
};

struct fixture {
    struct dns_config config;
    struct dns_cluster cluster;
    struct dns_site site;
    struct dns_world world;
    struct kube_ip client;
    unsigned n_asked; /* of the other server */
    bool is_silent;
};

static void fixture_init(struct fixture *f)
{
    const struct corefile_source source = {.file = "Corefile", .text = view_str(corefile)};
    struct kvs_error error = {0};
    int err;

    *f = (struct fixture){.n_asked = 0};
    err = dns_config_read(&source, 53, &f->config, &error);
    assert_string_equal(error.msg, "");
    assert_int_equal(err, 0);
    dns_cluster_init(&f->cluster);
    dns_text_put(&f->cluster, DNS_NAMESPACES, "shop", "{}");
    dns_text_put(&f->cluster, DNS_PODS, "shop/pod", "{'status':{'podIPs':[{'ip':'10.7.7.7'}]}}");
    dns_text_put(&f->cluster, DNS_SERVICES, "shop/web", "{'spec':{'clusterIP':'10.0.0.1'}}");
    dns_text_put(&f->cluster, DNS_SERVICES, "shop/ext",
                 "{'spec':{'type':'ExternalName','externalName':'ext.example'}}");
    dns_text_put(&f->cluster, DNS_SERVICES, "shop/dead",
                 "{'spec':{'type':'ExternalName','externalName':'gone.example'}}");
    dns_text_put(&f->cluster, DNS_SERVICES, "shop/inner",
                 "{'spec':{'type':'ExternalName','externalName':'web.shop.svc.cluster.local'}}");
    dns_text_put(&f->cluster, DNS_SERVICES, "shop/self",
                 "{'spec':{'type':'ExternalName','externalName':'self.shop.svc.cluster.local'}}");
    for (unsigned i = 0; i < DNS_KIND_COUNT; i++) {
        f->cluster.loaded[i] = true;
    }
    f->site.block = &f->config.blocks[0];
    dns_hosts_init(&f->site.hosts);
    dns_hosts_add(&f->site.hosts, view_str(f->site.block->hosts.lines));
    dns_cache_init(&f->site.cache, &f->site.block->cache, 7);
    f->world = (struct dns_world){.cluster = &f->cluster, .rng = {3}, .now_s = 1000};
    assert_true(kube_ip_parse(view_str("10.1.1.1"), &f->client));
}

static void fixture_fini(struct fixture *f)
{
    dns_hosts_fini(&f->site.hosts);
    dns_cache_fini(&f->site.cache);
    dns_cluster_fini(&f->cluster);
    dns_config_fini(&f->config);
}

/* The other server's answer to what `ask` has become. Returns its length. */
static size_t upstream_answer(const struct dns_ask *ask, uint8_t *to)
{
    char asked[DNS_NAME_TEXT_MAX + DNS_WORD_MAX];
    char name[DNS_NAME_TEXT_MAX];
    char word[DNS_WORD_MAX];
    uint8_t message[600];
    struct dns_writer w;
    struct dns_query q;
    struct kube_ip ip;
    struct dns_name target;

    (void)dns_name_print(&ask->query.name, name);
    name[strlen(name) - 1] = '\0';
    (void)snprintf(asked, sizeof asked, "%s %s", name, dns_type_word(ask->query.type, word));
    assert_int_equal(dns_query_read(view_make(message, dns_text_question(asked, message)), &q), 0);
    dns_write_begin(&w, to, DNS_UDP_BYTES, &q);
    w.flags |= DNS_FLAG_RECURSION;
    w.rcode = DNS_NAME_ERROR;
    for (size_t i = 0; i < ARRAY_LEN(upstream); i++) {
        if (strcasecmp(upstream[i].question, asked) != 0) {
            continue;
        }
        w.rcode = upstream[i].rcode;
        if (upstream[i].target == NULL) {
            assert_int_equal(dns_name_parse(view_str("example"), &target), 0);
            if (w.rcode == DNS_NAME_ERROR) {
                dns_write_soa(&w, DNS_AUTHORITY, &target, upstream[i].ttl, 5);
            }
        } else if (kube_ip_parse(view_str(upstream[i].target), &ip)) {
            dns_write_address(&w, DNS_ANSWER, NULL, upstream[i].ttl, ip.bytes);
        } else {
            assert_int_equal(dns_name_parse(view_str(upstream[i].target), &target), 0);
            target.wire[1] = (uint8_t)upstream[i].target[0]; /* its letter */
            dns_write_target(&w, DNS_ANSWER, NULL, DNS_TYPE_CNAME, upstream[i].ttl, &target);
        }
    }
    return dns_write_end(&w);
}

static const char *ask(struct fixture *f, const char *question)
{
    static uint8_t out[DNS_MESSAGE_MAX];
    uint8_t message[600];
    uint8_t answer[DNS_UDP_BYTES];
    struct dns_ask a = {.n_aliases = 0};
    enum dns_next next;

    assert_int_equal(
        dns_query_read(view_make(message, dns_text_question(question, message)), &a.query), 0);
    dns_write_begin(&a.writer, out, a.query.udp_bytes, &a.query);
    do {
        next = dns_chain_ask(&f->site, &f->world, &f->client, &a);
    } while (next == DNS_NEXT_ALIAS);
    if (next == DNS_NEXT_DROP) {
        return "dropped";
    }
    if (next == DNS_NEXT_FORWARD) {
        f->n_asked++;
        if (f->is_silent) {
            dns_chain_give_up(&f->site, &f->world, &a);
        } else {
            dns_chain_take(&f->site, &f->world, &a, view_make(answer, upstream_answer(&a, answer)));
        }
    }
    return dns_text(out, dns_chain_finish(&f->site, &f->world, &a));
}

#define WEB "web.shop.svc.cluster.local."

static const struct {
    const char *question;
    const char *answer;
} cases[] = {
    /* the cluster, and aliases that lead out of it */
    {"web.shop.svc.cluster.local A", "NOERROR aa: " WEB " 5 A 10.0.0.1"},
    {"inner.shop.svc.cluster.local A",
     "NOERROR aa: inner.shop.svc.cluster.local. 5 CNAME " WEB ", " WEB " 5 A 10.0.0.1"},
    {"inner.shop.svc.cluster.local AAAA", "NOERROR aa: inner.shop.svc.cluster.local. 5 CNAME " WEB},
    {"ext.shop.svc.cluster.local A", "NOERROR aa: ext.example. 300 A 93.184.216.34, "
                                     "ext.shop.svc.cluster.local. 5 CNAME ext.example."},
    {"dead.shop.svc.cluster.local A",
     "NOERROR aa: dead.shop.svc.cluster.local. 5 CNAME gone.example."},
    /* hosts */
    {"host.test A", "NOERROR aa: host.test. 60 A 192.168.1.1"},
    {"host.test AAAA", "NOERROR aa:"},
    {"tWin.test A", "NOERROR aa: tWin.test. 60 A 192.168.1.1, tWin.test. 60 A 192.168.1.2"},
    {"six.test AAAA", "NOERROR aa: six.test. 60 AAAA fd00::1"},
    {"2.1.168.192.in-addr.arpa PTR", "NOERROR aa: 2.1.168.192.in-addr.arpa. 60 PTR twin.test."},
    {"1.0.0.10.in-addr.arpa PTR", "NOERROR aa: 1.0.0.10.in-addr.arpa. 5 PTR " WEB},
    /* rewrite: the question comes back as it was */
    {"OLD.test A", "NOERROR aa: OLD.test. 5 A 10.0.0.1"},
    {"web.corp.test A", "NOERROR aa: web.corp.test. 5 A 10.0.0.1"},
    {"nobody.corp.test A", "NXDOMAIN aa: | cluster.local. 5 SOA ns.dns.cluster.local. "
                           "hostmaster.cluster.local. 0 5"},
    {"my-name.test A", "NOERROR: my-name.test. 60 A 10.9.9.1"},
    {"a-x-b.test A", "NOERROR: a-x-b.test. 60 A 10.9.9.2"},
    {"db.dc.east.test A", "NOERROR: db.dc.east.test. 60 A 10.9.9.3"},
    {"web.shop.svc.cluster.local MX", "NOERROR aa: " WEB " 5 A 10.0.0.1"},
    {"slow.test A", "NOERROR: slow.test. 100 A 10.9.9.9"},
    /* other servers */
    {"ext.example A", "NOERROR: ext.example. 300 A 93.184.216.34"},
    {"www.Example CNAME", "NOERROR: www.Example. 60 CNAME Other.example."},
    {"gone.example A", "NXDOMAIN: | example. 40 SOA ns.dns.example. hostmaster.example. 5 40"},
    {"ill.example A", "SERVFAIL:"},
    {"x.private.test A", "SERVFAIL:"},
    /* template */
    {"web.v4.test AAAA", "NXDOMAIN aa: | v4.test. 60 SOA ns.v4.test. root.v4.test. 1 60"},
    {"text.test ANY", "NOERROR aa: text.test. 60 TXT v=spf1 (a) -all"},
    {"ip-10-1-2-3.ip.test A", "NOERROR aa: ip-10-1-2-3.ip.test. 60 A 10.1.2.3"},
    {"ip-10-1-q-2-3.ip.test A", "NOERROR aa: ip-10-1-q-2-3.ip.test. 60 A 10.1.2.3"},
    {"ip-10-1-2-333.ip.test A", "SERVFAIL aa:"},
    {"other.ip.test A", "NXDOMAIN:"},
    {"foogle.test A",
     "NOERROR aa: ext.example. 300 A 93.184.216.34, foogle.test. 60 CNAME ext.example."},
    /* acl */
    {"web.shop.svc.cluster.local TXT", "REFUSED:"},
    {"web.shop.svc.cluster.local HINFO", "NOERROR:"},
    {"web.shop.svc.cluster.local NAPTR",
     "NOERROR aa: | cluster.local. 5 SOA ns.dns.cluster.local. hostmaster.cluster.local. 0 5"},
};

TEST(test_answers)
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
    assert_true(kube_ip_parse(view_str("192.168.3.3"), &f.client));
    assert_string_equal(ask(&f, "x.test NAPTR"), "dropped");
    fixture_fini(&f);
}

/* What a pod finds at its first try: names further up its path, and those outside. */
TEST(test_autopath)
{
    static const struct {
        const char *question;
        const char *answer;
    } searches[] = {
        {"web.shop.svc.cluster.local A", "NOERROR aa: " WEB " 5 A 10.0.0.1"},
        {"web.shop.shop.svc.cluster.local A",
         "NOERROR aa: web.shop.shop.svc.cluster.local. 5 CNAME " WEB ", " WEB " 5 A 10.0.0.1"},
        {"web.shop.svc.shop.svc.cluster.local A",
         "NOERROR aa: " WEB " 5 A 10.0.0.1, web.shop.svc.shop.svc.cluster.local. 5 CNAME " WEB},
        {"ext.example.shop.svc.cluster.local A",
         "NOERROR: ext.example. 300 A 93.184.216.34, ext.example.shop.svc.cluster.local. 5 CNAME "
         "ext.example."},
        {"gone.example.shop.svc.cluster.local A",
         "NXDOMAIN aa: | cluster.local. 5 SOA ns.dns.cluster.local. hostmaster.cluster.local. 0 5"},
        {"x.private.test.shop.svc.cluster.local A",
         "NXDOMAIN aa: | cluster.local. 5 SOA ns.dns.cluster.local. hostmaster.cluster.local. 0 5"},
        {"web.shop.svc.cluster.local.shop.svc.cluster.local AAAA",
         "NOERROR aa: web.shop.svc.cluster.local.shop.svc.cluster.local. 5 CNAME " WEB},
        {"nobody.svc.cluster.local A",
         "NXDOMAIN aa: | cluster.local. 5 SOA ns.dns.cluster.local. hostmaster.cluster.local. 0 5"},
    };
    struct fixture f;

    fixture_init(&f);
    assert_int_equal(strncmp(ask(&f, "ext.example.shop.svc.cluster.local A"), "NXDOMAIN", 8), 0);
    assert_true(kube_ip_parse(view_str("10.7.7.7"), &f.client));
    for (size_t i = 0; i < ARRAY_LEN(searches); i++) {
        assert_string_equal(ask(&f, searches[i].question), searches[i].answer);
    }
    fixture_fini(&f);
}

/* An alias of itself ends. */
TEST(test_alias_loop)
{
    struct fixture f;

    fixture_init(&f);
    assert_int_equal(strncmp(ask(&f, "self.shop.svc.cluster.local A"), "NOERROR aa:", 11), 0);
    assert_int_equal(f.n_asked, 0);
    fixture_fini(&f);
}

TEST(test_cache)
{
    struct fixture f;

    fixture_init(&f);
    assert_string_equal(ask(&f, "your-name.test A"), "NOERROR: your-name.test. 60 A 10.9.9.1");
    f.world.now_s += 20;
    assert_string_equal(ask(&f, "Your-Name.test A"), "NOERROR: Your-Name.test. 40 A 10.9.9.1");
    assert_int_equal(f.n_asked, 1);
    /* Another type, and what wants signatures, are other questions. */
    assert_int_equal(strncmp(ask(&f, "your-name.test AAAA"), "NXDOMAIN:", 9), 0);
    (void)ask(&f, "your-name.test A edns 1232 do");
    assert_int_equal(f.n_asked, 3);
    (void)ask(&f, "gone.example A");
    assert_string_equal(ask(&f, "gone.example A"),
                        "NXDOMAIN: | example. 40 SOA ns.dns.example. hostmaster.example. 5 40");
    assert_int_equal(f.n_asked, 4);
    assert_int_equal(f.site.cache.n_hits[DNS_CACHE_SUCCESS], 1);
    assert_int_equal(f.site.cache.n_hits[DNS_CACHE_DENIAL], 1);
    /* Expired: asked again, and served all the same when nobody answers. */
    f.world.now_s += 100;
    f.is_silent = true;
    assert_string_equal(ask(&f, "your-name.test A"), "NOERROR: your-name.test. 0 A 10.9.9.1");
    assert_int_equal(f.n_asked, 5);
    f.world.now_s += 3600;
    assert_string_equal(ask(&f, "your-name.test A"), "SERVFAIL:");
    fixture_fini(&f);
}

/* What was not asked for longest makes room. */
TEST(test_cache_is_full)
{
    struct dns_cache_options o = {
        .is_on = true, .success_max = 3, .success_ttl = 60, .success_ttl_min = 5};
    static const char *const names[] = {"a.test", "b.test", "c.test", "a.test", "d.test"};
    struct dns_cache c;
    uint32_t ttl;

    dns_cache_init(&c, &o, 1);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        uint8_t question[600];
        uint8_t answer[DNS_UDP_BYTES];
        char text[40];
        struct dns_writer w;
        struct dns_query q;

        (void)snprintf(text, sizeof text, "%s A", names[i]);
        assert_int_equal(dns_query_read(view_make(question, dns_text_question(text, question)), &q),
                         0);
        if (dns_cache_get(&c, &q, 10, false, &ttl).len > 0) {
            assert_int_equal(i, 3);
            continue;
        }
        dns_write_begin(&w, answer, sizeof answer, &q);
        dns_write_address(&w, DNS_ANSWER, NULL, 1, (const uint8_t[16]){0});
        assert_int_equal(dns_cache_put(&c, &q, view_make(answer, dns_write_end(&w)), 10), 5);
    }
    assert_int_equal(c.n[DNS_CACHE_SUCCESS], 3);
    assert_int_equal(c.n_evicted, 1); /* b.test */
    dns_cache_fini(&c);
}

TEST(test_cache_disabled_in_zone)
{
    static const char *const questions[] = {"local A", "a.local A", "a.test A"};
    struct dns_cache_options o = {
        .is_on = true, .success_max = 3, .success_ttl = 60, .no_success = true};
    struct dns_name zone;
    struct dns_cache c;

    dns_cache_init(&c, &o, 1);
    for (size_t i = 0; i < ARRAY_LEN(questions); i++) {
        uint8_t question[600];
        uint8_t answer[DNS_UDP_BYTES];
        struct dns_writer w;
        struct dns_query q;

        assert_int_equal(
            dns_query_read(view_make(question, dns_text_question(questions[i], question)), &q), 0);
        if (i == 0) {
            zone = q.name;
            o.no_success_zones = (struct dns_zones){.names = &zone, .n = 1};
        }
        dns_write_begin(&w, answer, sizeof answer, &q);
        dns_write_address(&w, DNS_ANSWER, NULL, 9, (const uint8_t[16]){0});
        assert_int_equal(dns_cache_put(&c, &q, view_make(answer, dns_write_end(&w)), 10),
                         i == 2 ? 9 : 0);
    }
    dns_cache_fini(&c);
}

/* --- messages --------------------------------------------------------------------------------- */

#define HEAD "\x12\x34\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00"
#define TAIL "\x00\x01\x00\x01"
#define A_NAME                                                                                     \
    "\x01"                                                                                         \
    "a\x00"

static const struct {
    const char *bytes;
    size_t len;
    int result;
} messages[] = {
#define MESSAGE(bytes, result)                                                                     \
    {                                                                                              \
        bytes, sizeof(bytes) - 1, result                                                           \
    }
    MESSAGE(HEAD A_NAME TAIL, DNS_OK),
    MESSAGE("", -1),
    MESSAGE("\x12\x34\x01", -1),
    MESSAGE("\x12\x34\x81\x00\x00\x01\x00\x00\x00\x00\x00\x00" A_NAME TAIL, -1), /* an answer */
    MESSAGE("\x12\x34\x21\x00\x00\x01\x00\x00\x00\x00\x00\x00" A_NAME TAIL, DNS_NOT_IMPLEMENTED),
    MESSAGE("\x12\x34\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00", DNS_FORMAT_ERROR),
    MESSAGE("\x12\x34\x01\x00\x00\x02\x00\x00\x00\x00\x00\x00" A_NAME TAIL A_NAME TAIL,
            DNS_FORMAT_ERROR),
    MESSAGE(HEAD A_NAME "\x00\x01", DNS_FORMAT_ERROR),
    MESSAGE(HEAD "\x05"
                 "ab",
            DNS_FORMAT_ERROR),
    MESSAGE(HEAD "\x41"
                 "a\x00" TAIL,
            DNS_FORMAT_ERROR),                       /* a length that is none */
    MESSAGE(HEAD "\xc0\x0c" TAIL, DNS_FORMAT_ERROR), /* a pointer to itself */
    MESSAGE(HEAD "\xc0\x00" TAIL, DNS_FORMAT_ERROR), /* into the header */
    MESSAGE("\x12\x34\x01\x00\x00\x01\x00\x00\x00\x00\x00\x01" A_NAME TAIL, DNS_FORMAT_ERROR),
    MESSAGE("\x12\x34\x01\x00\x00\x01\x00\x00\x00\x00\x00\x01" A_NAME TAIL
            "\x00\x00\x29\x04\xd0\x00\x00\x80\x00\x00\x00",
            DNS_OK),
    MESSAGE("\x12\x34\x01\x00\x00\x01\x00\x00\x00\x00\x00\x01" A_NAME TAIL
            "\x00\x00\x29\x04\xd0\x00\x01\x80\x00\x00\x00",
            DNS_BAD_VERSION),
    MESSAGE("\x12\x34\x01\x00\x00\x01\x00\x00\x00\x00\x00\x02" A_NAME TAIL
            "\x00\x00\x29\x04\xd0\x00\x00\x80\x00\x00\x00"
            "\x00\x00\x29\x04\xd0\x00\x00\x80\x00\x00\x00",
            DNS_FORMAT_ERROR),
};

TEST(test_messages)
{
    struct dns_query q;

    for (size_t i = 0; i < ARRAY_LEN(messages); i++) {
        assert_int_equal(dns_query_read(view_make(messages[i].bytes, messages[i].len), &q),
                         messages[i].result);
    }
    assert_int_equal(dns_query_read(view_make(messages[13].bytes, messages[13].len), &q), 0);
    assert_true(q.has_edns && q.wants_dnssec);
    assert_int_equal(q.udp_bytes, 1232);
}

/* Addresses change places; records that only say they are one stay, whatever their length. */
TEST(test_shuffle)
{
    static const size_t lengths[] = {0, 3, 5, 16, DNS_NAME_MAX};
    struct rng rng = {1};

    for (size_t i = 0; i < ARRAY_LEN(lengths); i++) {
        uint8_t question[DNS_UDP_BYTES];
        uint8_t message[DNS_MESSAGE_MAX];
        uint8_t before[sizeof message];
        struct dns_record_text record = {.type = DNS_TYPE_A, .data_len = lengths[i]};
        struct dns_writer w;
        struct dns_query q;

        assert_int_equal(
            dns_query_read(view_make(question, dns_text_question("a.test A", question)), &q), 0);
        record.owner = q.name;
        dns_write_begin(&w, message, sizeof message, &q);
        for (unsigned n = 0; n < 8; n++) {
            memset(record.data, (int)n, record.data_len);
            dns_write_record(&w, DNS_ANSWER, &record);
        }
        assert_int_equal(w.counts[DNS_ANSWER], 8);
        memcpy(before, message, w.len);
        dns_write_shuffle(&w, &rng);
        assert_memory_equal(message + DNS_HEADER_BYTES, before + DNS_HEADER_BYTES,
                            w.len - DNS_HEADER_BYTES);
    }
}
