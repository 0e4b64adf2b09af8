/* JSON trees as YAML, formatted as by sigs.k8s.io/yaml: members sorted by name, strings quoted only
 * where they would be read as something else. */
#include <string.h>
#include <yaml.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/object/json/yaml.h"
#include "kube/object/json/yaml_int.h"

/* Deep nesting makes a text hundreds of times as long as its JSON. */
enum { INDENTED_BYTES_MAX = 16 << 20 };

struct yaml_writer {
    struct buf *to;
    size_t start; /* offset of the document in `to` */
    yaml_emitter_t emitter;
    yaml_event_t event;
};

static bool yaml_is_too_long(const struct yaml_writer *w)
{
    return w->to->len - w->start > INDENTED_BYTES_MAX;
}

static int yaml_append(void *ctx, unsigned char *text, size_t len)
{
    struct yaml_writer *w = ctx;

    buf_append(w->to, text, len);
    return !w->to->failed && !yaml_is_too_long(w);
}

/* `made`: the result of the event's constructor; 0: out of memory. */
static bool yaml_emit(struct yaml_writer *w, int made)
{
    return made != 0 && yaml_emitter_emit(&w->emitter, &w->event) != 0;
}

/* --- the order of members ----------------------------------------------------------------------
 */

struct yaml_member {
    const char *name; /* ends with a zero byte, as yyjson's strings do */
    yyjson_mut_val *key;
};

/* Punctuation comes first, then digits, then letters. */
static int yaml_rank(char c)
{
    bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c & 0x80) != 0;

    return is_letter ? 2 : c >= '0' && c <= '9' ? 1 : 0;
}

/* Compares digits numerically: "a9" comes before "a10". */
static int yaml_compare_digits(const char *a, const char *b)
{
    size_t a_zeros = strspn(a, "0");
    size_t b_zeros = strspn(b, "0");
    size_t a_len = strspn(a + a_zeros, "0123456789");
    size_t b_len = strspn(b + b_zeros, "0123456789");
    int order = a_len != b_len ? (a_len < b_len ? -1 : 1) : memcmp(a + a_zeros, b + b_zeros, a_len);

    return order != 0 ? order : a_zeros < b_zeros ? -1 : 1;
}

static int yaml_compare_members(const void *a, const void *b)
{
    const char *left = ((const struct yaml_member *)a)->name;
    const char *right = ((const struct yaml_member *)b)->name;
    const char *digits = left; /* start of the number in which they differ */

    for (; *left != '\0' && *left == *right; left++, right++) {
        digits = yaml_rank(*left) == 1 ? digits : left + 1;
    }
    if (*left == '\0' || *right == '\0') {
        return *left == *right ? 0 : *left == '\0' ? -1 : 1;
    }
    if (yaml_rank(*left) != yaml_rank(*right)) {
        return yaml_rank(*left) < yaml_rank(*right) ? -1 : 1;
    }
    if (yaml_rank(*left) == 1) {
        return yaml_compare_digits(digits, right - (left - digits));
    }
    return (unsigned char)*left < (unsigned char)*right ? -1 : 1;
}

static struct yaml_member *yaml_sort_members(yyjson_mut_val *object, size_t n)
{
    struct yaml_member *members = kvs_calloc(n, sizeof *members);
    yyjson_mut_obj_iter iter;

    if (members == NULL) {
        return NULL;
    }
    (void)yyjson_mut_obj_iter_init(object, &iter);
    for (size_t i = 0; i < n; i++) {
        members[i].key = yyjson_mut_obj_iter_next(&iter);
        members[i].name = yyjson_mut_get_str(members[i].key);
    }
    qsort(members, n, sizeof *members, yaml_compare_members);
    return members;
}

/* --- values ------------------------------------------------------------------------------------
 */

static bool yaml_write_value(struct yaml_writer *w, yyjson_mut_val *value);

static bool
yaml_write_scalar(struct yaml_writer *w, struct kvs_view text, yaml_scalar_style_t style)
{
    return yaml_emit(w, yaml_scalar_event_initialize(&w->event, NULL, NULL, text.data,
                                                     (int)text.len, 1, 1, style));
}

static bool yaml_write_text(struct yaml_writer *w, struct kvs_view text)
{
    bool has_lines = text.len > 0 && memchr(text.data, '\n', text.len) != NULL;

    return yaml_write_scalar(w, text,
                             has_lines            ? YAML_LITERAL_SCALAR_STYLE
                             : yaml_is_text(text) ? YAML_PLAIN_SCALAR_STYLE
                                                  : YAML_DOUBLE_QUOTED_SCALAR_STYLE);
}

static bool yaml_write_number(struct yaml_writer *w, yyjson_mut_val *value)
{
    BUF(text);

    return kube_json_write(&text, value) == 0 &&
           yaml_write_scalar(w, buf_view(&text), YAML_PLAIN_SCALAR_STYLE);
}

static bool yaml_write_members(struct yaml_writer *w, yyjson_mut_val *object, size_t n)
{
    struct yaml_member *members = yaml_sort_members(object, n);
    bool ok = members != NULL;

    for (size_t i = 0; i < n && ok; i++) {
        ok = yaml_write_text(w, kube_json_str(members[i].key)) &&
             yaml_write_value(w, yyjson_mut_obj_iter_get_val(members[i].key));
    }
    kvs_free(members);
    return ok;
}

static bool yaml_write_object(struct yaml_writer *w, yyjson_mut_val *object)
{
    size_t n = yyjson_mut_obj_size(object);
    yaml_mapping_style_t style = n == 0 ? YAML_FLOW_MAPPING_STYLE : YAML_BLOCK_MAPPING_STYLE;

    return yaml_emit(w, yaml_mapping_start_event_initialize(&w->event, NULL, NULL, 1, style)) &&
           (n == 0 || yaml_write_members(w, object, n)) &&
           yaml_emit(w, yaml_mapping_end_event_initialize(&w->event));
}

static bool yaml_write_list(struct yaml_writer *w, yyjson_mut_val *list)
{
    yaml_sequence_style_t style =
        yyjson_mut_arr_size(list) == 0 ? YAML_FLOW_SEQUENCE_STYLE : YAML_BLOCK_SEQUENCE_STYLE;
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *item;
    bool ok = yaml_emit(w, yaml_sequence_start_event_initialize(&w->event, NULL, NULL, 1, style));

    (void)yyjson_mut_arr_iter_init(list, &iter);
    while (ok && (item = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        ok = yaml_write_value(w, item);
    }
    return ok && yaml_emit(w, yaml_sequence_end_event_initialize(&w->event));
}

static bool yaml_write_value(struct yaml_writer *w, yyjson_mut_val *value)
{
    switch (yyjson_mut_get_type(value)) {
    case YYJSON_TYPE_OBJ:
        return yaml_write_object(w, value);
    case YYJSON_TYPE_ARR:
        return yaml_write_list(w, value);
    case YYJSON_TYPE_STR:
        return yaml_write_text(w, kube_json_str(value));
    default:
        return yaml_write_number(w, value); /* null, true and false, too, are as in JSON */
    }
}

/* libyaml ends a document with "..." if its last string ends in empty lines. The marker is not
 * needed here, and would end the document early if it is used as a list item. */
static void yaml_drop_end(struct buf *to)
{
    static const char end[] = "\n...\n";

    if (to->len >= sizeof end - 1 &&
        memcmp(to->data + to->len - (sizeof end - 1), end, sizeof end - 1) == 0) {
        to->len -= sizeof end - 2;
    }
}

/* JSON is valid YAML. A list keeps one item per line, since callers concatenate such lists. */
static bool yaml_write_compact(struct buf *to, yyjson_mut_val *value)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(value);
    bool is_list = yyjson_mut_is_arr(value);
    bool ok = true;

    for (yyjson_mut_val *next = is_list ? yyjson_mut_arr_iter_next(&it) : value; ok && next != NULL;
         next = yyjson_mut_arr_iter_next(&it)) {
        buf_append_str(to, is_list ? "- " : "");
        ok = kube_json_write(to, next) == 0;
        buf_append_str(to, "\n");
    }
    return ok && !to->failed;
}

int kube_yaml_write(struct buf *to, yyjson_mut_val *value)
{
    struct yaml_writer w = {.to = to, .start = to->len};
    bool ok;

    if (yaml_emitter_initialize(&w.emitter) == 0) {
        to->failed = true;
        return KVS_E_NOMEM;
    }
    yaml_emitter_set_output(&w.emitter, yaml_append, &w);
    yaml_emitter_set_unicode(&w.emitter, 1);
    ok = yaml_emit(&w, yaml_stream_start_event_initialize(&w.event, YAML_UTF8_ENCODING)) &&
         yaml_emit(&w, yaml_document_start_event_initialize(&w.event, NULL, NULL, NULL, 1)) &&
         yaml_write_value(&w, value) &&
         yaml_emit(&w, yaml_document_end_event_initialize(&w.event, 1)) &&
         yaml_emit(&w, yaml_stream_end_event_initialize(&w.event));
    yaml_emitter_delete(&w.emitter);
    if (yaml_is_too_long(&w)) {
        to->len = w.start;
        ok = yaml_write_compact(to, value);
    }
    yaml_drop_end(to);
    to->failed = to->failed || !ok;
    return ok ? 0 : KVS_E_NOMEM;
}
