/* Finds several records at once. A search by LMDB waits for memory at every step, and a list does
 * one for each key; here the searches advance together, so that their waits overlap. The result is
 * only a hint: backend_get_at verifies it, and asks LMDB if there is none. pages.c has the layout.
 */
#include "backend/backend_int.h"
#include "backend/pages.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/view.h"

#define MAIN_TABLE     1 /* LMDB's handle of the tree that has the tables' roots */
#define PREFETCH_BYTES 512

/* A binary search in one page for the last node whose key is not above the one looked for. */
struct search {
    const uint8_t *page; /* NULL: given up */
    size_t at;
    size_t n_left;
    const uint8_t *probe; /* the node to look at next; NULL: the search has ended */
};

static const uint8_t *locate_page(const struct backend_txn *txn, uint64_t number)
{
    const struct backend *b = txn->backend;
    const uint8_t *page = NULL;

    if (number < txn->file_bytes >> b->page_shift) {
        page = (const uint8_t *)b->map.base + (number << b->page_shift);
        __builtin_prefetch(page);
    }
    return page;
}

static const uint8_t *locate_node(const uint8_t *page, size_t page_bytes, size_t i)
{
    size_t at = pages_u16(page + PAGE_HEAD + 2 * i);

    return at + NODE_HEAD <= page_bytes ? page + at : NULL;
}

/* The keys that this is for differ in their first eight bytes, mostly. */
static bool locate_is_above(const uint8_t *node, const uint8_t *page_end, struct kvs_view key)
{
    uint64_t ours = load_be64(key.data);
    uint64_t theirs;

    if (NODE_HEAD + key.len > (size_t)(page_end - node)) {
        return true;
    }
    theirs = load_be64(node + NODE_HEAD);
    return theirs != ours ? theirs > ours : memcmp(node + NODE_HEAD, key.data, key.len) > 0;
}

static void search_aim(struct search *s, size_t page_bytes)
{
    s->probe = s->n_left > 1 ? locate_node(s->page, page_bytes, s->at + s->n_left / 2) : NULL;
    __builtin_prefetch(s->probe);
}

static void search_begin(struct search *s, size_t page_bytes, unsigned flags)
{
    size_t end = s->page != NULL ? pages_u16(s->page + 12) : 0;

    if (end <= PAGE_HEAD + 1 || end > page_bytes || pages_u16(s->page + 10) != flags) {
        *s = (struct search){0};
        return;
    }
    s->at = 0;
    s->n_left = (end - PAGE_HEAD) / 2;
    search_aim(s, page_bytes);
}

/* False once it has ended. */
static bool search_step(struct search *s, size_t page_bytes, struct kvs_view key)
{
    size_t half = s->n_left / 2;

    if (s->probe == NULL) {
        return false;
    }
    /* Without a branch, which would be mispredicted every other time. */
    s->at += half * !locate_is_above(s->probe, s->page + page_bytes, key);
    s->n_left -= half;
    search_aim(s, page_bytes);
    return true;
}

static void search_all(
    struct search *searches, const struct kvs_view *keys, size_t n, size_t page_bytes, bool leaves)
{
    bool more = true;

    for (size_t i = 0; i < n; i++) {
        search_begin(&searches[i], page_bytes, leaves ? PAGE_LEAF : PAGE_BRANCH);
    }
    while (more) {
        more = false;
        for (size_t i = 0; i < n; i++) {
            more |= search_step(&searches[i], page_bytes, keys[i]);
        }
    }
}

static void locate_root(struct backend_txn *txn, enum backend_table table, struct pages_tree *ret)
{
    MDB_val name = backend_val(view_str(backend_tables[table].name));
    MDB_val value;

    *ret = (struct pages_tree){0};
    if (txn->backend->sums && !txn->writes && txn->backend->map.base != NULL &&
        mdb_get(txn->txn, MAIN_TABLE, &name, &value) == 0 &&
        !pages_tree_parse(backend_view(value), ret)) {
        ret->depth = 0;
    }
}

void backend_locate(struct backend_txn *txn,
                    enum backend_table table,
                    const struct kvs_view *keys,
                    size_t n,
                    const void **ret_places)
{
    size_t page_bytes = (size_t)1 << txn->backend->page_shift;
    struct search searches[BACKEND_LOCATE_MAX];
    struct pages_tree tree;

    kvs_assert(n <= BACKEND_LOCATE_MAX);
    backend_note_scan(txn, n);
    locate_root(txn, table, &tree);
    for (size_t i = 0; i < n; i++) {
        kvs_assert(keys[i].len >= sizeof(uint64_t));
        searches[i].page = tree.depth > 0 ? locate_page(txn, tree.root) : NULL;
        ret_places[i] = NULL;
    }
    for (unsigned height = tree.depth; height > 0; height--) {
        search_all(searches, keys, n, page_bytes, height == 1);
        for (size_t i = 0; i < n; i++) {
            struct search *s = &searches[i];
            const uint8_t *node = s->page != NULL ? locate_node(s->page, page_bytes, s->at) : NULL;

            if (height > 1) {
                s->page = node != NULL ? locate_page(txn, pages_child(node)) : NULL;
                continue;
            }
            for (size_t at = 64; node != NULL && at < load_le32(node) + 64 && at < PREFETCH_BYTES;
                 at += 64) {
                __builtin_prefetch(node + at);
            }
            ret_places[i] = node;
        }
    }
}

int backend_get_at(struct backend_txn *txn,
                   enum backend_table table,
                   struct kvs_view key,
                   const void *place,
                   struct kvs_view *ret_value)
{
    const uint8_t *node = place;
    const uint8_t *base = txn->backend->map.base;
    struct kvs_view found;

    /* A value on overflow pages is so long that the search does not count. */
    if (node == NULL || pages_u16(node + 4) != 0 || pages_u16(node + 6) != key.len ||
        (size_t)(node - base) + NODE_HEAD + key.len > txn->file_bytes ||
        memcmp(node + NODE_HEAD, key.data, key.len) != 0) {
        return backend_get(txn, table, key, ret_value);
    }
    found = view_make(node + NODE_HEAD, key.len);
    return backend_check_record(txn, table, backend_val(found),
                                backend_val(view_make(node + NODE_HEAD + key.len, load_le32(node))),
                                ret_value);
}
