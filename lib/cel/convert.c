/* Conversions between types: int(), string(), timestamp() and the rest. */
#include "base/utf8.h"
#include "base/view.h"
#include "cel/library.h"
#include "cel/number_int.h"
#include "cel/time_int.h"
#include "kvstore/err.h"

static struct cel_value mistyped(struct cel_run *run, const struct cel_value *v, const char *to)
{
    return cel_fail(run, "type conversion error from '%s' to '%s'", cel_type_name(v), to);
}

static CEL_FUNCTION(same)
{
    return args[0];
}

static CEL_FUNCTION(type_of)
{
    return cel_type_value(cel_type_name(&args[0]));
}

/* ---- numbers ---- */

static CEL_FUNCTION(int_of_uint)
{
    return args[0].u.natural > INT64_MAX ? cel_fail(run, "integer overflow")
                                         : cel_int((int64_t)args[0].u.natural);
}

/* The limits themselves are out, since doubles near them are not exact. */
static CEL_FUNCTION(int_of_double)
{
    double d = args[0].u.real;

    return !(d > -0x1p63 && d < 0x1p63) ? cel_fail(run, "integer overflow") : cel_int((int64_t)d);
}

static CEL_FUNCTION(int_of_string)
{
    int64_t value;

    return number_int(args[0].u.text, &value) ? cel_int(value) : mistyped(run, &args[0], "int");
}

/* Seconds since 1970, or nanoseconds. */
static CEL_FUNCTION(int_of_time)
{
    return cel_int(args[0].u.integer);
}

static CEL_FUNCTION(uint_of_int)
{
    return args[0].u.integer < 0 ? cel_fail(run, "unsigned integer overflow")
                                 : cel_uint((uint64_t)args[0].u.integer);
}

static CEL_FUNCTION(uint_of_double)
{
    double d = args[0].u.real;

    return !(d >= 0 && d < 0x1p64) ? cel_fail(run, "unsigned integer overflow")
                                   : cel_uint((uint64_t)d);
}

static CEL_FUNCTION(uint_of_string)
{
    uint64_t value;

    return number_uint(args[0].u.text, &value) ? cel_uint(value) : mistyped(run, &args[0], "uint");
}

static CEL_FUNCTION(double_of_whole)
{
    return cel_double(args[0].kind == CEL_INT ? (double)args[0].u.integer
                                              : (double)args[0].u.natural);
}

static CEL_FUNCTION(double_of_string)
{
    double value;

    return number_double(args[0].u.text, &value) ? cel_double(value)
                                                 : mistyped(run, &args[0], "double");
}

static CEL_FUNCTION(bool_of)
{
    static const char *const words[] = {"0", "f", "F", "false", "False", "FALSE",
                                        "1", "t", "T", "true",  "True",  "TRUE"};

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (view_equal_str(args[0].u.text, words[i])) {
            return cel_bool(i >= ARRAY_LEN(words) / 2);
        }
    }
    return mistyped(run, &args[0], "bool");
}

/* ---- texts ---- */

static struct cel_value copied(struct cel_run *run, const char *text, size_t len)
{
    char *copy = arena_strndup(run->arena, text, len);

    return copy == NULL ? cel_no_memory(run) : cel_string(view_make(copy, len));
}

static CEL_FUNCTION(string_of_bool)
{
    return cel_string(args[0].u.boolean ? VIEW_LITERAL("true") : VIEW_LITERAL("false"));
}

static CEL_FUNCTION(string_of_whole)
{
    char text[NUMBER_TEXT_MAX];

    return copied(run, text, number_print_whole(&args[0], text));
}

static CEL_FUNCTION(string_of_double)
{
    char text[NUMBER_TEXT_MAX];

    return copied(run, text, number_print(args[0].u.real, text));
}

static CEL_FUNCTION(string_of_bytes)
{
    return utf8_is_valid(args[0].u.text)
               ? cel_string(args[0].u.text)
               : cel_fail(run, "invalid UTF-8 in bytes, cannot convert to string");
}

static CEL_FUNCTION(string_of_timestamp)
{
    char text[NUMBER_TEXT_MAX];

    return copied(run, text, time_print(&args[0], text));
}

static CEL_FUNCTION(string_of_duration)
{
    char text[NUMBER_TEXT_MAX];

    return copied(run, text, time_print_duration(args[0].u.integer, text));
}

static CEL_FUNCTION(bytes_of)
{
    return cel_bytes(args[0].u.text);
}

/* ---- times ---- */

static CEL_FUNCTION(timestamp_of)
{
    struct cel_value t = cel_timestamp(args[0].u.integer, 0);

    if (args[0].kind == CEL_STRING) {
        return time_read(args[0].u.text, &t) ? t
                                             : mistyped(run, &args[0], "google.protobuf.Timestamp");
    }
    return time_is_valid(&t) ? t : cel_fail(run, "timestamp overflow");
}

static CEL_FUNCTION(duration_of)
{
    int64_t ns;

    if (args[0].kind == CEL_INT) {
        return cel_duration(args[0].u.integer);
    }
    return time_read_duration(args[0].u.text, &ns)
               ? cel_duration(ns)
               : mistyped(run, &args[0], "google.protobuf.Duration");
}

struct cel_value cel_to_string(struct cel_run *run, const struct cel_value *v)
{
    static const cel_fn converters[CEL_KIND_COUNT] = {
        [CEL_BOOL] = string_of_bool,
        [CEL_INT] = string_of_whole,
        [CEL_UINT] = string_of_whole,
        [CEL_DOUBLE] = string_of_double,
        [CEL_STRING] = same,
        [CEL_BYTES] = string_of_bytes,
        [CEL_TIMESTAMP] = string_of_timestamp,
        [CEL_DURATION] = string_of_duration,
    };

    return converters[v->kind] == NULL ? cel_no_overload(run) : converters[v->kind](run, v, 1);
}

/* ---- costs of what is as long as its argument ---- */

static CEL_COST(text_size)
{
    return cel_cost_part(cel_size(&args[0]), 0.1);
}

/* A character has up to four bytes. */

static CEL_COST_AHEAD(to_string_ahead)
{
    *ret_size = (struct cel_range){args[0].size.min / 4, args[0].size.max};
    return cel_range_part(args[0].size, 0.1);
}

static CEL_COST_AHEAD(to_bytes_ahead)
{
    *ret_size = cel_range_multiply(args[0].size, (struct cel_range){1, 4});
    return cel_range_part(args[0].size, 0.1);
}

static const struct cel_cost cost_to_string = {text_size, to_string_ahead};
static const struct cel_cost cost_to_bytes = {text_size, to_bytes_ahead};

static const struct cel_function functions[] = {
    {"type(A) -> type(A)", type_of, NULL, CEL_AT_ONCE},
    {"dyn(A) -> dyn", same, NULL, CEL_AT_ONCE},
    {"bool(bool) -> bool", same, NULL, CEL_AT_ONCE},
    {"bool(string) -> bool", bool_of, NULL, CEL_AT_ONCE},
    {"int(int) -> int", same, NULL, CEL_AT_ONCE},
    {"int(uint) -> int", int_of_uint, NULL, CEL_AT_ONCE},
    {"int(double) -> int", int_of_double, NULL, CEL_AT_ONCE},
    {"int(string) -> int", int_of_string, NULL, CEL_AT_ONCE},
    {"int(timestamp) -> int", int_of_time, NULL, CEL_AT_ONCE},
    {"int(duration) -> int", int_of_time, NULL, CEL_AT_ONCE},
    {"uint(uint) -> uint", same, NULL, CEL_AT_ONCE},
    {"uint(int) -> uint", uint_of_int, NULL, CEL_AT_ONCE},
    {"uint(double) -> uint", uint_of_double, NULL, CEL_AT_ONCE},
    {"uint(string) -> uint", uint_of_string, NULL, CEL_AT_ONCE},
    {"double(double) -> double", same, NULL, CEL_AT_ONCE},
    {"double(int) -> double", double_of_whole, NULL, CEL_AT_ONCE},
    {"double(uint) -> double", double_of_whole, NULL, CEL_AT_ONCE},
    {"double(string) -> double", double_of_string, NULL, CEL_AT_ONCE},
    {"string(string) -> string", same, NULL, CEL_AT_ONCE},
    {"string(bool) -> string", string_of_bool, NULL, CEL_AT_ONCE},
    {"string(int) -> string", string_of_whole, NULL, CEL_AT_ONCE},
    {"string(uint) -> string", string_of_whole, NULL, CEL_AT_ONCE},
    {"string(double) -> string", string_of_double, NULL, CEL_AT_ONCE},
    {"string(bytes) -> string", string_of_bytes, &cost_to_string, CEL_AT_ONCE},
    {"string(timestamp) -> string", string_of_timestamp, NULL, CEL_AT_ONCE},
    {"string(duration) -> string", string_of_duration, NULL, CEL_AT_ONCE},
    {"bytes(bytes) -> bytes", same, NULL, CEL_AT_ONCE},
    {"bytes(string) -> bytes", bytes_of, &cost_to_bytes, CEL_AT_ONCE},
    {"timestamp(timestamp) -> timestamp", same, NULL, CEL_AT_ONCE},
    {"timestamp(int) -> timestamp", timestamp_of, NULL, CEL_AT_ONCE},
    {"timestamp(string) -> timestamp", timestamp_of, NULL, CEL_AT_ONCE},
    {"duration(duration) -> duration", same, NULL, CEL_AT_ONCE},
    {"duration(int) -> duration", duration_of, NULL, CEL_AT_ONCE},
    {"duration(string) -> duration", duration_of, NULL, CEL_AT_ONCE},
};

const struct cel_library cel_conversions = {functions, ARRAY_LEN(functions)};
