#include "backend/verify.h"

#include <inttypes.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/view.h"

/* One walk through a tree. */
struct pass {
    struct verified *v;
    enum backend_table table; /* BACKEND_META also stands for LMDB's own two trees */
    bool only_new;            /* pages that have a sum are not expected */
    struct backend_digest seen;
};

typedef int (*visit_fn)(void *ctx, struct kvs_view key, struct kvs_view value);

void verify_fini(struct verified *v)
{
    if (v->pages.fd >= 0) {
        (void)close(v->pages.fd); /* only read from */
    }
    page_sums_clear(&v->sums);
    buf_fini(&v->pages.value);
    kvs_free(v->pages.claimed);
}

static int visit_pages(void *ctx, const struct pages_run *run)
{
    struct pass *pass = ctx;
    struct verified *v = pass->v;
    struct pages_run added = *run;

    if (!pass->only_new && bits_has(v->sums.used, run->first)) {
        return page_sums_match(&v->sums, run->first, run->bytes)
                   ? 0
                   : pages_fault(&v->pages, "page %" PRIu64 " has changed on disk", run->first);
    }
    for (uint64_t number = run->first; number < run->first + run->count; number++) {
        if (bits_has(v->sums.used, number) || bits_has(v->pages.claimed, number)) {
            return pages_fault(&v->pages, "page %" PRIu64 " is used twice", number);
        }
    }
    added.tally = pass->table != BACKEND_META ? run->tally : 0;
    page_sums_add(&v->sums, &added);
    return 0;
}

static int visit_table(void *ctx, struct kvs_view key, struct kvs_view value)
{
    struct pass *pass = ctx;
    struct verified *v = pass->v;

    for (size_t i = 0; i < BACKEND_TABLE_COUNT; i++) {
        if (view_equal_str(key, backend_tables[i].name)) {
            int err = pages_tree_decode(&v->pages, value, &v->trees[i]);

            pass->seen.count++;
            return err != 0 || v->trees[i].flags == backend_tables[i].flags
                       ? err
                       : pages_fault(&v->pages, "table %s has wrong flags", backend_tables[i].name);
        }
    }
    return 0; /* a later version's, or the count shows it */
}

static int visit_digests(void *ctx, struct kvs_view key, struct kvs_view value)
{
    struct verified *v = ((struct pass *)ctx)->v;

    if (!view_equal(key, backend_key_digests)) {
        return 0;
    }
    v->has_digests = true;
    (void)pages_fault(&v->pages, "the digests cannot be read");
    return backend_unwrap(BACKEND_META, key, &value) ? backend_digests_decode(value, v->digests)
                                                     : KVS_E_DAMAGED;
}

/* The key is the transaction that freed the pages; the value their count, then their numbers. */
static int visit_free(void *ctx, struct kvs_view key, struct kvs_view value)
{
    struct pages *p = &((struct pass *)ctx)->v->pages;
    const uint8_t *at = value.data;
    int err = 0;

    if (key.len != 8 || load_le64(key.data) > p->txn_id || value.len < 8 ||
        load_le64(at) >= value.len / 8) {
        return pages_fault(p, "the list of free pages is malformed");
    }
    for (uint64_t i = 1; err == 0 && i <= load_le64(at); i++) {
        err = pages_claim(p, load_le64(at + i * 8));
    }
    return err;
}

static int visit_record(void *ctx, struct kvs_view key, struct kvs_view value)
{
    struct pass *pass = ctx;
    struct verified *v = pass->v;
    struct kvs_view inner = value;

    if (v->has_digests ? !backend_unwrap(pass->table, key, &inner)
                       : v->check != NULL && !v->check(pass->table, key, value)) {
        return pages_fault(&v->pages, "a record of table %s has a wrong checksum",
                           backend_tables[pass->table].name);
    }
    if (v->has_digests && backend_is_digested(pass->table, key)) {
        backend_digest_add(&pass->seen, load_le32(value.data), 1);
    }
    return 0;
}

static int walk(struct pass *pass, const struct pages_tree *tree, visit_fn visit)
{
    struct pages_walk w = {
        .visit_pages = visit_pages, .visit = visit, .ctx = pass, .until_read = UINT64_MAX};

    return pages_walk(&pass->v->pages, tree, &w);
}

static int digest_fault(struct verified *v, size_t table)
{
    return pages_fault(&v->pages, "table %s does not match its digest", backend_tables[table].name);
}

int verify_table(struct verified *v, enum backend_table table)
{
    const struct backend_digest *digest = &v->digests[table];
    struct pass pass = {.v = v, .table = table, .only_new = table != BACKEND_META};
    int err = walk(&pass, &v->trees[table], visit_record);

    if (err == 0 && (pass.seen.sum != digest->sum || pass.seen.count != digest->count)) {
        return digest_fault(v, table);
    }
    return err;
}

/* Afterwards, pages.claimed has the free pages. */
static int read_free_pages(struct verified *v)
{
    struct pages *p = &v->pages;
    int err;

    kvs_free(p->claimed);
    p->claimed = kvs_calloc(p->n_pages / 8 + 1, 1);
    p->n_claimed = 0;
    if (p->claimed == NULL || page_sums_reserve(&v->sums, p->n_pages) != 0) {
        return KVS_E_NOMEM;
    }
    err = walk(&(struct pass){.v = v}, &p->free, visit_free);
    page_sums_drop(&v->sums, p->claimed, p->n_pages);
    return err;
}

/* A file without a commit has no tables yet. */
static int read_roots(struct verified *v)
{
    struct pages *p = &v->pages;
    struct pass pass = {.v = v};
    int err;

    if ((err = read_free_pages(v)) != 0 || (err = walk(&pass, &p->main, visit_table)) != 0 ||
        p->txn_id == 0) {
        return err;
    }
    if (pass.seen.count != BACKEND_TABLE_COUNT) {
        return pages_fault(p, "a table is missing");
    }
    err = walk(&pass, &v->trees[BACKEND_META], visit_digests);
    for (size_t i = BACKEND_META + 1; err == 0 && v->has_digests && i < BACKEND_TABLE_COUNT; i++) {
        err = v->trees[i].entries == v->digests[i].count ? 0 : digest_fault(v, i);
    }
    return err != 0 ? err : verify_table(v, BACKEND_META);
}

int verify_roots(struct verified *v)
{
    int err = pages_read_meta(&v->pages);

    return err != 0 ? err : read_roots(v);
}

/* Files of format 1 have nothing to compare with, and some have lost pages. */
static int check_totals(struct verified *v)
{
    struct pages *p = &v->pages;
    uint64_t n_lost = p->n_pages - PAGES_METAS - p->n_claimed - v->sums.n_used;
    uint64_t tally = 0;

    buf_fini(&p->value);
    buf_init(&p->value);
    if (!v->has_digests) {
        return 0;
    }
    for (size_t i = BACKEND_META + 1; i < BACKEND_TABLE_COUNT; i++) {
        tally += v->digests[i].sum + v->digests[i].count;
    }
    if ((uint32_t)tally != v->sums.tally) {
        return pages_fault(p, "the pages that were written do not match the digests");
    }
    return n_lost == 0 ? 0 : pages_fault(p, "%" PRIu64 " pages are neither used nor free", n_lost);
}

int verify_whole(struct verified *v, const char *sums_path)
{
    int err = pages_read_meta(&v->pages);

    if (err != 0 || (sums_path != NULL && page_sums_load(&v->sums, &v->pages, sums_path) &&
                     read_roots(v) == 0 && check_totals(v) == 0)) {
        return err;
    }
    page_sums_clear(&v->sums);
    err = read_roots(v);
    for (int i = BACKEND_META + 1; err == 0 && v->pages.txn_id > 0 && i < BACKEND_TABLE_COUNT;
         i++) {
        err = verify_table(v, (enum backend_table)i);
    }
    return err != 0 ? err : check_totals(v);
}

/* A new page mostly has old records, so computing their checksums would cost more than the commit.
 * The tallies prove that the page has the right ones, and reads verify those that they use. */
int verify_commit(struct verified *v)
{
    uint64_t txn_id = v->pages.txn_id + 1;
    int err = pages_read_meta(&v->pages);

    if (err == 0) {
        err = v->pages.txn_id == txn_id ? read_roots(v)
                                        : pages_fault(&v->pages, "the last commit was lost");
    }
    for (int i = BACKEND_META + 1; err == 0 && i < BACKEND_TABLE_COUNT; i++) {
        struct pass pass = {.v = v, .table = (enum backend_table)i, .only_new = true};
        struct pages_walk w = {.visit_pages = visit_pages,
                               .ctx = &pass,
                               .skipped = v->sums.used,
                               .until_read = UINT64_MAX};

        err = pages_walk(&v->pages, &v->trees[i], &w);
    }
    return err != 0 ? err : check_totals(v);
}

int verify_roots_again(struct verified *v)
{
    struct pages now = {.fd = v->pages.fd};
    struct pass pass = {.v = v};
    int err;

    if (pages_read_meta(&now) != 0 || memcmp(now.meta, v->pages.meta, sizeof now.meta) != 0) {
        return pages_fault(&v->pages, "a meta page has changed on disk");
    }
    err = walk(&pass, &v->pages.main, NULL);
    return err != 0 ? err : walk(&pass, &v->pages.free, NULL);
}

/* A pass holds no snapshot between its steps, which would make the file grow. */
int verify_again(struct verified *v, uint64_t bytes)
{
    struct pages_walk *w = &v->scrub_walk;

    w->visit_pages = visit_pages;
    w->visit = visit_record;
    w->until_read = v->pages.read_bytes + bytes;
    for (; v->scrub_table < BACKEND_TABLE_COUNT; v->scrub_table++) {
        struct pass pass = {.v = v, .table = v->scrub_table};
        int err;

        w->ctx = &pass;
        err = pages_walk(&v->pages, &v->trees[pass.table], w);
        w->ctx = NULL;
        if (err != 0) {
            return err;
        }
        w->after_len = 0;
    }
    v->scrub_table = BACKEND_META;
    return verify_roots_again(v);
}

int verify_report(const struct verified *v, int err, struct kvs_error *ret_error)
{
    if (err != 0 && err != KVS_E_AGAIN && ret_error != NULL) {
        error_set(ret_error, err, "%s", err == KVS_E_NOMEM ? kvs_strerror(err) : v->pages.fault);
    }
    return err;
}
