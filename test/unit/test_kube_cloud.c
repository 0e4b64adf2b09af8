/* The controllers that ask a cloud, by example, and the protocol in which they do. */
#include "test_base.h"

#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "controller_script.h"
#include "kube/control/cloud/cloud.h"
#include "kube/control/cloud/message.h"

static const struct cloud_config config = {
    .cluster_name = "test", .cluster_cidr = "10.244.0.0/16", .monitor_ms = 5000};

static struct controller configured(const struct controller *c)
{
    struct controller copy = *c;

    copy.config = &config;
    return copy;
}

TEST(scripts)
{
    const struct controller node = configured(&cloud_controller_node);
    const struct controller lifecycle = configured(&cloud_controller_lifecycle);
    const struct controller service = configured(&cloud_controller_service);
    const struct controller route = configured(&cloud_controller_route);
    const struct script_controller controllers[] = {{"node", &node},
                                                    {"lifecycle", &lifecycle},
                                                    {"service", &service},
                                                    {"route", &route},
                                                    {NULL, NULL}};

    assert_true(script_run(CONTROLLER_SCRIPTS "/clouds.txt", controllers) > 0);
}

/* --- messages --------------------------------------------------------------------------------- */

TEST(requests)
{
    BUF(text);

    cloud_message_write(&text, 7, VIEW_LITERAL("routes.list"), VIEW_LITERAL("{\"a\":1}"));
    cloud_message_write(&text, 8, VIEW_LITERAL("routes.list"), view_make("", 0));
    buf_append_u8(&text, '\0');
    assert_string_equal((char *)text.data,
                        "{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"routes.list\",\"params\":"
                        "{\"a\":1}}\n{\"jsonrpc\":\"2.0\",\"id\":8,\"method\":\"routes.list\"}\n");
}

TEST(answers)
{
    static const struct {
        const char *line;
        int status;
        uint64_t id;
        bool is_error;
        bool is_unknown_method;
        const char *json; /* or why it is none */
    } cases[] = {
        {"{\"jsonrpc\":\"2.0\",\"id\":7,\"result\":{\"exists\":true}}", 0, 7, false, false,
         "{\"exists\":true}"},
        {"{\"id\":7,\"result\":null}", 0, 7, false, false, "null"},
        {"{\"id\":7,\"result\":{},\"error\":null}", 0, 7, false, false, "{}"},
        {"{\"id\":1,\"error\":{\"code\":5,\"message\":\"\\\"no\\\"\"}}", 0, 1, true, false,
         "{\"message\":\"\\\"no\\\"\"}"},
        {"{\"id\":1,\"error\":{\"code\":-32601,\"message\":\"?\"}}", 0, 1, true, true,
         "{\"message\":\"?\"}"},
        {"{\"id\":1,\"error\":7}", 0, 1, true, false, "{\"message\":\"no reason was given\"}"},
        {"{\"id\":\"1\",\"result\":{}}", KVS_E_MALFORMED, 0, false, false,
         "the response has no valid \"id\""},
        {"{\"id\":-1,\"result\":{}}", KVS_E_MALFORMED, 0, false, false,
         "the response has no valid \"id\""},
        {"[]", KVS_E_MALFORMED, 0, false, false, "the response has no valid \"id\""},
        {"{\"id\":1}", KVS_E_MALFORMED, 1, false, false,
         "the response has neither \"result\" nor \"error\""},
        {"{\"id\":1,\"result\":true}", KVS_E_MALFORMED, 1, false, false,
         "\"result\" is neither an object nor null"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct cloud_message m;
        struct kvs_error error = {0};
        int err = cloud_message_read(view_str(cases[i].line), &m, &error);

        if (err != cases[i].status || m.id != cases[i].id || m.is_error != cases[i].is_error ||
            m.is_unknown_method != cases[i].is_unknown_method ||
            !view_equal_str(err == 0 ? buf_view(&m.json) : view_str(error.msg), cases[i].json)) {
            fail_msg("%s: %d %s", cases[i].line, err, error.msg);
        }
        buf_fini(&m.json);
    }
}

/* The lines of a text, each with a '|' behind it, whatever pieces it comes in. */
TEST(lines)
{
    static const char text[] = "one\n\ntwo and more\nthree\nnot whole";

    for (size_t step = 1; step < sizeof text; step++) {
        struct cloud_lines l = {.is_whole = false};
        struct kvs_view line;
        BUF(out);
        int err;

        for (size_t at = 0; at < sizeof text - 1; at += step) {
            size_t left = sizeof text - 1 - at;
            struct kvs_view piece = view_make(text + at, left < step ? left : step);

            while ((err = cloud_lines_next(&l, &piece, &line)) == 0) {
                buf_append_view(&out, line);
                buf_append_u8(&out, '|');
            }
            assert_int_equal(err, KVS_E_AGAIN);
        }
        assert_true(view_equal_str(buf_view(&out), "one||two and more|three|"));
        cloud_lines_fini(&l);
    }
}

TEST(long_lines)
{
    static char text[CLOUD_MESSAGE_MAX / 2 + 1];
    struct cloud_lines l = {.is_whole = false};
    struct kvs_view line;

    memset(text, 'x', sizeof text);
    for (int i = 0; i < 2; i++) {
        struct kvs_view piece = view_make(text, sizeof text);

        assert_int_equal(cloud_lines_next(&l, &piece, &line),
                         i == 0 ? KVS_E_AGAIN : KVS_E_TOO_LONG);
    }
    cloud_lines_fini(&l);
}
