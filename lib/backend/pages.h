/* Inside lib/backend only: reads the B-trees of an LMDB file (data version 1, 64 bits) without
 * LMDB, which trusts every byte. Pages are read with pread and checked before they are used, so no
 * content of the file, and no read error, can end the process. */
#ifndef BACKEND_PAGES_H
#define BACKEND_PAGES_H

#include "backend/backend.h"
#include "base/buf.h"
#include "base/bytes.h"
#include "base/view.h"

#define PAGES_NO_ROOT UINT64_MAX

enum { PAGE_HEAD = 16, NODE_HEAD = 8, PAGES_TREE_BYTES = 48, PAGES_TREE_ROOT = 40 };
enum { PAGES_METAS = 2, PAGES_META_BYTES = 152, PAGES_DEPTH_MAX = 32, PAGES_FAULT_BYTES = 120 };
enum { PAGES_META_FREE = 40, PAGES_META_MAIN = 88, PAGES_META_LAST = 136, PAGES_META_TXN = 144 };
enum { PAGE_BRANCH = 1, PAGE_LEAF = 2, PAGE_OVERFLOW = 4, PAGE_META = 8, PAGE_FIXED = 0x20 };
enum { NODE_OVERFLOW = 1, NODE_TREE = 2, NODE_DUPLICATES = 4 };

static inline unsigned pages_u16(const uint8_t *at)
{
    return at[0] | (unsigned)at[1] << 8;
}

/* Of its nodes. */
static inline uint32_t pages_count(const uint8_t *page)
{
    return (pages_u16(page + 12) - PAGE_HEAD) / 2;
}

static inline bool bits_has(const uint8_t *bits, uint64_t i)
{
    return (bits[i / 8] >> i % 8 & 1) != 0;
}

static inline void bits_set(uint8_t *bits, uint64_t i)
{
    bits[i / 8] |= (uint8_t)(1u << i % 8);
}

static inline void bits_clear(uint8_t *bits, uint64_t i)
{
    bits[i / 8] &= (uint8_t) ~(1u << i % 8);
}

static inline uint64_t pages_child(const uint8_t *branch_node)
{
    return load_le32(branch_node) | (uint64_t)pages_u16(branch_node + 4) << 32;
}

struct pages_node {
    struct kvs_view key;
    struct kvs_view inner; /* the bytes after the key */
    uint32_t value_len;
    unsigned flags;
    uint64_t child;
};

/* False if node `i` is not inside the page. Its offset has to be. */
static inline bool
pages_node_read(const uint8_t *page, size_t page_bytes, size_t i, struct pages_node *ret)
{
    size_t at = pages_u16(page + PAGE_HEAD + 2 * i);
    bool leaf = pages_u16(page + 10) == PAGE_LEAF;
    size_t inner_len = 0;

    if (at < pages_u16(page + 14) || at % 2 != 0 || at + NODE_HEAD > page_bytes) {
        return false;
    }
    ret->value_len = load_le32(page + at);
    ret->flags = pages_u16(page + at + 4);
    ret->child = pages_child(page + at);
    ret->key = view_make(page + at + NODE_HEAD, pages_u16(page + at + 6));
    if (leaf) {
        inner_len = (ret->flags & NODE_OVERFLOW) != 0 ? sizeof(uint64_t) : ret->value_len;
    }
    if (ret->key.len > BACKEND_KEY_MAX || at + NODE_HEAD + ret->key.len + inner_len > page_bytes) {
        return false;
    }
    ret->inner = view_make(page + at + NODE_HEAD + ret->key.len, inner_len);
    return true;
}

struct pages_tree {
    unsigned flags; /* LMDB's, of the table */
    unsigned depth;
    uint64_t n_pages;
    uint64_t entries;
    uint64_t root;
};

struct pages {
    int fd;
    uint64_t inode;
    uint8_t meta[PAGES_META_BYTES]; /* the newer one */
    size_t page_bytes;
    uint64_t n_file;  /* whole pages in the file */
    uint64_t n_pages; /* in use or free; the file may end before its last free ones */
    uint64_t txn_id;
    struct pages_tree free;
    struct pages_tree main;
    uint8_t *claimed; /* one bit for each page of the file */
    uint64_t n_claimed;
    uint64_t read_bytes;
    struct buf value;              /* of a record on overflow pages */
    char fault[PAGES_FAULT_BYTES]; /* after an error: what is wrong */
};

/* A page whose structure is valid, or the overflow pages of one value. */
struct pages_run {
    uint64_t first;
    uint64_t count;
    struct kvs_view bytes; /* overflow pages: up to the end of the value */
    uint32_t tally; /* its share of a digest: the checksums of its values, plus their number */
};

struct pages_walk {
    int (*visit_pages)(void *ctx,
                       const struct pages_run *run); /* before anything in them is used */
    /* Each record in key order; a table with duplicates gives each key once, without a value.
     * NULL: none, and the order within leaves is not checked. */
    int (*visit)(void *ctx, struct kvs_view key, struct kvs_view value);
    void *ctx;
    const uint8_t
        *skipped;        /* a bit for each page that is left out with all below it; may be NULL */
    uint64_t until_read; /* pauses after the leaf with which pages.read_bytes reaches this */
    size_t after_len;    /* in and out: the walk resumes after this key; 0: from the start */
    uint8_t after[BACKEND_KEY_MAX];
};

/* A sector that the disk cannot read is damage like any other: KVS_E_DAMAGED. */
KVS_MUST_USE int pages_read(struct pages *p, uint64_t offset, void *to, size_t len);

/* Reads the two meta pages of p->fd and takes the newer one. Nobody may commit meanwhile.
 * KVS_E_DAMAGED, KVS_E_VERSION, KVS_E_IO. */
KVS_MUST_USE int pages_read_meta(struct pages *p);

/* `from` is a table's record in the main tree. False, or KVS_E_DAMAGED, if it is malformed. */
bool pages_tree_parse(struct kvs_view from, struct pages_tree *ret);
KVS_MUST_USE int pages_tree_decode(struct pages *p, struct kvs_view from, struct pages_tree *ret);

/* 0 at the end of the tree; KVS_E_AGAIN at a pause, after which the tree may change.
 * KVS_E_DAMAGED, KVS_E_NOMEM, or what `visit` returns. */
KVS_MUST_USE int pages_walk(struct pages *p, const struct pages_tree *tree, struct pages_walk *w);

/* Accounts for one page. KVS_E_DAMAGED if it does not exist or is accounted for already. */
KVS_MUST_USE int pages_claim(struct pages *p, uint64_t number);

/* Sets p->fault; returns KVS_E_DAMAGED. */
int pages_fault(struct pages *p, const char *format, ...) KVS_PRINTF(2, 3);

#endif
