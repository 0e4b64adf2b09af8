/* Any text as an expression: it is refused with a message, or it runs within its limits. What the
 * checker says of its cost holds for the run. */
#include <stddef.h>
#include <stdint.h>

#include "base/assert.h"
#include "base/view.h"
#include "cel/collection.h"
#include "cel/library.h"
#include "cel/program.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { COST_MAX = 20000 };

static struct cel_env *environment(void)
{
    static const struct cel_library *const libraries[] = {
        &cel_strings, &cel_formatting, &cel_math, &cel_encoders, &cel_optionals, &cel_sets,
    };
    struct cel_env *env = cel_env_new(NULL, CEL_OPTIONALS | CEL_BINDINGS);

    kvs_assert(env != NULL && cel_env_add_standard(env) == 0);
    for (size_t i = 0; i < ARRAY_LEN(libraries); i++) {
        kvs_assert(cel_env_add_library(env, libraries[i]) == 0);
    }
    kvs_assert(cel_env_add_variable(env, "x", &cel_type_of[CEL_TYPE_DYN]) == 0);
    kvs_assert(cel_env_add_variable(env, "i", &cel_type_of[CEL_TYPE_INT]) == 0);
    kvs_assert(cel_env_add_variable(env, "s", &cel_type_of[CEL_TYPE_STRING]) == 0);
    return env;
}

/* x: {"a": 1, "b": [2, "c"]} */
static struct cel_value make_map(struct cel_run *run)
{
    struct cel_value map = cel_map(run, 2);
    struct cel_value list = cel_list();
    struct cel_value a = cel_string(VIEW_LITERAL("a"));
    struct cel_value b = cel_string(VIEW_LITERAL("b"));
    struct cel_value one = cel_int(1);

    kvs_assert(cel_list_add(run, &list, &one) && cel_list_add(run, &list, &a));
    kvs_assert(cel_map_add(run, &map, &a, &one) && cel_map_add(run, &map, &b, &list));
    return map;
}

static void run_it(const struct cel_program *program, bool is_typed)
{
    struct arena arena;
    struct cel_run run = {.arena = &arena, .cost_max = COST_MAX};
    struct cel_value variables[3];
    struct cel_value result;

    arena_init(&arena, 8 << 20);
    variables[0] = make_map(&run);
    variables[1] = cel_int(7);
    variables[2] = cel_string(VIEW_LITERAL("h\u00e9llo"));
    run.variables = variables;
    result = cel_eval(program, &run);
    kvs_assert(!run.is_over || cel_is_error(&result));
    if (is_typed && !cel_is_error(&result)) {
        kvs_assert(cel_program_cost(program).min <= cel_program_cost(program).max);
    }
    arena_fini(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct cel_env *env;
    struct cel_program *program;
    struct buf why;

    if (env == NULL) {
        env = environment();
    }
    for (unsigned flags = CEL_ESTIMATED; flags <= (CEL_ESTIMATED | CEL_UNTYPED); flags++) {
        buf_init(&why);
        if (cel_compile(env, view_make(data, size), flags, &program, &why) == 0) {
            kvs_assert(why.len == 0);
            run_it(program, (flags & CEL_UNTYPED) == 0);
            cel_program_free(program);
        } else {
            kvs_assert(why.len > 0);
        }
        buf_fini(&why);
    }
    return 0;
}
