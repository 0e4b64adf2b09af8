/* The layout, in little-endian:
 *
 *   page   u64 own number, u16 size of fixed keys, u16 flags, u16 end of the offsets, u16 start of
 *          the nodes (overflow pages: u32 length in pages), then a u16 offset for each node
 *   node   u32 size of the value, u16 flags (branch: these 48 bits are the child), u16 size of the
 *          key, key, value or the number of its first overflow page; padded to an even size
 *   tree   u32 (free list: page size), u16 flags, u16 depth, 3 u64 counts of pages, u64 records,
 *          u64 root
 *   meta   a page header, u32 magic, u32 version, 16 bytes about the map, the tree of the free
 *          list, the main tree, u64 last page, u64 transaction */
#include "backend/pages.h"

#include <errno.h>
#include <inttypes.h>
#include <lmdb.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/bytes.h"
#include "base/view.h"

_Static_assert(sizeof(size_t) == 8, "LMDB's page numbers have the size of size_t");

#define META_MAGIC 0xBEEFC0DEu

enum { PAGE_BYTES_MIN = 4096, PAGE_BYTES_MAX = 32768, AHEAD_PAGES_MAX = 16 };

/* A page, and what its parent says about it. */
struct place {
    uint64_t number;
    unsigned height;      /* 1: a leaf */
    struct kvs_view low;  /* its keys are at least this; empty: no bound */
    struct kvs_view high; /* ... and below this; likewise */
    bool revisited;       /* the walk has paused in it before */
};

/* Pages that were written together mostly follow each other, and are read together. */
struct ahead {
    uint64_t first;
    uint64_t count;
    struct buf bytes;
};

struct walker {
    struct pages *p;
    const struct pages_tree *tree;
    struct pages_walk *w;
    struct ahead *ahead;
    bool fixed; /* the tree holds the duplicates of one key */
};

int pages_fault(struct pages *p, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(p->fault, sizeof p->fault, format, args);
    va_end(args);
    return KVS_E_DAMAGED;
}

static int page_fault(struct pages *p, uint64_t number, const char *what)
{
    return pages_fault(p, "page %" PRIu64 " %s", number, what);
}

int pages_read(struct pages *p, uint64_t offset, void *to, size_t len)
{
    for (size_t done = 0; done < len;) {
        ssize_t n = pread(p->fd, (uint8_t *)to + done, len - done, (off_t)(offset + done));

        if (n == 0 || (n < 0 && errno != EINTR)) {
            return pages_fault(p, "cannot read at offset %" PRIu64 ": %s", offset + done,
                               n == 0 ? "the file ends" : strerror(errno));
        }
        done += n > 0 ? (size_t)n : 0;
    }
    p->read_bytes += len;
    return 0;
}

bool pages_tree_parse(struct kvs_view from, struct pages_tree *ret)
{
    const uint8_t *at = from.data;

    if (from.len != PAGES_TREE_BYTES) {
        return false;
    }
    *ret =
        (struct pages_tree){.flags = pages_u16(at + 4),
                            .depth = pages_u16(at + 6),
                            .n_pages = load_le64(at + 8) + load_le64(at + 16) + load_le64(at + 24),
                            .entries = load_le64(at + 32),
                            .root = load_le64(at + PAGES_TREE_ROOT)};
    return ret->root == PAGES_NO_ROOT ? ret->depth == 0 && ret->entries == 0
                                      : ret->depth > 0 && ret->depth <= PAGES_DEPTH_MAX;
}

int pages_tree_decode(struct pages *p, struct kvs_view from, struct pages_tree *ret)
{
    if (!pages_tree_parse(from, ret)) {
        (void)pages_fault(p, "the root of a table is malformed");
        return KVS_E_DAMAGED;
    }
    return 0;
}

static int meta_read(struct pages *p, uint64_t number, uint8_t meta[PAGES_META_BYTES])
{
    int err = pages_read(p, number * p->page_bytes, meta, PAGES_META_BYTES);
    size_t page_bytes = err == 0 ? load_le32(meta + PAGES_META_FREE) : 0;

    if (err == 0 && (load_le64(meta) != number || pages_u16(meta + 10) != PAGE_META ||
                     load_le32(meta + 16) != META_MAGIC || page_bytes < PAGE_BYTES_MIN ||
                     page_bytes > PAGE_BYTES_MAX || (page_bytes & (page_bytes - 1)) != 0 ||
                     (number > 0 && page_bytes != p->page_bytes))) {
        return page_fault(p, number, "is not a valid meta page");
    }
    p->page_bytes = page_bytes;
    return err;
}

static int meta_take(struct pages *p, const uint8_t meta[PAGES_META_BYTES])
{
    uint64_t last = load_le64(meta + PAGES_META_LAST);
    int err;

    if ((err = pages_tree_decode(p, view_make(meta + PAGES_META_FREE, PAGES_TREE_BYTES),
                                 &p->free)) != 0 ||
        (err = pages_tree_decode(p, view_make(meta + PAGES_META_MAIN, PAGES_TREE_BYTES),
                                 &p->main)) != 0) {
        return err;
    }
    p->free.flags &= ~(unsigned)MDB_NOSUBDIR; /* the environment's flags are kept there */
    /* Unwritten pages at the end are some of those that one transaction had in memory. */
    if (p->free.flags != MDB_INTEGERKEY || p->main.flags != 0 || last < PAGES_METAS - 1 ||
        last > p->n_file + (1 << 20)) {
        return page_fault(p, p->txn_id % PAGES_METAS, "is not a valid meta page");
    }
    p->n_pages = last + 1;
    return 0;
}

int pages_read_meta(struct pages *p)
{
    uint8_t metas[PAGES_METAS][PAGES_META_BYTES];
    uint64_t ids[PAGES_METAS];
    struct stat st;
    unsigned newer;
    int err;

    if (fstat(p->fd, &st) != 0 || !S_ISREG(st.st_mode)) {
        (void)pages_fault(p, "not a regular file");
        return KVS_E_IO;
    }
    if ((err = meta_read(p, 0, metas[0])) != 0 || (err = meta_read(p, 1, metas[1])) != 0) {
        return err;
    }
    if (load_le32(metas[0] + 20) != 1 || load_le32(metas[1] + 20) != 1) {
        err = pages_fault(p, "a meta page has an unknown version");
        return load_le32(metas[0] + 20) == load_le32(metas[1] + 20) ? KVS_E_VERSION : err;
    }
    ids[0] = load_le64(metas[0] + PAGES_META_TXN);
    ids[1] = load_le64(metas[1] + PAGES_META_TXN);
    newer = ids[1] > ids[0];
    p->txn_id = ids[newer];
    if (p->txn_id % PAGES_METAS != newer || ids[!newer] != p->txn_id - (p->txn_id > 0)) {
        return pages_fault(p, "the meta pages are not of consecutive transactions");
    }
    p->n_file = (uint64_t)st.st_size / p->page_bytes;
    p->inode = st.st_ino;
    memcpy(p->meta, metas[newer], sizeof p->meta);
    return meta_take(p, p->meta);
}

int pages_claim(struct pages *p, uint64_t number)
{
    if (number < PAGES_METAS || number >= p->n_pages) {
        return page_fault(p, number, "does not exist");
    }
    if (bits_has(p->claimed, number)) {
        return page_fault(p, number, "is used twice");
    }
    bits_set(p->claimed, number);
    p->n_claimed++;
    return 0;
}

static bool is_skipped(const struct walker *k, uint64_t number)
{
    return k->w->skipped != NULL && number < k->p->n_pages && bits_has(k->w->skipped, number);
}

static uint32_t tally_of(struct kvs_view value)
{
    return value.len >= sizeof(uint32_t) ? load_le32(value.data) + 1 : 0;
}

static int ahead_read(const struct walker *k, uint64_t number, uint8_t *to, size_t len)
{
    struct ahead *a = k->ahead;
    struct pages *p = k->p;
    uint64_t count = (len + p->page_bytes - 1) / p->page_bytes;
    bool follows = number - a->first <= a->count;
    bool has_it = a->bytes.len > 0 && follows && number + count <= a->first + a->count;

    if (!has_it && count <= AHEAD_PAGES_MAX / 4) {
        size_t bytes;

        a->count = !follows                         ? count
                   : 2 * a->count < AHEAD_PAGES_MAX ? 2 * a->count
                                                    : AHEAD_PAGES_MAX;
        a->first = number;
        bytes = a->count * p->page_bytes;
        buf_clear(&a->bytes);
        if (a->count > count && buf_reserve(&a->bytes, bytes) == NULL) {
            return KVS_E_NOMEM;
        }
        has_it = a->count > count && pread(p->fd, a->bytes.data, bytes,
                                           (off_t)(number * p->page_bytes)) == (ssize_t)bytes;
        a->bytes.len = has_it ? bytes : 0;
    }
    if (!has_it) {
        return pages_read(p, number * p->page_bytes, to, len);
    }
    memcpy(to, a->bytes.data + (number - a->first) * p->page_bytes, len);
    p->read_bytes += len;
    return 0;
}

static int
page_read(const struct walker *k, uint64_t number, unsigned flags, uint8_t *to, size_t len)
{
    struct pages *p = k->p;
    int err = number >= PAGES_METAS && number < p->n_pages
                  ? ahead_read(k, number, to, len)
                  : page_fault(p, number, "does not exist");

    if (err == 0 && (load_le64(to) != number || pages_u16(to + 10) != flags)) {
        return page_fault(p, number, "has a wrong header");
    }
    return err;
}

static int overflow_read(struct walker *k, const struct pages_node *n, struct kvs_view *ret_value)
{
    struct pages *p = k->p;
    uint64_t first = load_le64(n->inner.data);
    size_t len = PAGE_HEAD + (size_t)n->value_len;
    uint64_t count;
    uint8_t *at;
    int err;

    if (is_skipped(k, first)) {
        return 0;
    }
    if (len > p->n_file * p->page_bytes) {
        return page_fault(p, first, "begins a value that is longer than the file");
    }
    buf_clear(&p->value);
    at = buf_reserve(&p->value, len);
    err = at != NULL ? page_read(k, first, PAGE_OVERFLOW, at, len) : KVS_E_NOMEM;
    if (err != 0) {
        return err;
    }
    count = load_le32(at + 12);
    if (count * p->page_bytes < len || count > p->n_pages - first) {
        return page_fault(p, first, "has a wrong length");
    }
    *ret_value = view_make(at + PAGE_HEAD, n->value_len);
    return k->w->visit_pages(k->w->ctx,
                             &(struct pages_run){first, count, {at, len}, tally_of(*ret_value)});
}

static int key_compare(const struct walker *k, struct kvs_view a, struct kvs_view b)
{
    if ((k->tree->flags & MDB_INTEGERKEY) != 0 && a.len == 8 && b.len == 8) {
        return (load_le64(a.data) > load_le64(b.data)) - (load_le64(a.data) < load_le64(b.data));
    }
    return view_compare(a, b);
}

/* The nodes fill the end of the page without a gap. `ret_flags` has the flags of them all. */
static bool
nodes_fit(const uint8_t *page, size_t page_bytes, uint32_t *ret_tally, unsigned *ret_flags)
{
    size_t n_nodes = pages_count(page);
    uint32_t tally = 0;
    unsigned flags = 0;
    size_t used = 0;

    for (size_t i = 0; i < n_nodes; i++) {
        struct pages_node n;

        if (!pages_node_read(page, page_bytes, i, &n)) {
            return false;
        }
        used += (NODE_HEAD + n.key.len + n.inner.len + 1) & ~(size_t)1;
        tally += n.flags == 0 ? tally_of(n.inner) : 0;
        flags |= n.flags;
    }
    *ret_tally = tally;
    *ret_flags = flags;
    return used == page_bytes - pages_u16(page + 14);
}

/* Within the bounds. The first key of a branch is not used. */
static bool keys_ascend(const struct walker *k, const struct place *at, const uint8_t *page)
{
    size_t n_nodes = pages_count(page);
    size_t stride = at->height == 1 && k->w->visit == NULL && n_nodes > 1 ? n_nodes - 1 : 1;
    struct kvs_view last = at->low;
    struct pages_node n;

    for (size_t i = at->height > 1; i < n_nodes && pages_node_read(page, k->p->page_bytes, i, &n);
         i += stride) {
        if (n.key.len == 0 || (last.len > 0 && key_compare(k, n.key, last) < (i > 0 ? 1 : 0))) {
            return false;
        }
        last = n.key;
    }
    return at->high.len == 0 || key_compare(k, last, at->high) < 0;
}

static int page_walk(struct walker *k, const struct place *at);

static int duplicates_walk(const struct walker *k, const struct pages_node *n)
{
    struct pages_walk w = {.visit_pages = k->w->visit_pages,
                           .ctx = k->w->ctx,
                           .skipped = k->w->skipped,
                           .until_read = UINT64_MAX};
    struct pages_tree tree;
    struct walker inner = {.p = k->p, .tree = &tree, .w = &w, .ahead = k->ahead, .fixed = true};
    int err = pages_tree_decode(k->p, n->inner, &tree);

    if (err != 0 || tree.root == PAGES_NO_ROOT) {
        return err;
    }
    return page_walk(&inner, &(struct place){.number = tree.root, .height = tree.depth});
}

static int record_visit(struct walker *k, const struct place *at, const struct pages_node *n)
{
    bool duplicates = (k->tree->flags & MDB_DUPSORT) != 0;
    struct kvs_view value = n->inner;
    int err = 0;

    if (k->tree == &k->p->main ? n->flags != NODE_TREE
        : duplicates ? n->flags != 0 && (n->flags & ~(unsigned)NODE_TREE) != NODE_DUPLICATES
                     : n->flags > NODE_OVERFLOW) {
        return page_fault(k->p, at->number, "is malformed");
    }
    if (duplicates) {
        err = (n->flags & NODE_TREE) != 0 ? duplicates_walk(k, n) : 0;
        value = (struct kvs_view){0};
    } else if (n->flags == NODE_OVERFLOW) {
        err = overflow_read(k, n, &value);
    }
    return err != 0 || k->w->visit == NULL ? err : k->w->visit(k->w->ctx, n->key, value);
}

static int leaf_walk(struct walker *k, const struct place *at, const uint8_t *page, size_t n_nodes)
{
    struct pages_walk *w = k->w;
    struct pages_node n = {0};
    bool visited = false;

    for (size_t i = 0; i < n_nodes && pages_node_read(page, k->p->page_bytes, i, &n); i++) {
        if (!at->revisited || key_compare(k, n.key, view_make(w->after, w->after_len)) > 0) {
            int err = record_visit(k, at, &n);

            if (err != 0) {
                return err;
            }
            visited = true;
        }
    }
    /* Never in the last leaf: a table that keeps growing would not end. */
    if (!visited || at->high.len == 0 || k->p->read_bytes < w->until_read) {
        return 0;
    }
    memcpy(w->after, n.key.data, n.key.len);
    w->after_len = n.key.len;
    return KVS_E_AGAIN;
}

static int
branch_walk(struct walker *k, const struct place *at, const uint8_t *page, size_t n_nodes)
{
    struct kvs_view after = view_make(k->w->after, k->w->after_len);
    struct pages_node n;
    int err = 0;

    for (size_t i = 0; err == 0 && i < n_nodes && pages_node_read(page, k->p->page_bytes, i, &n);
         i++) {
        struct place child = {n.child, at->height - 1, i > 0 ? n.key : at->low, at->high, false};

        if (i + 1 < n_nodes && pages_node_read(page, k->p->page_bytes, i + 1, &n)) {
            child.high = n.key;
        }
        child.revisited =
            at->revisited && (child.low.len == 0 || key_compare(k, child.low, after) <= 0);
        if (!child.revisited || child.high.len == 0 || key_compare(k, child.high, after) > 0) {
            err = page_walk(k, &child);
        }
    }
    return err;
}

static int page_enter(struct walker *k, const struct place *at, uint8_t *page)
{
    struct pages *p = k->p;
    unsigned flags = at->height > 1 ? PAGE_BRANCH : k->fixed ? PAGE_LEAF | PAGE_FIXED : PAGE_LEAF;
    struct pages_run run = {.first = at->number, .count = 1, .bytes = {page, p->page_bytes}};
    unsigned node_flags = 0;
    size_t end;
    int err = page_read(k, at->number, flags, page, p->page_bytes);

    if (err != 0) {
        return err;
    }
    end = pages_u16(page + 12);
    if (end <= PAGE_HEAD || end % 2 != 0 || end > pages_u16(page + 14) ||
        pages_u16(page + 14) > p->page_bytes) {
        return page_fault(p, at->number, "is malformed");
    }
    if ((flags & PAGE_FIXED) != 0) {
        return k->w->visit_pages(k->w->ctx, &run);
    }
    if (!nodes_fit(page, p->page_bytes, &run.tally, &node_flags)) {
        return page_fault(p, at->number, "is malformed");
    }
    if (!keys_ascend(k, at, page)) {
        return page_fault(p, at->number, "has keys out of order");
    }
    err = k->w->visit_pages(k->w->ctx, &run);
    if (err != 0 || (at->height == 1 && k->w->visit == NULL && node_flags == 0)) {
        return err;
    }
    return (at->height > 1 ? branch_walk : leaf_walk)(k, at, page, (end - PAGE_HEAD) / 2);
}

static int page_walk(struct walker *k, const struct place *at)
{
    uint8_t *page;
    int err;

    if (is_skipped(k, at->number)) {
        return 0;
    }
    page = kvs_malloc(k->p->page_bytes);
    err = page != NULL ? page_enter(k, at, page) : KVS_E_NOMEM;
    kvs_free(page);
    return err;
}

int pages_walk(struct pages *p, const struct pages_tree *tree, struct pages_walk *w)
{
    struct ahead ahead = {0};
    struct walker k = {.p = p, .tree = tree, .w = w, .ahead = &ahead};
    struct place root = {
        .number = tree->root, .height = tree->depth, .revisited = w->after_len > 0};
    int err = tree->root != PAGES_NO_ROOT ? page_walk(&k, &root) : 0;

    buf_fini(&ahead.bytes);
    return err;
}
