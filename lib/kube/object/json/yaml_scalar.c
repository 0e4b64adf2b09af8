/* YAML 1.1's scalars as Go's reader resolves them. */
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/base64.h"
#include "base/view.h"
#include "kube/object/json/json_member.h"
#include "kube/object/json/yaml_int.h"
#include "yaml/scalar.h"

#define CORE_TAG "tag:yaml.org,2002:"

static bool yaml_is_one_of(struct kvs_view text, const char *const *names, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if ((text.len == 0 || *(const char *)text.data == names[i][0]) &&
            view_equal_str(text, names[i])) {
            return true;
        }
    }
    return false;
}

static bool yaml_is_not_finite(struct kvs_view text)
{
    static const char *const names[] = {".nan",  ".NaN",  ".NAN",  ".inf",  ".Inf",  ".INF",
                                        "+.inf", "+.Inf", "+.INF", "-.inf", "-.Inf", "-.INF"};

    return yaml_is_one_of(text, names, ARRAY_LEN(names));
}

/* [-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)? */
static bool yaml_is_float(const char *at)
{
    size_t whole;
    size_t part = 0;

    at += *at == '-' || *at == '+' ? 1 : 0;
    whole = strspn(at, "0123456789");
    at += whole;
    if (*at == '.') {
        part = strspn(++at, "0123456789");
        at += part;
    }
    if (whole + part == 0) {
        return false;
    }
    if (*at == 'e' || *at == 'E') {
        at++;
        at += *at == '-' || *at == '+' ? 1 : 0;
        if (*at == '\0') {
            return false;
        }
        at += strspn(at, "0123456789");
    }
    return *at == '\0';
}

/* Digits of a base, with its prefix: 0x, 0o, 0b, or 0 for octal. */
static int yaml_base(const char **at)
{
    if ((*at)[0] != '0' || (*at)[1] == '\0') {
        return 10;
    }
    switch ((*at)[1]) {
    case 'x':
    case 'X':
        *at += 2;
        return 16;
    case 'o':
    case 'O':
        *at += 2;
        return 8;
    case 'b':
    case 'B':
        *at += 2;
        return 2;
    default:
        *at += 1;
        return 8;
    }
}

/* False if it is no integer that 64 bits hold. */
static bool yaml_integer(const char *text, bool *ret_negative, uint64_t *ret_amount)
{
    static const char digits[] = "0123456789abcdefABCDEF";
    const char *at = text + (*text == '-' || *text == '+' ? 1 : 0);
    int base = yaml_base(&at);
    char *end;

    if (*at == '\0' || strchr(digits, *at) == NULL) {
        return false;
    }
    errno = 0;
    *ret_amount = strtoull(at, &end, base);
    *ret_negative = *text == '-';
    return *end == '\0' && errno == 0 && (!*ret_negative || *ret_amount <= (uint64_t)INT64_MAX + 1);
}

static yyjson_mut_val *yaml_text(yyjson_mut_doc *doc, struct kvs_view text)
{
    return yyjson_mut_strncpy(doc, text.len == 0 ? "" : text.data, text.len);
}

/* `plain` is `text` without its underscores. If that is no number, the result is a string. */
static yyjson_mut_val *
yaml_number(yyjson_mut_doc *doc, struct kvs_view text, const char *plain, bool *ret_bad)
{
    bool negative;
    uint64_t amount;
    double real;

    if (yaml_integer(plain, &negative, &amount)) {
        return negative ? yyjson_mut_sint(doc, (int64_t)(0 - amount))
                        : yyjson_mut_uint(doc, amount);
    }
    if (!yaml_is_float(plain)) {
        return yaml_text(doc, text);
    }
    real = strtod(plain, NULL);
    if (!isfinite(real)) {
        *ret_bad = true;
        return NULL;
    }
    return yyjson_mut_real(doc, real);
}

/* Longer ones are strings: no number needs so many digits. */
#define NUMBER_MAX 400

/* The text without its underscores, if it begins as numbers do. */
static bool yaml_begins_number(struct kvs_view text, char plain[NUMBER_MAX + 1])
{
    const char *from = text.data;
    size_t n = 0;

    if (text.len > NUMBER_MAX || memchr(from, 0, text.len) != NULL ||
        strchr("+-.0123456789", from[0]) == NULL) {
        return false;
    }
    for (size_t i = 0; i < text.len; i++) {
        if (from[i] != '_') {
            plain[n++] = from[i];
        }
    }
    plain[n] = '\0';
    return true;
}

static yyjson_mut_val *yaml_maybe_number(yyjson_mut_doc *doc, struct kvs_view text, bool *ret_bad)
{
    char plain[NUMBER_MAX + 1];

    if (!yaml_begins_number(text, plain)) {
        return yaml_text(doc, text);
    }
    return yaml_number(doc, text, plain, ret_bad);
}

yyjson_mut_val *yaml_plain(yyjson_mut_doc *doc, struct kvs_view text, bool *ret_bad)
{
    *ret_bad = false;
    if (yaml_is_null(text)) {
        return yyjson_mut_null(doc);
    }
    if (yaml_is_true(text) || yaml_is_false(text)) {
        return yyjson_mut_bool(doc, yaml_is_true(text));
    }
    if (yaml_is_not_finite(text)) {
        *ret_bad = true;
        return NULL;
    }
    return yaml_maybe_number(doc, text, ret_bad);
}

/* 2006-01-02, and what may stand behind it: a time. */
static bool yaml_is_date(const char *at)
{
    for (unsigned part = 0; part < 3; part++) {
        size_t n = strspn(at, "0123456789");

        if (part == 0 ? n != 4 : n == 0 || n > 2) {
            return false;
        }
        at += n;
        if (part < 2 && *at++ != '-') {
            return false;
        }
    }
    return *at == '\0' || ((*at == 'T' || *at == 't' || *at == ' ') &&
                           at[1 + strspn(at + 1, "0123456789:.+-Zz")] == '\0');
}

/* 1:30:00 is 5400 in YAML 1.1. */
static bool yaml_is_base60(const char *at)
{
    bool has_parts = false;

    at += *at == '-' || *at == '+' ? 1 : 0;
    at += strspn(at, "0123456789");
    while (*at == ':') {
        size_t n = strspn(at + 1, "0123456789");

        if (n == 0 || n > 2 || (n == 2 && at[1] > '5')) {
            return false;
        }
        has_parts = true;
        at += 1 + n;
    }
    at += *at == '.' ? 1 + strspn(at + 1, "0123456789") : 0;
    return has_parts && *at == '\0';
}

bool yaml_is_text(struct kvs_view text)
{
    char plain[NUMBER_MAX + 1];
    bool negative;
    uint64_t amount;

    if (yaml_is_null(text) || yaml_is_true(text) || yaml_is_false(text) ||
        yaml_is_not_finite(text) || view_equal_str(text, "<<")) {
        return false;
    }
    return !yaml_begins_number(text, plain) ||
           !(yaml_integer(plain, &negative, &amount) || yaml_is_float(plain) ||
             yaml_is_date(plain) || yaml_is_base60(plain));
}

/* The bytes of !!binary are a string; JSON has only UTF-8. */
static yyjson_mut_val *yaml_binary(yyjson_mut_doc *doc, struct kvs_view text, bool *ret_bad)
{
    uint8_t *bytes = kvs_malloc(text.len / 4 * 3 + 3);
    yyjson_mut_val *value = NULL;
    size_t len;
    size_t bad_at;

    if (bytes == NULL) {
        return NULL;
    }
    if (base64_decode(bytes, text, &len, &bad_at)) {
        value = yyjson_mut_strncpy(doc, (const char *)bytes, len);
    } else {
        *ret_bad = true;
    }
    kvs_free(bytes);
    return value;
}

yyjson_mut_val *
yaml_tagged(yyjson_mut_doc *doc, struct kvs_view text, const char *tag, bool *ret_bad)
{
    yyjson_mut_val *value;

    *ret_bad = false;
    if (strcmp(tag, CORE_TAG "binary") == 0) {
        return yaml_binary(doc, text, ret_bad);
    }
    if (strcmp(tag, CORE_TAG "null") != 0 && strcmp(tag, CORE_TAG "bool") != 0 &&
        strcmp(tag, CORE_TAG "int") != 0 && strcmp(tag, CORE_TAG "float") != 0) {
        return yaml_text(doc, text);
    }
    value = yaml_plain(doc, text, ret_bad);
    if (value != NULL && yyjson_mut_is_str(value)) {
        *ret_bad = true;
        return NULL;
    }
    return value;
}
