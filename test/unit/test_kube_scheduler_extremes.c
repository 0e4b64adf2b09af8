/* The scheduler decides about valid objects with extreme values (extremes.h), and its books stay
 * in order. */
#include "scheduler_cases.h"

#include "extremes.h"
#include "json_doc.h"

struct outcomes {
    size_t n_placed;
    size_t n_preempting;
};

static void decide(void *ctx, const struct extreme_object *objects, size_t n)
{
    const struct sched_options options = {.seed = 1, .percentage_of_nodes = 100};
    DOC(doc) = kube_json_new(kube_json_heap());
    yyjson_mut_val *list = yyjson_mut_arr(doc);
    struct outcomes *outcomes = ctx;
    struct sched_decision d;
    struct sched *s;
    bool decided;

    for (size_t i = 0; i < n; i++) {
        assert_true(yyjson_mut_arr_append(list, kube_json_copy(doc, objects[i].json)));
    }
    assert_int_equal(sched_new(&options, &s), 0);
    apply_objects(s, list);
    assert_int_equal(sched_next(s, 0, &d, &decided), 0);
    outcomes->n_placed += decided && d.outcome != SCHED_FAILED;
    outcomes->n_preempting += decided && d.n_victims > 0;
    sched_check(s);
    sched_free(s);
}

TEST(no_decision_overflows)
{
    DOC(doc) = extremes_read("scheduler");

    JSON_EACH(scene, kube_json_get(yyjson_mut_doc_get_root(doc), "scenes")) {
        struct outcomes outcomes = {0};
        size_t n = extremes_run(doc, kube_json_get(scene, "objects"), decide, &outcomes);

        /* A scene whose pod is mostly refused early would test little. */
        assert_true(2 * (kube_json_get_bool(scene, "preempts") ? outcomes.n_preempting
                                                               : outcomes.n_placed) >
                    n);
    }
}
