/* Inside lib/backend only: reads the B-trees of an LMDB file (data version 1, 64 bits) without
 * LMDB, which trusts every byte. Pages are read with pread and checked before they are used, so no
 * content of the file, and no read error, can end the process. */
#ifndef BACKEND_PAGES_H
#define BACKEND_PAGES_H

#include "backend/backend.h"
#include "base/buf.h"
#include "base/bytes.h"

enum { PAGE_HEAD = 16, NODE_HEAD = 8, PAGES_TREE_BYTES = 48 };
enum { PAGE_BRANCH = 1, PAGE_LEAF = 2, PAGE_OVERFLOW = 4, PAGE_META = 8, PAGE_FIXED = 0x20 };
enum { NODE_OVERFLOW = 1, NODE_TREE = 2, NODE_DUPLICATES = 4 };

static inline unsigned pages_u16(const uint8_t *at)
{
    return at[0] | (unsigned)at[1] << 8;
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
bool pages_node_read(const uint8_t *page, size_t page_bytes, size_t i, struct pages_node *ret);

struct pages_tree {
    unsigned flags; /* LMDB's, of the table */
    unsigned depth;
    uint64_t entries;
    uint64_t root;
};

struct pages {
    int fd;
    size_t page_bytes;
    uint64_t n_file;  /* whole pages in the file */
    uint64_t n_pages; /* in use or free; the file may end before its last free ones */
    uint64_t txn_id;
    struct pages_tree free;
    struct pages_tree main;
    uint8_t *claimed; /* one bit for each page of the file; NULL: pages are not accounted */
    uint64_t n_claimed;
    uint64_t read_bytes;
    struct buf value; /* of a record on overflow pages */
    char fault[120];  /* after an error: what is wrong */
};

struct pages_walk {
    /* Each record in key order; a table with duplicates gives each key once, without a value. */
    int (*visit)(void *ctx, struct kvs_view key, struct kvs_view value);
    void *ctx;
    bool claims;         /* counts the pages in `claimed` */
    uint64_t until_read; /* pauses after the leaf with which pages.read_bytes reaches this */
    size_t after_len;    /* in and out: the walk resumes after this key; 0: from the start */
    uint8_t after[BACKEND_KEY_MAX];
};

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
