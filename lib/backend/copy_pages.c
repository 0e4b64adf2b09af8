/* Writes the used pages of a commit to a new file, as mdb_env_copy does, but compares each with its
 * sum first. Children are written before their parent, which then gets their new numbers. */
#include <errno.h>
#include <unistd.h>

#include "backend/backend_int.h"
#include "base/file.h"
#include "base/view.h"

enum { WRITE_BYTES = 256 << 10 };

struct copier {
    struct backend *b;
    struct pages from;
    int fd;
    struct buf out;
    uint64_t next; /* page of the copy */
};

static int flush(struct copier *c)
{
    int rc = c->out.failed ? ENOMEM : file_write_all(c->fd, buf_view(&c->out));

    buf_clear(&c->out);
    return backend_translate(NULL, rc);
}

static int read_checked(struct copier *c, uint64_t number, size_t len, struct buf *to)
{
    if (buf_reserve(to, len) == NULL) {
        return KVS_E_NOMEM;
    }
    to->len = len;
    if (pages_read(&c->from, number << c->b->page_shift, to->data, len) != 0 ||
        !page_sums_match(&c->b->file.sums, number, buf_view(to))) {
        (void)backend_set_damaged(c->b, "a page has changed on disk");
        return KVS_E_DAMAGED;
    }
    return 0;
}

/* Pads `bytes` to `count` pages. */
static int append(struct copier *c, struct kvs_view bytes, uint64_t count, uint64_t *ret_number)
{
    size_t len = count << c->b->page_shift;
    uint8_t *to = buf_reserve(&c->out, len);

    if (to == NULL) {
        return KVS_E_NOMEM;
    }
    memcpy(to, bytes.data, bytes.len);
    memset(to + bytes.len, 0, len - bytes.len);
    store_le64(to, c->next);
    c->out.len += len;
    *ret_number = c->next;
    c->next += count;
    return c->out.len >= WRITE_BYTES ? flush(c) : 0;
}

static int copy_page(struct copier *c, uint64_t *number);

static int copy_tree(struct copier *c, uint8_t tree[PAGES_TREE_BYTES])
{
    uint64_t root = load_le64(tree + PAGES_TREE_ROOT);
    int err = root != PAGES_NO_ROOT ? copy_page(c, &root) : 0;

    store_le64(tree + PAGES_TREE_ROOT, root);
    return err;
}

static int copy_overflow(struct copier *c, uint8_t *link, size_t value_len)
{
    uint64_t first = load_le64(link);
    BUF(run);
    int err = read_checked(c, first, PAGE_HEAD + value_len, &run);

    if (err == 0) {
        err = append(c, buf_view(&run), load_le32(run.data + 12), &first);
    }
    store_le64(link, first);
    return err;
}

static int copy_children(struct copier *c, uint8_t *node, bool is_branch)
{
    uint8_t *inner = node + NODE_HEAD + pages_u16(node + 6);
    unsigned flags = pages_u16(node + 4);

    if (is_branch) {
        uint64_t child = pages_child(node);
        int err = copy_page(c, &child);

        store_le64(node, child | (uint64_t)pages_u16(node + 6) << 48);
        return err;
    }
    if ((flags & NODE_TREE) != 0) {
        return copy_tree(c, inner);
    }
    return flags == NODE_OVERFLOW ? copy_overflow(c, inner, load_le32(node)) : 0;
}

static int copy_page(struct copier *c, uint64_t *number)
{
    BUF(page);
    int err = read_checked(c, *number, (size_t)1 << c->b->page_shift, &page);
    unsigned flags = err == 0 ? pages_u16(page.data + 10) : 0;

    for (size_t i = 0; err == 0 && (flags & PAGE_FIXED) == 0 && i < pages_count(page.data); i++) {
        err = copy_children(c, page.data + pages_u16(page.data + PAGE_HEAD + 2 * i),
                            flags == PAGE_BRANCH);
    }
    return err != 0 ? err : append(c, buf_view(&page), 1, number);
}

/* Its flags stay, and the size of a page. */
static void tree_empty(uint8_t tree[PAGES_TREE_BYTES])
{
    memset(tree + 6, 0, PAGES_TREE_ROOT - 6);
    store_le64(tree + PAGES_TREE_ROOT, PAGES_NO_ROOT);
}

/* The copy looks as if it had been written by the first commit. */
static int write_metas(struct copier *c, uint8_t meta[PAGES_META_BYTES])
{
    uint8_t empty[PAGES_META_BYTES];
    uint64_t unused;
    int err;

    tree_empty(meta + PAGES_META_FREE);
    store_le64(meta + PAGES_META_LAST, c->next - 1);
    store_le64(meta + PAGES_META_TXN, 1);
    memcpy(empty, meta, sizeof empty);
    tree_empty(empty + PAGES_META_MAIN);
    store_le64(empty + PAGES_META_LAST, PAGES_METAS - 1);
    store_le64(empty + PAGES_META_TXN, 0);
    c->next = 0;
    if (lseek(c->fd, 0, SEEK_SET) != 0) {
        return KVS_E_IO;
    }
    if ((err = append(c, view_make(empty, sizeof empty), 1, &unused)) != 0 ||
        (err = append(c, view_make(meta, PAGES_META_BYTES), 1, &unused)) != 0) {
        return err;
    }
    return flush(c);
}

int backend_copy_pages(struct backend *b, int fd)
{
    struct copier c = {.b = b, .from.fd = b->file.pages.fd, .fd = fd, .next = PAGES_METAS};
    uint8_t meta[PAGES_META_BYTES];
    struct backend_txn *txn;
    int err = lseek(fd, (off_t)PAGES_METAS << b->page_shift, SEEK_SET) < 0
                  ? KVS_E_IO
                  : backend_read_begin(b, &txn);

    if (err != 0) {
        return err;
    }
    memcpy(meta, txn->state->meta, sizeof meta);
    if ((err = copy_tree(&c, meta + PAGES_META_MAIN)) == 0 && (err = flush(&c)) == 0) {
        err = write_metas(&c, meta);
    }
    backend_end(txn);
    buf_fini(&c.out);
    return err;
}
