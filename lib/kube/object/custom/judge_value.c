/* Validates scalars against a schema's keywords, with upstream's messages and order. */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "base/view.h"
#include "kube/object/custom/go_value.h"
#include "kube/object/custom/judge.h"
#include "kube/object/text/quote.h"

void kube_judge_unrepeat(struct kube_errors *errors)
{
    const struct kube_error *last;

    if (errors->count == 0 || errors->count >= KUBE_ERRORS_MAX) {
        return;
    }
    last = &errors->items[errors->count - 1];
    for (size_t i = 0; i + 1 < errors->count; i++) {
        if (view_equal_str(view_str(errors->items[i].field), last->field) &&
            view_equal_str(view_str(errors->items[i].body), last->body)) {
            errors->count--;
            return;
        }
    }
}

void kube_judge_print_place(const struct kube_judge *j,
                            const struct kube_path *path,
                            struct buf *to)
{
    size_t begin = to->len;
    BUF(base);
    size_t skip;

    if (path == j->base) {
        return;
    }
    kube_path_print(path, to);
    if (j->base == NULL || to->failed) {
        return;
    }
    kube_path_print(j->base, &base);
    skip = base.len + (to->data[begin + base.len] == '.' ? 1 : 0);
    memmove(to->data + begin, to->data + begin + skip, to->len - begin - skip);
    to->len -= skip;
}

void kube_judge_refuse(const struct kube_judge *j,
                       enum kube_error_type type,
                       const struct kube_path *path,
                       struct kube_bad_value value,
                       const char *what)
{
    BUF(detail);

    if (j->errors == NULL) {
        return;
    }
    kube_judge_print_place(j, path, &detail);
    buf_append_str(&detail, " in body ");
    buf_append_str(&detail, what);
    buf_append_u8(&detail, 0);
    if (detail.failed) {
        j->errors->failed = true;
    } else {
        kube_errors_add(j->errors, type, path, value, (const char *)detail.data);
        kube_judge_unrepeat(j->errors);
    }
}

/* ---- types ---- */

/* Beyond these JSON's numbers are not exact. */
#define WHOLE_MAX 0x1p53
/* The least number that a float rounds to infinity. */
#define FLOAT_OVERFLOWS 0x1.ffffffp127

static bool is_whole_number(double number)
{
    return fabs(number) <= WHOLE_MAX && (double)(int64_t)number == number;
}

static bool is_whole(yyjson_mut_val *value)
{
    return yyjson_mut_is_int(value) ||
           (yyjson_mut_is_real(value) && is_whole_number(yyjson_mut_get_real(value)));
}

static const char *type_name(yyjson_mut_val *value)
{
    switch (yyjson_mut_get_type(value)) {
    case YYJSON_TYPE_BOOL:
        return "boolean";
    case YYJSON_TYPE_STR:
        return "string";
    case YYJSON_TYPE_NUM:
        return yyjson_mut_is_real(value) ? "number" : "integer";
    case YYJSON_TYPE_ARR:
        return "array";
    case YYJSON_TYPE_OBJ:
        return "object";
    default:
        return "null";
    }
}

static bool type_fits(const struct kube_node *node, yyjson_mut_val *value)
{
    if (yyjson_mut_is_null(value)) {
        return (node->flags & KUBE_NODE_NULLABLE) != 0;
    }
    if ((node->flags & KUBE_NODE_INT_OR_STRING) != 0) {
        return yyjson_mut_is_str(value) || is_whole(value);
    }
    switch (node->type) {
    case KUBE_NODE_OBJECT:
        return yyjson_mut_is_obj(value);
    case KUBE_NODE_ARRAY:
        return yyjson_mut_is_arr(value);
    case KUBE_NODE_STRING:
        return yyjson_mut_is_str(value);
    case KUBE_NODE_INTEGER:
        return is_whole(value);
    case KUBE_NODE_NUMBER:
        return yyjson_mut_is_num(value);
    case KUBE_NODE_BOOLEAN:
        return yyjson_mut_is_bool(value);
    case KUBE_NODE_ANY:
        break;
    }
    return true;
}

void kube_judge_type(const struct kube_judge *j,
                     const struct kube_node *node,
                     const struct kube_subject *s,
                     struct kube_verdict *verdict)
{
    static const char *const names[] = {
        [KUBE_NODE_OBJECT] = "object", [KUBE_NODE_ARRAY] = "array",
        [KUBE_NODE_STRING] = "string", [KUBE_NODE_INTEGER] = "integer",
        [KUBE_NODE_NUMBER] = "number", [KUBE_NODE_BOOLEAN] = "boolean",
    };
    bool is_either = (node->flags & KUBE_NODE_INT_OR_STRING) != 0;
    const char *found = type_name(s->value);
    char what[80];

    if (node->type == KUBE_NODE_ANY && !is_either) {
        return;
    }
    if (type_fits(node, s->value)) {
        verdict->matches += 2;
        return;
    }
    verdict->matches++;
    verdict->is_invalid = true;
    (void)snprintf(what, sizeof what, "must be of type %s: \"%s\"",
                   is_either ? "integer,string" : names[node->type], found);
    kube_judge_refuse(j, KUBE_ERROR_TYPE_INVALID, s->path, kube_bad_string(view_str(found)), what);
}

/* ---- strings ---- */

static size_t count_characters(struct kvs_view text)
{
    const unsigned char *at = text.data;
    size_t n = 0;

    for (size_t i = 0; i < text.len; i++) {
        n += (at[i] & 0xc0) != 0x80;
    }
    return n;
}

static bool matches(const struct kube_judge *j,
                    const struct regex *pattern,
                    struct kvs_view text,
                    bool *ret_spent)
{
    bool is_found = false;
    int err = regex_find(pattern, text, 0, j->steps, &is_found, NULL);

    if (err == KVS_E_NOMEM && j->errors != NULL) {
        j->errors->failed = true;
    }
    *ret_spent = err == KVS_E_TOO_LONG;
    return err == 0 && is_found;
}

static void refuse_text(const struct kube_judge *j,
                        const struct kube_subject *s,
                        enum kube_error_type type,
                        const char *what,
                        struct kvs_view expected,
                        const char *rest)
{
    BUF(text);

    if (j->errors == NULL) {
        return;
    }
    buf_append_str(&text, what);
    buf_append_view(&text, expected);
    buf_append_str(&text, rest);
    buf_append_u8(&text, 0);
    if (text.failed) {
        j->errors->failed = true;
    } else {
        kube_judge_refuse(j, type, s->path, kube_bad_string(kube_json_str(s->value)),
                          (const char *)text.data);
    }
}

static bool length_fits(const struct kube_judge *j,
                        const struct kube_node_rules *rules,
                        const struct kube_subject *s)
{
    char what[64];
    int64_t length;

    if (rules->length_max == INT64_MAX && rules->length_min == 0) {
        return true;
    }
    length = (int64_t)count_characters(kube_json_str(s->value));
    if (length > rules->length_max) {
        if (j->errors != NULL) {
            kube_errors_too_long(j->errors, s->path, (int)rules->length_max);
            kube_judge_unrepeat(j->errors);
        }
        return false;
    }
    if (length < rules->length_min) {
        (void)snprintf(what, sizeof what, "should be at least %lld chars long",
                       (long long)rules->length_min);
        kube_judge_refuse(j, KUBE_ERROR_INVALID, s->path, kube_bad_string(kube_json_str(s->value)),
                          what);
        return false;
    }
    return true;
}

static bool pattern_fits(const struct kube_judge *j,
                         const struct kube_node_rules *rules,
                         const struct kube_subject *s)
{
    bool is_spent;

    if (rules->pattern == NULL || matches(j, rules->pattern, kube_json_str(s->value), &is_spent)) {
        return true;
    }
    refuse_text(j, s, KUBE_ERROR_INVALID, "should match '", rules->pattern_text,
                is_spent ? "', but matching takes too long" : "'");
    return false;
}

static bool format_fits(const struct kube_judge *j,
                        const struct kube_node_rules *rules,
                        const struct kube_subject *s)
{
    struct kvs_view text = kube_json_str(s->value);
    bool is_spent;
    struct buf rest;

    if (rules->format == NULL ||
        ((rules->format_pattern == NULL || matches(j, rules->format_pattern, text, &is_spent)) &&
         kube_format_check(rules->format, text))) {
        return true;
    }
    if (j->errors != NULL) {
        buf_init(&rest);
        buf_append_str(&rest, ": ");
        kube_quote(&rest, text);
        buf_append_u8(&rest, 0);
        j->errors->failed = j->errors->failed || rest.failed;
        refuse_text(j, s, KUBE_ERROR_TYPE_INVALID, "must be of type ", rules->format_text,
                    rest.failed ? "" : (const char *)rest.data);
        buf_fini(&rest);
    }
    return false;
}

/* ---- numbers ---- */

int kube_compare_numbers(yyjson_mut_val *value, yyjson_val *limit)
{
    double a;
    double b;

    if (yyjson_mut_is_sint(value) && yyjson_is_sint(limit)) {
        int64_t x = yyjson_mut_get_sint(value);
        int64_t y = yyjson_get_sint(limit);

        return x < y ? -1 : x > y;
    }
    a = yyjson_mut_get_num(value);
    b = yyjson_get_num(limit);
    return a < b ? -1 : a > b;
}

static bool is_multiple(yyjson_mut_val *value, yyjson_val *factor)
{
    double a = yyjson_mut_get_num(value);
    double b = yyjson_get_num(factor);
    double times;

    if (b <= 0) {
        return false;
    }
    if (yyjson_mut_is_int(value) && yyjson_is_int(factor)) {
        return yyjson_mut_get_sint(value) % yyjson_get_sint(factor) == 0;
    }
    times = b < 1 ? 1 / b * a : a / b;
    if (fabs(times) > WHOLE_MAX) {
        return false;
    }
    return fabs(times - (double)(int64_t)(times + (times < 0 ? -0.5 : 0.5))) <=
           1e-9 * (1 + fabs(times));
}

static void refuse_number(const struct kube_judge *j,
                          const struct kube_subject *s,
                          const char *what,
                          yyjson_val *limit)
{
    double number = yyjson_get_num(limit);
    BUF(value);
    BUF(text);

    if (j->errors == NULL) {
        return;
    }
    buf_append_str(&text, what);
    if (yyjson_mut_is_int(s->value) && is_whole_number(number)) {
        buf_printf(&text, "%lld", (long long)number);
    } else {
        kube_go_real(&text, number);
    }
    buf_append_u8(&text, 0);
    if (text.failed) {
        j->errors->failed = true;
    } else {
        kube_judge_refuse(j, KUBE_ERROR_INVALID, s->path, kube_go_bad_value(&value, s->value),
                          (const char *)text.data);
    }
}

static bool is_in_width(const struct kube_node *node, double number)
{
    double end = view_equal_str(node->rules->format_text, "int32") ? 0x1p31 : 0x1p63;

    if (node->type == KUBE_NODE_INTEGER) {
        return number >= -end && number < end && (double)(int64_t)number == number;
    }
    return node->type != KUBE_NODE_NUMBER || !view_equal_str(node->rules->format_text, "float") ||
           fabs(number) < FLOAT_OVERFLOWS;
}

static bool width_fits(const struct kube_judge *j,
                       const struct kube_node *node,
                       const struct kube_subject *s,
                       const char *what,
                       double number)
{
    struct kvs_view format = node->rules->format_text;
    BUF(text);

    if (is_in_width(node, number)) {
        return true;
    }
    if (j->errors != NULL) {
        buf_printf(&text, "%s value must be of type %s in ", what,
                   node->type == KUBE_NODE_NUMBER    ? "number with format float"
                   : view_equal_str(format, "int32") ? "integer with format int32"
                   : view_equal_str(format, "int64") ? "integer with format int64"
                                                     : "integer (default format)");
        kube_judge_print_place(j, s->path, &text);
        buf_append_u8(&text, 0);
        j->errors->failed |= text.failed;
        kube_errors_invalid(j->errors, j->base, kube_bad_string(VIEW_LITERAL("")),
                            text.failed ? "" : (const char *)text.data);
    }
    return false;
}

/* From 1.36 on, a number and its limits must fit the type and format. A missing limit reads as 0.
 */
static bool
widths_fit(const struct kube_judge *j, const struct kube_node *node, const struct kube_subject *s)
{
    const struct kube_node_rules *rules = node->rules;
    bool fits = true;

    /* As a double, the largest integer would be too large. */
    if (!yyjson_mut_is_int(s->value) || view_equal_str(rules->format_text, "int32")) {
        fits = width_fits(j, node, s, "Checked", yyjson_mut_get_num(s->value));
    }
    fits &= width_fits(j, node, s, "MultipleOf", yyjson_get_num(rules->multiple_of));
    fits &= width_fits(j, node, s, "Minimum boundary", yyjson_get_num(rules->minimum));
    fits &= width_fits(j, node, s, "Maximum boundary", yyjson_get_num(rules->maximum));
    return fits;
}

static void judge_number(const struct kube_judge *j,
                         const struct kube_node_rules *rules,
                         const struct kube_subject *s,
                         struct kube_verdict *verdict)
{
    int order;

    if (rules->multiple_of != NULL && !is_multiple(s->value, rules->multiple_of)) {
        refuse_number(j, s,
                      yyjson_get_num(rules->multiple_of) > 0
                          ? "should be a multiple of "
                          : "has a multipleOf that must be positive: ",
                      rules->multiple_of);
        verdict->is_invalid = true;
    }
    order = rules->minimum == NULL ? 1 : kube_compare_numbers(s->value, rules->minimum);
    if (order < 0 || (order == 0 && rules->excludes_minimum)) {
        refuse_number(j, s,
                      rules->excludes_minimum ? "should be greater than "
                                              : "should be greater than or equal to ",
                      rules->minimum);
        verdict->is_invalid = true;
    }
    order = rules->maximum == NULL ? -1 : kube_compare_numbers(s->value, rules->maximum);
    if (order > 0 || (order == 0 && rules->excludes_maximum)) {
        refuse_number(j, s,
                      rules->excludes_maximum ? "should be less than "
                                              : "should be less than or equal to ",
                      rules->maximum);
        verdict->is_invalid = true;
    }
}

/* ---- strings and numbers ---- */

void kube_judge_scalar(const struct kube_judge *j,
                       const struct kube_node *node,
                       const struct kube_subject *s,
                       struct kube_verdict *verdict)
{
    const struct kube_node_rules *rules = node->rules;

    if (yyjson_mut_is_str(s->value)) {
        verdict->matches++;
        if (rules != NULL) {
            bool fits = length_fits(j, rules, s) && pattern_fits(j, rules, s);

            fits = format_fits(j, rules, s) && fits;
            verdict->is_invalid = verdict->is_invalid || !fits;
        }
    } else if (yyjson_mut_is_num(s->value)) {
        verdict->matches += 2;
        if (rules != NULL) {
            verdict->is_invalid |= j->minor >= 36 && !widths_fit(j, node, s);
            judge_number(j, rules, s, verdict);
        }
    }
}
