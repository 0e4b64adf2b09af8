/* Verifies a whole file: its trees, its free list, each record's checksum, each table's digest.
 *
 * A pass holds no snapshot between its steps, which would make the file grow. It adds up the
 * checksums of a table in key order, and writes to keys that it has passed correct that sum, so at
 * the end of the table it must equal the digest of that moment. That each page is used exactly once
 * is checked for as long as nothing is committed. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>

#include "backend/backend_int.h"
#include "backend/pages.h"
#include "base/alloc.h"
#include "base/bytes.h"
#include "base/error.h"
#include "base/view.h"

struct backend_scrub {
    struct pages pages;
    backend_record_fn check;
    bool begun;
    enum backend_table table;
    struct pages_walk walk;     /* in that table */
    struct backend_digest seen; /* of its records up to walk.after */

    /* As of this step. */
    struct pages_tree trees[BACKEND_TABLE_COUNT];
    unsigned n_trees;
    bool sums;
    struct backend_digest digests[BACKEND_TABLE_COUNT];
};

struct backend_scrub *backend_scrub_new(backend_record_fn check)
{
    struct backend_scrub *s = kvs_calloc(1, sizeof *s);

    if (s != NULL) {
        s->check = check;
        buf_init(&s->pages.value);
    }
    return s;
}

void backend_scrub_rewind(struct backend_scrub *s)
{
    kvs_free(s->pages.claimed);
    buf_fini(&s->pages.value);
    *s = (struct backend_scrub){.check = s->check};
    buf_init(&s->pages.value);
}

void backend_scrub_free(struct backend_scrub *s)
{
    if (s != NULL) {
        backend_scrub_rewind(s);
        kvs_free(s);
    }
}

void backend_scrub_attach(struct backend *b, struct backend_scrub *s)
{
    b->scrub = s;
}

void backend_scrub_follow(
    struct backend_scrub *s, enum backend_table table, struct kvs_view key, uint32_t sum, int sign)
{
    if (table == s->table && view_compare(key, view_make(s->walk.after, s->walk.after_len)) <= 0) {
        backend_digest_add(&s->seen, sum, sign);
    }
}

static int visit_table(void *ctx, struct kvs_view key, struct kvs_view value)
{
    struct backend_scrub *s = ctx;

    for (size_t i = 0; i < BACKEND_TABLE_COUNT; i++) {
        if (view_equal_str(key, backend_tables[i].name)) {
            int err = pages_tree_decode(&s->pages, value, &s->trees[i]);

            s->n_trees++;
            return err != 0 || s->trees[i].flags == backend_tables[i].flags
                       ? err
                       : pages_fault(&s->pages, "table %s has wrong flags", backend_tables[i].name);
        }
    }
    return 0; /* a later version's, or the count shows it */
}

static int visit_meta(void *ctx, struct kvs_view key, struct kvs_view value)
{
    struct backend_scrub *s = ctx;

    if (!view_equal(key, backend_key_digests)) {
        return 0;
    }
    s->sums = true;
    (void)pages_fault(&s->pages, "the digests cannot be read");
    return backend_unwrap(BACKEND_META, key, &value) ? backend_digests_decode(value, s->digests)
                                                     : KVS_E_DAMAGED;
}

/* The key is the transaction that freed the pages; the value their count, then their numbers. */
static int visit_free(void *ctx, struct kvs_view key, struct kvs_view value)
{
    struct backend_scrub *s = ctx;
    const uint8_t *at = value.data;
    int err = 0;

    if (key.len != 8 || load_le64(key.data) > s->pages.txn_id || value.len < 8 ||
        load_le64(at) >= value.len / 8) {
        return pages_fault(&s->pages, "the list of free pages is malformed");
    }
    for (uint64_t i = 1; err == 0 && i <= load_le64(at); i++) {
        err = pages_claim(&s->pages, load_le64(at + i * 8));
    }
    return err;
}

static int visit_record(void *ctx, struct kvs_view key, struct kvs_view value)
{
    struct backend_scrub *s = ctx;
    struct kvs_view inner = value;

    if (s->sums ? !backend_unwrap(s->table, key, &inner)
                : s->check != NULL && !s->check(s->table, key, value)) {
        return pages_fault(&s->pages, "a record of table %s has a wrong checksum",
                           backend_tables[s->table].name);
    }
    if (backend_is_digested(s->table, key)) {
        backend_digest_add(&s->seen, s->sums ? load_le32(value.data) : 0, 1);
    }
    return 0;
}

static int walk_whole(struct backend_scrub *s,
                      const struct pages_tree *tree,
                      int (*visit)(void *ctx, struct kvs_view key, struct kvs_view value),
                      bool claims)
{
    struct pages_walk w = {.visit = visit, .ctx = s, .claims = claims, .until_read = UINT64_MAX};

    return pages_walk(&s->pages, tree, &w);
}

/* The tables and their digests. A file without a commit has none yet. */
static int scrub_read_roots(struct backend_scrub *s, bool claims)
{
    struct pages *p = &s->pages;
    int err;

    s->n_trees = 0;
    s->sums = false;
    err = walk_whole(s, &p->main, visit_table, claims);
    if (err != 0 || p->txn_id == 0) {
        return err;
    }
    if (s->n_trees != BACKEND_TABLE_COUNT) {
        return pages_fault(p, "a table is missing");
    }
    err = walk_whole(s, &s->trees[BACKEND_META], visit_meta, false);
    for (size_t i = 0; err == 0 && s->sums && i < BACKEND_TABLE_COUNT; i++) {
        if (i != BACKEND_META && s->trees[i].entries != s->digests[i].count) {
            err = pages_fault(p, "table %s does not match its digest", backend_tables[i].name);
        }
    }
    return err;
}

static int scrub_begin_step(struct backend_scrub *s)
{
    struct pages *p = &s->pages;
    uint64_t txn_id = p->txn_id;
    uint64_t n_pages = p->n_pages;
    int err = pages_read_meta(p);

    if (err != 0) {
        return err;
    }
    if (s->begun) {
        if (p->txn_id != txn_id || p->n_pages != n_pages) {
            kvs_free(p->claimed);
            p->claimed = NULL;
        }
        return scrub_read_roots(s, false);
    }
    s->begun = true;
    p->claimed = kvs_calloc(p->n_pages / 8 + 1, 1);
    err = p->claimed != NULL ? scrub_read_roots(s, true) : KVS_E_NOMEM;
    return err != 0 ? err : walk_whole(s, &p->free, visit_free, true);
}

static int scrub_table(struct backend_scrub *s, uint64_t until_read)
{
    const struct backend_digest *digest = &s->digests[s->table];
    int err;

    s->walk.visit = visit_record;
    s->walk.ctx = s;
    s->walk.claims = true;
    s->walk.until_read = until_read;
    err = pages_walk(&s->pages, &s->trees[s->table], &s->walk);
    if (err != 0) {
        return err;
    }
    if (s->sums && (s->seen.sum != digest->sum || s->seen.count != digest->count)) {
        return pages_fault(&s->pages, "table %s does not match its digest",
                           backend_tables[s->table].name);
    }
    s->table++;
    s->walk.after_len = 0;
    s->seen = (struct backend_digest){0};
    return 0;
}

static int scrub_step(struct backend_scrub *s, uint64_t bytes)
{
    struct pages *p = &s->pages;
    int err = scrub_begin_step(s);
    uint64_t until_read = bytes < UINT64_MAX - p->read_bytes ? p->read_bytes + bytes : UINT64_MAX;

    while (err == 0 && s->n_trees > 0 && s->table < BACKEND_TABLE_COUNT) {
        err = scrub_table(s, until_read);
    }
    /* LMDB cannot copy a file that has lost pages. Files of earlier releases open all the same. */
    if (err == 0 && s->sums && p->claimed != NULL && p->n_claimed + 2 != p->n_pages) {
        return pages_fault(p, "%" PRIu64 " pages are neither used nor free",
                           p->n_pages - p->n_claimed - 2);
    }
    return err;
}

static int scrub_report(const struct backend_scrub *s, int err, struct kvs_error *ret_error)
{
    if (err != 0 && err != KVS_E_AGAIN && ret_error != NULL) {
        error_set(ret_error, err, "%s", err == KVS_E_NOMEM ? kvs_strerror(err) : s->pages.fault);
    }
    return err;
}

int backend_scrub_step(struct backend *b, uint64_t bytes, struct kvs_error *ret_error)
{
    struct backend_scrub *s = b->scrub;
    int err = backend_translate(b, mdb_env_get_fd(b->env, &s->pages.fd));

    if (err == 0) {
        err = scrub_report(s, scrub_step(s, bytes), ret_error);
    }
    if (err == 0 && (err = backend_check_roots(b)) != 0) {
        (void)pages_fault(&s->pages, "the lists of tables or free pages have changed on disk");
        (void)scrub_report(s, err, ret_error);
    }
    if (err != KVS_E_AGAIN) {
        backend_scrub_rewind(s);
    }
    return err;
}

int backend_verify(const char *path,
                   bool whole,
                   backend_record_fn check,
                   struct kvs_error *ret_error)
{
    struct backend_scrub s = {.check = check, .pages.fd = open(path, O_RDONLY | O_CLOEXEC)};
    int err;

    if (s.pages.fd < 0) {
        (void)pages_fault(&s.pages, "%s", strerror(errno));
        return scrub_report(&s, KVS_E_IO, ret_error);
    }
    buf_init(&s.pages.value);
    if (whole) {
        err = scrub_step(&s, UINT64_MAX);
    } else if ((err = pages_read_meta(&s.pages)) == 0) {
        err = scrub_read_roots(&s, false);
    }
    (void)scrub_report(&s, err, ret_error);
    (void)close(s.pages.fd); /* only read from */
    backend_scrub_rewind(&s);
    return err;
}
