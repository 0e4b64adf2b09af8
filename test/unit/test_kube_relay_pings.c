/* Pings that the kubelet answers in place of the runtime. */
#include "base/attr.h"
#include "base/view.h"
#include "kube/api/relay/pings.h"
#include "kube/api/relay/spdy.h"
#include "rpc/websocket.h"
#include "test_base.h"

/* The examples of RFC 6455, section 5.7. */
#define MASKED_HELLO "\x85\x37\xfa\x21\x3d\x7f\x9f\x4d\x51\x58"
#define TEXT         "\x81" MASKED_HELLO
#define PING         "\x89" MASKED_HELLO
#define PONG         "\x8a\x05Hello"

static const size_t steps[] = {1, 3, 8, 9, 100, 100000};

static struct kvs_view piece_of(const struct buf *all, size_t at, size_t step)
{
    return view_make(all->data + at, all->len - at < step ? all->len - at : step);
}

static void
give(struct relay_pings *p, const struct buf *input, size_t step, bool answers, struct buf *to)
{
    for (size_t at = 0; at < input->len; at += step) {
        relay_pings_input(p, piece_of(input, at, step), answers, to);
    }
}

/* The input arrives after 20 bytes of the first of two frames of output. */
static void assert_answered(bool is_websocket,
                            const struct buf *input,
                            struct kvs_view forwarded,
                            const struct buf *frame,
                            struct kvs_view answer)
{
    BUF(rest);
    BUF(expected);

    buf_append_view(&rest, view_skip(buf_view(frame), 20));
    buf_append_view(&rest, buf_view(frame));
    buf_append_view(&expected, buf_view(frame));
    buf_append_view(&expected, answer);
    buf_append_view(&expected, buf_view(frame));
    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        struct relay_pings *p = relay_pings_new(is_websocket);
        BUF(to_runtime);
        BUF(to_client);

        relay_pings_output(p, piece_of(frame, 0, 20), &to_client);
        give(p, input, steps[i], true, &to_runtime);
        assert_true(view_equal(buf_view(&to_runtime), forwarded));
        relay_pings_output(p, view_make("", 0), &to_client);
        assert_int_equal(to_client.len, 20);
        for (size_t at = 0; at < rest.len; at += steps[i]) {
            relay_pings_output(p, piece_of(&rest, at, steps[i]), &to_client);
        }
        assert_true(view_equal(buf_view(&to_client), buf_view(&expected)));

        buf_clear(&to_runtime);
        buf_clear(&to_client);
        give(p, input, steps[i], false, &to_runtime);
        relay_pings_output(p, view_make("", 0), &to_client);
        assert_true(view_equal(buf_view(&to_runtime), buf_view(input)));
        assert_int_equal(to_client.len, 0);

        give(p, input, steps[i], true, &to_runtime);
        relay_pings_output(p, view_make("", 0), &to_client);
        assert_true(view_equal(buf_view(&to_client), answer));
        relay_pings_free(p);
    }
}

TEST(spdy)
{
    BUF(answer);
    BUF(forwarded);
    BUF(input);
    BUF(frame);

    spdy_put_ping(&answer, 7);
    spdy_put_data(&forwarded, 3, buf_view(&answer), false); /* data that looks like a ping */
    spdy_put_ping(&forwarded, 2);                           /* an answer to the runtime */
    spdy_put_data(&forwarded, 3, view_str(""), true);
    spdy_put_ping(&input, 5);
    buf_append_view(&input, buf_view(&forwarded));
    spdy_put_ping(&input, 7);
    spdy_put_data(&frame, 5, buf_view(&input), false);
    assert_answered(false, &input, buf_view(&forwarded), &frame, buf_view(&answer));
}

TEST(websocket)
{
    static const size_t lengths[] = {125, 126, 65535, 65536};
    BUF(input);

    buf_append_str(&input, TEXT PING TEXT);
    for (size_t i = 0; i < ARRAY_LEN(lengths); i++) {
        BUF(frame);

        websocket_put_head(&frame, WEBSOCKET_BINARY, lengths[i]);
        for (size_t n = 0; n < lengths[i]; n++) {
            buf_append_u8(&frame, 0x89);
        }
        assert_answered(true, &input, view_str(TEXT TEXT), &frame, view_str(PONG));
    }
}

int main(void)
{
    return tests_run(NULL, NULL);
}
