/* Nodes and what they may see of others; who may give which rights to whom. */
#include "kube_auth_fixture.h"

#include "kube/access/auth/escalation.h"

static const struct {
    const char *plural;
    const char *object;
} objects[] = {
    {"pods",
     "{'metadata':{'name':'web','namespace':'x'},'spec':{'nodeName':'n1',"
     "'serviceAccountName':'robot','volumes':[{'secret':{'secretName':'tls'}},"
     "{'configMap':{'name':'settings'}},{'persistentVolumeClaim':{'claimName':'data'}},"
     "{'projected':{'sources':[{'secret':{'name':'extra'}},{'configMap':{'name':'root-ca'}}]}}],"
     "'imagePullSecrets':[{'name':'pull'}],'containers':[{'env':[{'valueFrom':"
     "{'secretKeyRef':{'name':'password'}}}],'envFrom':[{'configMapRef':{'name':'env'}}]}]}}"},
    {"pods", "{'metadata':{'name':'db','namespace':'x'},'spec':{'nodeName':'n2','volumes':["
             "{'secret':{'secretName':'theirs'}}]}}"},
    {"pods", "{'metadata':{'name':'new','namespace':'x'},'spec':{'volumes':["
             "{'secret':{'secretName':'nobodys'}}]}}"},
    {"persistentvolumeclaims",
     "{'metadata':{'name':'data','namespace':'x'},'spec':{'volumeName':'pv1'}}"},
    {"persistentvolumes",
     "{'metadata':{'name':'pv1'},'spec':{'claimRef':{'namespace':'x','name':'data'},'csi':{"
     "'nodeStageSecretRef':{'name':'stage','namespace':'storage'},"
     "'controllerPublishSecretRef':{'name':'attach','namespace':'storage'}}}}"},
    {"persistentvolumes", "{'metadata':{'name':'pv2'},'spec':{'csi':{"
                          "'nodePublishSecretRef':{'name':'other','namespace':'storage'}}}}"},
    {"volumeattachments", "{'metadata':{'name':'at1'},'spec':{'nodeName':'n1'}}"},
    {"volumeattachments", "{'metadata':{'name':'at2'},'spec':{'nodeName':'n2'}}"},
    {"clusterroles", "{'metadata':{'name':'small'},'rules':[{'verbs':['get'],'apiGroups':[''],"
                     "'resources':['pods']}]}"},
    {"clusterroles",
     "{'metadata':{'name':'binder'},'rules':[{'verbs':['bind','escalate'],'apiGroups':["
     "'" RBAC "'],'resources':['clusterroles','roles']}]}"},
    {"clusterrolebindings", "{'metadata':{'name':'a'},'subjects':[{'kind':'User','name':'alice'}],"
                            "'roleRef':{'kind':'ClusterRole','name':'small'}}"},
    {"clusterrolebindings", "{'metadata':{'name':'b'},'subjects':[{'kind':'User','name':'bert'}],"
                            "'roleRef':{'kind':'ClusterRole','name':'binder'}}"},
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

/* --- nodes ------------------------------------------------------------------------------------ */

#define CORE_X "/api/v1/namespaces/x/"
#define LEASES "/apis/coordination.k8s.io/v1/namespaces/"

/* Asked by system:node:n1. */
static const struct {
    const char *method;
    const char *path;
    const char *query;
    const char *refusal; /* NULL: allowed */
} cases[] = {
    {"GET", CORE_X "secrets/tls", "", NULL},
    {"GET", CORE_X "secrets/extra", "", NULL},
    {"GET", CORE_X "secrets/pull", "", NULL},
    {"GET", CORE_X "secrets/password", "", NULL},
    {"GET", CORE_X "secrets", "watch=1&fieldSelector=metadata.name%3Dtls", NULL},
    {"GET", CORE_X "configmaps/settings", "", NULL},
    {"GET", CORE_X "configmaps/root-ca", "", NULL},
    {"GET", CORE_X "configmaps/env", "", NULL},
    {"GET", "/api/v1/namespaces/storage/secrets/stage", "", NULL},
    {"GET", CORE_X "secrets/stage", "", "no relationship found between node 'n1' and this object"},
    {"GET", "/api/v1/namespaces/storage/secrets/attach", "",
     "no relationship found between node 'n1' and this object"},
    {"GET", "/api/v1/namespaces/storage/secrets/other", "",
     "no relationship found between node 'n1' and this object"},
    {"GET", CORE_X "secrets/theirs", "", "no relationship found between node 'n1' and this object"},
    {"GET", CORE_X "secrets/nobodys", "",
     "no relationship found between node 'n1' and this object"},
    {"GET", CORE_X "configmaps/tls", "", "no relationship found between node 'n1' and this object"},
    {"GET", "/api/v1/namespaces/xy/secrets/tls", "",
     "no relationship found between node 'n1' and this object"},
    {"GET", CORE_X "secrets", "", "No Object name found"},
    {"GET", "/api/v1/secrets", "", "can only read namespaced object of this type"},
    {"PUT", CORE_X "secrets/tls", "", "can only read resources of this type"},
    {"GET", CORE_X "persistentvolumeclaims/data", "", NULL},
    {"GET", "/api/v1/persistentvolumes/pv1", "", NULL},
    {"GET", "/api/v1/persistentvolumes/pv2", "",
     "no relationship found between node 'n1' and this object"},
    {"GET", "/apis/storage.k8s.io/v1/volumeattachments/at1", "", NULL},
    {"GET", "/apis/storage.k8s.io/v1/volumeattachments/at2", "",
     "no relationship found between node 'n1' and this object"},
    {"POST", CORE_X "serviceaccounts/robot/token", "", NULL},
    {"POST", CORE_X "serviceaccounts/other/token", "",
     "no relationship found between node 'n1' and this object"},
    {"GET", CORE_X "serviceaccounts/robot", "", NULL},
    {"POST", "/apis/authentication.k8s.io/v1/tokenreviews", "", NULL},
    {"POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", "", NULL},
    {"GET", "/api/v1/pods", "watch=1&fieldSelector=spec.nodeName%3Dn1", NULL},
    {"GET", "/api/v1/pods", "fieldSelector=spec.nodeName%3Dn2",
     "can only list/watch pods with spec.nodeName field selector"},
    {"GET", "/api/v1/pods", "", "can only list/watch pods with spec.nodeName field selector"},
    {"GET", CORE_X "pods/web", "", NULL},
    {"GET", CORE_X "pods/db", "", "no relationship found between node 'n1' and this object"},
    {"PATCH", CORE_X "pods/web/status", "", NULL},
    {"DELETE", CORE_X "pods/web", "", NULL},
    {"POST", "/api/v1/nodes", "", NULL},
    {"GET", "/api/v1/nodes/n1", "", NULL},
    {"GET", "/api/v1/nodes", "watch=1&fieldSelector=metadata.name%3Dn1", NULL},
    {"GET", "/api/v1/nodes/n2", "", "node 'n1' cannot read 'n2', only its own Node object"},
    {"GET", "/api/v1/nodes", "", "node 'n1' cannot read all nodes, only its own Node object"},
    {"PATCH", "/api/v1/nodes/n1/status", "", NULL},
    {"DELETE", "/api/v1/nodes/n1", "", ""},
    {"PUT", LEASES "kube-node-lease/leases/n1", "", NULL},
    {"POST", LEASES "kube-node-lease/leases", "", NULL},
    {"PUT", LEASES "kube-node-lease/leases/n2", "",
     "can only access node lease with the same name as the requesting node"},
    {"GET", LEASES "x/leases/n1", "",
     "can only access leases in the \"kube-node-lease\" system namespace"},
    {"GET", "/apis/storage.k8s.io/v1/csinodes/n1", "", NULL},
    {"GET", "/apis/storage.k8s.io/v1/csinodes/n2", "",
     "can only access CSINode with the same name as the requesting node"},
    {"GET", "/api/v1/services", "watch=1", NULL},
    {"POST", CORE_X "events", "", NULL},
    {"GET", "/apis/apps/v1/deployments", "", ""},
};

static void test_node(void **state)
{
    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct kube_access access;
        struct arena arena;
        struct someone who;
        struct buf reason;
        bool allowed;

        arena_init(&arena, 0);
        buf_init(&reason);
        assert_int_equal(kube_access_parse(&arena, view_str(cases[i].method),
                                           view_str(cases[i].path), view_str(cases[i].query),
                                           &access),
                         0);
        allowed = kube_authorize(f->authorizer, someone(&who, "system:node:n1 system:nodes"),
                                 &access, &reason);
        buf_append_u8(&reason, 0);
        if (allowed != (cases[i].refusal == NULL) ||
            strcmp((char *)reason.data, allowed ? "" : cases[i].refusal) != 0) {
            fail_msg("%s %s: %d %s", cases[i].method, cases[i].path, allowed, (char *)reason.data);
        }
        buf_fini(&reason);
        arena_fini(&arena);
    }
}

/* The name alone makes no node, nor does the group. */
static void test_node_identity(void **state)
{
    struct fixture *f = *state;
    struct kube_access access;
    struct arena arena;
    struct someone who;

    arena_init(&arena, 0);
    assert_int_equal(kube_access_parse(&arena, view_str("GET"), view_str("/api/v1/nodes/n1"),
                                       view_str(""), &access),
                     0);
    assert_false(kube_authorize(f->authorizer, someone(&who, "system:node:n1"), &access, NULL));
    assert_false(kube_authorize(f->authorizer, someone(&who, "n1 system:nodes"), &access, NULL));
    assert_false(
        kube_authorize(f->authorizer, someone(&who, "system:node: system:nodes"), &access, NULL));
    arena_fini(&arena);
}

/* --- escalation ------------------------------------------------------------------------------- */

#define GRANT   "is attempting to grant RBAC permissions not currently held:\n"
#define ATTEMPT "\" (groups=[\"g\"]) " GRANT

#define ROLE(rules) "{'metadata':{'name':'r','namespace':'x'},'rules':[" rules "]}"
#define BINDING(kind, role)                                                                        \
    "{'metadata':{'name':'b','namespace':'x'},'subjects':[],'roleRef':{'kind':'" kind              \
    "','name':'" role "'}}"

static const struct {
    const char *who;
    const char *plural;
    const char *object;
    const char *refusal; /* NULL: may be stored */
} grants[] = {
    {"alice g", "roles", ROLE("{'verbs':['get'],'apiGroups':[''],'resources':['pods']}"), NULL},
    {"alice g", "roles",
     ROLE("{'verbs':['get'],'apiGroups':[''],'resources':['pods'],'resourceNames':['p']}"), NULL},
    {"alice g", "roles", ROLE(""), NULL},
    {"alice g", "roles",
     ROLE("{'verbs':['get','list'],'apiGroups':[''],'resources':['secrets','pods']}"),
     "roles." RBAC " \"r\" is forbidden: user \"alice" ATTEMPT
     "{APIGroups:[\"\"], Resources:[\"pods\"], Verbs:[\"list\"]}\n"
     "{APIGroups:[\"\"], Resources:[\"secrets\"], Verbs:[\"get\" \"list\"]}"},
    {"alice g", "roles", ROLE("{'verbs':['*'],'apiGroups':['*'],'resources':['*']}"),
     "roles." RBAC " \"r\" is forbidden: user \"alice" ATTEMPT
     "{APIGroups:[\"*\"], Resources:[\"*\"], Verbs:[\"*\"]}"},
    {"alice g", "clusterroles",
     "{'metadata':{'name':'c'},'rules':[{'verbs':['get'],'nonResourceURLs':['/x','/y']}]}",
     "clusterroles." RBAC " \"c\" is forbidden: user \"alice" ATTEMPT
     "{NonResourceURLs:[\"/x\"], Verbs:[\"get\"]}\n{NonResourceURLs:[\"/y\"], Verbs:[\"get\"]}"},
    {"alice g", "roles",
     ROLE("{'verbs':['get'],'apiGroups':[''],'resources':['secrets'],'resourceNames':['s']}"),
     "roles." RBAC " \"r\" is forbidden: user \"alice" ATTEMPT
     "{APIGroups:[\"\"], Resources:[\"secrets\"], ResourceNames:[\"s\"], Verbs:[\"get\"]}"},
    {"alice g", "clusterroles",
     "{'metadata':{'name':'c'},'aggregationRule':{'clusterRoleSelectors':[{}]},'rules':null}",
     "clusterroles." RBAC " \"c\" is forbidden: must have cluster-admin privileges to use the "
     "aggregationRule"},
    {"bert g", "roles", ROLE("{'verbs':['*'],'apiGroups':['*'],'resources':['*']}"), NULL},
    {"zoe system:masters", "roles", ROLE("{'verbs':['*'],'apiGroups':['*'],'resources':['*']}"),
     NULL},
    {"alice g", "rolebindings", BINDING("ClusterRole", "small"), NULL},
    {"alice g", "rolebindings", BINDING("ClusterRole", "system:kube-dns"),
     "rolebindings." RBAC " \"b\" is forbidden: user \"alice" ATTEMPT
     "{APIGroups:[\"\"], Resources:[\"endpoints\"], Verbs:[\"list\" \"watch\"]}\n"
     "{APIGroups:[\"\"], Resources:[\"services\"], Verbs:[\"list\" \"watch\"]}"},
    {"alice g", "rolebindings", BINDING("Role", "none"), "role." RBAC " \"none\" not found"},
    {"bert g", "rolebindings", BINDING("ClusterRole", "cluster-admin"), NULL},
};

static void test_escalation(void **state)
{
    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof grants / sizeof grants[0]; i++) {
        const struct kube_resource *r =
            kube_resource_find(view_str(RBAC), view_str("v1"), view_str(grants[i].plural));
        yyjson_mut_doc *doc = doc_of(grants[i].object);
        struct kube_status status;
        struct someone who;
        int err;

        kube_status_init(&status);
        err = kube_escalation_check(f->authorizer, someone(&who, grants[i].who), r,
                                    view_str(r->namespaced ? "x" : ""), view_str(""),
                                    yyjson_mut_doc_get_root(doc), NULL, &status);
        buf_append_u8(&status.message, 0);
        if (grants[i].refusal == NULL) {
            assert_string_equal((char *)status.message.data, "");
            assert_int_equal(err, 0);
        } else {
            assert_string_equal((char *)status.message.data, grants[i].refusal);
            assert_int_equal(err, KVS_E_INVALID);
        }
        kube_status_fini(&status);
        yyjson_mut_doc_free(doc);
    }
}

/* The garbage collector takes finalizers away from roles that allow more than it may. */
static void test_upkeep(void **state)
{
    struct fixture *f = *state;
    const struct kube_resource *r =
        kube_resource_find(view_str(RBAC), view_str("v1"), view_str("roles"));
    yyjson_mut_doc *old = doc_of("{'metadata':{'name':'r','finalizers':['f'],'labels':{'a':'b'}},"
                                 "'rules':[{'verbs':['*'],'apiGroups':['*'],'resources':['*']}]}");
    yyjson_mut_doc *without = doc_of("{'metadata':{'name':'r','labels':{'a':'b'}},'rules':["
                                     "{'verbs':['*'],'apiGroups':['*'],'resources':['*']}]}");
    yyjson_mut_doc *label = doc_of("{'metadata':{'name':'r','labels':{'a':'c'}},'rules':["
                                   "{'verbs':['*'],'apiGroups':['*'],'resources':['*']}]}");
    struct kube_status status;
    struct someone who;

    kube_status_init(&status);
    assert_int_equal(kube_escalation_check(f->authorizer, someone(&who, "alice"), r, view_str("x"),
                                           view_str(""), yyjson_mut_doc_get_root(without),
                                           yyjson_mut_doc_get_root(old), &status),
                     0);
    assert_int_equal(kube_escalation_check(f->authorizer, &who.user, r, view_str("x"), view_str(""),
                                           yyjson_mut_doc_get_root(label),
                                           yyjson_mut_doc_get_root(old), &status),
                     KVS_E_INVALID);
    kube_status_fini(&status);
    yyjson_mut_doc_free(old);
    yyjson_mut_doc_free(without);
    yyjson_mut_doc_free(label);
}

/* A role with more combinations than could be looked at is refused, not looked at for minutes. */
static void test_too_many(void **state)
{
    struct fixture *f = *state;
    const struct kube_resource *r =
        kube_resource_find(view_str(RBAC), view_str("v1"), view_str("roles"));
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    yyjson_mut_val *role = yyjson_mut_obj(doc);
    yyjson_mut_val *rule = yyjson_mut_obj(doc);
    yyjson_mut_val *many = yyjson_mut_arr(doc);
    yyjson_mut_val *rules = yyjson_mut_arr(doc);
    struct kube_status status;
    struct someone who;

    for (int i = 0; i < 5000; i++) {
        char text[16];

        (void)snprintf(text, sizeof text, "t%d", i);
        assert_true(yyjson_mut_arr_add_strcpy(doc, many, text));
    }
    assert_true(yyjson_mut_obj_add_val(doc, rule, "verbs", many));
    assert_true(yyjson_mut_obj_add_val(doc, rule, "apiGroups", kube_json_copy(doc, many)));
    assert_true(yyjson_mut_obj_add_val(doc, rule, "resources", kube_json_copy(doc, many)));
    assert_true(yyjson_mut_arr_append(rules, rule));
    assert_true(yyjson_mut_obj_add_val(doc, role, "rules", rules));
    kube_status_init(&status);
    assert_int_equal(kube_escalation_check(f->authorizer, someone(&who, "alice"), r, view_str("x"),
                                           view_str(""), role, NULL, &status),
                     KVS_E_INVALID);
    kube_status_fini(&status);
    yyjson_mut_doc_free(doc);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_node, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_node_identity, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_escalation, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_upkeep, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_too_many, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
