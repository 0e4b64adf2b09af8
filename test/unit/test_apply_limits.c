/* Limits on what is under a prefix: who is refused, and that the count is right whatever happens.
 * test_apply_random compares counts of members that crash with those of members that do not. */
#include "apply_drive.h"
#include "test_base.h"

static int setup(void **state)
{
    static struct member m;

    member_init(&m);
    *state = &m;
    return 0;
}

static int teardown(void **state)
{
    member_fini(*state);
    return 0;
}

static int set(struct member *m, const char *prefix, int64_t max_keys, int64_t max_bytes)
{
    struct apply_entry e = {
        .kind = APPLY_LIMIT,
        .u.limit = {.prefix = view_str(prefix), .max_keys = max_keys, .max_bytes = max_bytes},
    };

    return member_apply(m, &e);
}

static const struct kvs_limit *at(struct member *m, size_t i)
{
    assert_true(i < apply_limits(m->apply)->n_items);
    return &apply_limits(m->apply)->items[i].is;
}

static int delete_range(struct member *m, const char *key, const char *end)
{
    struct apply_entry e = {.kind = APPLY_DELETE,
                            .u.del = {.key = view_str(key), .range_end = view_str(end)}};

    return member_apply(m, &e);
}

/* What was there counts; less is always allowed, also above the limit. */
TEST_WITH(test_keys, setup, teardown)
{
    struct member *m = *state;

    assert_int_equal(member_put(m, "/a/1", "x", 0), 0);
    assert_int_equal(member_put(m, "/a/2", "x", 0), 0);
    assert_int_equal(member_put(m, "/b/1", "x", 0), 0);
    assert_int_equal(set(m, "/a/", 3, 0), 0);
    assert_int_equal(at(m, 0)->keys, 2);
    assert_int_equal(member_put(m, "/a/3", "x", 0), 0);
    assert_int_equal(member_put(m, "/a/4", "x", 0), KVS_E_NO_SPACE);
    assert_string_equal(m->result.limit,
                        "etcdserver: mvcc: database space exceeded: at most 3 keys under \"/a/\"");
    assert_false(member_has_key(m, "/a/4"));
    assert_int_equal(member_put(m, "/a/3", "xyz", 0), 0); /* it is there already */
    assert_int_equal(member_put(m, "/b/4", "x", 0), 0);
    assert_int_equal(set(m, "/a/", 1, 0), 0);
    assert_int_equal(member_put(m, "/a/1", "y", 0), 0);
    assert_int_equal(delete_range(m, "/a/1", "/a/3"), 0);
    assert_int_equal(at(m, 0)->keys, 1);
    assert_int_equal(member_put(m, "/a/1", "x", 0), KVS_E_NO_SPACE);
    assert_int_equal(set(m, "/a/", 0, 0), 0);
    assert_int_equal(apply_limits(m->apply)->n_items, 0);
    assert_int_equal(member_put(m, "/a/1", "x", 0), 0);
}

TEST_WITH(test_bytes, setup, teardown)
{
    struct member *m = *state;

    assert_int_equal(set(m, "/a/", 0, 20), 0);
    assert_int_equal(member_put(m, "/a/1", "12345678", 0), 0); /* 12 */
    assert_int_equal(member_put(m, "/a/2", "12345", 0), KVS_E_NO_SPACE);
    assert_string_equal(
        m->result.limit,
        "etcdserver: mvcc: database space exceeded: at most 20 bytes under \"/a/\"");
    assert_int_equal(member_put(m, "/a/2", "1234", 0), 0);
    assert_int_equal(at(m, 0)->bytes, 20);
    assert_int_equal(member_put(m, "/a/1", "123456789", 0), KVS_E_NO_SPACE);
    assert_int_equal(member_put(m, "/a/1", "1", 0), 0);
    assert_int_equal(at(m, 0)->bytes, 13);
}

/* Keys of a lease that ends are no longer counted. */
TEST_WITH(test_leases, setup, teardown)
{
    struct member *m = *state;

    assert_int_equal(set(m, "", 2, 0), 0);
    assert_int_equal(member_grant(m, 7, 10), 0);
    assert_int_equal(member_put(m, "a", "", 7), 0);
    assert_int_equal(member_put(m, "b", "", 7), 0);
    assert_int_equal(member_put(m, "c", "", 0), KVS_E_NO_SPACE);
    assert_int_equal(member_revoke(m, 7, 0), 0);
    assert_int_equal(at(m, 0)->keys, 0);
    assert_int_equal(member_put(m, "c", "", 0), 0);
}

/* All of a transaction or nothing; only the branch that is taken counts. */
TEST_WITH(test_transactions, setup, teardown)
{
    struct member *m = *state;
    struct kvs_op two[] = {
        {.type = KVS_OP_PUT, .u.put = {.key = VIEW_LITERAL("k1"), .value = VIEW_LITERAL("v")}},
        {.type = KVS_OP_PUT, .u.put = {.key = VIEW_LITERAL("k2"), .value = VIEW_LITERAL("v")}},
    };
    struct apply_entry e = {.kind = APPLY_TXN, .u.txn = {.success = two, .n_success = 2}};

    assert_int_equal(set(m, "k", 1, 0), 0);
    assert_int_equal(member_apply(m, &e), KVS_E_NO_SPACE);
    assert_non_null(strstr(m->result.limit, "at most 1 keys under \"k\""));
    assert_int_equal(at(m, 0)->keys, 0);
    e.u.txn = (struct kvs_txn_req){.failure = two, .n_failure = 2};
    assert_int_equal(member_apply(m, &e), 0);
    e.u.txn = (struct kvs_txn_req){.success = two, .n_success = 1};
    assert_int_equal(member_apply(m, &e), 0);
    assert_int_equal(at(m, 0)->keys, 1);
}

/* From the file and from the log the same limits and counts come back. */
TEST_WITH(test_restart, setup, teardown)
{
    struct member *m = *state;
    char key[600];
    uint64_t hash;

    assert_int_equal(set(m, "/", 100, 0), 0);
    assert_int_equal(set(m, "/a", 100, 5000), 0);
    assert_int_equal(member_put(m, "/a/1", "value", 0), 0);
    memset(key, 'a', sizeof key);
    key[0] = '/';
    key[sizeof key - 1] = '\0';
    assert_int_equal(member_put(m, key, "long keys are stored in another way", 0), 0);
    assert_int_equal(member_put(m, "/b", "", 0), 0);
    hash = member_hash(m);
    member_store(m);
    member_crash(m);
    assert_true(member_hash(m) == hash);
    assert_int_equal(at(m, 0)->keys, 3);
    assert_int_equal(at(m, 1)->keys, 2);
    assert_int_equal(at(m, 1)->bytes, 4 + 5 + 599 + 35);
}

TEST_WITH(test_too_many, setup, teardown)
{
    struct member *m = *state;
    char prefix[16];

    for (int i = 0; i < LIMITS_MAX; i++) {
        (void)snprintf(prefix, sizeof prefix, "/%d/", i);
        assert_int_equal(set(m, prefix, 1, 0), 0);
    }
    assert_int_equal(set(m, "/more/", 1, 0), KVS_E_TOO_MANY_REQUESTS);
    assert_int_equal(set(m, "/7/", 2, 0), 0);
    assert_int_equal(set(m, "/7/", 0, 0), 0);
    assert_int_equal(set(m, "/more/", 1, 0), 0);
}

TEST_WITH(test_what_cannot_be, setup, teardown)
{
    static const struct kvs_limit bad[] = {
        {.prefix = VIEW_LITERAL("a"), .max_keys = -1},
        {.prefix = VIEW_LITERAL("a"), .max_bytes = -1},
        {.user = VIEW_LITERAL("ann"), .max_writes = -1},
        {.user = VIEW_LITERAL("ann"), .max_keys = 1},
        {.user = VIEW_LITERAL("ann"), .prefix = VIEW_LITERAL("a"), .max_writes = 1},
    };
    struct member *m = *state;

    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        struct apply_entry e = {.kind = APPLY_LIMIT, .u.limit = bad[i]};

        assert_int_equal(apply_encode(&e, &m->bytes), KVS_E_INVALID);
    }
}
