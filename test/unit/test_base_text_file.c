/* One text in every encoding that is marked, and what is none of them. */
#include "test_base.h"

#include <string.h>

#include "base/attr.h"
#include "base/text_file.h"
#include "temp_file.h"

#define BYTES(text) text, sizeof(text) - 1

TEST(encodings)
{
    static const struct {
        const char *bytes;
        size_t len;
        const char *text; /* NULL: refused */
    } cases[] = {
        {BYTES(""), ""},
        {BYTES("a\r\n"), "a\r\n"},
        {BYTES("\xef\xbb\xbf"), ""},
        {BYTES("\xef\xbb\xbfz\xc3\xa4\n"), "z\xc3\xa4\n"},
        {BYTES("\xff\xfe"), ""},
        {BYTES("\xff\xfez\0\xe4\0\xac\x20\x3d\xd8\x00\xde"),
         "z\xc3\xa4\xe2\x82\xac\xf0\x9f\x98\x80"},
        {BYTES("\xfe\xff\0z\0\xe4\x20\xac\xd8\x3d\xde\x00"),
         "z\xc3\xa4\xe2\x82\xac\xf0\x9f\x98\x80"},
        {BYTES("\xff\xfez"), NULL},
        {BYTES("\xff\xfe\x3d\xd8"), NULL},
        {BYTES("\xff\xfe\x3d\xd8z\0"), NULL},
        {BYTES("\xff\xfe\x00\xde"), NULL},
        {BYTES("z\xe4"), "z\xe4"}, /* not marked: as it is */
    };
    BUF(text);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kvs_error error = {0};
        int err;

        print_message("case %zu\n", i);
        put_file(temp_path, "w", view_make(cases[i].bytes, cases[i].len));
        err = text_file_read(temp_path, 100, &text, &error);
        if (cases[i].text == NULL) {
            assert_int_equal(err, KVS_E_MALFORMED);
            assert_non_null(strstr(error.msg, temp_path));
            continue;
        }
        assert_int_equal(err, 0);
        assert_int_equal(text.len, strlen(cases[i].text));
        assert_memory_equal(text.len == 0 ? "" : (char *)text.data, cases[i].text, text.len);
    }
}

TEST(limits)
{
    struct kvs_error error = {0};
    BUF(text);

    put_file(temp_path, "w", view_make(BYTES("12345")));
    assert_int_equal(text_file_read(temp_path, 5, &text, &error), 0);
    assert_int_equal(text_file_read(temp_path, 4, &text, &error), KVS_E_TOO_LONG);
    assert_int_equal(text_file_read("/tmp", 5, &text, &error), KVS_E_IO);
    assert_string_equal(error.msg, "/tmp: Is a directory");
    assert_int_equal(text_file_read("/nowhere", 5, &text, &error), KVS_E_IO);
    assert_string_equal(error.msg, "/nowhere: No such file or directory");
}

int main(void)
{
    return tests_run(temp_file_create, temp_file_remove);
}
