/* Expressions with all that is known of them: value, type and cost, or the message that users see.
 * The files in cel/ have them as the reference implementation in Go answers. An expression stands
 * at the beginning of a line, its answer below it. */
#ifndef CEL_CASES_H
#define CEL_CASES_H

#include <stdio.h>
#include <stdlib.h>

#include "base/text_file.h"
#include "cel_fixture.h"

/* The answer that follows an expression: all indented lines. */
static inline struct kvs_view read_answer(const char **at)
{
    const char *begin = *at;

    while (strncmp(*at, "    ", 4) == 0) {
        *at += strcspn(*at, "\n");
        *at += **at == '\n';
    }
    return view_make(begin, (size_t)(*at - begin));
}

/* As the file has it: a line break in an expression is \n. */
static inline struct kvs_view read_expression(struct arena *a, const char **at)
{
    size_t len = strcspn(*at, "\n");
    char *text = arena_strndup(a, *at, len);
    size_t n = 0;

    for (size_t i = 0; i < len; i++) {
        if (text[i] == '\\' && text[i + 1] == 'n') {
            text[n++] = '\n';
            i++;
        } else {
            text[n++] = text[i];
        }
    }
    *at += len + 1;
    return view_make(text, n);
}

static inline void expect_answers(struct cel_fixture *f, const char *path, int n_least)
{
    struct buf file;
    struct buf answer;
    const char *at;
    int n = 0;
    int n_wrong = 0;

    buf_init(&file);
    buf_init(&answer);
    assert_int_equal(text_file_read(path, 1 << 20, &file, NULL), 0);
    buf_append_u8(&file, 0);
    for (at = (char *)file.data; *at != '\0';) {
        struct kvs_view expression;
        struct kvs_view expected;

        if (*at == '#' || *at == '\n') {
            at += strcspn(at, "\n") + 1;
            continue;
        }
        expression = read_expression(&f->arena, &at);
        expected = read_answer(&at);
        buf_clear(&answer);
        cel_fixture_answer(f, expression, &answer);
        n++;
        if (!view_equal(buf_view(&answer), expected)) {
            n_wrong++;
            print_message("%.*s\n  expected\n%.*s  but it is\n%.*s", (int)expression.len,
                          (char *)expression.data, (int)expected.len, (char *)expected.data,
                          (int)answer.len, (char *)answer.data);
        }
        cel_fixture_reset(f);
    }
    print_message("%d expressions, %d wrong\n", n, n_wrong);
    assert_true(n >= n_least);
    assert_int_equal(n_wrong, 0);
    buf_fini(&answer);
    buf_fini(&file);
}

#endif
