/* The extension `math`. */
#include <math.h>

#include "cel/collection.h"
#include "cel/library.h"

/* ---- the greatest and the least ---- */

/* The item that is `wanted` (1: more, -1: less) than all before it. */
static struct cel_value extreme(struct cel_run *run, const struct cel_value *list, int wanted)
{
    struct cel_value best = cel_fail(run, "argument must not be empty");
    struct cel_cursor cursor = {0};
    struct cel_value key;
    struct cel_value item;

    while (list->u.ref.class->next(run, list, &cursor, &key, &item)) {
        if (!cel_is_number(&item)) {
            return cel_no_overload(run);
        }
        if (cel_is_error(&best) || cel_compare(&item, &best) == wanted) {
            best = item;
        }
    }
    return best;
}

/* Of a list, or of the arguments themselves. */
static struct cel_value
extreme_of(struct cel_run *run, const struct cel_value *args, size_t n, int wanted)
{
    struct cel_value list = cel_list();

    if (n == 1 && args[0].kind == CEL_LIST) {
        return extreme(run, &args[0], wanted);
    }
    for (size_t i = 0; i < n; i++) {
        if (!cel_list_add(run, &list, &args[i])) {
            return cel_no_memory(run);
        }
    }
    return extreme(run, &list, wanted);
}

static CEL_FUNCTION(greatest)
{
    return extreme_of(run, args, n, 1);
}

static CEL_FUNCTION(least)
{
    return extreme_of(run, args, n, -1);
}

/* ---- rounding ---- */

static CEL_FUNCTION(ceil_of)
{
    return cel_double(ceil(args[0].u.real));
}

static CEL_FUNCTION(floor_of)
{
    return cel_double(floor(args[0].u.real));
}

static CEL_FUNCTION(round_of)
{
    return cel_double(round(args[0].u.real));
}

static CEL_FUNCTION(trunc_of)
{
    return cel_double(trunc(args[0].u.real));
}

static CEL_FUNCTION(sqrt_of)
{
    return cel_double(sqrt(args[0].kind == CEL_DOUBLE ? args[0].u.real
                           : args[0].kind == CEL_INT  ? (double)args[0].u.integer
                                                      : (double)args[0].u.natural));
}

/* ---- signs ---- */

static CEL_FUNCTION(abs_int)
{
    if (args[0].u.integer == INT64_MIN) {
        return cel_fail(run, "integer overflow");
    }
    return cel_int(args[0].u.integer < 0 ? -args[0].u.integer : args[0].u.integer);
}

static CEL_FUNCTION(abs_double)
{
    return cel_double(fabs(args[0].u.real));
}

static CEL_FUNCTION(same)
{
    return args[0];
}

static CEL_FUNCTION(sign_int)
{
    return cel_int((args[0].u.integer > 0) - (args[0].u.integer < 0));
}

static CEL_FUNCTION(sign_uint)
{
    return cel_uint(args[0].u.natural > 0);
}

static CEL_FUNCTION(sign_double)
{
    double d = args[0].u.real;

    return isnan(d) ? args[0] : cel_double((d > 0) - (d < 0));
}

/* ---- what is no number ---- */

static CEL_FUNCTION(is_nan)
{
    return cel_bool(isnan(args[0].u.real));
}

static CEL_FUNCTION(is_inf)
{
    return cel_bool(isinf(args[0].u.real));
}

static CEL_FUNCTION(is_finite)
{
    return cel_bool(isfinite(args[0].u.real));
}

/* ---- bits: the same for both kinds of whole numbers ---- */

static struct cel_value with_bits(struct cel_value like, uint64_t bits)
{
    like.u.natural = bits;
    return like;
}

static CEL_FUNCTION(bit_and)
{
    return with_bits(args[0], args[0].u.natural & args[1].u.natural);
}

static CEL_FUNCTION(bit_or)
{
    return with_bits(args[0], args[0].u.natural | args[1].u.natural);
}

static CEL_FUNCTION(bit_xor)
{
    return with_bits(args[0], args[0].u.natural ^ args[1].u.natural);
}

static CEL_FUNCTION(bit_not)
{
    return with_bits(args[0], ~args[0].u.natural);
}

static struct cel_value shift(struct cel_run *run, const struct cel_value *args, bool is_left)
{
    int64_t by = args[1].u.integer;

    if (by < 0) {
        return cel_fail(run, "math.bitShift%s() negative offset: %lld", is_left ? "Left" : "Right",
                        (long long)by);
    }
    if (by > 63) {
        return with_bits(args[0], 0);
    }
    return with_bits(args[0], is_left ? args[0].u.natural << by : args[0].u.natural >> by);
}

static CEL_FUNCTION(shift_left)
{
    return shift(run, args, true);
}

static CEL_FUNCTION(shift_right)
{
    return shift(run, args, false);
}

/* Any number of arguments; those of one type have a result of it. */
#define EXTREME(name, function)                                                                    \
    {name "(int) -> int", function, NULL, 0}, {name "(uint) -> uint", function, NULL, 0},          \
        {name "(double) -> double", function, NULL, 0},                                            \
        {name "(list(A)) -> A", function, NULL, 0}, {name "(int, int) -> int", function, NULL, 0}, \
        {name "(uint, uint) -> uint", function, NULL, 0},                                          \
        {name "(double, double) -> double", function, NULL, 0},                                    \
        {name "(dyn, dyn) -> dyn", function, NULL, 0},                                             \
        {name "(dyn, dyn, dyn) -> dyn", function, NULL, 0},                                        \
        {name "(dyn, dyn, dyn, dyn) -> dyn", function, NULL, 0},                                   \
        {name "(dyn, dyn, dyn, dyn, dyn) -> dyn", function, NULL, 0},                              \
    {                                                                                              \
        name "(dyn, dyn, dyn, dyn, dyn, dyn) -> dyn", function, NULL, 0                            \
    }

static const struct cel_function functions[] = {
    EXTREME("math.greatest", greatest),
    EXTREME("math.least", least),
    {"math.ceil(double) -> double", ceil_of, NULL, 0},
    {"math.floor(double) -> double", floor_of, NULL, 0},
    {"math.round(double) -> double", round_of, NULL, 0},
    {"math.trunc(double) -> double", trunc_of, NULL, 0},
    {"math.sqrt(double) -> double", sqrt_of, NULL, 0},
    {"math.sqrt(int) -> double", sqrt_of, NULL, 0},
    {"math.sqrt(uint) -> double", sqrt_of, NULL, 0},
    {"math.abs(int) -> int", abs_int, NULL, 0},
    {"math.abs(uint) -> uint", same, NULL, 0},
    {"math.abs(double) -> double", abs_double, NULL, 0},
    {"math.sign(int) -> int", sign_int, NULL, 0},
    {"math.sign(uint) -> uint", sign_uint, NULL, 0},
    {"math.sign(double) -> double", sign_double, NULL, 0},
    {"math.isNaN(double) -> bool", is_nan, NULL, 0},
    {"math.isInf(double) -> bool", is_inf, NULL, 0},
    {"math.isFinite(double) -> bool", is_finite, NULL, 0},
    {"math.bitAnd(int, int) -> int", bit_and, NULL, 0},
    {"math.bitAnd(uint, uint) -> uint", bit_and, NULL, 0},
    {"math.bitOr(int, int) -> int", bit_or, NULL, 0},
    {"math.bitOr(uint, uint) -> uint", bit_or, NULL, 0},
    {"math.bitXor(int, int) -> int", bit_xor, NULL, 0},
    {"math.bitXor(uint, uint) -> uint", bit_xor, NULL, 0},
    {"math.bitNot(int) -> int", bit_not, NULL, 0},
    {"math.bitNot(uint) -> uint", bit_not, NULL, 0},
    {"math.bitShiftLeft(int, int) -> int", shift_left, NULL, 0},
    {"math.bitShiftLeft(uint, int) -> uint", shift_left, NULL, 0},
    {"math.bitShiftRight(int, int) -> int", shift_right, NULL, 0},
    {"math.bitShiftRight(uint, int) -> uint", shift_right, NULL, 0},
};

const struct cel_library cel_math = {functions, ARRAY_LEN(functions)};
