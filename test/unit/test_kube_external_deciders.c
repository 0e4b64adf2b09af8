/* AuthorizationConfigurations, and what webhooks are asked and answer. */
#include "kube_json_text.h"

#include "kube/access/external/deciders.h"
#include "kube/access/external/reviews.h"

#define KIND                                                                                       \
    "{'apiVersion':'apiserver.config.k8s.io/"                                                      \
    "v1','kind':'AuthorizationConfiguration','authorizers':["
#define HOOK(more)                                                                                 \
    "{'type':'Webhook','name':'h','webhook':{'timeout':'3s','subjectAccessReviewVersion':'v1',"    \
    "'matchConditionSubjectAccessReviewVersion':'v1','failurePolicy':'Deny','connectionInfo':"     \
    "{'type':'KubeConfigFile','kubeConfigFile':'/proc/self/exe'}" more "}}"
#define WHEN(condition) KIND HOOK(",'matchConditions':[{'expression':'" condition "'}]") "]}"

TEST(test_mistakes)
{
    static const struct {
        const char *config;
        const char *why;
    } rows[] = {
        {KIND "]}", "authorizers: Required value: at least one authorization mode must be defined"},
        {KIND "{'type':'ABAC','name':'a'}]}",
         "authorizers[0].type: Unsupported value: \"ABAC\": supported values: \"Node\", \"RBAC\", "
         "\"Webhook\", \"AlwaysAllow\", \"AlwaysDeny\""},
        {KIND "{'type':'RBAC','name':'a'},{'type':'Node','name':'a'}]}",
         "authorizers[1].name: Duplicate value: \"a\""},
        {KIND "{'type':'RBAC','name':'a','webhook':{}}]}",
         "authorizers[0].webhook: Invalid value: \"non-null\": may only be specified when "
         "type=Webhook"},
        {KIND "{'type':'Webhook','name':'a','webhook':{'timeout':'31s','authorizedTTL':'-1s',"
              "'subjectAccessReviewVersion':'v2','failurePolicy':'Deny','connectionInfo':"
              "{'type':'KubeConfigFile','kubeConfigFile':'a'}}}]}",
         "[authorizers[0].timeout: Invalid value: \"31s\": must be > 0s and <= 30s, "
         "authorizers[0].authorizedTTL: Invalid value: \"-1s\": must be > 0s, "
         "authorizers[0].subjectAccessReviewVersion: Unsupported value: \"v2\": supported values: "
         "\"v1\", \"v1beta1\", authorizers[0].connectionInfo.kubeConfigFile: Invalid value: \"a\": "
         "must be an absolute path]"},
        {WHEN("request.user"), "authorizers[0].matchConditions[0].expression: Invalid value: "
                               "\"request.user\": must evaluate to bool but got string"},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct buf text = text_of(rows[i].config);
        struct deciders *deciders;
        BUF(why);

        assert_int_equal(deciders_read(buf_view(&text), &deciders, &why), KVS_E_INVALID);
        buf_append_u8(&why, 0);
        assert_string_equal((const char *)why.data, rows[i].why);
        buf_fini(&text);
    }
}

static const struct kvs_view groups[] = {VIEW_LITERAL("dev")};
static const struct kube_user jane = {
    .name = VIEW_LITERAL("jane"), .groups = groups, .n_groups = 1};
static const struct kube_access get_pod = {.verb = VIEW_LITERAL("get"),
                                           .is_resource = true,
                                           .version = VIEW_LITERAL("v1"),
                                           .resource = VIEW_LITERAL("pods"),
                                           .namespace = VIEW_LITERAL("x"),
                                           .name = VIEW_LITERAL("p")};
static const struct kube_access get_path = {.verb = VIEW_LITERAL("get"),
                                            .path = VIEW_LITERAL("/metrics")};

/* Expressions have quotes of their own, so this text is as it stands. */
static struct deciders *deciders_when(const char *condition)
{
    struct buf head = text_of(KIND HOOK(",'matchConditions':[{'expression':'"));
    struct deciders *deciders;
    BUF(why);

    head.len -= 2; /* the ends of the webhook and of its entry */
    buf_printf(&head, "%s\"}]}}]}", condition);
    if (deciders_read(buf_view(&head), &deciders, &why) != 0) {
        fail_msg("%s: %.*s", condition, (int)why.len, (const char *)why.data);
    }
    buf_fini(&head);
    return deciders;
}

TEST(test_conditions)
{
    static const struct {
        const char *condition;
        const struct kube_access *access;
        int err;
        bool matches;
    } rows[] = {
        {"request.resourceAttributes.namespace == 'x'", &get_pod, 0, true},
        {"request.resourceAttributes.subresource == ''", &get_pod, 0, true},
        {"request.resourceAttributes.namespace == 'y'", &get_pod, 0, false},
        {"request.resourceAttributes.namespace == 'x'", &get_path, KVS_E_INVALID, false},
        {"has(request.resourceAttributes)", &get_path, 0, false},
        {"request.nonResourceAttributes.path.startsWith('/m')", &get_path, 0, true},
        {"'dev' in request.groups && size(request.extra) == 0", &get_path, 0, true},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct deciders *deciders = deciders_when(rows[i].condition);
        yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
        yyjson_mut_val *spec = review_access_spec(doc, &jane, rows[i].access);
        BUF(why);
        bool matches;

        assert_int_equal(decider_matches(deciders->items, spec, &matches, &why), rows[i].err);
        assert_int_equal(matches, rows[i].matches);
        assert_int_equal(why.len > 0, rows[i].err != 0);
        yyjson_mut_doc_free(doc);
        deciders_free(deciders);
    }
}

TEST(test_questions)
{
    struct buf want = text_of(
        "{'kind':'SubjectAccessReview','apiVersion':'authorization.k8s.io/v1beta1','metadata':"
        "{},'spec':{'resourceAttributes':{'namespace':'x','verb':'get',"
        "'version':'v1','resource':'pods','name':'p'},'user':'jane','group':['dev']}}");
    BUF(text);

    assert_int_equal(review_access_write("v1beta1", &jane, &get_pod, &text), 0);
    assert_true(view_equal(buf_view(&text), buf_view(&want)));
    buf_fini(&want);
}

TEST(test_answers)
{
    static const struct {
        const char *answer;
        int err;
        enum review_verdict verdict;
        const char *reason;
    } rows[] = {
        {"{'status':{'allowed':true}}", 0, REVIEW_ALLOWED, ""},
        {"{'status':{'allowed':false,'reason':'r'}}", 0, REVIEW_NO_OPINION, "r"},
        {"{'status':{'denied':true}}", 0, REVIEW_DENIED, ""},
        {"{'status':{'allowed':'true'}}", 0, REVIEW_NO_OPINION, ""},
        {"{'status':{'allowed':true,'denied':true}}", KVS_E_INVALID, 0,
         "webhook subject access review returned both allow and deny response"},
        {"{}", KVS_E_INVALID, 0, "the response has no status"},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct buf text = text_of(rows[i].answer);
        enum review_verdict verdict = 0;
        BUF(reason);

        assert_int_equal(review_access_read(buf_view(&text), &verdict, &reason), rows[i].err);
        assert_int_equal(verdict, rows[i].verdict);
        assert_true(view_equal_str(buf_view(&reason), rows[i].reason));
        buf_fini(&text);
    }
}
