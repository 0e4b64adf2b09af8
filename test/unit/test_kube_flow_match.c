/* Which flow schema and priority level a request belongs to. */
#include "kube_flow_requests.h"

#include "base/attr.h"
#include "kube/access/flow/flow_int.h"
#include "kube/object/kinds/policy/flow_standard.h"

#define ALL_RESOURCES                                                                              \
    "'resourceRules':[{'verbs':['*'],'apiGroups':['*'],'resources':['*'],'namespaces':['*'],"      \
    "'clusterScope':true}]"

/* The objects that every cluster has, and some of an administrator's. */
static struct kube_flow *flow_with(const char *const *schemas, size_t n_schemas)
{
    struct kvs_view levels[32];
    struct kvs_view texts[64];
    struct buf bufs[96];
    struct kube_flow_standard s;
    struct kube_flow *f;
    size_t n_levels = 0;
    size_t n_texts = 0;
    size_t n = 0;

    for (size_t i = 0; kube_flow_standard_at(i, &s); i++) {
        struct buf *b = &bufs[n++];

        buf_init(b);
        buf_printf(b, "{\"metadata\":{\"name\":\"%s\",\"uid\":\"%s-uid\"},\"spec\":", s.name,
                   s.name);
        kube_flow_standard_spec(i, b);
        buf_append_str(b, "}");
        if (strcmp(s.plural, "flowschemas") == 0) {
            texts[n_texts++] = buf_view(b);
        } else {
            levels[n_levels++] = buf_view(b);
        }
    }
    for (size_t i = 0; i < n_schemas; i++) {
        bufs[n] = text_of(schemas[i]);
        texts[n_texts++] = buf_view(&bufs[n++]);
    }
    assert_int_equal(kube_flow_new(600, 0, &f), 0);
    assert_int_equal(kube_flow_configure(f, levels, n_levels, texts, n_texts, 0), 0);
    for (size_t i = 0; i < n; i++) {
        buf_fini(&bufs[i]);
    }
    return f;
}

static void assert_place(struct kube_flow *f,
                         const char *who,
                         const char *what,
                         const char *schema,
                         const char *level,
                         const char *distinguisher)
{
    struct kube_flow_request r = {.is_watch = false};
    const char *schema_uid;
    const char *level_uid;
    struct caller c;

    caller_init(&c, who, what);
    kube_flow_classify(f, &c.user, &c.access, &r, &schema_uid, &level_uid);
    if (strcmp(r.series->schema, schema) != 0 || strcmp(r.level->name, level) != 0 ||
        !view_equal_str(r.distinguisher, distinguisher)) {
        fail_msg("%s: %s: %s, %s, \"%.*s\"", who, what, r.series->schema, r.level->name,
                 (int)r.distinguisher.len, (const char *)r.distinguisher.data);
    }
    caller_fini(&c);
}

#define NODE       "system:node:n1,system:nodes,system:authenticated"
#define CONTROLLER "system:kube-controller-manager,system:authenticated"
#define ACCOUNT(namespace, name)                                                                   \
    "system:serviceaccount:" namespace ":" name ",system:serviceaccounts,system:authenticated"
#define LEASES "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"

static const struct {
    const char *who;
    const char *what;
    const char *schema;
    const char *level;
    const char *distinguisher;
} standard[] = {
    {"admin,system:masters,system:authenticated", "DELETE /api/v1/nodes/n1", "exempt", "exempt",
     ""},
    {"system:anonymous,system:unauthenticated", "GET /healthz", "probes", "exempt", ""},
    {"system:anonymous,system:unauthenticated", "GET /livez/etcd", "probes", "exempt", ""},
    {"system:anonymous,system:unauthenticated", "GET /healthzz", "global-default", "global-default",
     "system:anonymous"},
    {CONTROLLER, "PUT " LEASES "/kube-controller-manager", "system-leader-election",
     "leader-election", "system:kube-controller-manager"},
    {CONTROLLER, "DELETE " LEASES "/kube-controller-manager", "kube-controller-manager",
     "workload-high", "kube-system"},
    {CONTROLLER, "GET /api/v1/namespaces/a/endpoints/b", "endpoint-controller", "workload-high",
     "system:kube-controller-manager"},
    {CONTROLLER, "GET /api/v1/pods", "kube-controller-manager", "workload-high", ""},
    {NODE, "PATCH /api/v1/nodes/n1/status", "system-node-high", "node-high", "system:node:n1"},
    {NODE, "GET /api/v1/nodes/n1/proxy", "system-nodes", "system", "system:node:n1"},
    {NODE, "GET /api/v1/pods?watch=1", "system-nodes", "system", "system:node:n1"},
    {ACCOUNT("kube-system", "coredns"), "GET /api/v1/services", "kube-system-service-accounts",
     "workload-high", ""},
    {ACCOUNT("kube-system", "x"), "PUT /api/v1/namespaces/kube-system/configmaps/lock",
     "workload-leader-election", "leader-election", "system:serviceaccount:kube-system:x"},
    {ACCOUNT("kube-systems", "x"), "GET /api/v1/services", "service-accounts", "workload-low",
     "system:serviceaccount:kube-systems:x"},
    {"alice,system:authenticated", "GET /api/v1/pods", "global-default", "global-default", "alice"},
    {"nobody", "GET /api/v1/pods", "catch-all", "catch-all", ""},
};

TEST(test_standard)
{
    struct kube_flow *f = flow_with(NULL, 0);

    for (size_t i = 0; i < ARRAY_LEN(standard); i++) {
        assert_place(f, standard[i].who, standard[i].what, standard[i].schema, standard[i].level,
                     standard[i].distinguisher);
    }
    kube_flow_free(f);
}

/* The lower number comes first, then the name; what has no level is left out. */
TEST(test_precedence)
{
    static const char *const schemas[] = {
        "{'metadata':{'name':'late'},'spec':{'matchingPrecedence':700,'priorityLevelConfiguration':"
        "{"
        "'name':'system'},'rules':[{'subjects':[{'kind':'User','user':{'name':'*'}}]," ALL_RESOURCES
        "}]}}",
        "{'metadata':{'name':'b'},'spec':{'matchingPrecedence':600,'priorityLevelConfiguration':{"
        "'name':'system'},'distinguisherMethod':{'type':'ByNamespace'},'rules':[{'subjects':[{"
        "'kind':'Group','group':{'name':'*'}}],'resourceRules':[{'verbs':['get'],'apiGroups':['']"
        ",'resources':['pods/log','secrets'],'namespaces':['x']}]}]}}",
        "{'metadata':{'name':'a'},'spec':{'matchingPrecedence':600,'priorityLevelConfiguration':{"
        "'name':'workload-low'},'rules':[{'subjects':[{'kind':'ServiceAccount','serviceAccount':{"
        "'namespace':'x','name':'y'}}]," ALL_RESOURCES "}]}}",
        "{'metadata':{'name':'dangling'},'spec':{'matchingPrecedence':2,"
        "'priorityLevelConfiguration':{'name':'none'},'rules':[{'subjects':[{'kind':'User','user':{"
        "'name':'*'}}]," ALL_RESOURCES "}]}}",
    };
    struct kube_flow *f = flow_with(schemas, ARRAY_LEN(schemas));

    assert_place(f, "alice", "GET /api/v1/namespaces/x/secrets/s", "b", "system", "x");
    assert_place(f, "alice", "GET /api/v1/namespaces/x/pods/p/log", "b", "system", "x");
    assert_place(f, "alice", "GET /api/v1/namespaces/x/pods/p", "late", "system", "");
    assert_place(f, "alice", "GET /api/v1/namespaces/y/secrets/s", "late", "system", "");
    assert_place(f, "alice", "GET /apis/apps/v1/namespaces/x/secrets/s", "late", "system", "");
    assert_place(f, "system:serviceaccount:x:y", "GET /api/v1/namespaces/x/secrets/s", "a",
                 "workload-low", "");
    assert_place(f, "alice", "GET /version", "catch-all", "catch-all", "");
    kube_flow_free(f);
}

/* Without any object there are the mandatory ones. */
TEST(test_imagined)
{
    struct kube_flow *f;

    assert_int_equal(kube_flow_new(10, 0, &f), 0);
    assert_place(f, "admin,system:masters", "GET /api/v1/pods", "exempt", "exempt", "");
    assert_place(f, "alice,system:authenticated", "GET /api/v1/pods", "catch-all", "catch-all", "");
    kube_flow_free(f);
}
