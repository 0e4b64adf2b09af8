/* Patterns as Go's regexp takes them: what they match, what they are refused for, and that none
 * takes for ever. The expectations are Go's own answers. */
#include "test_base.h"

#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "regex/regex.h"

TEST(test_matches)
{
    static const struct {
        const char *pattern, *text;
        int begin, end; /* -1: no match */
    } cases[] = {
        {"a+b", "xaab", 1, 4},
        {"", "abc", 0, 0},
        {"^[a-z]+$", "abc\n", -1, 0}, /* $ is the very end */
        {"(?m)^b$", "a\nb\nc", 2, 3},
        {"(?i)straSSe", "STRASSE", 0, 7},
        {"(?i:a)B", "AB", 0, 2},
        {"a|ab", "ab", 0, 1}, /* the first alternative, not the longest */
        {"(?:ab{0,1}?)", "ab", 0, 1},
        {"(?U)a+", "aaa", 0, 1},
        {"(?P<year>\\d{4})-(?P<month>\\d\\d)", "on 2026-12", 3, 10},
        {"[^\\x00-\\x7F]", "a\xc3\xa9", 1, 3},
        {"[]a]+", "]a", 0, 2},
        {"[[:alpha:]\\d-]+", "é-a1", 2, 5},
        {"\\p{Greek}+", "ab\xce\xb1\xce\xb2", 2, 6},
        {"\\s", "\v", -1, 0}, /* PCRE2 takes it for a blank */
        {"\\Qa.b\\E+", "a.bb", 0, 4},
        {"{1}{,2}", "x", -2, 0},
        {"a{,2}", "a{,2}", 0, 5}, /* no repetition */
        {"^*a", "ba", 1, 2},
        {"\\.\\_\\-", "._-", 0, 3},
        {".", "\n", -1, 0},
        {"(?s).", "\n", 0, 1},
        {"^(?:25[0-5]|2[0-4]\\d|1?\\d?\\d)(?:\\.(?:25[0-5]|2[0-4]\\d|1?\\d?\\d)){3}$", "10.0.255.1",
         0, 10},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        uint64_t steps = REGEX_STEPS_MAX;
        struct regex_span span = {0, 0};
        struct regex *r = NULL;
        bool is_found = false;

        if (cases[i].begin == -2) {
            assert_int_equal(regex_new(view_str(cases[i].pattern), &r, NULL), KVS_E_INVALID);
            continue;
        }
        assert_int_equal(regex_new(view_str(cases[i].pattern), &r, NULL), 0);
        assert_int_equal(regex_find(r, view_str(cases[i].text), 0, &steps, &is_found, &span), 0);
        if (is_found != (cases[i].begin >= 0) ||
            (is_found && ((int)span.begin != cases[i].begin || (int)span.end != cases[i].end))) {
            fail_msg("%s in %s: %d, %zu to %zu", cases[i].pattern, cases[i].text, is_found,
                     span.begin, span.end);
        }
        regex_free(r);
    }
}

TEST(test_errors)
{
    static const struct {
        const char *pattern, *error;
    } cases[] = {
        {"(a", "missing closing ): `(a`"},
        {"a)b", "unexpected ): `a)b`"},
        {"[a", "missing closing ]: `[a`"},
        {"[z-a]", "invalid character class range: `z-a`"},
        {"[[:foo:]]", "invalid character class range: `[:foo:]`"},
        {"\\p{Klingon}", "invalid character class range: `\\p{Klingon}`"},
        {"*a", "missing argument to repetition operator: `*`"},
        {"a|*", "missing argument to repetition operator: `*`"},
        {"a**", "invalid nested repetition operator: `**`"},
        {"a{2}{3}", "invalid nested repetition operator: `{2}{3}`"},
        {"a{1001}", "invalid repeat count: `{1001}`"},
        {"a{3,2}", "invalid repeat count: `{3,2}`"},
        {"(a{40}){40}", "invalid repeat count: `{40}`"},
        {"(?=a)", "invalid or unsupported Perl syntax: `(?=`"},
        {"(?<!a)", "invalid or unsupported Perl syntax: `(?<`"},
        {"(?P<a-b>c)", "invalid named capture: `(?P<a-b>`"},
        {"(a)\\1", "invalid escape sequence: `\\1`"},
        {"\\Z", "invalid escape sequence: `\\Z`"},
        {"\\x{110000}", "invalid escape sequence: `\\x{110000`"},
        {"a\\", "trailing backslash at end of expression: ``"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct regex *r = NULL;
        BUF(why);

        assert_int_equal(regex_new(view_str(cases[i].pattern), &r, &why), KVS_E_INVALID);
        buf_append_u8(&why, 0);
        assert_string_equal((const char *)why.data + strlen("error parsing regexp: "),
                            cases[i].error);
    }
}

/* Go needs linear time for these, a search that goes back exponential or cubic time. */
TEST(test_costs_are_limited)
{
    static const char *const patterns[] = {"^(a+)+$", "^(a|aa)+$", "^(a*)*(a*)*(a*)*[bd]$"};
    char text[4096];

    memset(text, 'a', sizeof text);
    text[sizeof text - 1] = 'c';
    for (size_t i = 0; i < ARRAY_LEN(patterns); i++) {
        uint64_t steps = 1000 * 1000;
        struct regex *r = NULL;
        bool is_found = false;

        assert_int_equal(regex_new(view_str(patterns[i]), &r, NULL), 0);
        if (regex_find(r, view_make(text, sizeof text), 0, &steps, &is_found, NULL) !=
            KVS_E_TOO_LONG) {
            fail_msg("%s: %d, %d steps left", patterns[i], is_found, (int)steps);
        }
        assert_int_equal(steps, 0);
        /* What is simple goes on to work as long as there is a budget. */
        steps = 1000;
        assert_int_equal(regex_find(r, view_make(text, 3), 0, &steps, &is_found, NULL), 0);
        assert_true(is_found == (strchr(patterns[i], 'b') == NULL));
        regex_free(r);
    }
}

/* No single start position is expensive, and PCRE2 does not count the bytes that `a*` scans. */
TEST(test_costs_of_all_start_positions_add_up)
{
    static const char *const patterns[] = {"(?:a|b)*[cd]", "a*[cd]", "^(?:a*c|a)*[cd]"};
    static char text[20000];

    memset(text, 'a', sizeof text);
    for (size_t i = 0; i < ARRAY_LEN(patterns); i++) {
        uint64_t steps = 1000 * 1000;
        struct regex *r = NULL;
        bool is_found = false;

        assert_int_equal(regex_new(view_str(patterns[i]), &r, NULL), 0);
        assert_int_equal(regex_find(r, view_make(text, sizeof text), 0, &steps, &is_found, NULL),
                         KVS_E_TOO_LONG);
        regex_free(r);
    }
}

TEST(test_linear_matches_are_free)
{
    static const char *const patterns[] = {
        "^(?:a|b)*$", "a$", "^(?:(?:[ab]a){1000}a{1000}|(?:[cd]a){300})+$", "^([a-z0-9]{4})*$"};
    static char text[30000];

    memset(text, 'a', sizeof text);
    for (size_t i = 0; i < ARRAY_LEN(patterns); i++) {
        uint64_t steps = 1000 * 1000;
        struct regex *r = NULL;
        bool is_found = false;

        assert_int_equal(regex_new(view_str(patterns[i]), &r, NULL), 0);
        assert_int_equal(regex_find(r, view_make(text, sizeof text), 0, &steps, &is_found, NULL),
                         0);
        assert_true(is_found);
        assert_int_equal(steps, 1000 * 1000);
        regex_free(r);
    }
}
