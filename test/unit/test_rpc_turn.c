/* Long answers in pieces: one piece of a connection in a turn of the loop, connections in turn, and
 * none for who has gone. Counted in turns and pieces, never in time. */
#include <time.h>

#include "rpc_fixture.h"
#include "test_base.h"

enum { CALLS = 20, PIECES = 10 };

/* One answer under way. */
struct work {
    struct rpc_call *call;
    unsigned left;
};

static struct fixture fx;
static unsigned n_pieces;
static unsigned n_long_pieces;
static unsigned n_canceled;
static unsigned n_closed;
static bool begins; /* answers are streams from the start */

static void work_closed(struct rpc_call *c, bool canceled)
{
    (void)canceled;
    n_closed++;
    kvs_free(rpc_call_user(c));
}

static void work_piece(struct rpc_call *c)
{
    struct work *w = rpc_call_user(c);

    if (rpc_call_is_canceled(c)) {
        n_canceled++;
        kvs_free(w);
        rpc_fail(c, RPC_CANCELED, NULL);
        return;
    }
    n_pieces++;
    n_long_pieces += view_equal_str(rpc_call_path(c), "/long");
    if (--w->left > 0) {
        rpc_call_in_turn(c, work_piece);
    } else if (begins) {
        rpc_http_end(c);
    } else {
        kvs_free(w);
        rpc_http_reply(c, 200, NULL, NULL, 0, (struct kvs_blob){NULL, 0});
    }
}

static void handle(void *ctx, struct rpc_call *c)
{
    static const struct rpc_stream_ops ops = {.on_closed = work_closed};
    struct work *w = kvs_calloc(1, sizeof *w);

    (void)ctx;
    assert_non_null(w);
    w->call = c;
    w->left = view_equal_str(rpc_call_path(c), "/long") ? PIECES : 1;
    rpc_call_set_user(c, w);
    if (begins) {
        rpc_http_begin(c, 200, NULL, NULL, 0, &ops);
    }
    rpc_call_in_turn(c, work_piece);
    rpc_call_in_turn(c, work_piece); /* is one piece all the same */
}

static int setup(void **state)
{
    (void)state;
    n_pieces = 0;
    n_canceled = 0;
    n_closed = 0;
    begins = false;
    fixture_init(&fx, NULL, NULL);
    rpc_http(fx.server, handle, NULL);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    fixture_fini(&fx);
    return 0;
}

/* Twenty long answers for one HTTP/2 connection. */
static void ask_for_much(struct raw *r)
{
    static const char fields[] = "\x82\x86\x04\x05/long\x41\x01h"; /* GET http, path, authority */

    raw_open(&fx, r);
    raw_preface(r);
    for (uint32_t i = 0; i < CALLS; i++) {
        raw_frame(r, FRAME_HEADERS, END_STREAM | END_HEADERS, 2 * i + 1, fields, sizeof fields - 1);
    }
}

TEST_WITH(one_piece_a_turn_and_connections_in_turn, setup, teardown)
{
    struct raw greedy;
    struct raw modest;
    unsigned before;

    ask_for_much(&greedy);
    fixture_wait(&fx, n_pieces > 0);
    raw_open(&fx, &modest);
    raw_say(&modest, "GET /short HTTP/1.1\r\nHost: h\r\n\r\n");
    before = n_pieces;
    while (!raw_has(&modest, "200")) {
        unsigned pieces = n_long_pieces;

        assert_true(loop_turn(fx.loop, true));
        assert_true(n_long_pieces <= pieces + 1);
    }
    assert_true(n_pieces - before < CALLS); /* not after all that was there before */
    fixture_wait(&fx, n_pieces == CALLS * PIECES + 1);
    raw_close(&fx, &modest);
    raw_close(&fx, &greedy);
}

TEST_WITH(long_turns_serve_more_connections, setup, teardown)
{
    const struct timespec other_work = {.tv_nsec = 20 * 1000 * 1000};
    struct raw clients[4];
    unsigned most = 0;

    for (size_t i = 0; i < ARRAY_LEN(clients); i++) {
        ask_for_much(&clients[i]);
    }
    while (most < ARRAY_LEN(clients) && n_pieces < CALLS * PIECES) {
        unsigned pieces = n_pieces;

        (void)nanosleep(&other_work, NULL);
        assert_true(loop_turn(fx.loop, true));
        most = n_pieces - pieces > most ? n_pieces - pieces : most;
    }
    assert_int_equal(most, ARRAY_LEN(clients));
    fixture_wait(&fx, n_pieces == ARRAY_LEN(clients) * CALLS * PIECES);
    for (size_t i = 0; i < ARRAY_LEN(clients); i++) {
        raw_close(&fx, &clients[i]);
    }
}

TEST_WITH(nothing_is_done_for_who_has_gone, setup, teardown)
{
    struct raw r;
    unsigned pieces;

    ask_for_much(&r);
    fixture_wait(&fx, n_pieces > 0);
    raw_close(&fx, &r);
    pieces = n_pieces;
    fixture_wait(&fx, n_canceled == CALLS);
    assert_true(n_pieces <= pieces + 2); /* until the server saw the end */
}

TEST_WITH(a_stream_hears_of_its_end, setup, teardown)
{
    struct raw r;

    begins = true;
    ask_for_much(&r);
    fixture_wait(&fx, n_pieces > 0);
    raw_close(&fx, &r);
    fixture_wait(&fx, n_closed == CALLS);
    assert_int_equal(n_canceled, 0);
    assert_true(n_pieces < CALLS * PIECES);
}

/* With pieces due: nothing is lost, and nothing runs afterwards. */
TEST_WITH(the_server_may_go, setup, teardown)
{
    struct raw r;

    ask_for_much(&r);
    fixture_wait(&fx, n_pieces > 0);
    rpc_server_free(fx.server);
    fx.server = NULL;
    fixture_wait(&fx, n_canceled == CALLS);
    raw_close(&fx, &r);
}
