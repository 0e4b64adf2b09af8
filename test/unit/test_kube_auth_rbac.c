/* Who may do what, as data: requests as they come, on a cluster with the default roles and a few of
 * its own. */
#include "kube_auth_fixture.h"

/* --- the cluster ------------------------------------------------------------------------------ */

static const struct {
    const char *plural;
    const char *object;
} objects[] = {
    {"roles",
     "{'metadata':{'name':'reader','namespace':'x'},'rules':["
     "{'verbs':['get','list'],'apiGroups':[''],'resources':['pods','services']},"
     "{'verbs':['get'],'apiGroups':[''],'resources':['configmaps'],'resourceNames':['only']},"
     "{'verbs':['*'],'apiGroups':['apps'],'resources':['*/scale']}]}"},
    {"rolebindings", "{'metadata':{'name':'readers','namespace':'x'},'subjects':["
                     "{'kind':'User','name':'alice'},{'kind':'Group','name':'devs'},"
                     "{'kind':'ServiceAccount','name':'robot'},"
                     "{'kind':'ServiceAccount','name':'guest','namespace':'y'}],"
                     "'roleRef':{'kind':'Role','name':'reader'}}"},
    {"rolebindings",
     "{'metadata':{'name':'viewers','namespace':'y'},'subjects':["
     "{'kind':'User','name':'bob'}],'roleRef':{'kind':'ClusterRole','name':'view'}}"},
    {"rolebindings",
     "{'metadata':{'name':'editors','namespace':'y'},'subjects':["
     "{'kind':'User','name':'carol'}],'roleRef':{'kind':'ClusterRole','name':'edit'}}"},
    {"rolebindings",
     "{'metadata':{'name':'admins','namespace':'y'},'subjects':["
     "{'kind':'User','name':'dora'}],'roleRef':{'kind':'ClusterRole','name':'admin'}}"},
    {"rolebindings", "{'metadata':{'name':'dangling','namespace':'y'},'subjects':["
                     "{'kind':'User','name':'emil'}],'roleRef':{'kind':'Role','name':'none'}}"},
    {"clusterrolebindings",
     "{'metadata':{'name':'chief'},'subjects':[{'kind':'User','name':'root'}],"
     "'roleRef':{'kind':'ClusterRole','name':'cluster-admin'}}"},
    {"clusterroles",
     "{'metadata':{'name':'widgets','labels':{'" RBAC "/aggregate-to-view':'true'}},"
     "'rules':[{'verbs':['get'],'apiGroups':['example.com'],'resources':['widgets']}]}"},
    {"clusterroles",
     "{'metadata':{'name':'odd'},'rules':[{'verbs':'get'},7,{'verbs':['get',3],"
     "'apiGroups':[''],'resources':['pods'],'resourceNames':'x'},"
     "{'verbs':['get'],'apiGroups':[''],'resources':['services'],'resourceNames':[7]},"
     "{'verbs':['get'],'nonResourceURLs':['/logs*','/exact']}]}"},
    {"clusterrolebindings", "{'metadata':{'name':'odd'},'subjects':[{'kind':'User','name':'frank'},"
                            "{'kind':'Ghost','name':'frank'},5],"
                            "'roleRef':{'kind':'ClusterRole','name':'odd'}}"},
};

static int set_up(void **state)
{
    static struct fixture f;

    fixture_open(&f);
    for (size_t i = 0; i < sizeof objects / sizeof objects[0]; i++) {
        fixture_add(&f, objects[i].plural, objects[i].object);
    }
    *state = &f;
    return 0;
}

static int tear_down(void **state)
{
    fixture_close(*state);
    return 0;
}

/* --- requests --------------------------------------------------------------------------------- */

#define AUTHENTICATED "system:authenticated"

static const struct {
    const char *who;
    const char *request; /* method, path, query */
    bool allowed;
} cases[] = {
    /* by name, by group */
    {"alice", "GET /api/v1/namespaces/x/pods", true},
    {"alice", "GET /api/v1/namespaces/x/pods/p", true},
    {"alice", "GET /api/v1/namespaces/x/services", true},
    {"zoe devs", "GET /api/v1/namespaces/x/pods", true},
    {"zoe ops devs", "GET /api/v1/namespaces/x/pods", true},
    {"zoe ops", "GET /api/v1/namespaces/x/pods", false},
    {"devs", "GET /api/v1/namespaces/x/pods", false},
    {"zoe alice", "GET /api/v1/namespaces/x/pods", false},
    /* verbs */
    {"alice", "GET /api/v1/namespaces/x/pods watch=true", false},
    {"alice", "POST /api/v1/namespaces/x/pods", false},
    {"alice", "PUT /api/v1/namespaces/x/pods/p", false},
    {"alice", "PATCH /api/v1/namespaces/x/pods/p", false},
    {"alice", "DELETE /api/v1/namespaces/x/pods/p", false},
    {"alice", "DELETE /api/v1/namespaces/x/pods", false},
    /* scope */
    {"alice", "GET /api/v1/namespaces/y/pods", false},
    {"alice", "GET /api/v1/pods", false},
    {"alice", "GET /api/v1/namespaces/x", false},
    {"alice", "GET /api/v1/namespaces", false},
    /* subresources */
    {"alice", "GET /api/v1/namespaces/x/pods/p/log", false},
    {"alice", "GET /apis/apps/v1/namespaces/x/deployments/d/scale", true},
    {"alice", "PATCH /apis/apps/v1/namespaces/x/statefulsets/d/scale", true},
    {"alice", "GET /apis/apps/v1/namespaces/x/deployments/d", false},
    {"alice", "GET /apis/batch/v1/namespaces/x/jobs/d/scale", false},
    /* names */
    {"alice", "GET /api/v1/namespaces/x/configmaps/only", true},
    {"alice", "GET /api/v1/namespaces/x/configmaps/other", false},
    {"alice", "GET /api/v1/namespaces/x/configmaps", false},
    /* service accounts */
    {"system:serviceaccount:x:robot", "GET /api/v1/namespaces/x/pods", true},
    {"system:serviceaccount:y:guest", "GET /api/v1/namespaces/x/pods", true},
    {"system:serviceaccount:x:guest", "GET /api/v1/namespaces/x/pods", false},
    {"system:serviceaccount:y:robot", "GET /api/v1/namespaces/x/pods", false},
    {"robot", "GET /api/v1/namespaces/x/pods", false},
    /* view, edit, admin */
    {"bob", "GET /api/v1/namespaces/y/pods/p/log", true},
    {"bob", "GET /api/v1/namespaces/y/configmaps watch=1", true},
    {"bob", "GET /api/v1/namespaces/y/secrets", false},
    {"bob", "POST /api/v1/namespaces/y/pods", false},
    {"bob", "GET /apis/example.com/v1/namespaces/y/widgets/w", true},
    {"bob", "DELETE /apis/example.com/v1/namespaces/y/widgets/w", false},
    {"bob", "GET /api/v1/namespaces/y", true},
    {"bob", "GET /api/v1/namespaces/x", false},
    {"carol", "GET /api/v1/namespaces/y/secrets", true},
    {"carol", "POST /apis/apps/v1/namespaces/y/deployments", true},
    {"carol", "DELETE /api/v1/namespaces/y/pods", true},
    {"carol", "POST /api/v1/namespaces/y/pods/p/eviction", true},
    {"carol", "GET /apis/example.com/v1/namespaces/y/widgets/w", true},
    {"carol", "POST /apis/" RBAC "/v1/namespaces/y/roles", false},
    {"carol", "PUT /api/v1/namespaces/y/resourcequotas/q", false},
    {"dora", "POST /apis/" RBAC "/v1/namespaces/y/rolebindings", true},
    {"dora", "GET /apis/example.com/v1/namespaces/y/widgets/w", true},
    {"dora", "POST /apis/" RBAC "/v1/clusterroles", false},
    {"dora", "GET /api/v1/nodes", false},
    /* everything */
    {"root", "DELETE /api/v1/nodes/n", true},
    {"root", "GET /metrics", true},
    {"root", "POST /apis/nosuch.example/v9/things", true},
    {"zoe system:masters", "DELETE /api/v1/namespaces/kube-system", true},
    /* paths */
    {"zoe " AUTHENTICATED, "GET /apis/apps/v1", true},
    {"zoe " AUTHENTICATED, "GET /openapi/v3/apis/apps/v1", true},
    {"zoe " AUTHENTICATED, "GET /version", true},
    {"zoe " AUTHENTICATED, "GET /metrics", false},
    {"zoe " AUTHENTICATED, "POST /api", false},
    {"system:anonymous system:unauthenticated", "GET /version", true},
    {"system:anonymous system:unauthenticated", "GET /healthz", true},
    {"system:anonymous system:unauthenticated", "GET /api", false},
    {"system:anonymous system:unauthenticated", "GET /api/v1/namespaces/x/pods", false},
    {"frank", "GET /logs/kubelet", true},
    {"frank", "GET /api/v1/namespaces/x/pods/p", false}, /* names that are no list are no names */
    {"frank", "GET /logs", true},
    {"frank", "GET /api/v1/namespaces/x/services/s", false},
    {"frank", "GET /log", false},
    {"frank", "GET /exact", true},
    {"frank", "GET /exact/not", false},
    /* questions about oneself */
    {"zoe " AUTHENTICATED, "POST /apis/authorization.k8s.io/v1/selfsubjectaccessreviews", true},
    {"zoe " AUTHENTICATED, "POST /apis/authentication.k8s.io/v1/selfsubjectreviews", true},
    {"zoe " AUTHENTICATED, "POST /apis/authorization.k8s.io/v1/subjectaccessreviews", false},
    /* what is of a wrong type says nothing */
    {"frank", "GET /api/v1/namespaces/x/services/p", false},
    /* the cluster's parts */
    {"system:kube-scheduler", "POST /api/v1/namespaces/x/pods/p/binding", true},
    {"system:kube-scheduler", "GET /api/v1/pods watch=true", true},
    {"system:kube-scheduler",
     "PUT /apis/coordination.k8s.io/v1/namespaces/kube-system/leases/"
     "kube-scheduler",
     true},
    {"system:kube-scheduler", "PUT /apis/coordination.k8s.io/v1/namespaces/default/leases/other",
     false},
    {"system:kube-scheduler", "GET /api/v1/namespaces/x/secrets", false},
    {"system:kube-controller-manager", "GET /apis/apps/v1/replicasets", true},
    {"system:kube-controller-manager", "POST /api/v1/namespaces/x/pods", false},
    {"system:kube-controller-manager",
     "PUT /apis/coordination.k8s.io/v1/namespaces/kube-system/leases/cloud-controller-manager",
     true},
    {"system:serviceaccount:kube-system:replicaset-controller", "POST /api/v1/namespaces/x/pods",
     true},
    {"system:serviceaccount:kube-system:replicaset-controller", "GET /api/v1/secrets", false},
    {"system:serviceaccount:kube-system:generic-garbage-collector",
     "DELETE /apis/any.example/v1/namespaces/x/things/t", true},
};

/* "GET /path query" */
static void ask(struct arena *arena, const char *request, struct kube_access *ret_access)
{
    size_t method = strcspn(request, " ");
    const char *path = request + method + 1;
    size_t len = strcspn(path, " ");

    assert_int_equal(kube_access_parse(arena, view_make(request, method), view_make(path, len),
                                       view_str(path[len] == '\0' ? "" : path + len + 1),
                                       ret_access),
                     0);
}

static void test_cases(void **state)
{
    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct kube_access access;
        struct arena arena;
        struct someone who;

        arena_init(&arena, 0);
        ask(&arena, cases[i].request, &access);
        if (kube_authorize(f->authorizer, someone(&who, cases[i].who), &access, NULL) !=
            cases[i].allowed) {
            fail_msg("%s: %s: not %s", cases[i].who, cases[i].request,
                     cases[i].allowed ? "allowed" : "refused");
        }
        arena_fini(&arena);
    }
}

/* --- texts ------------------------------------------------------------------------------------ */

static const struct {
    const char *who;
    const char *request;
    const char *text;
} texts[] = {
    {"alice", "GET /api/v1/namespaces/a/pods",
     "pods is forbidden: User \"alice\" cannot list resource \"pods\" in API group \"\" in the "
     "namespace \"a\""},
    {"alice", "GET /api/v1/nodes",
     "nodes is forbidden: User \"alice\" cannot list resource \"nodes\" in API group \"\" at the "
     "cluster scope"},
    {"alice", "DELETE /api/v1/namespaces/a/pods/p",
     "pods \"p\" is forbidden: User \"alice\" cannot delete resource \"pods\" in API group \"\" in "
     "the namespace \"a\""},
    {"alice", "GET /api/v1/namespaces/a/pods/p/log",
     "pods \"p\" is forbidden: User \"alice\" cannot get resource \"pods/log\" in API group \"\" "
     "in "
     "the namespace \"a\""},
    {"alice", "POST /apis/apps/v1/namespaces/a/deployments",
     "deployments.apps is forbidden: User \"alice\" cannot create resource \"deployments\" in API "
     "group \"apps\" in the namespace \"a\""},
    {"alice", "PATCH /api/v1/namespaces/a",
     "namespaces \"a\" is forbidden: User \"alice\" cannot patch resource \"namespaces\" in API "
     "group \"\" in the namespace \"a\""},
    {"alice", "GET /apis/no.example/v1/things fieldSelector=metadata.name%3Dt",
     "things.no.example \"t\" is forbidden: User \"alice\" cannot list resource \"things\" in API "
     "group \"no.example\" at the cluster scope"},
    {"alice", "GET /metrics", "forbidden: User \"alice\" cannot get path \"/metrics\""},
    {"emil", "GET /api/v1/namespaces/y/pods",
     "pods is forbidden: User \"emil\" cannot list resource \"pods\" in API group \"\" in the "
     "namespace \"y\": RBAC: role." RBAC " \"none\" not found"},
};

static void test_texts(void **state)
{
    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        struct kube_status status;
        struct kube_access access;
        struct arena arena;
        struct someone who;
        struct buf reason;

        arena_init(&arena, 0);
        buf_init(&reason);
        kube_status_init(&status);
        ask(&arena, texts[i].request, &access);
        assert_false(kube_authorize(f->authorizer, someone(&who, texts[i].who), &access, &reason));
        assert_int_equal(
            kube_access_forbidden(&access, &who.user, buf_view(&reason), &arena, &status), 0);
        buf_append_u8(&status.message, 0);
        assert_string_equal((char *)status.message.data, texts[i].text);
        assert_int_equal(status.code, 403);
        kube_status_fini(&status);
        buf_fini(&reason);
        arena_fini(&arena);
    }
}

static void test_why(void **state)
{
    static const struct {
        const char *who;
        const char *request;
        const char *why;
    } reasons[] = {
        {"alice", "GET /api/v1/namespaces/x/pods",
         "RBAC: allowed by RoleBinding \"readers/x\" of Role \"reader\" to User \"alice\""},
        {"system:serviceaccount:x:robot", "GET /api/v1/namespaces/x/pods",
         "RBAC: allowed by RoleBinding \"readers/x\" of Role \"reader\" to ServiceAccount "
         "\"robot/x\""},
        {"zoe " AUTHENTICATED, "GET /api",
         "RBAC: allowed by ClusterRoleBinding \"system:discovery\" of ClusterRole "
         "\"system:discovery\" to Group \"system:authenticated\""},
        {"zoe system:masters", "GET /api", ""},
    };
    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof reasons / sizeof reasons[0]; i++) {
        struct kube_access access;
        struct arena arena;
        struct someone who;
        struct buf why;

        arena_init(&arena, 0);
        buf_init(&why);
        ask(&arena, reasons[i].request, &access);
        assert_true(kube_authorize(f->authorizer, someone(&who, reasons[i].who), &access, &why));
        buf_append_u8(&why, 0);
        assert_string_equal((char *)why.data, reasons[i].why);
        buf_fini(&why);
        arena_fini(&arena);
    }
}

/* --- changes ---------------------------------------------------------------------------------- */

static bool may(struct fixture *f, const char *words, const char *request)
{
    struct kube_access access;
    struct arena arena;
    struct someone who;
    bool allowed;

    arena_init(&arena, 0);
    ask(&arena, request, &access);
    allowed = kube_authorize(f->authorizer, someone(&who, words), &access, NULL);
    arena_fini(&arena);
    return allowed;
}

/* Each change of the caches counts from the next answer on. */
static void test_changes(void **state)
{
    static const char pods[] = "GET /api/v1/namespaces/x/pods";
    static const char role[] = "{'metadata':{'name':'reader','namespace':'x'},'rules':["
                               "{'verbs':['get'],'apiGroups':[''],'resources':['pods']}]}";
    struct fixture *f = *state;

    assert_true(may(f, "alice", pods));
    fixture_add(f, "roles", role); /* no list any more */
    assert_false(may(f, "alice", pods));
    fixture_remove(f, "roles", "x/reader");
    assert_false(may(f, "alice", "GET /api/v1/namespaces/x/pods/p"));
    fixture_add(f, "roles", objects[0].object);
    assert_true(may(f, "alice", pods));
    fixture_remove(f, "rolebindings", "x/readers");
    assert_false(may(f, "alice", pods));
    fixture_add(f, "rolebindings", objects[1].object);
    assert_true(may(f, "alice", pods));
    fixture_add(f, "rolebindings",
                "{'metadata':{'name':'readers','namespace':'x'},'subjects':[{'kind':'User',"
                "'name':'gina'}],'roleRef':{'kind':'Role','name':'reader'}}");
    assert_false(may(f, "alice", pods));
    assert_true(may(f, "gina", pods));
}

static void test_aggregation_follows(void **state)
{
    static const char gadgets[] = "GET /apis/example.com/v1/namespaces/y/gadgets/g";
    struct fixture *f = *state;

    assert_false(may(f, "bob", gadgets));
    fixture_add(f, "clusterroles",
                "{'metadata':{'name':'gadgets','labels':{'" RBAC "/aggregate-to-view':'true'}},"
                "'rules':[{'verbs':['get'],'apiGroups':['example.com'],'resources':['gadgets']}]}");
    assert_true(may(f, "bob", gadgets));
    assert_true(may(f, "dora", gadgets)); /* admin has edit, which has view */
    fixture_add(f, "clusterroles",
                "{'metadata':{'name':'gadgets'},'rules':[{'verbs':['get'],'apiGroups':"
                "['example.com'],'resources':['gadgets']}]}");
    assert_false(may(f, "bob", gadgets));
    fixture_add(f, "clusterroles",
                "{'metadata':{'name':'circle','labels':{'c':'1'}},'aggregationRule':"
                "{'clusterRoleSelectors':[{'matchLabels':{'c':'1'}}]},'rules':[{'verbs':['*'],"
                "'apiGroups':['*'],'resources':['*']}]}");
    fixture_add(f, "clusterrolebindings",
                "{'metadata':{'name':'circle'},'subjects':[{'kind':'User','name':'hugo'}],"
                "'roleRef':{'kind':'ClusterRole','name':'circle'}}");
    assert_false(may(f, "hugo", "GET /api/v1/pods")); /* only what it selects counts */
}

/* A gap in the cache: listed again. Until then the old state holds. */
static void test_gap(void **state)
{
    static const char pods[] = "GET /api/v1/namespaces/x/pods";
    struct fixture *f = *state;
    struct kube_item *item;
    struct buf json = text_of(objects[1].object);

    kube_cache_reset(&f->role_bindings);
    kube_cache_wake(&f->role_bindings);
    assert_true(may(f, "alice", pods));
    kube_cache_loaded(&f->role_bindings, ++f->revision);
    kube_cache_wake(&f->role_bindings);
    assert_false(may(f, "alice", pods)); /* an empty list */
    kube_cache_reset(&f->role_bindings);
    assert_int_equal(kube_item_new(f->role_bindings.resource, view_str("x/readers"),
                                   buf_view(&json), ++f->revision, &item),
                     0);
    assert_int_equal(kube_cache_put(&f->role_bindings, item), 0);
    kube_cache_loaded(&f->role_bindings, f->revision);
    kube_cache_wake(&f->role_bindings);
    assert_true(may(f, "alice", pods));
    buf_fini(&json);
}

/* --- memory ----------------------------------------------------------------------------------- */

static struct fixture *nomem_fixture;

static int build_again(void)
{
    const struct kube_authorizer_caches caches = {
        .rbac = {&nomem_fixture->roles, &nomem_fixture->cluster_roles,
                 &nomem_fixture->role_bindings, &nomem_fixture->cluster_role_bindings}};
    struct kube_authorizer *a;
    int err = kube_authorizer_new(&caches, &a);

    if (err == 0) {
        kube_authorizer_free(a);
    }
    return err;
}

static void test_nomem(void **state)
{
    struct fixture f = {.revision = 1};

    (void)state;
    fixture_open_cache(&f.roles, RBAC, "roles");
    fixture_open_cache(&f.cluster_roles, RBAC, "clusterroles");
    fixture_open_cache(&f.role_bindings, RBAC, "rolebindings");
    fixture_open_cache(&f.cluster_role_bindings, RBAC, "clusterrolebindings");
    for (size_t i = 0; i < sizeof objects / sizeof objects[0]; i++) {
        fixture_add(&f, objects[i].plural, objects[i].object);
    }
    nomem_fixture = &f;
    fail_each_allocation(build_again);
    kube_cache_fini(&f.roles);
    kube_cache_fini(&f.cluster_roles);
    kube_cache_fini(&f.role_bindings);
    kube_cache_fini(&f.cluster_role_bindings);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_cases, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_texts, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_why, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_changes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_aggregation_follows, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_gap, set_up, tear_down),
        cmocka_unit_test(test_nomem),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
