/* Values of the configuration, each checked as it is read. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "kube/control/scheduler/config_int.h"

void setting_fail(const struct setting *s, const char *format, ...)
{
    struct kvs_error *error = &s->reader->error;
    va_list args;
    int n;

    if (error->code != 0) {
        return;
    }
    error->code = KVS_E_INVALID;
    n = snprintf(error->msg, sizeof error->msg, "%s ", s->path);
    va_start(args, format);
    (void)vsnprintf(error->msg + n, sizeof error->msg - (size_t)n, format, args);
    va_end(args);
}

void setting_warn(const struct setting *s, const char *text)
{
    if (s->reader->warnings != NULL) {
        buf_printf(s->reader->warnings, "%s %s\n", s->path, text);
    }
}

static bool is_there(const struct setting *s)
{
    return s->value != NULL && s->reader->error.code == 0;
}

static bool is_object(const struct setting *s)
{
    if (is_there(s) && !yyjson_mut_is_obj(s->value)) {
        setting_fail(s, "must be an object");
    }
    return is_there(s);
}

struct setting setting_take(const struct setting *object, const char *name)
{
    struct setting s = {.reader = object->reader};

    (void)snprintf(s.path, sizeof s.path, "%.110s.%.48s", object->path, name);
    if (is_object(object)) {
        s.value = yyjson_mut_obj_remove_key(object->value, name);
        s.value = kube_json_is_set(s.value) ? s.value : NULL;
    }
    return s;
}

void setting_end(const struct setting *object)
{
    if (is_object(object) && yyjson_mut_obj_size(object->value) > 0) {
        yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(object->value);

        setting_fail(object, "has the unknown field \"%.60s\"",
                     yyjson_mut_get_str(yyjson_mut_obj_iter_next(&it)));
    }
}

size_t setting_count(const struct setting *list, size_t max)
{
    if (is_there(list) && !yyjson_mut_is_arr(list->value)) {
        setting_fail(list, "must be a list");
    }
    if (yyjson_mut_arr_size(list->value) > max) {
        setting_fail(list, "must have at most %zu items", max);
    }
    return is_there(list) ? yyjson_mut_arr_size(list->value) : 0;
}

struct setting setting_at(const struct setting *list, size_t i)
{
    struct setting s = {.reader = list->reader, .value = yyjson_mut_arr_get(list->value, i)};

    (void)snprintf(s.path, sizeof s.path, "%.130s[%zu]", list->path, i);
    return s;
}

void *setting_array(const struct setting *list, size_t max, size_t size, size_t *ret_n)
{
    *ret_n = setting_count(list, max);
    return *ret_n == 0 ? NULL : arena_calloc(&list->reader->config->arena, *ret_n, size);
}

const char *setting_as_text(const struct setting *s)
{
    const char *text = yyjson_mut_get_str(s->value);

    if (!is_there(s)) {
        return "";
    }
    if (text == NULL || strlen(text) != yyjson_mut_get_len(s->value)) {
        setting_fail(s, "must be a string");
        return "";
    }
    return arena_strndup(&s->reader->config->arena, text, strlen(text));
}

const char *setting_text(const struct setting *object, const char *name)
{
    struct setting s = setting_take(object, name);

    return setting_as_text(&s);
}

struct sched_texts setting_texts(const struct setting *object, const char *name)
{
    struct setting list = setting_take(object, name);
    struct sched_texts texts;

    texts.at = setting_array(&list, SETTING_LIST_MAX, sizeof *texts.at, &texts.n);
    for (size_t i = 0; i < texts.n; i++) {
        struct setting s = setting_at(&list, i);

        texts.at[i] = setting_as_text(&s);
    }
    return texts;
}

bool setting_bool(const struct setting *object, const char *name)
{
    struct setting s = setting_take(object, name);

    if (is_there(&s) && !yyjson_mut_is_bool(s.value)) {
        setting_fail(&s, "must be true or false, without quotes");
    }
    return yyjson_mut_is_true(s.value);
}

int64_t setting_int(
    const struct setting *object, const char *name, int64_t absent, int64_t min, int64_t max)
{
    struct setting s = setting_take(object, name);
    int64_t number = is_there(&s) ? yyjson_mut_get_sint(s.value) : absent;

    if ((is_there(&s) && !yyjson_mut_is_int(s.value)) ||
        (yyjson_mut_is_uint(s.value) && number < 0) || number < min || number > max) {
        setting_fail(&s, "must be an integer between %" PRId64 " and %" PRId64, min, max);
        return min;
    }
    return number;
}

int setting_choice(const struct setting *object,
                   const char *name,
                   const char *const *names,
                   int absent)
{
    struct setting s = setting_take(object, name);
    const char *text = setting_as_text(&s);
    char all[100] = "";

    if (*text == '\0' && absent >= 0) {
        return absent;
    }
    for (int i = 0; names[i] != NULL; i++) {
        size_t len = strlen(all);

        if (strcmp(text, names[i]) == 0) {
            return i;
        }
        (void)snprintf(all + len, sizeof all - len, "%s%s", i > 0 ? ", " : "", names[i]);
    }
    setting_fail(&s, "must be one of: %s", all);
    return 0;
}

void setting_add_text(const struct setting *s, struct sched_texts *to, const char *text)
{
    if ((to->n & (to->n - 1)) == 0) { /* full at each power of two */
        const char **at = arena_calloc(&s->reader->config->arena, to->n * 2 + 1, sizeof *at);

        for (size_t i = 0; i < to->n; i++) {
            at[i] = to->at[i];
        }
        to->at = at;
    }
    to->at[to->n++] = text;
}
