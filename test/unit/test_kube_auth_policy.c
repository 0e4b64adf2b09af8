/* The default policy: it is complete and consistent, and adds to what is stored without taking
 * away. */
#include "kube_auth_fixture.h"

/* Position of an object in the policy. */
static size_t find(const char *resource, const char *name)
{
    struct kube_policy_name at;

    for (size_t n = 0; kube_policy_at(n, &at); n++) {
        if (strcmp(at.resource, resource) == 0 && strcmp(at.name, name) == 0) {
            return n;
        }
    }
    fail_msg("%s %s is not there", resource, name);
    return 0;
}

static void assert_built(const char *resource, const char *name, const char *quoted)
{
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());

    assert_json(kube_policy_build(find(resource, name), NULL, doc), quoted);
    yyjson_mut_doc_free(doc);
}

#define MARKS                                                                                      \
    "'annotations':{'rbac.authorization.kubernetes.io/autoupdate':'true'},"                        \
    "'labels':{'kubernetes.io/bootstrapping':'rbac-defaults'"

static void test_objects(void **state)
{
    (void)state;
    assert_built("clusterroles", "cluster-admin",
                 "{'metadata':{'name':'cluster-admin'," MARKS "}},'rules':["
                 "{'verbs':['*'],'apiGroups':['*'],'resources':['*']},"
                 "{'verbs':['*'],'nonResourceURLs':['*']}]}");
    assert_built("clusterrolebindings", "system:kube-dns",
                 "{'metadata':{'name':'system:kube-dns'," MARKS "}},'subjects':["
                 "{'kind':'ServiceAccount','name':'kube-dns','namespace':'kube-system'}],"
                 "'roleRef':{'apiGroup':'" RBAC
                 "','kind':'ClusterRole','name':'system:kube-dns'}}");
    assert_built("clusterrolebindings", "system:controller:job-controller",
                 "{'metadata':{'name':'system:controller:job-controller'," MARKS "}},'subjects':["
                 "{'kind':'ServiceAccount','name':'job-controller','namespace':'kube-system'}],"
                 "'roleRef':{'apiGroup':'" RBAC "','kind':'ClusterRole',"
                 "'name':'system:controller:job-controller'}}");
    assert_built("rolebindings", "system::leader-locking-kube-scheduler",
                 "{'metadata':{'name':'system::leader-locking-kube-scheduler','namespace':"
                 "'kube-system'," MARKS "}},'subjects':[{'kind':'User','apiGroup':'" RBAC
                 "','name':'system:kube-scheduler'},{'kind':'ServiceAccount','name':"
                 "'kube-scheduler','namespace':'kube-system'}],'roleRef':{'apiGroup':'" RBAC
                 "','kind':'Role','name':'system::leader-locking-kube-scheduler'}}");
}

/* Names are unique, and every binding has its role. */
static void test_consistent(void **state)
{
    struct kube_policy_name a;
    struct kube_policy_name b;
    size_t count = 0;

    (void)state;
    for (size_t n = 0; kube_policy_at(n, &a); n++) {
        yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
        yyjson_mut_val *ref = kube_json_get(kube_policy_build(n, NULL, doc), "roleRef");

        for (size_t k = 0; k < n; k++) {
            assert_true(kube_policy_at(k, &b));
            assert_false(strcmp(a.resource, b.resource) == 0 && strcmp(a.name, b.name) == 0 &&
                         strcmp(a.namespace, b.namespace) == 0);
        }
        if (ref != NULL) {
            char name[96];

            (void)snprintf(name, sizeof name, "%s", yyjson_mut_get_str(kube_json_get(ref, "name")));
            (void)find(a.namespace[0] == '\0' ? "clusterroles" : "roles", name);
        }
        yyjson_mut_doc_free(doc);
        count++;
    }
    assert_true(count > 100);
}

/* --- what is stored already ------------------------------------------------------------------- */

struct outcome {
    bool changed;
    bool replace;
};

static struct outcome reconcile(const char *resource, const char *name, yyjson_mut_doc *doc)
{
    struct outcome o;

    assert_int_equal(kube_policy_reconcile(find(resource, name), NULL, doc,
                                           yyjson_mut_doc_get_root(doc), &o.changed, &o.replace),
                     0);
    return o;
}

/* What has just been built lacks nothing. */
static void test_same(void **state)
{
    struct kube_policy_name name;

    (void)state;
    for (size_t n = 0; kube_policy_at(n, &name); n++) {
        yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
        yyjson_mut_val *object = kube_policy_build(n, NULL, doc);
        bool changed;
        bool replace;

        assert_int_equal(kube_policy_reconcile(n, NULL, doc, object, &changed, &replace), 0);
        assert_false(changed);
        assert_false(replace);
        yyjson_mut_doc_free(doc);
    }
}

static void test_missing(void **state)
{
    static const struct {
        const char *resource, *name;
        const char *before;
        const char *after; /* NULL: not changed */
        bool replace;
    } cases[] = {
        /* a verb is missing, another rule has been added */
        {"clusterroles", "system:kube-dns",
         "{'metadata':{'name':'system:kube-dns'," MARKS "}},'rules':[{'verbs':['list'],'apiGroups':"
         "[''],'resources':['endpoints','services']},{'verbs':['get'],'apiGroups':['x'],'resources'"
         ":"
         "['y']}]}",
         "{'metadata':{'name':'system:kube-dns'," MARKS "}},'rules':[{'verbs':['list'],'apiGroups':"
         "[''],'resources':['endpoints','services']},{'verbs':['get'],'apiGroups':['x'],'resources'"
         ":"
         "['y']},{'verbs':['watch'],'apiGroups':[''],'resources':['endpoints']},"
         "{'verbs':['watch'],'apiGroups':[''],'resources':['services']}]}",
         false},
        /* more than needed is enough */
        {"clusterroles", "system:kube-dns",
         "{'metadata':{'name':'system:kube-dns'," MARKS "}},'rules':[{'verbs':['*'],'apiGroups':"
         "['*'],'resources':['*']}]}",
         NULL, false},
        /* the administrator's own */
        {"clusterroles", "system:kube-dns",
         "{'metadata':{'name':'system:kube-dns','annotations':"
         "{'rbac.authorization.kubernetes.io/autoupdate':'false'}},'rules':[]}",
         NULL, false},
        {"clusterrolebindings", "system:kube-scheduler",
         "{'metadata':{'name':'system:kube-scheduler'," MARKS "}},'subjects':[{'kind':'User',"
         "'apiGroup':'" RBAC "','name':'me'}],'roleRef':{'apiGroup':'" RBAC
         "','kind':'ClusterRole','name':'system:kube-scheduler'}}",
         "{'metadata':{'name':'system:kube-scheduler'," MARKS "}},'subjects':[{'kind':'User',"
         "'apiGroup':'" RBAC "','name':'me'},{'kind':'User','apiGroup':'" RBAC
         "','name':'system:kube-scheduler'}],'roleRef':{'apiGroup':'" RBAC
         "','kind':'ClusterRole','name':'system:kube-scheduler'}}",
         false},
        {"clusterrolebindings", "system:node",
         "{'metadata':{'name':'system:node'," MARKS "}},'roleRef':{'apiGroup':'" RBAC
         "','kind':'ClusterRole','name':'cluster-admin'}}",
         NULL, true},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        yyjson_mut_doc *doc = doc_of(cases[i].before);
        struct outcome o = reconcile(cases[i].resource, cases[i].name, doc);

        assert_int_equal(o.changed, cases[i].after != NULL);
        assert_int_equal(o.replace, cases[i].replace);
        if (o.changed) {
            assert_json(yyjson_mut_doc_get_root(doc), cases[i].after);
        }
        yyjson_mut_doc_free(doc);
    }
}

static void test_aggregated(void **state)
{
    yyjson_mut_doc *doc =
        doc_of("{'metadata':{'name':'view'," MARKS ",'" RBAC
               "/aggregate-to-edit':'true'}},'aggregationRule':"
               "{'clusterRoleSelectors':[{'matchLabels':{'mine':'1'}}]},'rules':[]}");
    struct outcome o = reconcile("clusterroles", "view", doc);

    (void)state;
    assert_true(o.changed);
    assert_json(kube_json_get(yyjson_mut_doc_get_root(doc), "aggregationRule"),
                "{'clusterRoleSelectors':[{'matchLabels':{'mine':'1'}},{'matchLabels':{'" RBAC
                "/aggregate-to-view':'true'}}]}");
    assert_json(kube_json_get(yyjson_mut_doc_get_root(doc), "rules"), "[]"); /* a controller's */
    yyjson_mut_doc_free(doc);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_objects),    cmocka_unit_test(test_consistent),
        cmocka_unit_test(test_same),       cmocka_unit_test(test_missing),
        cmocka_unit_test(test_aggregated),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
