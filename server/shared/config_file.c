#include "shared/config_file.h"

#include <err.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "base/nearest.h"
#include "base/text_file.h"
#include "flags/flags.h"
#include "kube/object/json/json.h"
#include "kube/object/json/yaml.h"
#include "kube/object/json/zero.h"

enum { CONFIG_FILE_MAX = 1 << 20, PLACE_MAX = 128 };

struct reader {
    const char *flag;
    const char *path;
    struct kvs_error *error;
};

static int KVS_PRINTF(2, 3) config_fail(const struct reader *r, const char *format, ...)
{
    int n = snprintf(r->error->msg, sizeof r->error->msg, "%s: %.100s: ", r->flag, r->path);
    va_list args;

    r->error->code = KVS_E_INVALID;
    va_start(args, format);
    (void)vsnprintf(r->error->msg + n, sizeof r->error->msg - (size_t)n, format, args);
    va_end(args);
    return KVS_E_INVALID;
}

/* --- values ----------------------------------------------------------------------------------- */

static int reader_object(const struct reader *r,
                         yyjson_mut_val *object,
                         const struct config_field *fields,
                         const char *place);

static int reader_text(const struct reader *r,
                       yyjson_mut_val *value,
                       const struct config_field *field,
                       const char *place)
{
    const char *text = yyjson_mut_get_str(value);

    if (text == NULL) {
        return config_fail(r, "%s must be a string: put it in quotes", place);
    }
    if (field->only != NULL && strcmp(text, field->only) != 0) {
        return config_fail(r, "%s: only \"%s\" is supported", place, field->only);
    }
    if (strlen(text) >= CONFIG_TEXT_MAX) {
        return config_fail(r, "%s is too long", place);
    }
    if (field->target != NULL && *text != '\0') {
        (void)snprintf(field->target, CONFIG_TEXT_MAX, "%s", text);
    }
    return 0;
}

static int reader_duration(const struct reader *r,
                           yyjson_mut_val *value,
                           const struct config_field *field,
                           const char *place)
{
    const char *text = yyjson_mut_get_str(value);
    uint32_t ms;

    if (text == NULL || flags_parse_duration_ms(text, &ms) != 0) {
        return config_fail(r, "%s must be a duration, such as 15s or 1m30s", place);
    }
    if (field->target != NULL) {
        *(uint32_t *)field->target = ms;
    }
    return 0;
}

static int reader_percent(const struct reader *r,
                          yyjson_mut_val *value,
                          const struct config_field *field,
                          const char *place)
{
    if (!yyjson_mut_is_int(value)) {
        return config_fail(r, "%s must be an integer, without quotes", place);
    }
    if (yyjson_mut_get_sint(value) < 0 || yyjson_mut_get_sint(value) > 100) {
        return config_fail(r, "%s must be between 0 and 100", place);
    }
    *(unsigned *)field->target = (unsigned)yyjson_mut_get_sint(value);
    return 0;
}

static int reader_bit(const struct reader *r,
                      yyjson_mut_val *value,
                      const struct config_field *field,
                      const char *place)
{
    if (!yyjson_mut_is_int(value) || yyjson_mut_get_sint(value) < 0 ||
        yyjson_mut_get_sint(value) > 31) {
        return config_fail(r, "%s must be an integer between 0 and 31", place);
    }
    *(unsigned *)field->target = (unsigned)yyjson_mut_get_sint(value);
    return 0;
}

static int reader_count(const struct reader *r,
                        yyjson_mut_val *value,
                        const struct config_field *field,
                        const char *place)
{
    if (!yyjson_mut_is_int(value) || yyjson_mut_get_sint(value) < 0 ||
        yyjson_mut_get_sint(value) > INT32_MAX) {
        return config_fail(r, "%s must be an integer of at least 0, without quotes", place);
    }
    *(uint32_t *)field->target = (uint32_t)yyjson_mut_get_sint(value);
    return 0;
}

/* The texts of a list, with commas between them. */
static int reader_texts(const struct reader *r,
                        yyjson_mut_val *value,
                        const struct config_field *field,
                        const char *place)
{
    char all[CONFIG_TEXT_MAX] = "";
    size_t len = 0;

    if (!yyjson_mut_is_arr(value)) {
        return config_fail(r, "%s must be a list", place);
    }
    JSON_EACH(text, value) {
        if (!yyjson_mut_is_str(text)) {
            return config_fail(r, "%s must be a list of strings", place);
        }
        if (len + yyjson_mut_get_len(text) + 2 > sizeof all) {
            return config_fail(r, "%s is too long", place);
        }
        len += (size_t)snprintf(all + len, sizeof all - len, "%s%s", len > 0 ? "," : "",
                                yyjson_mut_get_str(text));
    }
    if (field->target != NULL && len > 0) {
        memcpy(field->target, all, sizeof all);
    }
    return 0;
}

static int reader_list(const struct reader *r,
                       yyjson_mut_val *value,
                       const struct config_field *field,
                       const char *place)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(value);
    const struct config_list *list = field->target;
    yyjson_mut_val *item;
    int err = yyjson_mut_is_arr(value) ? 0 : config_fail(r, "%s must be a list", place);

    for (size_t i = 0; err == 0 && (item = yyjson_mut_arr_iter_next(&iter)) != NULL; i++) {
        char inner[PLACE_MAX];
        const char *problem;

        (void)snprintf(inner, sizeof inner, "%.60s[%zu]", place, i);
        err = reader_object(r, item, field->fields, inner);
        problem = err == 0 ? list->take(list->ctx) : NULL;
        err = problem == NULL ? err : config_fail(r, "%s: %s", inner, problem);
    }
    return err;
}

static int reader_value(const struct reader *r,
                        yyjson_mut_val *value,
                        const struct config_field *field,
                        const char *place)
{
    switch (field->type) {
    case CONFIG_TEXT:
        return reader_text(r, value, field, place);
    case CONFIG_BOOL:
        if (!yyjson_mut_is_bool(value)) {
            return config_fail(r, "%s must be true or false, without quotes", place);
        }
        if (field->target != NULL) {
            *(bool *)field->target = yyjson_mut_get_bool(value);
        }
        return 0;
    case CONFIG_DURATION:
        return reader_duration(r, value, field, place);
    case CONFIG_PERCENT:
        return reader_percent(r, value, field, place);
    case CONFIG_INTEGER:
        if (!yyjson_mut_is_int(value)) {
            return config_fail(r, "%s must be an integer, without quotes", place);
        }
        *(int64_t *)field->target = yyjson_mut_get_sint(value);
        return 0;
    case CONFIG_ANY:
        return 0;
    case CONFIG_NUMBER:
        return yyjson_mut_is_num(value)
                   ? 0
                   : config_fail(r, "%s must be a number, without quotes", place);
    case CONFIG_BIT:
        return reader_bit(r, value, field, place);
    case CONFIG_COUNT:
        return reader_count(r, value, field, place);
    case CONFIG_TEXTS:
        return reader_texts(r, value, field, place);
    case CONFIG_JSON:
        return kube_json_write(field->target, value) == 0 ? 0 : config_fail(r, "out of memory");
    case CONFIG_OBJECT:
        return reader_object(r, value, field->fields, place);
    case CONFIG_LIST:
        return reader_list(r, value, field, place);
    case CONFIG_NONE:
        return yyjson_mut_is_ctn(value) && yyjson_mut_arr_size(value) == 0 &&
                       yyjson_mut_obj_size(value) == 0
                   ? 0
                   : config_fail(r, "%s is not supported: %s", place, field->only);
    }
    return 0;
}

/* --- objects ---------------------------------------------------------------------------------- */

static int
reader_unknown(const struct reader *r, const struct config_field *fields, const char *place)
{
    const char *dot = strrchr(place, '.');
    struct nearest n = {.word = dot == NULL ? place : dot + 1};

    for (; fields->name != NULL; fields++) {
        nearest_try(&n, fields->name);
    }
    return config_fail(r, "unknown field \"%s\"; did you mean \"%s\"?", place, n.best);
}

static bool is_ignored(const struct config_field *field, yyjson_mut_val *value)
{
    return field->target == NULL && field->only == NULL && field->fields == NULL &&
           !kube_json_is_zero(value) &&
           (field->usual == NULL || !yyjson_mut_equals_str(value, field->usual));
}

/* `place`: "" or the object's own. */
static int reader_object(const struct reader *r,
                         yyjson_mut_val *object,
                         const struct config_field *fields,
                         const char *place)
{
    yyjson_mut_obj_iter iter = yyjson_mut_obj_iter_with(object);
    yyjson_mut_val *key;
    int err = yyjson_mut_is_obj(object) ? 0 : config_fail(r, "%s must be an object", place);

    while (err == 0 && (key = yyjson_mut_obj_iter_next(&iter)) != NULL) {
        const char *name = yyjson_mut_get_str(key);
        yyjson_mut_val *value = yyjson_mut_obj_iter_get_val(key);
        const struct config_field *field = fields;
        char inner[PLACE_MAX];

        (void)snprintf(inner, sizeof inner, "%s%s%s", place, *place == '\0' ? "" : ".", name);
        while (field->name != NULL && strcmp(field->name, name) != 0) {
            field++;
        }
        if (field->name == NULL) {
            err = reader_unknown(r, fields, inner);
        } else if (!yyjson_mut_is_null(value)) {
            err = reader_value(r, value, field, inner);
        }
        if (err == 0 && is_ignored(field, value)) {
            warnx("warning: %s: %s is accepted, but has no effect", r->path, inner);
        }
    }
    return err;
}

static int config_apply(const struct reader *r,
                        yyjson_mut_val *root,
                        const char *kind,
                        const struct config_field *fields)
{
    if (!yyjson_mut_is_obj(root) || kube_json_get(root, "kind") == NULL ||
        kube_json_get(root, "apiVersion") == NULL) {
        return config_fail(r, "not a %s", kind);
    }
    return reader_object(r, root, fields, "");
}

static int config_parse(const struct reader *r,
                        struct kvs_view text,
                        const char *kind,
                        const struct config_field *fields)
{
    struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    struct kvs_error why = {.msg = "out of memory"};
    yyjson_mut_val *root;
    BUF(twice);
    int err;

    err = doc == NULL ? KVS_E_NOMEM : kube_yaml_read_into(doc, text, &limits, &root, &twice, &why);
    if (err != 0) {
        err = config_fail(r, "%s", why.msg);
    } else if (twice.len > 0) {
        err = config_fail(r, "%.*s", (int)twice.len - 3, (const char *)twice.data + 3);
    } else {
        err = config_apply(r, root, kind, fields);
    }
    yyjson_mut_doc_free(doc);
    return err;
}

int config_file_read(const char *flag,
                     const char *path,
                     const char *kind,
                     const struct config_field *fields,
                     struct kvs_error *error)
{
    const struct reader r = {flag, path, error};
    struct kvs_error why = {0};
    BUF(text);
    int err;

    err = text_file_read(path, CONFIG_FILE_MAX, &text, &why);
    if (err != 0) {
        err = error_set(error, KVS_E_INVALID, "%s: %s", flag, why.msg);
    } else {
        err = config_parse(&r, buf_view(&text), kind, fields);
    }
    return err;
}
