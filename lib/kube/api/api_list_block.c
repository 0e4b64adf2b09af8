/* Gathers the items of a list in blocks. Pods are unpacked straight into them, and TLS encrypts
 * them without another copy. */
#include "base/view.h"
#include "kube/api/api_list_int.h"

enum { BLOCK_BYTES = 112 * 1024, COPIED_MAX = BLOCK_BYTES / 2 };

int api_list_flush(struct api_list_call *l)
{
    struct rcbuf *block = l->block;
    int err;

    if (block == NULL) {
        return 0;
    }
    l->block = NULL;
    /* A slow client must not hold blocks that are mostly empty. */
    err = block->len < BLOCK_BYTES / 2 ? api_write(l->call, rcbuf_view(block))
                                       : api_write_rcbuf(l->call, view_make("", 0), block, 0);
    rcbuf_unref(block);
    return err;
}

static int
write_large(struct api_list_call *l, struct kvs_view head, const struct kube_packed *p, size_t skip)
{
    struct rcbuf *bytes;
    int err = api_list_flush(l);

    if (err != 0 || p == NULL) {
        return err != 0 ? err : api_write(l->call, head);
    }
    bytes = kube_packed_share(p);
    err = bytes == NULL ? KVS_E_NOMEM : api_write_rcbuf(l->call, head, bytes, skip);
    rcbuf_unref(bytes);
    return err;
}

static int block_make_room(struct api_list_call *l, size_t len)
{
    int err = l->block != NULL && l->block->len + len > BLOCK_BYTES ? api_list_flush(l) : 0;

    if (err != 0 || l->block != NULL) {
        return err;
    }
    l->block = rcbuf_new(BLOCK_BYTES);
    if (l->block == NULL) {
        return KVS_E_NOMEM;
    }
    l->block->len = 0;
    return 0;
}

int api_list_write(struct api_list_call *l, const struct kube_packed *p, size_t skip)
{
    struct kvs_view head = l->scratch.len == 0 ? view_make("", 0) : buf_view(&l->scratch);
    size_t len = head.len + (p == NULL ? 0 : p->len - skip);
    uint8_t *to;
    int err;

    if (l->scratch.failed) {
        return KVS_E_NOMEM;
    }
    if (len > COPIED_MAX) {
        return write_large(l, head, p, skip);
    }
    err = block_make_room(l, len);
    if (err != 0) {
        return err;
    }
    to = mempcpy(l->block->data + l->block->len, head.data, head.len);
    if (p != NULL) {
        kube_packed_read(p, skip, p->len - skip, to);
    }
    l->block->len += len;
    return 0;
}
