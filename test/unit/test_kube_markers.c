/* Validation by the generated markers alone, and invalid values as JSON. */
#include "kube/object/kinds/markers.h"

#include "kube/object/meta/go_value.h"
#include "kube_refused.h"

TEST(test_markers)
{
    static const struct sample samples[] = {
        {.resource = "v1/replicationcontrollers",
         .object = "{'spec':{'replicas':-1}}",
         .expected = "spec.replicas: Invalid value: -1: must be greater than or equal to 0"},
        {.resource = "v1/replicationcontrollers",
         .object = "{'spec':{'replicas':-1,'minReadySeconds':1}}",
         .old = "{'spec':{'replicas':-1}}",
         .expected = ""},
        {.resource = "rbac.authorization.k8s.io/v1/roles",
         .object = "{'rules':[{'verbs':['get']},{}]}",
         .expected = "rules[1].verbs: Required value"},
        {.resource = "node.k8s.io/v1/runtimeclasses",
         .object = "{'handler':'a.b'}",
         .expected = "handler: Invalid value: \"a.b\": must not contain dots"},
        {.resource = "node.k8s.io/v1/runtimeclasses",
         .object = "{'handler':'a'}",
         .old = "{'handler':'b'}",
         .expected = "handler: Invalid value: \"a\": field is immutable"},
        {.resource = "resource.k8s.io/v1/resourceslices",
         .object = "{'spec':{'devices':[{'bindingConditions':['a','b','c','d','e']}]}}",
         .expected = "spec.devices[0].bindingConditions: Too many: 5: must have at most 4 items"},
        {.resource = "flowcontrol.apiserver.k8s.io/v1/prioritylevelconfigurations",
         .object = "{'spec':{'type':'Limited','limited':{'limitResponse':{'type':'Reject'}}}}",
         .expected = ""},
    };

    for (size_t i = 0; i < ARRAY_LEN(samples); i++) {
        const struct sample *s = &samples[i];
        struct kube_change change = {.resource = resource_of(s->resource),
                                     .doc = kube_json_new(kube_json_heap())};
        struct kube_errors errors;
        BUF(got);

        change.old = s->old == NULL ? NULL : object_of(&change, s->old, false);
        kube_errors_init(&errors);
        markers_validate(&change, object_of(&change, s->object, false), &errors);
        kube_errors_print(&errors, &got);
        buf_append_u8(&got, 0);
        assert_string_equal(got.data, s->expected);
        kube_errors_fini(&errors);
        yyjson_mut_doc_free(change.doc);
    }
}

TEST(test_go_values)
{
    static const char *const samples[][2] = {
        {"[]string{\"a\\\"}\", \"b\"}", "[\"a\\\"}\",\"b\"]"},
        {"[]string(nil)", "null"},
        {"map[string]string{\"a\":\"b\", \"c\":\"\"}", "{\"a\":\"b\",\"c\":\"\"}"},
        {"intstr.IntOrString{Type:0, IntVal:-3, StrVal:\"\"}", "-3"},
        {"core.Taint{Key:\"k\", TimeAdded:<nil>}", "{\"Key\":\"k\",\"TimeAdded\":null}"},
        {"v1.Owner{APIVersion:\"v1\", Controller:(*bool)(nil), UID:\"u\"}",
         "{\"apiVersion\":\"v1\",\"uid\":\"u\"}"},
        {"[{\"a\":1}]", "[{\"a\":1}]"},
        {"[]string{\"cut", "[]string{\"cut"},
    };

    for (size_t i = 0; i < ARRAY_LEN(samples); i++) {
        BUF(got);

        kube_go_value_to_json(view_str(samples[i][0]), &got);
        buf_append_u8(&got, 0);
        assert_string_equal(got.data, samples[i][1]);
    }
}
