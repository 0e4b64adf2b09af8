/* Where pods go: the cases of scheduler/. */
#include "scheduler_cases.h"

#include <dirent.h>
#include <stdlib.h>

struct run {
    const char *file;
    yyjson_mut_doc *doc;
    yyjson_mut_val *nodes; /* of the file: for cases that have none */
    size_t n_cases;
    size_t n_failed;
    struct buf got;
};

static int compare_views(const void *a, const void *b)
{
    return view_compare(*(const struct kvs_view *)a, *(const struct kvs_view *)b);
}

/* "a b c", in order. */
static void names_print(struct buf *to, struct kvs_view *names, size_t n)
{
    qsort(names, n, sizeof *names, compare_views);
    for (size_t i = 0; i < n; i++) {
        buf_append_str(to, i > 0 ? " " : "");
        buf_append_view(to, names[i]);
    }
}

static void list_print(struct buf *to, yyjson_mut_val *list)
{
    struct kvs_view names[64];
    size_t n = yyjson_mut_arr_size(list);

    assert_true(n <= 64);
    for (size_t i = 0; i < n; i++) {
        names[i] = kube_json_str(yyjson_mut_arr_get(list, i));
    }
    names_print(to, names, n);
}

/* "; claims: data=pv logs=": the second one's volume has to be made. */
static void choices_print(struct buf *to, const struct sched_decision *d)
{
    buf_append_str(to, d->outcome == SCHED_PREPARE ? "; claims:" : "");
    for (size_t i = 0; i < d->n_choices; i++) {
        struct kvs_view claim = d->choices[i].claim;
        size_t namespace_len = sizeof "default/" - 1;

        buf_printf(to, " %.*s=%.*s", (int)(claim.len - namespace_len),
                   (const char *)claim.data + namespace_len, (int)d->choices[i].volume.len,
                   (const char *)d->choices[i].volume.data);
    }
}

/* What came out, in the words of a case: "best: a b", "victims: x y on a", or the message. */
static void decision_print(struct buf *to, const struct sched *s, const struct sched_decision *d)
{
    struct kvs_view names[64];
    size_t n = d->outcome != SCHED_FAILED ? sched_best_count(s) : d->n_victims;

    assert_true(n <= 64);
    if (d->outcome != SCHED_FAILED) {
        for (size_t i = 0; i < n; i++) {
            names[i] = sched_best_node(s, i);
        }
        buf_append_str(to, "best: ");
        names_print(to, names, n);
        choices_print(to, d);
    } else if (d->n_victims > 0) {
        for (size_t i = 0; i < n; i++) {
            names[i] = d->victims[i].uid;
        }
        buf_append_str(to, "victims: ");
        names_print(to, names, n);
        buf_append_str(to, " on ");
        buf_append_view(to, d->node);
    } else {
        buf_append_view(to, d->message);
    }
}

static void expected_print(struct buf *to, yyjson_mut_val *c, size_t n_nodes)
{
    if (kube_json_get(c, "best") != NULL) {
        buf_append_str(to, "best: ");
        list_print(to, kube_json_get(c, "best"));
        if (kube_json_get(c, "claims") != NULL) {
            buf_append_str(to, "; claims: ");
            buf_append_view(to, kube_json_get_str(c, "claims"));
        }
    } else if (kube_json_get(c, "victims") != NULL) {
        buf_append_str(to, "victims: ");
        list_print(to, kube_json_get(c, "victims"));
        buf_append_str(to, " on ");
        buf_append_view(to, kube_json_get_str(c, "at"));
    } else if (kube_json_get(c, "why") != NULL) {
        buf_printf(to, "0/%zu nodes are available: ", n_nodes);
        buf_append_view(to, kube_json_get_str(c, "why"));
        buf_append_str(to, ". preemption: ");
    } else {
        buf_append_view(to, kube_json_get_str(c, "message"));
    }
}

static void case_check(struct run *r, yyjson_mut_val *c, size_t n_nodes)
{
    struct buf expected;
    struct kvs_view got = buf_view(&r->got);

    buf_init(&expected);
    expected_print(&expected, c, n_nodes);
    assert_true(expected.len > 0);
    if (kube_json_get(c, "why") != NULL && got.len > expected.len) {
        got.len = expected.len; /* What preemption says is the business of its own cases. */
    }
    if (!view_equal(got, buf_view(&expected))) {
        struct kvs_view name = kube_json_get_str(c, "case");

        print_error("%s: %.*s\n  expected %.*s\n  got      %.*s\n", r->file, (int)name.len,
                    (const char *)name.data, (int)expected.len, (char *)expected.data,
                    (int)r->got.len, (char *)r->got.data);
        r->n_failed++;
    }
    buf_fini(&expected);
}

static void case_run(struct run *r, yyjson_mut_val *c)
{
    const struct kube_gates gates = {.minor = (uint8_t)kube_json_get_int(c, "minor", 0)};
    struct sched_options options = {
        .seed = r->n_cases, .percentage_of_nodes = 100, .gates = &gates};
    yyjson_mut_val *nodes = kube_json_get(c, "nodes");
    struct sched_decision d;
    struct sched *s;
    bool decided;

    nodes = nodes != NULL ? nodes : r->nodes;
    assert_int_equal(sched_new(&options, &s), 0);
    apply_objects(s, kube_json_get(c, "objects"));
    apply_short(s, r->doc, SCHED_NODE, nodes);
    apply_short(s, r->doc, SCHED_POD, kube_json_get(c, "pods"));
    apply(s, SCHED_POD, pod_of(r->doc, kube_json_get(c, "pod")));
    buf_clear(&r->got);
    assert_int_equal(sched_next(s, 0, &d, &decided), 0);
    if (decided) {
        decision_print(&r->got, s, &d);
    } else {
        buf_append_str(&r->got, "nothing");
    }
    sched_check(s);
    case_check(r, c, yyjson_mut_arr_size(nodes));
    sched_free(s);
    r->n_cases++;
}

static void file_run(struct run *r, const char *path)
{
    yyjson_mut_arr_iter it;
    yyjson_mut_val *cases;
    yyjson_mut_val *c;

    r->file = strrchr(path, '/') + 1;
    r->doc = cases_read(path);
    r->nodes = kube_json_get(yyjson_mut_doc_get_root(r->doc), "nodes");
    cases = kube_json_get(yyjson_mut_doc_get_root(r->doc), "cases");
    assert_true(yyjson_mut_arr_size(cases) > 0);
    it = yyjson_mut_arr_iter_with(cases);
    while ((c = yyjson_mut_arr_iter_next(&it)) != NULL) {
        case_run(r, c);
    }
    yyjson_mut_doc_free(r->doc);
}

static void cases(void **state)
{
    DIR *folder = opendir(SCHEDULER_CASES);
    struct run r = {0};
    struct dirent *entry;

    (void)state;
    assert_non_null(folder);
    buf_init(&r.got);
    while ((entry = readdir(folder)) != NULL) {
        char path[4096];

        if (strstr(entry->d_name, ".yaml") != NULL) {
            (void)snprintf(path, sizeof path, "%s/%s", SCHEDULER_CASES, entry->d_name);
            file_run(&r, path);
        }
    }
    (void)closedir(folder);
    buf_fini(&r.got);
    print_message("%zu cases\n", r.n_cases);
    assert_int_equal(r.n_failed, 0);
    assert_true(r.n_cases >= 250);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(cases),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
