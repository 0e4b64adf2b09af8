/* Damage to a file of format 2, page by page: what the checks at the start, reads and the scrub
 * find. test/damage does the same to whole programs. */
#include "mvcc_fixture.h"

#include <fcntl.h>
#include <string.h>

#include "base/bytes.h"
#include "base/rand.h"
#include "test_base.h"

enum { PAGE = 4096, N_KEYS = 600, N_FLIPS = 1500 };

static void key_of(int i, char key[32])
{
    (void)snprintf(key, 32, "/key/%04d", i);
}

/* Several commits, so that the file has free pages with older copies of the used ones. */
static void fill(struct fixture *f)
{
    static char large[6000];
    char key[32];

    memset(large, 'x', sizeof large - 1);
    for (int round = 0; round < 3; round++) {
        for (int i = 0; i < N_KEYS; i += round + 1) {
            struct kvs_put_req put = {.lease = i % 7 == 0 ? 5 : 0};

            key_of(i, key);
            put.key = view_str(key);
            put.value = view_str(i % 200 == 0 ? large : round == 1 ? "second" : "value");
            assert_int_equal(fixture_put_req(f, &put, NULL), 0);
        }
        assert_int_equal(mvcc_meta_put(f->m, BACKEND_LEASES, view_str(key), view_str("ttl")), 0);
        fixture_store(f);
    }
}

static int open_file(const struct fixture *f, char path[128], size_t *ret_bytes)
{
    struct stat st;
    int fd;

    (void)snprintf(path, 128, "%s/data.mdb", f->dir);
    fd = open(path, O_RDWR | O_CLOEXEC);
    assert_int_equal(fstat(fd, &st), 0);
    *ret_bytes = (size_t)st.st_size;
    return fd;
}

static void flip(int fd, size_t at, unsigned bit)
{
    uint8_t byte = 0;

    assert_int_equal(pread(fd, &byte, 1, (off_t)at), 1);
    byte ^= (uint8_t)(1u << bit);
    assert_int_equal(pwrite(fd, &byte, 1, (off_t)at), 1);
}

/* Changes the last byte of every copy of `text` in the file. */
static void flip_text(struct fixture *f, const char *text)
{
    char path[128];
    size_t len;
    int fd = open_file(f, path, &len);
    char *bytes = malloc(len);
    int n = 0;

    assert_int_equal(pread(fd, bytes, len, 0), len);
    for (char *at = bytes; (at = memmem(at, len - (size_t)(at - bytes), text, strlen(text))); n++) {
        at += strlen(text);
        flip(fd, (size_t)(at - bytes) - 1, 0);
    }
    assert_true(n > 0);
    free(bytes);
    (void)close(fd);
}

/* Everything that can be read, as one number. */
static uint64_t summary(struct fixture *f)
{
    const struct kvs_range_req all = {.key = VIEW_LITERAL("/"), .range_end = VIEW_LITERAL("0")};
    struct kvs_range_resp resp;
    uint64_t sum = fixture_hash(f, 0).hash;

    assert_int_equal(fixture_range(f, &all, &resp), 0);
    for (size_t i = 0; i < resp.n_kvs; i++) {
        sum = sum * 31 + (uint64_t)resp.kvs[i].mod_revision + resp.kvs[i].value.len;
    }
    arena_reset(&f->arena);
    return sum;
}

TEST_WITH(test_a_flip_is_found_or_harmless, fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;
    struct mvcc_options options = fixture_options(f);
    struct rng rng;
    char path[128];
    uint64_t right;
    size_t len;
    int n_found = 0;
    int fd;

    fill(f);
    right = summary(f);
    mvcc_set_applied(f->m, ++f->index, 1); /* the older meta page has the same keys */
    fixture_store(f);
    fixture_close(f);
    fd = open_file(f, path, &len);
    rng_init(&rng, 1);
    for (int i = 0; i < N_FLIPS; i++) {
        size_t page = rng_below(&rng, i % 5 == 0 ? 2 : len / PAGE);
        size_t at = page * PAGE + rng_below(&rng, page < 2 ? 152 : i % 2 == 0 ? 40 : PAGE);
        unsigned bit = (unsigned)rng_below(&rng, 8);
        struct kvs_error error;
        int err;

        flip(fd, at, bit);
        err = mvcc_open(&options, &f->m, &error);
        if (err == 0) {
            assert_int_equal(summary(f), right);
            fixture_close(f);
        } else {
            assert_int_equal(err, KVS_E_DAMAGED);
            assert_non_null(strstr(error.msg, path));
            n_found++;
        }
        flip(fd, at, bit);
    }
    (void)close(fd);
    assert_true(n_found > N_FLIPS / 4);
}

TEST_WITH(test_a_damaged_key_is_not_absent, fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;
    struct kvs_range_req from = {.key = VIEW_LITERAL("/key/0301"), .range_end = VIEW_LITERAL("0")};
    struct kvs_range_resp resp;
    struct mvcc_read r;
    struct kvs_kv kv;

    fill(f);
    flip_text(f, "/key/0301");
    mvcc_read_begin(f->m, &r);
    assert_int_equal(mvcc_get(&r, from.key, 0, &kv), KVS_E_DAMAGED);
    mvcc_read_end(&r);
    assert_int_equal(fixture_range(f, &from, &resp), KVS_E_DAMAGED);
    from.count_only = true;
    assert_int_equal(fixture_range(f, &from, &resp), KVS_E_DAMAGED);
    f->progress = 0;
    mvcc_tick(f->m, 1);
    assert_int_equal(f->progress, 1);
    assert_int_equal(mvcc_failure(f->m), KVS_E_DAMAGED);
}

TEST_WITH(test_a_damaged_store_gives_no_copy, fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;
    struct backend *b = mvcc_backend_ref(f->m);
    struct mvcc_snapshot s;

    fill(f);
    flip_text(f, "second");
    assert_int_equal(mvcc_snapshot_take(b, f->dir, &s), KVS_E_DAMAGED);
    backend_unref(b);
    assert_int_equal(mvcc_failure(f->m), KVS_E_DAMAGED);
}

/* With the meta pages swapped, LMDB would go on from the commit before the last. */
TEST_WITH(test_an_older_state_is_neither_copied_nor_continued, fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;
    uint8_t metas[2][PAGE];
    char path[128];
    size_t len;

    for (int writes = 0; writes < 2; writes++) {
        struct backend *b = mvcc_backend_ref(f->m);
        int fd = open_file(f, path, &len);

        fill(f);
        assert_int_equal(pread(fd, metas, sizeof metas, 0), sizeof metas);
        assert_int_equal(pwrite(fd, metas[1], PAGE, 0) + pwrite(fd, metas[0], PAGE, PAGE),
                         2 * PAGE);
        if (writes) {
            fixture_put(f, "new", "value");
            mvcc_flush(f->m);
            backend_inline_drain(&f->device);
        } else {
            struct mvcc_snapshot copy;

            assert_int_equal(mvcc_snapshot_take(b, f->dir, &copy), 0);
            assert_int_equal(copy.index, f->index);
            (void)close(copy.fd);
        }
        assert_int_equal(mvcc_failure(f->m), writes ? KVS_E_DAMAGED : 0);
        backend_unref(b);
        fixture_close(f);
        assert_int_equal(pwrite(fd, metas, sizeof metas, 0), sizeof metas);
        (void)close(fd);
        fixture_open(f);
    }
}

static int open_as_large(struct fixture *f)
{
    struct mvcc_options options = fixture_options(f);

    if (f->m != NULL) {
        fixture_close(f);
    }
    options.verify_max_bytes = 0;
    return mvcc_open(&options, &f->m, NULL);
}

/* A large file opens without being read, but not once damage was found in it. */
TEST_WITH(test_damage_is_remembered, fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;
    struct mvcc_read r;
    struct kvs_kv kv;

    assert_int_equal(open_as_large(f), 0);
    fill(f);
    (void)mvcc_shrink(f->m);
    backend_inline_drain(&f->device);
    fixture_put(f, "after", "the new file");
    fixture_store(f);
    flip_text(f, "/key/0002");
    assert_int_equal(open_as_large(f), 0);
    mvcc_read_begin(f->m, &r);
    assert_int_equal(mvcc_get(&r, view_str("/key/0002"), 0, &kv), KVS_E_DAMAGED);
    mvcc_read_end(&r);
    assert_int_equal(open_as_large(f), KVS_E_DAMAGED);
}

/* As after a power cut, or after an earlier release has written to the store. */
TEST_WITH(test_outdated_or_damaged_sums_are_made_again, fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;
    char path[128];
    uint64_t right;
    int fd;

    assert_int_equal(open_as_large(f), 0);
    fill(f);
    fixture_close(f);
    fixture_open(f);
    fill(f);
    right = summary(f);
    (void)snprintf(path, sizeof path, "%s/data.mdb.sums", f->dir);
    fd = open(path, O_RDWR | O_CLOEXEC);
    for (size_t at = 0; at < PAGE + 400; at += at == 35 ? PAGE - 35 : 7) {
        assert_int_equal(open_as_large(f), 0);
        assert_int_equal(summary(f), right);
        flip(fd, at, 1);
    }
    (void)close(fd);
}

static void open_scrubbing(struct fixture *f)
{
    struct mvcc_options options = fixture_options(f);

    options.verify_max_bytes = 0;
    options.scrub_interval_ms = 60000;
    options.scrub_step_bytes = PAGE;
    options.scrub_pause_ms = 100;
    assert_int_equal(mvcc_open(&options, &f->m, NULL), 0);
}

/* Until a pass has ended or failed; returns the time. */
static uint64_t scrub(struct fixture *f, uint64_t now_ms, bool writes)
{
    uint64_t n_before = mvcc_figures(f->m)->n_scrubs;

    for (int i = 0; mvcc_figures(f->m)->n_scrubs == n_before && mvcc_failure(f->m) == 0; i++) {
        char key[32];

        assert_true(i < 2000);
        mvcc_tick(f->m, now_ms += 100);
        backend_inline_drain(&f->device);
        if (writes) {
            key_of(i * 37 % N_KEYS, key);
            fixture_put(f, key, "meanwhile");
            fixture_store(f);
        }
    }
    return now_ms;
}

TEST_WITH(test_scrub_is_paced_and_follows_writes, fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;
    uint64_t first_ms;

    fill(f);
    fixture_close(f);
    open_scrubbing(f);
    first_ms = scrub(f, 0, true);
    assert_true(first_ms > 10000 + 20 * 100); /* more than twenty pages, one at a time */
    assert_int_equal(mvcc_deadline_ms(f->m), 10100 + 60000);
    (void)scrub(f, first_ms, false);
    assert_int_equal(mvcc_failure(f->m), 0);
    assert_int_equal(mvcc_figures(f->m)->n_scrubs, 2);
}

/* A write that the disk has lost leaves a page whose records are all valid. */
TEST_WITH(test_scrub_finds_an_old_page, fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;
    uint8_t page[PAGE];
    uint8_t old[PAGE];
    char path[128];
    size_t len;
    int fd;

    fixture_put(f, "key", "value");
    assert_int_equal(mvcc_meta_put(f->m, BACKEND_AUTH, view_str("user"), view_str("old-hash")), 0);
    fixture_store(f);
    fd = open_file(f, path, &len);
    for (off_t at = 0; memmem(old, at > 0 ? PAGE : 0, "old-hash", 8) == NULL; at += PAGE) {
        assert_int_equal(pread(fd, old, PAGE, at), PAGE);
    }
    assert_int_equal(mvcc_meta_put(f->m, BACKEND_AUTH, view_str("user"), view_str("new-hash")), 0);
    fixture_store(f);
    assert_int_equal(open_as_large(f), 0);
    fixture_close(f);
    for (off_t at = 0; pread(fd, page, PAGE, at) == PAGE; at += PAGE) {
        if (memmem(page, PAGE, "new-hash", 8) != NULL) {
            store_le64(old, (uint64_t)at / PAGE);
            assert_int_equal(pwrite(fd, old, PAGE, at), PAGE);
        }
    }
    (void)close(fd);
    open_scrubbing(f);
    (void)scrub(f, 0, false);
    assert_int_equal(mvcc_failure(f->m), KVS_E_DAMAGED);
    assert_non_null(strstr(mvcc_damage(f->m), "has changed on disk"));
    assert_int_equal(open_as_large(f), KVS_E_DAMAGED); /* by the digests */
}
