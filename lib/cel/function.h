/* Functions that expressions can call. Everything but `&&`, `||` and `?:` is one, operators
 * included: `a + b` calls `_+_`. Libraries are tables of them. */
#ifndef CEL_FUNCTION_H
#define CEL_FUNCTION_H

#include "base/arena.h"
#include "base/attr.h"
#include "cel/type.h"
#include "cel/value.h"

struct known_pattern;

/* The offset of a time zone from UTC at an instant, in seconds; false if there is no such zone. */
typedef bool (*cel_zone_fn)(struct kvs_view name, int64_t seconds, int32_t *ret_offset);

/* One evaluation. The caller fills the first part. */
struct cel_run {
    struct arena *arena;               /* of its values; its limit is the run's limit of memory */
    const struct cel_value *variables; /* in the order in which they were declared */
    uint64_t cost_max;                 /* 0: no limit */

    uint64_t cost;  /* what it has cost, also after a failure */
    bool is_over;   /* out of memory or over its limit: nothing can make up for that */
    uint64_t steps; /* through lists and maps, for what costs do not count */
    struct cel_value *locals;
    cel_zone_fn zone;
    bool has_free_tests;
    const struct known_pattern *patterns; /* of the expression */
    uint64_t regex_steps;                 /* left for patterns */
};

/* The value that says why something cannot be done. */
struct cel_value cel_fail(struct cel_run *run, const char *format, ...) KVS_PRINTF(2, 3);

/* Bytes as a string, which is always UTF-8: U+FFFD stands for each byte that is none. Borrows
 * `bytes`. An error if the run is out of memory. */
struct cel_value cel_string_of_bytes(struct cel_run *run, struct kvs_view bytes);
/* The same, and the run is over. */
struct cel_value cel_stop(struct cel_run *run, const char *why);
struct cel_value cel_no_memory(struct cel_run *run);
/* What `string(v)` gives; an error for what has no text. */
struct cel_value cel_to_string(struct cel_run *run, const struct cel_value *v);

/* For arguments of kinds that a function does not take. */
struct cel_value cel_no_overload(struct cel_run *run);

/* Counts `n` steps that are not part of the cost; false if the run is over. */
bool cel_step(struct cel_run *run, size_t n);

enum { CEL_ARGS_MAX = 6 };

/* A receiver is the first argument. */
typedef struct cel_value (*cel_fn)(struct cel_run *run, const struct cel_value *args, size_t n);

/* Least and most that a size or a cost may be. UINT64_MAX: no limit. */
struct cel_range {
    uint64_t min;
    uint64_t max;
};

/* The size of a result that says nothing: the type of the value decides. */
#define CEL_SIZE_UNKNOWN ((struct cel_range){1, 0})

/* An argument, as far as it is known before a run. */
struct cel_guess {
    struct cel_range size;
    struct cel_range item_size; /* of a list's items */
    const struct cel_type *type;
    const struct cel_value *constant; /* NULL: none */
};

/* What a call costs. */
struct cel_cost {
    /* After it; `result` may be an error. */
    uint64_t (*actual)(struct cel_run *run,
                       const struct cel_value *args,
                       size_t n,
                       const struct cel_value *result);
    /* Before it; `ret_size` is CEL_SIZE_UNKNOWN already. NULL: 1. */
    struct cel_range (*ahead)(const struct cel_guess *args, size_t n, struct cel_range *ret_size);
};

/* The heads of a cel_fn and of the two functions of a cel_cost. Few need all their parameters. */
#define CEL_UNUSED __attribute__((unused))
#define CEL_PARAMETERS                                                                             \
    CEL_UNUSED struct cel_run *run, CEL_UNUSED const struct cel_value *args, CEL_UNUSED size_t n
#define CEL_FUNCTION(name) struct cel_value name(CEL_PARAMETERS)
#define CEL_COST(name)     uint64_t name(CEL_PARAMETERS, CEL_UNUSED const struct cel_value *result)
#define CEL_COST_AHEAD(name)                                                                       \
    struct cel_range name(CEL_UNUSED const struct cel_guess *args, CEL_UNUSED size_t n,            \
                          CEL_UNUSED struct cel_range *ret_size)

enum cel_function_flag {
    CEL_ANY_KIND = 1 << 0, /* looks at the kinds of its arguments itself */
    CEL_AT_ONCE = 1 << 1, /* with constant arguments it is called when the expression is compiled */
    CEL_TAKES_ERRORS = 1 << 2,
    CEL_OR_ELSE = 1 << 4,     /* called with an optional value alone if there is one */
    CEL_HAS_PATTERN = 1 << 5, /* its second argument is a regular expression */
    CEL_MIXED_ITEMS = 1 << 3, /* CEL_SAME_ITEMS does not hold for its arguments */
};

/* One overload: `(string).charAt(int) -> string` is called on a string, `math.abs(int) -> int`
 * is not. A, B: any type, the same at each place. */
struct cel_function {
    const char *signature;
    cel_fn call;
    const struct cel_cost *cost; /* NULL: 1 */
    unsigned flags;              /* enum cel_function_flag */
};

struct cel_library {
    const struct cel_function *functions;
    size_t n_functions;
};

/* ---- costs that many have ---- */

/* A tenth of the first argument's size, rounded up. */
extern const struct cel_cost cel_cost_traverse;

/* `size` times `factor`, rounded up. */
uint64_t cel_cost_part(uint64_t size, double factor);

/* The same for ranges, and what else they need: without overflow, there is no limit then. */
struct cel_range cel_range_part(struct cel_range size, double factor);
struct cel_range cel_range_add(struct cel_range a, struct cel_range b);
struct cel_range cel_range_multiply(struct cel_range a, struct cel_range b);
struct cel_range cel_range_union(struct cel_range a, struct cel_range b);

#endif
