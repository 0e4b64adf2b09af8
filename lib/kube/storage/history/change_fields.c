/* The fields in which two objects differ. */
#include <ctype.h>

#include "kube/object/json/list_index.h"
#include "kube/object/json/tree.h"
#include "kube/storage/history/change.h"

enum { FIELDS_BYTES = 1 << 20 };

struct walk {
    struct buf *to;
    size_t start;
    struct buf path;
    size_t n_fields;
    bool hides;
    bool is_cut;
};

static void compare(struct walk *w, yyjson_mut_val *a, yyjson_mut_val *b);

/* Deployment tools copy a Secret's values into annotations, so only a few fields are shown. */
static bool is_hidden(const struct walk *w)
{
    struct kvs_view path = buf_view(&w->path);

    return w->hides && !view_equal_str(path, "immutable") &&
           (!view_starts_with(path, "metadata.") || view_starts_with(path, "metadata.annotations"));
}

static void report(struct walk *w, yyjson_mut_val *a, yyjson_mut_val *b)
{
    w->is_cut = w->to->len - w->start > FIELDS_BYTES;
    if (w->is_cut) {
        return;
    }
    buf_append_str(w->to, w->n_fields++ == 0 ? "{\"path\":" : ",{\"path\":");
    buf_append_json(w->to, buf_view(&w->path));
    if (is_hidden(w)) {
        buf_printf(w->to, "%s%s,\"hidden\":true", a != NULL ? ",\"before\":null" : "",
                   b != NULL ? ",\"after\":null" : "");
    } else {
        history_write_value(w->to, ",\"before\":", a);
        history_write_value(w->to, ",\"after\":", b);
    }
    buf_append_u8(w->to, '}');
}

static void
compare_member(struct walk *w, struct kvs_view name, yyjson_mut_val *a, yyjson_mut_val *b)
{
    const unsigned char *text = name.data;
    size_t len = w->path.len;
    bool is_word = name.len > 0;

    for (size_t i = 0; i < name.len; i++) {
        is_word = is_word && (isalnum(text[i]) || text[i] == '_' || text[i] == '-');
    }
    if (is_word) {
        buf_printf(&w->path, "%s%.*s", len > 0 ? "." : "", PRINT_VIEW(name));
    } else {
        buf_append_u8(&w->path, '[');
        buf_append_json(&w->path, name);
        buf_append_u8(&w->path, ']');
    }
    compare(w, a, b);
    w->path.len = len;
}

static void compare_objects(struct walk *w, yyjson_mut_val *a, yyjson_mut_val *b)
{
    struct kube_tree_index index;

    if (kube_tree_index_init(&index, b) != 0) {
        w->to->failed = true;
        return;
    }
    JSON_EACH_KEY(key, a) {
        struct kube_tree_slot *slot = kube_tree_index_find(&index, kube_json_str(key));

        compare_member(w, kube_json_str(key), yyjson_mut_obj_iter_get_val(key),
                       slot == NULL ? NULL : kube_tree_slot_value(slot));
        if (slot != NULL) {
            slot->is_used = true;
        }
    }
    for (size_t i = 0; i < index.count; i++) {
        if (!index.slots[i].is_used) {
            compare_member(w, index.slots[i].name, NULL, kube_tree_slot_value(&index.slots[i]));
        }
    }
    kube_tree_index_fini(&index);
}

static bool has_unique_names(const struct kube_list_index *index)
{
    JSON_EACH(item, index->list) {
        if (kube_json_get_str(item, "name").len == 0 || kube_list_index_find(index, item) != item) {
            return false;
        }
    }
    return true;
}

/* The order matters for some lists, such as init containers, and names alone would not show it. */
static bool keeps_order(const struct kube_list_index *a, const struct kube_list_index *b)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(b->list);

    JSON_EACH(item, a->list) {
        yyjson_mut_val *other = kube_list_index_find(b, item);

        while (other != NULL && yyjson_mut_arr_iter_next(&at) != other) {
            if (!yyjson_mut_arr_iter_has_next(&at)) {
                return false;
            }
        }
    }
    return true;
}

static void compare_named(struct walk *w, yyjson_mut_val *a, yyjson_mut_val *b)
{
    struct kvs_view name = kube_json_get_str(a != NULL ? a : b, "name");
    size_t len = w->path.len;

    buf_printf(&w->path, "[%.*s]", PRINT_VIEW(name));
    (a != NULL && b != NULL ? compare : report)(w, a, b);
    w->path.len = len;
}

static void compare_lists(struct walk *w, yyjson_mut_val *a, yyjson_mut_val *b)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(b);
    size_t len = w->path.len;
    struct kube_list_index of_a;
    struct kube_list_index of_b;

    kube_list_index_init(&of_a, a, "name");
    kube_list_index_init(&of_b, b, "name");
    if (has_unique_names(&of_a) && has_unique_names(&of_b) && keeps_order(&of_a, &of_b)) {
        JSON_EACH(item, a) {
            compare_named(w, item, kube_list_index_find(&of_b, item));
        }
        JSON_EACH(item, b) {
            if (kube_list_index_find(&of_a, item) == NULL) {
                compare_named(w, NULL, item);
            }
        }
    } else if (yyjson_mut_arr_size(a) == yyjson_mut_arr_size(b)) {
        JSON_EACH(item, a) {
            buf_printf(&w->path, "[%zu]", JSON_INDEX(item));
            compare(w, item, yyjson_mut_arr_iter_next(&at));
            w->path.len = len;
        }
    } else {
        report(w, a, b);
    }
    kube_list_index_fini(&of_a);
    kube_list_index_fini(&of_b);
}

static void compare(struct walk *w, yyjson_mut_val *a, yyjson_mut_val *b)
{
    bool has_both = a != NULL && b != NULL;

    if (has_both ? yyjson_mut_is_obj(a) && yyjson_mut_is_obj(b)
                 : yyjson_mut_obj_size(a) + yyjson_mut_obj_size(b) > 0) {
        compare_objects(w, a, b);
    } else if (yyjson_mut_is_arr(a) && yyjson_mut_is_arr(b)) {
        compare_lists(w, a, b);
    } else if (has_both ? !kube_json_equal(a, b) : kube_json_is_set(a) || kube_json_is_set(b)) {
        report(w, a, b);
    }
}

bool history_write_fields(struct buf *to, yyjson_mut_val *before, yyjson_mut_val *after, bool hides)
{
    struct walk w = {.to = to, .start = to->len, .hides = hides};

    buf_append_str(to, ",\"fields\":[");
    compare(&w, before, after);
    buf_append_str(to, w.is_cut ? "],\"moreFields\":true" : "]");
    to->failed |= w.path.failed;
    buf_fini(&w.path);
    return w.n_fields > 0;
}
