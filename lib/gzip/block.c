#include "gzip/block.h"

#include <zlib.h>

bool gzip_deflate(struct kvs_view plain, struct buf *to)
{
    uLongf len = compressBound(plain.len);
    uint8_t *room = buf_reserve(to, len);

    if (room == NULL || compress2(room, &len, plain.data, plain.len, Z_BEST_SPEED) != Z_OK) {
        return false;
    }
    to->len += len;
    return true;
}

bool gzip_inflate(struct kvs_view deflated, size_t plain_len, struct buf *to)
{
    uLongf len = plain_len;
    uint8_t *room = buf_reserve(to, len);

    if (room == NULL || uncompress(room, &len, deflated.data, deflated.len) != Z_OK) {
        return false;
    }
    to->len += len;
    return true;
}
