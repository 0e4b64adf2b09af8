/* Costs of Kubernetes' functions and of some standard CEL functions. They decide which expressions
 * an API server accepts, so they match upstream's even where those look odd. */
#include <string.h>

#include "cel/pattern.h"
#include "kube/object/cel/library_int.h"

static struct cel_range fixed(uint64_t n)
{
    return (struct cel_range){n, n};
}

/* ---- a fraction of the first argument's size ---- */

static uint64_t size_part(const struct cel_value *args, double factor)
{
    return cel_cost_part(cel_size(&args[0]), factor);
}

static CEL_COST(once)
{
    return n == 0 ? 1 : size_part(args, 0.1);
}

static CEL_COST_AHEAD(once_ahead)
{
    return n == 0 ? fixed(1) : cel_range_part(args[0].size, 0.1);
}

/* The result is as long as the text. */
static CEL_COST_AHEAD(same_ahead)
{
    *ret_size = args[0].size;
    return cel_range_part(args[0].size, 0.1);
}

static CEL_COST(two_times)
{
    return size_part(args, 0.2);
}

static CEL_COST_AHEAD(two_times_ahead)
{
    return cel_range_part(args[0].size, 0.2);
}

/* ---- string transformations ---- */

static uint64_t div_up(uint64_t a, uint64_t b)
{
    return a / b + (a % b != 0);
}

static uint64_t plus_one(uint64_t n)
{
    return n == UINT64_MAX ? n : n + 1;
}

static CEL_COST_AHEAD(replace_ahead)
{
    struct cel_range text = args[0].size;
    struct cel_range what = args[1].size;
    struct cel_range with = args[2].size;
    struct cel_range count = {0, 0};
    struct cel_range kept = {0, 0};

    /* The longest result: an empty string matches between any two characters. */
    if (what.min == 0) {
        count.max = plus_one(text.max);
        kept.max = text.max;
    } else if (with.max <= what.min) {
        kept.max = text.max;
    } else {
        count.max = div_up(text.max, what.min);
    }
    /* The shortest. */
    if (what.max == 0) {
        count.min = plus_one(text.min);
        kept.min = text.min;
    } else if (what.max <= with.min) {
        kept.min = text.min;
    } else {
        count.min = div_up(text.min, what.max);
    }
    *ret_size = cel_range_add(cel_range_multiply(count, with), kept);
    return cel_range_part(text, 0.2);
}

static CEL_COST_AHEAD(split_ahead)
{
    uint64_t max = args[0].size.max;

    if (n > 2 && args[2].constant != NULL && args[2].constant->kind == CEL_INT) {
        max = args[2].constant->u.natural; /* a negative limit counts as a huge one */
    }
    *ret_size = (struct cel_range){0, max};
    return cel_range_part(args[0].size, 0.2);
}

static CEL_COST(joined)
{
    return size_part(result, 0.2);
}

static CEL_COST_AHEAD(join_ahead)
{
    struct cel_range list = args[0].size;
    struct cel_range gaps = {list.min > 0 ? list.min - 1 : 0, list.max > 0 ? list.max - 1 : 0};

    *ret_size = cel_range_multiply(list, args[0].item_size);
    if (n > 1) {
        *ret_size = cel_range_add(*ret_size, cel_range_multiply(args[1].size, gaps));
    }
    return cel_range_part(*ret_size, 0.1);
}

/* ---- lists, item by item ---- */

enum { DEPTH_MAX = 8 };

/* The cost of visiting everything in a value, down to `depth`. */
static uint64_t traversal(struct cel_run *run, const struct cel_value *v, int depth)
{
    struct cel_cursor cursor = {0};
    struct cel_value key;
    struct cel_value item;
    uint64_t cost = 0;

    if (v->kind == CEL_STRING || v->kind == CEL_BYTES) {
        return (uint64_t)((double)v->u.text.len * 0.1);
    }
    if ((v->kind != CEL_LIST && v->kind != CEL_MAP) || depth == 0) {
        return 1;
    }
    while (cel_step(run, 1) && v->u.ref.class->next(run, v, &cursor, &key, &item)) {
        cost += traversal(run, &item, depth - 1);
        cost += v->kind == CEL_MAP ? traversal(run, &key, 0) : 0;
    }
    return cost;
}

static CEL_COST(each_item)
{
    return traversal(run, &args[0], DEPTH_MAX);
}

static CEL_COST_AHEAD(each_item_ahead)
{
    const struct cel_type *list = args[0].type;
    struct cel_range item = fixed(1);

    if (list->kind != CEL_TYPE_LIST) {
        return cel_range_part(args[0].size, 0.1);
    }
    if (list->params[0]->kind == CEL_TYPE_STRING || list->params[0]->kind == CEL_TYPE_BYTES) {
        item = cel_range_add(item, cel_range_part(args[0].item_size, 0.1));
    }
    return cel_range_multiply(args[0].size, item);
}

/* ---- patterns: pattern size times text size ---- */

static CEL_COST_AHEAD(matched_ahead)
{
    *ret_size = (struct cel_range){0, args[0].size.max};
    return cel_cost_match.ahead(args, n, &(struct cel_range){0, 0});
}

static CEL_COST(matched)
{
    return cel_cost_match.actual(run, args, n, result);
}

/* ---- addresses ---- */

/* An address parsed from a string, or taken from a CIDR. */
static CEL_COST(address)
{
    return args[0].kind == CEL_STRING ? once(run, args, n, result) : 1;
}

static CEL_COST_AHEAD(address_ahead)
{
    return args[0].type->kind == CEL_TYPE_OBJECT ? fixed(1) : once_ahead(args, n, ret_size);
}

static uint64_t parsed(const struct cel_value *v)
{
    return v->kind == CEL_STRING ? size_part(v, 0.1) : 0;
}

static CEL_COST(has_address)
{
    return size_part(args, 0.2) + parsed(&args[1]);
}

static CEL_COST(has_range)
{
    return has_address(run, args, n, result) + size_part(args, 0.1) + 1;
}

static CEL_COST_AHEAD(has_address_ahead)
{
    struct cel_range cost = cel_range_part((struct cel_range){8, 32}, 0.1);

    return args[1].type->kind == CEL_TYPE_STRING
               ? cel_range_add(cost, cel_range_part(args[1].size, 0.1))
               : cost;
}

static CEL_COST_AHEAD(has_range_ahead)
{
    struct cel_range mask = cel_range_part((struct cel_range){4, 16}, 0.1);

    return cel_range_add(has_address_ahead(args, n, ret_size), cel_range_add(mask, fixed(1)));
}

/* ---- the table ---- */

static const struct cel_cost cost_once = {once, once_ahead};
static const struct cel_cost cost_same = {once, same_ahead};
static const struct cel_cost cost_two_times = {two_times, two_times_ahead};
static const struct cel_cost cost_replace = {two_times, replace_ahead};
static const struct cel_cost cost_split = {two_times, split_ahead};
static const struct cel_cost cost_join = {joined, join_ahead};
static const struct cel_cost cost_each_item = {each_item, each_item_ahead};
static const struct cel_cost cost_matched = {matched, matched_ahead};
static const struct cel_cost cost_address = {address, address_ahead};
static const struct cel_cost cost_has_address = {has_address, has_address_ahead};
static const struct cel_cost cost_has_range = {has_range, has_range_ahead};

const struct cel_cost_rule kube_cel_costs[] = {
    {"isSorted", &cost_each_item},
    {"sum", &cost_each_item},
    {"max", &cost_each_item},
    {"min", &cost_each_item},
    {"indexOf", &cost_each_item},
    {"lastIndexOf", &cost_each_item},
    {"url", &cost_same},
    {"lowerAscii", &cost_same},
    {"upperAscii", &cost_same},
    {"substring", &cost_same},
    {"trim", &cost_same},
    {"replace", &cost_replace},
    {"split", &cost_split},
    {"join", &cost_join},
    {"find", &cost_matched},
    {"findAll", &cost_matched},
    {"cidr", &cost_once},
    {"isIP", &cost_once},
    {"isCIDR", &cost_once},
    {"ip", &cost_address},
    {"ip.isCanonical", &cost_two_times},
    {"containsIP", &cost_has_address},
    {"containsCIDR", &cost_has_range},
    {"quantity", &cost_once},
    {"isQuantity", &cost_once},
};

const size_t kube_cel_n_costs = ARRAY_LEN(kube_cel_costs);
