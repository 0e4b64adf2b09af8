/* Valid and invalid UTF-8 at the boundaries of each sequence length. */
#include "test_base.h"

#include <string.h>

#include "base/attr.h"
#include "base/utf8.h"
#include "base/view.h"

#define BAD "\xef\xbf\xbd"

TEST(valid)
{
    static const struct {
        const char *text;
        uint32_t point;
    } cases[] = {
        {"\x7f", 0x7f},
        {"\xc2\x80", 0x80},
        {"\xdf\xbf", 0x7ff},
        {"\xe0\xa0\x80", 0x800},
        {"\xed\x9f\xbf", 0xd7ff},
        {"\xee\x80\x80", 0xe000},
        {BAD, UTF8_BAD},
        {"\xef\xbf\xbf", 0xffff},
        {"\xf0\x90\x80\x80", 0x10000},
        {"\xf4\x8f\xbf\xbf", 0x10ffff},
    };

    assert_true(utf8_is_valid(view_make(NULL, 0)));
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kvs_view text = view_str(cases[i].text);
        char bytes[UTF8_MAX];
        size_t len;

        assert_true(utf8_is_valid(text));
        assert_int_equal(utf8_at(text, 0, &len), cases[i].point);
        assert_int_equal(len, text.len);
        assert_int_equal(utf8_put(bytes, cases[i].point), text.len);
        assert_memory_equal(bytes, text.data, text.len);
    }
}

TEST(invalid)
{
    static const char *const cases[][2] = {
        {"M\xfcller \xc3\xa4", "M" BAD "ller \xc3\xa4"},
        {"\x80", BAD},
        {"\xff", BAD},
        {"\xc3", BAD},
        {"\xc3z", BAD "z"},
        {"\xe2\x82", BAD BAD},
        {"\xc1\x81", BAD BAD},
        {"\xe0\x9f\xbf", BAD BAD BAD},
        {"\xed\xa0\x80", BAD BAD BAD},
        {"\xf0\x8f\xbf\xbf", BAD BAD BAD BAD},
        {"\xf4\x90\x80\x80", BAD BAD BAD BAD},
    };
    BUF(repaired);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_false(utf8_is_valid(view_str(cases[i][0])));
        buf_clear(&repaired);
        utf8_append_valid(&repaired, view_str(cases[i][0]));
        assert_int_equal(repaired.len, strlen(cases[i][1]));
        assert_memory_equal(repaired.data, cases[i][1], repaired.len);
    }
    buf_clear(&repaired);
    utf8_append_json(&repaired, view_str("\"\xc2\xb5\xe2\x82"));
    assert_true(view_equal_str(buf_view(&repaired), "\"\\\"\xc2\xb5" BAD BAD "\""));
}

TEST(values_without_an_encoding)
{
    static const uint32_t points[] = {0xd800, 0xdfff, 0x110000, UINT32_MAX};
    char bytes[UTF8_MAX];

    for (size_t i = 0; i < ARRAY_LEN(points); i++) {
        assert_false(utf8_can_encode(points[i]));
        assert_int_equal(utf8_put(bytes, points[i]), 3);
        assert_memory_equal(bytes, BAD, 3);
    }
}

TEST(counting)
{
    struct kvs_view text = view_str("a\xc3\xa4\xe2\x82\xf0\x9f\x98\x80z");

    assert_int_equal(utf8_len(text), 6);
    assert_int_equal(utf8_offset(text, 0, 2), 3);
    assert_int_equal(utf8_offset(text, 3, 3), 9);
    assert_int_equal(utf8_offset(text, 0, 100), text.len);
}
