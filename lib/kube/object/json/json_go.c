/* JSON as Go's encoding/json writes a generic map. Kubernetes compares such output byte by byte to
 * decide whether two revisions of a template are the same. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/object/json/json_member.h"

static int write_value(struct buf *to, yyjson_mut_val *value);

/* --- numbers: all are doubles to Go ----------------------------------------------------------- */

enum { DIGITS_MAX = 17, PLAIN_BELOW = 21 /* 1e21 and above use an exponent */ };

/* The fewest digits that read as `number` again ("12345"), and the place of the point in them. */
static int shortest_digits(double number, char digits[DIGITS_MAX + 1])
{
    char text[40];
    char *exponent;
    size_t n = 0;

    for (int precision = 0; precision < DIGITS_MAX; precision++) {
        (void)snprintf(text, sizeof text, "%.*e", precision, number);
        if (strtod(text, NULL) == number) {
            break;
        }
    }
    exponent = strchr(text, 'e');
    for (const char *at = text; at < exponent; at++) {
        if (*at != '.') {
            digits[n++] = *at;
        }
    }
    digits[n] = '\0';
    return (int)strtol(exponent + 1, NULL, 10) + 1;
}

static void write_real(struct buf *to, double number)
{
    char digits[DIGITS_MAX + 1];
    int point = shortest_digits(fabs(number), digits);
    int n = (int)strlen(digits);

    if (signbit(number)) {
        buf_append_str(to, "-");
    }
    if (point > PLAIN_BELOW || (point < -5 && digits[0] != '0')) {
        buf_printf(to, "%c%s%se%+d", digits[0], n > 1 ? "." : "", digits + 1, point - 1);
    } else if (point <= 0) {
        buf_printf(to, "0.%.*s%s", -point, "00000", digits);
    } else if (point < n) {
        buf_printf(to, "%.*s.%s", point, digits, digits + point);
    } else {
        buf_printf(to, "%s%.*s", digits, point - n, "00000000000000000000");
    }
}

static void write_number(struct buf *to, yyjson_mut_val *value)
{
    static const double exact = 9007199254740992; /* integers up to this are exact */
    double number = yyjson_mut_get_num(value);

    if (yyjson_mut_is_int(value) && fabs(number) <= exact) {
        buf_printf(to, "%.0f", number);
    } else {
        write_real(to, number);
    }
}

/* --- strings ---------------------------------------------------------------------------------- */

/* The escape for the character at `at`, which is `*ret_len` bytes long; NULL if it needs none. */
static const char *escape_of(const char *at, size_t left, char unicode[8], size_t *ret_len)
{
    static const char *const named[] = {
        ['"'] = "\\\"", ['\\'] = "\\\\", ['\b'] = "\\b", ['\f'] = "\\f",
        ['\n'] = "\\n", ['\r'] = "\\r",  ['\t'] = "\\t"};
    unsigned char c = (unsigned char)*at;

    *ret_len = 1;
    if (c < sizeof named / sizeof named[0] && named[c] != NULL) {
        return named[c];
    }
    if (c < 0x20 || c == '<' || c == '>' || c == '&') { /* safe within HTML */
        (void)snprintf(unicode, 8, "\\u%04x", c);
        return unicode;
    }
    if (left >= 3 && (memcmp(at, "\xe2\x80\xa8", 3) == 0 || memcmp(at, "\xe2\x80\xa9", 3) == 0)) {
        *ret_len = 3;
        return at[2] == '\xa8' ? "\\u2028" : "\\u2029"; /* ends a line in JavaScript */
    }
    return NULL;
}

void kube_json_quote(struct buf *to, struct kvs_view text)
{
    const char *at = text.len > 0 ? text.data : ""; /* an empty view may be NULL */
    const char *end = at + text.len;
    const char *plain = at;

    buf_append_str(to, "\"");
    while (at < end) {
        char unicode[8];
        size_t len;
        const char *escape = escape_of(at, (size_t)(end - at), unicode, &len);

        if (escape != NULL) {
            buf_append(to, plain, (size_t)(at - plain));
            buf_append_str(to, escape);
            plain = at + len;
        }
        at += len;
    }
    buf_append(to, plain, (size_t)(end - plain));
    buf_append_str(to, "\"");
}

/* --- lists and maps --------------------------------------------------------------------------- */

static int write_list(struct buf *to, yyjson_mut_val *list)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *value;
    const char *between = "[";
    int err = 0;

    while (err == 0 && (value = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        buf_append_str(to, between);
        err = write_value(to, value);
        between = ",";
    }
    buf_append_str(to, yyjson_mut_arr_size(list) == 0 ? "[]" : "]");
    return err;
}

static int member_order(const void *a, const void *b)
{
    return view_compare(kube_member_name(a), kube_member_name(b));
}

static int write_map(struct buf *to, yyjson_mut_val *map)
{
    size_t n = yyjson_mut_obj_size(map);
    struct kube_member *members = kvs_calloc(n + 1, sizeof *members);
    yyjson_mut_obj_iter iter = yyjson_mut_obj_iter_with(map);
    int err = 0;

    if (members == NULL) {
        to->failed = true;
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        members[i].key = yyjson_mut_obj_iter_next(&iter);
        members[i].value = yyjson_mut_obj_iter_get_val(members[i].key);
    }
    qsort(members, n, sizeof *members, member_order);
    buf_append_str(to, "{");
    for (size_t i = 0; i < n && err == 0; i++) {
        buf_append_str(to, i == 0 ? "" : ",");
        kube_json_quote(to, kube_member_name(&members[i]));
        buf_append_str(to, ":");
        err = write_value(to, members[i].value);
    }
    buf_append_str(to, "}");
    kvs_free(members);
    return err;
}

static int write_value(struct buf *to, yyjson_mut_val *value)
{
    switch (yyjson_mut_get_type(value)) {
    case YYJSON_TYPE_NUM:
        write_number(to, value);
        return 0;
    case YYJSON_TYPE_STR:
        kube_json_quote(to, kube_json_str(value));
        return 0;
    case YYJSON_TYPE_ARR:
        return write_list(to, value);
    case YYJSON_TYPE_OBJ:
        return write_map(to, value);
    case YYJSON_TYPE_BOOL:
        buf_append_str(to, yyjson_mut_get_bool(value) ? "true" : "false");
        return 0;
    default:
        buf_append_str(to, "null");
        return 0;
    }
}

int kube_json_write_go(struct buf *to, yyjson_mut_val *value)
{
    int err = write_value(to, value);

    return to->failed ? KVS_E_NOMEM : err;
}
