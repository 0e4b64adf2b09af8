/* cmocka, with the headers that it needs before its own, and the definition of a test. */
#ifndef TEST_BASE_H
#define TEST_BASE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

/* Begins the definition of a test. The tests of a file run in the order of their lines. */
#define TEST(name) TEST_WITH(name, NULL, NULL)

/* The same with cmocka's fixtures, either of which may be NULL. The body can use `state`. */
#define TEST_WITH(name, set_up, tear_down)                                                         \
    static void name(void **state);                                                                \
    __attribute__((constructor(1000 + __LINE__))) static void name##_is_added(void)                \
    {                                                                                              \
        tests_add((struct CMUnitTest)cmocka_unit_test_setup_teardown(name, set_up, tear_down));    \
    }                                                                                              \
    static void name(__attribute__((unused)) void **state)

void tests_add(struct CMUnitTest test);

/* Returns the exit status. A program needs a `main` that calls this only if all its tests share a
 * fixture. */
int tests_run(CMFixtureFunction set_up, CMFixtureFunction tear_down);

#endif
