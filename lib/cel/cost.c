/* Arithmetic of costs, and costs that many functions have. */
#include <math.h>

#include "cel/function.h"

uint64_t cel_cost_part(uint64_t size, double factor)
{
    double part = ceil((double)size * factor);

    return part >= 0x1p64 ? UINT64_MAX : (uint64_t)part;
}

struct cel_range cel_range_part(struct cel_range size, double factor)
{
    return (struct cel_range){cel_cost_part(size.min, factor), cel_cost_part(size.max, factor)};
}

static uint64_t add(uint64_t a, uint64_t b)
{
    return a > UINT64_MAX - b ? UINT64_MAX : a + b;
}

struct cel_range cel_range_add(struct cel_range a, struct cel_range b)
{
    return (struct cel_range){add(a.min, b.min), add(a.max, b.max)};
}

static uint64_t multiply(uint64_t a, uint64_t b)
{
    uint64_t product;

    return __builtin_mul_overflow(a, b, &product) ? UINT64_MAX : product;
}

struct cel_range cel_range_multiply(struct cel_range a, struct cel_range b)
{
    return (struct cel_range){multiply(a.min, b.min), multiply(a.max, b.max)};
}

struct cel_range cel_range_union(struct cel_range a, struct cel_range b)
{
    return (struct cel_range){a.min < b.min ? a.min : b.min, a.max > b.max ? a.max : b.max};
}

static CEL_COST(traverse)
{
    return cel_cost_part(cel_size(&args[0]), 0.1);
}

static CEL_COST_AHEAD(traverse_ahead)
{
    return cel_range_part(args[0].size, 0.1);
}

const struct cel_cost cel_cost_traverse = {traverse, traverse_ahead};
