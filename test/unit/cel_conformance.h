/* Runs the public conformance tests of the expression language. They are not in the project;
 * lib/cel/README.md says where to get them. */
#ifndef CEL_CONFORMANCE_H
#define CEL_CONFORMANCE_H

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/search.h"
#include "base/text_file.h"
#include "cel/collection.h"
#include "cel/library.h"
#include "cel/program.h"
#include "test_base.h"
#include "textproto.h"

struct tally {
    int passed;
    int failed;
    int left_out;
    const char *const *differing;
};

static inline const char *folder(void)
{
    const char *given = getenv("KEELSON_CEL_DATA");

    return given != NULL ? given : "";
}

/* ---- values ---- */

static inline struct cel_value make(struct cel_run *run, const struct field *f);

static inline struct cel_value make_list(struct cel_run *run, const struct field *f)
{
    struct cel_value list = cel_list();

    for (f = field_find(f, "values"); f != NULL; f = field_find(f->next, "values")) {
        struct cel_value item = make(run, f->members);

        assert_true(cel_list_add(run, &list, &item));
    }
    return list;
}

static inline struct cel_value make_map(struct cel_run *run, const struct field *f)
{
    struct cel_value map = cel_map(run, 100);

    for (f = field_find(f, "entries"); f != NULL; f = field_find(f->next, "entries")) {
        struct cel_value key = make(run, field_find(f->members, "key")->members);
        struct cel_value value = make(run, field_find(f->members, "value")->members);

        assert_true(cel_map_add(run, &map, &key, &value));
    }
    return map;
}

static inline double real(struct kvs_view text)
{
    char copy[400] = "";

    memcpy(copy, text.data, text.len);
    return strtod(copy, NULL);
}

/* What a `value` message stands for; an error for messages of protobuf. */
static inline struct cel_value make(struct cel_run *run, const struct field *f)
{
    struct kvs_view name = f->name;
    char text[100] = "";

    snprintf(text, sizeof text, "%.*s", (int)f->text.len, (const char *)f->text.data);
    if (view_equal_str(name, "bool_value")) {
        return cel_bool(text[0] == 't');
    }
    if (view_equal_str(name, "int64_value")) {
        return cel_int(strtoll(text, NULL, 0));
    }
    if (view_equal_str(name, "uint64_value")) {
        return cel_uint(strtoull(text, NULL, 0));
    }
    if (view_equal_str(name, "double_value")) {
        return cel_double(real(f->text));
    }
    if (view_equal_str(name, "string_value")) {
        return cel_string(f->text);
    }
    if (view_equal_str(name, "bytes_value")) {
        return cel_bytes(f->text);
    }
    if (view_equal_str(name, "null_value")) {
        return cel_null();
    }
    if (view_equal_str(name, "type_value")) {
        return cel_type_value(arena_strndup(run->arena, f->text.data, f->text.len));
    }
    if (view_equal_str(name, "list_value")) {
        return make_list(run, f->members);
    }
    if (view_equal_str(name, "map_value")) {
        return make_map(run, f->members);
    }
    return cel_fail(run, "no value of the language");
}

/* Equal and of the same types; NaN is NaN here. */
static inline bool same(struct cel_run *run, const struct cel_value *a, const struct cel_value *b)
{
    struct cel_cursor cursor = {0};
    struct cel_value key;
    struct cel_value item;
    struct cel_value other;

    if (a->kind != b->kind) {
        return false;
    }
    if (a->kind == CEL_DOUBLE && isnan(a->u.real)) {
        return isnan(b->u.real);
    }
    if (a->kind != CEL_LIST && a->kind != CEL_MAP) {
        return cel_equal(run, a, b);
    }
    if (a->u.ref.class->len(a) != b->u.ref.class->len(b)) {
        return false;
    }
    while (a->u.ref.class->next(run, a, &cursor, &key, &item)) {
        if (a->kind == CEL_LIST) {
            other = cel_list_at(run, b, (size_t)key.u.integer);
        } else if (!cel_find(run, b, &key, &other)) {
            return false;
        }
        if (!same(run, &item, &other)) {
            return false;
        }
    }
    return true;
}

/* ---- environments ---- */

static inline const struct cel_type *declared(struct arena *a, const struct field *type)
{
    static const struct {
        const char *name;
        enum cel_type_kind kind;
    } names[] = {{"BOOL", CEL_TYPE_BOOL},     {"INT64", CEL_TYPE_INT},
                 {"UINT64", CEL_TYPE_UINT},   {"DOUBLE", CEL_TYPE_DOUBLE},
                 {"STRING", CEL_TYPE_STRING}, {"BYTES", CEL_TYPE_BYTES}};
    struct kvs_view text = field_text(type, "primitive");

    (void)a;
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (view_equal_str(text, names[i].name)) {
            return &cel_type_of[names[i].kind];
        }
    }
    return &cel_type_of[CEL_TYPE_DYN];
}

/* The variables of a test, declared and with their values. */
static inline size_t declare(struct cel_env *env,
                             struct cel_run *run,
                             const struct field *test,
                             struct cel_value *ret_values)
{
    size_t n = 0;

    for (const struct field *f = field_find(test, "type_env"); f != NULL;
         f = field_find(f->next, "type_env")) {
        const struct field *ident = field_find(f->members, "ident");
        struct kvs_view name = field_text(f->members, "name");

        if (ident == NULL) {
            continue;
        }
        ret_values[n] = cel_null();
        for (const struct field *b = field_find(test, "bindings"); b != NULL;
             b = field_find(b->next, "bindings")) {
            if (view_equal(field_text(b->members, "key"), name)) {
                ret_values[n] = make(
                    run, field_find(field_find(b->members, "value")->members, "value")->members);
            }
        }
        n++;
        assert_int_equal(
            cel_env_add_variable(env, arena_strndup(run->arena, name.data, name.len),
                                 declared(run->arena, field_find(ident->members, "type")->members)),
            0);
    }
    return n;
}

/* ---- tests ---- */

/* The error that a test expects, NULL for none. */
static inline const struct field *expected_error(const struct field *test)
{
    const struct field *error = field_find(test, "eval_error");

    return error == NULL ? NULL : field_find(error->members, "errors")->members;
}

/* Null if a test passes, else what came out. */
static inline const char *
try_test(const struct cel_env *base, struct arena *arena, const struct field *test)
{
    struct cel_run run = {.arena = arena};
    struct cel_value values[20];
    struct cel_env *env = cel_env_new(base, 0);
    struct kvs_view container = field_text(test, "container");
    const struct field *wanted = field_find(test, "value");
    struct cel_value expected = cel_bool(true);
    struct cel_program *program = NULL;
    struct cel_value result;
    struct buf why;
    static char text[2000];
    const char *said = NULL;

    buf_init(&why);
    assert_non_null(env);
    cel_env_set_container(env, arena_strndup(arena, container.data, container.len));
    declare(env, &run, test, values);
    run.variables = values;
    if (wanted != NULL) {
        expected = make(&run, wanted->members);
    }
    if (cel_compile(env, field_text(test, "expr"),
                    view_equal_str(field_text(test, "disable_check"), "true") ? CEL_UNTYPED : 0,
                    &program, &why) != 0) {
        snprintf(text, sizeof text, "%.*s", (int)why.len, (char *)why.data);
        /* That of the type checker, if a test is about it. */
        said = expected_error(test) != NULL &&
                       view_contains(field_text(expected_error(test), "message"),
                                     "found no matching overload for 'is")
                   ? NULL
                   : text;
    } else {
        result = cel_eval(program, &run);
        if (cel_is_error(&result)) {
            snprintf(text, sizeof text, "error: %.*s", (int)result.u.text.len,
                     (const char *)result.u.text.data);
            said = field_find(test, "eval_error") != NULL ? NULL : text;
        } else if (field_find(test, "eval_error") != NULL || !same(&run, &expected, &result)) {
            snprintf(text, sizeof text, "another value, of type %s", cel_type_name(&result));
            said = text;
        }
    }
    cel_program_free(program);
    cel_env_free(env);
    buf_fini(&why);
    return said;
}

/* Messages of protobuf are no part of this engine. */
static inline bool applies(const struct field *test)
{
    struct kvs_view expr = field_text(test, "expr");

    return !view_contains(field_text(test, "container"), "cel.expr.conformance") &&
           !view_contains(expr, "cel.expr.conformance") && !view_contains(expr, "TestAllTypes") &&
           !view_contains(expr, "google.protobuf.");
}

static inline void run_file(const struct cel_env *env, const char *name, struct tally *total)
{
    struct tally t = {0};
    char path[1000];
    struct arena arena;
    struct textproto in;
    struct buf text;
    struct kvs_error error;
    const struct field *file;

    snprintf(path, sizeof path, "%s/%s.textproto", folder(), name);
    buf_init(&text);
    arena_init(&arena, 0);
    assert_int_equal(text_file_read(path, 10 << 20, &text, &error), 0);
    in = (struct textproto){(char *)text.data, (char *)text.data + text.len, &arena};
    file = textproto_read(&in);
    for (const struct field *s = field_find(file, "section"); s != NULL;
         s = field_find(s->next, "section")) {
        for (const struct field *test = field_find(s->members, "test"); test != NULL;
             test = field_find(test->next, "test")) {
            struct kvs_view expr = field_text(test->members, "expr");
            const char *said;

            if (!applies(test->members)) {
                t.left_out++;
                continue;
            }
            said = try_test(env, &arena, test->members);
            for (const char *const *d = total->differing; said != NULL && *d != NULL; d += 2) {
                said = view_equal_str(expr, *d) ? NULL : said;
            }
            if (said == NULL) {
                t.passed++;
                continue;
            }
            t.failed++;
            print_message("%s: %.*s\n   %s\n", name, (int)expr.len, (const char *)expr.data, said);
        }
    }
    print_message("%s: %d passed, %d failed, %d about protobuf\n", name, t.passed, t.failed,
                  t.left_out);
    total->passed += t.passed;
    total->failed += t.failed;
    arena_fini(&arena);
    buf_fini(&text);
}

enum { CONFORMANCE_SKIPPED = 77 }; /* the exit status without the files */

/* Says so if no folder is given. A folder that lacks the files fails the test. */
static inline bool conformance_is_missing(void)
{
    if (*folder() == '\0') {
        print_message("skipped: set KEELSON_CEL_DATA to the folder with cel-spec's test files\n");
        return true;
    }
    return false;
}

/* Runs the files. `differing` has expressions that do not have to pass, up to NULL, each with its
 * reason behind it. */
static inline void
conformance_run(const struct cel_env *env, const char *const *files, const char *const *differing)
{
    struct tally total = {.differing = differing};

    for (; *files != NULL; files++) {
        run_file(env, *files, &total);
    }
    print_message("%d passed, %d failed\n", total.passed, total.failed);
    assert_int_equal(total.failed, 0);
}

#endif
