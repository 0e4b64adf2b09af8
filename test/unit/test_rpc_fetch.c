/* http_fetch against a server on the same loop. */
#include "test_base.h"

#include <stdio.h>

#include "base/view.h"
#include "rpc/http_fetch.h"

struct bench {
    struct rpc_server *server;
    struct net_addr target;
    struct http_fetch_options options;
    struct http_fetch fetch;
    char failure[100];
};

static void echo_authorization(void *ctx, struct rpc_call *call)
{
    struct kvs_view value = {"", 0};
    BUF(body);

    (void)ctx;
    assert_true(rpc_call_header(call, "authorization", &value));
    buf_append_view(&body, value);
    rpc_http_reply(call, 202, "text/plain", NULL, 0, buf_take(&body));
}

static void fetched(struct http_fetch *fetch, const char *failure)
{
    struct bench *b = container_of(fetch, struct bench, fetch);

    (void)snprintf(b->failure, sizeof b->failure, "%s", failure != NULL ? failure : "");
}

static void bench_open(struct bench *b)
{
    struct kvs_error error;

    *b = (struct bench){.target = {.host = "127.0.0.1"},
                        .options = {.target = &b->target,
                                    .method = VIEW_LITERAL("GET"),
                                    .path = VIEW_LITERAL("/"),
                                    .token = "abc",
                                    .timeout_ms = 100000}};
    assert_int_equal(loop_new(&b->options.loop), 0);
    assert_int_equal(rpc_server_new(b->options.loop, &rpc_limits_for_pages, NULL, &b->server), 0);
    rpc_http(b->server, echo_authorization, NULL);
    assert_int_equal(
        rpc_listen(b->server, &b->target, NULL, RPC_LISTEN_HTTP, 0, &b->target.port, &error), 0);
    http_fetch_init(&b->fetch, fetched);
}

static void bench_close(struct bench *b)
{
    http_fetch_fini(&b->fetch);
    rpc_server_free(b->server);
    loop_free(b->options.loop);
}

static const char *failure_with_limit(struct bench *b, size_t bytes_max)
{
    b->options.bytes_max = bytes_max;
    assert_int_equal(http_fetch_start(&b->fetch, &b->options), 0);
    while (b->fetch.connection != NULL) {
        (void)loop_turn(b->options.loop, true);
    }
    return b->failure;
}

TEST(test_body_up_to_the_limit)
{
    struct bench b;

    bench_open(&b);
    assert_string_equal(failure_with_limit(&b, 9), "the response is too large");
    assert_string_equal(failure_with_limit(&b, 10), "");
    assert_int_equal(b.fetch.code, 202);
    assert_true(view_equal_str(buf_view(&b.fetch.body), "Bearer abc"));
    bench_close(&b);
}

/* Only the resolver understands this spelling of 127.0.0.1, and it asks no server for it. */
TEST(test_a_host_is_resolved)
{
    struct bench b;

    bench_open(&b);
    (void)snprintf(b.target.host, sizeof b.target.host, "127.1");
    assert_string_equal(failure_with_limit(&b, 10), "");
    assert_int_equal(b.fetch.code, 202);
    bench_close(&b);
}

TEST(test_line_breaks_are_refused)
{
    static const struct net_addr host = {.host = "/no\nsocket"};
    static const struct rpc_http_field name[] = {{"a\nb", "c"}, {NULL, NULL}};
    static const struct rpc_http_field value[] = {{"a", "b\rc"}, {NULL, NULL}};
    struct http_fetch_options bad[7];
    struct bench b;

    bench_open(&b);
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        bad[i] = b.options;
    }
    bad[0].method = view_str("GET\n");
    bad[1].path = view_str("/a\r\nb");
    bad[2].target = &host;
    bad[3].agent = "a\nb";
    bad[4].token = "a\r\nb: c";
    bad[5].fields = name;
    bad[6].fields = value;
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        assert_int_equal(http_fetch_start(&b.fetch, &bad[i]), KVS_E_INVALID);
    }
    bench_close(&b);
}
