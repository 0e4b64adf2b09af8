/* A client with a name and a password, beside one in the store's process, which may do everything:
 * the calls of the Auth service both ways, and logins that end without the caller's noticing. */
#include "local_store.h"
#include "test_base.h"

#include <semaphore.h>

struct fixture {
    struct local_store store; /* its client is in the process */
    struct kvs_client *ann;
    char url[64];
};

static int auth(struct kvs_client *client, const struct kvs_auth_req *req)
{
    const struct kvs_auth_resp *resp;
    int err = kvs_auth_sync(client, req, NULL, &resp, NULL);

    if (err == 0) {
        kvs_resp_free(resp);
    }
    return err;
}

static int op(struct kvs_client *client, enum kvs_auth_op what, const char *user, const char *role)
{
    const struct kvs_auth_req req = {
        .op = what, .user = view_str(user), .password = view_str("secret"), .role = view_str(role)};

    return auth(client, &req);
}

static int put(struct kvs_client *client, const char *key)
{
    const struct kvs_put_req req = {.key = view_str(key)};
    const struct kvs_put_resp *resp;
    int err = kvs_put_sync(client, &req, NULL, &resp, NULL);

    if (err == 0) {
        kvs_resp_free(resp);
    }
    return err;
}

static struct kvs_client *client_of(const struct fixture *f, const char *user, const char *password)
{
    struct kvs_client_options options;
    struct kvs_client *client;

    kvs_client_options_init(&options);
    options.endpoints = f->url;
    options.call_timeout_ms = LOCAL_READY_MS;
    options.user = user;
    options.password = password;
    assert_int_equal(kvs_client_open(&options, &client, NULL), 0);
    return client;
}

/* ann may read and write "a". */
static int setup(void **state)
{
    const struct kvs_auth_req grant = {.op = KVS_AUTH_ROLE_GRANT,
                                       .role = view_str("app"),
                                       .has_perm = true,
                                       .perm = {.type = KVS_PERM_READWRITE, .key = view_str("a")}};
    struct fixture *f = calloc(1, sizeof *f);
    struct kvs_node_options options;
    struct kvs_client *root;

    assert_non_null(f);
    (void)snprintf(f->url, sizeof f->url, "http://127.0.0.1:%u", local_free_port());
    kvs_node_options_init(&options);
    options.listen_client_urls = f->url;
    options.bcrypt_cost = 4;
    local_store_open(&f->store, &options);
    assert_int_equal(kvs_node_wait_ready(f->store.node, LOCAL_READY_MS), 0);
    assert_int_equal(kvs_client_open_node(f->store.node, &f->store.client, NULL), 0);
    root = f->store.client;
    assert_int_equal(op(root, KVS_AUTH_USER_ADD, "root", ""), 0);
    assert_int_equal(op(root, KVS_AUTH_USER_GRANT_ROLE, "root", "root"), 0);
    assert_int_equal(op(root, KVS_AUTH_USER_ADD, "ann", ""), 0);
    assert_int_equal(op(root, KVS_AUTH_ROLE_ADD, "", "app"), 0);
    assert_int_equal(auth(root, &grant), 0);
    assert_int_equal(op(root, KVS_AUTH_USER_GRANT_ROLE, "ann", "app"), 0);
    f->ann = client_of(f, "ann", "secret");
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    kvs_client_close(f->ann);
    local_store_stop(&f->store);
    free(f);
    return 0;
}

TEST_WITH(test_logins_come_and_go, setup, teardown)
{
    struct fixture *f = *state;
    struct kvs_client *root = f->store.client;

    assert_int_equal(put(f->ann, "b"), 0); /* nobody is asked yet */
    assert_int_equal(op(root, KVS_AUTH_ENABLE, "", ""), 0);
    assert_int_equal(put(f->ann, "a"), 0);
    assert_int_equal(put(f->ann, "b"), KVS_E_PERMISSION_DENIED);
    assert_int_equal(put(root, "b"), 0);
    /* Off and on again: all logins are gone. */
    assert_int_equal(op(root, KVS_AUTH_DISABLE, "", ""), 0);
    assert_int_equal(op(root, KVS_AUTH_ENABLE, "", ""), 0);
    assert_int_equal(put(f->ann, "a"), 0);
}

TEST_WITH(test_wrong_passwords, setup, teardown)
{
    struct fixture *f = *state;
    struct kvs_client *wrong = client_of(f, "ann", "other");
    struct kvs_client *nobody = client_of(f, NULL, NULL);

    assert_int_equal(op(f->store.client, KVS_AUTH_ENABLE, "", ""), 0);
    assert_int_equal(put(wrong, "a"), KVS_E_AUTH_FAILED);
    assert_int_equal(put(nobody, "a"), KVS_E_USER_EMPTY);
    kvs_client_close(wrong);
    kvs_client_close(nobody);
}

TEST_WITH(test_watches_log_in_again, setup, teardown)
{
    const struct kvs_watch_create_req a = {.key = view_str("a")};
    const struct kvs_watch_create_req b = {.key = view_str("b")};
    const struct kvs_watch_resp *resp;
    struct kvs_watch_reader *reader;
    struct fixture *f = *state;
    struct kvs_client *root = f->store.client;

    assert_int_equal(op(root, KVS_AUTH_ENABLE, "", ""), 0);
    assert_int_equal(put(f->ann, "a"), 0);
    assert_int_equal(op(root, KVS_AUTH_DISABLE, "", ""), 0);
    assert_int_equal(op(root, KVS_AUTH_ENABLE, "", ""), 0);
    assert_int_equal(kvs_watch_reader_open(f->ann, &a, 10, &reader), 0);
    assert_int_equal(kvs_watch_reader_next(reader, LOCAL_READY_MS, &resp, NULL), 0);
    assert_true(resp->created);
    kvs_resp_free(resp);
    assert_int_equal(put(root, "a"), 0);
    assert_int_equal(kvs_watch_reader_next(reader, LOCAL_READY_MS, &resp, NULL), 0);
    assert_int_equal(resp->n_events, 1);
    kvs_resp_free(resp);
    kvs_watch_reader_close(reader);
    assert_int_equal(kvs_watch_reader_open(f->ann, &b, 10, &reader), 0);
    assert_int_equal(kvs_watch_reader_next(reader, LOCAL_READY_MS, &resp, NULL),
                     KVS_E_PERMISSION_DENIED);
    kvs_watch_reader_close(reader);
}

TEST_WITH(test_questions_from_both_sides, setup, teardown)
{
    const struct kvs_auth_req role = {.op = KVS_AUTH_ROLE_GET, .role = view_str("app")};
    const struct kvs_auth_req users = {.op = KVS_AUTH_USER_LIST};
    const struct kvs_auth_req bad = {.op = KVS_AUTH_OP_COUNT};
    const struct kvs_auth_resp *resp;
    struct fixture *f = *state;
    struct kvs_client *root = client_of(f, "root", "secret");
    struct kvs_client *sides[] = {f->store.client, root};

    assert_int_equal(op(f->store.client, KVS_AUTH_ENABLE, "", ""), 0);
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(kvs_auth_sync(sides[i], &role, NULL, &resp, NULL), 0);
        assert_int_equal(resp->n_perms, 1);
        assert_int_equal(resp->perms[0].type, KVS_PERM_READWRITE);
        assert_true(view_equal_str(resp->perms[0].key, "a"));
        kvs_resp_free(resp);
        assert_int_equal(kvs_auth_sync(sides[i], &users, NULL, &resp, NULL), 0);
        assert_int_equal(resp->n_names, 2);
        assert_true(view_equal_str(resp->names[0], "ann"));
        kvs_resp_free(resp);
        assert_int_equal(auth(sides[i], &bad), KVS_E_INVALID);
    }
    assert_int_equal(auth(f->ann, &users), KVS_E_PERMISSION_DENIED);
    assert_int_equal(auth(f->ann, &role), 0);
    kvs_client_close(root);
}

struct counted {
    sem_t done;
    size_t n_names;
};

static void count_names(void *ctx, const struct kvs_error *error, const struct kvs_auth_resp *resp)
{
    struct counted *c = ctx;

    c->n_names = error->code == 0 ? resp->n_names : 0;
    (void)sem_post(&c->done);
}

TEST_WITH(test_a_question_with_a_callback, setup, teardown)
{
    const struct kvs_auth_req users = {.op = KVS_AUTH_USER_LIST};
    struct fixture *f = *state;
    struct counted c;

    assert_int_equal(sem_init(&c.done, 0, 0), 0);
    assert_int_equal(kvs_auth(f->ann, &users, NULL, count_names, &c), 0);
    assert_int_equal(sem_wait(&c.done), 0);
    assert_int_equal(c.n_names, 2);
    (void)sem_destroy(&c.done);
}

TEST_WITH(test_a_login_at_a_stopped_store, setup, teardown)
{
    struct fixture *f = *state;

    kvs_client_close(f->ann);
    kvs_node_stop(f->store.node);
    assert_int_equal(kvs_node_wait(f->store.node, NULL), 0);
    f->ann = client_of(f, "ann", "secret");
    assert_int_equal(put(f->ann, "a"), KVS_E_UNAVAILABLE);
}

/* The options of such a program end before the user. */
TEST_WITH(test_a_program_from_before_logins, setup, teardown)
{
    struct kvs_client_options options = {.user = "ann", .password = "secret"};
    struct fixture *f = *state;
    struct kvs_client *old;

    kvs_client_options_init_sized(&options, offsetof(struct kvs_client_options, user));
    assert_non_null(options.user);
    options.endpoints = f->url;
    options.call_timeout_ms = LOCAL_READY_MS;
    assert_int_equal(op(f->store.client, KVS_AUTH_ENABLE, "", ""), 0);
    assert_int_equal(kvs_client_open(&options, &old, NULL), 0);
    assert_int_equal(put(old, "a"), KVS_E_USER_EMPTY);
    kvs_client_close(old);
}
