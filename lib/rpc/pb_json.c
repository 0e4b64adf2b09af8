#include "rpc/pb_json.h"

#include <yyjson.h>

#include "base/alloc.h"
#include "base/base64.h"
#include "base/pb_wire.h"
#include "base/view.h"
#include "rpc/rpc_text.h"

static bool is_list(const struct pb_field *f)
{
    return f->kind == PB_MSG_LIST || f->kind == PB_BYTES_LIST || f->kind == PB_CSTR_LIST ||
           f->kind == PB_ENUM_SET;
}

/* --- reading --------------------------------------------------------------------------------- */

static int
read_message(const struct pb_message *message, yyjson_val *object, unsigned depth, struct buf *to);

/* "range_end" is also called "rangeEnd". */
static bool is_name_of(const char *name, struct kvs_view given)
{
    const char *at = given.data;
    const char *end = at + given.len;

    while (*name != '\0' && at < end) {
        if (*name == '_' && *at != '_') {
            name++;
            if (*name < 'a' || *name > 'z' || *at != *name - 'a' + 'A') {
                return false;
            }
        } else if (*name != *at) {
            return false;
        }
        name++;
        at++;
    }
    return *name == '\0' && at == end;
}

static const struct pb_field *find_by_name(const struct pb_message *message, struct kvs_view name)
{
    for (size_t i = 0; i < message->n_fields; i++) {
        if (is_name_of(message->fields[i].name, name)) {
            return &message->fields[i];
        }
    }
    return NULL;
}

static void append_varint(struct buf *to, uint64_t value)
{
    uint8_t *at = buf_reserve(to, 10);

    if (at != NULL) {
        to->len += (size_t)(pb_put_varint(at, value) - at);
    }
}

static void append_bytes(struct buf *to, unsigned number, struct kvs_view bytes)
{
    append_varint(to, pb_tag(number, PB_WIRE_LEN));
    append_varint(to, bytes.len);
    buf_append_view(to, bytes);
}

static bool parse_integer(const char *text, bool is_signed, uint64_t *ret_value)
{
    bool negative = is_signed && *text == '-';
    uint64_t value = 0;

    text += negative ? 1 : 0;
    if (*text == '\0') {
        return false;
    }
    for (; *text != '\0'; text++) {
        if (*text < '0' || *text > '9' || __builtin_mul_overflow(value, 10, &value) ||
            __builtin_add_overflow(value, (uint64_t)(*text - '0'), &value)) {
            return false;
        }
    }
    if (is_signed && value > (uint64_t)INT64_MAX + (negative ? 1 : 0)) {
        return false;
    }
    *ret_value = negative ? 0 - value : value;
    return true;
}

static bool find_enum(const char *const *names, const char *text, uint64_t *ret_value)
{
    for (uint64_t i = 0; names != NULL && names[i] != NULL; i++) {
        if (strcmp(names[i], text) == 0) {
            *ret_value = i;
            return true;
        }
    }
    return false;
}

/* The field's number as a varint holds it. */
static bool read_number(const struct pb_field *f, yyjson_val *value, uint64_t *ret_value)
{
    bool is_signed = f->kind == PB_I64 || f->kind == PB_I32;

    if (f->kind == PB_BOOL) {
        *ret_value = yyjson_is_true(value);
        return yyjson_is_bool(value);
    }
    if (yyjson_is_str(value)) {
        return find_enum(f->values, yyjson_get_str(value), ret_value) ||
               parse_integer(yyjson_get_str(value), is_signed, ret_value);
    }
    if (yyjson_is_sint(value)) {
        *ret_value = (uint64_t)yyjson_get_sint(value);
        return is_signed;
    }
    *ret_value = yyjson_get_uint(value);
    return yyjson_is_uint(value) && (!is_signed || *ret_value <= INT64_MAX);
}

static bool fits(const struct pb_field *f, uint64_t value)
{
    switch (f->kind) {
    case PB_I32:
        return (int64_t)value >= INT32_MIN && (int64_t)value <= INT32_MAX;
    case PB_U32:
        return value <= UINT32_MAX;
    default:
        return true;
    }
}

/* Makes it the standard alphabet without line ends. Returns the length. */
static size_t normalize_base64(char *text, size_t len)
{
    size_t n = 0;

    for (size_t i = 0; i < len; i++) {
        if (text[i] != '\r' && text[i] != '\n') {
            text[n++] = text[i] == '-' ? '+' : text[i] == '_' ? '/' : text[i];
        }
    }
    return n;
}

static int read_base64(const struct pb_field *f, yyjson_val *value, struct buf *to)
{
    size_t len = yyjson_get_len(value);
    char *text = kvs_strndup(yyjson_get_str(value), len);
    uint8_t *bytes = kvs_malloc(len / 4 * 3 + 4);
    size_t n = 0;
    int err = text == NULL || bytes == NULL ? KVS_E_NOMEM : 0;

    if (err == 0) {
        len = normalize_base64(text, len);
        err = base64_decode_bare(bytes, view_make(text, len), &n) ? 0 : KVS_E_MALFORMED;
    }
    if (err == 0) {
        append_bytes(to, f->number, view_make(bytes, n));
    }
    kvs_free(bytes);
    kvs_free(text);
    return err;
}

static int read_nested(const struct pb_field *f, yyjson_val *value, unsigned depth, struct buf *to)
{
    struct buf inner;
    int err;

    buf_init(&inner);
    err = read_message(f->message, value, depth + 1, &inner);
    if (err == 0 && inner.failed) {
        err = KVS_E_NOMEM;
    }
    if (err == 0) {
        append_bytes(to, f->number, buf_view(&inner));
    }
    buf_fini(&inner);
    return err;
}

/* One value of the field. */
static int read_value(const struct pb_field *f, yyjson_val *value, unsigned depth, struct buf *to)
{
    uint64_t number = 0;

    switch (f->kind) {
    case PB_MSG:
    case PB_MSG_PTR:
    case PB_MSG_LIST:
        return read_nested(f, value, depth, to);
    case PB_BYTES:
    case PB_BYTES_LIST:
    case PB_CSTR:
    case PB_CSTR_LIST:
        if (!yyjson_is_str(value)) {
            return KVS_E_MALFORMED;
        }
        if (!f->text && (f->kind == PB_BYTES || f->kind == PB_BYTES_LIST)) {
            return read_base64(f, value, to);
        }
        append_bytes(to, f->number, view_make(yyjson_get_str(value), yyjson_get_len(value)));
        return 0;
    default:
        if (!read_number(f, value, &number) || !fits(f, number)) {
            return KVS_E_MALFORMED;
        }
        append_varint(to, pb_tag(f->number, PB_WIRE_VARINT));
        append_varint(to, number);
        return 0;
    }
}

static int read_list(const struct pb_field *f, yyjson_val *list, unsigned depth, struct buf *to)
{
    yyjson_arr_iter it = yyjson_arr_iter_with(list);
    yyjson_val *value;
    int err = yyjson_is_arr(list) ? 0 : KVS_E_MALFORMED;

    while (err == 0 && (value = yyjson_arr_iter_next(&it)) != NULL) {
        err = read_value(f, value, depth, to);
    }
    return err;
}

static int
read_message(const struct pb_message *message, yyjson_val *object, unsigned depth, struct buf *to)
{
    yyjson_obj_iter it = yyjson_obj_iter_with(object);
    yyjson_val *key;
    int err = yyjson_is_obj(object) ? 0 : KVS_E_MALFORMED;

    if (depth > PB_JSON_DEPTH_MAX) {
        return KVS_E_TOO_MANY_OPS;
    }
    while (err == 0 && (key = yyjson_obj_iter_next(&it)) != NULL) {
        yyjson_val *value = yyjson_obj_iter_get_val(key);
        const struct pb_field *f =
            find_by_name(message, view_make(yyjson_get_str(key), yyjson_get_len(key)));

        if (f != NULL && !yyjson_is_null(value)) {
            err = is_list(f) ? read_list(f, value, depth, to) : read_value(f, value, depth, to);
        }
    }
    return err;
}

static bool is_blank(struct kvs_view text)
{
    const char *at = text.data;

    for (size_t i = 0; i < text.len; i++) {
        if (at[i] != ' ' && at[i] != '\t' && at[i] != '\r' && at[i] != '\n') {
            return false;
        }
    }
    return true;
}

int pb_json_read(const struct pb_message *message, struct kvs_view json, struct buf *to)
{
    yyjson_read_err why;
    yyjson_doc *doc;
    int err;

    if (is_blank(json)) {
        return 0;
    }
    doc = yyjson_read_opts((char *)json.data, json.len, YYJSON_READ_NOFLAG, NULL, &why);
    if (doc == NULL) {
        return why.code == YYJSON_READ_ERROR_MEMORY_ALLOCATION ? KVS_E_NOMEM : KVS_E_MALFORMED;
    }
    err = read_message(message, yyjson_doc_get_root(doc), 0, to);
    yyjson_doc_free(doc);
    return err == 0 && to->failed ? KVS_E_NOMEM : err;
}

/* --- writing --------------------------------------------------------------------------------- */

static const struct pb_field *find_by_number(const struct pb_message *message, uint32_t number)
{
    for (size_t i = 0; i < message->n_fields; i++) {
        if (message->fields[i].number == number) {
            return &message->fields[i];
        }
    }
    return NULL;
}

static void write_base64(struct buf *to, struct kvs_view bytes)
{
    uint8_t *at;

    buf_append_u8(to, '"');
    at = buf_reserve(to, base64_size(bytes.len));
    if (at == NULL) {
        return;
    }
    base64_encode((char *)at, bytes);
    to->len += base64_size(bytes.len);
    buf_append_u8(to, '"');
}

static void write_number(const struct pb_field *f, uint64_t value, struct buf *to)
{
    size_t n_values = 0;

    while (f->values != NULL && f->values[n_values] != NULL) {
        n_values++;
    }
    if (value < n_values) {
        buf_append_json(to, view_str(f->values[value]));
        return;
    }
    switch (f->kind) {
    case PB_BOOL:
        buf_append_str(to, value != 0 ? "true" : "false");
        break;
    case PB_I64:
        buf_printf(to, "\"%lld\"", (long long)value);
        break;
    case PB_U64:
        buf_printf(to, "\"%llu\"", (unsigned long long)value);
        break;
    default:
        buf_printf(to, "%lld", (long long)value);
        break;
    }
}

static int pb_json_put_open(struct pb_json_writer *w,
                            const struct pb_message *message,
                            size_t behind_bytes,
                            struct buf *to)
{
    if (w->depth == PB_JSON_DEPTH_MAX) {
        return KVS_E_TOO_MANY_OPS;
    }
    w->open[++w->depth] = (struct pb_json_level){.message = message, .behind_bytes = behind_bytes};
    buf_append_u8(to, '{');
    return 0;
}

static void pb_json_put_close(const struct pb_json_level *level, struct buf *to)
{
    buf_append_str(to, level->last != NULL && is_list(level->last) ? "]}" : "}");
}

/* What comes before a value of `f`. */
static void pb_json_put_name(struct pb_json_level *level, const struct pb_field *f, struct buf *to)
{
    if (level->last != NULL) {
        buf_append_str(to, level->last != f && is_list(level->last) ? "]," : ",");
    }
    if (level->last != f || !is_list(f)) {
        buf_append_json(to, view_str(f->name));
        buf_append_str(to, is_list(f) ? ":[" : ":");
    }
    level->last = f;
}

/* Reads one field and writes it. A message is only opened: `r` is then at its first field. */
static int pb_json_put_field(struct pb_json_writer *w, struct pb_reader *r, struct buf *to)
{
    struct pb_json_level *level = &w->open[w->depth];
    const struct pb_field *f;
    struct kvs_view bytes;
    uint64_t value;
    uint32_t number;
    unsigned type;

    if (!pb_read_tag(r, &number, &type)) {
        return KVS_E_MALFORMED;
    }
    f = find_by_number(level->message, number);
    if (f == NULL) {
        return pb_skip(r, type) ? 0 : KVS_E_MALFORMED;
    }
    pb_json_put_name(level, f, to);
    if (f->kind <= PB_U64 || f->kind == PB_ENUM_SET) {
        if (type != PB_WIRE_VARINT || !pb_read_varint(r, &value)) {
            return KVS_E_MALFORMED;
        }
        write_number(f, value, to);
    } else if (type != PB_WIRE_LEN || !pb_read_bytes(r, &bytes)) {
        return KVS_E_MALFORMED;
    } else if (f->message != NULL) {
        size_t behind_bytes = level->behind_bytes + (size_t)(r->end - r->at);

        r->at -= bytes.len;
        return pb_json_put_open(w, f->message, behind_bytes, to);
    } else if (f->text || f->kind == PB_CSTR || f->kind == PB_CSTR_LIST) {
        buf_append_json(to, bytes);
    } else {
        write_base64(to, bytes);
    }
    return 0;
}

void pb_json_begin(struct pb_json_writer *w, const struct pb_message *message, struct buf *to)
{
    w->depth = 0;
    w->open[0] = (struct pb_json_level){.message = message};
    buf_append_u8(to, '{');
}

int pb_json_feed(struct pb_json_writer *w, struct kvs_view *wire, size_t enough, struct buf *to)
{
    while (wire->len > 0 && to->len < enough) {
        struct pb_reader r =
            pb_reader_make(view_make(wire->data, wire->len - w->open[w->depth].behind_bytes));
        int err = pb_json_put_field(w, &r, to);

        if (err != 0) {
            return err;
        }
        *wire = view_skip(*wire, (size_t)(r.at - (const uint8_t *)wire->data));
        while (w->depth > 0 && wire->len == w->open[w->depth].behind_bytes) {
            pb_json_put_close(&w->open[w->depth--], to);
        }
    }
    return 0;
}

void pb_json_end(const struct pb_json_writer *w, struct buf *to)
{
    pb_json_put_close(&w->open[0], to);
}

int pb_json_write(const struct pb_message *message, struct kvs_view wire, struct buf *to)
{
    struct pb_json_writer w;
    int err;

    pb_json_begin(&w, message, to);
    err = pb_json_feed(&w, &wire, SIZE_MAX, to);
    pb_json_end(&w, to);
    return err;
}
