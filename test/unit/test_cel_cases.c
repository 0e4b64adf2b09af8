/* The language and its extensions, compared with the reference implementation. */
#include "cel_cases.h"

TEST(answers)
{
    struct cel_fixture f;

    cel_fixture_init(&f);
    expect_answers(&f, CEL_CASES "/expressions", 100);
    cel_fixture_fini(&f);
}

TEST(extensions)
{
    struct cel_fixture f;

    cel_fixture_init(&f);
    assert_int_equal(cel_env_add_library(f.env, &cel_math), 0);
    assert_int_equal(cel_env_add_library(f.env, &cel_encoders), 0);
    cel_env_set_container(f.env, "math.inner");
    expect_answers(&f, CEL_CASES "/extensions", 20);
    cel_fixture_fini(&f);
}

TEST(selections_are_found_in_literals_and_macros)
{
    static const char *const texts[] = {
        "[self.b, self.a]",         "{'k': self.a}", "{self.a: 1}", "self.a.all(x, x.c)",
        "l.exists(x, x == self.a)",
    };
    struct cel_fixture f;
    BUF(why);

    cel_fixture_init(&f);
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        struct cel_program *program;

        assert_int_equal(cel_compile(f.env, view_str(texts[i]), 0, &program, &why), 0);
        assert_true(cel_program_selects(program, "self", "a"));
        assert_false(cel_program_selects(program, "self", "c"));
        cel_program_free(program);
    }
    cel_fixture_fini(&f);
}
