/* The extension for lists: slice, flatten, sort, sortBy, reverse, distinct and lists.range. */
#include <inttypes.h>
#include <stdlib.h>

#include "cel/collection.h"
#include "cel/eval_int.h"
#include "cel/library.h"

enum { CALL_COST = 1 + EVAL_LIST_COST, FLATTEN_DEPTH_MAX = 250, BYTES_PER_STEP = 8 };

/* False if the run is over; the evaluator then discards the result. */
static bool add(struct cel_run *run, struct cel_value *list, struct cel_value item)
{
    return cel_step(run, 1) && cel_list_add(run, list, &item);
}

/* A copy that can be indexed in constant time; empty if the run is over. */
static struct cel_value indexed(struct cel_run *run, const struct cel_value *list)
{
    struct cel_value copy = cel_list();

    return cel_list_add_all(run, &copy, list) ? copy : cel_list();
}

static CEL_FUNCTION(slice)
{
    int64_t start = args[1].u.integer;
    int64_t end = args[2].u.integer;
    struct cel_value list = cel_list();
    struct cel_cursor cursor = {0};
    struct cel_value key;
    struct cel_value item;
    bool ok = true;

    if (start < 0 || start > end) {
        return cel_fail(run, "cannot slice(%" PRId64 ", %" PRId64 "), %s", start, end,
                        start < 0 || end < 0
                            ? "negative indexes not supported"
                            : "start index must be less than or equal to end index");
    }
    if ((uint64_t)end > cel_size(args)) {
        return cel_fail(run, "cannot slice(%" PRId64 ", %" PRId64 "), list is length %zu", start,
                        end, cel_size(args));
    }
    for (int64_t i = 0; ok && i < end && args->u.ref.class->next(run, args, &cursor, &key, &item);
         i++) {
        ok = i < start ? cel_step(run, 1) : add(run, &list, item);
    }
    return list;
}

static bool
flatten_into(struct cel_run *run, struct cel_value *to, const struct cel_value *list, int64_t depth)
{
    struct cel_cursor cursor = {0};
    struct cel_value key;
    struct cel_value item;
    bool ok = cel_step(run, 1);

    while (ok && list->u.ref.class->next(run, list, &cursor, &key, &item)) {
        ok = item.kind == CEL_LIST && depth > 0 ? flatten_into(run, to, &item, depth - 1)
                                                : add(run, to, item);
    }
    return ok;
}

static CEL_FUNCTION(flatten)
{
    int64_t depth = n == 2 ? args[1].u.integer : 1;
    struct cel_value list = cel_list();

    if (depth < 0) {
        return cel_fail(run, "level must be non-negative");
    }
    (void)flatten_into(run, &list, args, depth < FLATTEN_DEPTH_MAX ? depth : FLATTEN_DEPTH_MAX);
    return list;
}

static CEL_FUNCTION(range)
{
    struct cel_value list = cel_list();
    bool ok = true;

    for (int64_t i = 0; ok && i < args->u.integer; i++) {
        ok = add(run, &list, cel_int(i));
    }
    return list;
}

static CEL_FUNCTION(reverse)
{
    struct cel_value from = indexed(run, args);
    struct cel_value list = cel_list();
    bool ok = true;

    for (size_t i = cel_size(&from); ok && i > 0; i--) {
        ok = add(run, &list, cel_list_at(run, &from, i - 1));
    }
    return list;
}

static size_t compare_steps(const struct cel_value *v)
{
    return 1 + (v->kind == CEL_STRING || v->kind == CEL_BYTES ? v->u.text.len / BYTES_PER_STEP : 0);
}

static CEL_FUNCTION(distinct)
{
    struct cel_value list = cel_list();
    struct cel_cursor cursor = {0};
    struct cel_value key;
    struct cel_value item;
    bool ok = true;

    while (ok && args->u.ref.class->next(run, args, &cursor, &key, &item)) {
        bool is_seen = false;

        for (size_t i = 0; !is_seen && i < cel_size(&list) && cel_step(run, compare_steps(&item));
             i++) {
            struct cel_value other = cel_list_at(run, &list, i);

            is_seen = cel_equal(run, &item, &other);
        }
        ok = is_seen || add(run, &list, item);
    }
    return list;
}

struct sort_key {
    struct cel_value key;
    size_t index;
};

static int key_order(const void *left, const void *right)
{
    const struct sort_key *a = left;
    const struct sort_key *b = right;
    int order = cel_compare(&a->key, &b->key);

    return order != 0 ? order : (a->index > b->index) - (a->index < b->index);
}

/* The last argument has one key for each item of the first. */
static CEL_FUNCTION(sort)
{
    struct cel_value from = indexed(run, args);
    struct cel_value by = indexed(run, &args[n - 1]);
    struct cel_value list = cel_list();
    size_t len = cel_size(&by);
    struct sort_key *keys = arena_calloc(run->arena, len + 1, sizeof *keys);
    bool ok = !run->is_over;

    if (keys == NULL) {
        return cel_no_memory(run);
    }
    for (size_t i = 0; ok && i < len; i++) {
        keys[i] = (struct sort_key){cel_list_at(run, &by, i), i};
        if (keys[i].key.kind != keys[0].key.kind) {
            return cel_fail(run, "list elements must have the same type");
        }
        if (cel_compare(&keys[i].key, &keys[0].key) == CEL_NO_ORDER) {
            return cel_fail(run, "list elements must be comparable");
        }
        ok = cel_step(run, compare_steps(&keys[i].key));
    }
    qsort(keys, ok ? len : 0, sizeof *keys, key_order);
    for (size_t i = 0; ok && i < len; i++) {
        ok = add(run, &list, cel_list_at(run, &from, keys[i].index));
    }
    return list;
}

/* ---- costs ---- */

static struct cel_range exactly(uint64_t n)
{
    return (struct cel_range){n, n};
}

static struct cel_range with_call(struct cel_range cost)
{
    return cel_range_add(cost, exactly(CALL_COST));
}

static uint64_t constant_or(const struct cel_guess *arg, uint64_t otherwise)
{
    if (arg->constant == NULL || arg->constant->kind != CEL_INT) {
        return otherwise;
    }
    return arg->constant->u.integer < 0 ? 0 : (uint64_t)arg->constant->u.integer;
}

static CEL_COST(by_result)
{
    return CALL_COST + cel_size(result);
}

static CEL_COST(by_depth)
{
    uint64_t depth = n == 2 && args[1].u.integer >= 0 ? (uint64_t)args[1].u.integer : 1;

    return with_call(cel_range_multiply(exactly(cel_size(args)), exactly(depth))).max;
}

static CEL_COST(by_pairs)
{
    uint64_t len = cel_size(&args[n - 1]);
    enum cel_kind kind = len == 0 ? CEL_NULL : cel_list_at(run, &args[n - 1], 0).kind;

    return CALL_COST + len * len * (kind == CEL_STRING || kind == CEL_BYTES ? 21 : 20) / 10;
}

static CEL_COST_AHEAD(slice_ahead)
{
    *ret_size = exactly(constant_or(&args[2], args->size.max) - constant_or(&args[1], 0));
    return with_call(*ret_size);
}

static CEL_COST_AHEAD(range_ahead)
{
    *ret_size = exactly(constant_or(args, UINT64_MAX));
    return with_call(*ret_size);
}

static CEL_COST_AHEAD(depth_ahead)
{
    *ret_size = args->size;
    return with_call(
        cel_range_multiply(args->size, exactly(n == 2 ? constant_or(&args[1], UINT64_MAX) : 1)));
}

static CEL_COST_AHEAD(pairs_ahead)
{
    *ret_size = cel_range_multiply(args[n - 1].size, args[n - 1].size);
    return with_call(cel_range_multiply(*ret_size, exactly(2)));
}

static CEL_COST_AHEAD(texts_ahead)
{
    struct cel_range cost = pairs_ahead(args, n, ret_size);

    return cel_range_add(cost, cel_range_part(*ret_size, 0.1));
}

static const struct cel_cost cost_slice = {by_result, slice_ahead};
static const struct cel_cost cost_range = {by_result, range_ahead};
static const struct cel_cost cost_depth = {by_depth, depth_ahead};
static const struct cel_cost cost_pairs = {by_pairs, pairs_ahead};
static const struct cel_cost cost_texts = {by_pairs, texts_ahead};

static const struct cel_function functions[] = {
    {"(list(A)).slice(int, int) -> list(A)", slice, &cost_slice, 0},
    {"(list(list(A))).flatten() -> list(A)", flatten, &cost_depth, 0},
    {"(list(dyn)).flatten(int) -> list(dyn)", flatten, &cost_depth, 0},
    {"lists.range(int) -> list(int)", range, &cost_range, 0},
    {"(list(A)).reverse() -> list(A)", reverse, &cost_depth, 0},
    {"(list(A)).distinct() -> list(A)", distinct, &cost_pairs, 0},
    {"(list(int)).sort() -> list(int)", sort, &cost_pairs, 0},
    {"(list(uint)).sort() -> list(uint)", sort, &cost_pairs, 0},
    {"(list(double)).sort() -> list(double)", sort, &cost_pairs, 0},
    {"(list(bool)).sort() -> list(bool)", sort, &cost_pairs, 0},
    {"(list(duration)).sort() -> list(duration)", sort, &cost_pairs, 0},
    {"(list(timestamp)).sort() -> list(timestamp)", sort, &cost_pairs, 0},
    {"(list(string)).sort() -> list(string)", sort, &cost_texts, 0},
    {"(list(bytes)).sort() -> list(bytes)", sort, &cost_texts, 0},
    {"@sortByKeys(list(A), list(int)) -> list(A)", sort, &cost_pairs, 0},
    {"@sortByKeys(list(A), list(uint)) -> list(A)", sort, &cost_pairs, 0},
    {"@sortByKeys(list(A), list(double)) -> list(A)", sort, &cost_pairs, 0},
    {"@sortByKeys(list(A), list(bool)) -> list(A)", sort, &cost_pairs, 0},
    {"@sortByKeys(list(A), list(duration)) -> list(A)", sort, &cost_pairs, 0},
    {"@sortByKeys(list(A), list(timestamp)) -> list(A)", sort, &cost_pairs, 0},
    {"@sortByKeys(list(A), list(string)) -> list(A)", sort, &cost_texts, 0},
    {"@sortByKeys(list(A), list(bytes)) -> list(A)", sort, &cost_texts, 0},
};

const struct cel_library cel_lists = {functions, ARRAY_LEN(functions)};
