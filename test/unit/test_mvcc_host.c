/* What the store's map means for the process around it: SIGBUS, and address space. */
#include "mvcc_fixture.h"

#include <errno.h>
#include <lmdb.h>
#include <signal.h>
#include <sys/mman.h>

#include "test_base.h"

static size_t address_space = SIZE_MAX;
static int refusal;
static volatile sig_atomic_t n_signals;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
int __real_mdb_env_set_mapsize(MDB_env *env, size_t bytes);
int __wrap_mdb_env_set_mapsize(MDB_env *env, size_t bytes);
int __real_mdb_env_open(MDB_env *env, const char *path, unsigned flags, mode_t mode);
int __wrap_mdb_env_open(MDB_env *env, const char *path, unsigned flags, mode_t mode);
void *__real_mmap(void *at, size_t bytes, int protection, int flags, int fd, off_t offset);
void *__wrap_mmap(void *at, size_t bytes, int protection, int flags, int fd, off_t offset);

static size_t map_bytes;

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
TEST_WITH(test_little_address_space, fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;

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
    char path[128];

    (void)signal(SIGBUS, count_signal);
    assert_int_equal(fixture_setup((void **)&f), 0);
    fixture_put(f, "k", "v");
    fixture_store(f);
    assert_int_equal(raise(SIGBUS), 0);
    (void)snprintf(path, sizeof path, "%s/data.mdb", f->dir);
    assert_int_equal(truncate(path, 0), 0);
    mvcc_read_begin(f->m, &r);
    assert_int_equal(mvcc_get(&r, view_str("k"), 0, &kv), KVS_E_DAMAGED);
    mvcc_read_end(&r);
    assert_int_equal(fixture_teardown((void **)&f), 0);
    assert_int_equal(n_signals, 1);
    assert_true(signal(SIGBUS, SIG_DFL) == count_signal);
}
