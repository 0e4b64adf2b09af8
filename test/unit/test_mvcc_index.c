/* What format 2 does differently: long chains of versions, lists, deletions of large ranges. */
#include "mvcc_fixture.h"

#include "backend/backend_int.h"
#include "mvcc/index.h"
#include "test_base.h"

enum { N_VERSIONS = 20000, N_KEYS = 20000 };

/* Reads of the history that finding the version at `rev` takes, counted along the links. */
static int steps_to(struct backend_txn *txn, struct rev at, kvs_revision rev)
{
    int n = 0;

    for (; at.main > rev; n++) {
        struct links links;
        struct record r;

        assert_int_equal(version_read(txn, at, &r, &links), 0);
        at = links.skip.main > rev ? links.skip : links.parent;
    }
    return n;
}

TEST_WITH(test_old_versions_of_a_busy_key_are_near, fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;
    struct backend *b = mvcc_backend_ref(f->m);
    struct backend_txn *txn;
    char value[16];

    for (int rev = 2; rev <= N_VERSIONS; rev++) {
        (void)snprintf(value, sizeof value, "%d", rev);
        fixture_put(f, "busy", value);
        if (rev % 3001 == 0) {
            fixture_store(f);
        }
    }
    fixture_store(f);
    assert_int_equal(backend_read_begin(b, &txn), 0);
    for (int rev = 2; rev <= N_VERSIONS; rev += 97) {
        (void)snprintf(value, sizeof value, "%d", rev);
        assert_string_equal(fixture_get(f, "busy", rev), value);
        assert_in_range(steps_to(txn, (struct rev){N_VERSIONS, 0}, rev), 0, 200);
    }
    backend_end(txn);
    backend_unref(b);
}

static void put_scattered(struct fixture *f)
{
    char key[16];

    for (int i = 0; i < N_KEYS; i++) {
        (void)snprintf(key, sizeof key, "k%05d", i * 7919 % N_KEYS);
        fixture_put(f, key, key);
    }
    fixture_store(f);
}

/* Lists are right without this, too, but take twice as long. */
TEST_WITH(test_all_values_are_located, fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;
    struct backend *b = mvcc_backend_ref(f->m);
    struct record records[BACKEND_LOCATE_MAX] = {0};
    struct backend_place places[BACKEND_LOCATE_MAX];
    struct backend_txn *txn;

    put_scattered(f);
    assert_int_equal(backend_read_begin(b, &txn), 0);
    for (int i = 0; i < N_KEYS; i += BACKEND_LOCATE_MAX) {
        for (int k = 0; k < BACKEND_LOCATE_MAX; k++) {
            records[k].mod.main = 2 + (i + k) * 7919 % N_KEYS;
        }
        records_locate(txn, records, BACKEND_LOCATE_MAX, NULL, places);
        for (int k = 0; k < BACKEND_LOCATE_MAX; k++) {
            uint8_t key[RECORD_REV_BYTES];

            record_rev_encode(records[k].mod, key);
            assert_non_null(places[k].node);
            assert_memory_equal(places[k].node + 8, key, sizeof key);
        }
    }
    backend_end(txn);
    backend_unref(b);
}

/* Lists the keys of put_scattered. Returns how many values were not read through the map. */
static int count_copied_values(struct fixture *f)
{
    BUF(scratch);
    struct mvcc_read read;
    struct mvcc_iter *it;
    struct kvs_kv kv;
    int n = 0;

    mvcc_read_begin(f->m, &read);
    assert_int_equal(mvcc_iter_open(&read, view_str("k"), view_str("l"), 0, &it), 0);
    mvcc_iter_use_scratch(it, &scratch);
    for (int i = 0; i < N_KEYS; i++) {
        char key[16];

        (void)snprintf(key, sizeof key, "k%05d", i);
        assert_int_equal(mvcc_iter_next(it, &kv), 0);
        assert_true(view_equal_str(kv.key, key) && view_equal_str(kv.value, key));
        n += (uintptr_t)kv.value.data - (uintptr_t)scratch.data < scratch.capacity;
    }
    assert_int_equal(mvcc_iter_next(it, &kv), KVS_E_NOT_FOUND);
    mvcc_iter_close(it);
    mvcc_read_end(&read);
    return n;
}

TEST_WITH(test_a_list_copies_what_cannot_stay_mapped, fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;
    struct backend *b = mvcc_backend_ref(f->m);

    put_scattered(f);
    assert_int_equal(count_copied_values(f), 0);
    b->scan_overflowed = true;
    assert_in_range(count_copied_values(f), N_KEYS / 2, N_KEYS);
    backend_unref(b);
}

TEST_WITH(test_a_large_range_needs_no_memory_for_its_keys, fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;
    struct backend_size file;
    size_t overlay_bytes;
    uint64_t hash;

    put_scattered(f);
    assert_int_equal(fixture_delete(f, "k00001", "l"), N_KEYS - 1);
    assert_true(f->commit.swept);
    fixture_put(f, "k00002", "again");
    mvcc_get_size(f->m, &file, &overlay_bytes);
    assert_in_range(overlay_bytes, 0, 16 << 10);
    hash = fixture_hash(f, 0).hash;
    for (int stored = 0; stored < 2; stored++) {
        assert_string_equal(fixture_get(f, "k00000", 0), "k00000");
        assert_null(fixture_get(f, "k00001", 0));
        assert_string_equal(fixture_get(f, "k00001", N_KEYS + 1), "k00001");
        assert_string_equal(fixture_get(f, "k00002", 0), "again");
        fixture_store(f);
    }
    assert_int_equal(fixture_hash(f, 0).hash, hash);
}

TEST_WITH(test_previous_values_are_read_on_demand, fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;
    const struct kvs_put_req put = {.key = VIEW_LITERAL("b"), .prev_kv = true};
    struct kvs_put_resp resp;

    fixture_put(f, "a", "first");
    fixture_put(f, "b", "other");
    fixture_store(f);
    mvcc_want_prev_values(f->m, false);
    fixture_put(f, "a", "second");
    assert_null(f->commit.events[0].prev_kv.value.data);
    assert_int_equal(f->commit.events[0].prev_kv.value.len, 5);
    assert_int_equal(fixture_put_req(f, &put, &resp), 0);
    assert_true(view_equal_str(resp.prev_kv.value, "other"));
}
