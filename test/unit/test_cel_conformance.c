/* The conformance tests of the language and of the extensions that lib/cel has. */
#include "cel_conformance.h"

TEST(conformance)
{
    static const char *const files[] = {
        "basic",        "bindings_ext", "comparisons", "conversions", "encoders_ext", "fp_math",
        "integer_math", "lists",        "logic",       "macros",      "math_ext",     "namespace",
        "optionals",    "plumbing",     "string_ext",  NULL,
    };
    static const char *const differing[] = {NULL};
    static const struct cel_library *const libraries[] = {
        &cel_strings, &cel_formatting, &cel_math, &cel_encoders, &cel_optionals,
    };
    struct cel_env *env = cel_env_new(NULL, CEL_OPTIONALS | CEL_BINDINGS);

    assert_int_equal(cel_env_add_standard(env), 0);
    for (size_t i = 0; i < ARRAY_LEN(libraries); i++) {
        assert_int_equal(cel_env_add_library(env, libraries[i]), 0);
    }
    assert_int_equal(cel_env_add_type(env, "optional_type", &cel_type_of[CEL_TYPE_OPTIONAL]), 0);
    conformance_run(env, files, differing);
    cel_env_free(env);
}

int main(void)
{
    if (conformance_is_missing()) {
        return CONFORMANCE_SKIPPED;
    }
    return tests_run(NULL, NULL);
}
