#include "kube/object/json/json.h"

#include <ctype.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/poison.h"
#include "kube/object/json/json_copy.h"
#include "kube/object/json/stored.h"

struct kube_json_limits kube_json_limits_default(void)
{
    return (struct kube_json_limits){KUBE_JSON_BYTES_MAX, KUBE_JSON_DEPTH_MAX};
}

/* ---- memory ---- */

static void *heap_malloc(void *ctx, size_t size)
{
    (void)ctx;
    return kvs_malloc(size);
}

static void *heap_realloc(void *ctx, void *old, size_t old_size, size_t size)
{
    (void)ctx;
    (void)old_size;
    return kvs_realloc(old, size);
}

static void heap_free(void *ctx, void *memory)
{
    (void)ctx;
    kvs_free(memory);
}

const yyjson_alc *kube_json_heap(void)
{
    static const yyjson_alc heap = {heap_malloc, heap_realloc, heap_free, NULL};

    return &heap;
}

static void *arena_alc_malloc(void *ctx, size_t size)
{
    return arena_alloc(ctx, size);
}

static void *arena_alc_realloc(void *ctx, void *old, size_t old_size, size_t size)
{
    void *memory = arena_alloc(ctx, size);

    if (memory != NULL && old != NULL) {
        memcpy(memory, old, old_size < size ? old_size : size);
    }
    return memory;
}

static void arena_alc_free(void *ctx, void *memory)
{
    (void)ctx;
    (void)memory;
}

yyjson_alc kube_json_arena(struct arena *a)
{
    return (yyjson_alc){arena_alc_malloc, arena_alc_realloc, arena_alc_free, a};
}

yyjson_mut_doc *kube_json_new(const yyjson_alc *alc)
{
    yyjson_mut_doc *doc = yyjson_mut_doc_new(alc);

    /* Pools of no size make every string and value a block that the sanitizer can check. */
    if (KVS_POISONS && doc != NULL) {
        doc->str_pool.chunk_size = doc->str_pool.chunk_size_max = 0;
        doc->val_pool.chunk_size = doc->val_pool.chunk_size_max = 0;
    }
    return doc;
}

void kube_json_set_pools(yyjson_mut_doc *doc, size_t string_bytes, size_t n_values)
{
    if (!KVS_POISONS) {
        (void)yyjson_mut_doc_set_str_pool_size(doc, string_bytes);
        (void)yyjson_mut_doc_set_val_pool_size(doc, n_values);
        doc->val_pool.chunk_size_max = 2 * doc->val_pool.chunk_size;
    }
}

/* ---- reading ---- */

/* A container with fewer values than levels are left cannot be too deep, and is not entered. */
static bool depth_is_within(yyjson_val *value, unsigned depth_left)
{
    yyjson_val *end = unsafe_yyjson_get_next(value);

    if ((size_t)(end - value) <= depth_left) {
        return true;
    }
    for (value++; depth_left > 1 && value < end; value = unsafe_yyjson_get_next(value)) {
        if (!depth_is_within(value, depth_left - 1)) {
            return false;
        }
    }
    return depth_left > 1;
}

bool kube_stored_is_readable(yyjson_doc *doc)
{
    return depth_is_within(yyjson_doc_get_root(doc), KUBE_JSON_DEPTH_MAX);
}

/* What Go's decoder says of the character at which it stopped. */
static const char *syntax_of(yyjson_read_code code)
{
    /* The codes are variables, so they cannot be the labels of a switch. */
    return code == YYJSON_READ_ERROR_UNEXPECTED_CONTENT ? "after top-level value"
           : code == YYJSON_READ_ERROR_INVALID_STRING   ? "in string literal"
           : code == YYJSON_READ_ERROR_INVALID_NUMBER   ? "in numeric literal"
           : code == YYJSON_READ_ERROR_LITERAL          ? "in literal"
                                                        : "looking for beginning of value";
}

static void syntax_error(struct kvs_error *error, struct kvs_view text, const yyjson_read_err *err)
{
    unsigned char c = err->pos < text.len ? ((const unsigned char *)text.data)[err->pos] : 0;
    const char *where = syntax_of(err->code);

    if (error == NULL) {
        return;
    }
    error->code = KVS_E_MALFORMED;
    if (err->pos >= text.len || err->code == YYJSON_READ_ERROR_UNEXPECTED_END ||
        err->code == YYJSON_READ_ERROR_EMPTY_CONTENT) {
        (void)snprintf(error->msg, sizeof error->msg, "unexpected end of JSON input");
    } else if (isprint(c) && c != '\'') {
        (void)snprintf(error->msg, sizeof error->msg, "invalid character '%c' %s", c, where);
    } else if (c == '\'') {
        (void)snprintf(error->msg, sizeof error->msg, "invalid character '\\'' %s", where);
    } else {
        (void)snprintf(error->msg, sizeof error->msg, "invalid character '\\x%02x' %s", c, where);
    }
}

static int limit_error(struct kvs_error *error, const char *what, size_t limit)
{
    if (error != NULL) {
        error->code = KVS_E_TOO_LONG;
        (void)snprintf(error->msg, sizeof error->msg, "%s %zu", what, limit);
    }
    return KVS_E_TOO_LONG;
}

/* The text is parsed in place, in a copy that `into` owns, so its strings need no further copy. */
static int read_text(yyjson_mut_doc *into,
                     struct kvs_view text,
                     const struct kube_json_limits *limits,
                     yyjson_doc **ret_doc,
                     struct kvs_error *error)
{
    yyjson_read_err err = {0};
    yyjson_doc *doc;
    char *copy;

    kvs_assert(limits->depth_max > 0 && limits->depth_max <= KUBE_JSON_DEPTH_MAX);
    if (text.len > limits->bytes_max) {
        return limit_error(error, "JSON text is longer than the limit of bytes,",
                           limits->bytes_max);
    }
    if (text.len == 0) {
        err.code = YYJSON_READ_ERROR_EMPTY_CONTENT;
        syntax_error(error, text, &err);
        return KVS_E_MALFORMED;
    }
    copy = into == NULL ? NULL : unsafe_yyjson_mut_str_alc(into, text.len + YYJSON_PADDING_SIZE);
    if (copy == NULL) {
        return KVS_E_NOMEM;
    }
    memcpy(copy, text.data, text.len);
    memset(copy + text.len, 0, YYJSON_PADDING_SIZE);
    doc = yyjson_read_opts(copy, text.len, YYJSON_READ_INSITU, kube_json_heap(), &err);
    if (doc == NULL) {
        if (err.code == YYJSON_READ_ERROR_MEMORY_ALLOCATION) {
            return KVS_E_NOMEM;
        }
        syntax_error(error, text, &err);
        return KVS_E_MALFORMED;
    }
    *ret_doc = doc;
    return 0;
}

int kube_json_read_into(yyjson_mut_doc *doc,
                        struct kvs_view text,
                        const struct kube_json_limits *limits,
                        yyjson_mut_val **ret_value,
                        struct kvs_error *error)
{
    yyjson_doc *read;
    int err = read_text(doc, text, limits, &read, error);

    if (err != 0) {
        return err;
    }
    err = kube_json_adopt(doc, read, limits->depth_max, ret_value);
    yyjson_doc_free(read);
    return err == KVS_E_TOO_LONG ? limit_error(error, "exceeded max depth of", limits->depth_max)
                                 : err;
}

int kube_json_read(struct kvs_view text,
                   const struct kube_json_limits *limits,
                   const yyjson_alc *alc,
                   yyjson_mut_doc **ret_doc,
                   struct kvs_error *error)
{
    yyjson_mut_doc *doc = kube_json_new(alc);
    yyjson_mut_val *root;
    int err;

    if (doc == NULL) {
        return KVS_E_NOMEM;
    }
    err = kube_json_read_into(doc, text, limits, &root, error);
    if (err != 0) {
        yyjson_mut_doc_free(doc);
        return err;
    }
    yyjson_mut_doc_set_root(doc, root);
    *ret_doc = doc;
    return 0;
}
