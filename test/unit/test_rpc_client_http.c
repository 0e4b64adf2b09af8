/* Plain requests of the client, against our server: answers whole and in pieces, many at once, what
 * breaks off, and coming back. */
#include "rpc/rpc_client_http.h"
#include "rpc/rpc_exchange.h"
#include "rpc_fixture.h"

enum { LARGE = 3 << 20, MANY = 500 };

static struct fixture fx;
static struct rpc_call *open_stream;
static struct rpc_call *held;
static unsigned n_closed;

/* ---- the server ---- */

static void stream_closed(struct rpc_call *c, bool canceled)
{
    (void)c;
    (void)canceled;
    n_closed++;
    open_stream = NULL;
}

static const struct rpc_stream_ops stream_ops = {.on_closed = stream_closed};

static void echo(struct rpc_call *c)
{
    static const struct rpc_http_field fields[] = {{"x-one", "1"}, {"retry-after", "7"}};
    struct kvs_view method = rpc_http_method(c);
    struct kvs_view path = rpc_call_path(c);
    struct kvs_view query = rpc_http_query(c);
    struct kvs_view agent = VIEW_LITERAL("-");
    struct kvs_view type = VIEW_LITERAL("-");
    struct buf b;

    (void)rpc_call_header(c, "user-agent", &agent);
    (void)rpc_call_header(c, "content-type", &type);
    buf_init(&b);
    buf_printf(&b, "%.*s %.*s ?%.*s %.*s %.*s ", (int)method.len, (const char *)method.data,
               (int)path.len, (const char *)path.data, (int)query.len, (const char *)query.data,
               (int)agent.len, (const char *)agent.data, (int)type.len, (const char *)type.data);
    buf_append_view(&b, rpc_call_request(c));
    rpc_http_reply(c, 201, "text/plain", fields, 2, buf_take(&b));
}

static void large(struct rpc_call *c)
{
    struct buf b;

    buf_init(&b);
    memset(buf_reserve(&b, LARGE), 'l', LARGE);
    b.len = LARGE;
    rpc_http_reply(c, 200, "text/plain", NULL, 0, buf_take(&b));
}

static void handle(void *ctx, struct rpc_call *c)
{
    struct kvs_view path = rpc_call_path(c);

    (void)ctx;
    if (view_equal_str(path, "/large")) {
        large(c);
    } else if (view_equal_str(path, "/stream")) {
        open_stream = c;
        rpc_http_begin(c, 200, "text/plain", NULL, 0, &stream_ops);
        assert_int_equal(rpc_http_write(c, VIEW_LITERAL("first ")), 0);
    } else if (view_equal_str(path, "/held")) {
        held = c;
    } else if (view_equal_str(path, "/nothing")) {
        rpc_http_reply(c, 404, NULL, NULL, 0, (struct kvs_blob){NULL, 0});
    } else {
        echo(c);
    }
}

/* ---- the client ---- */

struct answer {
    struct rpc_client_http http;
    bool done;
    enum rpc_status status;
    char text[200];
    char one[20];
    struct buf body;
};

static void answer_done(struct rpc_client_call *call,
                        enum rpc_status status,
                        const char *text,
                        struct kvs_view response)
{
    struct answer *a = container_of(call, struct answer, http.call);
    struct kvs_view one = VIEW_LITERAL("-");

    assert_false(a->done);
    a->done = true;
    a->status = status;
    (void)snprintf(a->text, sizeof a->text, "%s", text);
    (void)rpc_client_http_field(&a->http, "x-one", &one);
    (void)snprintf(a->one, sizeof a->one, "%.*s", (int)one.len, (const char *)one.data);
    buf_append_view(&a->body, response);
}

static void answer_piece(struct rpc_client_call *call, struct kvs_view data)
{
    struct answer *a = container_of(call, struct answer, http.call);

    assert_int_equal(a->http.code, 200);
    buf_append_view(&a->body, data);
}

static void ask_with(struct answer *a, const struct rpc_http_question *question, bool in_pieces)
{
    memset(a, 0, sizeof *a);
    a->http.call.on_done = answer_done;
    a->http.call.on_message = in_pieces ? answer_piece : NULL;
    assert_int_equal(rpc_client_http_start(fx.client, &a->http, question), 0);
    assert_false(a->done);
}

static void ask(struct answer *a, const char *method, const char *path, const char *body)
{
    struct rpc_metadata type = {"content-type", VIEW_LITERAL("text/x")};
    struct rpc_http_question question = {.method = method,
                                         .path = view_str(path),
                                         .fields = &type,
                                         .n_fields = 1,
                                         .body = view_str(body)};

    ask_with(a, &question, false);
}

static void watch(struct answer *a)
{
    struct rpc_http_question question = {.method = "GET", .path = VIEW_LITERAL("/stream")};

    ask_with(a, &question, true);
}

static bool has(const struct answer *a, const char *text)
{
    return a->body.len == strlen(text) && memcmp(a->body.data, text, a->body.len) == 0;
}

static int setup(void **state)
{
    struct rpc_client_options options = {.backoff_min_ms = 1};
    struct rpc_limits limits = {.http_body_max = 2 * LARGE};

    (void)state;
    n_closed = 0;
    open_stream = NULL;
    fixture_init(&fx, &limits, NULL);
    rpc_http(fx.server, handle, NULL);
    options.target = fx.addr;
    assert_int_equal(rpc_client_new(fx.loop, &options, &fx.client), 0);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    fixture_fini(&fx);
    return 0;
}

static void an_answer_is_code_fields_and_body(void **state)
{
    struct rpc_metadata agent = {"user-agent", VIEW_LITERAL("tester")};
    struct answer a;

    (void)state;
    assert_int_equal(rpc_client_set_metadata(fx.client, &agent, 1), 0);
    ask(&a, "PATCH", "/a/b?x=1", "hello");
    fixture_wait(&fx, a.done);
    assert_int_equal(a.status, RPC_OK);
    assert_int_equal(a.http.code, 201);
    assert_string_equal(a.one, "1");
    assert_true(has(&a, "PATCH /a/b ?x=1 tester text/x hello"));
    buf_fini(&a.body);

    ask(&a, "GET", "/nothing", "");
    fixture_wait(&fx, a.done);
    assert_int_equal(a.status, RPC_OK);
    assert_int_equal(a.http.code, 404);
    assert_string_equal(a.one, "-");
    assert_int_equal(a.body.len, 0);
}

static void bodies_may_be_larger_than_any_window(void **state)
{
    char *text = malloc(LARGE + 1);
    struct answer up;
    struct answer down;

    (void)state;
    memset(text, 'u', LARGE);
    text[LARGE] = '\0';
    ask(&up, "POST", "/", text);
    ask(&down, "GET", "/large", "");
    fixture_wait(&fx, up.done && down.done);
    assert_int_equal(up.status, RPC_OK);
    assert_true(up.body.len > LARGE);
    assert_memory_equal(up.body.data + up.body.len - LARGE, text, LARGE);
    assert_int_equal(down.body.len, LARGE);
    buf_fini(&up.body);
    buf_fini(&down.body);
    free(text);
}

static void many_share_the_connection(void **state)
{
    static struct answer answers[MANY];
    char body[20];
    char wanted[80];

    (void)state;
    for (unsigned i = 0; i < MANY; i++) {
        (void)snprintf(body, sizeof body, "%u", i);
        ask(&answers[i], "PUT", "/n", body);
    }
    for (unsigned i = 0; i < MANY; i++) {
        fixture_wait(&fx, answers[i].done);
        (void)snprintf(wanted, sizeof wanted, "PUT /n ? - text/x %u", i);
        assert_true(has(&answers[i], wanted));
        buf_fini(&answers[i].body);
    }
}

/* A server that takes few requests at a time gets no more of them, from the first one on. */
static void the_servers_limit_is_kept(void **state)
{
    static struct answer answers[MANY];
    struct rpc_limits limits = {.streams_max = 100};

    (void)state;
    rpc_client_free(fx.client);
    rpc_server_free(fx.server);
    assert_int_equal(rpc_server_new(fx.loop, &limits, NULL, &fx.server), 0);
    fx.addr.port = 0;
    assert_int_equal(rpc_listen(fx.server, &fx.addr, NULL, RPC_LISTEN_ALL, 7, &fx.addr.port, NULL),
                     0);
    rpc_http(fx.server, handle, NULL);
    fixture_client(&fx);
    for (unsigned i = 0; i < MANY; i++) {
        ask(&answers[i], "GET", "/n", "");
    }
    for (unsigned i = 0; i < MANY; i++) {
        fixture_wait(&fx, answers[i].done);
        assert_int_equal(answers[i].status, RPC_OK);
        buf_fini(&answers[i].body);
    }
}

static void a_stream_comes_in_pieces(void **state)
{
    struct answer a;

    (void)state;
    watch(&a);
    fixture_wait(&fx, has(&a, "first "));
    rpc_client_pause(&a.http.call);
    assert_int_equal(rpc_http_write(open_stream, VIEW_LITERAL("second")), 0);
    rpc_http_end(open_stream);
    fixture_wait(&fx, n_closed == 1);
    fixture_sleep(&fx, 20); /* what must not come has no event to wait for */
    assert_true(has(&a, "first "));
    assert_false(a.done);
    rpc_client_resume(&a.http.call);
    fixture_wait(&fx, a.done);
    assert_int_equal(a.status, RPC_OK);
    assert_true(has(&a, "first second"));
    buf_fini(&a.body);
}

static void a_stream_can_be_given_up(void **state)
{
    struct answer a;

    (void)state;
    watch(&a);
    fixture_wait(&fx, a.body.len > 0);
    rpc_client_cancel(&a.http.call);
    assert_false(a.done);
    fixture_wait(&fx, a.done && n_closed == 1);
    assert_int_equal(a.status, RPC_CANCELED);
    buf_fini(&a.body);
}

static void what_breaks_off_is_no_answer(void **state)
{
    struct answer a;

    (void)state;
    watch(&a);
    fixture_wait(&fx, a.body.len > 0);
    rpc_fail(open_stream, RPC_INTERNAL, "no more");
    fixture_wait(&fx, a.done);
    assert_int_not_equal(a.status, RPC_OK);
    assert_int_equal(a.http.code, 200);
    buf_fini(&a.body);
}

static void time_runs_out(void **state)
{
    struct rpc_http_question question = {
        .method = "GET", .path = VIEW_LITERAL("/stream"), .timeout_ms = 10};
    struct answer a;

    (void)state;
    ask_with(&a, &question, true);
    fixture_wait(&fx, a.done);
    assert_int_equal(a.status, RPC_DEADLINE_EXCEEDED);
    buf_fini(&a.body);
}

/* What was under way has failed; what came later waits for the next server. */
static void a_server_may_come_back(void **state)
{
    struct rpc_http_question question = {
        .method = "GET", .path = VIEW_LITERAL("/again"), .wait_for_ready = true};
    struct answer before;
    struct answer hasty;
    struct answer after;

    (void)state;
    watch(&before);
    fixture_wait(&fx, before.body.len > 0);
    rpc_server_free(fx.server);
    fixture_wait(&fx, before.done);
    assert_int_equal(before.status, RPC_UNAVAILABLE);
    ask_with(&after, &question, false);
    ask(&hasty, "GET", "/now", "");
    fixture_wait(&fx, hasty.done);
    assert_int_equal(hasty.status, RPC_UNAVAILABLE);
    assert_false(after.done);
    assert_int_equal(rpc_server_new(fx.loop, NULL, NULL, &fx.server), 0);
    assert_int_equal(rpc_listen(fx.server, &fx.addr, NULL, RPC_LISTEN_ALL, 7, &fx.addr.port, NULL),
                     0);
    rpc_http(fx.server, handle, NULL);
    fixture_wait(&fx, after.done);
    assert_int_equal(after.status, RPC_OK);
    assert_true(has(&after, "GET /again ? - - "));
    buf_fini(&before.body);
    buf_fini(&after.body);
}

/* Whoever has another certificate wants to be known by it: no answer is lost, and nothing stays on
 * the old connection. */
static void a_connection_may_be_replaced(void **state)
{
    struct answer stream;
    struct answer awaited;
    struct answer after;

    (void)state;
    watch(&stream);
    ask(&awaited, "GET", "/held", "");
    fixture_wait(&fx, stream.body.len > 0 && held != NULL);
    rpc_client_renew(fx.client);
    ask(&after, "GET", "/after", "");
    (void)loop_turn(fx.loop, false);
    assert_false(stream.done);
    rpc_http_reply(held, 200, NULL, NULL, 0, (struct kvs_blob){NULL, 0});
    held = NULL;
    fixture_wait(&fx, stream.done && awaited.done && after.done);
    assert_int_equal(awaited.status, RPC_OK);
    assert_int_equal(stream.status, RPC_UNAVAILABLE);
    assert_int_equal(after.status, RPC_OK);
    assert_true(has(&after, "GET /after ? - text/x "));
    buf_fini(&stream.body);
    buf_fini(&after.body);
}

/* A server that goes away lets streams be; a new request does not wait for their end. */
static void streams_do_not_hold_back_requests(void **state)
{
    struct rpc_http_question question = {
        .method = "GET", .path = VIEW_LITERAL("/new"), .wait_for_ready = true};
    struct rpc_server *old = fx.server;
    struct answer stream;
    struct answer after;

    (void)state;
    watch(&stream);
    fixture_wait(&fx, stream.body.len > 0);
    rpc_drain(old, 600000, NULL, NULL);
    assert_int_equal(rpc_server_new(fx.loop, NULL, NULL, &fx.server), 0);
    assert_int_equal(rpc_listen(fx.server, &fx.addr, NULL, RPC_LISTEN_ALL, 7, &fx.addr.port, NULL),
                     0);
    rpc_http(fx.server, handle, NULL);
    fixture_sleep(&fx, 50); /* it is told, and stays for the stream */
    assert_false(stream.done);
    ask_with(&after, &question, false);
    fixture_wait(&fx, after.done);
    assert_int_equal(after.status, RPC_OK);
    assert_true(stream.done);
    assert_int_equal(stream.status, RPC_UNAVAILABLE);
    buf_fini(&stream.body);
    buf_fini(&after.body);
    rpc_server_free(old);
}

/* ---- proxies ---- */

static void reply_with_status(void *ctx, struct rpc_call *c)
{
    rpc_http_reply(c, *(unsigned *)ctx, NULL, NULL, 0, (struct kvs_blob){NULL, 0});
}

/* The rows are those of grpc-go's HTTPStatusConvTab. */
static void a_grpc_call_gets_a_plain_answer(void **state)
{
    static const unsigned rows[][2] = {
        {400, RPC_INTERNAL},      {401, RPC_UNAUTHENTICATED}, {403, RPC_PERMISSION_DENIED},
        {404, RPC_UNIMPLEMENTED}, {429, RPC_UNAVAILABLE},     {502, RPC_UNAVAILABLE},
        {503, RPC_UNAVAILABLE},   {504, RPC_UNAVAILABLE},     {500, RPC_UNKNOWN},
    };
    unsigned status = 0;
    struct result r;

    (void)state;
    fixture_init(&fx, NULL, NULL);
    rpc_http(fx.server, reply_with_status, &status);
    fx.addr.port = 0;
    assert_int_equal(rpc_listen(fx.server, &fx.addr, NULL, RPC_LISTEN_HTTP, 0, &fx.addr.port, NULL),
                     0);
    fixture_client(&fx);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        status = rows[i][0];
        fixture_call(&fx, &r, "/a.B/C", "");
        assert_int_equal(r.status, rows[i][1]);
        result_fini(&r);
    }
    fixture_fini(&fx);
}

static void exchange_ended(void *ctx, int err, const char *text)
{
    assert_int_equal(err, KVS_E_CLOSED);
    assert_string_equal(text, "given up");
    *(bool *)ctx = true;
}

static void an_exchange_is_cut_before_its_tunnel_stands(void **state)
{
    static const struct rpc_exchange_ops ops = {.on_end = exchange_ended};
    const struct rpc_proxy proxy = {.address = fx.addr};
    struct rpc_exchange *e;
    bool ended = false;

    (void)state;
    assert_int_equal(rpc_exchange_start_via(fx.loop, &proxy, &fx.addr, NULL,
                                            view_str("GET / HTTP/1.1\r\n\r\n"), false, &ops, &ended,
                                            &e),
                     0);
    rpc_exchange_cut(e, "given up");
    assert_false(ended);
    fixture_wait(&fx, ended);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_answer_is_code_fields_and_body, setup, teardown),
        cmocka_unit_test_setup_teardown(bodies_may_be_larger_than_any_window, setup, teardown),
        cmocka_unit_test_setup_teardown(many_share_the_connection, setup, teardown),
        cmocka_unit_test_setup_teardown(the_servers_limit_is_kept, setup, teardown),
        cmocka_unit_test_setup_teardown(a_stream_comes_in_pieces, setup, teardown),
        cmocka_unit_test_setup_teardown(a_stream_can_be_given_up, setup, teardown),
        cmocka_unit_test_setup_teardown(what_breaks_off_is_no_answer, setup, teardown),
        cmocka_unit_test_setup_teardown(time_runs_out, setup, teardown),
        cmocka_unit_test_setup_teardown(streams_do_not_hold_back_requests, setup, teardown),
        cmocka_unit_test_setup_teardown(a_server_may_come_back, setup, teardown),
        cmocka_unit_test_setup_teardown(a_connection_may_be_replaced, setup, teardown),
        cmocka_unit_test(a_grpc_call_gets_a_plain_answer),
        cmocka_unit_test_setup_teardown(an_exchange_is_cut_before_its_tunnel_stands, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
