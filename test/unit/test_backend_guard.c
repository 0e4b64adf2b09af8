/* Random transactions on deep trees. The map is protected while they run, so the first read of each
 * page is seen: it must be the guard's, not LMDB's. Afterwards a snapshot, which does not use LMDB,
 * must find the same records as LMDB does, and so must a compacted copy. KEELSON_ROUNDS sets the
 * number of transactions. */
#include "test_base.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "backend/backend_int.h"
#include "base/rand.h"

enum { N_KEYS = 4000, MAP_BYTES = 256 << 20 };

static struct backend *b;
static uint8_t roots[MAP_BYTES / 4096 / 8]; /* checked when a transaction begins, without the map */
static volatile uint64_t unchecked_page;
static volatile uint64_t n_reads;

static void on_first_read(int number, siginfo_t *info, void *context)
{
    uint64_t page = ((uintptr_t)info->si_addr - (uintptr_t)b->map.base) >> b->page_shift;

    (void)context;
    if (page >= b->state->n_pages) {
        (void)signal(number, SIG_DFL);
        return;
    }
    n_reads++;
    if (backend_is_inside() && page >= PAGES_METAS && !bits_has(roots, page)) {
        unchecked_page = page;
    }
    (void)mprotect((uint8_t *)b->map.base + (page << b->page_shift), b->file.pages.page_bytes,
                   PROT_READ);
}

static int note_root(void *ctx, const struct pages_run *run)
{
    (void)ctx;
    for (uint64_t i = 0; i < run->count; i++) {
        bits_set(roots, run->first + i);
    }
    return 0;
}

static void watch_reads(void)
{
    const struct sigaction action = {.sa_sigaction = on_first_read, .sa_flags = SA_SIGINFO};
    struct pages_walk w = {.visit_pages = note_root, .until_read = UINT64_MAX};
    struct pages *p = &b->file.pages;

    memset(roots, 0, sizeof roots);
    assert_int_equal(pages_walk(p, &p->main, &w), 0);
    assert_int_equal(pages_walk(p, &p->free, &w), 0);
    assert_int_equal(sigaction(SIGSEGV, &action, NULL), 0);
    assert_int_equal(mprotect(b->map.base, p->n_pages * p->page_bytes, PROT_NONE), 0);
}

/* Long keys make the tree deep. */
static struct kvs_view key_of(uint64_t i, uint8_t bytes[BACKEND_KEY_MAX])
{
    memset(bytes, 'k', BACKEND_KEY_MAX);
    store_be64(bytes, i);
    return view_make(bytes, i / 500 == 3 ? 8 + i % 50 : 300 + i * 7 % 200);
}

static int
put(struct backend_txn *txn, enum backend_table table, struct kvs_view key, struct rng *rng)
{
    static uint8_t value[9000];
    uint64_t n = table != BACKEND_IDX ? 1 : rng_below(rng, 300) == 0 ? 600 : rng_between(rng, 1, 3);
    size_t len =
        table == BACKEND_IDX ? 16 : rng_below(rng, rng_percent(rng, 10) ? sizeof value : 40);
    int err = 0;

    while (err == 0 && n-- > 0) {
        store_be64(value, rng_below(rng, 5000));
        err = backend_put(txn, table, key, view_make(value, len));
    }
    return err;
}

static int look(struct backend_txn *txn, enum backend_table table, struct kvs_view key)
{
    struct backend_cursor *c;
    struct kvs_view value;
    uint8_t first[16];
    int err = backend_get(txn, table, key, &value);

    if (err == 0 && table == BACKEND_IDX) {
        memcpy(first, value.data, sizeof first);
        assert_int_equal(backend_delete_dup(txn, table, key, view_make(first, sizeof first)), 0);
    }
    assert_int_equal(backend_cursor_open(txn, table, &c), 0);
    err = backend_seek(c, key, &key, &value);
    for (int i = 0; err == 0 && i < 4; i++) {
        err = backend_next(c, &key, &value);
    }
    backend_cursor_close(c);
    return err;
}

static void change_range(struct backend_txn *txn, enum backend_table table, struct rng *rng)
{
    uint64_t kind = rng_below(rng, 7);
    uint64_t at = rng_below(rng, N_KEYS);
    uint64_t step = rng_percent(rng, 50) ? 1 : N_KEYS - 1;
    unsigned percent = rng_percent(rng, 50) ? 100 : (unsigned)rng_between(rng, 1, 99);
    uint8_t bytes[BACKEND_KEY_MAX];

    for (uint64_t n = 1 + rng_below(rng, (uint64_t)2 << rng_below(rng, 11)); n > 0; n--) {
        struct kvs_view key = key_of((at += step) % N_KEYS, bytes);
        int err = !rng_percent(rng, percent) ? 0
                  : kind < 3                 ? put(txn, table, key, rng)
                  : kind < 6                 ? backend_delete(txn, table, key)
                                             : look(txn, table, key);

        assert_true(err == 0 || err == KVS_E_NOT_FOUND);
    }
}

static void compare_duplicate(struct backend_cursor *c[2], struct kvs_view key, struct rng *rng)
{
    uint8_t from[16] = {0};
    struct kvs_view found[2];
    int err;

    store_be64(from, rng_below(rng, 5000));
    err = backend_seek_dup(c[0], key, view_make(from, sizeof from), &found[0]);
    assert_int_equal(backend_seek_dup(c[1], key, view_make(from, sizeof from), &found[1]), err);
    assert_true(err != 0 || view_equal(found[0], found[1]));
}

static void compare(
    struct backend_txn *snapshot, enum backend_table table, uint64_t first, int n, struct rng *rng)
{
    uint8_t bytes[BACKEND_KEY_MAX];
    struct backend_cursor *c[2];
    struct backend_txn *lmdb;
    struct kvs_view keys[2];
    struct kvs_view values[2];
    int errs[2] = {0};

    assert_int_equal(backend_write_begin(b, &lmdb), 0);
    assert_int_equal(backend_count(lmdb, table), backend_count(snapshot, table));
    assert_int_equal(backend_cursor_open(lmdb, table, &c[0]), 0);
    assert_int_equal(backend_cursor_open(snapshot, table, &c[1]), 0);
    for (int i = 0; errs[0] == 0 && i < n; i++) {
        for (int k = 0; k < 2; k++) {
            errs[k] = i == 0 ? backend_seek(c[k], key_of(first, bytes), &keys[k], &values[k])
                             : backend_next(c[k], &keys[k], &values[k]);
        }
        assert_int_equal(errs[0], errs[1]);
        assert_true(errs[0] == KVS_E_NOT_FOUND || (errs[0] == 0 && view_equal(keys[0], keys[1]) &&
                                                   view_equal(values[0], values[1])));
        if (errs[0] == 0 && table == BACKEND_IDX) {
            compare_duplicate(c, keys[0], rng);
        }
    }
    backend_cursor_close(c[0]);
    backend_cursor_close(c[1]);
    backend_end(lmdb);
}

static void compare_copy(const char *dir, enum backend_table table, struct rng *rng)
{
    struct backend_txn *txn;
    struct backend *copy;
    char path[PATH_MAX];
    uint64_t bytes;
    int fd;

    assert_int_equal(backend_copy(b, dir, &fd, &bytes), 0);
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    assert_int_equal(backend_verify(path, &(struct backend_options){0}, NULL), 0);
    assert_int_equal(backend_copy_open(path, &copy, &txn), 0);
    compare(txn, table, 0, N_KEYS + 1, rng);
    backend_copy_close(copy, txn);
    assert_int_equal(ftruncate(fd, 0) + lseek(fd, 0, SEEK_SET), 0);
    assert_int_equal(mdb_env_copyfd2(b->env, fd, MDB_CP_COMPACT), 0);
    assert_int_equal(lseek(fd, 0, SEEK_END), bytes);
    (void)close(fd);
}

static void run(enum backend_table table)
{
    const char *rounds = getenv("KEELSON_ROUNDS"); /* NOLINT(concurrency-mt-unsafe) */
    char dir[] = "/dev/shm/guard.XXXXXX";
    const struct backend_options options = {
        .dir = mkdtemp(dir), .map_bytes = MAP_BYTES, .sums = table != BACKEND_IDX};
    struct backend_txn *txn;
    char path[PATH_MAX];
    unsigned depth = 0;
    struct rng rng;

    rng_init(&rng, table);
    assert_int_equal(backend_open(&options, &b, NULL), 0);
    assert_true(backend_path(dir, "data.mdb", path) && unlink(path) == 0);
    assert_int_equal(rmdir(dir), 0); /* there is no lock file to damage */
    for (long n = rounds != NULL ? strtol(rounds, NULL, 10) : 200; n > 0; n--) {
        assert_int_equal(backend_write_begin(b, &txn), 0);
        watch_reads();
        for (uint64_t k = rng_between(&rng, 1, 3); k > 0; k--) {
            change_range(txn, table, &rng);
        }
        assert_int_equal(backend_commit(txn), 0);
        assert_int_equal(mprotect(b->map.base, b->map.bytes, PROT_READ), 0);
        assert_int_equal(unchecked_page, 0);
        depth = b->state->trees[table].depth > depth ? b->state->trees[table].depth : depth;
        assert_int_equal(backend_read_begin(b, &txn), 0);
        compare(txn, table, rng_below(&rng, N_KEYS), 100, &rng);
        backend_end(txn);
    }
    assert_true(depth >= 4 && n_reads > 1000);
    compare_copy("/tmp", table, &rng);
    backend_unref(b);
}

TEST(test_lmdb_reads_only_checked_pages)
{
    run(BACKEND_CUR);
}

TEST(test_the_same_with_duplicates)
{
    run(BACKEND_IDX);
}
