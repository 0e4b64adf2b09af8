/* Pages that a proxy passes on: whole and in pieces of a few bytes, the client gets the same. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/assert.h"
#include "base/view.h"
#include "kube/api/relay/links.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void feed(struct kvs_view page, size_t step, struct buf *to)
{
    struct relay_links *l =
        relay_links_new(view_str("10.0.0.1:80"), view_str("localhost:8001"), view_str("/pre"));

    kvs_assert(l != NULL);
    buf_init(to);
    for (size_t at = 0; at < page.len; at += step) {
        size_t len = page.len - at < step ? page.len - at : step;

        relay_links_feed(l, view_make((const uint8_t *)page.data + at, len), to);
    }
    relay_links_end(l, to);
    relay_links_free(l);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf whole;
    struct buf pieces;

    if (size == 0) {
        return 0;
    }
    feed(view_make(data + 1, size - 1), size, &whole);
    feed(view_make(data + 1, size - 1), 1 + data[0] % 8, &pieces);
    kvs_assert(whole.len == pieces.len &&
               (whole.len == 0 || memcmp(whole.data, pieces.data, whole.len) == 0));
    buf_fini(&whole);
    buf_fini(&pieces);
    return 0;
}
