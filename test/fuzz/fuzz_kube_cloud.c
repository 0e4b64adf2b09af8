/* What a cloud provider answers: any bytes, in pieces of any size, give the lines and answers that
 * they give in one piece. The first byte is the size. */
#include <stddef.h>
#include <stdint.h>

#include "base/assert.h"
#include "base/view.h"
#include "kube/control/cloud/message.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { OUT_MAX = 8192 }; /* further lines cost time and show nothing new */

static void read_line(struct kvs_view line, struct buf *out)
{
    struct cloud_message m;
    struct kvs_error error = {0};
    int err = cloud_message_read(line, &m, &error);

    kvs_assert(err == 0 || err == KVS_E_MALFORMED);
    kvs_assert(err == 0 || error.msg[0] != '\0');
    if (err == 0) {
        kvs_assert(m.json.len > 0);
        buf_append_le64(out, m.id);
        buf_append_view(out, buf_view(&m.json));
    }
    buf_append_u8(out, '|');
    buf_fini(&m.json);
}

static void read_all(struct kvs_view text, size_t step, struct buf *out)
{
    struct cloud_lines l = {.is_whole = false};
    struct kvs_view line;
    int err = KVS_E_AGAIN;

    while (text.len > 0 && err == KVS_E_AGAIN) {
        struct kvs_view piece = view_make(text.data, text.len < step ? text.len : step);

        text = view_make((const char *)text.data + piece.len, text.len - piece.len);
        while ((err = cloud_lines_next(&l, &piece, &line)) == 0) {
            read_line(line, out);
            if (out->len > OUT_MAX) {
                cloud_lines_fini(&l);
                return;
            }
        }
        kvs_assert(err == KVS_E_TOO_LONG || piece.len == 0);
    }
    cloud_lines_fini(&l);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    BUF(whole);
    BUF(pieces);

    if (size < 2) {
        return 0;
    }
    read_all(view_make(data + 1, size - 1), size, &whole);
    read_all(view_make(data + 1, size - 1), data[0] + 1U + size / 4096, &pieces);
    kvs_assert(view_equal(buf_view(&whole), buf_view(&pieces)));
    return 0;
}
