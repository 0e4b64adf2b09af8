/* The enum keyword of a schema. */
#include "base/alloc.h"
#include "base/view.h"
#include "kube/object/custom/go_value.h"
#include "kube/object/custom/judge.h"

static bool equals(yyjson_mut_val *value, yyjson_val *wanted);

static bool list_equals(yyjson_mut_val *list, yyjson_val *wanted)
{
    yyjson_arr_iter other = yyjson_arr_iter_with(wanted);

    if (yyjson_mut_arr_size(list) != yyjson_arr_size(wanted)) {
        return false;
    }
    JSON_EACH(value, list) {
        if (!equals(value, yyjson_arr_iter_next(&other))) {
            return false;
        }
    }
    return true;
}

static bool object_equals(yyjson_mut_val *object, yyjson_val *wanted)
{
    if (yyjson_mut_obj_size(object) != yyjson_obj_size(wanted)) {
        return false;
    }
    JSON_EACH_KEY(key, object) {
        yyjson_val *other =
            yyjson_obj_getn(wanted, yyjson_mut_get_str(key), yyjson_mut_get_len(key));

        if (other == NULL || !equals(yyjson_mut_obj_iter_get_val(key), other)) {
            return false;
        }
    }
    return true;
}

static bool equals(yyjson_mut_val *value, yyjson_val *wanted)
{
    if (yyjson_mut_get_type(value) != yyjson_get_type(wanted)) {
        return false;
    }
    switch (yyjson_get_type(wanted)) {
    case YYJSON_TYPE_STR:
        return view_equal(kube_json_str(value),
                          view_make(yyjson_get_str(wanted), yyjson_get_len(wanted)));
    case YYJSON_TYPE_NUM:
        return kube_compare_numbers(value, wanted) == 0;
    case YYJSON_TYPE_BOOL:
        return yyjson_mut_get_bool(value) == yyjson_get_bool(wanted);
    case YYJSON_TYPE_ARR:
        return list_equals(value, wanted);
    case YYJSON_TYPE_OBJ:
        return object_equals(value, wanted);
    default:
        return true;
    }
}

/* Strings unquoted, other values as JSON. NULL if out of memory. */
static const char *enum_text(struct arena *a, yyjson_val *value)
{
    char *json;
    const char *copy;
    size_t len;

    if (yyjson_is_str(value)) {
        return yyjson_get_str(value);
    }
    json = yyjson_val_write_opts(value, 0, kube_json_heap(), &len, NULL);
    copy = json == NULL ? NULL : arena_strndup(a, json, len);
    kvs_free(json);
    return copy;
}

static void
refuse_enum(struct kube_errors *errors, const struct kube_subject *s, yyjson_val *allowed)
{
    yyjson_arr_iter it = yyjson_arr_iter_with(allowed);
    size_t n = yyjson_arr_size(allowed);
    ARENA(arena);
    const char **texts;
    BUF(value);
    bool is_complete;

    texts = arena_calloc(&arena, n, sizeof *texts);
    is_complete = texts != NULL;
    for (size_t i = 0; is_complete && i < n; i++) {
        texts[i] = enum_text(&arena, yyjson_arr_iter_next(&it));
        is_complete = texts[i] != NULL;
    }
    if (is_complete) {
        kube_errors_not_supported(errors, s->path, kube_go_bad_value(&value, s->value), texts, n);
        kube_judge_unrepeat(errors);
    }
    errors->failed = errors->failed || !is_complete || value.failed;
}

void kube_judge_enum(const struct kube_judge *j,
                     const struct kube_node *node,
                     const struct kube_subject *s,
                     struct kube_verdict *verdict)
{
    yyjson_val *allowed = node->rules == NULL ? NULL : node->rules->values;
    yyjson_arr_iter it = yyjson_arr_iter_with(allowed);
    yyjson_val *value;

    if (allowed == NULL) {
        return;
    }
    while ((value = yyjson_arr_iter_next(&it)) != NULL) {
        if (equals(s->value, value)) {
            return;
        }
    }
    verdict->is_invalid = true;
    if (j->errors != NULL) {
        refuse_enum(j->errors, s, allowed);
    }
}
