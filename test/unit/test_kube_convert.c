/* Versions of one resource: events under two names, autoscalers v1 and v2; what stays of the one
 * when it is written as the other. */
#include "kube/object/kinds/convert.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "kube/object/codec/proto.h"
#include "kube_json_text.h"

static const struct kube_resource *
resource(const char *group, const char *version, const char *kind)
{
    const struct kube_resource *r =
        kube_resource_by_kind(view_str(group), view_str(version), view_str(kind));

    assert_non_null(r);
    return r;
}

static yyjson_mut_val *read_into(yyjson_mut_doc *doc, const char *quoted)
{
    struct kube_json_limits limits = kube_json_limits_default();
    struct buf text = text_of(quoted);
    yyjson_mut_val *value;

    assert_int_equal(kube_json_read_into(doc, buf_view(&text), &limits, &value, NULL), 0);
    buf_fini(&text);
    return value;
}

static void test_storage(void **state)
{
    const struct kube_resource *v1 = resource("autoscaling", "v1", "HorizontalPodAutoscaler");
    const struct kube_resource *v2 = resource("autoscaling", "v2", "HorizontalPodAutoscaler");
    const struct kube_resource *events = resource("events.k8s.io", "v1", "Event");
    const struct kube_resource *core = resource("", "v1", "Event");
    const struct kube_resource *pods = resource("", "v1", "Pod");
    yyjson_mut_doc *doc = doc_of("{'apiVersion':'autoscaling/v1'}");

    (void)state;
    assert_ptr_equal(kube_resource_storage(v1), v2);
    assert_ptr_equal(kube_resource_storage(v2), v2);
    assert_ptr_equal(kube_resource_storage(events), core);
    assert_ptr_equal(kube_resource_storage(pods), pods);
    assert_ptr_equal(kube_convert_version(v2, yyjson_mut_doc_get_root(doc)), v1);
    yyjson_mut_doc_free(doc);
}

#define CPU(part, more, n)                                                                         \
    "{'type':'Resource','resource':{'name':'cpu','" part "':{" more "'averageUtilization':" n "}}" \
    "}"
#define PODS "{'type':'Pods','pods':{'metric':{'name':'m'}}}"

static const struct {
    const char *group;
    const char *kind;
    const char *from_group;
    const char *from;
    const char *to;
    const char *object;
    const char *kept; /* NULL: none */
    const char *wanted;
} cases[] = {
    {"events.k8s.io", "Event", "", "v1", "v1",
     "{'apiVersion':'v1','kind':'Event','involvedObject':{'name':'a'},'message':'m','count':3,"
     "'type':'Normal'}",
     NULL,
     "{'apiVersion':'events.k8s.io/v1','kind':'Event','type':'Normal','regarding':{'name':'a'},"
     "'note':'m','deprecatedCount':3}"},
    {"", "Event", "events.k8s.io", "v1", "v1",
     "{'apiVersion':'events.k8s.io/v1','kind':'Event','reportingController':'c','note':'m'}", NULL,
     "{'apiVersion':'v1','kind':'Event','message':'m','reportingComponent':'c'}"},
    {"autoscaling", "HorizontalPodAutoscaler", "autoscaling", "v2", "v1",
     "{'apiVersion':'autoscaling/v2','spec':{'maxReplicas':4,'metrics':[" PODS
     "," CPU("target", "'type':'Utilization',", "80") "]},'status':{'currentMetrics':[" CPU(
         "current", "", "7") "],'conditions':[]}}",
     NULL,
     "{'apiVersion':'autoscaling/v1','spec':{'maxReplicas':4,'targetCPUUtilizationPercentage':80},"
     "'status':{'currentCPUUtilizationPercentage':7},'metadata':{'annotations':{"
     "'autoscaling.alpha.kubernetes.io/current-metrics':'[{\\'type\\':\\'Resource\\',"
     "\\'resource\\':{\\'name\\':\\'cpu\\',\\'currentAverageUtilization\\':7,"
     "\\'currentAverageValue\\':\\'0\\'}}]','autoscaling.alpha.kubernetes.io/metrics':"
     "'[{\\'type\\':\\'Pods\\',\\'pods\\':{\\'metricName\\':\\'m\\',"
     "\\'targetAverageValue\\':\\'0\\'}}]'}}}"},
    {"autoscaling", "HorizontalPodAutoscaler", "autoscaling", "v1", "v2",
     "{'apiVersion':'autoscaling/v1','spec':{'maxReplicas':4,'targetCPUUtilizationPercentage':90}}",
     "{'spec':{'behavior':{'scaleUp':{}},'metrics':[" CPU("target", "", "80") "," PODS "]}}",
     "{'apiVersion':'autoscaling/v2','spec':{'maxReplicas':4,'metrics':[" CPU(
         "target", "'type':'Utilization',", "90") "," PODS "],'behavior':{'scaleUp':{}}},"
                                                  "'status':{}}"},
};

static void test_convert(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
        yyjson_mut_val *object = read_into(doc, cases[i].object);
        yyjson_mut_val *wanted = read_into(doc, cases[i].wanted);
        yyjson_mut_val *kept = cases[i].kept == NULL ? NULL : read_into(doc, cases[i].kept);

        assert_int_equal(kube_convert(doc, object,
                                      resource(cases[i].from_group, cases[i].from, cases[i].kind),
                                      resource(cases[i].group, cases[i].to, cases[i].kind), kept),
                         0);
        if (!kube_json_equal(object, wanted)) {
            assert_json(object, cases[i].wanted);
        }
        yyjson_mut_doc_free(doc);
    }
}

static void test_items(void **state)
{
    const struct kube_resource *core = resource("", "v1", "Event");
    const struct kube_resource *events = resource("events.k8s.io", "v1", "Event");
    struct buf text = text_of("{'kind':'Event','apiVersion':'v1','metadata':{'name':'e',"
                              "'namespace':'ns'},'involvedObject':{},'message':'hello'}");
    struct kube_item *item;
    struct kube_item *same;
    struct kube_item *other;

    (void)state;
    assert_int_equal(kube_item_new(core, view_str("ns/e"), buf_view(&text), 7, &item), 0);
    assert_int_equal(kube_convert_item(core, item, &same), 0);
    assert_ptr_equal(same, item);
    assert_int_equal(kube_convert_item(events, item, &other), 0);
    assert_non_null(
        memmem(kube_item_json(other).data, kube_item_json(other).len, "\"note\":\"hello\"", 14));
    assert_int_equal(other->revision, 7);
    kube_item_unref(other);
    kube_item_unref(same);
    kube_item_unref(item);
    buf_fini(&text);
}

/* A value that kube-apiserver has written is an item like any other. */
static void test_protobuf_values(void **state)
{
    const struct kube_resource *r = resource("", "v1", "ConfigMap");
    yyjson_mut_doc *doc = doc_of("{'kind':'ConfigMap','apiVersion':'v1','metadata':{'name':'c'"
                                 "},'data':{'a':'b'}}");
    const struct kube_kind *kind = kube_kind_find_api(view_str("v1"), view_str("ConfigMap"));
    struct kube_item *item;
    struct buf value;

    (void)state;
    buf_init(&value);
    assert_int_equal(
        kube_proto_encode(&value, kube_kind_message(kind), yyjson_mut_doc_get_root(doc)), 0);
    assert_int_equal(kube_item_new(r, view_str("ns/c"), buf_view(&value), 9, &item), 0);
    assert_non_null(memmem(kube_item_json(item).data, kube_item_json(item).len, "\"a\":\"b\"", 7));
    assert_int_equal(kube_item_proto(item), 0);
    assert_true(item->proto.len > 0);
    kube_item_unref(item);
    value.len -= 20; /* cut off */
    assert_int_equal(kube_item_new(r, view_str("ns/c"), buf_view(&value), 9, &item),
                     KVS_E_MALFORMED);
    buf_fini(&value);
    yyjson_mut_doc_free(doc);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_storage),
        cmocka_unit_test(test_convert),
        cmocka_unit_test(test_items),
        cmocka_unit_test(test_protobuf_values),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
