#include "kube/api/gzip.h"

#include <limits.h>
#include <zlib.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"

enum { ROOM = 16 * 1024, GZIP_HEADER = 16, MEM_LEVEL = 8, WINDOW_BITS_MIN = 10 };

struct gzip {
    z_stream z;
};

static voidpf gzip_alloc(voidpf ctx, uInt count, uInt size)
{
    (void)ctx;
    return kvs_calloc(count, size);
}

static void gzip_release(voidpf ctx, voidpf memory)
{
    (void)ctx;
    kvs_free(memory);
}

static struct gzip *gzip_open(int window_bits)
{
    struct gzip *g = kvs_calloc(1, sizeof *g);

    if (g == NULL) {
        return NULL;
    }
    g->z.zalloc = gzip_alloc;
    g->z.zfree = gzip_release;
    if (deflateInit2(&g->z, Z_BEST_SPEED, Z_DEFLATED, window_bits + GZIP_HEADER,
                     MEM_LEVEL - (MAX_WBITS - window_bits), Z_DEFAULT_STRATEGY) != Z_OK) {
        kvs_free(g);
        return NULL;
    }
    return g;
}

struct gzip *gzip_new(void)
{
    return gzip_open(MAX_WBITS);
}

void gzip_free(struct gzip *g)
{
    if (g != NULL) {
        (void)deflateEnd(&g->z); /* complains of what was not written to its end */
        kvs_free(g);
    }
}

static void gzip_deflate(struct gzip *g, struct kvs_view data, int flush, struct buf *to)
{
    int state;

    kvs_assert(data.len <= UINT_MAX);
    g->z.next_in = (Bytef *)(uintptr_t)data.data;
    g->z.avail_in = (uInt)data.len;
    do {
        uint8_t *room = buf_reserve(to, ROOM);

        if (room == NULL) {
            return;
        }
        g->z.next_out = room;
        g->z.avail_out = ROOM;
        state = deflate(&g->z, flush);
        kvs_assert(state != Z_STREAM_ERROR);
        to->len += ROOM - g->z.avail_out;
    } while (g->z.avail_out == 0 || (flush == Z_FINISH && state != Z_STREAM_END));
}

void gzip_write(struct gzip *g, struct kvs_view data, bool end, struct buf *to)
{
    gzip_deflate(g, data, end ? Z_FINISH : Z_NO_FLUSH, to);
}

void gzip_member(struct kvs_view data, struct buf *to)
{
    unsigned bits = WINDOW_BITS_MIN;
    struct gzip *g;

    while (bits < MAX_WBITS && data.len >> bits != 0) { /* a large window takes long to clear */
        bits++;
    }
    g = gzip_open((int)bits);
    if (g == NULL) {
        to->failed = true;
        return;
    }
    /* Go's reader holds a member's last block back until the next member begins. */
    gzip_deflate(g, data, Z_SYNC_FLUSH, to);
    gzip_deflate(g, view_make(NULL, 0), Z_FINISH, to);
    gzip_free(g);
}
