/* Lines of logs as people read them, and files that grow while they are read. */
#include "test_base.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/view.h"
#include "keelson/log_file.h"
#include "keelson/log_line.h"
#include "temp_file.h"

/* --- lines ------------------------------------------------------------------------------------ */

TEST(lines)
{
    static const struct {
        const char *line;
        const char *shown;
    } cases[] = {
        {"{\"level\":\"info\",\"ts\":\"2026-12-21T17:59:11.934658Z\",\"caller\":\"api/apiserver.c:"
         "362\",\"msg\":\"serving\",\"port\":6443}",
         "Dec 21 17:59:11.934 a: serving port=6443\n"},
        {"{\"level\":\"warn\",\"ts\":\"2026-12-21T17:59:10.000001Z\",\"caller\":\"a.c:1\",\"msg\":"
         "\"refused\",\"why\":\"dial tcp: no\",\"empty\":\"\",\"ok\":true}",
         "Dec 21 17:59:10.000 a: warn: refused why=\"dial tcp: no\" empty=\"\" ok=true\n"},
        {"time=\"2026-12-21T18:59:04.682574913+01:00\" level=warning msg=\"no \\\"plugin\\\" in "
         "C:\\\\a\" error=\"not \\\"here\\\"\" id=7",
         "Dec 21 17:59:04.682 a: warn: no \"plugin\" in C:\\a error=\"not \\\"here\\\"\" id=7\n"},
        {"time=\"2026-12-21T17:59:04Z\" level=info msg=started",
         "Dec 21 17:59:04.000 a: started\n"},
        {"unpacking docker.io/keelson/pause:1...done",
         "Jan 01 00:00:00.000 a: unpacking docker.io/keelson/pause:1...done\n"},
        {"", "Jan 01 00:00:00.000 a: \n"},
        /* what looks like one of the forms, and is cut off or somebody else's */
        {"{\"level\":\"info\",\"ts\":\"2026-12-21T17:59:11Z\",\"msg\":\"cu",
         "Dec 21 17:59:11.000 a: "
         "{\"level\":\"info\",\"ts\":\"2026-12-21T17:59:11Z\",\"msg\":\"cu\n"},
        {"{\"a\":1}", "Jan 01 00:00:00.000 a: {\"a\":1}\n"},
        {"{\"ts\":\"yesterday\",\"msg\":\"x\"}", "Jan 01 00:00:00.000 a: x\n"},
        {"time=\"2026-12-21T17:59:04Z\" level=info msg=\"cu\\", "Dec 21 17:59:04.000 a: cu\n"},
        {"time=\"", "Jan 01 00:00:00.000 a: time=\"\n"},
        {"time=\"\\", "Jan 01 00:00:00.000 a: time=\"\\\n"},
        /* a terminal would obey these */
        {"{\"msg\":\"z\\u00e4\\n\\u001b[2J\\u009b2J\",\"k\":\"a\\u001b\"}",
         "Jan 01 00:00:00.000 a: z\xc3\xa4\\n\\x1b[2J\\x9b2J k=\"a\\u001B\"\n"},
        {"a\tb\r\x7f", "Jan 01 00:00:00.000 a: a\tb\\x0d\\x7f\n"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        /* Of its own, so that reading beyond its end is noticed. */
        size_t len = strlen(cases[i].line);
        char *line = malloc(len + 1);
        int64_t time_ns;
        BUF(text);

        assert_non_null(line);
        memcpy(line, cases[i].line, len);
        line = realloc(line, len > 0 ? len : 1);
        time_ns = log_line_time(view_make(line, len));
        log_line_show(&text, time_ns == LOG_LINE_NO_TIME ? 0 : time_ns, "a", view_make(line, len));
        buf_append_u8(&text, 0);
        assert_false(text.failed);
        assert_string_equal((const char *)text.data, cases[i].shown);
        free(line);
    }
}

/* --- files ------------------------------------------------------------------------------------ */

static void add(const char *text)
{
    put_file(temp_path, "a", view_str(text));
}

static void expect(struct log_file *f, bool all, const char *line, int second)
{
    assert_true(log_file_next(f, all));
    assert_int_equal(f->line.len, strlen(line));
    assert_memory_equal(f->line.data, line, f->line.len);
    assert_int_equal(f->time_ns / 1000000000 % 60, second);
    log_file_take(f);
}

#define AT(second) "{\"ts\":\"2026-12-21T17:59:" #second "Z\"}"

TEST(grows)
{
    struct log_file f;

    assert_true(log_file_open(&f, temp_path));
    assert_false(log_file_next(&f, true));
    add("earlier\n" AT(11) "\n\nof the same");
    expect(&f, false, "earlier", 11);
    expect(&f, false, AT(11), 11);
    expect(&f, false, "", 11);
    assert_false(log_file_next(&f, false));
    add(" time\n" AT(12));
    expect(&f, false, "of the same time", 11);
    assert_false(log_file_next(&f, false));
    expect(&f, true, AT(12), 12);
    assert_false(log_file_next(&f, true));

    assert_int_equal(truncate(temp_path, 0), 0);
    add(AT(13) "\n");
    expect(&f, false, AT(13), 13);

    assert_int_equal(unlink(temp_path), 0);
    add(AT(14) "\n");
    assert_false(log_file_next(&f, true));
    log_file_refresh(&f);
    expect(&f, false, AT(14), 14);
    log_file_refresh(&f);
    assert_false(log_file_next(&f, true));
    log_file_close(&f);
}

/* Also where a block of what is read ends within a line, or with one. */
TEST(last_lines)
{
    static char long_line[70001];
    struct log_file f;

    assert_int_equal(truncate(temp_path, 0), 0);
    assert_true(log_file_open(&f, temp_path));
    assert_int_equal(log_file_seek_last(&f, 3), 0);
    memset(long_line, 'x', sizeof long_line - 1);
    add(AT(10) "\n" AT(11) "\n");
    add(long_line);
    add("\n" AT(12) "\n");
    assert_int_equal(log_file_seek_last(&f, 0), 0);
    assert_false(log_file_next(&f, true));
    assert_int_equal(log_file_seek_last(&f, 1), 1);
    expect(&f, true, AT(12), 12);
    assert_int_equal(log_file_seek_last(&f, 2), 2);
    expect(&f, true, long_line, 12);
    assert_int_equal(log_file_seek_last(&f, 3), 3);
    expect(&f, true, AT(11), 11);
    log_file_close(&f);
    assert_true(log_file_open(&f, temp_path));
    assert_int_equal(log_file_seek_last(&f, 4), 4);
    expect(&f, true, AT(10), 10);
    log_file_close(&f);
    assert_true(log_file_open(&f, temp_path));
    assert_int_equal(log_file_seek_last(&f, 5), 4);
    expect(&f, true, AT(10), 10);
    add("unfinished");
    log_file_close(&f);
    assert_true(log_file_open(&f, temp_path));
    assert_int_equal(log_file_seek_last(&f, 2), 2);
    expect(&f, true, AT(12), 12);
    expect(&f, true, "unfinished", 12);
    log_file_close(&f);
}

int main(void)
{
    (void)setenv("TZ", "UTC", 1);
    return tests_run(temp_file_create, temp_file_remove);
}
