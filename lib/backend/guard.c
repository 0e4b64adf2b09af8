/* LMDB trusts every page that it reads. So before each of its calls in a write transaction, the
 * pages that the call can read are compared with their sums. They are found in the tree of the last
 * commit: a page that the transaction has changed since is in LMDB's memory, and was checked before
 * it was copied there.
 *
 * A search or a put reads the path to its key. A cursor may go on to the next leaf. After a
 * deletion, LMDB fills a leaf that is less than a quarter full from its neighbour, does the same
 * for a branch with one child, and reads the first leaf below both branches.
 * test/unit/test_backend_guard.c watches LMDB to prove that it reads nothing else. */
#include "backend/backend_int.h"

/* True the first time in a transaction. */
static bool is_new(struct backend_txn *txn, uint64_t number)
{
    bool was_checked = bits_has(txn->checked, number);

    bits_set(txn->checked, number);
    return !was_checked;
}

static int or_ended(int err)
{
    return err == KVS_E_NOT_FOUND ? 0 : err;
}

static int guard_subtree(struct backend_txn *txn, struct kvs_view root)
{
    struct pages_tree tree;
    struct btree_path path;
    const uint8_t *leaf;
    int err;

    if (!pages_tree_parse(root, &tree) || tree.depth == 0 || !is_new(txn, tree.root)) {
        return 0;
    }
    btree_begin(&path, txn, &tree, BTREE_SLOT_DUPLICATES);
    err = btree_step(&path, 0, 0);
    while (err == 0 && (err = btree_read_leaf(&path, &leaf)) == 0) {
        err = btree_step(&path, path.depth - 1, 1);
    }
    return or_ended(err);
}

/* A cursor enters the duplicates of each key that it reaches. */
static int guard_leaf(struct btree_path *path, enum backend_table table)
{
    const uint8_t *leaf;
    int err;

    if (!is_new(path->txn, btree_leaf(path)->page)) {
        return 0;
    }
    err = btree_read_leaf(path, &leaf);
    for (uint32_t i = 0; err == 0 && table == BACKEND_IDX && i < pages_count(leaf); i++) {
        struct pages_node node;

        btree_node(path, leaf, i, &node);
        err = (node.flags & NODE_TREE) != 0 ? guard_subtree(path->txn, node.inner) : 0;
    }
    return err;
}

/* A leaf that has taken in half a page needs no more, unless those records are deleted too, and
 * then their own neighbours are checked. One page more covers the end of a branch. */
static int guard_side(const struct btree_path *from, unsigned level, int step)
{
    const struct backend *b = from->txn->backend;
    size_t page_bytes = (size_t)1 << b->page_shift;
    struct btree_path path = *from;
    size_t passed_bytes = 0;
    bool is_enough = false;
    int err = 0;

    path.slot = BTREE_SLOT_NEIGHBOUR;
    while (!is_enough && (err = btree_step(&path, level, step)) == 0 &&
           (err = guard_leaf(&path, (enum backend_table)from->slot)) == 0) {
        is_enough = step == 0 || passed_bytes >= page_bytes / 2;
        passed_bytes += page_bytes - pages_u16(backend_mapped(b, path.levels[level].page) + 14);
    }
    return or_ended(err);
}

static int guard_neighbours(struct backend_table_use *use)
{
    const struct btree_path *path = &use->path;
    int err = 0;

    for (unsigned level = 1; level < path->depth; level++) {
        bool has_moved = use->surrounded[level] != path->levels[level].page;

        for (int step = -1; err == 0 && has_moved && step <= 1; step++) {
            err = guard_side(path, level, step);
        }
        use->surrounded[level] = path->levels[level].page;
    }
    return err;
}

static int guard_overflow(struct btree_path *path, const uint8_t *leaf, struct kvs_view key)
{
    struct pages_node node = {0};
    struct kvs_view unused;
    bool equal;
    uint32_t at = btree_search(leaf, key, &equal);

    if (equal) {
        btree_node(path, leaf, at, &node);
    }
    return node.flags == NODE_OVERFLOW && is_new(path->txn, load_le64(node.inner.data))
               ? btree_read_overflow(path->txn, &node, &unused)
               : 0;
}

int backend_guard(struct backend_txn *txn,
                  enum backend_table table,
                  struct kvs_view key,
                  enum backend_reach reach)
{
    struct backend_table_use *use = &txn->tables[table];
    const uint8_t *leaf;
    int err = btree_find_leaf(&use->path, key, &leaf);

    if (err != 0 || (err = guard_leaf(&use->path, table)) != 0 ||
        (btree_has_overflow(&use->path) && (err = guard_overflow(&use->path, leaf, key)) != 0)) {
        return or_ended(err);
    }
    use->has_deleted |= reach == BACKEND_DELETES;
    return reach == BACKEND_MOVES || use->has_deleted ? guard_neighbours(use) : 0;
}
