/* The scheduler keeps a deleted namespace only while it has pods. */
#include "kube/control/scheduler/scheduler_int.h"
#include "kube_json_text.h"

static void change(struct sched *s, enum sched_kind kind, const char *key, const char *json)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = NULL;
    BUF(text);

    if (json != NULL) {
        text = text_of(json);
        assert_int_equal(kube_json_read(buf_view(&text), &limits, kube_json_heap(), &doc, NULL), 0);
    }
    assert_int_equal(sched_apply(s, kind, view_str(key), yyjson_mut_doc_get_root(doc), 0), 0);
    yyjson_mut_doc_free(doc);
}

TEST(test_deleted_namespaces_are_freed)
{
    static const char labelled[] = "{'metadata':{'labels':{'a':'b'}}}";
    const struct sched_options options = {.seed = 1};
    struct sched *s;

    assert_int_equal(sched_new(&options, &s), 0);
    change(s, SCHED_NAMESPACE, "a", labelled);
    change(s, SCHED_NAMESPACE, "b", labelled);
    change(s, SCHED_NAMESPACE, "c", labelled);
    change(s, SCHED_POD, "a/p",
           "{'metadata':{'namespace':'a','name':'p','uid':'u'},'spec':{'nodeName':'n'}}");
    change(s, SCHED_NAMESPACE, "a", NULL);
    assert_int_equal(s->namespaces.count, 3);
    change(s, SCHED_POD, "a/p", NULL);
    change(s, SCHED_NAMESPACE, "b", NULL);
    assert_int_equal(s->namespaces.count, 1);
    sched_free(s);
}
