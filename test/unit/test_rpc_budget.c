/* Handlers that run at the headers, and what each client may hold. */
#include "rpc_fixture.h"
#include "test_base.h"

static struct rpc_call *last;
static int body_result;

static void answer(struct rpc_call *c, unsigned status, size_t len)
{
    rpc_http_reply(c, status, NULL, NULL, 0, (struct kvs_blob){kvs_calloc(1, len + 1), len});
}

static void on_body(struct rpc_call *c, int err)
{
    body_result = err;
    answer(c, err == 0 ? 200 : 429, 0);
}

static void on_cancel(struct rpc_call *c)
{
    answer(c, 499, 0);
}

/* The header "user" names the client. /wait is left to the test, /read reads, /large is answered
 * with 32 MiB, anything else is refused. */
static void handle(void *ctx, struct rpc_call *c)
{
    struct kvs_view path = rpc_call_path(c);
    struct kvs_view user;
    int err;

    (void)ctx;
    last = c;
    if (rpc_call_header(c, "user", &user)) {
        assert_int_equal(rpc_call_set_client(c, *(const uint8_t *)user.data, false), 0);
    }
    rpc_call_on_cancel(c, on_cancel);
    if (rpc_call_is_over_budget(c)) {
        answer(c, 429, 0);
    } else if (view_equal_str(path, "/read")) {
        err = rpc_http_read_body(c, on_body);
        if (err != RPC_BODY_PENDING) {
            on_body(c, err);
        }
    } else if (view_equal_str(path, "/large")) {
        answer(c, 200, 32 << 20);
    } else if (!view_equal_str(path, "/wait")) {
        answer(c, 403, 0);
    }
}

static void start(struct fixture *f, struct rpc_limits limits)
{
    last = NULL;
    body_result = RPC_BODY_PENDING;
    limits.http_headers_first = true;
    limits.anonymous_bytes_max = 100000;
    limits.client_bytes_max = 500000;
    fixture_init(f, &limits, NULL);
    rpc_http(f->server, handle, NULL);
}

static void send_filler(struct raw *r, size_t len)
{
    char *filler = kvs_malloc(len);

    assert_non_null(filler);
    memset(filler, 'x', len);
    raw_send(r, filler, len);
    kvs_free(filler);
}

static void ask(struct fixture *f, struct raw *r, const char *request, const char *wanted)
{
    raw_open(f, r);
    raw_say(r, request);
    fixture_wait(f, raw_has(r, wanted));
}

TEST(a_refusal_comes_before_the_body)
{
    struct fixture f;
    struct raw r;

    start(&f, (struct rpc_limits){0});
    ask(&f, &r, "POST / HTTP/1.1\r\nContent-Length: 300000\r\n\r\n", " 403 ");
    send_filler(&r, 300000);
    raw_say(&r, "POST /read HTTP/1.1\r\nContent-Length: 2\r\n\r\nab");
    fixture_wait(&f, raw_has(&r, " 200 "));
    raw_close(&f, &r);

    ask(&f, &r, "POST / HTTP/1.1\r\nContent-Length: 2\r\nExpect: 100-continue\r\n\r\n", " 403 ");
    fixture_wait(&f, r.closed);
    assert_false(raw_has(&r, "Continue"));
    raw_close(&f, &r);
    fixture_fini(&f);
}

TEST(a_body_waits_until_it_is_wanted)
{
    struct fixture f;
    struct raw r;

    start(&f, (struct rpc_limits){0});
    raw_open(&f, &r);
    raw_say(&r, "POST /wait HTTP/1.1\r\nUser: a\r\nContent-Length: 400000\r\n\r\n");
    send_filler(&r, 400000);
    fixture_wait(&f, last != NULL);
    for (int i = 0; i < 100; i++) {
        (void)loop_turn(f.loop, false);
    }
    assert_true(rpc_http_has_unread_body(last));
    assert_int_equal(rpc_http_read_body(last, on_body), RPC_BODY_PENDING);
    fixture_wait(&f, raw_has(&r, " 200 "));
    raw_close(&f, &r);
    fixture_fini(&f);
}

TEST(a_body_has_one_deadline)
{
    struct fixture f;
    struct raw r;

    start(&f, (struct rpc_limits){.body_timeout_ms = 50});
    raw_open(&f, &r);
    raw_say(&r, "POST /read HTTP/1.1\r\nContent-Length: 2000\r\n\r\n");
    for (int i = 0; i < 2000 && body_result == RPC_BODY_PENDING; i++) {
        raw_say(&r, "x");
        fixture_sleep(&f, 2);
    }
    assert_int_equal(body_result, KVS_E_TIMEOUT);
    raw_close(&f, &r);
    fixture_fini(&f);
}

TEST(a_client_is_refused_for_what_it_holds)
{
    struct fixture f;
    struct raw reader;
    struct raw r;

    start(&f, (struct rpc_limits){0});
    raw_open(&f, &r);
    raw_say(&r, "POST /read HTTP/1.1\r\nUser: a\r\nContent-Length: 600000\r\n\r\n");
    send_filler(&r, 600000);
    fixture_wait(&f, raw_has(&r, " 429 "));
    assert_int_equal(body_result, KVS_E_BUSY);
    raw_close(&f, &r);

    last = NULL;
    raw_open(&f, &reader);
    stream_pause(reader.stream);
    raw_say(&reader, "GET /large HTTP/1.1\r\nUser: a\r\n\r\n");
    fixture_wait(&f, last != NULL);
    ask(&f, &r, "GET /read HTTP/1.1\r\nUser: a\r\n\r\n", " 429 ");
    raw_say(&r, "GET /read HTTP/1.1\r\nUser: b\r\n\r\n");
    fixture_wait(&f, raw_has(&r, " 200 "));
    raw_close(&f, &r);

    stream_resume(reader.stream);
    fixture_wait(&f, reader.received.len > 32 << 20);
    ask(&f, &r, "GET /read HTTP/1.1\r\nUser: a\r\n\r\n", " 200 ");
    raw_close(&f, &r);
    raw_close(&f, &reader);
    fixture_fini(&f);
}

TEST(the_anonymous_one_that_holds_most_is_closed)
{
    static const char *const beginnings[] = {
        "GET /read HTTP/1.1\r\nA: ", "POST /read HTTP/1.1\r\nContent-Length: 900000\r\n\r\n"};
    struct fixture f;
    struct raw large;
    struct raw small;

    start(&f, (struct rpc_limits){0});
    for (size_t i = 0; i < ARRAY_LEN(beginnings); i++) {
        raw_open(&f, &large);
        raw_open(&f, &small);
        raw_say(&large, beginnings[i]);
        send_filler(&large, 80000);
        raw_say(&small, beginnings[0]);
        send_filler(&small, 30000);
        fixture_wait(&f, large.closed);
        raw_say(&small, "\r\n\r\n");
        fixture_wait(&f, raw_has(&small, " 200 "));
        raw_close(&f, &large);
        raw_close(&f, &small);
    }
    fixture_fini(&f);
}

/* `others`: what three connections ask that come after the first, which is b's. */
static void expect_room(const char *others)
{
    struct fixture f;
    struct raw r[5];

    start(&f, (struct rpc_limits){.connections_max = 4});
    ask(&f, &r[0], "GET / HTTP/1.1\r\nUser: b\r\n\r\n", " 403 ");
    for (size_t i = 1; i < 4; i++) {
        ask(&f, &r[i], others, " 403 ");
    }
    ask(&f, &r[4], "GET /read HTTP/1.1\r\nUser: c\r\n\r\n", " 200 ");
    fixture_wait(&f, r[1].closed);
    assert_false(r[0].closed || r[2].closed || r[3].closed);
    for (size_t i = 0; i < ARRAY_LEN(r); i++) {
        raw_close(&f, &r[i]);
    }
    fixture_fini(&f);
}

TEST(whoever_has_most_connections_makes_room)
{
    expect_room("GET / HTTP/1.1\r\n\r\n");
    expect_room("GET / HTTP/1.1\r\nUser: a\r\n\r\n");
}

TEST(idle_http2_connections_are_closed)
{
    struct fixture f;
    struct raw r;

    start(&f, (struct rpc_limits){.h2_idle_timeout_ms = 20});
    raw_open(&f, &r);
    raw_preface(&r);
    raw_expect_goaway(&f, &r, 0, "");
    raw_close(&f, &r);
    fixture_fini(&f);
}
