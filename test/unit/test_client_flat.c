/* What the tests of the Python package cannot see of the flat API: memory, and the descriptor. */
#include "test_base.h"

#include <poll.h>

#include "base/alloc.h"
#include "client/flat_int.h"

enum { WAIT_MS = 60000 };

static struct kvs_db *open_store(void)
{
    struct kvs_db *db = kvs_db_new();

    kvs_db_set(db, "in-memory", "true");
    kvs_db_set(db, "call_timeout_ms", "60000");
    assert_int_equal(kvs_db_open(db, WAIT_MS), 0);
    return db;
}

static void put(struct kvs_db *db)
{
    assert_int_equal(kvs_call_finish(kvs_db_put(db, "k", 1, "v", 1, 0)), KVS_DONE);
}

static bool is_readable(struct kvs_db *db, int timeout_ms)
{
    return poll(&(struct pollfd){.fd = kvs_db_fd(db), .events = POLLIN}, 1, timeout_ms) == 1;
}

enum { N_KINDS = 7 };

static void start_each_kind(struct kvs_db *db, struct kvs_call *calls[N_KINDS])
{
    calls[0] = kvs_db_range(db, NULL, 0, NULL, KVS_PREFIX, 0, 0);
    calls[1] = kvs_db_status(db);
    calls[2] = kvs_db_lease_grant(db, 600);
    calls[3] = kvs_db_watch(db, "k", 1, NULL, KVS_PREFIX, 1);
    calls[4] = kvs_db_events(db);
    calls[5] = kvs_db_lease_keep(db, 600);
    calls[6] = kvs_db_lock(db, "lock", 4, 600);
}

TEST(a_refused_option_keeps_the_store_closed)
{
    struct kvs_db *db = kvs_db_new();
    struct kvs_call *calls[N_KINDS];

    assert_int_equal(kvs_db_set(db, "join_secret", NULL), KVS_E_INVALID);
    kvs_db_set(db, "in_memory", "true");
    assert_int_equal(kvs_db_open(db, 0), KVS_E_INVALID);
    assert_string_equal(kvs_db_error(db), "cannot set the option join_secret: the value is NULL");
    start_each_kind(db, calls);
    for (size_t i = 0; i < N_KINDS; i++) {
        assert_int_equal(kvs_call_finish(calls[i]), KVS_E_CLOSED);
    }
    kvs_db_close(db);
}

TEST(an_event_loop_gets_a_row_of_each_kind)
{
    struct kvs_db *db = open_store();
    struct kvs_call *calls[N_KINDS];

    put(db);
    assert_false(is_readable(db, 0));
    start_each_kind(db, calls);
    for (size_t i = 0; i < N_KINDS; i++) {
        kvs_call_notify(calls[i], i + 1);
    }
    for (size_t left = N_KINDS; left > 0;) {
        uint64_t tag;

        assert_true(is_readable(db, WAIT_MS));
        tag = kvs_db_ready(db); /* only one in each turn */
        if (tag != 0 && kvs_call_step(calls[tag - 1], 0) == KVS_ROW) {
            kvs_call_free(calls[tag - 1]);
            left--;
        }
    }
    put(db);
    assert_int_equal(kvs_db_ready(db), 0);
    assert_false(is_readable(db, 0));
    kvs_db_close(db);
}

TEST(a_slow_reader_costs_little_memory_and_loses_nothing)
{
    struct kvs_db *db = open_store();
    struct kvs_call *watch = kvs_db_watch(db, "k", 1, NULL, 0, 0);

    assert_int_equal(kvs_call_step(watch, WAIT_MS), KVS_ROW);
    assert_int_equal(kvs_call_int(watch, KVS_FIELD_TYPE), KVS_TYPE_STARTED);
    for (int i = 0; i < 200; i++) {
        put(db);
    }
    assert_true(atomic_load(&watch->n_batches) <= FLAT_WATCH_BATCHES_MAX);
    for (int i = 0; i < 200; i++) {
        assert_int_equal(kvs_call_step(watch, WAIT_MS), KVS_ROW);
        assert_int_equal(kvs_call_int(watch, KVS_FIELD_VERSION), i + 1);
    }
    assert_int_equal(kvs_call_finish(watch), KVS_DONE);
    kvs_db_close(db);
}

/* Each round closes the store when the calls have got further. */
TEST(calls_outlive_their_store)
{
    for (int round = 0; round < 5; round++) {
        struct kvs_db *db = open_store();
        struct kvs_call *kept[N_KINDS];
        struct kvs_call *freed[N_KINDS];

        start_each_kind(db, kept);
        start_each_kind(db, freed);
        for (int i = 0; i < round; i++) {
            put(db);
        }
        for (size_t i = 0; i < N_KINDS; i++) {
            kvs_call_notify(kept[i], 1);
            kvs_call_free(freed[i]);
        }
        kvs_db_close(db);
        for (size_t i = 0; i < N_KINDS; i++) {
            int outcome = kvs_call_finish(kept[i]);

            assert_true(outcome == KVS_E_CANCELED || outcome == KVS_E_CLOSED ||
                        (outcome == KVS_DONE && i < 3));
        }
    }
}

static atomic_long until_failure;
static _Thread_local bool may_fail; /* a node without memory stops, so its threads are spared */

static void *failing_realloc(void *ctx, void *old, size_t size)
{
    (void)ctx;
    return may_fail && atomic_fetch_sub(&until_failure, 1) == 1 ? NULL : realloc(old, size);
}

static void failing_free(void *ctx, void *memory)
{
    (void)ctx;
    free(memory);
}

static void mark_thread(struct client_task *task)
{
    (void)task;
    may_fail = true;
}

TEST(each_allocation_fails_once)
{
    static const struct kvs_allocator failing = {.realloc = failing_realloc, .free = failing_free};
    struct client_task mark = {.run = mark_thread};
    struct kvs_call *calls[N_KINDS];
    struct kvs_db *db;
    long n = 0;

    kvs_alloc_set(&failing);
    db = open_store();
    may_fail = true;
    assert_int_equal(client_submit(kvs_db_client(db), &mark), 0);
    put(db);
    do {
        /* A lock whose release has failed is still held. */
        assert_int_equal(kvs_call_finish(kvs_db_delete(db, "lock", 4, NULL, KVS_PREFIX)), KVS_DONE);
        atomic_store(&until_failure, ++n);
        start_each_kind(db, calls);
        for (size_t i = 0; i < N_KINDS; i++) {
            int first = kvs_call_step(calls[i], WAIT_MS);
            int outcome = kvs_call_finish(calls[i]);

            assert_true(first == KVS_ROW || first == KVS_E_NOMEM);
            assert_true(outcome == KVS_DONE || outcome == KVS_E_NOMEM);
        }
    } while (atomic_exchange(&until_failure, 0) <= 0);
    assert_true(n > 2 * N_KINDS);
    kvs_db_close(db);
    kvs_alloc_set(NULL);
}
