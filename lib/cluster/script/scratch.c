#include "cluster/script/scratch.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/assert.h"
#include "base/base64.h"
#include "base/error.h"
#include "base/utf8.h"
#include "kube/object/json/lists.h"
#include "kube/object/json/yaml.h"

struct held {
    struct held *outer;
    const char *messages;
};

static struct arena arena;
static bool arena_is_ready;
static yyjson_mut_doc *doc;
static struct held *held;

bool fail(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    if (held != NULL) {
        held->messages = textf("%s%s%s", held->messages, *held->messages == '\0' ? "" : "\n",
                               text_vprintf(format, args));
    } else {
        (void)fflush(stdout);
        (void)fputs("keelson: ", stderr);
        (void)vfprintf(stderr, format, args);
        (void)fputc('\n', stderr);
    }
    va_end(args);
    return false;
}

void fail_hold(void)
{
    struct held *inner = scratch_alloc(sizeof *inner);

    *inner = (struct held){held, ""};
    held = inner;
}

const char *fail_release(void)
{
    const char *messages;

    kvs_assert(held != NULL);
    messages = held->messages;
    held = held->outer;
    return messages;
}

static void need(bool has_memory)
{
    if (!has_memory) {
        held = NULL;
        (void)fail("out of memory");
        exit(1);
    }
}

static struct arena *scratch_arena(void)
{
    if (!arena_is_ready) {
        arena_init(&arena, 0);
        arena_is_ready = true;
    }
    return &arena;
}

void scratch_reset(void)
{
    arena_fini(scratch_arena());
    doc = NULL;
}

void *scratch_alloc(size_t size)
{
    void *memory = arena_calloc(scratch_arena(), 1, size);

    need(memory != NULL);
    return memory;
}

const char *text_vprintf(const char *format, va_list args)
{
    struct kvs_view text = arena_vprintf(scratch_arena(), format, args);

    need(text.data != NULL);
    return text.data;
}

const char *textf(const char *format, ...)
{
    const char *text;
    va_list args;

    va_start(args, format);
    text = text_vprintf(format, args);
    va_end(args);
    return text;
}

const char *text_of(struct kvs_view view)
{
    char *text = scratch_alloc(view.len + 1);

    if (view.len > 0) {
        memcpy(text, view.data, view.len);
    }
    return text;
}

struct kvs_view text_take(struct buf *b)
{
    struct kvs_view text = {text_of(buf_view(b)), b->len};

    need(!b->failed);
    buf_fini(b);
    return text;
}

struct kvs_view text_valid(struct kvs_view bytes)
{
    BUF(text);

    utf8_append_valid(&text, bytes);
    return text_take(&text);
}

bool text_next_line(const char **text, const char **ret_line)
{
    size_t len = strcspn(*text, "\n");

    if (**text == '\0') {
        return false;
    }
    *ret_line = text_of(view_make(*text, len));
    *text += (*text)[len] == '\n' ? len + 1 : len;
    return true;
}

const char *text_hex(struct kvs_view bytes)
{
    char *text = scratch_alloc(2 * bytes.len + 1);

    for (size_t i = 0; i < bytes.len; i++) {
        (void)snprintf(text + 2 * i, 3, "%02x", ((const uint8_t *)bytes.data)[i]);
    }
    return text;
}

const char *text_base64(struct kvs_view bytes)
{
    char *text = scratch_alloc(base64_size(bytes.len) + 1);

    base64_encode(text, bytes);
    return text;
}

struct kvs_view text_from_base64(const char *text)
{
    uint8_t *bytes = scratch_alloc(strlen(text) / 4 * 3 + 4);
    size_t len = 0;
    size_t bad_at;

    if (!base64_decode(bytes, view_str(text), &len, &bad_at)) {
        return view_make(NULL, 0);
    }
    return view_make(bytes, len);
}

const char *text_quoted(const char *text)
{
    BUF(quoted);

    buf_append_json(&quoted, view_str(text));
    return text_take(&quoted).data;
}

const char *text_time(int64_t seconds)
{
    time_t at = (time_t)seconds;
    char text[40] = "";
    struct tm parts;

    if (gmtime_r(&at, &parts) != NULL) {
        (void)strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &parts);
    }
    return textf("%s", text);
}

int64_t text_date_ahead_s(const char *date)
{
    struct tm parts = {0};

    return strptime(date, "%a, %d %b %Y %T GMT", &parts) != NULL ? timegm(&parts) - time(NULL) : 0;
}

yyjson_mut_doc *json_doc(void)
{
    if (doc == NULL) {
        yyjson_alc alc = kube_json_arena(scratch_arena());

        doc = kube_json_new(&alc);
        need(doc != NULL);
    }
    return doc;
}

yyjson_mut_val *json_parse(struct kvs_view text)
{
    const struct kube_json_limits limits = {.bytes_max = 1 << 30, .depth_max = KUBE_JSON_DEPTH_MAX};
    yyjson_mut_val *value = NULL;
    int err = kube_json_read_into(json_doc(), text, &limits, &value, NULL);

    need(err != KVS_E_NOMEM);
    return err == 0 ? value : NULL;
}

yyjson_mut_val *jsonf(const char *format, ...)
{
    yyjson_mut_val *value;
    va_list args;

    va_start(args, format);
    value = json_parse(view_str(text_vprintf(format, args)));
    va_end(args);
    kvs_assert(value != NULL);
    return value;
}

const char *json_text(yyjson_mut_val *value)
{
    BUF(text);

    if (value == NULL || kube_json_write(&text, value) != 0) {
        buf_append_str(&text, "null");
    }
    return text_take(&text).data;
}

yyjson_mut_val *json_from_yaml(struct kvs_view text, struct kvs_error *error)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_val *value = NULL;

    if (kube_yaml_read_into(json_doc(), text, &limits, &value, NULL, error) != 0) {
        return NULL;
    }
    if (kube_json_is_set(value) && !yyjson_mut_is_obj(value)) {
        (void)error_set(error, KVS_E_MALFORMED, "the configuration is not a YAML mapping");
        return NULL;
    }
    return kube_json_is_set(value) ? value : jsonf("{}");
}

struct kvs_view json_to_yaml(yyjson_mut_val *value)
{
    BUF(text);

    need(kube_yaml_write(&text, value) == 0);
    return text_take(&text);
}

const char *text_joined(yyjson_mut_val *list, const char *separator)
{
    const char *between = "";
    BUF(text);

    JSON_EACH(item, list) {
        buf_printf(&text, "%s%s", between, json_str(item, ""));
        between = separator;
    }
    return text_take(&text).data;
}

yyjson_mut_val *json_copy(yyjson_mut_val *value)
{
    yyjson_mut_val *copy = value == NULL ? NULL : kube_json_copy(json_doc(), value);

    need(value == NULL || copy != NULL);
    return copy;
}

yyjson_mut_val *json_find(yyjson_mut_val *value, const char *path)
{
    while (*path != '\0') {
        size_t len = strcspn(path, ".");

        value = kube_json_get_view(value, view_make(path, len));
        path += path[len] == '.' ? len + 1 : len;
    }
    return value;
}

const char *json_str(yyjson_mut_val *value, const char *path)
{
    return text_of(kube_json_str(json_find(value, path)));
}

long long json_decimal(yyjson_mut_val *object, const char *path)
{
    return strtoll(json_str(object, path), NULL, 10);
}

void json_set(yyjson_mut_val *object, const char *name, yyjson_mut_val *value)
{
    yyjson_mut_val *key;

    if (value == NULL) {
        kube_json_remove(object, name);
        return;
    }
    key = yyjson_mut_strcpy(json_doc(), name);
    value = kube_json_copy(json_doc(), value);
    need(key != NULL && value != NULL);
    (void)yyjson_mut_obj_put(object, key, value);
}

void json_set_str(yyjson_mut_val *object, const char *name, const char *text)
{
    yyjson_mut_val *value = yyjson_mut_strcpy(json_doc(), text);

    need(value != NULL);
    json_set(object, name, value);
}

void json_merge(yyjson_mut_val *object, yyjson_mut_val *from)
{
    JSON_EACH_KEY(key, from) {
        json_set(object, yyjson_mut_get_str(key), yyjson_mut_obj_iter_get_val(key));
    }
}

void json_push(yyjson_mut_val *list, const char *text)
{
    need(yyjson_mut_arr_add_strcpy(json_doc(), list, text));
}

void json_extend(yyjson_mut_val *list, yyjson_mut_val *more)
{
    JSON_EACH(item, more) {
        need(yyjson_mut_arr_append(list, kube_json_copy(json_doc(), item)));
    }
}

bool json_has(yyjson_mut_val *list, const char *text)
{
    return kube_json_list_has(list, view_str(text));
}

yyjson_mut_val *json_object(yyjson_mut_val *object, const char *name)
{
    if (!yyjson_mut_is_obj(kube_json_get(object, name))) {
        json_set(object, name, jsonf("{}"));
    }
    return kube_json_get(object, name);
}

yyjson_mut_val *json_list(yyjson_mut_val *object, const char *name)
{
    if (!yyjson_mut_is_arr(kube_json_get(object, name))) {
        json_set(object, name, jsonf("[]"));
    }
    return kube_json_get(object, name);
}
