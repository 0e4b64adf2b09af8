/* Which answers of an API server make the commands of keelson ask again. */
#include "cluster/installed/identity/lock.h"

#include "rpc_fixture.h"
#include "test_base.h"

static struct fixture fx;
static const unsigned *codes; /* of the next answers; after 0, all are 200 */

/* NOLINTBEGIN: the linker's names */
bool __real_loop_turn(struct loop *l, bool block);
bool __wrap_loop_turn(struct loop *l, bool block);

/* The client blocks in a loop of its own, so the server takes its turns there. */
bool __wrap_loop_turn(struct loop *l, bool block)
{
    if (l == fx.loop) {
        return __real_loop_turn(l, block);
    }
    (void)__real_loop_turn(fx.loop, false);
    return __real_loop_turn(l, false);
}
/* NOLINTEND */

static void handle(void *ctx, struct rpc_call *c)
{
    BUF(text);

    (void)ctx;
    buf_append_str(&text, "{}");
    rpc_http_reply(c, *codes != 0 ? *codes++ : 200, "application/json", NULL, 0, buf_take(&text));
}

/* An API server answers 504 while its store restarts, as it does in every upgrade. */
TEST(test_the_lock_is_taken_while_a_server_restarts)
{
    static const unsigned passing[] = {429, 503, 504, 200, 504, 0};
    static const unsigned lasting[] = {403, 0};
    struct host h = host_blank();
    struct api *api;

    h.name = "w1";
    fixture_init(&fx, NULL, NULL);
    rpc_http(fx.server, handle, NULL);
    api = api_open_text(
        textf("current-context: c\ncontexts: [{name: c, context: {cluster: c, user: u}}]\n"
              "clusters: [{name: c, cluster: {server: \"http://127.0.0.1:%u\"}}]\n"
              "users: [{name: u, user: {token: t}}]\n",
              fx.addr.port));
    assert_non_null(api);
    codes = passing;
    assert_null(lock_take(&h, api, "upgrade", 0));
    assert_int_equal(*codes, 0);
    codes = lasting;
    assert_non_null(lock_take(&h, api, "upgrade", 0));
    api_close(api);
    fixture_fini(&fx);
    scratch_reset();
}
