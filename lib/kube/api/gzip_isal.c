/* gzip.h with ISA-L, which is five to eight times as fast as zlib. */
#include "kube/api/gzip.h"

#include <isa-l/igzip_lib.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"

enum { ROOM = 16 * 1024, TOKEN_BYTES_MAX = 128 * 1024 };

struct gzip {
    struct isal_zstream z;
    _Alignas(max_align_t) uint8_t work[];
};

/* For about `bytes` of input. */
static struct gzip *gzip_open(size_t bytes)
{
    size_t work = ISAL_DEF_LVL1_MIN + (bytes < TOKEN_BYTES_MAX ? bytes : TOKEN_BYTES_MAX);
    struct gzip *g = kvs_malloc(sizeof *g + work);

    if (g != NULL) {
        isal_deflate_init(&g->z);
        g->z.gzip_flag = IGZIP_GZIP;
        g->z.level = 1;
        g->z.level_buf = g->work;
        g->z.level_buf_size = (uint32_t)work;
    }
    return g;
}

struct gzip *gzip_new(void)
{
    return gzip_open(SIZE_MAX);
}

void gzip_free(struct gzip *g)
{
    kvs_free(g);
}

void gzip_write(struct gzip *g, struct kvs_view data, bool end, struct buf *to)
{
    kvs_assert(data.len <= UINT32_MAX);
    g->z.next_in = data.len == 0 ? g->work : (uint8_t *)(uintptr_t)data.data; /* never NULL */
    g->z.avail_in = (uint32_t)data.len;
    g->z.end_of_stream = end;
    do {
        int status;

        g->z.next_out = buf_reserve(to, ROOM);
        g->z.avail_out = ROOM;
        if (g->z.next_out == NULL) {
            return;
        }
        status = isal_deflate(&g->z);
        kvs_assert(status == COMP_OK);
        to->len += ROOM - g->z.avail_out;
    } while (end ? g->z.internal_state.state != ZSTATE_END
                 : g->z.avail_in > 0 || g->z.avail_out == 0);
}

void gzip_member(struct kvs_view data, struct buf *to)
{
    struct gzip *g = gzip_open(data.len);

    if (g == NULL) {
        to->failed = true;
        return;
    }
    /* Go's reader holds a member's last block back until the next member begins. */
    g->z.flush = SYNC_FLUSH;
    gzip_write(g, data, false, to);
    g->z.flush = NO_FLUSH;
    gzip_write(g, view_make(NULL, 0), true, to);
    gzip_free(g);
}
