/* The log files that runtimes write, as people read them. */
#include "kube_json_text.h"

#include "base/attr.h"
#include "kube/node/kubelet/pod/log_lines.h"

#define T1 "2026-12-01T10:00:01.5Z "
#define T2 "2026-12-01T10:00:02.123456789Z "
#define LOG                                                                                        \
    T1 "stdout F one\n" T1 "stderr P tw\n" T2 "stderr F o\n" T2 "stdout F \n" T2 "stdout F end\n"

/* The log of a process that is no container has no times and streams. */
TEST(plain_logs_stay_as_they_are)
{
    struct kubelet_log_lines lines = {.plain = true, .left_bytes = 6};
    BUF(out);

    assert_true(kubelet_log_lines_feed(&lines, view_str("one\n"), &out));
    assert_false(kubelet_log_lines_feed(&lines, view_str("two\n"), &out));
    buf_append_u8(&out, 0);
    assert_string_equal((const char *)out.data, "one\ntw");
}

TEST(logs_of_docker_are_read)
{
    static const char log[] =
        "{\"log\":\"a \\u003c\",\"stream\":\"stdout\",\"time\":\"2026-12-01T10:00:01.5Z\"}\n"
        "{\"log\":\"cut\n"
        "{\"log\":\"b\\n\",\"stream\":\"stderr\",\"time\":\"2026-12-01T10:00:02Z\"}\n";
    struct kubelet_log_lines lines = {.timestamps = true, .left_bytes = -1};
    BUF(out);

    assert_true(kubelet_log_lines_feed(&lines, view_str(log), &out));
    buf_append_u8(&out, 0);
    assert_string_equal((const char *)out.data, "2026-12-01T10:00:01.500000000Z a <b\n");
}

/* However it is cut into pieces, the same comes out. */
TEST(logs_are_what_was_written)
{
    static const struct {
        bool timestamps;
        int64_t since_s; /* 0: all */
        int64_t limit;   /* -1: none */
        const char *expected;
    } cases[] = {
        {false, 0, -1, "one\ntwo\n\nend\n"},
        {true, 0, -1,
         "2026-12-01T10:00:01.500000000Z one\n2026-12-01T10:00:01.500000000Z two\n"
         "2026-12-01T10:00:02.123456789Z \n2026-12-01T10:00:02.123456789Z end\n"},
        {false, 1796119202, -1, "o\n\nend\n"},
        {false, 0, 5, "one\nt"},
        {false, 0, 0, ""},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        for (size_t piece = 1; piece < sizeof LOG; piece += 7) {
            struct kubelet_log_lines lines = {.timestamps = cases[i].timestamps,
                                              .since.seconds = cases[i].since_s,
                                              .left_bytes = cases[i].limit};
            BUF(out);

            for (size_t at = 0; at < sizeof LOG - 1; at += piece) {
                size_t len = sizeof LOG - 1 - at < piece ? sizeof LOG - 1 - at : piece;

                if (!kubelet_log_lines_feed(&lines, view_make(&LOG[at], len), &out)) {
                    break;
                }
            }
            buf_append_u8(&out, 0);
            assert_string_equal((const char *)out.data, cases[i].expected);
            kubelet_log_lines_fini(&lines);
        }
    }
}

TEST(the_last_lines_are_found)
{
    static const struct {
        const char *text;
        int64_t lines;
        int64_t from; /* -1: before the text */
        int64_t left;
    } cases[] = {
        {"a\nb\nc\n", 1, 4, 0}, {"a\nb\nc\n", 2, 2, 0},  {"a\nb\nc\n", 3, -1, 1},
        {"a\nb\nc", 1, 4, 0},   {"a\nb\nc\n", 9, -1, 7}, {"", 1, -1, 1},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        int64_t lines = cases[i].lines;

        assert_int_equal(kubelet_log_lines_from_end(view_str(cases[i].text), true, &lines),
                         cases[i].from);
        assert_int_equal(lines, cases[i].left);
    }
}

TEST(the_last_word_is_the_end_of_the_output)
{
#define ONE  "2026-12-01T10:00:00.1Z stdout F one\n"
#define TWO  "2026-12-01T10:00:00.2Z stderr F two\n"
#define OPEN "2026-12-01T10:00:00.3Z stdout P DONE\n"
    static const struct {
        const char *log;
        int64_t lines;
        size_t most;
        const char *expected;
    } cases[] = {
        {"", 80, 2048, ""},
        {OPEN, 80, 2048, "DONE"},
        {ONE TWO, 80, 2048, "one\ntwo\n"},
        {ONE TWO, 1, 2048, "two\n"},
        {ONE TWO, 80, 5, "\ntwo\n"},
        {ONE TWO OPEN, 2, 2048, "two\nDONE"},
        {"0:00.1Z stdout F cut\n" ONE TWO, 80, 8, "one\ntwo\n"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        BUF(out);

        kubelet_log_lines_last(view_str(cases[i].log), cases[i].lines, cases[i].most, &out);
        buf_append_u8(&out, 0);
        assert_string_equal((const char *)out.data, cases[i].expected);
    }
}
