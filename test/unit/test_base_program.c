/* Running other programs. */
#include "test_base.h"

#include "base/program.h"
#include "base/view.h"

TEST(all_arguments_are_passed)
{
    const char *argv[4 + 40 + 1] = {"sh", "-c", "echo $#", "sh"};
    struct kvs_error error;
    BUF(output);

    for (size_t i = 4; i + 1 < ARRAY_LEN(argv); i++) {
        argv[i] = "word";
    }
    assert_int_equal(program_run(argv, view_str(""), &output, &error), 0);
    assert_true(view_equal_str(buf_view(&output), "40\n"));
}
