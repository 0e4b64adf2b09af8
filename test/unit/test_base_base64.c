#include "base/base64.h"

#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "test_base.h"

TEST(binary_metadata_is_base64)
{
    static const struct {
        const char *raw;
        const char *text;
    } rows[] = {{"", ""}, {"f", "Zg"}, {"fo", "Zm8"}, {"foo", "Zm9v"}, {"foob", "Zm9vYg"}};
    uint8_t back[16];
    char text[16];
    size_t len;

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        size_t n = base64_encode_bare(text, view_str(rows[i].raw));

        assert_int_equal(n, strlen(rows[i].text));
        assert_memory_equal(text, rows[i].text, n);
        assert_true(base64_decode_bare(back, view_make(text, n), &len));
        assert_int_equal(len, strlen(rows[i].raw));
        assert_memory_equal(back, rows[i].raw, len);
    }
    assert_true(base64_decode_bare(back, VIEW_LITERAL("Zg=="), &len));
    assert_int_equal(len, 1);
    assert_false(base64_decode_bare(back, VIEW_LITERAL("Z"), &len));
    assert_false(base64_decode_bare(back, VIEW_LITERAL("Z-8"), &len));
}

TEST(web_tokens_have_one_text)
{
    static const struct {
        const char *text;
        const char *bytes; /* NULL: refused */
    } cases[] = {
        {"", ""},        {"Zg", "f"},        {"Zm8", "fo"},
        {"Zm9v", "foo"}, {"Zm9vYg", "foob"}, {"-_-_", "\xfb\xff\xbf"},
        {"Z", NULL},     {"Zh", NULL},       {"Zm9", NULL},
        {"Zg==", NULL},  {"Zm9vY", NULL},    {"+/+/", NULL},
        {"Zm 8", NULL},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        BUF(out);
        bool ok;

        ok = base64url_decode(view_str(cases[i].text), &out);
        if (ok != (cases[i].bytes != NULL)) {
            fail_msg("%s: %d", cases[i].text, ok);
        }
        if (ok) {
            assert_true(view_equal_str(buf_view(&out), cases[i].bytes));
            buf_clear(&out);
            base64url_encode(view_str(cases[i].bytes), &out);
            assert_true(view_equal_str(buf_view(&out), cases[i].text));
        }
    }
}

/* As Go's base64.StdEncoding has it, with the place of the first fault. */
TEST(padded_text_is_judged_as_go_does)
{
    static const struct {
        const char *text;
        const char *bytes; /* NULL: malformed, at `bad_at` */
        size_t bad_at;
    } rows[] = {
        {"", "", 0},        {"Zg==", "f", 0},      {"Zm9v\r\nYg==", "foob", 0},
        {"Zg", NULL, 0},    {"Zm9vYg", NULL, 4},   {"Zg=\nx", NULL, 3},
        {"Zg=", NULL, 3},   {"Z===", NULL, 1},     {"Zg=x", NULL, 2},
        {"Zm9v!", NULL, 4}, {"Zg==Zg==", NULL, 4}, {"Zm9vYmFy", "foobar", 0},
    };
    uint8_t back[16];
    char text[16];

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        size_t len = 0;
        size_t bad_at = 0;
        bool ok = base64_decode(back, view_str(rows[i].text), &len, &bad_at);

        assert_int_equal(ok, rows[i].bytes != NULL);
        if (!ok) {
            assert_int_equal(bad_at, rows[i].bad_at);
            continue;
        }
        assert_int_equal(len, strlen(rows[i].bytes));
        assert_memory_equal(back, rows[i].bytes, len);
        base64_encode(text, view_make(back, len));
        if (strchr(rows[i].text, '\n') == NULL) {
            assert_memory_equal(text, rows[i].text, base64_size(len));
        }
    }
}
