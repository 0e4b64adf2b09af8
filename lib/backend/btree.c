#include "backend/btree.h"

#include "backend/backend_int.h"
#include "backend/faults.h"
#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"

enum { LINE_BYTES = 64 };

struct btree_copy {
    uint64_t number; /* 0: none */
    int n_overflows; /* -1: not counted yet */
    uint8_t *bytes;  /* in `room`, at the start of a cache line */
    uint8_t room[];
};

static int page_changed(struct backend_txn *txn)
{
    (void)backend_damaged(txn, "a page has changed on disk");
    return KVS_E_DAMAGED;
}

void btree_cache_fini(struct btree_cache *cache)
{
    for (size_t i = 0; i < ARRAY_LEN(cache->slots); i++) {
        if (cache->slots[i] != NULL) {
            kvs_free(cache->slots[i]);
        }
    }
}

static int copy_load(struct backend_txn *txn, struct btree_copy **slot, uint64_t number)
{
    const struct backend *b = txn->backend;
    size_t page_bytes = (size_t)1 << b->page_shift;

    if (*slot == NULL && (*slot = kvs_malloc(sizeof **slot + page_bytes + LINE_BYTES)) == NULL) {
        return KVS_E_NOMEM;
    }
    kvs_assert(number < txn->state->n_pages);
    __builtin_prefetch(page_sums_entry(&b->file.sums, number));
    faults_unblock();
    (*slot)->number = 0;
    (*slot)->bytes = (*slot)->room + -(uintptr_t)(*slot)->room % LINE_BYTES;
    (*slot)->n_overflows = -1;
    memcpy((*slot)->bytes, backend_mapped(b, number), page_bytes);
    if (!page_sums_match(&b->file.sums, number, view_make((*slot)->bytes, page_bytes))) {
        return page_changed(txn);
    }
    (*slot)->number = number;
    return 0;
}

static int level_read(struct btree_path *path, unsigned level, const uint8_t **ret_page)
{
    uint64_t number = path->levels[level].page;
    bool is_leaf = level + 1 == path->depth;
    struct btree_copy **slot =
        &path->txn->cache
             .slots[is_leaf ? path->slot : BTREE_LEAF_SLOTS + number % BTREE_BRANCH_SLOTS];
    int err = *slot != NULL && (*slot)->number == number ? 0 : copy_load(path->txn, slot, number);

    if (err != 0) {
        return err;
    }
    *ret_page = (*slot)->bytes;
    path->levels[level].n_nodes = pages_count(*ret_page);
    return (pages_u16(*ret_page + 10) & (is_leaf ? PAGE_LEAF : PAGE_BRANCH)) != 0
               ? 0
               : page_changed(path->txn);
}

void btree_begin(struct btree_path *path,
                 struct backend_txn *txn,
                 const struct pages_tree *tree,
                 unsigned slot)
{
    path->txn = txn;
    path->slot = slot;
    path->depth = tree->depth;
    path->has_leaf = false;
    path->levels[0] = (struct btree_level){.page = tree->root};
}

int btree_read_leaf(struct btree_path *path, const uint8_t **ret_leaf)
{
    return level_read(path, path->depth - 1, ret_leaf);
}

static const uint8_t *node_of(const uint8_t *page, size_t at)
{
    return page + pages_u16(page + PAGE_HEAD + 2 * at);
}

static int node_compare(const uint8_t *page, uint32_t at, struct kvs_view key)
{
    const uint8_t *node = node_of(page, at);

    return view_compare(view_make(node + NODE_HEAD, pages_u16(node + 6)), key);
}

static uint32_t search_from(const uint8_t *page, uint32_t low, struct kvs_view key, bool *ret_equal)
{
    *ret_equal = false;
    for (uint32_t high = pages_count(page); low < high;) {
        uint32_t middle = (low + high) / 2;
        int order;

        __builtin_prefetch(node_of(page, (low + middle) / 2));
        __builtin_prefetch(node_of(page, (middle + high) / 2));
        order = node_compare(page, middle, key);
        if (order == 0) {
            *ret_equal = true;
            return middle;
        }
        low = order < 0 ? middle + 1 : low;
        high = order < 0 ? high : middle;
    }
    return low;
}

uint32_t btree_search(const uint8_t *leaf, struct kvs_view key, bool *ret_equal)
{
    return search_from(leaf, 0, key, ret_equal);
}

static void level_take(struct btree_path *path, unsigned level, const uint8_t *page, uint32_t at)
{
    path->levels[level].at = at;
    path->levels[level + 1] = (struct btree_level){.page = pages_child(node_of(page, at))};
}

/* The next key of a sorted batch mostly belongs in the same leaf. */
static bool leaf_covers(struct btree_path *path, struct kvs_view key)
{
    const struct btree_copy *leaf = path->txn->cache.slots[path->slot];
    bool is_last = true;

    if (!path->has_leaf || leaf == NULL || leaf->number != btree_leaf(path)->page ||
        node_compare(leaf->bytes, 0, key) > 0) {
        return false;
    }
    for (unsigned level = 0; is_last && level + 1 < path->depth; level++) {
        is_last = path->levels[level].at + 1 == path->levels[level].n_nodes;
    }
    return is_last || node_compare(leaf->bytes, pages_count(leaf->bytes) - 1, key) >= 0;
}

int btree_find_leaf(struct btree_path *path, struct kvs_view key, const uint8_t **ret_leaf)
{
    if (path->depth == 0) {
        return KVS_E_NOT_FOUND;
    }
    path->has_leaf = leaf_covers(path, key);
    for (unsigned level = 0; !path->has_leaf && level + 1 < path->depth; level++) {
        const uint8_t *page;
        uint32_t at;
        bool equal;
        int err = level_read(path, level, &page);

        if (err != 0) {
            return err;
        }
        at = search_from(page, 1, key, &equal); /* the first key of a branch is not used */
        level_take(path, level, page, equal ? at : at - 1);
    }
    path->has_leaf = true;
    return btree_read_leaf(path, ret_leaf);
}

static bool level_ends(const struct btree_level *level, int step)
{
    return level->at == (step < 0 ? 0 : level->n_nodes - 1);
}

int btree_step(struct btree_path *path, unsigned level, int step)
{
    unsigned turn = level; /* where the new path leaves the old one */

    if (step != 0) {
        do {
            if (turn-- == 0) {
                return KVS_E_NOT_FOUND;
            }
        } while (level_ends(&path->levels[turn], step));
    }
    path->has_leaf = false;
    for (unsigned i = turn; i + 1 < path->depth; i++) {
        const uint8_t *page;
        uint32_t at = 0;
        int err = level_read(path, i, &page);

        if (err != 0) {
            return err;
        }
        if (i < level && i == turn) {
            at = path->levels[i].at + (uint32_t)step;
        } else if (i < level && step < 0) {
            at = pages_count(page) - 1;
        }
        level_take(path, i, page, at);
    }
    path->has_leaf = true;
    return 0;
}

void btree_node(const struct btree_path *path,
                const uint8_t *leaf,
                uint32_t at,
                struct pages_node *ret_node)
{
    bool is_inside =
        pages_node_read(leaf, (size_t)1 << path->txn->backend->page_shift, at, ret_node);

    kvs_assert(is_inside);
}

bool btree_has_overflow(const struct btree_path *path)
{
    struct btree_copy *leaf = path->txn->cache.slots[path->slot];

    if (leaf->n_overflows < 0) {
        int n = 0;

        for (uint32_t i = 0; i < pages_count(leaf->bytes); i++) {
            n += pages_u16(node_of(leaf->bytes, i) + 4) == NODE_OVERFLOW;
        }
        leaf->n_overflows = n;
    }
    return leaf->n_overflows > 0;
}

int btree_read_overflow(struct backend_txn *txn,
                        const struct pages_node *node,
                        struct kvs_view *ret_value)
{
    uint64_t first = load_le64(node->inner.data);
    const struct backend *b = txn->backend;
    const uint8_t *page = backend_mapped(b, first);
    struct kvs_view bytes = view_make(page, PAGE_HEAD + (size_t)node->value_len);

    *ret_value = view_make(page + PAGE_HEAD, node->value_len);
    return backend_is_in_file(txn, bytes) && page_sums_match(&b->file.sums, first, bytes)
               ? 0
               : page_changed(txn);
}

int btree_to_map(struct btree_path *path, const uint8_t *leaf, struct kvs_view *bytes)
{
    const uint8_t *copy = bytes->data;

    bytes->data = backend_mapped(path->txn->backend, btree_leaf(path)->page) + (copy - leaf);
    return memcmp(bytes->data, copy, bytes->len) == 0 ? 0 : page_changed(path->txn);
}
