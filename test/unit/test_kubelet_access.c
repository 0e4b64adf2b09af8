/* Who may ask a kubelet: what the API server is asked, and how long its answers hold. */
#include "kube_json_text.h"

#include "base/attr.h"
#include "kube/access/auth/delegated.h"
#include "kube/access/auth/answer_cache.h"
#include "kube_expect.h"

TEST(requests)
{
    static const struct {
        const char *method;
        const char *path;
        const char *expected;
    } cases[] = {
        {"GET", "/pods", "get proxy"},
        {"GET", "/", "get proxy"},
        {"POST", "/exec/default/web/c", "create proxy"},
        {"GET", "/stats/summary", "get stats"},
        {"GET", "/statsummary", "get proxy"},
        {"GET", "/metrics", "get metrics"},
        {"GET", "/metrics/", "get metrics"},
        {"GET", "/metrics/cadvisor", "get metrics"},
        {"DELETE", "/logs/syslog", "delete log"},
        {"PUT", "/spec", "update spec"},
        {"PATCH", "/containerLogs/a/b/c", "patch proxy"},
        {"OPTIONS", "/pods", " proxy"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kube_delegated_access a =
            kube_delegated_access_of(view_str(cases[i].method), view_str(cases[i].path));
        BUF(got);

        buf_printf(&got, "%s %s", a.verb, a.subresource);
        assert_text(&got, cases[i].expected);
    }
}

static void assert_quoted(struct buf *got, const char *quoted)
{
    struct buf want = text_of(quoted);

    assert_text(got, (const char *)want.data);
    buf_fini(&want);
}

TEST(users)
{
    static const char *const groups[] = {"ops", "a \"b\""};
    static const struct {
        const char *review;
        int err;
        const char *expected;
    } cases[] = {
        {"{'status':{'authenticated':true,'user':{'username':'ada','uid':'7','groups':['g'],"
         "'extra':{'k':['v']}}}}",
         0, "{'user':'ada','uid':'7','groups':['g'],'extra':{'k':['v']}}"},
        {"{'status':{'authenticated':true,'user':{'username':'ada'}}}", 0, "{'user':'ada'}"},
        {"{'status':{'user':{'username':'ada'}}}", 0, ""},
        {"{'status':{'authenticated':false,'error':'expired'}}", 0, ""},
        {"{}", 0, ""},
        {"nothing", KVS_E_MALFORMED, ""},
    };
    BUF(got);

    kube_delegated_user_of_certificate(&got, "bob", groups, ARRAY_LEN(groups));
    assert_text(&got,
                "{\"user\":\"bob\",\"groups\":[\"ops\",\"a \\\"b\\\"\",\"system:authenticated\"]}");
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct buf review = text_of(cases[i].review);

        assert_int_equal(kube_delegated_user_of_review(&got, buf_view(&review)), cases[i].err);
        assert_quoted(&got, cases[i].expected);
        buf_fini(&review);
    }
}

TEST(reviews)
{
    static const struct {
        const char *review;
        bool allowed;
    } cases[] = {
        {"{'status':{'allowed':true}}", true},
        {"{'status':{'allowed':false}}", false},
        {"{'status':{'allowed':true,'denied':true}}", false},
        {"{'status':{}}", false},
        {"{}", false},
    };
    const struct kube_delegated_access access = {.verb = "get", .subresource = "metrics"};
    BUF(got);

    kube_delegated_token_review(&got, view_str("a\"b"));
    assert_text(&got, "{\"apiVersion\":\"authentication.k8s.io/v1\",\"kind\":\"TokenReview\","
                      "\"spec\":{\"token\":\"a\\\"b\"}}");
    assert_int_equal(
        kube_delegated_node_review(&got, view_str(KUBE_DELEGATED_ANONYMOUS), &access, "n1"), 0);
    assert_quoted(&got,
                  "{'apiVersion':'authorization.k8s.io/v1','kind':'SubjectAccessReview','spec':{"
                  "'user':'system:anonymous','groups':['system:unauthenticated'],"
                  "'resourceAttributes':{'verb':'get','version':'v1','resource':'nodes',"
                  "'subresource':'metrics','name':'n1'}}}");
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct buf review = text_of(cases[i].review);
        bool allowed = !cases[i].allowed;

        assert_int_equal(kube_delegated_allowed(buf_view(&review), &allowed), 0);
        assert_int_equal(allowed, cases[i].allowed);
        buf_fini(&review);
    }
}

TEST(answers)
{
    struct kube_answer_cache a;
    struct kvs_view answer;
    char name[16];

    kube_answer_cache_init(&a);
    kube_answer_cache_put(&a, view_str("t"), view_str("ada"), 100);
    kube_answer_cache_put(&a, view_str("u"), view_str(""), 100);
    assert_true(kube_answer_cache_get(&a, view_str("t"), 99, &answer));
    assert_true(view_equal_str(answer, "ada"));
    assert_true(kube_answer_cache_get(&a, view_str("u"), 99, &answer));
    assert_int_equal(answer.len, 0);
    assert_false(kube_answer_cache_get(&a, view_str("tt"), 99, &answer));
    assert_false(kube_answer_cache_get(&a, view_str("t"), 100, &answer));
    kube_answer_cache_put(&a, view_str("u"), view_str("bob"), 200);
    assert_true(kube_answer_cache_get(&a, view_str("u"), 150, &answer));
    assert_true(view_equal_str(answer, "bob"));
    for (int i = 0; i < KUBE_ANSWER_CACHE_MAX; i++) {
        (void)snprintf(name, sizeof name, "%d", i);
        kube_answer_cache_put(&a, view_str(name), view_str("x"), 200);
    }
    assert_int_equal(a.n, KUBE_ANSWER_CACHE_MAX);
    assert_false(kube_answer_cache_get(&a, view_str("u"), 150, &answer));
    assert_true(kube_answer_cache_get(&a, view_str("0"), 150, &answer));
    kube_answer_cache_fini(&a);
}
