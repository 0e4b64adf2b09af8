/* Expressions that are made to do harm, and runs without memory. */
#include "base/alloc.h"
#include "cel_fixture.h"
#include "kvstore/err.h"

/* `text` with each % replaced by `n` copies of `part`. */
static struct kvs_view repeat(struct arena *a, const char *text, const char *part, int n)
{
    size_t size = 0;
    size_t len = 0;
    char *out;

    for (const char *at = text; *at != '\0'; at++) {
        size += *at == '%' ? strlen(part) * (size_t)n : 1;
    }
    out = arena_alloc(a, size);
    for (; *text != '\0'; text++) {
        if (*text != '%') {
            out[len++] = *text;
            continue;
        }
        for (int i = 0; i < n; i++) {
            memcpy(out + len, part, strlen(part));
            len += strlen(part);
        }
    }
    return view_make(out, len);
}

#define TEN(name, text) "[1, 2, 3, 4, 5, 6, 7, 8, 9, 10].all(" name ", " text ")"

/* Each of these would take hours, or all memory. */
TEST(harmful)
{
    static const struct {
        const char *text;
        const char *part;
        int n;
        const char *answer; /* what it begins with */
    } cases[] = {
        {"%1", "[1, 2, 3, 4, 5, 6, 7, 8, 9, 10].map(x, ", 40, "    ERROR: <input>:1:"},
        {"[1, 2, 3, 4, 5, 6, 7, 8, 9, 10].all(a, % true)",
         "[1, 2, 3, 4, 5, 6, 7, 8, 9, 10].all(a, ", 0, "    true"},
        {"l.all(a, l.all(b, l.all(c, l.all(d, l.all(e, l.all(f, l.all(g, l.all(h, l.all(i,"
         " l.all(j, l.all(k, l.all(l, true))))))))))))%",
         "", 0, "    error: operation cancelled: actual cost limit exceeded"},
        {"[[l]%] == [[l]%]", ".map(x, [x, x])", 40, "    error: operation cancelled"},
        {"(s%).size() > 0", ".replace('', s)", 12, "    error: operation cancelled: out of memory"},
        {"l%.size() > 0", ".map(x, l + l)", 100, "    "},
        {"optional.of(1)%.hasValue()", ".optMap(x, x + 1)", 60, "    error: operation cancelled"},
        {"[1]%.size()", ".map(x, {x: x})", 70, "    "},
        {"'%'.matches('(a*)*(a*)*(a*)*b')", "a", 5000, "    "},
        {"'%.1000f'.format([1.0]).size()", "%", 1, "    1002"},
        {"%", "(", 100000, "    ERROR: <input>:-1:0: expression recursion limit exceeded: 250"},
        {"%", "!", 100000, "    ERROR: <input>:1:100001: Syntax error"},
        {"1%", " + 1", 20000, "    ERROR: <input>:-1:0: max recursion depth exceeded"},
        {TEN("a", TEN("b", TEN("c", TEN("d", TEN("e", "'%'.charAt(9) == 'a'"))))), "a", 90000,
         "    error: operation cancelled: too much work"},
        {"['%'.replace('a', 'aaaaaaaaaa')].all(x, x.lastIndexOf(x.substring(450000) + 'b') == -1)",
         "a", 90000, "    true"},
        {"%", "a", 100001,
         "    ERROR: <input>:-1:0: expression code point size exceeds limit: size: 100001, limit "
         "100000"},
        {"true%", " && true", 12000, "    true"},
        {"{%}.size()", "'a': 1, ", 2, "    error: Failed with repeated key"},
    };
    struct cel_fixture f;
    struct buf answer;

    cel_fixture_init(&f);
    f.cost_max = 1000000;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kvs_view text = repeat(&f.types, cases[i].text, cases[i].part, cases[i].n);

        buf_init(&answer);
        cel_fixture_answer(&f, text, &answer);
        buf_append_u8(&answer, 0);
        if (strncmp((char *)answer.data, cases[i].answer, strlen(cases[i].answer)) != 0) {
            fail_msg("%s: %.300s", cases[i].text, (char *)answer.data);
        }
        buf_fini(&answer);
        cel_fixture_reset(&f);
    }
    cel_fixture_fini(&f);
}

/* ---- memory ---- */

static int allocations_left;

static void *limited_realloc(void *ctx, void *old, size_t size)
{
    (void)ctx;
    return allocations_left-- > 0 ? realloc(old, size) : NULL;
}

static void limited_free(void *ctx, void *memory)
{
    (void)ctx;
    free(memory);
}

/* One expression from its environment to its result; KVS_E_NOMEM if any of it failed for that. */
static int use_all(void)
{
    static const char text[] = "['a', 'b' + 'c'].map(x, {x: x.size()}).size() == 2 && "
                               "'%s'.format([1]).matches('^1$') && [1, x].exists(y, y == 7)";
    struct cel_env *env = cel_env_new(NULL, 0);
    struct cel_value x = cel_int(7);
    struct cel_program *program = NULL;
    struct cel_run run = {.variables = &x};
    struct cel_value result;
    ARENA(arena);
    BUF(why);
    int err = env == NULL ? KVS_E_NOMEM : cel_env_add_standard(env);

    run.arena = &arena;
    if (err == 0) {
        err = cel_env_add_library(env, &cel_formatting);
    }
    if (err == 0) {
        err = cel_env_add_variable(env, "x", &cel_type_of[CEL_TYPE_INT]);
    }
    if (err == 0) {
        err = cel_compile(env, view_str(text), CEL_ESTIMATED, &program, &why);
        assert_true(err == 0 || err == KVS_E_NOMEM);
    }
    if (err == 0) {
        result = cel_eval(program, &run);
        assert_true(run.is_over ? cel_is_error(&result)
                                : result.kind == CEL_BOOL && result.u.boolean);
        err = run.is_over ? KVS_E_NOMEM : 0;
    }
    cel_program_free(program);
    cel_env_free(env);
    return err;
}

TEST(without_memory)
{
    static const struct kvs_allocator limited = {limited_realloc, limited_free, NULL};
    int n = 0;

    kvs_alloc_set(&limited);
    do {
        allocations_left = n++;
    } while (use_all() == KVS_E_NOMEM);
    kvs_alloc_set(NULL);
    assert_true(n > 10);
}
