/* Operators, membership and size(): what every expression may use. */
#include <math.h>
#include <string.h>

#include "cel/collection.h"
#include "cel/library.h"
#include "cel/number_int.h"

/* ---- costs ---- */

/* Both are compared as far as the shorter one goes. */
static CEL_COST(shorter)
{
    size_t a = cel_size(&args[0]);
    size_t b = cel_size(&args[1]);

    return cel_cost_part(a < b ? a : b, 0.1);
}

/* A library's values without members, such as addresses, are compared at a fixed cost. */
static CEL_COST(equality)
{
    bool is_opaque = args[0].kind == CEL_OBJECT && args[0].u.ref.class->find == NULL;

    return is_opaque ? 1 : shorter(run, args, n, result);
}

static CEL_COST_AHEAD(shorter_ahead)
{
    uint64_t max = args[0].size.max < args[1].size.max ? args[0].size.max : args[1].size.max;

    return cel_range_part((struct cel_range){max > 0, max}, 0.1);
}

static CEL_COST(both)
{
    return cel_cost_part(cel_size(&args[0]) + cel_size(&args[1]), 0.1);
}

static CEL_COST_AHEAD(both_ahead)
{
    *ret_size = cel_range_add(args[0].size, args[1].size);
    return cel_range_part(*ret_size, 0.1);
}

static CEL_COST(one)
{
    return 1;
}

static CEL_COST_AHEAD(lists_ahead)
{
    *ret_size = cel_range_add(args[0].size, args[1].size);
    return (struct cel_range){1, 1};
}

static CEL_COST(search)
{
    return cel_size(&args[1]);
}

static CEL_COST_AHEAD(search_ahead)
{
    return args[1].size;
}

/* An item that may be missing, and is. */
static CEL_COST(found)
{
    return result->kind != CEL_OPTIONAL || result->u.some != NULL;
}

static const struct cel_cost cost_compare = {shorter, shorter_ahead};
static const struct cel_cost cost_equality = {equality, shorter_ahead};
static const struct cel_cost cost_join = {both, both_ahead};
static const struct cel_cost cost_join_lists = {one, lists_ahead};
static const struct cel_cost cost_search = {search, search_ahead};
static const struct cel_cost cost_optional = {found, NULL};

/* ---- numbers ---- */

static struct cel_value overflow(struct cel_run *run)
{
    return cel_fail(run, "integer overflow");
}

static struct cel_value overflow_uint(struct cel_run *run)
{
    return cel_fail(run, "unsigned integer overflow");
}

static CEL_FUNCTION(add_int)
{
    int64_t sum;

    return __builtin_add_overflow(args[0].u.integer, args[1].u.integer, &sum) ? overflow(run)
                                                                              : cel_int(sum);
}

static CEL_FUNCTION(sub_int)
{
    int64_t rest;

    return __builtin_sub_overflow(args[0].u.integer, args[1].u.integer, &rest) ? overflow(run)
                                                                               : cel_int(rest);
}

static CEL_FUNCTION(mul_int)
{
    int64_t product;

    return __builtin_mul_overflow(args[0].u.integer, args[1].u.integer, &product)
               ? overflow(run)
               : cel_int(product);
}

static CEL_FUNCTION(div_int)
{
    if (args[1].u.integer == 0) {
        return cel_fail(run, "division by zero");
    }
    if (args[0].u.integer == INT64_MIN && args[1].u.integer == -1) {
        return overflow(run);
    }
    return cel_int(args[0].u.integer / args[1].u.integer);
}

static CEL_FUNCTION(mod_int)
{
    if (args[1].u.integer == 0) {
        return cel_fail(run, "modulus by zero");
    }
    if (args[0].u.integer == INT64_MIN && args[1].u.integer == -1) {
        return overflow(run);
    }
    return cel_int(args[0].u.integer % args[1].u.integer);
}

static CEL_FUNCTION(neg_int)
{
    return args[0].u.integer == INT64_MIN ? overflow(run) : cel_int(-args[0].u.integer);
}

static CEL_FUNCTION(add_uint)
{
    uint64_t sum;

    return __builtin_add_overflow(args[0].u.natural, args[1].u.natural, &sum) ? overflow_uint(run)
                                                                              : cel_uint(sum);
}

static CEL_FUNCTION(sub_uint)
{
    return args[0].u.natural < args[1].u.natural ? overflow_uint(run)
                                                 : cel_uint(args[0].u.natural - args[1].u.natural);
}

static CEL_FUNCTION(mul_uint)
{
    uint64_t product;

    return __builtin_mul_overflow(args[0].u.natural, args[1].u.natural, &product)
               ? overflow_uint(run)
               : cel_uint(product);
}

static CEL_FUNCTION(div_uint)
{
    return args[1].u.natural == 0 ? cel_fail(run, "division by zero")
                                  : cel_uint(args[0].u.natural / args[1].u.natural);
}

static CEL_FUNCTION(mod_uint)
{
    return args[1].u.natural == 0 ? cel_fail(run, "modulus by zero")
                                  : cel_uint(args[0].u.natural % args[1].u.natural);
}

static CEL_FUNCTION(add_double)
{
    return cel_double(args[0].u.real + args[1].u.real);
}

static CEL_FUNCTION(sub_double)
{
    return cel_double(args[0].u.real - args[1].u.real);
}

static CEL_FUNCTION(mul_double)
{
    return cel_double(args[0].u.real * args[1].u.real);
}

/* Written out, since a division by zero is meant here. */
__attribute__((no_sanitize("float-divide-by-zero"))) static struct cel_value
div_double(struct cel_run *run, const struct cel_value *args, size_t n)
{
    (void)run;
    (void)n;
    return cel_double(args[0].u.real / args[1].u.real);
}

static CEL_FUNCTION(neg_double)
{
    return cel_double(-args[0].u.real);
}

/* ---- texts and lists ---- */

static CEL_FUNCTION(add_text)
{
    struct cel_value sum = args[0];
    size_t len = args[0].u.text.len + args[1].u.text.len;
    char *text = arena_alloc(run->arena, len);

    if (text == NULL) {
        return cel_no_memory(run);
    }
    if (args[0].u.text.len > 0) {
        memcpy(text, args[0].u.text.data, args[0].u.text.len);
    }
    if (args[1].u.text.len > 0) {
        memcpy(text + args[0].u.text.len, args[1].u.text.data, args[1].u.text.len);
    }
    sum.u.text = (struct kvs_view){text, len};
    return sum;
}

static CEL_FUNCTION(add_list)
{
    struct cel_value sum = args[0];

    if (args[1].u.ref.class->len(&args[1]) == 0) {
        return sum;
    }
    if (args[0].u.ref.class->add != NULL) {
        return args[0].u.ref.class->add(run, &args[0], &args[1]);
    }
    return cel_list_add_all(run, &sum, &args[1]) ? sum : cel_no_memory(run);
}

/* ---- times ---- */

enum {
    SECOND_NS = 1000000000,
};
static const int64_t TIME_MIN = -62135596800; /* 0001-01-01T00:00:00Z */
static const int64_t TIME_MAX = 253402300799; /* 9999-12-31T23:59:59Z */

static struct cel_value time_at(struct cel_run *run, __int128 ns)
{
    __int128 seconds = ns / SECOND_NS;
    int32_t nanos = (int32_t)(ns % SECOND_NS);

    if (nanos < 0) {
        nanos += SECOND_NS;
        seconds--;
    }
    return seconds < TIME_MIN || seconds > TIME_MAX ? cel_fail(run, "timestamp overflow")
                                                    : cel_timestamp((int64_t)seconds, nanos);
}

static __int128 time_ns(const struct cel_value *t)
{
    return (__int128)t->u.integer * SECOND_NS + t->nanos;
}

static struct cel_value span(struct cel_run *run, __int128 ns)
{
    return ns < INT64_MIN || ns > INT64_MAX ? cel_fail(run, "duration overflow")
                                            : cel_duration((int64_t)ns);
}

static CEL_FUNCTION(add_time)
{
    const struct cel_value *time = &args[args[0].kind == CEL_TIMESTAMP ? 0 : 1];

    return time_at(run, time_ns(time) + args[time == args ? 1 : 0].u.integer);
}

static CEL_FUNCTION(add_duration)
{
    return span(run, (__int128)args[0].u.integer + args[1].u.integer);
}

static CEL_FUNCTION(sub_duration)
{
    return args[0].kind == CEL_TIMESTAMP
               ? time_at(run, time_ns(&args[0]) - args[1].u.integer)
               : span(run, (__int128)args[0].u.integer - args[1].u.integer);
}

static CEL_FUNCTION(sub_time)
{
    return span(run, time_ns(&args[0]) - time_ns(&args[1]));
}

/* ---- comparing ---- */

static struct cel_value compared(
    struct cel_run *run, const struct cel_value *args, bool if_less, bool if_equal, bool if_more)
{
    int order = cel_compare(&args[0], &args[1]);

    (void)run;
    return cel_bool((order == -1 && if_less) || (order == 0 && if_equal) ||
                    (order == 1 && if_more));
}

static CEL_FUNCTION(less)
{
    return compared(run, args, true, false, false);
}

static CEL_FUNCTION(less_equals)
{
    return compared(run, args, true, true, false);
}

static CEL_FUNCTION(greater)
{
    return compared(run, args, false, false, true);
}

static CEL_FUNCTION(greater_equals)
{
    return compared(run, args, false, true, true);
}

static CEL_FUNCTION(equals)
{
    return cel_bool(cel_equal(run, &args[0], &args[1]));
}

static CEL_FUNCTION(not_equals)
{
    return cel_bool(!cel_equal(run, &args[0], &args[1]));
}

static struct cel_value not(struct cel_run * run, const struct cel_value *args, size_t n)
{
    (void)run;
    (void)n;
    return cel_bool(!args[0].u.boolean);
}

/* What macros go on while: an error does not decide yet. */
static CEL_FUNCTION(not_strictly_false)
{
    return cel_bool(args[0].kind != CEL_BOOL || args[0].u.boolean);
}

/* ---- members ---- */

static CEL_FUNCTION(in_list)
{
    struct cel_cursor cursor = {0};
    struct cel_value key;
    struct cel_value item;

    while (args[1].u.ref.class->next(run, &args[1], &cursor, &key, &item)) {
        if (!cel_step(run, 1) || cel_equal(run, &args[0], &item)) {
            return cel_bool(!run->is_over);
        }
    }
    return cel_bool(false);
}

static CEL_FUNCTION(in_map)
{
    struct cel_value value;

    if (args[1].u.ref.class->has != NULL) {
        return cel_bool(args[1].u.ref.class->has(&args[1], &args[0]));
    }
    return cel_bool(cel_find(run, &args[1], &args[0], &value));
}

/* `of[by]`; false if there is none, with the reason. */
static bool index_list(struct cel_run *run,
                       const struct cel_value *of,
                       const struct cel_value *by,
                       struct cel_value *ret_item)
{
    int64_t index;

    if (!cel_to_int(by, &index)) {
        *ret_item = cel_fail(run, "unsupported index type '%s' in list", cel_type_name(by));
        return false;
    }
    if (index < 0 || (uint64_t)index >= of->u.ref.class->len(of)) {
        *ret_item = cel_fail(run, "index out of bounds: %lld", (long long)index);
        return false;
    }
    *ret_item = cel_list_at(run, of, (size_t)index);
    return true;
}

static struct cel_value no_such_key(struct cel_run *run, const struct cel_value *key)
{
    char text[NUMBER_TEXT_MAX];

    if (key->kind == CEL_STRING) {
        return cel_fail(run, "no such key: %.*s", (int)key->u.text.len,
                        (const char *)key->u.text.data);
    }
    if (key->kind == CEL_INT || key->kind == CEL_UINT) {
        (void)number_print_whole(key, text);
        return cel_fail(run, "no such key: %s", text);
    }
    return cel_fail(run, "no such key: %s",
                    key->kind != CEL_BOOL ? cel_type_name(key)
                    : key->u.boolean      ? "true"
                                          : "false");
}

static bool index_any(struct cel_run *run,
                      const struct cel_value *of,
                      const struct cel_value *by,
                      struct cel_value *ret_value)
{
    if (of->kind == CEL_LIST) {
        return index_list(run, of, by, ret_value);
    }
    if (of->kind != CEL_MAP && of->kind != CEL_OBJECT) {
        *ret_value = cel_no_overload(run);
        return false;
    }
    if (!cel_find(run, of, by, ret_value)) {
        *ret_value = no_such_key(run, by);
        return false;
    }
    return true;
}

static CEL_FUNCTION(optional_index)
{
    const struct cel_value *of = &args[0];
    struct cel_value *value = arena_alloc(run->arena, sizeof *value);

    if (value == NULL) {
        return cel_no_memory(run);
    }
    if (of->kind == CEL_OPTIONAL) {
        of = of->u.some;
    }
    return cel_optional(of != NULL && index_any(run, of, &args[1], value) ? value : NULL);
}

static CEL_FUNCTION(index_value)
{
    struct cel_value value;

    if (args[0].kind == CEL_OPTIONAL) {
        return optional_index(run, args, n);
    }
    (void)index_any(run, &args[0], &args[1], &value); /* Else it is why not. */
    return value;
}

static CEL_FUNCTION(size)
{
    return cel_int((int64_t)cel_size(&args[0]));
}

/* ---- the table ---- */

/* Numbers compare with each other, whatever their types. */
#define ORDERED(name, function)                                                                    \
    {name "(bool, bool) -> bool", function, NULL, 0},                                              \
        {name "(int, int) -> bool", function, NULL, 0},                                            \
        {name "(int, double) -> bool", function, NULL, 0},                                         \
        {name "(int, uint) -> bool", function, NULL, 0},                                           \
        {name "(uint, uint) -> bool", function, NULL, 0},                                          \
        {name "(uint, double) -> bool", function, NULL, 0},                                        \
        {name "(uint, int) -> bool", function, NULL, 0},                                           \
        {name "(double, double) -> bool", function, NULL, 0},                                      \
        {name "(double, int) -> bool", function, NULL, 0},                                         \
        {name "(double, uint) -> bool", function, NULL, 0},                                        \
        {name "(string, string) -> bool", function, &cost_compare, 0},                             \
        {name "(bytes, bytes) -> bool", function, &cost_compare, 0},                               \
        {name "(timestamp, timestamp) -> bool", function, NULL, 0},                                \
    {                                                                                              \
        name "(duration, duration) -> bool", function, NULL, 0                                     \
    }

static const struct cel_function functions[] = {
    {"_==_(A, A) -> bool", equals, &cost_equality, 0},
    {"_!=_(A, A) -> bool", not_equals, &cost_compare, 0},
    ORDERED("_<_", less),
    ORDERED("_<=_", less_equals),
    ORDERED("_>_", greater),
    ORDERED("_>=_", greater_equals),
    {"!_(bool) -> bool", not, NULL, 0},
    {"@not_strictly_false(bool) -> bool", not_strictly_false, NULL,
     CEL_ANY_KIND | CEL_TAKES_ERRORS},

    {"_+_(int, int) -> int", add_int, NULL, 0},
    {"_+_(uint, uint) -> uint", add_uint, NULL, 0},
    {"_+_(double, double) -> double", add_double, NULL, 0},
    {"_+_(string, string) -> string", add_text, &cost_join, 0},
    {"_+_(bytes, bytes) -> bytes", add_text, &cost_join, 0},
    {"_+_(list(A), list(A)) -> list(A)", add_list, &cost_join_lists, 0},
    {"_+_(timestamp, duration) -> timestamp", add_time, NULL, 0},
    {"_+_(duration, timestamp) -> timestamp", add_time, NULL, 0},
    {"_+_(duration, duration) -> duration", add_duration, NULL, 0},
    {"_-_(int, int) -> int", sub_int, NULL, 0},
    {"_-_(uint, uint) -> uint", sub_uint, NULL, 0},
    {"_-_(double, double) -> double", sub_double, NULL, 0},
    {"_-_(timestamp, timestamp) -> duration", sub_time, NULL, 0},
    {"_-_(timestamp, duration) -> timestamp", sub_duration, NULL, 0},
    {"_-_(duration, duration) -> duration", sub_duration, NULL, 0},
    {"_*_(int, int) -> int", mul_int, NULL, 0},
    {"_*_(uint, uint) -> uint", mul_uint, NULL, 0},
    {"_*_(double, double) -> double", mul_double, NULL, 0},
    {"_/_(int, int) -> int", div_int, NULL, 0},
    {"_/_(uint, uint) -> uint", div_uint, NULL, 0},
    {"_/_(double, double) -> double", div_double, NULL, 0},
    {"_%_(int, int) -> int", mod_int, NULL, 0},
    {"_%_(uint, uint) -> uint", mod_uint, NULL, 0},
    {"-_(int) -> int", neg_int, NULL, 0},
    {"-_(double) -> double", neg_double, NULL, 0},

    {"@in(A, list(A)) -> bool", in_list, &cost_search, 0},
    {"@in(A, map(A, B)) -> bool", in_map, NULL, 0},
    {"_[_](list(A), int) -> A", index_value, NULL, CEL_ANY_KIND},
    {"_[_](map(A, B), A) -> B", index_value, NULL, CEL_ANY_KIND},
    {"_[_](optional(list(A)), int) -> optional(A)", index_value, NULL, CEL_ANY_KIND},
    {"_[_](optional(map(A, B)), A) -> optional(B)", index_value, NULL, CEL_ANY_KIND},
    {"_[?_](list(A), int) -> optional(A)", optional_index, &cost_optional, CEL_ANY_KIND},
    {"_[?_](map(A, B), A) -> optional(B)", optional_index, &cost_optional, CEL_ANY_KIND},
    {"_[?_](optional(list(A)), int) -> optional(A)", optional_index, &cost_optional, CEL_ANY_KIND},
    {"_[?_](optional(map(A, B)), A) -> optional(B)", optional_index, &cost_optional, CEL_ANY_KIND},

    {"size(string) -> int", size, NULL, 0},
    {"size(bytes) -> int", size, NULL, 0},
    {"size(list(A)) -> int", size, NULL, 0},
    {"size(map(A, B)) -> int", size, NULL, 0},
    {"(string).size() -> int", size, NULL, 0},
    {"(bytes).size() -> int", size, NULL, 0},
    {"(list(A)).size() -> int", size, NULL, 0},
    {"(map(A, B)).size() -> int", size, NULL, 0},
};

const struct cel_library cel_operators = {functions, ARRAY_LEN(functions)};
