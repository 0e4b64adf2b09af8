/* The functions of optional values. Their syntax is in the parser. */
#include "cel/collection.h"
#include "cel/library.h"

static CEL_FUNCTION(optional_of)
{
    struct cel_value *some = arena_alloc(run->arena, sizeof *some);

    if (some == NULL) {
        return cel_no_memory(run);
    }
    *some = args[0];
    return cel_optional(some);
}

static bool is_zero(const struct cel_value *v)
{
    switch (v->kind) {
    case CEL_NULL:
        return true;
    case CEL_BOOL:
        return !v->u.boolean;
    case CEL_INT:
    case CEL_UINT:
    case CEL_DURATION:
        return v->u.integer == 0;
    case CEL_DOUBLE:
        return v->u.real == 0;
    case CEL_STRING:
    case CEL_BYTES:
        return v->u.text.len == 0;
    case CEL_LIST:
    case CEL_MAP:
        return v->u.ref.class->len(v) == 0;
    case CEL_TIMESTAMP:
        return v->u.integer == -62135596800 && v->nanos == 0; /* 0001-01-01T00:00:00Z */
    case CEL_OPTIONAL:
    case CEL_OBJECT:
    case CEL_TYPE:
    case CEL_ERROR:
    case CEL_KIND_COUNT:
        break;
    }
    return false;
}

static CEL_FUNCTION(optional_of_non_zero)
{
    return is_zero(&args[0]) ? cel_optional(NULL) : optional_of(run, args, n);
}

static CEL_FUNCTION(optional_none)
{
    return cel_optional(NULL);
}

static CEL_FUNCTION(has_value)
{
    return cel_bool(args[0].u.some != NULL);
}

static CEL_FUNCTION(value_of)
{
    return args[0].u.some == NULL ? cel_fail(run, "optional.none() dereference") : *args[0].u.some;
}

/* Of CEL_OR_ELSE: there is a second argument only if it is needed. */

static CEL_FUNCTION(or_other)
{
    return args[0].kind != CEL_OPTIONAL ? cel_no_overload(run) : args[n - 1];
}

static CEL_FUNCTION(or_value)
{
    if (args[0].kind != CEL_OPTIONAL) {
        return cel_no_overload(run);
    }
    return n == 1 ? *args[0].u.some : args[1];
}

static CEL_COST(nothing)
{
    return 0;
}

static const struct cel_cost cost_nothing = {nothing, NULL};

static const struct cel_function functions[] = {
    {"optional.of(A) -> optional(A)", optional_of, NULL, 0},
    {"optional.ofNonZeroValue(A) -> optional(A)", optional_of_non_zero, NULL, 0},
    {"optional.none() -> optional(A)", optional_none, NULL, 0},
    {"(optional(A)).hasValue() -> bool", has_value, NULL, 0},
    {"(optional(A)).value() -> A", value_of, NULL, 0},
    {"(optional(A)).or(optional(A)) -> optional(A)", or_other, &cost_nothing,
     CEL_ANY_KIND | CEL_OR_ELSE},
    {"(optional(A)).orValue(A) -> A", or_value, &cost_nothing, CEL_ANY_KIND | CEL_OR_ELSE},
};

const struct cel_library cel_optionals = {functions, ARRAY_LEN(functions)};

static struct cel_value list_end(struct cel_run *run, const struct cel_value *list, bool is_last)
{
    size_t len = cel_size(list);
    struct cel_value item;

    if (len == 0) {
        return cel_optional(NULL);
    }
    item = cel_list_at(run, list, is_last ? len - 1 : 0);
    return cel_is_error(&item) ? item : optional_of(run, &item, 1);
}

static CEL_FUNCTION(first)
{
    return list_end(run, args, false);
}

static CEL_FUNCTION(last)
{
    return list_end(run, args, true);
}

static CEL_FUNCTION(unwrap)
{
    struct cel_value list = cel_list();
    struct cel_cursor cursor = {0};
    struct cel_value key;
    struct cel_value item;

    while (cel_step(run, 1) && args->u.ref.class->next(run, args, &cursor, &key, &item)) {
        if (item.kind != CEL_OPTIONAL) {
            return cel_no_overload(run);
        }
        if (item.u.some != NULL && !cel_list_add(run, &list, item.u.some)) {
            return cel_no_memory(run);
        }
    }
    return list;
}

static const struct cel_function item_functions[] = {
    {"(list(A)).first() -> optional(A)", first, NULL, 0},
    {"(list(A)).last() -> optional(A)", last, NULL, 0},
    {"optional.unwrap(list(optional(A))) -> list(A)", unwrap, NULL, 0},
    {"(list(optional(A))).unwrapOpt() -> list(A)", unwrap, NULL, 0},
};

const struct cel_library cel_optional_items = {item_functions, ARRAY_LEN(item_functions)};
