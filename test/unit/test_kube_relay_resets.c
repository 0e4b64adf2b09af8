/* What a client of port-forward gets of the runtime's frames. */
#include "base/attr.h"
#include "base/view.h"
#include "kube/api/relay/resets.h"
#include "kube/api/relay/spdy.h"
#include "test_base.h"

#define REPORT(sandbox, cause)                                                                     \
    "error forwarding port 5432 to pod " sandbox ", uid : failed to execute portforward in "       \
    "network namespace \"/run/netns/cni-1\": " cause
#define RESET "read tcp4 127.0.0.1:40000->127.0.0.1:5432: read: connection reset by peer"

static void assert_filtered(const struct buf *frames, const struct buf *expected)
{
    static const size_t steps[] = {1, 3, 8, 9, 100, 100000};

    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        struct relay_resets *r = relay_resets_new("5b1f");
        BUF(got);

        for (size_t at = 0; at < frames->len; at += steps[i]) {
            size_t len = frames->len - at < steps[i] ? frames->len - at : steps[i];

            relay_resets_feed(r, view_make(frames->data + at, len), &got);
        }
        assert_true(view_equal(buf_view(&got), buf_view(expected)));
        relay_resets_free(r);
    }
}

TEST(reports_of_resets_are_removed)
{
    BUF(frames);
    BUF(expected);

    spdy_put_data(&frames, 3, view_str("hello"), false);
    spdy_put_data(&frames, 1, view_str(REPORT("5b1f", RESET)), false);
    spdy_put_reset(&frames, 1);
    spdy_put_data(&frames, 5, view_str(REPORT("5b1f", "write: broken pipe")), true);
    spdy_put_data(&expected, 3, view_str("hello"), false);
    spdy_put_reset(&expected, 1);
    spdy_put_data(&expected, 5, view_str(""), true);
    assert_filtered(&frames, &expected);
}

TEST(everything_else_passes)
{
    BUF(inner);
    BUF(frames);

    spdy_put_data(&frames, 1, view_str(REPORT("5b1f", "connect: connection refused ")), false);
    spdy_put_data(&frames, 3, view_str(REPORT("77aa", RESET)), false);
    spdy_put_ping(&frames, 2);
    spdy_put_data(&frames, 3, view_str(""), true);
    /* A pod's data that itself looks like such frames, as in a tunnel through a tunnel. */
    for (int i = 0; i < 20; i++) {
        spdy_put_data(&inner, 1, view_str(REPORT("5b1f", RESET)), false);
    }
    spdy_put_data(&frames, 7, buf_view(&inner), false);
    assert_filtered(&frames, &frames);
}

int main(void)
{
    return tests_run(NULL, NULL);
}
