/* A page names its nodes twice: they are listed in its offsets, and packed without a gap from the
 * start in its header to its end. Outside of that it has leftovers, whose checksums may be right.
 * A table's pages are known twice, too: they are below its root, and they are not free. Damage
 * spoils some of the four combinations, and the digest tells which one it has not. */
#include "backend/carve.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backend/backend_int.h"
#include "backend/pages.h"
#include "base/alloc.h"
#include "base/arena.h"
#include "base/view.h"

enum { BY_LIST, BY_PACKING, BY_COUNT, BY_BOTH = 1 << BY_LIST | 1 << BY_PACKING };
enum { CARVE_PAGE_MIN = 4096, CARVE_PAGE_MAX = 32768, CARVE_DEPTH = 16, CARVE_VOTES = 32 };
enum { CARVE_VALUE_MAX = 128 << 20 }; /* more than an entry of the log */

struct sheet {
    struct backend_digest digests[BY_COUNT]; /* of the records in or below this page */
    size_t first_child;
    unsigned n_children;
    bool searched;
    bool named;    /* by a branch */
    bool is_free;  /* says the list of free pages */
    bool is_value; /* whatever looks like records here is a user's data */
    bool chosen;
};

struct carve {
    struct pages file;
    struct sheet *sheets; /* one for each page */
    struct buf children;  /* of uint32_t */
    struct buf records;   /* of struct carved */
    size_t starts[BACKEND_TABLE_COUNT + 1];
    struct arena keys;
    uint8_t table; /* of the last intact record */
    uint8_t page[CARVE_PAGE_MAX];
    uint8_t found_by[CARVE_PAGE_MAX / 2]; /* the nodes of `page`, by half their offset */
};

static struct carved *records_of(const struct carve *c)
{
    return (void *)c->records.data;
}

static size_t records_count(const struct carve *c)
{
    return c->records.len / sizeof(struct carved);
}

static uint32_t child_of(const struct carve *c, const struct sheet *s, size_t i)
{
    return load_le32(c->children.data + (s->first_child + i) * sizeof(uint32_t));
}

/* What cannot be read is zero. */
static void file_read(const struct carve *c, uint64_t at, uint8_t *to, size_t len)
{
    size_t done = 0;

    while (done < len) {
        ssize_t n = pread(c->file.fd, to + done, len - done, (off_t)(at + done));

        if (n == 0 || (n < 0 && errno != EINTR)) {
            break;
        }
        done += n > 0 ? (size_t)n : 0;
    }
    memset(to + done, 0, len - done);
}

static int value_read(struct carve *c, const struct carved *r, struct kvs_view *ret_bytes)
{
    uint8_t *to;

    buf_clear(&c->file.value);
    to = buf_reserve(&c->file.value, r->len);
    if (to == NULL) {
        return KVS_E_NOMEM;
    }
    file_read(c, r->at, to, r->len);
    *ret_bytes = view_make(to, r->len);
    return 0;
}

int carve_value(struct carve *c, const struct carved *r, struct kvs_view *ret_value)
{
    int err = value_read(c, r, ret_value);

    return err != 0 || backend_unwrap(r->table, r->key, ret_value) ? err : KVS_E_DAMAGED;
}

/* ---- one page ---- */

/* Shows the parser a header of this kind that lists only the node at `at`. Returns the size of the
 * node; 0: there is none. */
static size_t node_at(struct carve *c, unsigned kind, size_t at, struct pages_node *ret)
{
    uint8_t saved[PAGE_HEAD + 2];
    bool valid;

    memcpy(saved, c->page, sizeof saved);
    store_le32(c->page + 10, kind);
    store_le32(c->page + 14, (uint32_t)(sizeof saved | at << 16));
    valid = pages_node_read(c->page, c->file.page_bytes, 0, ret);
    memcpy(c->page, saved, sizeof saved);
    return valid ? (NODE_HEAD + ret->key.len + ret->inner.len + 1) & ~(size_t)1 : 0;
}

/* Fills `found_by`. True if the listed nodes are exactly the packed ones. */
static bool page_parse(struct carve *c, unsigned kind)
{
    size_t end = pages_u16(c->page + 12);
    size_t at = pages_u16(c->page + 14);
    size_t n_packed = 0;
    size_t n_both = 0;
    struct pages_node n;

    memset(c->found_by, 0, c->file.page_bytes / 2);
    for (size_t size; (size = node_at(c, kind, at, &n)) > 0; at += size, n_packed++) {
        c->found_by[at / 2] = 1 << BY_PACKING;
    }
    for (size_t slot = PAGE_HEAD; slot + 2 <= end && end <= c->file.page_bytes; slot += 2) {
        size_t offset = pages_u16(c->page + slot);

        if (offset < c->file.page_bytes) {
            n_both += c->found_by[offset / 2] == 1 << BY_PACKING;
            c->found_by[offset / 2] |= 1 << BY_LIST;
        }
    }
    return at == c->file.page_bytes && n_both > 0 && n_both == n_packed &&
           end == PAGE_HEAD + 2 * n_both;
}

static void branch_search(struct carve *c, struct sheet *s)
{
    s->first_child = c->children.len / sizeof(uint32_t);
    for (size_t at = 0; at < c->file.page_bytes; at += 2) {
        uint64_t child = c->found_by[at / 2] != 0 ? pages_child(c->page + at) : UINT64_MAX;

        if (child < c->file.n_file) {
            buf_append_le32(&c->children, (uint32_t)child);
            c->sheets[child].named = true;
            s->n_children++;
        }
    }
}

/* Notes its place in `r`. KVS_E_NOT_FOUND: the node is no record. */
static int
node_value(struct carve *c, const struct pages_node *n, struct carved *r, struct kvs_view *ret)
{
    size_t page_bytes = c->file.page_bytes;
    uint64_t first = n->flags == NODE_OVERFLOW ? load_le64(n->inner.data) : r->page;

    if (n->flags > NODE_OVERFLOW || n->key.len == 0 || n->value_len < BACKEND_SUM_BYTES ||
        n->value_len > CARVE_VALUE_MAX || first >= c->file.n_file) {
        return KVS_E_NOT_FOUND;
    }
    r->len = n->value_len;
    r->at = first * page_bytes +
            (n->flags == 0 ? (size_t)((const uint8_t *)n->inner.data - c->page) : PAGE_HEAD);
    if (r->at + r->len > c->file.n_file * page_bytes) {
        return KVS_E_NOT_FOUND;
    }
    *ret = n->inner;
    return n->flags != 0 ? value_read(c, r, ret) : 0;
}

/* The checksum tells the table. */
static int record_read(struct carve *c, const struct pages_node *n, struct carved *r)
{
    struct kvs_view bytes;
    int err = node_value(c, n, r, &bytes);

    if (err != 0) {
        return err;
    }
    r->sum = load_le32(bytes.data);
    r->broken = true;
    for (unsigned i = 0; r->broken && i < BACKEND_TABLE_COUNT; i++) {
        r->table = (uint8_t)((c->table + i) % BACKEND_TABLE_COUNT);
        r->broken = backend_sum(r->table, n->key, view_skip(bytes, BACKEND_SUM_BYTES)) != r->sum;
    }
    for (uint64_t i = 0; n->flags != 0 && !r->broken && i < r->len; i += c->file.page_bytes) {
        c->sheets[(r->at + i) / c->file.page_bytes].is_value = true;
    }
    return r->broken && r->found_by != BY_BOTH ? KVS_E_NOT_FOUND
                                               : arena_copy(&c->keys, n->key, &r->key);
}

/* Unless the page is sound, a node may begin anywhere but in an intact one. */
static int leaf_search(struct carve *c, uint32_t number, bool sound)
{
    size_t first = records_count(c);
    size_t intact_end = 0;

    for (size_t at = PAGE_HEAD; at < c->file.page_bytes; at += 2) {
        struct pages_node n;
        struct carved r;
        size_t size;
        int err;

        if (c->found_by[at / 2] == 0 && (sound || at < intact_end)) {
            continue;
        }
        r = (struct carved){.page = number, .found_by = c->found_by[at / 2]};
        size = node_at(c, PAGE_LEAF, at, &n);
        err = size > 0 ? record_read(c, &n, &r) : KVS_E_NOT_FOUND;
        if (err == KVS_E_NOMEM) {
            return err;
        }
        if (err == 0) {
            buf_append(&c->records, &r, sizeof r);
        }
        if (err == 0 && !r.broken) {
            c->table = r.table;
            intact_end = at + size;
        }
    }
    if (intact_end == 0) {
        c->records.len = first * sizeof(struct carved);
    }
    for (size_t i = first; i < records_count(c); i++) {
        struct carved *r = &records_of(c)[i];

        r->table = r->broken ? c->table : r->table;
    }
    return 0;
}

/* A page without a recognizable header is usually the middle of a value, unless it is `named`. */
static int page_search(struct carve *c, uint32_t number, bool named)
{
    struct sheet *s = &c->sheets[number];
    unsigned flags;
    bool sound;

    file_read(c, (uint64_t)number * c->file.page_bytes, c->page, c->file.page_bytes);
    flags = pages_u16(c->page + 10);
    if (flags != PAGE_LEAF && page_parse(c, PAGE_BRANCH)) {
        s->searched = true;
        branch_search(c, s);
        return 0;
    }
    sound = page_parse(c, PAGE_LEAF);
    s->searched = sound || (flags != PAGE_BRANCH && flags != PAGE_OVERFLOW && flags != PAGE_META &&
                            (named || load_le64(c->page) == number));
    return s->searched ? leaf_search(c, number, sound) : 0;
}

/* ---- the file ---- */

/* The size with which most pages begin with their own number. */
static size_t file_page_bytes(const struct carve *c)
{
    size_t best = CARVE_PAGE_MIN;
    unsigned best_votes = 0;

    for (size_t bytes = best; bytes <= CARVE_PAGE_MAX && best_votes < CARVE_VOTES / 2; bytes *= 2) {
        unsigned votes = 0;

        for (uint64_t number = 1; number <= CARVE_VOTES; number++) {
            uint8_t own[8];

            file_read(c, number * bytes, own, sizeof own);
            votes += load_le64(own) == number;
        }
        if (votes > best_votes) {
            best = bytes;
            best_votes = votes;
        }
    }
    return best;
}

/* A record of the list of free pages is a count, and as many numbers. */
static int free_mark(struct carve *c, const struct pages_node *n, uint32_t page)
{
    struct kvs_view value = {0};
    int err = node_value(c, n, &(struct carved){.page = page}, &value);
    const uint8_t *numbers = value.data;

    for (size_t i = 1; err == 0 && i < value.len / 8 && i <= load_le64(numbers); i++) {
        if (load_le64(numbers + 8 * i) < c->file.n_file) {
            c->sheets[load_le64(numbers + 8 * i)].is_free = true;
        }
    }
    return err == KVS_E_NOT_FOUND ? 0 : err;
}

/* As far as the list can be read. */
static int free_search(struct carve *c, uint64_t number, unsigned height)
{
    struct sheet branch = {0};
    struct pages_node n;
    int err = 0;

    if (number >= c->file.n_file || c->sheets[number].chosen) {
        return 0;
    }
    c->sheets[number].chosen = true;
    file_read(c, number * c->file.page_bytes, c->page, c->file.page_bytes);
    if (!page_parse(c, height > 1 ? PAGE_BRANCH : PAGE_LEAF)) {
        return 0;
    }
    if (height > 1) {
        branch_search(c, &branch);
    }
    for (size_t i = 0; err == 0 && !c->children.failed && i < branch.n_children; i++) {
        err = free_search(c, child_of(c, &branch, i), height - 1);
    }
    for (size_t at = 0; err == 0 && height == 1 && at < c->file.page_bytes; at += 2) {
        if (c->found_by[at / 2] != 0 && node_at(c, PAGE_LEAF, at, &n) > 0) {
            err = free_mark(c, &n, (uint32_t)number);
        }
    }
    return err;
}

static int file_find_free(struct carve *c)
{
    struct pages p = {.fd = c->file.fd};

    if (pages_read_meta(&p) != 0) {
        return 0;
    }
    for (uint64_t i = p.n_pages; i < c->file.n_file; i++) {
        c->sheets[i].is_free = true;
    }
    return free_search(c, p.free.root, p.free.depth);
}

static bool record_is_copy(const struct carved *a, const struct carved *b)
{
    return a->sum == b->sum && a->table == b->table && view_equal(a->key, b->key);
}

static int record_compare(const void *left, const void *right)
{
    const struct carved *a = left;
    const struct carved *b = right;
    int order = a->table != b->table ? a->table - b->table : view_compare(a->key, b->key);

    if (order == 0) {
        order = (a->sum > b->sum) - (a->sum < b->sum);
    }
    return order != 0 ? order : a->broken - b->broken;
}

/* A broken record takes its value from an intact copy. */
static void records_sort(struct carve *c)
{
    struct carved *all = records_of(c);
    size_t n = 0;

    for (size_t i = 0; i < records_count(c); i++) {
        if (!c->sheets[all[i].page].is_value) {
            all[n++] = all[i];
        }
    }
    if (n > 1) {
        qsort(all, n, sizeof *all, record_compare);
    }
    for (size_t i = 0; i < n; i++) {
        struct carved *r = &all[i];

        if (r->broken && i > 0 && record_is_copy(r, r - 1)) {
            r->at = r[-1].at;
            r->len = r[-1].len;
            r->broken = r[-1].broken;
        }
        r->live = !c->sheets[r->page].is_free;
        for (unsigned by = 0; by < BY_COUNT; by++) {
            if ((r->found_by & 1 << by) != 0) {
                backend_digest_add(&c->sheets[r->page].digests[by], r->sum, 1);
            }
        }
        c->starts[r->table + 1]++;
    }
    for (size_t table = 0; table < BACKEND_TABLE_COUNT; table++) {
        c->starts[table + 1] += c->starts[table];
    }
}

/* Each call gets one more level right. Old branches name pages that were reused, even in cycles. */
static void branches_sum(struct carve *c)
{
    for (struct sheet *s = c->sheets; s < c->sheets + c->file.n_file; s++) {
        for (unsigned by = 0; s->n_children > 0 && by < BY_COUNT; by++) {
            struct backend_digest total = {0};

            for (size_t i = 0; i < s->n_children; i++) {
                total.sum += c->sheets[child_of(c, s, i)].digests[by].sum;
                total.count += c->sheets[child_of(c, s, i)].digests[by].count;
            }
            s->digests[by] = total;
        }
    }
}

static int file_search(struct carve *c, uint64_t bytes)
{
    int err;

    c->file.page_bytes = file_page_bytes(c);
    c->file.n_file = (uint32_t)((bytes + c->file.page_bytes - 1) / c->file.page_bytes);
    c->sheets = kvs_calloc(c->file.n_file + 1, sizeof *c->sheets);
    err = c->sheets != NULL ? file_find_free(c) : KVS_E_NOMEM;
    for (uint32_t i = 0; err == 0 && i < c->file.n_file; i++) {
        err = c->sheets[i].is_value ? 0 : page_search(c, i, false);
    }
    for (uint32_t i = 0; err == 0 && i < c->file.n_file; i++) {
        const struct sheet *s = &c->sheets[i];

        err = s->named && !s->searched && !s->is_free ? page_search(c, i, true) : 0;
    }
    if (err != 0 || c->records.failed || c->children.failed) {
        return KVS_E_NOMEM;
    }
    records_sort(c);
    for (int level = 0; level < CARVE_DEPTH; level++) {
        branches_sum(c);
    }
    return 0;
}

int carve_open(const char *path, struct carve **ret_carve)
{
    struct carve *c = kvs_calloc(1, sizeof *c);
    struct stat st = {0};
    int err = KVS_E_IO;

    if (c == NULL) {
        return KVS_E_NOMEM;
    }
    c->file.fd = open(path, O_RDONLY | O_CLOEXEC);
    if (c->file.fd >= 0 ? fstat(c->file.fd, &st) == 0 : errno == ENOENT) {
        err = file_search(c, (uint64_t)st.st_size);
    }
    if (err != 0) {
        carve_close(c);
        return err;
    }
    *ret_carve = c;
    return 0;
}

void carve_close(struct carve *c)
{
    if (c == NULL) {
        return;
    }
    if (c->file.fd >= 0) {
        (void)close(c->file.fd);
    }
    buf_fini(&c->file.value);
    buf_fini(&c->children);
    buf_fini(&c->records);
    arena_fini(&c->keys);
    kvs_free(c->sheets);
    kvs_free(c);
}

const struct carved *carve_table(const struct carve *c, enum backend_table table, size_t *ret_n)
{
    *ret_n = c->starts[table + 1] - c->starts[table];
    return *ret_n > 0 ? records_of(c) + c->starts[table] : NULL;
}

/* ---- proofs ---- */

static void choose_below(struct carve *c, struct sheet *s, unsigned depth)
{
    if (!s->chosen && depth <= CARVE_DEPTH) {
        s->chosen = true;
        for (size_t i = 0; i < s->n_children; i++) {
            choose_below(c, &c->sheets[child_of(c, s, i)], depth + 1);
        }
    }
}

static bool digest_equal(struct backend_digest a, struct backend_digest b)
{
    return a.sum == b.sum && a.count == b.count;
}

/* Makes live what is found in one way below `root` (NULL: on all pages that are not free). */
static enum carve_proof table_try(
    struct carve *c, size_t table, struct sheet *root, unsigned by, struct backend_digest wanted)
{
    struct backend_digest found = {0};
    const struct carved *last = NULL;
    enum carve_proof proof = CARVE_WHOLE;

    for (size_t i = 0; i < c->file.n_file; i++) {
        c->sheets[i].chosen = root == NULL && !c->sheets[i].is_free;
    }
    if (root != NULL) {
        choose_below(c, root, 0);
    }
    for (size_t i = c->starts[table]; i < c->starts[table + 1]; i++) {
        struct carved *r = &records_of(c)[i];

        r->live = wanted.count > 0 && c->sheets[r->page].chosen && (r->found_by & 1 << by) != 0 &&
                  (last == NULL || !record_is_copy(last, r));
        if (r->live) {
            backend_digest_add(&found, r->sum, 1);
            proof = r->broken ? CARVE_BROKEN : proof;
            last = r;
        }
    }
    return digest_equal(found, wanted) ? proof : CARVE_UNPROVEN;
}

/* A root is known by its digest, so neither a meta page nor the list of tables is needed. */
static enum carve_proof table_prove(struct carve *c, size_t table, struct backend_digest wanted)
{
    enum carve_proof proof = CARVE_UNPROVEN;

    for (unsigned by = 0; proof == CARVE_UNPROVEN && by < BY_COUNT; by++) {
        proof = table_try(c, table, NULL, by, wanted);
        for (size_t i = 0; proof == CARVE_UNPROVEN && i < c->file.n_file; i++) {
            if (digest_equal(c->sheets[i].digests[by], wanted)) {
                proof = table_try(c, table, &c->sheets[i], by, wanted);
            }
        }
    }
    return proof;
}

/* The digest of the meta table covers the state and at most one other record. */
static bool digest_covers(const struct carve *c, struct backend_digest d, uint32_t state_sum)
{
    for (size_t i = 0; d.count == 2 && i < c->starts[BACKEND_META + 1]; i++) {
        if (d.sum - state_sum == records_of(c)[i].sum) {
            return true;
        }
    }
    return d.count == 1 && d.sum == state_sum;
}

/* KVS_E_NOT_FOUND if the page of `state` has none that belong to it. */
static int digests_find(struct carve *c, const struct carved *state, struct backend_digest *ret)
{
    int best = -1;

    for (size_t i = 0; state != NULL && i < c->starts[BACKEND_META + 1]; i++) {
        const struct carved *r = &records_of(c)[i];
        struct backend_digest digests[BACKEND_TABLE_COUNT];
        struct kvs_view value;
        int err;

        if (r->page != state->page || r->broken || !view_equal(r->key, backend_key_digests)) {
            continue;
        }
        if ((err = carve_value(c, r, &value)) != 0 ||
            (err = backend_digests_decode(value, digests)) != 0) {
            return err;
        }
        if (r->found_by > best && digest_covers(c, digests[BACKEND_META], state->sum)) {
            best = r->found_by;
            memcpy(ret, digests, sizeof digests);
        }
    }
    return best >= 0 ? 0 : KVS_E_NOT_FOUND;
}

int carve_prove(struct carve *c,
                const struct carved *state,
                enum carve_proof ret_proofs[BACKEND_TABLE_COUNT])
{
    struct backend_digest digests[BACKEND_TABLE_COUNT] = {0};
    int err = digests_find(c, state, digests);

    for (size_t table = BACKEND_CUR; table < BACKEND_TABLE_COUNT; table++) {
        ret_proofs[table] = err == 0 ? table_prove(c, table, digests[table]) : CARVE_UNPROVEN;
        for (size_t i = c->starts[table];
             ret_proofs[table] == CARVE_UNPROVEN && i < c->starts[table + 1]; i++) {
            records_of(c)[i].live = !c->sheets[records_of(c)[i].page].is_free;
        }
    }
    return err == KVS_E_NOT_FOUND ? 0 : err;
}
