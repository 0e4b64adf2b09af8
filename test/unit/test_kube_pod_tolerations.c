/* Which toleration matches a taint: in a pod's JSON, and in its parsed form. */
#include "kube/object/pod/needs.h"
#include "kube_json_text.h"

TEST(test_tolerations)
{
    static const struct kube_taint taint = {{"k", 1}, {"v", 1}, KUBE_EFFECT_NO_EXECUTE};
    static const struct {
        const char *tolerations;
        int first; /* index of the first match; -1: none */
    } cases[] = {
        {"[]", -1},
        {"[{'operator':'Exists'}]", 0},
        {"[{'key':'k','operator':'Exists'}]", 0},
        {"[{'key':'other','operator':'Exists'}]", -1},
        {"[{'key':'k','value':'v'}]", 0},
        {"[{'key':'k'}]", -1},
        {"[{'key':'k','operator':'Equal','value':'other'}]", -1},
        {"[{'operator':'Exists','effect':'NoSchedule'}]", -1},
        {"[{'key':'k','value':'v','effect':'NoSchedule'},{'operator':'Exists'},{'value':'v'}]", 1},
        /* Validation refuses the next two. The results are those of Kubernetes' ToleratesTaint. */
        {"[{'value':'v'}]", 0},
        {"[{'key':'k','operator':'In','value':'v'},{'key':'k','value':'v'}]", 1},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        yyjson_mut_doc *doc = doc_of(cases[i].tolerations);
        yyjson_mut_val *list = yyjson_mut_doc_get_root(doc);
        yyjson_mut_val *expected = NULL;
        struct kube_needs *needs;

        if (cases[i].first >= 0) {
            expected = yyjson_mut_arr_get(list, (size_t)cases[i].first);
        }
        assert_int_equal(kube_needs_make(NULL, NULL, NULL, list, &needs), 0);
        if (kube_tolerations_find(list, &taint) != expected ||
            kube_needs_tolerate(needs, &taint) != (expected != NULL)) {
            fail_msg("%s", cases[i].tolerations);
        }
        kube_needs_unref(needs);
        yyjson_mut_doc_free(doc);
    }
}
