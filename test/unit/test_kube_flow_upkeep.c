/* What the server makes of flow schemas and priority levels that exist. */
#include "kube_json_text.h"

#include "base/attr.h"
#include "json_doc.h"
#include "kube/access/flow/upkeep.h"
#include "kube/object/kinds/policy/flow_standard.h"
#include "kube/object/kinds/strategy.h"
#include "kube_expect.h"

/* A standard object, changed. `spec` NULL: it is as this release wants it. */
static const struct {
    const char *what;
    const char *plural;
    const char *name;
    const char *metadata;
    const char *spec;
    const char *annotation; /* afterwards */
    bool changes;
    bool replaced; /* the specification */
} cases[] = {
    {"as it should be", "flowschemas", "probes",
     "'annotations':{'apf.kubernetes.io/autoupdate-spec':'true'},'generation':1", NULL, "true",
     false, false},
    {"from an earlier release", "flowschemas", "probes",
     "'annotations':{'apf.kubernetes.io/autoupdate-spec':'true'},'generation':4",
     "{'matchingPrecedence':7}", "true", true, true},
    {"never changed", "flowschemas", "probes", "'generation':1", "{'matchingPrecedence':7}", "true",
     true, true},
    {"an administrator's", "flowschemas", "probes", "'generation':2", "{'matchingPrecedence':7}",
     "false", true, false},
    {"an administrator's, and said so", "flowschemas", "probes",
     "'annotations':{'apf.kubernetes.io/autoupdate-spec':'F'},'generation':2",
     "{'matchingPrecedence':7}", "F", false, false},
    {"mandatory", "flowschemas", "exempt",
     "'annotations':{'apf.kubernetes.io/autoupdate-spec':'false'},'generation':2",
     "{'matchingPrecedence':7}", "true", true, true},
    {"seats of the exempt level", "prioritylevelconfigurations", "exempt",
     "'annotations':{'apf.kubernetes.io/autoupdate-spec':'true'},'generation':2",
     "{'type':'Exempt','exempt':{'nominalConcurrencyShares':9,'lendablePercent':50}}", "true",
     false, false},
};

TEST(test_revise)
{
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        BUF(text);
        BUF(spec);
        DOC(doc) = NULL;
        yyjson_mut_val *object;
        bool changed;
        size_t n;

        assert_true(kube_flow_standard_find(cases[i].plural, view_str(cases[i].name), &n));
        kube_flow_standard_spec(n, &spec);
        buf_printf(&text, "{'metadata':{'name':'%s',%s},'spec':%.*s}", cases[i].name,
                   cases[i].metadata, cases[i].spec == NULL ? (int)spec.len : 1000,
                   cases[i].spec == NULL ? (const char *)spec.data : cases[i].spec);
        buf_append_u8(&text, 0);
        doc = doc_of((const char *)text.data);
        object = yyjson_mut_doc_get_root(doc);
        assert_int_equal(kube_flow_standard_revise(n, doc, object, &changed), 0);
        buf_clear(&text);
        assert_int_equal(kube_json_write(&text, kube_json_get(object, "spec")), 0);
        if (changed != cases[i].changes ||
            (cases[i].spec != NULL &&
             view_equal(buf_view(&text), buf_view(&spec)) != cases[i].replaced) ||
            !kube_json_is(kube_json_get(kube_json_get(object, "metadata"), "annotations"),
                          KUBE_FLOW_AUTOUPDATE, cases[i].annotation)) {
            fail_msg("%s: %d, %.*s", cases[i].what, changed, (int)text.len, (char *)text.data);
        }
    }
}

static const struct {
    const char *name;
    const char *annotation;
    bool goes;
} left_over[] = {{"probes", "true", false},
                 {"old", "true", true},
                 {"old", "1", true},
                 {"old", "false", false},
                 {"old", "yes", false}};

TEST(test_left_over)
{
    for (size_t i = 0; i < ARRAY_LEN(left_over); i++) {
        BUF(text);
        DOC(doc) = NULL;

        buf_printf(&text,
                   "{'metadata':{'name':'%s','annotations':{'" KUBE_FLOW_AUTOUPDATE "':'%s'}}}",
                   left_over[i].name, left_over[i].annotation);
        buf_append_u8(&text, 0);
        doc = doc_of((const char *)text.data);
        assert_int_equal(kube_flow_is_left_over("flowschemas", yyjson_mut_doc_get_root(doc)),
                         left_over[i].goes);
    }
}

/* A new standard object is valid, and its defaults are in it already. */
TEST(test_standard_is_valid)
{
    struct kube_flow_standard s;

    for (size_t i = 0; kube_flow_standard_at(i, &s); i++) {
        DOC(doc) = kube_json_new(kube_json_heap());
        yyjson_mut_val *object = kube_flow_standard_new(i, doc);
        yyjson_mut_val *before = kube_json_copy(doc, object);
        const struct kube_change change = {
            .resource = kube_resource_find(view_str("flowcontrol.apiserver.k8s.io"), view_str("v1"),
                                           view_str(s.plural)),
            .doc = doc,
            .now = VIEW_LITERAL("2026-01-01T00:00:00Z")};
        struct kube_errors errors;
        BUF(text);

        kube_errors_init(&errors);
        assert_int_equal(kube_strategy_default(&change, object), 0);
        kube_strategy_validate(&change, object, &errors);
        kube_errors_print(&errors, &text);
        assert_text(&text, "");
        assert_true(kube_json_equal(before, object));
        kube_errors_fini(&errors);
    }
}

TEST(test_dangling)
{
    DOC(doc) = doc_of("{'metadata':{'name':'s'},'spec':{'priorityLevelConfiguration':{"
                      "'name':'l'}}}");
    yyjson_mut_val *schema = yyjson_mut_doc_get_root(doc);
    const struct kvs_view now = VIEW_LITERAL("2026-01-01T00:00:00Z");
    yyjson_mut_val *status;
    BUF(text);
    bool no_memory;

    status = kube_flow_dangling(doc, schema, false, now, &no_memory);
    assert_int_equal(kube_json_write(&text, status), 0);
    assert_text(
        &text,
        "{\"apiVersion\":\"flowcontrol.apiserver.k8s.io/v1\",\"kind\":\"FlowSchema\","
        "\"metadata\":{\"name\":\"s\"},\"status\":{\"conditions\":[{"
        "\"lastTransitionTime\":\"2026-01-01T00:00:00Z\",\"type\":\"Dangling\","
        "\"status\":\"True\",\"reason\":\"NotFound\",\"message\":\"This FlowSchema references the "
        "PriorityLevelConfiguration object named \\\"l\\\" but there is no such "
        "object\"}]}}");
    assert_true(yyjson_mut_obj_add_val(doc, schema, "status", kube_json_get(status, "status")));
    assert_null(kube_flow_dangling(doc, schema, false, now, &no_memory));
    assert_non_null(kube_flow_dangling(doc, schema, true, now, &no_memory));
}
