#include "kube/object/patch/patch_three_way.h"

#include "kube/object/json/list_index.h"

/* NOLINTBEGIN(misc-no-recursion): objects are at most KUBE_JSON_DEPTH_MAX deep. */

static void add(struct kube_edit *e,
                yyjson_mut_val *patch,
                const char *prefix,
                struct kvs_view name,
                yyjson_mut_val *value)
{
    BUF(key);

    buf_append_str(&key, prefix);
    buf_append_view(&key, name);
    buf_append_u8(&key, 0);
    e->failed |=
        key.failed || !yyjson_mut_obj_add(
                          patch, yyjson_mut_strncpy(e->doc, (char *)key.data, key.len - 1), value);
}

static yyjson_mut_val *
diff_object(struct kube_edit *e, const struct kube_field *f, struct kube_three_way v)
{
    bool is_struct = f != NULL && f->shape != KUBE_SHAPE_MAP;
    yyjson_mut_val *patch = kube_patch_three_way(e, is_struct ? kube_field_message(f) : NULL, v);

    if (is_struct && (kube_field_rule(f)->strategy & KUBE_PATCH_RETAIN_KEYS) != 0 &&
        (!kube_json_is_empty(patch) ||
         yyjson_mut_obj_size(v.live) > yyjson_mut_obj_size(v.wanted))) {
        JSON_EACH_KEY(key, v.wanted) {
            if (kube_json_is_set(yyjson_mut_obj_iter_get_val(key))) {
                edit_append(e, patch, "$retainKeys", kube_json_copy(e->doc, key));
            }
        }
    }
    return patch;
}

/* The counterpart of an item of `own`. Items with the same key, such as port 53 with two
 * protocols, are paired in their order. */
static yyjson_mut_val *partner(const struct kube_list_index *own,
                               yyjson_mut_val *item,
                               const struct kube_list_index *others)
{
    yyjson_mut_val *first = kube_list_index_find(own, item);
    yyjson_mut_val *match = kube_list_index_find(others, item);
    size_t earlier = 0;

    if (first == item || first == NULL || match == NULL) {
        return match;
    }
    for (yyjson_mut_val *at = first; at != item; at = at->next) {
        earlier += kube_list_index_find(own, at) == first;
    }
    JSON_EACH(other, others->list) {
        if (kube_list_index_find(others, other) == match && earlier-- == 0) {
            return other;
        }
    }
    return NULL;
}

/* How a directive names an item. */
static yyjson_mut_val *name_item(struct kube_edit *e, yyjson_mut_val *item, const char *key)
{
    yyjson_mut_val *name = key == NULL ? kube_json_copy(e->doc, item) : edit_new(e);

    if (key != NULL) {
        edit_copy(e, name, key, kube_json_get(item, key));
    }
    return name;
}

static void diff_list(struct kube_edit *e,
                      const struct kube_field *f,
                      struct kube_three_way v,
                      yyjson_mut_val *patch)
{
    const char *key =
        kube_field_message(f) == NULL ? NULL : kube_string(kube_field_rule(f)->merge_key);
    struct kvs_view name = view_str(kube_field_name(f));
    yyjson_mut_val *changes = yyjson_mut_arr(e->doc);
    yyjson_mut_val *removed = yyjson_mut_arr(e->doc);
    yyjson_mut_val *order = yyjson_mut_arr(e->doc);
    yyjson_mut_arr_iter in_place = yyjson_mut_arr_iter_with(v.live);
    KVS_CLEANUP(kube_list_index_fini) struct kube_list_index applied = {0};
    KVS_CLEANUP(kube_list_index_fini) struct kube_list_index wanted = {0};
    KVS_CLEANUP(kube_list_index_fini) struct kube_list_index live = {0};
    bool has_moved = false;

    kube_list_index_init(&applied, v.applied, key);
    kube_list_index_init(&wanted, v.wanted, key);
    kube_list_index_init(&live, v.live, key);
    JSON_EACH(item, v.wanted) {
        const struct kube_three_way one = {partner(&wanted, item, &applied), item,
                                           partner(&wanted, item, &live)};
        yyjson_mut_val *change = one.live != NULL && key != NULL ? diff_object(e, f, one) : NULL;

        has_moved |= one.live != yyjson_mut_arr_iter_next(&in_place);
        edit_push(e, order, name_item(e, item, key));
        if (one.live == NULL) {
            edit_push(e, changes, kube_json_copy(e->doc, item));
        } else if (!kube_json_is_empty(change)) {
            edit_copy(e, change, key, kube_json_get(item, key));
            edit_push(e, changes, change);
        }
    }
    JSON_EACH(item, v.applied) {
        if (partner(&applied, item, &wanted) == NULL) {
            yyjson_mut_val *gone = name_item(e, item, key);

            if (key != NULL) {
                edit_text(e, gone, "$patch", VIEW_LITERAL("delete"));
            }
            edit_push(e, key != NULL ? changes : removed, gone);
        }
    }
    if (!kube_json_is_empty(order) && (has_moved || !kube_json_is_empty(changes))) {
        add(e, patch, "$setElementOrder/", name, order);
    }
    if (!kube_json_is_empty(changes)) {
        add(e, patch, "", name, changes);
    }
    if (!kube_json_is_empty(removed)) {
        add(e, patch, "$deleteFromPrimitiveList/", name, removed);
    }
}

yyjson_mut_val *
kube_patch_three_way(struct kube_edit *e, const struct kube_message *type, struct kube_three_way v)
{
    yyjson_mut_val *patch = edit_new(e);

    JSON_EACH_KEY(key, v.wanted) {
        struct kvs_view name = kube_json_str(key);
        const struct kube_field *f = type == NULL ? NULL : kube_field_named(type, name);
        unsigned strategy = f == NULL ? 0 : kube_field_rule(f)->strategy;
        const struct kube_three_way one = {kube_json_get_view(v.applied, name),
                                           yyjson_mut_obj_iter_get_val(key),
                                           kube_json_get_view(v.live, name)};

        if (yyjson_mut_is_obj(one.wanted) && yyjson_mut_is_obj(one.live) &&
            (strategy & KUBE_PATCH_REPLACE) == 0) {
            yyjson_mut_val *change = diff_object(e, f, one);

            if (!kube_json_is_empty(change)) {
                add(e, patch, "", name, change);
            }
        } else if (yyjson_mut_is_arr(one.wanted) && yyjson_mut_arr_size(one.live) > 0 &&
                   (strategy & KUBE_PATCH_MERGE) != 0) {
            diff_list(e, f, one, patch);
        } else if (one.live == NULL || !kube_json_equal(one.wanted, one.live)) {
            add(e, patch, "", name, kube_json_copy(e->doc, one.wanted));
        }
    }
    JSON_EACH_KEY(key, v.applied) {
        if (kube_json_get_view(v.wanted, kube_json_str(key)) == NULL) {
            add(e, patch, "", kube_json_str(key), yyjson_mut_null(e->doc));
        }
    }
    return patch;
}

/* NOLINTEND(misc-no-recursion) */
