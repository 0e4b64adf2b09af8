/* Users, roles and who may do what, as rows of a table: a change or a question, and its answer. */
#include "test_base.h"

#include <string.h>

#include "auth_drive.h"

#define ALONE VIEW_LITERAL("")
#define OPEN  VIEW_LITERAL("\0")

static int setup(void **state)
{
    *state = auth_store_new();
    return *state == NULL;
}

static int teardown(void **state)
{
    auth_store_free(*state);
    return 0;
}

struct row {
    int op;
    const char *a;
    const char *b;
    int answer;
    int steps; /* of the auth revision */
};

static void run_rows(struct auth_store *s, const struct row *rows, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        uint64_t before = auth_state(s)->revision;
        int answer = change(s, rows[i].op, rows[i].a, rows[i].b);

        if (answer != rows[i].answer ||
            auth_state(s)->revision != before + (uint64_t)rows[i].steps) {
            fail_msg("row %zu (%d %s %s): %s, %d steps", i, rows[i].op, rows[i].a, rows[i].b,
                     kvs_err_name(answer), (int)(auth_state(s)->revision - before));
        }
    }
}

#define RUN(s, rows) run_rows((s), (rows), sizeof(rows) / sizeof(rows)[0])

TEST_WITH(test_changes, setup, teardown)
{
    static const struct row off[] = {
        {KVS_AUTH_ENABLE, "", "", KVS_E_AUTH_NO_ROOT_USER, 0},
        {KVS_AUTH_DISABLE, "", "", 0, 0},
        {KVS_AUTH_USER_ADD, "", "", KVS_E_USER_EMPTY, 0},
        {KVS_AUTH_USER_ADD, "root", "", 0, 1},
        {KVS_AUTH_USER_ADD, "root", "", KVS_E_USER_EXISTS, 0},
        {KVS_AUTH_ENABLE, "", "", KVS_E_AUTH_NO_ROOT_ROLE, 0},
        {KVS_AUTH_USER_GRANT_ROLE, "root", "root", 0, 1}, /* the role need not exist */
        {KVS_AUTH_USER_GRANT_ROLE, "root", "root", 0, 0},
        {KVS_AUTH_USER_GRANT_ROLE, "root", "none", KVS_E_ROLE_NOT_FOUND, 0},
        {KVS_AUTH_USER_GRANT_ROLE, "none", "root", KVS_E_USER_NOT_FOUND, 0},
        {KVS_AUTH_ROLE_ADD, "", "", KVS_E_ROLE_EMPTY, 0},
        {KVS_AUTH_ROLE_ADD, "app", "", 0, 1},
        {KVS_AUTH_ROLE_ADD, "app", "", KVS_E_ROLE_EXISTS, 0},
        {KVS_AUTH_ROLE_ADD, "root", "", 0, 1},
        {KVS_AUTH_USER_ADD, "bob", "", 0, 1},
        {KVS_AUTH_USER_REVOKE_ROLE, "bob", "app", KVS_E_ROLE_NOT_GRANTED, 0},
        {KVS_AUTH_USER_GRANT_ROLE, "bob", "app", 0, 1},
        {KVS_AUTH_USER_CHANGE_PASSWORD, "bob", "", 0, 1},
        {KVS_AUTH_USER_CHANGE_PASSWORD, "none", "", KVS_E_USER_NOT_FOUND, 0},
        {KVS_AUTH_ENABLE, "", "", 0, 0},
        {KVS_AUTH_ENABLE, "", "", 0, 0},
    };
    static const struct row on[] = {
        {KVS_AUTH_USER_DELETE, "root", "", KVS_E_INVALID_AUTH_MGMT, 0},
        {KVS_AUTH_ROLE_DELETE, "root", "", KVS_E_INVALID_AUTH_MGMT, 0},
        {KVS_AUTH_USER_REVOKE_ROLE, "root", "root", KVS_E_INVALID_AUTH_MGMT, 0},
        {KVS_AUTH_ROLE_DELETE, "none", "", KVS_E_ROLE_NOT_FOUND, 0},
        {KVS_AUTH_ROLE_DELETE, "app", "", 0, 1}, /* and bob has it no more */
        {KVS_AUTH_USER_REVOKE_ROLE, "bob", "app", KVS_E_ROLE_NOT_GRANTED, 0},
        {KVS_AUTH_USER_DELETE, "bob", "", 0, 1},
        {KVS_AUTH_USER_DELETE, "bob", "", KVS_E_USER_NOT_FOUND, 0},
        {KVS_AUTH_DISABLE, "", "", 0, 1},
        {KVS_AUTH_USER_DELETE, "root", "", 0, 1},
    };

    RUN(*state, off);
    RUN(*state, on);
}

TEST_WITH(test_permissions_of_a_role, setup, teardown)
{
    struct auth_store *s = *state;
    struct auth_change revoke = {.op = KVS_AUTH_ROLE_REVOKE, .role = view_str("r")};
    struct auth_change nothing = {.op = KVS_AUTH_ROLE_GRANT, .role = view_str("r")};
    const struct auth_role *role;

    assert_int_equal(grant(s, "r", KVS_PERM_READ, "k", ALONE), KVS_E_ROLE_NOT_FOUND);
    assert_int_equal(change(s, KVS_AUTH_ROLE_ADD, "r", ""), 0);
    assert_int_equal(change_as(s, "root", &nothing), KVS_E_PERMISSION_NOT_GIVEN);
    assert_int_equal(grant(s, "r", KVS_PERM_READ, "", ALONE), KVS_E_INVALID_AUTH_MGMT);
    assert_int_equal(grant(s, "r", KVS_PERM_READ, "b", view_str("a")), KVS_E_INVALID_AUTH_MGMT);
    assert_int_equal(grant(s, "r", KVS_PERM_READ, "b", view_str("b")), KVS_E_INVALID_AUTH_MGMT);
    assert_int_equal(grant(s, "r", KVS_PERM_READ, "k", ALONE), 0);
    assert_int_equal(grant(s, "r", KVS_PERM_READ, "k", OPEN), 0);
    assert_int_equal(grant(s, "r", KVS_PERM_READ, "a", view_str("b")), 0);
    assert_int_equal(grant(s, "r", KVS_PERM_READWRITE, "k", ALONE), 0); /* the type of the first */
    role = auth_role_find(s, view_str("r"));
    assert_int_equal(role->n_perms, 3);
    assert_true(view_equal_str(role->perms[0].key, "a"));
    assert_int_equal(role->perms[1].type, KVS_PERM_READWRITE);
    assert_true(view_is_open_end(role->perms[2].range_end));
    assert_int_equal(change_as(s, "root", &revoke), KVS_E_PERMISSION_NOT_GRANTED);
    revoke.perm = (struct kvs_perm){0, view_str("k"), ALONE};
    assert_int_equal(change_as(s, "root", &revoke), 0);
    assert_int_equal(change_as(s, "root", &revoke), KVS_E_PERMISSION_NOT_GRANTED);
    assert_int_equal(auth_role_find(s, view_str("r"))->n_perms, 2);
}

/* root, and bob who reads "a" to "c", writes "b", and reads "m" alone. */
static void enable(struct auth_store *s)
{
    static const struct row rows[] = {
        {KVS_AUTH_USER_ADD, "root", "", 0, 1},
        {KVS_AUTH_USER_GRANT_ROLE, "root", "root", 0, 1},
        {KVS_AUTH_USER_ADD, "bob", "", 0, 1},
        {KVS_AUTH_ROLE_ADD, "app", "", 0, 1},
        {KVS_AUTH_USER_GRANT_ROLE, "bob", "app", 0, 1},
    };

    RUN(s, rows);
    assert_int_equal(grant(s, "app", KVS_PERM_READ, "a", view_str("c")), 0);
    assert_int_equal(grant(s, "app", KVS_PERM_WRITE, "b", ALONE), 0);
    assert_int_equal(grant(s, "app", KVS_PERM_READ, "m", ALONE), 0);
    assert_int_equal(change(s, KVS_AUTH_ENABLE, "", ""), 0);
}

TEST_WITH(test_who_may_read_and_write, setup, teardown)
{
    static const struct {
        const char *user;
        const char *key;
        struct kvs_view end;
        int read;
        int write;
    } rows[] = {
        {"root", "a", {"", 1}, 0, 0},
        {"bob", "b", {"", 0}, 0, 0},
        {"bob", "a", {"", 0}, 0, KVS_E_PERMISSION_DENIED},
        {"bob", "a", {"c", 1}, 0, KVS_E_PERMISSION_DENIED},
        {"bob", "b", {"d", 1}, KVS_E_PERMISSION_DENIED, KVS_E_PERMISSION_DENIED},
        {"bob", "m", {"", 0}, 0, KVS_E_PERMISSION_DENIED},
        /* A right on one key is none on all that follow it. */
        {"bob", "m", {"", 1}, KVS_E_PERMISSION_DENIED, KVS_E_PERMISSION_DENIED},
        {"none", "a", {"", 0}, KVS_E_PERMISSION_DENIED, KVS_E_PERMISSION_DENIED},
        {"", "a", {"", 0}, KVS_E_USER_EMPTY, KVS_E_USER_EMPTY},
    };
    struct auth_store *s = *state;

    enable(s);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct auth_caller caller = caller_now(s, rows[i].user);
        int read = auth_check_read(s, &caller, view_str(rows[i].key), rows[i].end);
        int write = auth_check_write(s, &caller, view_str(rows[i].key), rows[i].end);

        if (read != rows[i].read || write != rows[i].write) {
            fail_msg("row %zu: %s, %s", i, kvs_err_name(read), kvs_err_name(write));
        }
    }
}

TEST_WITH(test_callers, setup, teardown)
{
    const struct auth_caller nobody = {0};
    const struct auth_caller process = {.kind = AUTH_CALLER_PROCESS};
    struct auth_store *s = *state;
    struct auth_caller bob;
    struct auth_caller root;

    assert_int_equal(auth_check_root(s, &nobody), 0); /* it is off */
    enable(s);
    bob = caller_now(s, "bob");
    root = caller_now(s, "root");
    assert_int_equal(auth_check_user(s, &nobody), KVS_E_USER_EMPTY);
    assert_int_equal(auth_check_root(s, &nobody), KVS_E_USER_EMPTY);
    assert_int_equal(auth_check_root(s, &process), 0);
    assert_int_equal(auth_check_read(s, &process, view_str("a"), OPEN), 0);
    assert_int_equal(auth_check_user(s, &bob), 0);
    assert_int_equal(auth_check_root(s, &bob), KVS_E_PERMISSION_DENIED);
    assert_int_equal(auth_check_look_at_user(s, &bob, view_str("bob")), 0);
    assert_int_equal(auth_check_look_at_user(s, &bob, view_str("root")), KVS_E_PERMISSION_DENIED);
    assert_int_equal(auth_check_look_at_role(s, &bob, view_str("app")), 0);
    assert_int_equal(auth_check_look_at_role(s, &bob, view_str("root")), KVS_E_PERMISSION_DENIED);
    /* Any change makes those who were known before say again who they are. */
    assert_int_equal(change(s, KVS_AUTH_ROLE_ADD, "x", ""), 0);
    assert_int_equal(auth_check_read(s, &bob, view_str("a"), ALONE), KVS_E_AUTH_OLD_REVISION);
    assert_int_equal(auth_check_read(s, &root, view_str("a"), ALONE), KVS_E_AUTH_OLD_REVISION);
    assert_int_equal(auth_check_root(s, &root), 0);
}

/* What a role loses, its users lose. */
TEST_WITH(test_rights_follow_roles, setup, teardown)
{
    struct auth_store *s = *state;
    struct auth_change revoke = {
        .op = KVS_AUTH_ROLE_REVOKE, .role = view_str("app"), .perm = {0, view_str("m"), ALONE}};
    struct auth_caller bob;

    enable(s);
    bob = caller_now(s, "bob");
    assert_int_equal(auth_check_read(s, &bob, view_str("m"), ALONE), 0);
    assert_int_equal(change_as(s, "bob", &revoke), KVS_E_PERMISSION_DENIED);
    assert_int_equal(change_as(s, "root", &revoke), 0);
    bob = caller_now(s, "bob");
    assert_int_equal(auth_check_read(s, &bob, view_str("m"), ALONE), KVS_E_PERMISSION_DENIED);
    assert_int_equal(auth_check_read(s, &bob, view_str("b"), ALONE), 0);
    assert_int_equal(change(s, KVS_AUTH_USER_REVOKE_ROLE, "bob", "app"), 0);
    bob = caller_now(s, "bob");
    assert_int_equal(auth_check_read(s, &bob, view_str("b"), ALONE), KVS_E_PERMISSION_DENIED);
}

/* --- Logins ----------------------------------------------------------------------------------- */

static int login(struct auth_store *s, const char *user, int secret, uint64_t now_ms)
{
    uint8_t id[AUTH_TOKEN_BYTES];
    struct auth_change c = {
        .op = KVS_AUTH_AUTHENTICATE,
        .user = view_str(user),
        .token = {id, sizeof id},
        .checked = auth_state(s)->revision,
        .now_ms = now_ms,
        .expires_ms = now_ms + 1000,
    };

    memset(id, secret, sizeof id);
    return auth_change(s, &(struct auth_caller){0}, &c, &drop_all);
}

static bool is_in(struct auth_store *s, int secret, uint64_t now_ms)
{
    uint8_t id[AUTH_TOKEN_BYTES];

    memset(id, secret, sizeof id);
    return auth_check_token(s, id, now_ms) != NULL;
}

TEST_WITH(test_logins, setup, teardown)
{
    struct auth_store *s = *state;
    uint8_t id[AUTH_TOKEN_BYTES];
    struct auth_change renew = {
        .op = AUTH_RENEW, .token = {id, sizeof id}, .now_ms = 500, .expires_ms = 1500};
    struct auth_change stale = {
        .op = KVS_AUTH_AUTHENTICATE, .user = view_str("bob"), .token = {id, sizeof id}};

    memset(id, 1, sizeof id);
    assert_int_equal(login(s, "bob", 1, 0), KVS_E_AUTH_NOT_ENABLED);
    enable(s);
    assert_int_equal(login(s, "none", 1, 0), KVS_E_AUTH_FAILED);
    stale.checked = auth_state(s)->revision - 1;
    assert_int_equal(change_as(s, "bob", &stale), KVS_E_AUTH_OLD_REVISION);
    assert_int_equal(login(s, "bob", 1, 0), 0);
    assert_int_equal(login(s, "root", 2, 0), 0);
    assert_true(is_in(s, 1, 999) && !is_in(s, 1, 1000) && !is_in(s, 3, 0));
    assert_int_equal(change_as(s, "", &renew), 0);
    assert_true(is_in(s, 1, 1499) && !is_in(s, 2, 1499));
    /* Others' changes leave a login as it is; a new password ends it, and so does being deleted,
     * even if somebody of the same name comes. */
    assert_int_equal(change(s, KVS_AUTH_ROLE_ADD, "x", ""), 0);
    assert_true(is_in(s, 1, 0));
    assert_int_equal(change(s, KVS_AUTH_USER_CHANGE_PASSWORD, "bob", ""), 0);
    assert_true(!is_in(s, 1, 0) && is_in(s, 2, 0));
    assert_int_equal(login(s, "bob", 3, 0), 0);
    assert_int_equal(change(s, KVS_AUTH_USER_DELETE, "bob", ""), 0);
    assert_int_equal(change(s, KVS_AUTH_USER_ADD, "bob", ""), 0);
    assert_false(is_in(s, 3, 0));
    /* What has expired is taken out with a later login. */
    assert_int_equal(auth_token_count(s), 3);
    assert_int_equal(login(s, "bob", 4, 100000), 0);
    assert_int_equal(auth_token_count(s), 1);
    assert_int_equal(change(s, KVS_AUTH_DISABLE, "", ""), 0);
    assert_int_equal(auth_token_count(s), 0);
}
