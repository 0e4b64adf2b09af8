/* The extension `sets`: lists as sets. */
#include "cel/collection.h"
#include "cel/library.h"

/* Every item of one list may be compared with every one of the other. */
static CEL_COST(product)
{
    return 1 + cel_size(&args[0]) * cel_size(&args[1]);
}

static CEL_COST_AHEAD(product_ahead)
{
    return cel_range_add(cel_range_multiply(args[0].size, args[1].size), (struct cel_range){1, 1});
}

static CEL_COST(twice)
{
    return 1 + 2 * cel_size(&args[0]) * cel_size(&args[1]);
}

static CEL_COST_AHEAD(twice_ahead)
{
    struct cel_range once = cel_range_multiply(args[0].size, args[1].size);

    return cel_range_add(cel_range_add(once, once), (struct cel_range){1, 1});
}

static const struct cel_cost cost_product = {product, product_ahead};
static const struct cel_cost cost_twice = {twice, twice_ahead};

static bool
has_item(struct cel_run *run, const struct cel_value *list, const struct cel_value *what)
{
    struct cel_cursor cursor = {0};
    struct cel_value key;
    struct cel_value item;

    while (cel_step(run, 1) && list->u.ref.class->next(run, list, &cursor, &key, &item)) {
        if (cel_equal(run, &item, what)) {
            return true;
        }
    }
    return false;
}

/* True if `list` has all (or, if not `is_all`, any) of the items of `of`. */
static bool has_items(struct cel_run *run,
                      const struct cel_value *list,
                      const struct cel_value *of,
                      bool is_all)
{
    struct cel_cursor cursor = {0};
    struct cel_value key;
    struct cel_value item;

    while (!run->is_over && of->u.ref.class->next(run, of, &cursor, &key, &item)) {
        if (has_item(run, list, &item) != is_all) {
            return !is_all;
        }
    }
    return is_all;
}

static CEL_FUNCTION(contains)
{
    return cel_bool(has_items(run, &args[0], &args[1], true));
}

static CEL_FUNCTION(equivalent)
{
    return cel_bool(has_items(run, &args[0], &args[1], true) &&
                    has_items(run, &args[1], &args[0], true));
}

static CEL_FUNCTION(intersects)
{
    return cel_bool(has_items(run, &args[0], &args[1], false));
}

static const struct cel_function functions[] = {
    {"sets.contains(list(A), list(A)) -> bool", contains, &cost_product, 0},
    {"sets.equivalent(list(A), list(A)) -> bool", equivalent, &cost_twice, 0},
    {"sets.intersects(list(A), list(A)) -> bool", intersects, &cost_product, 0},
};

const struct cel_library cel_sets = {functions, ARRAY_LEN(functions)};
