/* Authentication where entries are applied: each operation of an entry is looked at, on the state
 * that it meets, and users, roles and logins are there again after a crash. */
#include "test_base.h"

#include "apply_drive.h"
#include "base/view.h"

#define ALONE                                                                                      \
    (struct kvs_view)                                                                              \
    {                                                                                              \
        "", 0                                                                                      \
    }

static int change(struct member *m, const struct auth_change *c, const char *user)
{
    struct apply_entry e = {.kind = APPLY_AUTH, .request_id = 1, .u.auth = *c};

    if (user != NULL) {
        e.caller = (struct auth_caller){AUTH_CALLER_USER, view_str(user), UINT64_MAX};
    }
    return member_apply(m, &e);
}

static void name(struct member *m, int op, const char *user, const char *role)
{
    struct auth_change c = {.op = op, .user = view_str(user), .role = view_str(role)};

    assert_int_equal(change(m, &c, "root"), 0);
}

static void grant(struct member *m, const char *key, int type)
{
    struct auth_change c = {.op = KVS_AUTH_ROLE_GRANT,
                            .role = view_str("app"),
                            .has_perm = true,
                            .perm = {type, view_str(key), ALONE}};

    assert_int_equal(change(m, &c, "root"), 0);
}

/* bob reads and writes "mine", writes "drop" and reads "look"; lease 7 holds root's key "his". */
static int setup(void **state)
{
    struct member *m = calloc(1, sizeof *m);

    assert_non_null(m);
    member_init(m);
    assert_int_equal(member_grant(m, 7, 100), 0);
    assert_int_equal(member_grant(m, 8, 100), 0);
    assert_int_equal(member_put(m, "his", "1", 7), 0);
    assert_int_equal(member_put(m, "drop", "1", 0), 0);
    name(m, KVS_AUTH_USER_ADD, "root", "");
    name(m, KVS_AUTH_USER_GRANT_ROLE, "root", "root");
    name(m, KVS_AUTH_USER_ADD, "bob", "");
    name(m, KVS_AUTH_ROLE_ADD, "", "app");
    name(m, KVS_AUTH_USER_GRANT_ROLE, "bob", "app");
    grant(m, "mine", KVS_PERM_READWRITE);
    grant(m, "drop", KVS_PERM_WRITE);
    grant(m, "look", KVS_PERM_READ);
    name(m, KVS_AUTH_ENABLE, "", "");
    *state = m;
    return 0;
}

static int teardown(void **state)
{
    struct member *m = *state;

    apply_check(m->apply);
    member_fini(m);
    free(m);
    return 0;
}

static int apply_as(struct member *m, const char *user, struct apply_entry *e)
{
    e->request_id = 5;
    e->caller = (struct auth_caller){AUTH_CALLER_USER, view_str(user),
                                     auth_state(apply_auth_store(m->apply))->revision};
    return member_apply(m, e);
}

static struct kvs_op put(const char *key, bool prev_kv, kvs_lease_id lease)
{
    return (struct kvs_op){.type = KVS_OP_PUT,
                           .u.put = {.key = view_str(key), .prev_kv = prev_kv, .lease = lease}};
}

static struct kvs_op range(const char *key)
{
    return (struct kvs_op){.type = KVS_OP_RANGE, .u.range = {.key = view_str(key)}};
}

static struct kvs_op drop(const char *key, bool prev_kv)
{
    return (struct kvs_op){.type = KVS_OP_DELETE, .u.del = {view_str(key), ALONE, prev_kv}};
}

/* Each operation alone, in either branch of a transaction, and in one inside of another. */
TEST_WITH(test_every_place_of_an_operation, setup, teardown)
{
    struct member *m = *state;
    const struct {
        struct kvs_op op;
        int answer;
    } rows[] = {
        {put("mine", true, 0), 0},
        {put("mine", false, 8), 0},
        {put("mine", false, 7), KVS_E_PERMISSION_DENIED}, /* would decide about "his" */
        {put("drop", false, 0), 0},
        {put("drop", true, 0), KVS_E_PERMISSION_DENIED}, /* would read it */
        {put("look", false, 0), KVS_E_PERMISSION_DENIED},
        {range("look"), 0},
        {range("mine"), 0},
        {range("drop"), KVS_E_PERMISSION_DENIED},
        {drop("drop", false), 0},
        {drop("drop", true), KVS_E_PERMISSION_DENIED},
        {drop("his", false), KVS_E_PERMISSION_DENIED},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct kvs_op op = rows[i].op;
        struct kvs_op write = put("mine", false, 0);
        struct kvs_txn_req inner = {.failure = &op, .n_failure = 1};
        struct kvs_op nested = {.type = KVS_OP_TXN, .u.txn = &inner};
        struct apply_entry taken = {.kind = APPLY_TXN, .u.txn = {.success = &op, .n_success = 1}};
        struct apply_entry other = {
            .kind = APPLY_TXN,
            .u.txn = {.success = &write, .n_success = 1, .failure = &op, .n_failure = 1}};
        struct apply_entry deep = {.kind = APPLY_TXN,
                                   .u.txn = {.success = &nested, .n_success = 1}};
        struct apply_entry alone = {.kind = APPLY_PUT, .u.put = op.u.put};

        if (op.type == KVS_OP_DELETE) {
            alone = (struct apply_entry){.kind = APPLY_DELETE, .u.del = op.u.del};
        }
        if (op.type != KVS_OP_RANGE) {
            assert_int_equal(apply_as(m, "bob", &alone), rows[i].answer);
        }
        assert_int_equal(apply_as(m, "bob", &taken), rows[i].answer);
        assert_int_equal(apply_as(m, "bob", &other), rows[i].answer);
        assert_int_equal(apply_as(m, "bob", &deep), rows[i].answer);
        assert_int_equal(apply_as(m, "root", &deep), 0);
    }
}

TEST_WITH(test_compares_read, setup, teardown)
{
    struct member *m = *state;
    struct kvs_op write = put("mine", false, 0);
    struct kvs_compare compare = {.key = view_str("look"), .range_end = view_make("", 1)};
    struct apply_entry e = {.kind = APPLY_TXN, .u.txn = {&compare, 1, &write, 1, NULL, 0}};

    assert_int_equal(apply_as(m, "bob", &e), KVS_E_PERMISSION_DENIED);
    compare.range_end = ALONE;
    assert_int_equal(apply_as(m, "bob", &e), 0);
}

TEST_WITH(test_who_may_do_the_rest, setup, teardown)
{
    struct member *m = *state;
    struct {
        struct apply_entry e;
        int bob;
    } rows[] = {
        {{.kind = APPLY_COMPACT, .u.compact.revision = 2}, KVS_E_PERMISSION_DENIED},
        {{.kind = APPLY_ALARM, .u.alarm = {true, KVS_ALARM_NOSPACE, 1}}, KVS_E_PERMISSION_DENIED},
        {{.kind = APPLY_LEASE_GRANT, .u.lease_grant = {10, 99}}, 0},
        {{.kind = APPLY_LEASE_REVOKE, .u.lease_revoke = {.id = 7}}, KVS_E_PERMISSION_DENIED},
        {{.kind = APPLY_LEASE_REVOKE, .u.lease_revoke = {.id = 8}}, 0},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct apply_entry nobody = rows[i].e;

        nobody.request_id = 5;
        assert_int_equal(member_apply(m, &nobody), KVS_E_USER_EMPTY);
        assert_int_equal(apply_as(m, "bob", &rows[i].e), rows[i].bob);
    }
    /* The members' own: nobody asked for them. */
    assert_int_equal(member_revoke(m, 7, m->term), 0);
    assert_false(member_has_key(m, "his"));
}

/* A full store refuses less than a missing right does: it must not hide that. */
TEST_WITH(test_alarms_do_not_open_doors, setup, teardown)
{
    struct member *m = *state;
    struct apply_entry off = {.kind = APPLY_AUTH, .u.auth.op = KVS_AUTH_DISABLE};
    struct apply_entry del = {.kind = APPLY_DELETE, .u.del = {.key = view_str("his")}};
    struct apply_entry write = {.kind = APPLY_PUT, .u.put = {.key = view_str("his")}};

    assert_int_equal(member_alarm(m, true, KVS_ALARM_NOSPACE, 1), 0);
    assert_int_equal(apply_as(m, "bob", &off), KVS_E_PERMISSION_DENIED);
    assert_int_equal(apply_as(m, "bob", &del), KVS_E_PERMISSION_DENIED);
    assert_int_equal(apply_as(m, "bob", &write), KVS_E_PERMISSION_DENIED);
    assert_int_equal(apply_as(m, "root", &write), KVS_E_NO_SPACE);
}

/* Allowed when it was proposed, but not any more. */
TEST_WITH(test_entries_from_before_a_change, setup, teardown)
{
    struct member *m = *state;
    struct apply_entry e = {.kind = APPLY_PUT, .request_id = 5, .u.put = {.key = view_str("mine")}};

    e.caller = (struct auth_caller){AUTH_CALLER_USER, view_str("bob"),
                                    auth_state(apply_auth_store(m->apply))->revision};
    assert_int_equal(member_apply(m, &e), 0);
    name(m, KVS_AUTH_USER_REVOKE_ROLE, "bob", "app");
    assert_int_equal(member_apply(m, &e), KVS_E_AUTH_OLD_REVISION);
    assert_int_equal(apply_as(m, "bob", &e), KVS_E_PERMISSION_DENIED);
}

static int count_guards(void *ctx, struct kvs_view key, struct kvs_view value)
{
    int *n = ctx;

    (void)value;
    /* Versions without authentication refuse a store with a letter that they do not know. */
    *n += key.len == 9 && *(const char *)key.data == 'a';
    return 0;
}

TEST_WITH(test_after_a_crash, setup, teardown)
{
    struct member *m = *state;
    uint8_t id[AUTH_TOKEN_BYTES] = {1, 2, 3};
    struct auth_change in = {.op = KVS_AUTH_AUTHENTICATE,
                             .user = view_str("bob"),
                             .token = {id, sizeof id},
                             .checked = auth_state(apply_auth_store(m->apply))->revision,
                             .expires_ms = 1000};
    struct apply_entry e = {.kind = APPLY_PUT, .u.put = {.key = view_str("look")}};
    uint64_t hash;
    int guards = 0;

    assert_int_equal(change(m, &in, NULL), 0);
    hash = member_hash(m);
    member_store(m);
    member_crash(m);
    assert_true(member_hash(m) == hash);
    assert_int_equal(mvcc_meta_scan(m->store, BACKEND_MEMBERS, count_guards, &guards), 0);
    assert_int_equal(guards, 1);
    assert_non_null(auth_check_token(apply_auth_store(m->apply), id, 999));
    assert_int_equal(apply_as(m, "bob", &e), KVS_E_PERMISSION_DENIED);
    e.u.put.key = view_str("mine");
    assert_int_equal(apply_as(m, "bob", &e), 0);
    name(m, KVS_AUTH_DISABLE, "", "");
    member_store(m);
    member_crash(m);
    guards = 0;
    assert_int_equal(mvcc_meta_scan(m->store, BACKEND_MEMBERS, count_guards, &guards), 0);
    assert_int_equal(guards, 0);
    assert_int_equal(member_put(m, "his", "2", 0), 0);
    assert_int_equal(auth_user_count(apply_auth_store(m->apply)), 2);
}
