/* Addresses of services: ranges, what is given, kept, released and refused. */
#include "kube_admit.h"

#include <stdio.h>

/* --- ranges ----------------------------------------------------------------------------------- */

static void test_ranges(void **state)
{
    static const struct {
        const char *ips;
        const char *ports;
        uint32_t ip[3]; /* first, count, reserved */
        uint32_t port[3];
    } good[] = {
        {"10.96.0.0/16", "30000-32767", {0x0a600001, 65534, 256}, {30000, 2768, 86}},
        {"10.96.0.0/24", "30000-30127", {0x0a600001, 254, 16}, {30000, 128, 16}},
        {"10.0.0.0/12", "1-65535", {0x0a000001, 1048574, 256}, {1, 65535, 128}},
        {"10.0.0.16/28", "30000-30015", {0x0a000011, 14, 0}, {30000, 16, 0}},
        {"10.0.0.77/24", "5-5", {0x0a000001, 254, 16}, {5, 1, 0}},
        {"10.0.0.0/24, fd00::/108", "5-5", {0x0a000001, 254, 16}, {5, 1, 0}},
    };
    static const char *const bad[][2] = {
        {"10.96.0.0", "30000-32767"},       {"10.96.0.0/33", "30000-32767"},
        {"10.96.0.0/31", "30000-32767"},    {"fd00::/107", "30000-32767"},
        {"10.96.0.0/16x", "30000-32767"},   {"", "30000-32767"},
        {"10.96.0.0/16", "32767-30000"},    {"10.96.0.0/16", "0-100"},
        {"10.96.0.0/16", "30000-99999"},    {"10.96.0.0/16", "30000"},
        {"10.96.0.0/16", "30000-32767,5"},  {"10.96.0.0/16,10.97.0.0/16", "30000-32767"},
        {"10.96.0.0/16,fd00::/64", "5-5"},  {"fd00::/108,fd01::/108", "30000-32767"},
        {"10.96.0.0/16,fd00::/127", "5-5"}, {"10.96.0.0/16,fd00::/108,fd01::/108", "5-5"},
    };
    struct kube_address_ranges r;
    struct kvs_error error = {0};

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(good); i++) {
        assert_int_equal(kube_address_ranges_parse(good[i].ips, good[i].ports, &r, &error), 0);
        assert_int_equal(r.of[KUBE_ADDRESS_IP].first, good[i].ip[0]);
        assert_int_equal(r.of[KUBE_ADDRESS_IP].count, good[i].ip[1]);
        assert_int_equal(r.of[KUBE_ADDRESS_IP].reserved, good[i].ip[2]);
        assert_int_equal(r.of[KUBE_ADDRESS_PORT].first, good[i].port[0]);
        assert_int_equal(r.of[KUBE_ADDRESS_PORT].count, good[i].port[1]);
        assert_int_equal(r.of[KUBE_ADDRESS_PORT].reserved, good[i].port[2]);
    }
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        assert_int_equal(kube_address_ranges_parse(bad[i][0], bad[i][1], &r, &error),
                         KVS_E_INVALID);
    }
}

static void test_keys(void **state)
{
    static const char *const none[] = {
        "ranges/serviceips/",
        "ranges/serviceips/10.96.0",
        "ranges/servicenodeports/0",
        "ranges/servicenodeports/x",
        "ranges/servicenodeports/99999999",
        "pods/a/b",
    };
    const struct kube_address addresses[] = {
        {.number = 0x0a60000a},
        {.kind = KUBE_ADDRESS_PORT, .number = 30080},
        {.kind = KUBE_ADDRESS_IP6, .number = 0x1000a, .network = {0xfd, 0, 0, 0x96}}};
    static const char *const keys[] = {"ranges/serviceips/10.96.0.10",
                                       "ranges/servicenodeports/30080",
                                       "ranges/serviceips/fd00:96::1:a"};
    struct kube_address read;
    char key[KUBE_ADDRESS_KEY_MAX];

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
        kube_address_key(&addresses[i], key);
        assert_string_equal(key, keys[i]);
        assert_true(kube_address_of_key(view_str(key), &read));
        assert_int_equal(read.kind, addresses[i].kind);
        assert_int_equal(read.number, addresses[i].number);
        assert_memory_equal(read.network, addresses[i].network, sizeof read.network);
    }
    for (size_t i = 0; i < ARRAY_LEN(none); i++) {
        assert_false(kube_address_of_key(view_str(none[i]), &read));
    }
}

/* --- services --------------------------------------------------------------------------------- */

#define SPEC(text)  "{'metadata':{'name':'s'},'spec':{" text "}}"
#define PORT        "'ports':[{'port':80}]"
#define WITH_IP     "'clusterIP':'10.96.0.9','clusterIPs':['10.96.0.9']," PORT
#define PORT_30001  "'ports':[{'port':80,'nodePort':30001}]"
#define HAS_PORT    "'type':'NodePort','clusterIP':'10.96.0.9'," PORT_30001
#define INVALID     "Service 's' is invalid: "
#define POLICY_TEXT "spec.ipFamilyPolicy: Invalid value: 'RequireDualStack': "

/* A service, what it was, a member afterwards or the refusal, and the addresses that it takes and
 * gives back; those that were chosen are shown by a star. */
struct service {
    const char *object;
    const char *old;
    const char *path;
    const char *expected;
    const char *plan;
};

static void show_list(const struct kube_address_list *list, char sign, struct buf *to)
{
    for (size_t i = 0; i < list->n; i++) {
        char key[KUBE_ADDRESS_KEY_MAX];

        kube_address_key(&list->items[i], key);
        buf_append_str(to, to->len == 0 ? "" : " ");
        buf_append_u8(to, (uint8_t)sign);
        buf_append_str(to, list->items[i].chosen ? "*" : strrchr(key, '/') + 1);
    }
}

static void
check_service(struct cluster *c, const struct kube_address_ranges *ranges, const struct service *s)
{
    const struct request q = {"v1/services", s->object, s->old, s->path, s->expected, NULL};
    struct kube_address_plan plan;
    struct buf got;
    int err;

    request_begin(c, &q);
    err = kube_addresses_plan(&c->a, ranges, false, &plan);
    if (err == 0) {
        request_prepare(c);
    }
    expect_outcome(c, &q, err);
    buf_init(&got);
    show_list(&plan.taken, '+', &got);
    show_list(&plan.released, '-', &got);
    buf_append_u8(&got, 0);
    if (err == 0 && strcmp((char *)got.data, s->plan) != 0) {
        fail_msg("%s: %s, not %s", s->object, got.data, s->plan);
    }
    buf_fini(&got);
}

static void run_services_in(const char *ips, const struct service *services, size_t n)
{
    struct kube_address_ranges ranges;
    struct kvs_error error = {0};
    struct cluster c;

    cluster_init(&c, NULL, 0);
    assert_int_equal(kube_address_ranges_parse(ips, "30000-32767", &ranges, &error), 0);
    for (size_t i = 0; i < n; i++) {
        check_service(&c, &ranges, &services[i]);
    }
    cluster_fini(&c);
}

static void run_services(const struct service *services, size_t n)
{
    run_services_in("10.96.0.0/16", services, n);
}

static void test_creations(void **state)
{
    static const struct service services[] = {
        {SPEC(PORT), NULL, "spec.ipFamilies", "['IPv4']", "+*"},
        {SPEC(PORT), NULL, "spec.ipFamilyPolicy", "'SingleStack'", "+*"},
        {SPEC("'clusterIP':'10.96.77.7'," PORT), NULL, "spec.clusterIPs", "['10.96.77.7']",
         "+10.96.77.7"},
        {SPEC("'clusterIP':'None','selector':{'a':'b'}"), NULL, "spec.clusterIPs", "['None']", ""},
        {SPEC("'clusterIP':'None','selector':{'a':'b'}"), NULL, "spec.ipFamilies", "['IPv4']", ""},
        {SPEC("'clusterIP':'None'"), NULL, "spec.ipFamilies", "['IPv4','IPv6']", ""},
        {SPEC("'clusterIP':'None'"), NULL, "spec.ipFamilyPolicy", "'RequireDualStack'", ""},
        {SPEC("'type':'ExternalName','externalName':'a.b'"), NULL, "spec.clusterIP", "", ""},
        {SPEC("'type':'ExternalName','externalName':'a.b'"), NULL, "spec.ipFamilies", "", ""},
        {SPEC("'type':'NodePort'," PORT), NULL, "spec.type", "'NodePort'", "+* +*"},
        {SPEC("'type':'NodePort','ports':[{'port':80,'nodePort':30080}]"), NULL,
         "spec.ports.0.nodePort", "30080", "+* +30080"},
        {SPEC("'type':'NodePort','ports':[{'name':'a','port':53},{'name':'b','port':53,'protocol':"
              "'UDP','nodePort':30053}]"),
         NULL, "spec.ports.0.nodePort", "30053", "+* +30053"},
        {SPEC("'type':'NodePort','ports':[{'name':'a','port':53},{'name':'b','port':54}]"), NULL,
         "spec.type", "'NodePort'", "+* +* +*"},
        {SPEC("'type':'LoadBalancer'," PORT), NULL, "spec.type", "'LoadBalancer'", "+* +*"},
        {SPEC("'type':'LoadBalancer','allocateLoadBalancerNodePorts':false," PORT), NULL,
         "spec.ports.0.nodePort", "", "+*"},
        {SPEC("'type':'LoadBalancer','externalTrafficPolicy':'Local'," PORT), NULL, "spec.type",
         "'LoadBalancer'", "+* +* +*"},
        {SPEC("'type':'LoadBalancer','externalTrafficPolicy':'Local','healthCheckNodePort':30007,"
              "'allocateLoadBalancerNodePorts':false," PORT),
         NULL, "spec.healthCheckNodePort", "30007", "+* +30007"},
        {SPEC("'clusterIP':'10.97.1.1'," PORT), NULL, NULL,
         INVALID "spec.clusterIPs: Invalid value: ['10.97.1.1']: failed to allocate IP "
                 "10.97.1.1: the provided IP (10.97.1.1) is not in the valid range. The range of "
                 "valid IPs is 10.96.0.0/16",
         ""},
        {SPEC("'clusterIP':'10.96.0.0'," PORT), NULL, NULL,
         INVALID "spec.clusterIPs: Invalid value: ['10.96.0.0']: failed to allocate IP "
                 "10.96.0.0: the provided IP (10.96.0.0) is not in the valid range. The range of "
                 "valid IPs is 10.96.0.0/16",
         ""},
        {SPEC("'type':'NodePort','ports':[{'port':81,'nodePort':80}]"), NULL, NULL,
         INVALID "spec.ports[0].nodePort: Invalid value: 80: provided port is not in the valid "
                 "range. The range of valid ports is 30000-32767",
         ""},
        {SPEC("'clusterIP':'nonsense'," PORT), NULL, NULL,
         INVALID "spec.clusterIPs[0]: Invalid value: 'nonsense': must be a valid IP address, (e.g. "
                 "10.9.8.7 or 2001:db8::ffff)",
         ""},
        {SPEC("'clusterIPs':['10.96.0.9']," PORT), NULL, NULL,
         INVALID "spec.clusterIPs: Invalid value: ['10.96.0.9']: must be empty when "
                 "`clusterIP` is not specified",
         ""},
        {SPEC("'clusterIP':'10.96.0.8','clusterIPs':['10.96.0.9']," PORT), NULL, NULL,
         INVALID "spec.clusterIPs: Invalid value: ['10.96.0.9']: first value must match "
                 "`clusterIP`",
         ""},
        {SPEC("'ipFamilyPolicy':'RequireDualStack'," PORT), NULL, NULL,
         INVALID POLICY_TEXT "this cluster is not configured for dual-stack services", ""},
        {SPEC("'ipFamilyPolicy':'PreferDualStack'," PORT), NULL, "spec.ipFamilies", "['IPv4']",
         "+*"},
        {SPEC("'ipFamilies':['IPv6']," PORT), NULL, NULL,
         INVALID "spec.ipFamilies[0]: Invalid value: 'IPv6': not configured on this cluster", ""},
        {SPEC("'ipFamilyPolicy':'Both'," PORT), NULL, NULL,
         INVALID "spec.ipFamilyPolicy: Unsupported value: 'Both': supported values: "
                 "'PreferDualStack', 'RequireDualStack', 'SingleStack'",
         ""},
    };

    (void)state;
    run_services(services, ARRAY_LEN(services));
}

static void test_updates(void **state)
{
    static const struct service services[] = {
        {SPEC(PORT), SPEC(WITH_IP), "spec.clusterIP", "'10.96.0.9'", ""},
        {SPEC("'type':'NodePort'," PORT), SPEC(HAS_PORT), "spec.ports.0.nodePort", "30001", ""},
        {SPEC("'type':'NodePort'," PORT), SPEC(WITH_IP), "spec.clusterIP", "'10.96.0.9'", "+*"},
        {SPEC("'type':'NodePort','ports':[{'port':80,'nodePort':30002}]"), SPEC(HAS_PORT),
         "spec.ports.0.nodePort", "30002", "+30002 -30001"},
        {SPEC("'clusterIP':'10.96.0.9','ports':[{'port':80,'nodePort':30001}]"), SPEC(HAS_PORT),
         "spec.ports", "[{'protocol':'TCP','port':80,'targetPort':80}]", "-30001"},
        {SPEC("'type':'ExternalName','externalName':'a.b','clusterIP':'10.96.0.9','clusterIPs':["
              "'10.96.0.9']"),
         SPEC(WITH_IP), "spec.clusterIP", "", "-10.96.0.9"},
        {SPEC("'type':'ExternalName','externalName':'a.b'"), SPEC(HAS_PORT), "spec.clusterIPs", "",
         "-10.96.0.9 -30001"},
        {SPEC(PORT), SPEC("'type':'ExternalName','externalName':'a.b'"), "spec.ipFamilies",
         "['IPv4']", "+*"},
        {SPEC("'type':'LoadBalancer','externalTrafficPolicy':'Local'," PORT),
         SPEC("'type':'LoadBalancer','externalTrafficPolicy':'Local','healthCheckNodePort':30007,"
              "'clusterIP':'10.96.0.9','ports':[{'port':80,'nodePort':30001}]"),
         "spec.healthCheckNodePort", "30007", ""},
        {SPEC("'type':'LoadBalancer','healthCheckNodePort':30007," PORT),
         SPEC("'type':'LoadBalancer','externalTrafficPolicy':'Local','healthCheckNodePort':30007,"
              "'clusterIP':'10.96.0.9','ports':[{'port':80,'nodePort':30001}]"),
         "spec.healthCheckNodePort", "", "-30007"},
        {SPEC("'type':'NodePort','ports':[{'name':'b','port':81},{'name':'a','port':80}]"),
         SPEC("'type':'NodePort','clusterIP':'10.96.0.9','ports':[{'name':'a','port':80,"
              "'nodePort':30001}]"),
         "spec.ports.1.nodePort", "30001", "+*"},
    };

    (void)state;
    run_services(services, ARRAY_LEN(services));
}

#define SIX      "fd00:96::9"
#define BOTH_IPS "'clusterIP':'10.96.0.9','clusterIPs':['10.96.0.9','" SIX "'],"
#define BOTH     "'ipFamilies':['IPv4','IPv6'],"
#define PREFER   "'ipFamilyPolicy':'PreferDualStack',"
#define REQUIRE  "'ipFamilyPolicy':'RequireDualStack',"
#define SINGLE   "'ipFamilyPolicy':'SingleStack',"
#define ONE_IP   "'clusterIP':'10.96.0.9','clusterIPs':['10.96.0.9'],'ipFamilies':['IPv4'],"

/* A cluster with addresses of both families. */
static void test_two_families(void **state)
{
    static const struct service services[] = {
        {SPEC(PORT), NULL, "spec.ipFamilies", "['IPv4']", "+*"},
        {SPEC(PREFER PORT), NULL, "spec.ipFamilies", "['IPv4','IPv6']", "+* +*"},
        {SPEC(REQUIRE "'ipFamilies':['IPv6']," PORT), NULL, "spec.ipFamilies", "['IPv6','IPv4']",
         "+* +*"},
        {SPEC("'ipFamilies':['IPv6']," PORT), NULL, "spec.ipFamilyPolicy", "'SingleStack'", "+*"},
        {SPEC("'clusterIP':'" SIX "'," PORT), NULL, "spec.ipFamilies", "['IPv6']", "+" SIX},
        {SPEC(REQUIRE BOTH_IPS PORT), NULL, "spec.ipFamilies", "['IPv4','IPv6']",
         "+10.96.0.9 +" SIX},
        {SPEC("'clusterIP':'None','selector':{'a':'b'}," PREFER PORT), NULL, "spec.ipFamilies",
         "['IPv4','IPv6']", ""},
        {SPEC(BOTH_IPS PORT), NULL, NULL,
         INVALID "spec.ipFamilyPolicy: Invalid value: 'SingleStack': must be 'RequireDualStack' or "
                 "'PreferDualStack' when multiple cluster IPs are specified",
         ""},
        {SPEC(PREFER "'clusterIP':'10.96.0.9','clusterIPs':['10.96.0.9','10.96.0.8']," PORT), NULL,
         NULL,
         INVALID "spec.clusterIPs: Invalid value: ['10.96.0.9','10.96.0.8']: may specify "
                 "no more than one IP for each IP family",
         ""},
        {SPEC("'clusterIP':'10.96.0.9','ipFamilies':['IPv6']," PORT), NULL, NULL,
         INVALID "spec.clusterIPs[0]: Invalid value: '10.96.0.9': expected an IPv6 value as "
                 "indicated by `ipFamilies[0]`",
         ""},
        {SPEC("'clusterIP':'fd00:97::1'," PORT), NULL, NULL,
         INVALID "spec.clusterIPs: Invalid value: ['fd00:97::1']: failed to allocate IP "
                 "fd00:97::1: the provided IP (fd00:97::1) is not in the valid range. The range of "
                 "valid IPs is fd00:96::/112",
         ""},
        /* updates */
        {SPEC(REQUIRE ONE_IP PORT), SPEC(SINGLE ONE_IP PORT), "spec.ipFamilies", "['IPv4','IPv6']",
         "+*"},
        {SPEC(PREFER ONE_IP PORT), SPEC(PREFER ONE_IP PORT), "spec.ipFamilies", "['IPv4']", ""},
        {SPEC(SINGLE BOTH BOTH_IPS PORT), SPEC(REQUIRE BOTH BOTH_IPS PORT), "spec.clusterIPs",
         "['10.96.0.9']", "-" SIX},
        {SPEC(SINGLE BOTH BOTH_IPS PORT), SPEC(REQUIRE BOTH BOTH_IPS PORT), "spec.ipFamilies",
         "['IPv4']", "-" SIX},
        {SPEC(PREFER ONE_IP PORT), SPEC(PREFER BOTH BOTH_IPS PORT), NULL,
         "Service 's' is invalid: [spec.ipFamilyPolicy: Invalid value: 'PreferDualStack': must be "
         "'SingleStack' to release the secondary cluster IP, spec.ipFamilyPolicy: Invalid value: "
         "'PreferDualStack': must be 'SingleStack' to release the secondary IP family]",
         ""},
        {SPEC("'type':'ExternalName','externalName':'a.b'"), SPEC(REQUIRE BOTH BOTH_IPS PORT),
         "spec.clusterIPs", "", "-10.96.0.9 -" SIX},
    };
    static const struct service six_first[] = {
        {SPEC(PORT), NULL, "spec.ipFamilies", "['IPv6']", "+*"},
        {SPEC("'clusterIP':'None'"), NULL, "spec.ipFamilies", "['IPv6','IPv4']", ""},
    };

    (void)state;
    run_services_in("10.96.0.0/16,fd00:96::/112", services, ARRAY_LEN(services));
    run_services_in("fd00:96::/112,10.96.0.0/16", six_first, ARRAY_LEN(six_first));
    run_services_in("fd00:96::/112", six_first, ARRAY_LEN(six_first));
}

/* --- choosing --------------------------------------------------------------------------------- */

/* A small range: when chance has failed, what is in use is looked up, the upper part first, and at
 * last there is nothing left. */
static void test_last_address(void **state)
{
    static const struct request request = {"v1/services", SPEC(PORT), NULL, "", "", NULL};
    struct kube_address_ranges ranges;
    struct kube_address_plan plan;
    struct kvs_error error = {0};
    struct cluster c;
    uint32_t reserved = 0;
    int err = 0;

    (void)state;
    cluster_init(&c, NULL, 0);
    assert_int_equal(kube_address_ranges_parse("10.0.0.0/27", "30000-30001", &ranges, &error), 0);
    for (uint64_t i = 0; i < 31; i++) {
        char key[32];
        char json[160];
        struct thing made = {"v1/services", key, json};
        struct kvs_view ip;

        request_begin(&c, &request);
        err = kube_addresses_plan(&c.a, &ranges, true, &plan);
        if (err != 0) {
            assert_int_equal(i, 30);
            break;
        }
        assert_int_equal(plan.taken.n, 1);
        reserved += plan.taken.items[0].number < ranges.of[0].first + ranges.of[0].reserved;
        assert_true(i < 14 ? reserved == 0 : reserved == i - 13);
        ip = kube_json_get_str(kube_json_get(c.a.object, "spec"), "clusterIP");
        (void)snprintf(key, sizeof key, "default/s%d", (int)i);
        (void)snprintf(json, sizeof json,
                       "{'metadata':{'name':'s%d'},'spec':{'type':'ClusterIP','clusterIP':'%.*s'}}",
                       (int)i, (int)ip.len, (const char *)ip.data);
        cluster_add(&c, &made, i + 2);
    }
    assert_int_equal(err, KVS_E_INVALID);
    assert_true(c.a.stale);
    buf_append_u8(&c.status.message, 0);
    assert_string_equal((char *)c.status.message.data,
                        "Internal error occurred: failed to allocate a serviceIP: range is full");
    cluster_fini(&c);
}

/* What the client gives to one port is not chosen for another, wherever it stands. */
static void test_given_port(void **state)
{
    static const struct request request = {
        "v1/services",
        SPEC("'type':'NodePort','ports':[{'name':'a','port':53},{'name':'b','port':54,'nodePort':"
             "30000}]"),
        NULL,
        "spec.ports.0.nodePort",
        "30001",
        NULL};
    struct kube_address_ranges ranges;
    struct kube_address_plan plan;
    struct kvs_error error = {0};
    struct cluster c;

    (void)state;
    cluster_init(&c, NULL, 0);
    assert_int_equal(kube_address_ranges_parse("10.0.0.0/27", "30000-30001", &ranges, &error), 0);
    for (int i = 0; i < 16; i++) {
        request_begin(&c, &request);
        expect_outcome(&c, &request, kube_addresses_plan(&c.a, &ranges, false, &plan));
        assert_int_equal(plan.taken.n, 3);
    }
    cluster_fini(&c);
}

static void test_taken_by_others(void **state)
{
    static const struct request request = {"v1/services", SPEC(PORT), NULL, NULL, "", NULL};
    static const struct {
        struct kube_address address;
        const char *text;
    } cases[] = {
        {{.number = 0x0a604d07},
         INVALID "spec.clusterIPs: Invalid value: ['10.96.77.7']: failed to allocate IP "
                 "10.96.77.7: provided IP is already allocated"},
        {{.kind = KUBE_ADDRESS_PORT, .number = 30080, .port = 1},
         INVALID
         "spec.ports[1].nodePort: Invalid value: 30080: provided port is already allocated"},
        {{.kind = KUBE_ADDRESS_PORT, .number = 30080, .port = -1},
         "Internal error occurred: failed to allocate requested HealthCheck NodePort 30080: "
         "provided port is already allocated"},
    };
    struct cluster c;

    (void)state;
    cluster_init(&c, NULL, 0);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct request q = request;

        q.expected = cases[i].text;
        request_begin(&c, &q);
        expect_outcome(&c, &q, kube_address_refuse(&c.a, &cases[i].address));
    }
    cluster_fini(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ranges),       cmocka_unit_test(test_keys),
        cmocka_unit_test(test_creations),    cmocka_unit_test(test_updates),
        cmocka_unit_test(test_two_families), cmocka_unit_test(test_last_address),
        cmocka_unit_test(test_given_port),   cmocka_unit_test(test_taken_by_others),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
