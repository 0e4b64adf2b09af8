/* Paths and queries of the API, taken apart; and the table that they lead to. */
#include "kube/object/rest/route.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/object/kinds/strategy_int.h"
#include "kube/object/openapi/discovery.h"
#include "kube/object/rest/query.h"
#include "kube/object/schema/schema.h"

struct parsed {
    struct arena arena;
    struct kube_route route;
    struct kube_query query;
    struct kube_status status;
    int err;
};

static void parse(struct parsed *p, const char *method, const char *path, const char *query)
{
    arena_init(&p->arena, 0);
    kube_status_init(&p->status);
    p->err = kube_route_parse(&p->arena, NULL, view_str(method), view_str(path), view_str(query),
                              &p->route, &p->query, &p->status);
}

static void done(struct parsed *p)
{
    kube_status_fini(&p->status);
    arena_fini(&p->arena);
}

static void test_paths(void **state)
{
    static const struct {
        const char *method, *path, *query;
        const char *plural, *namespace, *name;
        enum kube_subresource sub;
        enum kube_action action;
    } cases[] = {
        {"GET", "/api/v1/namespaces/ns/pods", "", "pods", "ns", "", 0, KUBE_ACTION_LIST},
        {"GET", "/api/v1/pods", "watch=true", "pods", "", "", 0, KUBE_ACTION_WATCH},
        {"GET", "/api/v1/namespaces/ns/pods/p", "", "pods", "ns", "p", 0, KUBE_ACTION_GET},
        {"PUT", "/api/v1/namespaces/ns/pods/p/status", "", "pods", "ns", "p", KUBE_SUB_STATUS,
         KUBE_ACTION_UPDATE},
        {"GET", "/api/v1/namespaces", "", "namespaces", "", "", 0, KUBE_ACTION_LIST},
        {"GET", "/api/v1/namespaces/ns", "", "namespaces", "", "ns", 0, KUBE_ACTION_GET},
        {"PUT", "/api/v1/namespaces/ns/finalize", "", "namespaces", "", "ns", KUBE_SUB_FINALIZE,
         KUBE_ACTION_UPDATE},
        {"PATCH", "/api/v1/namespaces/ns/status", "", "namespaces", "", "ns", KUBE_SUB_STATUS,
         KUBE_ACTION_PATCH},
        {"POST", "/apis/apps/v1/namespaces/a/deployments", "", "deployments", "a", "", 0,
         KUBE_ACTION_CREATE},
        {"PATCH", "/apis/apps/v1/namespaces/a/deployments/d/scale", "", "deployments", "a", "d",
         KUBE_SUB_SCALE, KUBE_ACTION_PATCH},
        {"DELETE", "/api/v1/nodes/n", "", "nodes", "", "n", 0, KUBE_ACTION_DELETE},
        {"DELETE", "/api/v1/nodes", "", "nodes", "", "", 0, KUBE_ACTION_DELETECOLLECTION},
        {"POST", "/api/v1/namespaces/ns/pods/p/binding", "", "pods", "ns", "p", KUBE_SUB_BINDING,
         KUBE_ACTION_CREATE},
        {"GET", "/apis/rbac.authorization.k8s.io/v1/clusterroles/system%3Anode", "", "clusterroles",
         "", "system:node", 0, KUBE_ACTION_GET},
        {"GET", "/api/v1/namespaces/ns/pods/p/log", "follow=true", "pods", "ns", "p", KUBE_SUB_LOG,
         KUBE_ACTION_GET},
        {"POST", "/api/v1/namespaces/ns/pods/p/exec", "command=ls", "pods", "ns", "p",
         KUBE_SUB_EXEC, KUBE_ACTION_CREATE},
        {"HEAD", "/api/v1/nodes/n/proxy/a/b/c/d/e/f/g/h/i/j/k/l/m/n/o/p", "", "nodes", "", "n",
         KUBE_SUB_PROXY, KUBE_ACTION_GET},
        {"DELETE", "/api/v1/namespaces/ns/services/https:s:443/proxy", "", "services", "ns",
         "https:s:443", KUBE_SUB_PROXY, KUBE_ACTION_DELETE},
        {"GET", "/api/v1/pods//", "", "pods", "", "", 0, KUBE_ACTION_LIST},
        {"GET", "/api/v1/namespaces//pods", "", "pods", "", "", 0, KUBE_ACTION_LIST},
        {"GET", "/api/v1/pods", "watch=f", "pods", "", "", 0, KUBE_ACTION_WATCH},
        {"GET", "/api/v1/pods", "watch=False", "pods", "", "", 0, KUBE_ACTION_LIST},
        {"GET", "/api/v1/pods", "watch=0&watch=1", "pods", "", "", 0, KUBE_ACTION_LIST},
        {"GET", "/api/v1/watch/pods", "", "pods", "", "", 0, KUBE_ACTION_WATCH},
        {"GET", "/api/v1/watch/namespaces", "", "namespaces", "", "", 0, KUBE_ACTION_WATCH},
        {"GET", "/apis/apps/v1/watch/namespaces/a/deployments/d", "", "deployments", "a", "d", 0,
         KUBE_ACTION_WATCH},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct parsed p;

        parse(&p, cases[i].method, cases[i].path, cases[i].query);
        assert_int_equal(p.err, 0);
        assert_int_equal(p.route.kind, KUBE_ROUTE_RESOURCE);
        assert_string_equal(p.route.resource->plural, cases[i].plural);
        assert_true(view_equal_str(p.route.namespace, cases[i].namespace));
        assert_true(view_equal_str(p.route.name, cases[i].name));
        assert_int_equal(p.route.sub, cases[i].sub);
        assert_int_equal(p.route.action, cases[i].action);
        done(&p);
    }
}

static void test_watch_of_one(void **state)
{
    struct parsed p;

    (void)state;
    parse(&p, "GET", "/api/v1/watch/namespaces/ns/configmaps/a%2Cb", "fieldSelector=x%3Dy");
    assert_int_equal(p.err, 0);
    assert_true(view_equal_str(p.query.field_selector, "metadata.name=a\\,b,x=y"));
    done(&p);
}

static void test_discovery_paths(void **state)
{
    static const struct {
        const char *path;
        enum kube_route_kind kind;
    } cases[] = {
        {"/api", KUBE_ROUTE_VERSIONS},
        {"/apis", KUBE_ROUTE_GROUPS},
        {"/apis/", KUBE_ROUTE_GROUPS},
        {"/apis/apps", KUBE_ROUTE_GROUP},
        {"/apis/apps/v1", KUBE_ROUTE_LIST},
        {"/api/v1", KUBE_ROUTE_LIST},
        {"/version", KUBE_ROUTE_OTHER},
        {"/", KUBE_ROUTE_OTHER},
        {"", KUBE_ROUTE_OTHER},
        {"/openapi/v2", KUBE_ROUTE_OTHER},
        {"//api/v1/pods", KUBE_ROUTE_OTHER},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct parsed p;

        parse(&p, "GET", cases[i].path, "");
        assert_int_equal(p.err, 0);
        assert_int_equal(p.route.kind, cases[i].kind);
        done(&p);
    }
}

static void test_refused(void **state)
{
    static const struct {
        const char *method, *path, *query;
        unsigned code;
    } cases[] = {
        {"GET", "/api/v2", "", 404},
        {"GET", "/api/v1/nosuch", "", 404},
        {"GET", "/apis/nosuch/v1/pods", "", 404},
        {"GET", "/apis/apps/v2/deployments", "", 404},
        /* A namespaced path is not a way to a cluster's resource, nor the other way round. */
        {"GET", "/api/v1/namespaces/ns/nodes/n", "", 404},
        {"GET", "/api/v1/pods/p", "", 404},
        {"GET", "/api/v1/namespaces/ns/configmaps/c/status", "", 404},
        {"GET", "/api/v1/namespaces/ns/pods/p/nosuch", "", 404},
        {"GET", "/api/v1/namespaces/ns/pods/p/status/more", "", 404},
        {"BREW", "/api/v1/nodes/n/proxy/stats/summary", "", 405},
        {"GET", "/api/v1/namespaces/ns/configmaps/c/log", "", 404},
        {"GET", "/api/v1/namespaces/ns/pods/p/log/d/e/f/g/h/i/j/k/l/m/n", "", 404},
        {"POST", "/api/v1/namespaces/ns/pods/p", "", 405},
        {"PUT", "/api/v1/namespaces/ns/pods", "", 405},
        {"BREW", "/api/v1/pods", "", 405},
        {"HEAD", "/api/v1/pods", "", 405},
        {"HEAD", "/api/v1", "", 405},
        {"POST", "/api", "", 405},
        /* All namespaces at once are for reading. */
        {"POST", "/api/v1/pods", "", 405},
        {"DELETE", "/api/v1/pods", "", 405},
        {"DELETE", "/api/v1/namespaces//pods", "", 405},
        {"POST", "/api/v1/bindings", "", 404},
        /* An empty name is none that was left out. */
        {"GET", "/api//v1/pods", "", 404},
        {"GET", "/api/v1//pods", "", 404},
        {"GET", "/api/v1/namespaces//pods/p", "", 404},
        {"GET", "/api/v1/namespaces/ns//pods", "", 404},
        {"GET", "/api/v1/namespaces/ns/pods//p", "", 404},
        {"GET", "/api/v1/nodes//status", "", 404},
        {"POST", "/api/v1/watch/namespaces/ns/pods", "", 405},
        {"GET", "/api/v1/watch/namespaces/ns/pods/p/status", "", 404},
        {"GET", "/api/v1/watch", "", 404},
        {"GET", "/api/v1/pods%", "", 400},
        {"GET", "/api/v1/pods%2", "", 400},
        {"GET", "/api/v1/pods%zz", "", 400},
        {"GET", "/api/v1/pods", "labelSelector=%g1", 400},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct parsed p;

        parse(&p, cases[i].method, cases[i].path, cases[i].query);
        assert_int_equal(p.err, KVS_E_INVALID);
        assert_int_equal(p.status.code, cases[i].code);
        done(&p);
    }
}

/* Numbers that are none count where somebody looks at them. */
static void test_numbers(void **state)
{
    static const struct {
        const char *method, *path, *query;
        bool ok;
    } cases[] = {
        {"GET", "/api/v1/pods", "limit=x", false},
        {"GET", "/api/v1/pods", "limit=", false},
        {"GET", "/api/v1/pods", "limit=-", false},
        {"GET", "/api/v1/pods", "limit=9223372036854775808", false},
        {"GET", "/api/v1/pods", "limit=9223372036854775807", true},
        {"GET", "/api/v1/pods", "limit=5&limit=x", true},
        {"GET", "/api/v1/pods", "limit=x&limit=5", false},
        {"GET", "/api/v1/pods", "gracePeriodSeconds=x", true},
        {"GET", "/api/v1/pods", "timeoutSeconds=soon", false},
        {"GET", "/api/v1/pods", "timeout=7", false},
        {"GET", "/api/v1/pods", "timeout=7&watch=1", true},
        {"GET", "/api/v1/nodes/n", "limit=x&timeoutSeconds=x", true},
        {"DELETE", "/api/v1/nodes/n", "limit=x", true},
        {"DELETE", "/api/v1/nodes/n", "gracePeriodSeconds=x", false},
        {"DELETE", "/api/v1/nodes", "limit=x", false},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct parsed p;
        int err;

        parse(&p, cases[i].method, cases[i].path, cases[i].query);
        assert_int_equal(p.err, 0);
        err = kube_query_check(&p.query, p.route.action, 32, &p.status);
        assert_int_equal(err, cases[i].ok ? 0 : KVS_E_INVALID);
        assert_int_equal(p.status.code, cases[i].ok ? 0 : 400);
        done(&p);
    }
}

/* What can be read, and may not be. Texts of kube-apiserver. */
static void test_options(void **state)
{
    static const struct {
        const char *method, *path, *query, *message;
    } cases[] = {
        {"POST", "/api/v1/namespaces/ns/pods", "dryRun=All&fieldValidation=Warn", NULL},
        {"GET", "/api/v1/pods", "dryRun=x&fieldValidation=x&propagationPolicy=x", NULL},
        {"DELETE", "/api/v1/nodes/n", "fieldValidation=x", NULL},
        {"PUT", "/api/v1/nodes/n", "propagationPolicy=x", NULL},
        {"POST", "/api/v1/namespaces/ns/pods", "dryRun=x",
         "CreateOptions.meta.k8s.io \"\" is invalid: dryRun: Unsupported value: []string{\"x\"}: "
         "supported values: \"All\""},
        {"PATCH", "/api/v1/nodes/n", "dryRun=",
         "PatchOptions.meta.k8s.io \"\" is invalid: dryRun: Unsupported value: []string{\"\"}: "
         "supported values: \"All\""},
        {"PUT", "/api/v1/nodes/n", "fieldValidation=strict",
         "UpdateOptions.meta.k8s.io \"\" is invalid: fieldValidation: Unsupported value: "
         "\"strict\": supported values: \"\", \"Ignore\", \"Strict\", \"Warn\""},
        {"DELETE", "/api/v1/nodes/n", "propagationPolicy=Sideways",
         "DeleteOptions.meta.k8s.io \"\" is invalid: propagationPolicy: Unsupported value: "
         "\"Sideways\": supported values: \"Foreground\", \"Background\", \"Orphan\", \"nil\""},
        {"DELETE", "/api/v1/nodes/n", "orphanDependents=1&propagationPolicy=Orphan",
         "DeleteOptions.meta.k8s.io \"\" is invalid: propagationPolicy: Invalid value: \"Orphan\": "
         "orphanDependents and deletionPropagation cannot be both set"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct parsed p;
        int err;

        parse(&p, cases[i].method, cases[i].path, cases[i].query);
        assert_int_equal(p.err, 0);
        err = kube_query_check(&p.query, p.route.action, 32, &p.status);
        assert_int_equal(err, cases[i].message == NULL ? 0 : KVS_E_INVALID);
        if (cases[i].message != NULL) {
            assert_int_equal(p.status.code, 422);
            buf_append_u8(&p.status.message, 0);
            assert_string_equal((const char *)p.status.message.data, cases[i].message);
        }
        done(&p);
    }
}

static void test_query(void **state)
{
    struct parsed p;

    (void)state;
    parse(&p, "GET", "/api/v1/pods",
          "labelSelector=a%3Db%2Cc+in+%28d%29&fieldSelector=spec.nodeName%3Dn1&limit=500&watch&"
          "allowWatchBookmarks=true&resourceVersion=17&timeout=32s&unknown=1&force=false&"
          "gracePeriodSeconds=0&propagationPolicy=Orphan&fieldValidation=Strict");
    assert_int_equal(p.err, 0);
    assert_true(view_equal_str(p.query.label_selector, "a=b,c in (d)"));
    assert_true(view_equal_str(p.query.field_selector, "spec.nodeName=n1"));
    assert_true(view_equal_str(p.query.resource_version, "17"));
    assert_int_equal(p.query.limit, 500);
    assert_int_equal(p.query.timeout_s, 0);
    assert_int_equal(p.query.grace_period_s, 0);
    assert_int_equal(p.query.propagation, KUBE_PROPAGATION_ORPHAN);
    assert_int_equal(p.query.validation, KUBE_VALIDATION_STRICT);
    assert_true(p.query.watch && p.query.bookmarks && !p.query.force && !p.query.dry_run);
    done(&p);
    parse(&p, "GET", "/api/v1/pods", "timeout=7m6s&timeoutSeconds=426&watch=true");
    assert_int_equal(p.err, 0);
    assert_int_equal(p.query.timeout_s, 426);
    done(&p);
    parse(&p, "GET", "/api/v1/pods", "limit=-1&timeoutSeconds=-1&gracePeriodSeconds=-1");
    assert_int_equal(p.query.limit, 0);
    assert_int_equal(p.query.timeout_s, -1);
    assert_int_equal(p.query.grace_period_s, 1);
    done(&p);
    parse(&p, "GET", "/api/v1/pods", "labelSelector=a&labelSelector=b&orphanDependents=true");
    assert_true(view_equal_str(p.query.label_selector, "a"));
    assert_int_equal(p.query.propagation, KUBE_PROPAGATION_ORPHAN);
    done(&p);
    parse(&p, "GET", "/api/v1/pods", "");
    assert_int_equal(p.query.grace_period_s, -1);
    done(&p);
}

/* What is stored has a type, and no two resources have the same name or storage by accident. */
static void test_table(void **state)
{
    (void)state;
    for (size_t i = 0; i < kube_resource_count(); i++) {
        const struct kube_resource *r = kube_resource_at(i);

        assert_non_null(
            kube_kind_find(view_str(r->group), view_str(r->version), view_str(r->kind)));
        assert_ptr_equal(
            kube_resource_find(view_str(r->group), view_str(r->version), view_str(r->plural)), r);
        assert_ptr_equal(
            kube_resource_by_kind(view_str(r->group), view_str(r->version), view_str(r->kind)), r);
        assert_true(r->group[0] == '\0' || kube_group_find(view_str(r->group)) != NULL);
        assert_int_equal(r->storage == NULL, (r->verbs & KUBE_VERB_WATCH) == 0);
    }
}

/* Code compares ids, so two rows have the same id exactly if they name the same objects. */
static void test_ids(void **state)
{
    (void)state;
    for (enum kube_resource_id id = KUBE_RES_OTHER + 1; id < KUBE_RES_COUNT; id++) {
        assert_int_equal(kube_resource_of(id)->id, id);
    }
    for (size_t i = 0; i < kube_resource_count(); i++) {
        const struct kube_resource *r = kube_resource_at(i);
        size_t versions = 0;

        assert_int_not_equal(r->id, KUBE_RES_OTHER);
        for (size_t k = 0; k < kube_resource_count(); k++) {
            const struct kube_resource *other = kube_resource_at(k);
            bool is_same = r->storage != NULL && other->storage != NULL
                               ? strcmp(r->storage, other->storage) == 0
                               : strcmp(r->kind, other->kind) == 0;

            assert_int_equal(other->id == r->id, is_same);
            if (is_same) {
                assert_int_equal(other->traits, r->traits);
                versions++;
            }
        }
        assert_int_equal(kube_resource_has_versions(r), versions > 1 && r->storage != NULL);
    }
}

/* A new row without a strategy would be stored without validation. */
static void test_stored_resources_have_a_strategy(void **state)
{
    (void)state;
    for (size_t i = 0; i < kube_resource_count(); i++) {
        const struct kube_resource *r = kube_resource_at(i);
        const struct kube_strategy *s = kube_strategy_of(r);

        if ((s->validate != NULL || s->prepare_create != NULL) != (r->storage != NULL)) {
            fail_msg("%s", r->plural);
        }
    }
}

static size_t count_json(const struct buf *json, const char *list)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc;
    size_t n;

    assert_false(json->failed);
    assert_int_equal(kube_json_read(buf_view(json), &limits, kube_json_heap(), &doc, NULL), 0);
    n = yyjson_mut_arr_size(kube_json_get(yyjson_mut_doc_get_root(doc), list));
    yyjson_mut_doc_free(doc);
    return n;
}

static void test_discovery_documents(void **state)
{
    struct buf json;
    size_t subs = 0;
    size_t core = 0;

    (void)state;
    for (size_t i = 0; i < kube_resource_count(); i++) {
        const struct kube_resource *r = kube_resource_at(i);

        if (r->group[0] == '\0') {
            core++;
            subs += (size_t)__builtin_popcount(r->subresources);
        }
    }
    buf_init(&json);
    kube_discovery_groups(NULL, &json);
    assert_int_equal(count_json(&json, "groups"), kube_group_count());
    buf_clear(&json);
    kube_discovery_resources(NULL, view_str(""), view_str("v1"), &json);
    assert_int_equal(count_json(&json, "resources"), core + subs);
    buf_append_u8(&json, 0);
    assert_non_null(strstr((const char *)json.data, "[\"po\"],\"categories\":[\"all\"],"
                                                    "\"storageVersionHash\":\"xPOwRZ+Yhw8=\"}"));
    buf_clear(&json);
    kube_discovery_aggregated(NULL, false, "v2", &json);
    assert_int_equal(count_json(&json, "items"), kube_group_count());
    buf_clear(&json);
    kube_discovery_aggregated(NULL, true, "v2beta1", &json);
    assert_int_equal(count_json(&json, "items"), 1);
    buf_clear(&json);
    kube_discovery_versions(view_str("h:1"), &json);
    assert_int_equal(count_json(&json, "versions"), 1);
    buf_clear(&json);
    kube_discovery_group(kube_group_find(view_str("autoscaling")), &json);
    assert_int_equal(count_json(&json, "versions"), 2);
    buf_fini(&json);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_paths),
        cmocka_unit_test(test_discovery_paths),
        cmocka_unit_test(test_refused),
        cmocka_unit_test(test_query),
        cmocka_unit_test(test_numbers),
        cmocka_unit_test(test_options),
        cmocka_unit_test(test_watch_of_one),
        cmocka_unit_test(test_table),
        cmocka_unit_test(test_ids),
        cmocka_unit_test(test_stored_resources_have_a_strategy),
        cmocka_unit_test(test_discovery_documents),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
