#include "kube/object/cel/value.h"

#include "base/view.h"
#include "cel/function.h"

/* The value's node in the tree. Nothing here changes it, but yyjson's readers take no const. */
static yyjson_mut_val *tree(const struct cel_value *v)
{
    return (yyjson_mut_val *)v->u.ref.data;
}

static size_t tree_len(const struct cel_value *v)
{
    return unsafe_yyjson_get_len(tree(v));
}

/* Arrays are linked lists: walking to an item is work that costs do not count. */
enum { STEPS_SHARE = 16 };

static struct cel_value list_at(struct cel_run *run, const struct cel_value *v, size_t index)
{
    (void)cel_step(run, index / STEPS_SHARE); /* stops the run itself */
    return kube_cel_value(yyjson_mut_arr_get(tree(v), index));
}

static bool list_next(struct cel_run *run,
                      const struct cel_value *v,
                      struct cel_cursor *cursor,
                      struct cel_value *ret_key,
                      struct cel_value *ret_value)
{
    yyjson_mut_val *item = cursor->at == NULL ? yyjson_mut_arr_get_first(tree(v))
                                              : ((yyjson_mut_val *)cursor->at)->next;

    (void)run;
    if (cursor->index >= tree_len(v)) {
        return false;
    }
    cursor->at = item;
    *ret_key = cel_int((int64_t)cursor->index++);
    *ret_value = kube_cel_value(item);
    return true;
}

static bool map_find(struct cel_run *run,
                     const struct cel_value *v,
                     const struct cel_value *key,
                     struct cel_value *ret_value)
{
    yyjson_mut_val *member =
        key->kind == CEL_STRING ? kube_json_get_view(tree(v), key->u.text) : NULL;

    (void)cel_step(run, tree_len(v) / STEPS_SHARE); /* stops the run itself */
    if (member == NULL) {
        return false;
    }
    *ret_value = kube_cel_value(member);
    return true;
}

static bool map_next(struct cel_run *run,
                     const struct cel_value *v,
                     struct cel_cursor *cursor,
                     struct cel_value *ret_key,
                     struct cel_value *ret_value)
{
    yyjson_mut_obj_iter iter = yyjson_mut_obj_iter_with(tree(v));
    yyjson_mut_val *key;

    (void)run;
    if (cursor->at != NULL) {
        iter.cur = (yyjson_mut_val *)cursor->at;
        iter.idx = cursor->index;
    }
    key = yyjson_mut_obj_iter_next(&iter);
    if (key == NULL) {
        return false;
    }
    cursor->at = key;
    cursor->index = iter.idx;
    *ret_key = cel_string(kube_json_str(key));
    *ret_value = kube_cel_value(yyjson_mut_obj_iter_get_val(key));
    return true;
}

static const struct cel_class list_class = {
    .name = "list", .len = tree_len, .at = list_at, .next = list_next};
static const struct cel_class map_class = {
    .name = "map", .len = tree_len, .find = map_find, .next = map_next};

struct cel_value kube_cel_value(yyjson_mut_val *value)
{
    if (yyjson_mut_is_str(value)) {
        return cel_string(kube_json_str(value));
    }
    if (yyjson_mut_is_bool(value)) {
        return cel_bool(yyjson_mut_get_bool(value));
    }
    if (yyjson_mut_is_int(value)) {
        /* Numbers beyond an int64 are doubles to Kubernetes. */
        return yyjson_mut_is_uint(value) && yyjson_mut_get_uint(value) > INT64_MAX
                   ? cel_double((double)yyjson_mut_get_uint(value))
                   : cel_int(yyjson_mut_get_sint(value));
    }
    if (yyjson_mut_is_real(value)) {
        return cel_double(yyjson_mut_get_real(value));
    }
    if (yyjson_mut_is_arr(value)) {
        return (struct cel_value){.kind = CEL_LIST, .u.ref = {.class = &list_class, .data = value}};
    }
    if (yyjson_mut_is_obj(value)) {
        return (struct cel_value){.kind = CEL_MAP, .u.ref = {.class = &map_class, .data = value}};
    }
    return cel_null();
}
