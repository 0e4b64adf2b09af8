/* Runs the tests that a program defines with TEST (test_base.h). */
#include "base/assert.h"
#include "test_base.h"

static struct CMUnitTest tests[256];
static size_t n_tests;

void tests_add(struct CMUnitTest test)
{
    kvs_assert(n_tests < sizeof tests / sizeof tests[0]);
    tests[n_tests++] = test;
}

int tests_run(CMFixtureFunction set_up, CMFixtureFunction tear_down)
{
    kvs_assert(n_tests > 0);
    return _cmocka_run_group_tests("tests", tests, n_tests, set_up, tear_down) != 0;
}

__attribute__((weak)) int main(void)
{
    return tests_run(NULL, NULL);
}
