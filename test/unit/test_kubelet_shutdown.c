/* What ends when before a machine does, and how systemd is spoken to. */
#include "kube_json_text.h"

#include "base/attr.h"
#include "base/view.h"
#include "kube/node/kubelet/node/bus_message.h"
#include "kube/node/kubelet/node/shutdown.h"

/* --- the order -------------------------------------------------------------------------------- */

/* Pods that run at each second, ordinary and critical ones, and the stages that begin. */
TEST(stages)
{
    static const struct {
        const char *what;
        struct kubelet_shutdown_periods periods;
        unsigned running[8][2];
        const char *begun; /* "second:stage grace" */
    } cases[] = {
        {"all end in time",
         {30000, 10000},
         {{2, 1}, {1, 1}, {0, 1}, {0, 0}},
         "0:1 20s, 2:2 10s, 3:3 0s"},
        {"no ordinary ones", {30000, 10000}, {{0, 1}, {0, 1}, {0, 0}}, "0:1 20s, 0:2 10s, 2:3 0s"},
        {"none at all", {30000, 10000}, {{0, 0}}, "0:1 20s, 0:3 0s"},
        {"they do not end",
         {5000, 2000},
         {{1, 1}, {1, 1}, {1, 1}, {1, 1}, {1, 1}, {1, 1}, {1, 1}, {1, 1}},
         "0:1 3s, 3:2 2s, 5:3 0s"},
        {"no time for critical ones", {2000, 0}, {{1, 1}, {1, 1}, {1, 1}}, "0:1 2s, 2:3 0s"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct kubelet_shutdown_periods *periods = &cases[i].periods;
        struct kubelet_shutdown s = {0};
        BUF(begun);

        print_message("%s\n", cases[i].what);
        assert_false(kubelet_shutdown_step(&s, periods, 0, 0, 0));
        kubelet_shutdown_begin(&s, periods, 0);
        buf_printf(&begun, "0:%d %ds", (int)s.stage,
                   (int)kubelet_shutdown_grace_s(&s, periods, 60));
        for (int second = 0; second < 8; second++) {
            if (kubelet_shutdown_step(&s, periods, cases[i].running[second][0],
                                      cases[i].running[second][1], second * 1000)) {
                buf_printf(&begun, ", %d:%d %ds", second, (int)s.stage,
                           (int)kubelet_shutdown_grace_s(&s, periods, 60));
            }
        }
        buf_append_u8(&begun, 0);
        assert_string_equal((const char *)begun.data, cases[i].begun);
    }
}

TEST(a_shorter_grace_stays)
{
    static const struct kubelet_shutdown_periods periods = {30000, 10000};
    struct kubelet_shutdown s;

    kubelet_shutdown_begin(&s, &periods, 0);
    assert_int_equal(kubelet_shutdown_grace_s(&s, &periods, 5), 5);
    assert_int_equal(kubelet_shutdown_grace_s(&s, &periods, 30), 20);
}

/* --- messages --------------------------------------------------------------------------------- */

TEST(a_call_is_written)
{
    static const struct bus_call call = {.service = "s.x",
                                         .path = "/p",
                                         .interface = "i.x",
                                         .member = "M",
                                         .texts = {"ab", "cde"},
                                         .number = -1,
                                         .has_number = true};
    struct bus_message m;
    BUF(text);

    bus_write_call(&call, 5, &text);
    for (size_t len = 0; len < text.len; len++) {
        assert_int_equal(bus_read(view_make(text.data, len), &m), 0);
    }
    assert_int_equal(bus_read(buf_view(&text), &m), text.len);
    assert_int_equal(m.type, BUS_CALL);
    assert_true(view_equal_str(m.interface, "i.x"));
    assert_true(view_equal_str(m.member, "M"));
    assert_true(view_equal_str(m.signature, "ssi"));
    assert_true(view_equal_str(bus_get_text(&m), "ab"));
    assert_int_equal(m.body.len, 20);
}

TEST(answers_are_read)
{
    static const uint8_t variant[] = {1, 't', 0, 0, 0, 0, 0, 0, 0x40, 0x4b, 0x4c, 0, 0, 0, 0, 0};
    static const uint8_t yes[] = {1, 0, 0, 0};
    struct bus_message m = {.signature = view_str("v"), .body = view_make(variant, sizeof variant)};
    uint64_t number = 0;
    bool is = false;

    assert_true(bus_get_u64(&m, &number));
    assert_int_equal(number, 5000000);
    assert_false(bus_get_bool(&m, &is));
    assert_int_equal(bus_get_text(&m).len, 0);
    for (size_t len = 0; len < sizeof variant; len++) {
        m.body.len = len;
        assert_false(bus_get_u64(&m, &number));
    }
    m = (struct bus_message){.signature = view_str("b"), .body = view_make(yes, sizeof yes)};
    assert_true(bus_get_bool(&m, &is));
    assert_true(is);
}

TEST(nonsense_is_refused)
{
    uint8_t bytes[] = "x\4\1\1\4\0\0\0\7\0\0\0\x08\0\0\0\1\1o\0\xff\xff\xff\xff____";
    struct bus_message m;

    assert_int_equal(bus_read(view_make(bytes, sizeof bytes), &m), KVS_E_MALFORMED);
    bytes[0] = __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__ ? 'l' : 'B';
    assert_int_equal(bus_read(view_make(bytes, sizeof bytes), &m), KVS_E_MALFORMED);
}
