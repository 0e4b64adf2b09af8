/* Answers cut into objects: the same pieces wherever the bytes are divided. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/storage/client/cut.h"

/* Feeds `text` in pieces of `step` and writes down what came out: "item;...frame item;". */
static void cut_all(enum cut_mode mode, const char *text, size_t step, struct buf *out)
{
    struct cut c;
    size_t len = strlen(text);

    cut_init(&c, mode, 100);
    for (size_t at = 0; at < len; at += step) {
        struct kvs_view data = view_make(text + at, len - at < step ? len - at : step);
        enum cut_result result = CUT_ITEM;

        while (result == CUT_ITEM || result == CUT_END) {
            result = cut_next(&c, &data);
            if (result == CUT_END) {
                buf_append_view(out, buf_view(&c.frame));
                buf_append_str(out, mode == CUT_EVENTS ? " " : "");
            }
            if (result == CUT_END || result == CUT_ITEM) {
                buf_append_view(out, buf_view(&c.item));
                buf_append_str(out, ";");
            }
        }
        if (result != CUT_MORE) {
            buf_append_str(out, result == CUT_MALFORMED ? "MALFORMED" : "TOO LONG");
            break;
        }
        assert_int_equal(data.len, 0);
    }
    buf_append_u8(out, 0);
    cut_fini(&c);
}

static void expect(enum cut_mode mode, const char *text, const char *wanted)
{
    for (size_t step = 1; step <= strlen(text); step++) {
        struct buf out;

        buf_init(&out);
        cut_all(mode, text, step, &out);
        assert_string_equal((const char *)out.data, wanted);
        buf_fini(&out);
    }
}

static void a_list_gives_its_items_and_then_the_rest(void **state)
{
    (void)state;
    expect(CUT_LIST,
           "{\"kind\":\"L\",\"metadata\":{\"a\":[1,2]},\"items\":[{\"a\":1}, {\"b\":[{}]}]}\n",
           "{\"a\":1};{\"b\":[{}]};{\"kind\":\"L\",\"metadata\":{\"a\":[1,2]},\"items\":[ ]};");
    expect(CUT_LIST, "{\"items\":[]}", "{\"items\":[]};");
    expect(CUT_LIST, "{\"items\":null,\"x\":1}", "{\"items\":null,\"x\":1};");
    expect(CUT_LIST, "{\"items\":[{\"s\":\"}]\\\\\"},{\"s\":\"\\\"{\"}],\"z\":{\"y\":1}}",
           "{\"s\":\"}]\\\\\"};{\"s\":\"\\\"{\"};{\"items\":[],\"z\":{\"y\":1}};");
}

static void events_come_with_their_object(void **state)
{
    (void)state;
    expect(
        CUT_EVENTS,
        "{\"type\":\"ADDED\",\"object\":{\"a\":{\"b\":[{}]}}}\n{\"type\":\"X\",\"object\":{}}\n",
        "{\"type\":\"ADDED\",\"object\":0} {\"a\":{\"b\":[{}]}};{\"type\":\"X\",\"object\":0} {};");
}

static void what_is_no_answer_is_refused(void **state)
{
    char text[300] = "{\"items\":[{\"a\":\"";

    (void)state;
    expect(CUT_LIST, "]", "MALFORMED");
    expect(CUT_EVENTS, "{\"a\":{},\"b\":{}}", "MALFORMED");
    memset(text + strlen(text), 'x', 120);
    expect(CUT_LIST, text, "TOO LONG");
    expect(CUT_LIST, "not found", "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_list_gives_its_items_and_then_the_rest),
        cmocka_unit_test(events_come_with_their_object),
        cmocka_unit_test(what_is_no_answer_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
