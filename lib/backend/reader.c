#include "backend/reader.h"

#include "backend/backend_int.h"
#include "base/view.h"

static const struct kvs_view any_value = {0};

/* `page` has a header, and then sorted values of `len` bytes each. */
static int fixed_find(struct backend_txn *txn,
                      struct kvs_view page,
                      size_t len,
                      struct kvs_view from,
                      struct kvs_view *ret_value)
{
    const uint8_t *values = (const uint8_t *)page.data + PAGE_HEAD;
    size_t n = page.len > PAGE_HEAD ? pages_count(page.data) : 0;

    if (n == 0 || n * len > page.len - PAGE_HEAD) {
        return backend_damaged(txn, "a page is malformed");
    }
    for (size_t i = 0; i < n; i++) {
        *ret_value = view_make(values + i * len, len);
        if (view_compare(*ret_value, from) >= 0) {
            return 0;
        }
    }
    return KVS_E_NOT_FOUND;
}

static int subtree_find(struct backend_txn *txn,
                        struct kvs_view root,
                        struct kvs_view from,
                        struct kvs_view *ret_value)
{
    size_t page_bytes = (size_t)1 << txn->backend->page_shift;
    struct pages_tree tree = {0};
    struct btree_path path;
    const uint8_t *leaf;
    int err;

    (void)pages_tree_parse(root, &tree); /* it was verified with its page */
    btree_begin(&path, txn, &tree, BTREE_SLOT_DUPLICATES);
    err = btree_find_leaf(&path, from, &leaf);
    while (err == 0 && (err = btree_read_leaf(&path, &leaf)) == 0) {
        err = fixed_find(txn, view_make(leaf, page_bytes), load_le32(root.data), from, ret_value);
        if (err != KVS_E_NOT_FOUND) {
            return err != 0 ? err : btree_to_map(&path, leaf, ret_value);
        }
        err = btree_step(&path, path.depth - 1, 1);
    }
    return err;
}

/* A key's values are in its node, in a small page inside its node, or in a tree of their own. */
static int duplicate_find(struct btree_path *path,
                          const uint8_t *leaf,
                          const struct pages_node *node,
                          struct kvs_view from,
                          struct kvs_view *ret_value)
{
    size_t len = node->inner.len > PAGE_HEAD ? pages_u16((const uint8_t *)node->inner.data + 8) : 0;
    int err;

    if ((node->flags & NODE_TREE) != 0) {
        return subtree_find(path->txn, node->inner, from, ret_value);
    }
    *ret_value = node->inner;
    if (node->flags == NODE_DUPLICATES) {
        err = fixed_find(path->txn, node->inner, len, from, ret_value);
    } else {
        err = view_compare(node->inner, from) >= 0 ? 0 : KVS_E_NOT_FOUND;
    }
    return err != 0 ? err : btree_to_map(path, leaf, ret_value);
}

static int record_read(struct btree_path *path,
                       const uint8_t *leaf,
                       struct kvs_view from,
                       struct kvs_view *ret_key,
                       struct kvs_view *ret_value)
{
    enum backend_table table = (enum backend_table)path->slot;
    struct pages_node node;
    struct kvs_view both;
    struct kvs_view value;
    int err;

    btree_node(path, leaf, btree_leaf(path)->at, &node);
    both = view_make(node.key.data, node.key.len + node.inner.len);
    err = btree_to_map(path, leaf, &both);
    *ret_key = view_make(both.data, node.key.len);
    value = view_make((const uint8_t *)both.data + node.key.len, node.inner.len);
    if (err == 0 && table == BACKEND_IDX) {
        err = duplicate_find(path, leaf, &node, from, &value);
    } else if (err == 0 && node.flags == NODE_OVERFLOW) {
        err = btree_read_overflow(path->txn, &node, &value);
    }
    return err != 0 ? err : backend_check_record(path->txn, table, node.key, value, ret_value);
}

/* A commit does not verify the keys in its pages. A damaged one looks absent, but the search ends
 * beside it. */
static int check_gap(struct btree_path *path, const uint8_t *leaf, uint32_t at)
{
    int err = 0;

    for (uint32_t i = at > 0 ? at - 1 : 0; err == 0 && i <= at && i < pages_count(leaf); i++) {
        struct pages_node node;
        struct kvs_view unused;

        btree_node(path, leaf, i, &node);
        if (node.flags == 0) {
            err = backend_check_record(path->txn, (enum backend_table)path->slot, node.key,
                                       node.inner, &unused);
        }
    }
    return err;
}

static int
find(struct btree_path *path, struct kvs_view key, const uint8_t **ret_leaf, bool *ret_equal)
{
    int err = btree_find_leaf(path, key, ret_leaf);

    if (err != 0) {
        return err;
    }
    btree_leaf(path)->at = btree_search(*ret_leaf, key, ret_equal);
    return *ret_equal ? 0 : check_gap(path, *ret_leaf, btree_leaf(path)->at);
}

int reader_get(struct btree_path *path,
               struct kvs_view key,
               struct kvs_view from,
               struct kvs_view *ret_value)
{
    const uint8_t *leaf;
    bool equal;
    int err = find(path, key, &leaf, &equal);

    if (err != 0) {
        return err;
    }
    return equal ? record_read(path, leaf, from, &key, ret_value) : KVS_E_NOT_FOUND;
}

/* The path may stand after the last record of its leaf. */
static int read_on(struct btree_path *path, struct kvs_view *ret_key, struct kvs_view *ret_value)
{
    const struct btree_level *at = btree_leaf(path);
    const uint8_t *leaf;
    int err = at->at < at->n_nodes ? 0 : btree_step(path, path->depth - 1, 1);

    if (err != 0 || (err = btree_read_leaf(path, &leaf)) != 0) {
        return err;
    }
    return record_read(path, leaf, any_value, ret_key, ret_value);
}

int reader_seek(struct btree_path *path,
                struct kvs_view key,
                struct kvs_view *ret_key,
                struct kvs_view *ret_value)
{
    const uint8_t *leaf;
    bool equal;
    int err = find(path, key, &leaf, &equal);

    return err != 0 ? err : read_on(path, ret_key, ret_value);
}

int reader_next(struct btree_path *path, struct kvs_view *ret_key, struct kvs_view *ret_value)
{
    if (!path->has_leaf) {
        return reader_seek(path, (struct kvs_view){0}, ret_key, ret_value);
    }
    btree_leaf(path)->at++;
    return read_on(path, ret_key, ret_value);
}

int reader_key_before(struct btree_path *path,
                      struct kvs_view key,
                      uint64_t n,
                      struct kvs_view *ret_key)
{
    struct kvs_view unused;
    const uint8_t *leaf;
    bool equal;
    int err = find(path, key, &leaf, &equal);

    while (err == 0 && n > btree_leaf(path)->at) {
        n -= btree_leaf(path)->at;
        if ((err = btree_step(path, path->depth - 1, -1)) == 0 &&
            (err = btree_read_leaf(path, &leaf)) == 0) {
            btree_leaf(path)->at = btree_leaf(path)->n_nodes;
        }
    }
    if (err != 0) {
        return err;
    }
    btree_leaf(path)->at -= (uint32_t)n;
    return record_read(path, leaf, any_value, ret_key, &unused);
}
