/* Quotas: what objects use, who is counted, what is refused, and what the quota says afterwards. */
#include "kube_admit.h"

#define BASICS                                                                                     \
    {"v1/namespaces", "default", "{'metadata':{'name':'default'}}"},                               \
    {                                                                                              \
        "v1/serviceaccounts", "default/default", "{'metadata':{'name':'default'}}"                 \
    }
#define QUOTA(name, spec, hard, used)                                                              \
    {                                                                                              \
        "v1/resourcequotas", "default/" name,                                                      \
            "{'metadata':{'name':'" name "'},'spec':{" spec "},'status':{'hard':{" hard            \
            "},'used':{" used "}}}"                                                                \
    }
#define POD(more, resources)                                                                       \
    "{'metadata':{'name':'p'},'spec':{'containers':[{'name':'c','image':'i','resources':"          \
    "{" resources "}}]" more "}}"
#define MAP "{'metadata':{'name':'m'}}"

/* --- usage ------------------------------------------------------------------------------------ */

static void test_usage(void **state)
{
    static const struct {
        const char *resource;
        const char *object;
        const char *expected;
    } cases[] = {
        {"v1/configmaps", MAP, "configmaps=1 count/configmaps=1"},
        {"apps/v1/deployments", MAP, "count/deployments.apps=1"},
        {"v1/replicationcontrollers", "{'metadata':{'name':'m'},'spec':{}}",
         "count/replicationcontrollers=1 replicationcontrollers=1"},
        {"v1/pods", POD("", ""), "count/pods=1 pods=1"},
        {"v1/pods", POD("", "'requests':{'cpu':'100m','memory':'1Gi'},'limits':{'cpu':'2'}"),
         "count/pods=1 cpu=100m limits.cpu=2 memory=1Gi pods=1 requests.cpu=100m "
         "requests.memory=1Gi"},
        {"v1/pods", POD("", "'limits':{'nvidia.com/gpu':'2','hugepages-2Mi':'4Mi'}"),
         "count/pods=1 hugepages-2Mi=4Mi pods=1 requests.hugepages-2Mi=4Mi "
         "requests.nvidia.com/gpu=2"},
        {"v1/pods",
         POD(",'initContainers':[{'name':'a','image':'i','resources':{'requests':{'cpu':'3'}}},"
             "{'name':'b','image':'i','restartPolicy':'Always','resources':{'requests':{'cpu':'1'}"
             "}}]",
             "'requests':{'cpu':'1'}"),
         "count/pods=1 cpu=3 pods=1 requests.cpu=3"},
        {"v1/pods",
         POD(",'initContainers':[{'name':'b','image':'i','restartPolicy':'Always','resources':{"
             "'requests':{'cpu':'1'}}},{'name':'a','image':'i','resources':{'requests':{'cpu':'3'}"
             "}}]",
             "'requests':{'cpu':'1'}"),
         "count/pods=1 cpu=4 pods=1 requests.cpu=4"},
        {"v1/pods", POD(",'overhead':{'cpu':'250m'}", "'requests':{'cpu':'1'}"),
         "count/pods=1 cpu=1250m pods=1 requests.cpu=1250m"},
        {"v1/pods",
         "{'metadata':{'name':'p'},'spec':{'containers':[]},'status':{'phase':'Succeeded'}}",
         "count/pods=1"},
        {"v1/services", "{'metadata':{'name':'s'},'spec':{'ports':[{'port':80}]}}",
         "count/services=1 services=1 services.loadbalancers=0 services.nodeports=0"},
        {"v1/services",
         "{'metadata':{'name':'s'},'spec':{'type':'NodePort','ports':[{'port':80},{'port':81}]}}",
         "count/services=1 services=1 services.loadbalancers=0 services.nodeports=2"},
        {"v1/services",
         "{'metadata':{'name':'s'},'spec':{'type':'LoadBalancer','ports':[{'port':80}]}}",
         "count/services=1 services=1 services.loadbalancers=1 services.nodeports=1"},
        {"v1/services",
         "{'metadata':{'name':'s'},'spec':{'type':'LoadBalancer','allocateLoadBalancerNodePorts':"
         "false,'ports':[{'port':80}]}}",
         "count/services=1 services=1 services.loadbalancers=1 services.nodeports=0"},
        {"v1/persistentvolumeclaims",
         "{'metadata':{'name':'c'},'spec':{'storageClassName':'gold','resources':{'requests':{"
         "'storage':'1Gi'}}}}",
         "count/persistentvolumeclaims=1 "
         "gold.storageclass.storage.k8s.io/persistentvolumeclaims=1 "
         "gold.storageclass.storage.k8s.io/requests.storage=1Gi persistentvolumeclaims=1 "
         "requests.storage=1Gi"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kube_change change = {.resource = resource_of(cases[i].resource),
                                     .doc = kube_json_new(kube_json_heap())};
        yyjson_mut_val *object = object_of(&change, cases[i].object, false);
        struct kube_amounts usage;
        struct arena arena;
        struct buf got;

        arena_init(&arena, 0);
        buf_init(&got);
        usage = kube_quota_usage(&arena, NULL, change.resource, object, 0);
        for (size_t at = 0; at < usage.n; at++) {
            buf_append_str(&got, at == 0 ? "" : " ");
            buf_append_view(&got, usage.items[at].name);
            buf_append_str(&got, "=");
            kube_amount_print(&usage.items[at].value, &got);
            assert_true(kube_quota_counts(change.resource, usage.items[at].name));
        }
        buf_append_u8(&got, 0);
        assert_string_equal((char *)got.data, cases[i].expected);
        buf_fini(&got);
        arena_fini(&arena);
        yyjson_mut_doc_free(change.doc);
    }
}

/* --- scopes ----------------------------------------------------------------------------------- */

#define SCOPE(name) "{'spec':{'scopes':['" name "']}}"
#define CLASS(rule)                                                                                \
    "{'spec':{'scopeSelector':{'matchExpressions':[{'scopeName':'PriorityClass'," rule "}]}}}"
#define ELSEWHERE(kind)                                                                            \
    ",'affinity':{'" kind "':{'requiredDuringSchedulingIgnoredDuringExecution':[{'topologyKey':"   \
    "'a','namespaces':['x']}]}}"

static void test_scopes(void **state)
{
    static const struct {
        const char *quota;
        const char *pod;
        bool selects;
    } cases[] = {
        {"{'spec':{}}", POD("", ""), true},
        {SCOPE("Terminating"), POD("", ""), false},
        {SCOPE("Terminating"), POD(",'activeDeadlineSeconds':5", ""), true},
        {SCOPE("NotTerminating"), POD("", ""), true},
        {SCOPE("NotTerminating"), POD(",'activeDeadlineSeconds':5", ""), false},
        {SCOPE("BestEffort"), POD("", ""), true},
        {SCOPE("BestEffort"), POD("", "'requests':{'cpu':'1'}"), false},
        {SCOPE("NotBestEffort"), POD("", ""), false},
        {SCOPE("NotBestEffort"), POD("", "'requests':{'cpu':'1'}"), true},
        {SCOPE("PriorityClass"), POD("", ""), false},
        {SCOPE("PriorityClass"), POD(",'priorityClassName':'a'", ""), true},
        {CLASS("'operator':'In','values':['a','b']"), POD(",'priorityClassName':'b'", ""), true},
        {CLASS("'operator':'In','values':['a','b']"), POD(",'priorityClassName':'c'", ""), false},
        {CLASS("'operator':'In','values':['a','b']"), POD("", ""), false},
        {CLASS("'operator':'NotIn','values':['a']"), POD(",'priorityClassName':'a'", ""), false},
        {CLASS("'operator':'NotIn','values':['a']"), POD("", ""), true},
        {CLASS("'operator':'Exists'"), POD(",'priorityClassName':'a'", ""), true},
        {CLASS("'operator':'DoesNotExist'"), POD(",'priorityClassName':'a'", ""), false},
        {CLASS("'operator':'DoesNotExist'"), POD("", ""), true},
        {SCOPE("CrossNamespacePodAffinity"), POD("", ""), false},
        {SCOPE("CrossNamespacePodAffinity"), POD(ELSEWHERE("podAffinity"), ""), true},
        {SCOPE("CrossNamespacePodAffinity"), POD(ELSEWHERE("podAntiAffinity"), ""), true},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kube_change change = {.resource = resource_of("v1/pods"),
                                     .doc = kube_json_new(kube_json_heap())};
        yyjson_mut_val *pod = object_of(&change, cases[i].pod, true);
        yyjson_mut_doc *quota = doc_of(cases[i].quota);

        if (kube_quota_selects(yyjson_mut_doc_get_root(quota), change.resource, pod) !=
            cases[i].selects) {
            fail_msg("%s of %s", cases[i].quota, cases[i].pod);
        }
        yyjson_mut_doc_free(quota);
        yyjson_mut_doc_free(change.doc);
    }
}

/* --- requests --------------------------------------------------------------------------------- */

static void test_refusals(void **state)
{
    static const struct thing things[] = {
        BASICS,
        QUOTA("a", "'hard':{}", "'count/configmaps':'3','services':'1','services.nodeports':'0'",
              "'count/configmaps':'3','services':'0','services.nodeports':'0'"),
        QUOTA("b", "'hard':{}", "'pods':'2','requests.cpu':'250m'",
              "'pods':'2','requests.cpu':'200m'"),
        QUOTA("c", "'hard':{}", "'count/secrets':'1','secrets':'1'", "'secrets':'0'"),
        QUOTA("d", "'scopes':['BestEffort']", "'pods':'9'", "'pods':'9'"),
        QUOTA("e", "'hard':{'count/deployments.apps':'0'}", "", ""),
    };
    static const struct request requests[] = {
        {"v1/configmaps", "{'metadata':{'name':'c'}}", NULL, NULL,
         "configmaps 'c' is forbidden: exceeded quota: a, requested: count/configmaps=1, used: "
         "count/configmaps=3, limited: count/configmaps=3",
         NULL},
        {"v1/configmaps", "{'metadata':{'name':'c'},'data':{'a':'b'}}", "{'metadata':{'name':'c'}}",
         "data.a", "'b'", NULL},
        {"v1/services", "{'metadata':{'name':'s'},'spec':{'ports':[{'port':80}]}}", NULL,
         "metadata.name", "'s'", NULL},
        {"v1/services",
         "{'metadata':{'name':'s'},'spec':{'type':'NodePort','ports':[{'port':80}]}}", NULL, NULL,
         "services 's' is forbidden: exceeded quota: a, requested: services.nodeports=1, used: "
         "services.nodeports=0, limited: services.nodeports=0",
         NULL},
        {"v1/services",
         "{'metadata':{'name':'s'},'spec':{'type':'NodePort','ports':[{'port':80}]}}",
         "{'metadata':{'name':'s'},'spec':{'ports':[{'port':80}]}}", NULL,
         "services 's' is forbidden: exceeded quota: a, requested: services.nodeports=1, used: "
         "services.nodeports=0, limited: services.nodeports=0",
         NULL},
        {"v1/pods", POD("", "'requests':{'cpu':'100m'}"), NULL, NULL,
         "pods 'p' is forbidden: exceeded quota: b, requested: pods=1,requests.cpu=100m, used: "
         "pods=2,requests.cpu=200m, limited: pods=2,requests.cpu=250m",
         NULL},
        {"v1/pods", POD("", ""), NULL, NULL,
         "pods 'p' is forbidden: failed quota: b: must specify requests.cpu for: c", NULL},
        {"v1/pods",
         "{'metadata':{'name':'p'},'spec':{'containers':[{'name':'z','image':'i'},{'name':'y',"
         "'image':'i'}],'initContainers':[{'name':'x','image':'i','resources':{'requests':{'cpu':"
         "'1'}}}]}}",
         NULL, NULL, "pods 'p' is forbidden: failed quota: b: must specify requests.cpu for: y,z",
         NULL},
        {"v1/secrets", "{'metadata':{'name':'s'}}", NULL, NULL,
         "secrets 's' is forbidden: status unknown for quota: c, resources: count/secrets,secrets",
         NULL},
        {"apps/v1/deployments", "{'metadata':{'name':'d'},'spec':{}}", NULL, "metadata.name", "'d'",
         NULL},
    };

    (void)state;
    admit_all(things, ARRAY_LEN(things), requests, ARRAY_LEN(requests));
}

/* What is to be written with the object: quotas that count it, with its usage. */
static void test_charges(void **state)
{
    static const struct thing things[] = {
        BASICS,
        QUOTA("a", "'hard':{}", "'pods':'5','requests.memory':'1Gi'",
              "'pods':'0','requests.memory':'0'"),
        QUOTA("b", "'hard':{}", "'count/configmaps':'3'", "'count/configmaps':'0'"),
        QUOTA("c", "'hard':{}", "'count/pods':'5'", "'count/pods':'4'"),
    };
    static const struct request pod = {
        "v1/pods", POD("", "'requests':{'memory':'512Mi'}"), NULL, "", "", NULL};
    struct kube_charges charges;
    struct cluster c;

    (void)state;
    cluster_init(&c, things, ARRAY_LEN(things));
    request_begin(&c, &pod);
    assert_int_equal(kube_admission_mutate(&c.a), 0);
    request_prepare(&c);
    assert_int_equal(kube_quota_charge(&c.a, &charges), 0);
    assert_int_equal(charges.n, 2);
    assert_json(member_at(charges.items[0].quota, "status.used"),
                "{'pods':'1','requests.memory':'512Mi'}");
    assert_int_equal(charges.items[0].item->revision, 3);
    assert_json(member_at(charges.items[1].quota, "status.used"), "{'count/pods':'5'}");
    c.a.plugins &= ~KUBE_PLUGIN_BIT(KUBE_PLUGIN_RESOURCE_QUOTA);
    assert_int_equal(kube_quota_charge(&c.a, &charges), 0);
    assert_int_equal(charges.n, 0);
    cluster_fini(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_usage),
        cmocka_unit_test(test_scopes),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_charges),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
