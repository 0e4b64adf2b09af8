/* The tokens that a client sends: from a file that changes, and of service accounts. */
#include "kube_json_text.h"

#include "base/tree.h"
#include "kube/storage/client/client_as.h"
#include "kube/storage/client/client_https.h"
#include "kube/storage/client/kubeconfig.h"
#include "rpc_fixture.h"
#include "temp_dir.h"
#include "temp_file.h"

static struct fixture fx;
static struct kube_client *client;
static char dir[64];
static char kubeconfig[80];
static char token_file[80];
static char seen[160]; /* the path and Authorization of the last request */
static bool is_done;
static int status; /* of the last call */

/* NOLINTBEGIN: the linker's names */
void __real_loop_timer_start_repeat(struct loop_timer *t, uint64_t after_ms, uint64_t every_ms);
void __wrap_loop_timer_start_repeat(struct loop_timer *t, uint64_t after_ms, uint64_t every_ms);

static struct loop_timer *each_minute;

void __wrap_loop_timer_start_repeat(struct loop_timer *t, uint64_t after_ms, uint64_t every_ms)
{
    each_minute = every_ms == 60000 ? t : each_minute;
    __real_loop_timer_start_repeat(t, after_ms, every_ms);
}
/* NOLINTEND */

static void handle(void *ctx, struct rpc_call *c)
{
    struct kvs_view path = rpc_call_path(c);
    struct kvs_view token = view_str("");
    struct buf text = text_of("{}");

    (void)ctx;
    (void)rpc_call_header(c, "authorization", &token);
    (void)snprintf(seen, sizeof seen, "%.*s %.*s", PRINT_VIEW(path), PRINT_VIEW(token));
    rpc_http_reply(c, 200, "application/json", NULL, 0, buf_take(&text));
}

static const char *account_of(const char *part)
{
    return part;
}

static int set_up(void **state)
{
    struct kube_client_https_options options = {
        .kubeconfig = kubeconfig, .agent = "test", .account = account_of};
    struct kvs_error error;
    char text[300];

    (void)state;
    fixture_init(&fx, NULL, NULL);
    rpc_http(fx.server, handle, NULL);
    assert_true(temp_dir_create(dir, sizeof dir, "token"));
    (void)snprintf(kubeconfig, sizeof kubeconfig, "%s/config", dir);
    (void)snprintf(token_file, sizeof token_file, "%s/token", dir);
    (void)snprintf(text, sizeof text,
                   "current-context: c\ncontexts: [{name: c, context: {cluster: c, user: u}}]\n"
                   "clusters: [{name: c, cluster: {server: \"http://127.0.0.1:%u\"}}]\n"
                   "users: [{name: u, user: {tokenFile: token}}]\n",
                   fx.addr.port);
    put_file(kubeconfig, "w", view_str(text));
    put_file(token_file, "w", view_str("first\n"));
    options.loop = fx.loop;
    return kube_client_open_https(&options, &client, &error);
}

static void closed(void *ctx)
{
    (void)ctx;
    client = NULL;
}

static int tear_down(void **state)
{
    (void)state;
    kube_client_close(client, closed, NULL);
    fixture_wait(&fx, client == NULL);
    fixture_fini(&fx);
    return tree_remove(dir);
}

static void answered(struct kube_call *call)
{
    status = call->status;
    is_done = true;
}

static bool ask(struct kube_client *as)
{
    struct kube_call call = {.cb = answered, .method = "GET", .path = view_str("/api")};

    is_done = false;
    assert_int_equal(kube_client_call(as, &call), 0);
    fixture_wait(&fx, is_done);
    return kube_call_is_ok(&call);
}

TEST_WITH(test_the_token_file_is_read_again, set_up, tear_down)
{
    static const char *const rows[][2] = {
        {"", "/api Bearer first"}, {"second\n", "/api Bearer second"}, {"", "/api Bearer second"}};
    struct loop_timer *renewal = each_minute;

    assert_non_null(renewal);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        put_file(token_file, "w", view_str(rows[i][0]));
        loop_timer_start(renewal, 0);
        fixture_wait(&fx, !renewal->active);
        assert_true(ask(client));
        assert_string_equal(seen, rows[i][1]);
    }
}

/* The call must not go out with the rights of the kubeconfig's user. */
TEST_WITH(test_an_account_that_gets_no_token, set_up, tear_down)
{
    assert_false(ask(kube_client_as(client, "a")));
    assert_int_equal(status, KVS_E_MALFORMED);
    assert_string_equal(seen,
                        "/api/v1/namespaces/kube-system/serviceaccounts/a/token Bearer first");
}

static int read_kubeconfig(void)
{
    struct kubeconfig config;
    struct kvs_error error;
    int err = kubeconfig_read(kubeconfig, &config, &error);

    if (err == 0) {
        assert_string_equal(config.token, "first");
        kubeconfig_fini(&config);
    }
    return err;
}

TEST_WITH(test_reading_without_memory, set_up, tear_down)
{
    fail_each_allocation(read_kubeconfig);
}
