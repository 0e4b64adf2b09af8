/* Merges the requirements on each key of a long selector, so that matching a label takes a few
 * binary searches however many requirements name its key. */
#include <stdlib.h>
#include <string.h>

#include "base/view.h"
#include "kube/object/select/label_selector_int.h"

static enum kube_label_op merge_class(enum kube_label_op op)
{
    if (op == KUBE_LABEL_EQUALS || op == KUBE_LABEL_DOUBLE_EQUALS) {
        return KUBE_LABEL_IN;
    }
    return op == KUBE_LABEL_NOT_EQUALS ? KUBE_LABEL_NOT_IN : op;
}

static int merge_compare(const void *a, const void *b)
{
    const struct kube_label_requirement *x = a;
    const struct kube_label_requirement *y = b;
    int order = view_compare(x->key, y->key);

    return order != 0 ? order : (int)x->op - (int)y->op;
}

/* Gives run[0] the values that are in at least `need` of the `n` requirements. */
static int
merge_values(struct arena *arena, struct kube_label_requirement *run, size_t n, size_t need)
{
    struct kvs_view *all;
    size_t total = 0;
    size_t kept = 0;

    for (size_t i = 0; i < n; i++) {
        total += run[i].n_values;
    }
    all = arena_calloc(arena, total, sizeof *all);
    if (all == NULL) {
        return KVS_E_NOMEM;
    }
    total = 0;
    for (size_t i = 0; i < n; i++) {
        for (size_t v = 0; v < run[i].n_values; v++) {
            if (v == 0 || !view_equal(run[i].values[v - 1], run[i].values[v])) {
                all[total++] = run[i].values[v];
            }
        }
    }
    qsort(all, total, sizeof *all, label_selector_compare_views);
    for (size_t first = 0, end = 0; first < total; first = end) {
        while (end < total && view_equal(all[first], all[end])) {
            end++;
        }
        if (end - first >= need) {
            all[kept++] = all[first];
        }
    }
    run->values = all;
    run->n_values = kept;
    return 0;
}

/* Makes run[0] equivalent to all `n` requirements, which have the same key and operator. */
static int merge_run(struct arena *arena, struct kube_label_requirement *run, size_t n)
{
    if (n > 1 && (run->op == KUBE_LABEL_IN || run->op == KUBE_LABEL_NOT_IN)) {
        return merge_values(arena, run, n, run->op == KUBE_LABEL_IN ? n : 1);
    }
    for (size_t i = 1; i < n; i++) {
        if ((run->op == KUBE_LABEL_GREATER && run[i].number > run->number) ||
            (run->op == KUBE_LABEL_LESS && run[i].number < run->number)) {
            run->number = run[i].number;
        }
    }
    return 0;
}

int label_selector_merge(struct kube_label_selector *s)
{
    struct kube_label_requirement *merged = arena_calloc(&s->arena, s->count, sizeof *merged);

    if (merged == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < s->count; i++) {
        merged[i] = s->items[i];
        merged[i].op = merge_class(merged[i].op);
    }
    qsort(merged, s->count, sizeof *merged, merge_compare);
    for (size_t first = 0, end = 0; first < s->count; first = end) {
        int err;

        while (end < s->count && merge_compare(&merged[first], &merged[end]) == 0) {
            end++;
        }
        err = merge_run(&s->arena, &merged[first], end - first);
        if (err != 0) {
            return err;
        }
        merged[s->n_merged++] = merged[first];
    }
    s->merged = merged;
    return 0;
}
