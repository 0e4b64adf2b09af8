/* What the two ends of a tunnel send each other inside TLS. A frame is a type of one byte, a length
 * of three bytes (big-endian), and that many bytes. Unknown types are skipped. Pure. */
#ifndef KEELSON_HOST_TUNNEL_WIRE_H
#define KEELSON_HOST_TUNNEL_WIRE_H

#include "base/buf.h"
#include "kube/object/text/ip.h"

enum { TUNNEL_HEAD_BYTES = 4, TUNNEL_FRAME_BYTES_MAX = 512 * 1024 };

enum tunnel_frame {
    TUNNEL_PING,
    TUNNEL_PACKET, /* of IPv4 or IPv6 */
    TUNNEL_ROUTES, /* from a server: all that it reaches, as sorted struct tunnel_range */
};

/* IPv4 is written as ::ffff:a.b.c.d. */
struct tunnel_range {
    unsigned char first[KUBE_IP_BYTES];
    unsigned char last[KUBE_IP_BYTES];
};

/* The addresses of a packet, each as a range of one. */
struct tunnel_ends {
    struct tunnel_range from;
    struct tunnel_range to;
};

typedef void tunnel_frame_fn(void *ctx, unsigned type, struct kvs_view body);

void tunnel_write_head(uint8_t ret_head[TUNNEL_HEAD_BYTES], enum tunnel_frame type, size_t len);
/* Calls `fn` for each whole frame in `input`, and removes these. False if the next is too long. */
bool tunnel_read_frames(struct buf *input, tunnel_frame_fn *fn, void *ctx);
/* False if it is no IP packet. */
bool tunnel_read_packet(struct kvs_view packet, struct tunnel_ends *ret_ends);

struct tunnel_range tunnel_range_of(const struct kube_ip_range *range);
/* `table` has entries of `size` bytes that begin with a range, sorted and without overlaps. Returns
 * one that overlaps `range`, or NULL. */
const void *tunnel_find(struct kvs_view table, size_t size, const struct tunnel_range *range);
/* Copies an entry to its place in such a table. False if it overlaps another. */
bool tunnel_insert(struct buf *table, size_t size, const void *entry);

#endif
