/* Frames of a WebSocket client and of a SPDY kubelet. The first byte says which channels there are
 * (0: a tunnel) and who speaks; the rest is fed whole and in pieces of a few bytes, which has to
 * end the conversation at the same place and tell the other side as much. */
#include <stddef.h>
#include <stdint.h>

#include "base/assert.h"
#include "base/view.h"
#include "kube/api/relay/bridge.h"
#include "kube/api/relay/pings.h"
#include "kube/api/relay/resets.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct heard {
    bool goes_on;
    size_t to_server; /* bytes; how many frames carry them depends on the pieces */
};

static struct heard feed(unsigned channels, bool from_client, struct kvs_view data, size_t step)
{
    struct bridge *b = bridge_new(channels);
    struct heard heard = {.goes_on = true};
    BUF(to_client);
    BUF(to_server);

    kvs_assert(b != NULL);
    bridge_begin(b, &to_client, &to_server);
    for (size_t at = 0; at < data.len && heard.goes_on; at += step) {
        size_t len = data.len - at < step ? data.len - at : step;
        struct kvs_view piece = view_make((const uint8_t *)data.data + at, len);

        heard.goes_on = from_client ? bridge_from_client(b, piece, &to_client, &to_server)
                                    : bridge_from_server(b, piece, &to_client, &to_server);
    }
    heard.to_server = to_server.len;
    bridge_end(b, &to_client);
    kvs_assert(to_client.len >= 4);
    bridge_free(b);
    return heard;
}

/* The kubelet's filter of the same frames. */
static void filter(struct kvs_view data, size_t step, struct buf *to)
{
    struct relay_resets *r = relay_resets_new("");

    for (size_t at = 0; at < data.len; at += step) {
        size_t len = data.len - at < step ? data.len - at : step;

        relay_resets_feed(r, view_make((const uint8_t *)data.data + at, len), to);
    }
    relay_resets_free(r);
}

static void check_filter(struct kvs_view data, size_t step)
{
    BUF(whole);
    BUF(pieces);

    filter(data, data.len, &whole);
    filter(data, step, &pieces);
    kvs_assert(whole.len <= data.len && view_equal(buf_view(&whole), buf_view(&pieces)));
}

/* The kubelet's answers to pings, when client and runtime send the same bytes. */
static void answer(bool is_websocket, struct kvs_view data, size_t step, struct buf *to)
{
    struct relay_pings *answering = relay_pings_new(is_websocket);
    struct relay_pings *passing = relay_pings_new(is_websocket);
    BUF(input);
    BUF(output);

    for (size_t at = 0; at < data.len; at += step) {
        size_t len = data.len - at < step ? data.len - at : step;
        struct kvs_view piece = view_make((const uint8_t *)data.data + at, len);

        relay_pings_input(answering, piece, true, to);
        relay_pings_input(passing, piece, false, &input);
        relay_pings_output(passing, piece, &output);
    }
    kvs_assert(view_equal(buf_view(&input), view_make(data.data, input.len)));
    kvs_assert(view_equal(buf_view(&output), view_make(data.data, output.len)));
    relay_pings_output(answering, data, to);
    relay_pings_free(answering);
    relay_pings_free(passing);
}

static void check_answers(bool is_websocket, struct kvs_view data, size_t step)
{
    BUF(whole);
    BUF(pieces);

    answer(is_websocket, data, data.len, &whole);
    answer(is_websocket, data, step, &pieces);
    kvs_assert(view_equal(buf_view(&whole), buf_view(&pieces)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    unsigned channels;
    struct kvs_view input;
    struct heard whole;
    struct heard pieces;
    bool from_client;

    if (size == 0) {
        return 0;
    }
    channels = data[0] & 31u;
    from_client = (data[0] & 128) != 0;
    input = view_make(data + 1, size - 1);
    whole = feed(channels, from_client, input, size);
    pieces = feed(channels, from_client, input, 1 + (data[0] >> 5 & 3));
    kvs_assert(whole.goes_on == pieces.goes_on);
    kvs_assert(channels != 0 || whole.to_server == pieces.to_server);
    check_filter(input, 1 + (data[0] >> 5 & 3));
    check_answers(from_client, input, 1 + (data[0] >> 5 & 3));
    return 0;
}
