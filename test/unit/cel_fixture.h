/* An environment with a few variables, and answers to expressions as text. */
#ifndef CEL_FIXTURE_H
#define CEL_FIXTURE_H

#include <stdio.h>
#include <stdlib.h>

#include "base/view.h"
#include "cel/collection.h"
#include "cel/library.h"
#include "cel/program.h"
#include "test_base.h"

struct cel_fixture {
    struct cel_env *env;
    struct arena types;            /* and variables */
    struct arena arena;            /* of one expression */
    struct cel_value variables[6]; /* self, s, i, l, m, and one that a test may add */
    uint64_t cost_max;
};

static inline struct cel_value
fixture_map(struct cel_run *run, size_t n, const char *const *keys, const struct cel_value *values)
{
    struct cel_value map = cel_map(run, n);

    for (size_t i = 0; i < n; i++) {
        struct cel_value key = cel_string(view_str(keys[i]));

        assert_true(cel_map_add(run, &map, &key, &values[i]));
    }
    return map;
}

/* self: {a: 1, b: [1, 'x'], c: {d: 2.5}}, s: a text, i: 7, l: [a, b, c], m: {x: 1, y: 2} */
static inline void fixture_variables(struct cel_fixture *f)
{
    struct cel_run run = {.arena = &f->types};
    struct cel_value one = cel_int(1);
    struct cel_value x = cel_string(VIEW_LITERAL("x"));
    struct cel_value half = cel_double(2.5);
    struct cel_value b = cel_list();
    struct cel_value l = cel_list();

    assert_true(cel_list_add(&run, &b, &one) && cel_list_add(&run, &b, &x));
    for (size_t i = 0; i < 3; i++) {
        struct cel_value item = cel_string(view_make("abc" + i, 1));

        assert_true(cel_list_add(&run, &l, &item));
    }
    f->variables[0] = fixture_map(
        &run, 3, (const char *const[]){"a", "b", "c"},
        (struct cel_value[]){one, b, fixture_map(&run, 1, (const char *const[]){"d"}, &half)});
    f->variables[1] = cel_string(VIEW_LITERAL("h\u00e9llo w\u00f6rld"));
    f->variables[2] = cel_int(7);
    f->variables[3] = l;
    f->variables[4] = fixture_map(&run, 2, (const char *const[]){"x", "y"},
                                  (struct cel_value[]){one, cel_int(2)});
}

static inline const struct cel_type *
fixture_type(struct cel_fixture *f, enum cel_type_kind kind, uint64_t size_max)
{
    struct cel_type *t = arena_calloc(&f->types, 1, sizeof *t);

    t->kind = kind;
    t->size_max = size_max;
    t->has_size = true;
    return t;
}

/* Adds the variables to `env`, which the fixture owns from then on. */
static inline void cel_fixture_init_with(struct cel_fixture *f, struct cel_env *env)
{
    struct cel_type *list;
    struct cel_type *map;

    memset(f, 0, sizeof *f);
    arena_init(&f->types, 0);
    arena_init(&f->arena, 64 << 20);
    f->env = env;
    list = (struct cel_type *)fixture_type(f, CEL_TYPE_LIST, 10);
    list->params[0] = fixture_type(f, CEL_TYPE_STRING, 20);
    map = (struct cel_type *)fixture_type(f, CEL_TYPE_MAP, 5);
    map->params[0] = fixture_type(f, CEL_TYPE_STRING, 30);
    map->params[1] = &cel_type_of[CEL_TYPE_INT];
    assert_int_equal(cel_env_add_variable(f->env, "self", &cel_type_of[CEL_TYPE_DYN]), 0);
    assert_int_equal(cel_env_add_variable(f->env, "s", fixture_type(f, CEL_TYPE_STRING, 100)), 0);
    assert_int_equal(cel_env_add_variable(f->env, "i", &cel_type_of[CEL_TYPE_INT]), 0);
    assert_int_equal(cel_env_add_variable(f->env, "l", list), 0);
    assert_int_equal(cel_env_add_variable(f->env, "m", map), 0);
    fixture_variables(f);
}

static inline void cel_fixture_init(struct cel_fixture *f)
{
    static const struct cel_library *const libraries[] = {&cel_strings, &cel_formatting,
                                                          &cel_optionals, &cel_sets};
    struct cel_env *env = cel_env_new(NULL, CEL_OPTIONALS | CEL_SAME_ITEMS | CEL_FREE_TESTS);

    assert_int_equal(cel_env_add_standard(env), 0);
    for (size_t i = 0; i < ARRAY_LEN(libraries); i++) {
        assert_int_equal(cel_env_add_library(env, libraries[i]), 0);
    }
    cel_fixture_init_with(f, env);
}

static inline void cel_fixture_reset(struct cel_fixture *f)
{
    arena_reset(&f->arena);
}

static inline void cel_fixture_fini(struct cel_fixture *f)
{
    cel_env_free(f->env);
    arena_fini(&f->arena);
    arena_fini(&f->types);
}

/* ---- values as text ---- */

static inline void fixture_show(struct cel_run *run, const struct cel_value *v, struct buf *out);

static inline int fixture_order(const void *a, const void *b)
{
    return view_compare(buf_view(a), buf_view(b));
}

static inline void fixture_show_all(struct cel_run *run, const struct cel_value *v, struct buf *out)
{
    size_t n = v->u.ref.class->len(v);
    struct buf *parts = calloc(n + 1, sizeof *parts);
    struct cel_cursor cursor = {0};
    struct cel_value key;
    struct cel_value item;

    for (size_t i = 0; v->u.ref.class->next(run, v, &cursor, &key, &item); i++) {
        if (v->kind == CEL_MAP) {
            fixture_show(run, &key, &parts[i]);
            buf_append_str(&parts[i], ": ");
        }
        fixture_show(run, &item, &parts[i]);
    }
    if (v->kind == CEL_MAP) {
        qsort(parts, n, sizeof *parts, fixture_order);
    }
    buf_append_str(out, v->kind == CEL_MAP ? "{" : "[");
    for (size_t i = 0; i < n; i++) {
        buf_append_str(out, i > 0 ? ", " : "");
        buf_append_view(out, buf_view(&parts[i]));
        buf_fini(&parts[i]);
    }
    buf_append_str(out, v->kind == CEL_MAP ? "}" : "]");
    free(parts);
}

/* What string() makes of it. */
static inline void fixture_convert(struct cel_run *run,
                                   const char *function,
                                   const struct cel_value *v,
                                   struct buf *out)
{
    for (size_t i = 0; i < cel_conversions.n_functions; i++) {
        const struct cel_function *c = &cel_conversions.functions[i];

        if (strncmp(c->signature, function, strlen(function)) == 0) {
            struct cel_value text = c->call(run, v, 1);

            buf_printf(out, "%s %.*s", cel_type_name(v), (int)text.u.text.len,
                       (const char *)text.u.text.data);
        }
    }
}

static inline void fixture_show(struct cel_run *run, const struct cel_value *v, struct buf *out)
{
    int len = v->kind == CEL_STRING || v->kind == CEL_BYTES || v->kind == CEL_TYPE
                  ? (int)v->u.text.len
                  : 0;

    if (v->kind == CEL_BOOL) {
        buf_append_str(out, v->u.boolean ? "true" : "false");
    } else if (v->kind == CEL_INT) {
        buf_printf(out, "%lld", (long long)v->u.integer);
    } else if (v->kind == CEL_UINT) {
        buf_printf(out, "%lluu", (unsigned long long)v->u.natural);
    } else if (v->kind == CEL_DOUBLE) {
        fixture_convert(run, "string(double)", v, out);
    } else if (v->kind == CEL_STRING || v->kind == CEL_BYTES) {
        buf_printf(out, v->kind == CEL_STRING ? "'%.*s'" : "b'%.*s'", len,
                   (const char *)v->u.text.data);
    } else if (v->kind == CEL_TYPE) {
        buf_printf(out, "%.*s", len, (const char *)v->u.text.data);
    } else if (v->kind == CEL_LIST || v->kind == CEL_MAP) {
        fixture_show_all(run, v, out);
    } else if (v->kind == CEL_OPTIONAL) {
        buf_append_str(out, v->u.some == NULL ? "optional none" : "optional ");
        if (v->u.some != NULL) {
            fixture_show(run, v->u.some, out);
        }
    } else if (v->kind == CEL_TIMESTAMP) {
        fixture_convert(run, "string(timestamp)", v, out);
    } else if (v->kind == CEL_DURATION) {
        fixture_convert(run, "string(duration)", v, out);
    } else {
        buf_append_str(out, "null");
    }
}

/* Each line indented, as the file of cases has it. */
static inline void fixture_indent(struct kvs_view text, struct buf *out)
{
    const char *at = text.data;

    buf_append_str(out, "    ");
    for (size_t i = 0; i < text.len; i++) {
        buf_append_u8(out, (uint8_t)at[i]);
        if (at[i] == '\n') {
            buf_append_str(out, "    ");
        }
    }
    buf_append_str(out, "\n");
}

static inline void fixture_bound(uint64_t n, struct buf *out)
{
    if (n > UINT64_C(1) << 60) {
        buf_append_str(out, "no limit");
    } else {
        buf_printf(out, "%llu", (unsigned long long)n);
    }
}

/* All that is known of an expression. */
static inline void
cel_fixture_answer(struct cel_fixture *f, struct kvs_view expression, struct buf *out)
{
    struct cel_run run = {.arena = &f->arena, .variables = f->variables, .cost_max = f->cost_max};
    struct cel_program *program = NULL;
    struct cel_value value;
    struct buf text;

    buf_init(&text);
    if (cel_compile(f->env, expression, CEL_ESTIMATED, &program, &text) == 0) {
        value = cel_eval(program, &run);
        if (cel_is_error(&value)) {
            buf_printf(&text, "error: %.*s", (int)value.u.text.len,
                       (const char *)value.u.text.data);
        } else {
            fixture_show(&run, &value, &text);
            buf_append_str(&text, ", ");
            cel_type_print(cel_program_type(program), &text);
            buf_printf(&text, ", cost %llu, at most ", (unsigned long long)run.cost);
            fixture_bound(cel_program_cost(program).max, &text);
        }
    }
    fixture_indent(buf_view(&text), out);
    cel_program_free(program);
    buf_fini(&text);
}

#endif
