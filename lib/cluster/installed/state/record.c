#include "cluster/installed/state/record.h"

#include "kube/object/json/lists.h"

static yyjson_mut_val *copy_or(yyjson_mut_val *value, const char *otherwise)
{
    return value != NULL ? json_copy(value) : jsonf("%s", otherwise);
}

static bool has_type(yyjson_mut_val *value, enum record_type type)
{
    switch (type) {
    case RECORD_TEXT:
    case RECORD_DECIMAL:
        return yyjson_mut_is_str(value);
    case RECORD_BOOL:
        return yyjson_mut_is_bool(value);
    case RECORD_NUMBER:
        return yyjson_mut_is_int(value);
    case RECORD_MAP:
        return yyjson_mut_is_obj(value);
    case RECORD_LIST:
        return yyjson_mut_is_arr(value);
    case RECORD_ANY:
        break;
    }
    return true;
}

/* `value` is NULL, or of that type. */
static void read_field(enum record_type type, yyjson_mut_val *value, void *member)
{
    switch (type) {
    case RECORD_TEXT:
        *(const char **)member = json_str(value, "");
        break;
    case RECORD_BOOL:
        *(bool *)member = yyjson_mut_is_true(value);
        break;
    case RECORD_NUMBER:
        *(long long *)member = yyjson_mut_get_sint(value);
        break;
    case RECORD_DECIMAL:
        *(long long *)member = json_decimal(value, "");
        break;
    case RECORD_MAP:
    case RECORD_LIST:
        *(yyjson_mut_val **)member = copy_or(value, type == RECORD_MAP ? "{}" : "[]");
        break;
    case RECORD_ANY:
        *(yyjson_mut_val **)member = json_copy(value);
        break;
    }
}

const char *record_read(const struct record_field *fields, yyjson_mut_val *json, void *record)
{
    const char *wrong = NULL;

    for (const struct record_field *f = fields; f->path != NULL; f++) {
        yyjson_mut_val *value = json_find(json, f->path);

        if (!kube_json_is_set(value)) {
            value = NULL;
        } else if (!has_type(value, f->type)) {
            wrong = f->path;
            value = NULL;
        }
        read_field(f->type, value, (char *)record + f->offset);
    }
    return wrong;
}

static yyjson_mut_val *value_of(enum record_type type, const void *member)
{
    switch (type) {
    case RECORD_TEXT:
        return yyjson_mut_strcpy(json_doc(), *(const char *const *)member);
    case RECORD_BOOL:
        return yyjson_mut_bool(json_doc(), *(const bool *)member);
    case RECORD_NUMBER:
        return jsonf("%lld", *(const long long *)member);
    case RECORD_DECIMAL:
        return jsonf("\"%lld\"", *(const long long *)member);
    case RECORD_MAP:
    case RECORD_LIST:
    case RECORD_ANY:
        break;
    }
    return *(yyjson_mut_val *const *)member;
}

static bool is_empty(enum record_type type, yyjson_mut_val *value)
{
    if (!kube_json_is_set(value) || type == RECORD_ANY) {
        return !kube_json_is_set(value);
    }
    if (type == RECORD_DECIMAL) {
        return json_decimal(value, "") == 0;
    }
    return !yyjson_mut_is_true(value) && yyjson_mut_get_sint(value) == 0 &&
           yyjson_mut_get_len(value) == 0;
}

/* NULL removes the member, and its parent if that has no other. */
static void put(yyjson_mut_val *json, const char *path, yyjson_mut_val *value)
{
    const char *dot = strchr(path, '.');
    const char *parent;

    if (dot == NULL) {
        json_set(json, path, value);
        return;
    }
    parent = text_of(view_between(path, dot));
    json_set(json_object(json, parent), dot + 1, value);
    if (yyjson_mut_obj_size(kube_json_get(json, parent)) == 0) {
        json_set(json, parent, NULL);
    }
}

yyjson_mut_val *
record_write(const struct record_field *fields, yyjson_mut_val *stored, const void *record)
{
    yyjson_mut_val *json = copy_or(stored, "{}");

    for (const struct record_field *f = fields; f->path != NULL; f++) {
        yyjson_mut_val *value = value_of(f->type, (const char *)record + f->offset);

        if (!is_empty(f->type, value)) {
            put(json, f->path, value);
        } else if (!is_empty(f->type, json_find(json, f->path))) {
            put(json, f->path, NULL);
        }
    }
    return json;
}

yyjson_mut_val *record_get(const struct record_field *fields, const void *record, const char *path)
{
    for (const struct record_field *f = fields; f->path != NULL; f++) {
        if (text_is(f->path, path)) {
            return value_of(f->type, (const char *)record + f->offset);
        }
    }
    return NULL;
}
