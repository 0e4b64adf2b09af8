/* What the ends of a tunnel read from each other. How the bytes are cut must not matter. */
#include <stdlib.h>

#include "agent/tunnel_wire.h"
#include "base/view.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void on_frame(void *copy, unsigned type, struct kvs_view body)
{
    struct kvs_view exact = view_make(memcpy(malloc(body.len), body.data, body.len), body.len);
    uint8_t head[TUNNEL_HEAD_BYTES];
    struct tunnel_ends ends = {0};

    (void)tunnel_read_packet(exact, &ends);
    (void)tunnel_find(exact, sizeof ends.to, &ends.to);
    free((void *)exact.data);
    tunnel_write_head(head, (enum tunnel_frame)type, body.len);
    buf_append(copy, head, sizeof head);
    buf_append_view(copy, body);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    size_t step = size == 0 ? 1 : 1U + data[size - 1];
    bool ok = true;
    size_t at = 0;
    BUF(input);
    BUF(copy);

    while (ok && at < size) {
        size_t len = size - at < step ? size - at : step;

        buf_append(&input, data + at, len);
        at += len;
        ok = tunnel_read_frames(&input, on_frame, &copy);
    }
    buf_append_view(&copy, buf_view(&input));
    if (!view_equal(buf_view(&copy), view_make(data, at))) {
        abort();
    }
    return 0;
}
