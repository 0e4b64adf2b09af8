/* Lists of type set and map: no two items, or no two items' keys, are the same. */
#include <stdlib.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/object/custom/go_value.h"
#include "kube/object/custom/judge.h"

/* Items are compared by their text, as errors print it. */
struct item {
    struct kvs_view text;
    size_t begin; /* offset in `texts`, which may still grow */
    size_t index;
    bool is_repeat;
};

struct items {
    struct item *items;
    size_t n;
    struct buf texts;
};

static int compare_texts(const void *a, const void *b)
{
    const struct item *x = a;
    const struct item *y = b;
    int order = view_compare(x->text, y->text);

    if (order != 0) {
        return order;
    }
    return x->index < y->index ? -1 : x->index > y->index;
}

static int compare_indexes(const void *a, const void *b)
{
    const struct item *x = a;
    const struct item *y = b;

    return x->index < y->index ? -1 : x->index > y->index;
}

static int compare_names(const void *a, const void *b)
{
    return view_compare(*(const struct kvs_view *)a, *(const struct kvs_view *)b);
}

/* NULL if out of memory. The caller frees the list. */
static struct kvs_view *sorted_keys(const char *keys, size_t *ret_n)
{
    struct kvs_view *names;
    struct kvs_view name;
    size_t n = 0;

    for (const char *at = keys; view_next_item(&at, &name);) {
        n++;
    }
    names = kvs_calloc(n + 1, sizeof *names);
    if (names == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < n; i++) {
        (void)view_next_item(&keys, &names[i]);
    }
    qsort(names, n, sizeof *names, compare_names);
    *ret_n = n;
    return names;
}

/* The item's keys as a map. */
static void print_keys(struct buf *to, const struct kvs_view *names, size_t n, yyjson_mut_val *item)
{
    const char *between = "";

    buf_append_str(to, "map[string]interface {}{");
    for (size_t i = 0; i < n; i++) {
        yyjson_mut_val *value = kube_json_get_view(item, names[i]);

        if (value != NULL) {
            buf_append_str(to, between);
            buf_append_json(to, names[i]);
            buf_append_str(to, ":");
            kube_go_value(to, value);
            between = ", ";
        }
    }
    buf_append_str(to, "}");
}

/* Reads all items and prints their keys, or the whole items if `keys` is NULL. */
static int items_init(struct items *all, yyjson_mut_val *list, const char *keys)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    size_t n_names = 0;
    struct kvs_view *names = keys == NULL ? NULL : sorted_keys(keys, &n_names);

    buf_init(&all->texts);
    all->n = yyjson_mut_arr_size(list);
    all->items = kvs_calloc(all->n + 1, sizeof *all->items);
    if (all->items == NULL || (keys != NULL && names == NULL)) {
        kvs_free(names);
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < all->n; i++) {
        yyjson_mut_val *value = yyjson_mut_arr_iter_next(&it);

        all->items[i] = (struct item){.begin = all->texts.len, .index = i};
        if (keys == NULL) {
            kube_go_value(&all->texts, value);
        } else {
            print_keys(&all->texts, names, n_names, value);
        }
        all->items[i].text.len = all->texts.len - all->items[i].begin;
    }
    kvs_free(names);
    for (size_t i = 0; i < all->n && !all->texts.failed; i++) {
        all->items[i].text.data = all->texts.data + all->items[i].begin;
    }
    return all->texts.failed ? KVS_E_NOMEM : 0;
}

static bool items_find_repeats(struct items *all)
{
    bool is_found = false;

    qsort(all->items, all->n, sizeof *all->items, compare_texts);
    for (size_t i = 1; i < all->n; i++) {
        struct item *item = &all->items[i];
        bool is_same = view_equal(item[-1].text, item->text);

        item->is_repeat = is_same && (i == 1 || !view_equal(item[-2].text, item->text));
        is_found = is_found || is_same;
    }
    return is_found;
}

static void items_fini(struct items *all)
{
    buf_fini(&all->texts);
    kvs_free(all->items);
}

bool kube_list_has_repeats(struct kube_errors *errors, yyjson_mut_val *list)
{
    struct items all;
    int err = items_init(&all, list, NULL);
    bool is_found = err == 0 && items_find_repeats(&all);

    if (err != 0 && errors != NULL) {
        errors->failed = true;
    }
    items_fini(&all);
    return is_found;
}

static void report_repeats(struct kube_errors *errors,
                           const struct items *all,
                           yyjson_mut_val *list,
                           const char *keys,
                           const struct kube_path *path)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);

    for (size_t i = 0; i < all->n; i++) {
        yyjson_mut_val *value = yyjson_mut_arr_iter_next(&it);
        struct kube_path at = kube_path_index(path, i);

        if (all->items[i].is_repeat) {
            kube_errors_duplicate(errors, &at,
                                  keys == NULL && yyjson_mut_is_str(value)
                                      ? kube_bad_string(kube_json_str(value))
                                      : kube_bad_text(all->items[i].text));
        }
    }
}

/* Items of a map have to be objects, or null. */
static bool
check_objects(struct kube_errors *errors, yyjson_mut_val *list, const struct kube_path *path)
{
    struct buf text;

    JSON_EACH(value, list) {
        struct kube_path at = kube_path_index(path, JSON_INDEX(value));

        if (!yyjson_mut_is_obj(value) && !yyjson_mut_is_null(value)) {
            buf_init(&text);
            kube_errors_invalid(errors, &at, kube_go_bad_value(&text, value),
                                "must be an object for an array of list-type map");
            errors->failed = errors->failed || text.failed;
            buf_fini(&text);
            return false;
        }
    }
    return true;
}

static void judge_list(struct kube_errors *errors,
                       const struct kube_node *node,
                       yyjson_mut_val *list,
                       const struct kube_path *path)
{
    const char *keys = node->list_type == KUBE_LIST_MAP ? node->list_keys : NULL;
    struct items all;

    if ((keys != NULL && !check_objects(errors, list, path)) || yyjson_mut_arr_size(list) < 2) {
        return;
    }
    if (items_init(&all, list, keys) != 0) {
        errors->failed = true;
    } else if (items_find_repeats(&all)) {
        qsort(all.items, all.n, sizeof *all.items, compare_indexes);
        report_repeats(errors, &all, list, keys, path);
    }
    items_fini(&all);
}

void kube_judge_lists(struct kube_errors *errors,
                      const struct kube_node *node,
                      yyjson_mut_val *value,
                      const struct kube_path *path)
{
    if (yyjson_mut_is_arr(value) &&
        (node->list_type == KUBE_LIST_SET || node->list_type == KUBE_LIST_MAP)) {
        judge_list(errors, node, value, path);
    }
    kube_judge_parts(kube_judge_lists, errors, node, value, path);
}
