/* Inside lib/backend only: searches in the trees of one commit. Each page is copied out of the map
 * and compared with its sum, and only the copy is used, so the file may change at any moment. The
 * errors are KVS_E_NOMEM and KVS_E_DAMAGED, which is then the environment's failure. */
#ifndef BACKEND_BTREE_H
#define BACKEND_BTREE_H

#include "backend/pages.h"

/* A transaction keeps one leaf for each table, two more, and up to a mebibyte of branches. */
enum { BTREE_SLOT_NEIGHBOUR = BACKEND_TABLE_COUNT, BTREE_SLOT_DUPLICATES, BTREE_LEAF_SLOTS };
enum { BTREE_BRANCH_SLOTS = 251 };

struct btree_copy;

struct btree_cache {
    struct btree_copy *slots[BTREE_LEAF_SLOTS + BTREE_BRANCH_SLOTS];
};

struct btree_level {
    uint64_t page;
    uint32_t at; /* the node that the path takes */
    uint32_t n_nodes;
};

/* From the root to a leaf. */
struct btree_path {
    struct backend_txn *txn;
    unsigned slot;
    unsigned depth; /* 0: the tree is empty */
    bool has_leaf;
    struct btree_level levels[PAGES_DEPTH_MAX];
};

static inline struct btree_level *btree_leaf(struct btree_path *path)
{
    return &path->levels[path->depth - 1];
}

void btree_cache_fini(struct btree_cache *cache);

void btree_begin(struct btree_path *path,
                 struct backend_txn *txn,
                 const struct pages_tree *tree,
                 unsigned slot);

/* The copy of the path's leaf, valid until another leaf takes its slot. */
KVS_MUST_USE int btree_read_leaf(struct btree_path *path, const uint8_t **ret_leaf);

/* Goes to the leaf in which `key` belongs, and reads it. KVS_E_NOT_FOUND: the tree is empty. */
KVS_MUST_USE int
btree_find_leaf(struct btree_path *path, struct kvs_view key, const uint8_t **ret_leaf);

/* Goes to the first leaf below the page at `level` (`step` 0), or below the next (1) or previous
 * (-1) page of that level. It does not read the leaf. KVS_E_NOT_FOUND. */
KVS_MUST_USE int btree_step(struct btree_path *path, unsigned level, int step);

/* The first node of a leaf whose key is not below `key`, or the number of nodes. */
uint32_t btree_search(const uint8_t *leaf, struct kvs_view key, bool *ret_equal);

void btree_node(const struct btree_path *path,
                const uint8_t *leaf,
                uint32_t at,
                struct pages_node *ret_node);

/* Whether the leaf that was just read has a node with NODE_OVERFLOW. */
bool btree_has_overflow(const struct btree_path *path);

/* The value of a node with NODE_OVERFLOW, in the map. */
KVS_MUST_USE int btree_read_overflow(struct backend_txn *txn,
                                     const struct pages_node *node,
                                     struct kvs_view *ret_value);

/* Turns `bytes` in the copy of the path's leaf into the same bytes in the map, which outlive it. */
KVS_MUST_USE int btree_to_map(struct btree_path *path, const uint8_t *leaf, struct kvs_view *bytes);

#endif
