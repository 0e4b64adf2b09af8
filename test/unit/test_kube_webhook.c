/* Which webhooks a request concerns; questions, and answers that are none. */
#include "kube/access/webhook/hooks.h"

#include <string.h>

#include "base/view.h"
#include "json_doc.h"
#include "kube/access/webhook/review.h"
#include "test_base.h"

#define RULE(operations, groups, versions, resources)                                              \
    "\"rules\":[{\"operations\":[" operations "],\"apiGroups\":[" groups                           \
    "],\"apiVersions\":[" versions "],\"resources\":[" resources "]}]"
#define ALL(resources) RULE("\"*\"", "\"*\"", "\"*\"", resources)

static struct kube_hooks hooks_of(const char *entry)
{
    struct kube_hooks hooks = {0};
    BUF(text);

    buf_printf(&text, "{\"webhooks\":[{\"name\":\"h\",%s}]}", entry);
    assert_int_equal(kube_hooks_add(&hooks, buf_view(&text)), 0);
    assert_int_equal(hooks.n, 1);
    return hooks;
}

/* "" for no match, else the version that is asked for. */
static const char *asked(const char *entry,
                         enum kube_hook_operation operation,
                         const char *group,
                         const char *version,
                         const char *plural,
                         const char *sub)
{
    struct kube_hooks hooks = hooks_of(entry);
    const struct kube_hook_request request = {
        .operation = operation,
        .resource = kube_resource_find(view_str(group), view_str(version), view_str(plural)),
        .subresource = sub,
        .has_namespace = true};
    const struct kube_resource *found;
    const char *answer = kube_hook_matches(&hooks.items[0], &request, &found) ? found->version : "";

    kube_hooks_clear(&hooks);
    return answer;
}

TEST(test_rules)
{
    static const struct {
        const char *entry;
        enum kube_hook_operation operation;
        const char *group;
        const char *version;
        const char *plural;
        const char *sub;
        const char *asked;
    } cases[] = {
        {ALL("\"pods\""), KUBE_HOOK_CREATE, "", "v1", "pods", "", "v1"},
        {ALL("\"pods\""), KUBE_HOOK_CREATE, "", "v1", "pods", "status", ""},
        {ALL("\"pods\""), KUBE_HOOK_CREATE, "", "v1", "configmaps", "", ""},
        {ALL("\"*\""), KUBE_HOOK_DELETE, "apps", "v1", "deployments", "", "v1"},
        {ALL("\"*\""), KUBE_HOOK_UPDATE, "apps", "v1", "deployments", "scale", ""},
        {ALL("\"*/*\""), KUBE_HOOK_UPDATE, "apps", "v1", "deployments", "scale", "v1"},
        {ALL("\"*/*\""), KUBE_HOOK_UPDATE, "apps", "v1", "deployments", "", "v1"},
        {ALL("\"*/scale\""), KUBE_HOOK_UPDATE, "apps", "v1", "deployments", "scale", "v1"},
        {ALL("\"*/scale\""), KUBE_HOOK_UPDATE, "apps", "v1", "deployments", "status", ""},
        {ALL("\"pods/*\""), KUBE_HOOK_UPDATE, "", "v1", "pods", "status", "v1"},
        {ALL("\"pods/*\""), KUBE_HOOK_UPDATE, "", "v1", "pods", "", "v1"},
        {ALL("\"pods/status\""), KUBE_HOOK_UPDATE, "", "v1", "pods", "status", "v1"},
        {ALL("\"pods/status\""), KUBE_HOOK_UPDATE, "", "v1", "pods", "", ""},
        {ALL("\"secrets\",\"pods\""), KUBE_HOOK_CREATE, "", "v1", "pods", "", "v1"},
        {ALL(""), KUBE_HOOK_CREATE, "", "v1", "pods", "", ""},
        {RULE("\"CREATE\"", "\"\"", "\"v1\"", "\"pods\""), KUBE_HOOK_CREATE, "", "v1", "pods", "",
         "v1"},
        {RULE("\"CREATE\"", "\"\"", "\"v1\"", "\"pods\""), KUBE_HOOK_UPDATE, "", "v1", "pods", "",
         ""},
        {RULE("\"CREATE\",\"UPDATE\"", "\"\"", "\"v1\"", "\"pods\""), KUBE_HOOK_UPDATE, "", "v1",
         "pods", "", "v1"},
        {RULE("\"DELETE\"", "\"\"", "\"v1\"", "\"pods\""), KUBE_HOOK_DELETE, "", "v1", "pods", "",
         "v1"},
        {RULE("\"CONNECT\"", "\"\"", "\"v1\"", "\"pods\""), KUBE_HOOK_CREATE, "", "v1", "pods", "",
         ""},
        {RULE("\"*\"", "\"apps\"", "\"v1\"", "\"*\""), KUBE_HOOK_CREATE, "", "v1", "pods", "", ""},
        {RULE("\"*\"", "\"apps\"", "\"v1beta1\"", "\"*\""), KUBE_HOOK_CREATE, "apps", "v1",
         "deployments", "", ""},
        /* another version of the same resource */
        {RULE("\"*\"", "\"autoscaling\"", "\"v1\"", "\"*\""), KUBE_HOOK_CREATE, "autoscaling", "v2",
         "horizontalpodautoscalers", "", "v1"},
        {RULE("\"*\"", "\"autoscaling\"", "\"v1\"", "\"*\"") ",\"matchPolicy\":\"Exact\"",
         KUBE_HOOK_CREATE, "autoscaling", "v2", "horizontalpodautoscalers", "", ""},
        {RULE("\"*\"", "\"autoscaling\"", "\"*\"", "\"*\""), KUBE_HOOK_CREATE, "autoscaling", "v2",
         "horizontalpodautoscalers", "", "v2"},
        {RULE("\"*\"", "\"events.k8s.io\"", "\"v1\"", "\"events\""), KUBE_HOOK_CREATE, "", "v1",
         "events", "", "v1"},
        /* scopes */
        {"\"rules\":[{\"operations\":[\"*\"],\"apiGroups\":[\"*\"],\"apiVersions\":[\"*\"],"
         "\"resources\":[\"*\"],\"scope\":\"Cluster\"}]",
         KUBE_HOOK_CREATE, "", "v1", "pods", "", ""},
        {"\"rules\":[{\"operations\":[\"*\"],\"apiGroups\":[\"*\"],\"apiVersions\":[\"*\"],"
         "\"resources\":[\"*\"],\"scope\":\"Cluster\"}]",
         KUBE_HOOK_CREATE, "", "v1", "nodes", "", "v1"},
        {"\"rules\":[{\"operations\":[\"*\"],\"apiGroups\":[\"*\"],\"apiVersions\":[\"*\"],"
         "\"resources\":[\"*\"],\"scope\":\"Namespaced\"}]",
         KUBE_HOOK_CREATE, "", "v1", "nodes", "", ""},
        {"\"rules\":[]", KUBE_HOOK_CREATE, "", "v1", "pods", "", ""},
        {"\"rules\":null", KUBE_HOOK_CREATE, "", "v1", "pods", "", ""},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        print_message("%s %s %s\n", cases[i].plural, cases[i].sub, cases[i].entry);
        assert_string_equal(asked(cases[i].entry, cases[i].operation, cases[i].group,
                                  cases[i].version, cases[i].plural, cases[i].sub),
                            cases[i].asked);
    }
}

static yyjson_mut_val *tree(yyjson_mut_doc *doc, const char *json)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_val *value = NULL;

    if (json != NULL) {
        assert_int_equal(kube_json_read_into(doc, view_str(json), &limits, &value, NULL), 0);
    }
    return value;
}

TEST(test_selectors)
{
#define LABELS(labels) "{\"metadata\":{\"labels\":{" labels "}}}"
    static const struct {
        const char *selectors;
        const char *plural;
        const char *namespace_label; /* "team"; NULL: there is no namespace */
        const char *object;
        const char *old;
        bool matches;
    } cases[] = {
        {"", "pods", "a", LABELS(""), NULL, true},
        {"\"objectSelector\":{\"matchLabels\":{\"x\":\"1\"}},", "pods", "a", LABELS("\"x\":\"1\""),
         NULL, true},
        {"\"objectSelector\":{\"matchLabels\":{\"x\":\"1\"}},", "pods", "a", LABELS("\"x\":\"2\""),
         NULL, false},
        {"\"objectSelector\":{\"matchLabels\":{\"x\":\"1\"}},", "pods", "a", LABELS("\"x\":\"2\""),
         LABELS("\"x\":\"1\""), true},
        {"\"objectSelector\":{\"matchLabels\":{\"x\":\"1\"}},", "pods", "a", NULL,
         LABELS("\"x\":\"1\""), true},
        {"\"namespaceSelector\":{\"matchLabels\":{\"team\":\"a\"}},", "pods", "a", LABELS(""), NULL,
         true},
        {"\"namespaceSelector\":{\"matchLabels\":{\"team\":\"a\"}},", "pods", "b", LABELS(""), NULL,
         false},
        {"\"namespaceSelector\":{\"matchLabels\":{\"team\":\"a\"}},", "nodes", NULL, LABELS(""),
         NULL, true},
        {"\"namespaceSelector\":{\"matchLabels\":{\"team\":\"a\"}},", "namespaces", NULL,
         LABELS("\"team\":\"a\""), NULL, true},
        {"\"namespaceSelector\":{\"matchLabels\":{\"team\":\"a\"}},", "namespaces", NULL,
         LABELS("\"team\":\"b\""), NULL, false},
        {"\"namespaceSelector\":{\"matchExpressions\":[{\"key\":\"team\",\"operator\":\"NotIn\","
         "\"values\":[\"a\"]}]},",
         "pods", "a", LABELS(""), NULL, false},
        /* One that cannot be read guards everything. */
        {"\"objectSelector\":{\"matchExpressions\":[{\"key\":\"x\",\"operator\":\"Near\"}]},",
         "pods", "a", LABELS(""), NULL, true},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct kube_label label = {
            VIEW_LITERAL("team"),
            view_str(cases[i].namespace_label == NULL ? "" : cases[i].namespace_label)};
        DOC(doc) = kube_json_new(kube_json_heap());
        const struct kube_hook_request request = {
            .resource = kube_resource_find(view_str(""), view_str("v1"), view_str(cases[i].plural)),
            .subresource = "",
            .namespace_labels = &label,
            .n_namespace_labels = cases[i].namespace_label != NULL,
            .has_namespace = cases[i].namespace_label != NULL,
            .object = tree(doc, cases[i].object),
            .old = tree(doc, cases[i].old)};
        const struct kube_resource *found;
        struct kube_hooks hooks;
        char entry[600];

        print_message("%s\n", cases[i].selectors);
        (void)snprintf(entry, sizeof entry, "%s%s", cases[i].selectors, ALL("\"*\""));
        hooks = hooks_of(entry);
        assert_int_equal(kube_hook_matches(&hooks.items[0], &request, &found), cases[i].matches);
        kube_hooks_clear(&hooks);
    }
}

/* Who wants another version gets it when somebody has converted the objects; what a subresource
 * has instead of the object is the same in all. */
TEST(test_shapes)
{
    const struct kube_resource *own = kube_resource_find(view_str("autoscaling"), view_str("v1"),
                                                         view_str("horizontalpodautoscalers"));
    const struct kube_resource *other = kube_resource_find(view_str("autoscaling"), view_str("v2"),
                                                           view_str("horizontalpodautoscalers"));
    const struct kube_resource scale = {.group = "autoscaling", .version = "v1", .kind = "Scale"};
    DOC(doc) = kube_json_new(kube_json_heap());
    const struct kube_hook_shape made = {.resource = other, .object = tree(doc, "{\"a\":1}")};
    struct kube_hook_request request = {
        .resource = own, .subresource = "", .object = tree(doc, "{}"), .old = tree(doc, "{}")};
    struct kube_hook_shape shape;

    assert_true(kube_hook_shape_of(&request, own, &shape));
    assert_ptr_equal(shape.object, request.object);
    assert_ptr_equal(shape.old, request.old);
    assert_false(kube_hook_shape_of(&request, other, &shape));
    request.shapes = &made;
    assert_true(kube_hook_shape_of(&request, other, &shape));
    assert_ptr_equal(shape.object, made.object);
    assert_null(shape.old);
    request.type = &scale;
    assert_true(kube_hook_shape_of(&request, other, &shape));
    assert_ptr_equal(shape.object, request.object);
}

/* A question names the kind of its object, which may be another than the resource's. */
TEST(test_kinds)
{
    const struct kube_resource eviction = {.group = "policy", .version = "v1", .kind = "Eviction"};
    const struct kube_hook_request request = {
        .operation = KUBE_HOOK_CREATE,
        .resource = kube_resource_find(view_str(""), view_str("v1"), view_str("pods")),
        .subresource = "eviction",
        .type = &eviction};
    const struct kube_review review = {
        .request = &request, .resource = request.resource, .uid = "u", .name = VIEW_LITERAL("p")};
    BUF(text);

    assert_int_equal(kube_review_write(&review, &text), 0);
    buf_append_u8(&text, 0);
    assert_false(text.failed);
    assert_non_null(
        strstr((const char *)text.data,
               "\"kind\":{\"group\":\"policy\",\"version\":\"v1\",\"kind\":\"Eviction\"},"
               "\"resource\":{\"group\":\"\",\"version\":\"v1\",\"resource\":\"pods\"},"
               "\"subResource\":\"eviction\","));
}

static struct kube_status
answer_of(const struct kube_hook *hook, const char *body, int err, const char *text)
{
    DOC(doc) = kube_json_new(kube_json_heap());
    struct kube_review_answer answer;
    struct kube_status status;
    BUF(warnings);
    BUF(why);

    print_message("%s\n", body);
    kube_status_init(&status);
    assert_int_equal(
        kube_review_read(hook, "u", view_str(body), doc, &answer, &warnings, &status, &why), err);
    assert_true(view_equal_str(buf_view(err == KVS_E_INVALID ? &status.message : &why), text));
    return status;
}

TEST(test_answers)
{
#define REVIEW(response)                                                                           \
    "{\"kind\":\"AdmissionReview\",\"apiVersion\":\"admission.k8s.io/v1\",\"response\":" response  \
    "}"
#define NO_ANSWER "received invalid webhook response: "
    static const struct {
        const char *body;
        int err;
        const char *text; /* of the status, or why it is none */
    } cases[] = {
        {REVIEW("{\"uid\":\"u\",\"allowed\":true}"), 0, ""},
        {REVIEW("{\"uid\":\"u\",\"allowed\":true,\"patchType\":\"JSONPatch\",\"patch\":\"W10=\"}"),
         0, ""},
        {REVIEW("{\"uid\":\"u\",\"allowed\":false}"), KVS_E_INVALID,
         "admission webhook \"h\" denied the request without explanation"},
        {REVIEW("{\"uid\":\"u\"}"), KVS_E_INVALID,
         "admission webhook \"h\" denied the request without explanation"},
        {REVIEW("{\"uid\":\"u\",\"allowed\":false,\"status\":{\"message\":\"no\",\"code\":403}}"),
         KVS_E_INVALID, "admission webhook \"h\" denied the request: no"},
        {REVIEW("{\"uid\":\"u\",\"allowed\":false,\"status\":{\"reason\":\"Why\"}}"), KVS_E_INVALID,
         "admission webhook \"h\" denied the request: Why"},
        {REVIEW("{\"uid\":\"v\",\"allowed\":true}"), KVS_E_MALFORMED,
         NO_ANSWER "expected response.uid=\"u\", got \"v\""},
        {REVIEW("{\"uid\":\"u\",\"allowed\":1}"), KVS_E_MALFORMED,
         NO_ANSWER "response.allowed is neither true nor false"},
        {REVIEW("null"), KVS_E_MALFORMED, NO_ANSWER "webhook response was absent"},
        {REVIEW("{\"uid\":\"u\",\"allowed\":true,\"patch\":\"W10=\"}"), KVS_E_MALFORMED,
         NO_ANSWER "webhook returned response.patch but not response.patchType"},
        {REVIEW("{\"uid\":\"u\",\"allowed\":true,\"patchType\":\"JSONPatch\"}"), KVS_E_MALFORMED,
         NO_ANSWER "webhook returned response.patchType but not response.patch"},
        {REVIEW("{\"uid\":\"u\",\"allowed\":true,\"patchType\":\"X\",\"patch\":\"W10=\"}"),
         KVS_E_MALFORMED, "unsupported patch type \"X\""},
        {REVIEW("{\"uid\":\"u\",\"allowed\":true,\"patchType\":\"JSONPatch\",\"patch\":\"?\"}"),
         KVS_E_MALFORMED, NO_ANSWER "the patch is not a JSON patch"},
        {"{\"kind\":\"A\",\"apiVersion\":\"b\",\"response\":{\"uid\":\"u\"}}", KVS_E_MALFORMED,
         NO_ANSWER "expected webhook response of admission.k8s.io/v1, Kind=AdmissionReview, got b, "
                   "Kind=A"},
        {"{}", KVS_E_MALFORMED, NO_ANSWER "webhook response was absent"},
        {"[]", KVS_E_MALFORMED, NO_ANSWER "the response is not a JSON object"},
        {"<html>", KVS_E_MALFORMED, NO_ANSWER "the response is not a JSON object"},
        {"", KVS_E_MALFORMED, NO_ANSWER "the response is not a JSON object"},
    };
    const struct kube_hook hook = {.name = VIEW_LITERAL("h"), .mutates = true};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct kube_status status = answer_of(&hook, cases[i].body, cases[i].err, cases[i].text);

        kube_status_fini(&status);
    }
}

/* Reason and details are for programs, which are told as much as by the webhook itself. */
TEST(test_refusals)
{
    const struct kube_hook hook = {.name = VIEW_LITERAL("h")};
    struct kube_status status = answer_of(
        &hook,
        REVIEW(
            "{\"uid\":\"u\",\"status\":{\"code\":429,\"reason\":\"To\\\"o\",\"message\":\"m\","
            "\"details\":{"
            "\"name\":\"n\",\"kind\":\"k\",\"retryAfterSeconds\":7,\"causes\":[{\"reason\":\"r\","
            "\"message\":\"c\",\"field\":\"f\"}]}}}"),
        KVS_E_INVALID, "admission webhook \"h\" denied the request: m");
    BUF(text);

    kube_status_write(&status, &text);
    assert_true(view_equal_str(
        buf_view(&text),
        "{\"kind\":\"Status\",\"apiVersion\":\"v1\",\"metadata\":{},\"status\":\"Failure\","
        "\"message\":\"admission webhook \\\"h\\\" denied the request: m\",\"reason\":\"To\\\"o\","
        "\"details\":{\"name\":\"n\",\"kind\":\"k\",\"causes\":[{\"reason\":\"r\",\"message\":"
        "\"c\","
        "\"field\":\"f\"}],\"retryAfterSeconds\":7},\"code\":429}"));
    kube_status_fini(&status);
}

/* Those who only know the older AdmissionReview are asked in it, and may leave out more. */
TEST(test_older_reviews)
{
    struct kube_hooks hooks = hooks_of("\"admissionReviewVersions\":[\"v7\",\"v1beta1\",\"v1\"]");
    struct kube_status status =
        answer_of(&hooks.items[0], "{\"response\":{\"allowed\":true}}", 0, "");

    assert_true(hooks.items[0].wants_beta);
    kube_status_fini(&status);
    kube_hooks_clear(&hooks);
}
