/* Command lines between whose flags there are commands and arguments, and what is suggested. */
#include <string.h>

#include "flags/flags.h"
#include "test_base.h"

enum { ARGS_MAX = 4 };

struct values {
    const char *format;
    bool follow;
    bool hex;
    uint64_t wait_ms;
    bool given[5];
};

static int
take(struct values *v, enum flags_style style, const char *const *args, struct flags_fault *fault)
{
    const struct flag table[] = {
        {NULL, "write-out", FLAG_STRING, &v->format, "", ""},
        {NULL, "follow", FLAG_BOOL, &v->follow, "", ""},
        {NULL, "hex", FLAG_BOOL, &v->hex, "", ""},
        {NULL, "wait", FLAG_LONG_DURATION_MS, &v->wait_ms, "", ""},
        {NULL, "cors", FLAG_REFUSED, NULL, "", ""},
    };
    static const struct flag_letter letters[] = {
        {'w', "write-out"}, {'f', "follow"}, {'x', "hex"}, {0, NULL}};
    const struct flags f = {.table = table,
                            .n = sizeof table / sizeof table[0],
                            .style = style,
                            .letters = letters,
                            .given = v->given};
    char *argv[ARGS_MAX];
    int argc = 0;
    int err = 0;

    for (; args[argc] != NULL; argc++) {
        assert_true(argc < ARGS_MAX);
        argv[argc] = (char *)args[argc];
    }
    for (int at = 0; err == 0 && at < argc; at++) {
        err = flags_take(&f, argc, argv, &at, fault);
    }
    return err;
}

TEST(test_letters)
{
    static const struct {
        const char *args[ARGS_MAX];
        const char *format; /* NULL: not given */
        bool follow;
        bool hex;
    } rows[] = {
        {{"-w", "json"}, "json", false, false}, {{"-wjson"}, "json", false, false},
        {{"-w=json"}, "json", false, false},    {{"-w="}, "", false, false},
        {{"-fw", "json"}, "json", true, false}, {{"-fxwa=b"}, "a=b", true, true},
        {{"-ff"}, NULL, true, false},           {{"-f", "-f=false"}, NULL, false, false},
        {{"-x", "-x0"}, NULL, false, false},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct values v = {0};
        struct flags_fault fault;

        assert_int_equal(take(&v, FLAGS_PFLAG, rows[i].args, &fault), 0);
        assert_true((v.format == NULL) == (rows[i].format == NULL));
        assert_true(v.format == NULL || strcmp(v.format, rows[i].format) == 0);
        assert_int_equal(v.follow, rows[i].follow);
        assert_int_equal(v.hex, rows[i].hex);
        assert_int_equal(v.given[0], rows[i].format != NULL);
    }
}

TEST(test_names)
{
    struct values v = {0};
    struct flags_fault fault;

    assert_int_equal(take(&v, FLAGS_PFLAG, (const char *const[]){"--wait", "2000h", NULL}, &fault),
                     0);
    assert_true(v.wait_ms == 2000ULL * 3600 * 1000);
    assert_int_equal(take(&v, FLAGS_PFLAG, (const char *const[]){"--wr=json", NULL}, &fault),
                     KVS_E_INVALID);
    assert_int_equal(take(&v, FLAGS_GETOPT, (const char *const[]){"--wr=json", NULL}, &fault), 0);
    assert_string_equal(v.format, "json");
    assert_int_equal(take(&v, FLAGS_GETOPT, (const char *const[]){"--w=json", NULL}, &fault),
                     KVS_E_INVALID);
    assert_int_equal(fault.wrong, FLAGS_UNKNOWN);
    assert_int_equal(take(&v, FLAGS_GETOPT, (const char *const[]){"-fz", NULL}, &fault),
                     KVS_E_INVALID);
    assert_int_equal(fault.wrong, FLAGS_UNKNOWN);
    assert_int_equal(fault.len, 3);
}

TEST(test_what_was_wrong)
{
    static const struct {
        const char *args[ARGS_MAX];
        enum flags_wrong wrong;
        const char *word; /* before the value */
        const char *nearest;
    } rows[] = {
        {{"--folow"}, FLAGS_UNKNOWN, "--folow", "follow"},
        {{"--hxe=1"}, FLAGS_UNKNOWN, "--hxe", "hex"},
        {{"--frobnicate"}, FLAGS_UNKNOWN, "--frobnicate", NULL},
        {{"--cor"}, FLAGS_UNKNOWN, "--cor", NULL}, /* what is refused is not suggested */
        {{"--=1"}, FLAGS_UNKNOWN, "--", NULL},
        {{"-zebra"}, FLAGS_UNKNOWN, "-z", NULL},
        {{"--write-out"}, FLAGS_NO_VALUE, "--write-out", NULL},
        {{"-fw"}, FLAGS_NO_VALUE, "-fw", NULL},
        {{"--hex=maybe"}, FLAGS_BAD_VALUE, "--hex", NULL},
        {{"--wait", "5"}, FLAGS_BAD_VALUE, "--wait", NULL},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct values v = {0};
        struct flags_fault fault;

        assert_int_equal(take(&v, FLAGS_PFLAG, rows[i].args, &fault), KVS_E_INVALID);
        assert_int_equal(fault.wrong, rows[i].wrong);
        assert_int_equal(fault.len, strlen(rows[i].word));
        assert_memory_equal(fault.word, rows[i].word, fault.len);
        assert_true((fault.nearest == NULL) == (rows[i].nearest == NULL));
        assert_true(fault.nearest == NULL || strcmp(fault.nearest, rows[i].nearest) == 0);
        assert_false(v.given[2] || v.given[3]);
    }
}
