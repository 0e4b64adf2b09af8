/* Answers of an API server, cut into objects: any bytes, in pieces of any size, give what they give
 * in one piece. The first byte chooses mode and size. */
#include <stddef.h>
#include <stdint.h>

#include "base/assert.h"
#include "base/view.h"
#include "kube/storage/client/cut.h"

enum { ITEM_MAX = 512 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Everything that came out, and how it ended. */
static void cut_all(enum cut_mode mode, struct kvs_view text, size_t step, struct buf *out)
{
    enum cut_result result = CUT_MORE;
    struct cut c;

    cut_init(&c, mode, ITEM_MAX);
    while (text.len > 0 && (result == CUT_MORE || result == CUT_ITEM || result == CUT_END)) {
        struct kvs_view piece = view_make(text.data, text.len < step ? text.len : step);
        struct kvs_view left = piece;

        do {
            result = cut_next(&c, &left);
            if (result == CUT_ITEM || result == CUT_END) {
                buf_append_view(out, buf_view(&c.item));
                buf_append_view(out, result == CUT_END ? buf_view(&c.frame) : view_make(NULL, 0));
                buf_append_u8(out, (uint8_t)result);
            }
        } while (result == CUT_ITEM || result == CUT_END);
        kvs_assert(result != CUT_MORE || left.len == 0);
        kvs_assert(c.item.len <= ITEM_MAX && c.frame.len <= ITEM_MAX);
        text = view_make((const char *)text.data + piece.len, text.len - piece.len);
    }
    buf_append_u8(out, (uint8_t)result);
    cut_fini(&c);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf whole;
    struct buf pieces;

    if (size < 2) {
        return 0;
    }
    buf_init(&whole);
    buf_init(&pieces);
    cut_all(data[0] & 1 ? CUT_LIST : CUT_EVENTS, view_make(data + 1, size - 1), size, &whole);
    cut_all(data[0] & 1 ? CUT_LIST : CUT_EVENTS, view_make(data + 1, size - 1),
            (size_t)(data[0] >> 1) + 1, &pieces);
    kvs_assert(view_equal(buf_view(&whole), buf_view(&pieces)));
    buf_fini(&whole);
    buf_fini(&pieces);
    return 0;
}
