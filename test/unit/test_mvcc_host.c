/* What the store's map means for the process around it: SIGBUS, and address space. The tests open
 * the store themselves, since cmocka sets its own handler between a setup and its test. */
#include "mvcc_fixture.h"

#include <errno.h>
#include <lmdb.h>
#include <signal.h>
#include <sys/mman.h>

#include "test_base.h"

static size_t address_space = SIZE_MAX;
static int refusal;
static volatile sig_atomic_t n_signals;
static struct fixture *cut_in_put;
static MDB_env *volatile abandoned; /* so that it does not count as a leak */

static void cut(const struct fixture *f)
{
    char path[128];

    (void)snprintf(path, sizeof path, "%s/data.mdb", f->dir);
    assert_int_equal(truncate(path, 0), 0);
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
int __real_mdb_env_set_mapsize(MDB_env *env, size_t bytes);
int __wrap_mdb_env_set_mapsize(MDB_env *env, size_t bytes);
int __real_mdb_env_open(MDB_env *env, const char *path, unsigned flags, mode_t mode);
int __wrap_mdb_env_open(MDB_env *env, const char *path, unsigned flags, mode_t mode);
void *__real_mmap(void *at, size_t bytes, int protection, int flags, int fd, off_t offset);
void *__wrap_mmap(void *at, size_t bytes, int protection, int flags, int fd, off_t offset);

int __real_mdb_cursor_put(MDB_cursor *cursor, MDB_val *key, MDB_val *value, unsigned flags);
int __wrap_mdb_cursor_put(MDB_cursor *cursor, MDB_val *key, MDB_val *value, unsigned flags);

static size_t map_bytes;

int __wrap_mdb_cursor_put(MDB_cursor *cursor, MDB_val *key, MDB_val *value, unsigned flags)
{
    if (cut_in_put != NULL) {
        abandoned = mdb_txn_env(mdb_cursor_txn(cursor));
        cut(cut_in_put);
        cut_in_put = NULL;
    }
    return __real_mdb_cursor_put(cursor, key, value, flags);
}

int __wrap_mdb_env_set_mapsize(MDB_env *env, size_t bytes)
{
    map_bytes = bytes;
    return __real_mdb_env_set_mapsize(env, bytes);
}

int __wrap_mdb_env_open(MDB_env *env, const char *path, unsigned flags, mode_t mode)
{
    return map_bytes > address_space ? refusal : __real_mdb_env_open(env, path, flags, mode);
}

void *__wrap_mmap(void *at, size_t bytes, int protection, int flags, int fd, off_t offset)
{
    return bytes > address_space ? MAP_FAILED
                                 : __real_mmap(at, bytes, protection, flags, fd, offset);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static int defragment(struct fixture *f)
{
    uint64_t ticket = mvcc_shrink(f->m);
    int err;

    backend_inline_drain(&f->device);
    assert_true(mvcc_has_shrunk(f->m, ticket, &err));
    return err;
}

/* The sanitizers rule out a real limit. valgrind refuses with EINVAL. */
TEST(test_little_address_space)
{
    struct fixture *f;

    assert_int_equal(fixture_setup((void **)&f), 0);
    fixture_put(f, "k", "v");
    for (int i = 0; i < 2; i++) {
        refusal = i == 0 ? ENOMEM : EINVAL;
        address_space = 200 << 20;
        assert_int_equal(defragment(f), 0);
        address_space = 20 << 20;
        assert_int_equal(defragment(f), KVS_E_NOMEM);
        assert_int_equal(mvcc_failure(f->m), 0);
        assert_string_equal(fixture_get(f, "k", 0), "v");
    }
    address_space = SIZE_MAX;
    assert_int_equal(fixture_teardown((void **)&f), 0);
}

static void count_signal(int number)
{
    n_signals += number == SIGBUS;
}

TEST(test_the_host_keeps_its_life_and_its_handler)
{
    struct fixture *f;
    struct mvcc_read r;
    struct kvs_kv kv;

    (void)signal(SIGBUS, count_signal);
    assert_int_equal(fixture_setup((void **)&f), 0);
    fixture_put(f, "k", "v");
    fixture_store(f);
    assert_int_equal(raise(SIGBUS), 0);
    cut(f);
    mvcc_read_begin(f->m, &r);
    assert_int_equal(mvcc_get(&r, view_str("k"), 0, &kv), KVS_E_DAMAGED);
    mvcc_read_end(&r);
    assert_int_equal(fixture_teardown((void **)&f), 0);
    assert_int_equal(n_signals, 1);
    assert_true(signal(SIGBUS, SIG_DFL) == count_signal);
}

TEST(test_a_value_that_vanishes_after_its_check_is_not_confirmed)
{
    static char value[10000];
    struct fixture *f;
    struct mvcc_read r;
    struct kvs_kv kv;

    memset(value, 'x', sizeof value - 1);
    assert_int_equal(fixture_setup((void **)&f), 0);
    fixture_put(f, "k", value);
    fixture_store(f);
    mvcc_read_begin(f->m, &r);
    assert_int_equal(mvcc_confirm(f->m, mvcc_get(&r, view_str("k"), 0, &kv)), 0);
    cut(f);
    assert_false(view_equal(kv.value, view_str(value)));
    assert_int_equal(mvcc_confirm(f->m, 0), KVS_E_DAMAGED);
    mvcc_read_end(&r);
    assert_int_equal(fixture_teardown((void **)&f), 0);
}

TEST(test_pages_vanish_while_lmdb_writes)
{
    struct fixture *f;

    assert_int_equal(fixture_setup((void **)&f), 0);
    fixture_put(f, "k", "1");
    fixture_store(f);
    fixture_put(f, "k", "2");
    cut_in_put = f;
    mvcc_flush(f->m);
    backend_inline_drain(&f->device);
    assert_non_null(abandoned);
    assert_int_equal(mvcc_failure(f->m), KVS_E_DAMAGED);
    assert_int_equal(fixture_teardown((void **)&f), 0);
}
