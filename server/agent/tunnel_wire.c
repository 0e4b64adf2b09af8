#include "tunnel_wire.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/view.h"

enum { FOUR_HEAD_BYTES = 20, FOUR_SOURCE_AT = 12, SIX_HEAD_BYTES = 40, SIX_SOURCE_AT = 8 };

_Static_assert(sizeof(struct tunnel_range) == 32, "a range has 32 bytes on the wire");

static const unsigned char four_prefix[12] = {[10] = 0xff, [11] = 0xff};

void tunnel_write_head(uint8_t ret_head[TUNNEL_HEAD_BYTES], enum tunnel_frame type, size_t len)
{
    kvs_assert(len <= TUNNEL_FRAME_BYTES_MAX);
    store_be32(ret_head, (uint32_t)type << 24 | (uint32_t)len);
}

bool tunnel_read_frames(struct buf *input, tunnel_frame_fn *fn, void *ctx)
{
    size_t len = 0;
    size_t at = 0;

    while (input->len - at >= TUNNEL_HEAD_BYTES) {
        len = load_be32(input->data + at) & 0xffffff;
        if (len > TUNNEL_FRAME_BYTES_MAX || len > input->len - at - TUNNEL_HEAD_BYTES) {
            break;
        }
        fn(ctx, input->data[at], view_make(input->data + at + TUNNEL_HEAD_BYTES, len));
        at += TUNNEL_HEAD_BYTES + len;
    }
    if (at > 0) {
        buf_consume(input, at);
    }
    return len <= TUNNEL_FRAME_BYTES_MAX;
}

/* False for an IPv6 address that would pass for one of IPv4. */
static bool read_address(const uint8_t *address, size_t len, struct tunnel_range *ret_range)
{
    memcpy(ret_range->first, four_prefix, sizeof four_prefix);
    memcpy(ret_range->first + KUBE_IP_BYTES - len, address, len);
    memcpy(ret_range->last, ret_range->first, KUBE_IP_BYTES);
    return len < KUBE_IP_BYTES || memcmp(address, four_prefix, sizeof four_prefix) != 0;
}

bool tunnel_read_packet(struct kvs_view packet, struct tunnel_ends *ret_ends)
{
    const uint8_t *bytes = packet.data;
    bool is_four = packet.len >= FOUR_HEAD_BYTES && bytes[0] >> 4 == 4;
    bool is_six = packet.len >= SIX_HEAD_BYTES && bytes[0] >> 4 == 6;
    size_t at = is_four ? FOUR_SOURCE_AT : SIX_SOURCE_AT;
    size_t len = is_four ? 4 : KUBE_IP_BYTES;

    return (is_four || is_six) && packet.len <= UINT16_MAX &&
           read_address(bytes + at, len, &ret_ends->from) &&
           read_address(bytes + at + len, len, &ret_ends->to);
}

struct tunnel_range tunnel_range_of(const struct kube_ip_range *range)
{
    unsigned bits = range->bits + (range->ip.is_four && !range->ip.is_mapped ? 96 : 0);
    struct tunnel_range result;

    for (unsigned i = 0; i < KUBE_IP_BYTES; i++) {
        unsigned fixed = bits > 8 * i ? bits - 8 * i : 0;
        unsigned rest = fixed < 8 ? 0xffU >> fixed : 0;

        result.first[i] = (unsigned char)(range->ip.bytes[i] & ~rest);
        result.last[i] = (unsigned char)(range->ip.bytes[i] | rest);
    }
    return result;
}

static int range_compare(const void *a, const void *b)
{
    const struct tunnel_range *left = a;
    const struct tunnel_range *right = b;

    return memcmp(left->last, right->first, KUBE_IP_BYTES) < 0
               ? -1
               : memcmp(left->first, right->last, KUBE_IP_BYTES) > 0;
}

const void *tunnel_find(struct kvs_view table, size_t size, const struct tunnel_range *range)
{
    return table.len < size ? NULL
                            : bsearch(range, table.data, table.len / size, size, range_compare);
}

bool tunnel_insert(struct buf *table, size_t size, const void *entry)
{
    size_t at = table->len;

    if (tunnel_find(buf_view(table), size, entry) != NULL || buf_reserve(table, size) == NULL) {
        return false;
    }
    while (at > 0 && range_compare(entry, table->data + at - size) < 0) {
        at -= size;
    }
    memmove(table->data + at + size, table->data + at, table->len - at);
    memcpy(table->data + at, entry, size);
    table->len += size;
    return true;
}
