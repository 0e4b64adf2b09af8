/* Functions on lists of one type: sum, min, max, isSorted and indexOf. */
#include "cel/collection.h"
#include "kube/object/cel/library_int.h"

static CEL_FUNCTION(is_sorted)
{
    struct cel_cursor cursor = {0};
    struct cel_value last = cel_null();
    struct cel_value key;
    struct cel_value item;

    while (args[0].u.ref.class->next(run, &args[0], &cursor, &key, &item)) {
        if (cel_compare(&last, &item) == 1) {
            return cel_bool(false);
        }
        last = item;
    }
    return cel_bool(true);
}

/* The first greatest (`wanted` is 1) or least (-1) item. */
static struct cel_value extreme(struct cel_run *run, const struct cel_value *list, int wanted)
{
    struct cel_cursor cursor = {0};
    struct cel_value best;
    struct cel_value key;
    struct cel_value item;

    if (!list->u.ref.class->next(run, list, &cursor, &key, &best)) {
        return cel_fail(run, "%s called on empty list", wanted > 0 ? "max" : "min");
    }
    while (list->u.ref.class->next(run, list, &cursor, &key, &item)) {
        if (cel_compare(&item, &best) == wanted) {
            best = item;
        }
    }
    return best;
}

static CEL_FUNCTION(max)
{
    return extreme(run, &args[0], 1);
}

static CEL_FUNCTION(min)
{
    return extreme(run, &args[0], -1);
}

/* ---- sums ---- */

/* Adds an item of the sum's type; false if the result is out of range. */
static bool add(struct cel_value *sum, const struct cel_value *item)
{
    if (sum->kind == CEL_DOUBLE) {
        sum->u.real += item->u.real;
        return true;
    }
    return sum->kind == CEL_UINT
               ? !__builtin_add_overflow(sum->u.natural, item->u.natural, &sum->u.natural)
               : !__builtin_add_overflow(sum->u.integer, item->u.integer, &sum->u.integer);
}

static struct cel_value
sum_from(struct cel_run *run, const struct cel_value *list, struct cel_value sum)
{
    struct cel_cursor cursor = {0};
    struct cel_value key;
    struct cel_value item;

    while (list->u.ref.class->next(run, list, &cursor, &key, &item)) {
        /* In a list of dyn, the first item determines the type. */
        if (key.u.integer == 0 && (cel_is_number(&item) || item.kind == CEL_DURATION)) {
            sum = (struct cel_value){.kind = item.kind};
        }
        if (item.kind != sum.kind) {
            return cel_no_overload(run);
        }
        if (!add(&sum, &item)) {
            return cel_fail(run, sum.kind == CEL_INT    ? "integer overflow"
                                 : sum.kind == CEL_UINT ? "unsigned integer overflow"
                                                        : "duration overflow");
        }
    }
    return sum;
}

static CEL_FUNCTION(sum_int)
{
    return sum_from(run, &args[0], cel_int(0));
}

static CEL_FUNCTION(sum_uint)
{
    return sum_from(run, &args[0], cel_uint(0));
}

static CEL_FUNCTION(sum_double)
{
    return sum_from(run, &args[0], cel_double(0));
}

static CEL_FUNCTION(sum_duration)
{
    return sum_from(run, &args[0], cel_duration(0));
}

/* ---- indexes ---- */

static struct cel_value place(struct cel_run *run, const struct cel_value *args, bool is_last)
{
    struct cel_cursor cursor = {0};
    struct cel_value found = cel_int(-1);
    struct cel_value key;
    struct cel_value item;

    while (cel_step(run, 1) && args[0].u.ref.class->next(run, &args[0], &cursor, &key, &item)) {
        if (cel_equal(run, &item, &args[1])) {
            found = key;
            if (!is_last) {
                break;
            }
        }
    }
    return found;
}

static CEL_FUNCTION(index_of)
{
    return place(run, args, false);
}

static CEL_FUNCTION(last_index_of)
{
    return place(run, args, true);
}

/* One overload for each ordered type. */
#define ORDERED(type)                                                                              \
    {"(list(" type ")).isSorted() -> bool", is_sorted, NULL, 0},                                   \
        {"(list(" type ")).max() -> " type, max, NULL, 0},                                         \
    {                                                                                              \
        "(list(" type ")).min() -> " type, min, NULL, 0                                            \
    }

static const struct cel_function functions[] = {
    ORDERED("int"),
    ORDERED("uint"),
    ORDERED("double"),
    ORDERED("bool"),
    ORDERED("duration"),
    ORDERED("timestamp"),
    ORDERED("string"),
    ORDERED("bytes"),
    {"(list(int)).sum() -> int", sum_int, NULL, 0},
    {"(list(uint)).sum() -> uint", sum_uint, NULL, 0},
    {"(list(double)).sum() -> double", sum_double, NULL, 0},
    {"(list(duration)).sum() -> duration", sum_duration, NULL, 0},
    {"(list(A)).indexOf(A) -> int", index_of, NULL, 0},
    {"(list(A)).lastIndexOf(A) -> int", last_index_of, NULL, 0},
};

const struct cel_library kube_cel_lists = {functions, ARRAY_LEN(functions)};
