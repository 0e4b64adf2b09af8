/* What kubelets say their nodes use, and what is made of it: two pages in, objects out. */
#include "kube/api/usage/usage.h"

#include "kube_json_text.h"

#include "base/attr.h"
#include "kube_expect.h"

#define NOW_S  1600000200
#define NOW_MS (NOW_S * INT64_C(1000))

static struct kube_item *item_of(const char *plural, const char *key, const char *json)
{
    const struct kube_resource *r =
        kube_resource_find(view_str(""), view_str("v1"), view_str(plural));
    struct buf text = text_of(json);
    struct kube_item *item;

    assert_int_equal(kube_item_new(r, view_str(key), view_str((const char *)text.data), 7, &item),
                     0);
    buf_fini(&text);
    return item;
}

static struct usage_page *read_page(const char *text, const struct usage_page *last)
{
    struct usage_page *page;

    assert_int_equal(usage_page_read(view_str(text), NOW_MS, last, &page), 0);
    return page;
}

/* CPU seconds and the time in milliseconds behind 1600000000. */
#define CPU(container, seconds, at)                                                                \
    "container_cpu_usage_seconds_total{container=\"" container                                     \
    "\",namespace=\"n\",pod=\"p\"} " seconds " 1600000" at "\n"
#define MEMORY(container, bytes)                                                                   \
    "container_memory_working_set_bytes{container=\"" container                                    \
    "\",namespace=\"n\",pod=\"p\"} " bytes " 1600000100000\n"
#define BEGAN(container, at)                                                                       \
    "container_start_time_seconds{container=\"" container "\",namespace=\"n\",pod=\"p\"} " at "\n"
#define NODE(seconds, at)                                                                          \
    "node_cpu_usage_seconds_total " seconds " 1600000" at "\nnode_memory_working_set_bytes 2048\n"

static const struct {
    const char *what;
    const char *before; /* NULL: there was no page */
    const char *now;
    const char *pod;  /* its containers; NULL: no figures */
    const char *node; /* its use */
} cases[] = {
    {"two pages ten seconds apart", CPU("a", "5", "100000") MEMORY("a", "1") NODE("10", "100000"),
     CPU("a", "7.5", "110000") MEMORY("a", "1048576") NODE("12", "110000"),
     "[{'name':'a','usage':{'cpu':'250m','memory':'1Mi'}}]", "{'cpu':'200m','memory':'2Ki'}"},
    {"one page", NULL, CPU("a", "7.5", "110000") MEMORY("a", "1") NODE("12", "110000"), NULL, NULL},
    {"numbers as Go writes them", CPU("a", "1e+06", "100000") MEMORY("a", "1"),
     CPU("a", "1.000001e+06", "110000") MEMORY("a", "1.5e+06"),
     "[{'name':'a','usage':{'cpu':'100m','memory':'1500000'}}]", NULL},
    {"the kubelet has not measured anew", CPU("a", "5", "100000") MEMORY("a", "1"),
     CPU("a", "5", "100000") MEMORY("a", "1"), NULL, NULL},
    {"one container has no figures yet", CPU("a", "5", "100000") MEMORY("a", "1"),
     CPU("a", "6", "110000") MEMORY("a", "1") CPU("b", "6", "110000") MEMORY("b", "1"), NULL, NULL},
    {"one container has ended",
     CPU("a", "5", "100000") MEMORY("a", "1") CPU("b", "6", "100000") MEMORY("b", "1"),
     CPU("a", "6", "110000") MEMORY("a", "1"), "[{'name':'a','usage':{'cpu':'100m','memory':'1'}}]",
     NULL},
    {"in order of names, whatever the order of lines",
     CPU("b", "5", "100000") MEMORY("a", "1") MEMORY("b", "2") CPU("a", "5", "100000"),
     MEMORY("b", "2") CPU("a", "6", "110000") MEMORY("a", "1") CPU("b", "5", "110000"),
     "[{'name':'a','usage':{'cpu':'100m','memory':'1'}},{'name':'b','usage':{'cpu':'0','memory':"
     "'2'}}]",
     NULL},
    {"started anew between the pages",
     CPU("a", "50", "100000") MEMORY("a", "1") BEGAN("a", "1.6e9"),
     CPU("a", "1", "110000") MEMORY("a", "1") BEGAN("a", "1.600000105e9"), NULL, NULL},
    {"young enough to count from its start", NULL,
     CPU("a", "1", "120000") MEMORY("a", "1") BEGAN("a", "1600000100"),
     "[{'name':'a','usage':{'cpu':'50m','memory':'1'}}]", NULL},
    {"too young for that", NULL, CPU("a", "1", "105000") MEMORY("a", "1") BEGAN("a", "1600000100"),
     NULL, NULL},
    {"too old for that", NULL, CPU("a", "1", "199000") MEMORY("a", "1") BEGAN("a", "1600000100"),
     NULL, NULL},
    {"no memory", CPU("a", "5", "100000"), CPU("a", "6", "110000"), NULL, NULL},
    {"lines that cannot be read are skipped",
     "# HELP x y\n\nx\ncontainer_cpu_usage_seconds_total{\ncontainer_cpu_usage_seconds_total{a=\n"
     "container_cpu_usage_seconds_total{a=\"\\\nnode_cpu_usage_seconds_total\n"
     "node_cpu_usage_seconds_total NaN\nnode_cpu_usage_seconds_total -1\n" NODE("1", "100000"),
     "node_cpu_usage_seconds_total +Inf\nnode_cpu_usage_seconds_total_more 7\n" NODE("2", "110000"),
     NULL, "{'cpu':'100m','memory':'2Ki'}"},
    {"a time after the year 2262", NODE("1", "100000"), NODE("2", "1100000"), NULL, NULL},
    {"a rate that does not fit", NODE("1", "100000"), NODE("9e9", "100001"), NULL,
     "{'cpu':'1G','memory':'2Ki'}"},
    {"CPU time that has become less", NODE("9", "100000"), NODE("2", "110000"), NULL, NULL},
};

static void
check_member(const char *what, const struct buf *got, const char *name, const char *want)
{
    yyjson_mut_doc *doc;
    BUF(member);

    assert_false(got->failed);
    assert_int_equal(got->len > 0, want != NULL);
    if (want != NULL) {
        struct buf text = text_of(want);
        const struct kube_json_limits limits = kube_json_limits_default();

        assert_int_equal(kube_json_read(buf_view(got), &limits, kube_json_heap(), &doc, NULL), 0);
        assert_int_equal(
            kube_json_write(&member, kube_json_get(yyjson_mut_doc_get_root(doc), name)), 0);
        buf_append_u8(&member, 0);
        if (strcmp((const char *)member.data, (const char *)text.data) != 0) {
            fail_msg("%s: %s, not %s", what, (const char *)member.data, (const char *)text.data);
        }
        yyjson_mut_doc_free(doc);
        buf_fini(&text);
    }
}

TEST(figures)
{
    struct kube_item *pod = item_of("pods", "n/p", "{'metadata':{'name':'p','namespace':'n'}}");
    struct kube_item *node = item_of("nodes", "x", "{'metadata':{'name':'x'}}");

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct usage_page *before =
            cases[i].before == NULL ? NULL : read_page(cases[i].before, NULL);
        struct usage_page *now = read_page(cases[i].now, before);
        BUF(of_pod);
        BUF(of_node);

        usage_page_free(before);
        assert_int_equal(usage_write_pod(now, pod, "v1beta1", NOW_S, &of_pod),
                         cases[i].pod != NULL);
        assert_int_equal(usage_write_node(now, node, "v1beta1", NOW_S, &of_node),
                         cases[i].node != NULL);
        assert_int_equal(usage_page_is_complete(now), cases[i].node != NULL);
        check_member(cases[i].what, &of_pod, "containers", cases[i].pod);
        check_member(cases[i].what, &of_node, "usage", cases[i].node);
        usage_page_free(now);
    }
    kube_item_unref(pod);
    kube_item_unref(node);
}

TEST(objects)
{
    struct kube_item *pod = item_of(
        "pods", "n/p", "{'metadata':{'name':'p','namespace':'n','labels':{'a':'1','b':''}}}");
    struct usage_page *before = read_page(CPU("a", "5", "100000") MEMORY("a", "1"), NULL);
    struct usage_page *now = read_page(CPU("a", "6", "115250") MEMORY("a", "1"), before);
    struct buf want = text_of(
        "{'kind':'PodMetrics','apiVersion':'metrics.k8s.io/v1beta1','metadata':{'name':'p',"
        "'namespace':'n','creationTimestamp':'2020-09-13T12:30:00Z','labels':{'a':'1','b':''}},"
        "'timestamp':'2020-09-13T12:28:35Z','window':'15.25s','containers':[{'name':'a',"
        "'usage':{'cpu':'65573770n','memory':'1'}}]}");
    BUF(got);

    assert_true(usage_write_pod(now, pod, "v1beta1", NOW_S, &got));
    assert_text(&got, (const char *)want.data);
    buf_fini(&want);
    usage_page_free(before);
    usage_page_free(now);
    kube_item_unref(pod);
}
