#include "cel/value.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/utf8.h"
#include "base/view.h"
#include "cel/collection.h"
#include "cel/function.h"

struct cel_value cel_type_value(const char *name)
{
    return (struct cel_value){.kind = CEL_TYPE, .u.text = view_str(name)};
}

const char *cel_type_name(const struct cel_value *v)
{
    static const char *const names[CEL_KIND_COUNT] = {
        [CEL_ERROR] = "error",
        [CEL_NULL] = "null_type",
        [CEL_BOOL] = "bool",
        [CEL_INT] = "int",
        [CEL_UINT] = "uint",
        [CEL_DOUBLE] = "double",
        [CEL_STRING] = "string",
        [CEL_BYTES] = "bytes",
        [CEL_TIMESTAMP] = "google.protobuf.Timestamp",
        [CEL_DURATION] = "google.protobuf.Duration",
        [CEL_LIST] = "list",
        [CEL_MAP] = "map",
        [CEL_TYPE] = "type",
        [CEL_OPTIONAL] = "optional_type",
    };

    return v->kind == CEL_OBJECT ? v->u.ref.class->name : names[v->kind];
}

size_t cel_size(const struct cel_value *v)
{
    if (v->kind == CEL_STRING) {
        return utf8_len(v->u.text);
    }
    if (v->kind == CEL_BYTES) {
        return v->u.text.len;
    }
    if ((v->kind == CEL_LIST || v->kind == CEL_MAP || v->kind == CEL_OBJECT) &&
        v->u.ref.class->len != NULL) {
        return v->u.ref.class->len(v);
    }
    return 1;
}

/* ---- order ---- */

static int order_of(bool is_less, bool is_more)
{
    return is_less ? -1 : is_more;
}

static int compare_doubles(double a, double b)
{
    return isnan(a) || isnan(b) ? CEL_NO_ORDER : order_of(a<b, a> b);
}

/* With a whole number on one side at least. Beyond the range of a type its limit decides; within
 * it, a whole number counts as the nearest double. */
static int compare_numbers(const struct cel_value *a, const struct cel_value *b)
{
    if (a->kind == b->kind) {
        return a->kind == CEL_INT ? order_of(a->u.integer<b->u.integer, a->u.integer> b->u.integer)
                                  : order_of(a->u.natural<b->u.natural, a->u.natural> b->u.natural);
    }
    if (a->kind == CEL_INT && b->kind == CEL_UINT) {
        uint64_t natural = (uint64_t)a->u.integer;

        return a->u.integer < 0 ? -1 : order_of(natural<b->u.natural, natural> b->u.natural);
    }
    if (b->kind == CEL_DOUBLE) {
        double whole = a->kind == CEL_INT ? (double)a->u.integer : (double)a->u.natural;

        return compare_doubles(whole, b->u.real);
    }
    {
        int order = compare_numbers(b, a);

        return order == CEL_NO_ORDER ? order : -order;
    }
}

int cel_compare(const struct cel_value *a, const struct cel_value *b)
{
    int order;

    if (cel_is_number(a) && cel_is_number(b)) {
        return a->kind == CEL_DOUBLE && b->kind == CEL_DOUBLE
                   ? compare_doubles(a->u.real, b->u.real)
                   : compare_numbers(a, b);
    }
    if (a->kind != b->kind) {
        return CEL_NO_ORDER;
    }
    if (a->kind == CEL_STRING || a->kind == CEL_BYTES) {
        order = view_compare(a->u.text, b->u.text);
        return order_of(order<0, order> 0);
    }
    if (a->kind == CEL_BOOL) {
        return order_of(a->u.boolean<b->u.boolean, a->u.boolean> b->u.boolean);
    }
    if (a->kind == CEL_TIMESTAMP || a->kind == CEL_DURATION) {
        return a->u.integer != b->u.integer
                   ? order_of(a->u.integer<b->u.integer, a->u.integer> b->u.integer)
                   : order_of(a->nanos<b->nanos, a->nanos> b->nanos);
    }
    return CEL_NO_ORDER;
}

/* ---- equality ---- */

static bool lists_equal(struct cel_run *run, const struct cel_value *a, const struct cel_value *b)
{
    struct cel_cursor at_a = {0};
    struct cel_cursor at_b = {0};
    struct cel_value key;
    struct cel_value item_a;
    struct cel_value item_b;

    if (a->u.ref.class->equal != NULL) { /* the left one decides whether order counts */
        return a->u.ref.class->equal(run, a, b);
    }
    if (a->u.ref.class->len(a) != b->u.ref.class->len(b)) {
        return false;
    }
    while (a->u.ref.class->next(run, a, &at_a, &key, &item_a) &&
           b->u.ref.class->next(run, b, &at_b, &key, &item_b)) {
        if (!cel_step(run, 1) || !cel_equal(run, &item_a, &item_b)) {
            return false;
        }
    }
    return true;
}

static bool maps_equal(struct cel_run *run, const struct cel_value *a, const struct cel_value *b)
{
    struct cel_cursor at = {0};
    struct cel_value key;
    struct cel_value value_a;
    struct cel_value value_b;

    if (a->u.ref.class->at != NULL) { /* only a loop can walk through such a map */
        return a->u.ref.class == b->u.ref.class && a->u.ref.data == b->u.ref.data;
    }
    if (a->u.ref.class == b->u.ref.class && a->u.ref.class->equal != NULL) {
        return a->u.ref.class->equal(run, a, b);
    }
    if (a->u.ref.class->len(a) != b->u.ref.class->len(b)) {
        return false;
    }
    while (a->u.ref.class->next(run, a, &at, &key, &value_a)) {
        if (!cel_step(run, 1) || !cel_find(run, b, &key, &value_b) ||
            !cel_equal(run, &value_a, &value_b)) {
            return false;
        }
    }
    return true;
}

static bool objects_equal(struct cel_run *run, const struct cel_value *a, const struct cel_value *b)
{
    if (cel_is_record(a) && cel_is_record(b)) {
        return strcmp(a->u.ref.class->name, b->u.ref.class->name) == 0 && maps_equal(run, a, b);
    }
    if (a->u.ref.class != b->u.ref.class) {
        return false;
    }
    if (a->u.ref.class->equal != NULL) {
        return a->u.ref.class->equal(run, a, b);
    }
    return a->u.ref.class->next != NULL ? maps_equal(run, a, b) : a->u.ref.data == b->u.ref.data;
}

bool cel_equal(struct cel_run *run, const struct cel_value *a, const struct cel_value *b)
{
    if (a->kind != b->kind) {
        return cel_is_number(a) && cel_is_number(b) && cel_compare(a, b) == 0;
    }
    switch (a->kind) {
    case CEL_NULL:
        return true;
    case CEL_STRING:
    case CEL_BYTES:
    case CEL_TYPE:
        return view_equal(a->u.text, b->u.text);
    case CEL_LIST:
        return lists_equal(run, a, b);
    case CEL_MAP:
        return maps_equal(run, a, b);
    case CEL_OBJECT:
        return objects_equal(run, a, b);
    case CEL_OPTIONAL:
        return a->u.some == NULL || b->u.some == NULL ? a->u.some == b->u.some
                                                      : cel_equal(run, a->u.some, b->u.some);
    case CEL_BOOL:
    case CEL_INT:
    case CEL_UINT:
    case CEL_DOUBLE:
    case CEL_TIMESTAMP:
    case CEL_DURATION:
        return cel_compare(a, b) == 0;
    case CEL_ERROR:
    case CEL_KIND_COUNT:
        break;
    }
    return false;
}

bool cel_to_int(const struct cel_value *v, int64_t *ret_int)
{
    if (v->kind == CEL_INT) {
        *ret_int = v->u.integer;
        return true;
    }
    if (v->kind == CEL_UINT && v->u.natural <= INT64_MAX) {
        *ret_int = (int64_t)v->u.natural;
        return true;
    }
    if (v->kind == CEL_DOUBLE && v->u.real >= -0x1p63 && v->u.real < 0x1p63 &&
        v->u.real == trunc(v->u.real)) {
        *ret_int = (int64_t)v->u.real;
        return true;
    }
    return false;
}

/* ---- failures ---- */

static struct cel_value error_value(const char *text, size_t len)
{
    return (struct cel_value){.kind = CEL_ERROR, .u.text = {text, len}};
}

struct cel_value cel_fail(struct cel_run *run, const char *format, ...)
{
    char text[1024];
    char *copy;
    va_list args;
    int len;

    va_start(args, format);
    len = vsnprintf(text, sizeof text, format, args);
    va_end(args);
    len = len < 0 ? 0 : len;
    len = len >= (int)sizeof text ? (int)sizeof text - 1 : len;
    copy = arena_strndup(run->arena, text, (size_t)len);
    return copy == NULL ? cel_no_memory(run) : error_value(copy, (size_t)len);
}

struct cel_value cel_stop(struct cel_run *run, const char *why)
{
    run->is_over = true;
    return error_value(why, strlen(why));
}

struct cel_value cel_no_memory(struct cel_run *run)
{
    return cel_stop(run, "operation cancelled: out of memory");
}

struct cel_value cel_no_overload(struct cel_run *run)
{
    return cel_fail(run, "no such overload");
}

/* Cheap steps that costs leave out may be this many times as many. */
enum { STEPS_MAX = 20 * 1000 * 1000 };

bool cel_step(struct cel_run *run, size_t n)
{
    run->steps += n;
    if (run->steps > STEPS_MAX) {
        run->is_over = true;
    }
    return !run->is_over;
}
