/* Finds several versions at once. A search waits for memory at every step, and a list does one for
 * each key; here the searches advance together, so that their waits overlap. They check no page, so
 * the result is only a hint. But a version never changes: a record with its key and a valid
 * checksum is the right one, wherever it is. Without one, backend_get decides.
 *
 * Versions are in the order of their revisions, so a list jumps between the leaves. If those are
 * more than may stay mapped (resident.c), each key would cost a page fault. Copying its leaf is
 * cheaper. */
#include <unistd.h>

#include "backend/backend_int.h"
#include "backend/pages.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/view.h"

#define PREFETCH_BYTES 512
#define PREFETCH_NODES 20

/* A binary search in one page for the last node whose key is not above the one looked for. */
struct search {
    const uint8_t *page; /* NULL: given up */
    size_t at;
    size_t n_left;
    const uint8_t *probe; /* the node to look at next; NULL: the search has ended */
};

static const uint8_t *locate_page(const struct backend_txn *txn, uint64_t number)
{
    const uint8_t *page = NULL;

    if (number < txn->state->n_pages) {
        page = backend_mapped(txn->backend, number);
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

/* A search that is alone has time to ask for all nodes that it may still need. */
static void search_alone(struct search *s, size_t page_bytes, struct kvs_view key)
{
    while (s->n_left > PREFETCH_NODES && search_step(s, page_bytes, key)) {
    }
    for (size_t i = 0; s->probe != NULL && i < s->n_left; i++) {
        __builtin_prefetch(locate_node(s->page, page_bytes, s->at + i));
    }
}

static void search_all(
    struct search *searches, const struct kvs_view *keys, size_t n, size_t page_bytes, bool leaves)
{
    bool more = true;

    for (size_t i = 0; i < n; i++) {
        search_begin(&searches[i], page_bytes, leaves ? PAGE_LEAF : PAGE_BRANCH);
    }
    if (n == 1) {
        search_alone(searches, page_bytes, keys[0]);
    }
    while (more) {
        more = false;
        for (size_t i = 0; i < n; i++) {
            more |= search_step(&searches[i], page_bytes, keys[i]);
        }
    }
}

/* Replaces the searches' pages, which have not been touched, by copies. A page that cannot be read
 * stays as it is, so that its fault is reported in the usual way. */
static void
copy_pages(const struct backend *b, struct search *searches, size_t n, struct buf *scratch)
{
    size_t page_bytes = (size_t)1 << b->page_shift;
    const uint8_t *mapped[BACKEND_LOCATE_MAX];
    uint8_t *copies;

    buf_clear(scratch);
    copies = buf_reserve(scratch, n * page_bytes);
    for (size_t i = 0; copies != NULL && i < n; i++) {
        uint8_t *copy = copies + i * page_bytes;
        size_t first = 0;

        mapped[i] = searches[i].page;
        while (mapped[first] != mapped[i]) {
            first++;
        }
        if (first < i) {
            searches[i].page = searches[first].page;
        } else if (mapped[i] != NULL &&
                   pread(b->file.pages.fd, copy, page_bytes, mapped[i] - backend_mapped(b, 0)) ==
                       (ssize_t)page_bytes) {
            searches[i].page = copy;
        }
    }
}

/* With `scratch`, the leaves are copied into it. */
static void locate(struct backend_txn *txn,
                   const struct kvs_view *keys,
                   size_t n,
                   struct buf *scratch,
                   struct backend_place *ret_places)
{
    size_t page_bytes = (size_t)1 << txn->backend->page_shift;
    struct search searches[BACKEND_LOCATE_MAX];
    struct pages_tree tree = txn->state->trees[BACKEND_HIST];

    kvs_assert(n <= BACKEND_LOCATE_MAX);
    tree.depth = txn->backend->sums && !txn->writes ? tree.depth : 0;
    for (size_t i = 0; i < n; i++) {
        kvs_assert(keys[i].len >= sizeof(uint64_t));
        searches[i].page = tree.depth > 0 ? locate_page(txn, tree.root) : NULL;
        ret_places[i] = (struct backend_place){0};
    }
    for (unsigned height = tree.depth; height > 0; height--) {
        if (height == 1 && scratch != NULL) {
            copy_pages(txn->backend, searches, n, scratch);
        }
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
            if (node != NULL) {
                ret_places[i] = (struct backend_place){node, s->page + page_bytes};
            }
        }
    }
}

void backend_locate(struct backend_txn *txn,
                    const struct kvs_view *keys,
                    size_t n,
                    struct buf *scratch,
                    struct backend_place *ret_places)
{
    struct backend *b = txn->backend;

    backend_note_scan(txn, n);
    /* Only the map reads the neighbours of a page that has to come from the disk. */
    locate(txn, keys, n, b->scan_overflowed && !b->scan_is_cold ? scratch : NULL, ret_places);
}

static bool read_at(struct backend_txn *txn,
                    struct backend_place place,
                    struct kvs_view key,
                    struct kvs_view *ret_value)
{
    const uint8_t *node = place.node;
    size_t room = (size_t)(place.page_end - node);
    size_t before = NODE_HEAD + key.len;
    bool fits;

    if (room < before + sizeof(uint64_t) || memcmp(node + NODE_HEAD, key.data, key.len) != 0) {
        return false;
    }
    *ret_value = view_make(node + before, load_le32(node));
    if (pages_u16(node + 4) == NODE_OVERFLOW) {
        const uint8_t *page = locate_page(txn, load_le64(node + before));

        ret_value->data = page != NULL ? page + PAGE_HEAD : NULL;
        fits = page != NULL && backend_is_in_file(txn, *ret_value);
    } else {
        fits = ret_value->len <= room - before;
    }
    return fits && backend_unwrap(BACKEND_HIST, key, ret_value);
}

int backend_get_at(struct backend_txn *txn,
                   struct kvs_view key,
                   struct backend_place place,
                   struct kvs_view *ret_value)
{
    backend_note_read(txn->backend);
    if (place.node == NULL) {
        locate(txn, &key, 1, NULL, &place);
    }
    return place.node != NULL && read_at(txn, place, key, ret_value)
               ? 0
               : backend_get(txn, BACKEND_HIST, key, ret_value);
}
