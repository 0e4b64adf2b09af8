/* The sanitizers see deliberate faults in the memory that we manage ourselves.
 *
 * Each fault runs in a child process, once within its bounds and once beyond them. */
#include "test_base.h"

#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/arena.h"
#include "base/assert.h"
#include "base/buf.h"
#include "base/poison.h"
#include "base/view.h"
#include "kube/object/json/json.h"
#include "loop/stream.h"
#include "loop/udp.h"
#include "rpc/rpc_queue.h"
#include "rpc/rpc_server.h"

/* `beyond` is 0 or 1. */
typedef void fault_fn(size_t beyond);

static size_t size;
static volatile char sink;

static void touch(const void *memory, size_t at)
{
    sink = ((const volatile char *)memory)[at];
}

static int run_child(fault_fn *fault, size_t beyond, char report[256])
{
    int errors = memfd_create("report", 0);
    pid_t pid = fork();
    int status;

    if (pid == 0) {
        (void)signal(SIGILL, SIG_DFL); /* cmocka would catch these */
        (void)signal(SIGTRAP, SIG_DFL);
        (void)dup2(errors, STDERR_FILENO);
        fault(beyond);
        _exit(0);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    memset(report, 0, 256);
    assert_true(pread(errors, report, 255, 0) >= 0);
    (void)close(errors);
    return status;
}

/* `what` is in the report, or NULL for undefined behaviour, which only traps. */
static void expect_seen(fault_fn *fault, const char *what)
{
    char report[256];
    int status;

    if (!KVS_POISONS) {
        skip();
    }
    if (run_child(fault, 0, report) != 0) {
        fail_msg("a correct use was reported: %s", report);
    }
    status = run_child(fault, 1, report);
    assert_int_not_equal(status, 0);
    if (what != NULL) {
        assert_non_null(strstr(report, what));
    } else {
        assert_true(WIFSIGNALED(status) ? WTERMSIG(status) == SIGILL || WTERMSIG(status) == SIGTRAP
                                        : strstr(report, "runtime error") != NULL);
    }
}

static void overflow_in_arena(size_t beyond)
{
    struct arena a = {0};
    char *first = arena_alloc(&a, size);

    kvs_assert(arena_alloc(&a, size) != NULL);
    ((volatile char *)first)[size - 1 + beyond] = 1;
}

static void overflow_in_huge_page(size_t beyond)
{
    struct arena a = {.chunk_bytes = KVS_BULK_BYTES};

    touch(arena_alloc(&a, 8), 7 + beyond);
}

TEST(one_byte_beyond_an_object_of_an_arena)
{
    for (size = 7; size <= 9; size++) {
        expect_seen(overflow_in_arena, "use-after-poison");
    }
    expect_seen(overflow_in_huge_page, "use-after-poison");
}

static void use_after_reset(size_t beyond)
{
    struct arena a = {0};
    const char *old = arena_alloc(&a, 8);
    const char *new;

    arena_reset(&a);
    new = arena_alloc(&a, 8);
    touch(beyond ? old : new, 0);
}

TEST(an_object_after_the_reset_of_its_arena)
{
    expect_seen(use_after_reset, "use-after-poison");
}

static void read_spare_capacity(size_t beyond)
{
    struct buf b = {0};

    kvs_assert(buf_reserve(&b, 100) != NULL);
    buf_append_str(&b, "12345");
    touch(b.data, 4 + beyond);
}

static void write_beyond_reserved(size_t beyond)
{
    struct buf b = {0};

    touch(buf_reserve(&b, 10), 9 + beyond);
}

static void use_after_clear(size_t beyond)
{
    struct buf b = {0};

    buf_append_str(&b, "12345");
    if (beyond) {
        buf_clear(&b);
    }
    touch(b.data, 0);
}

TEST(the_spare_capacity_of_a_buffer)
{
    expect_seen(read_spare_capacity, "use-after-poison");
    expect_seen(write_beyond_reserved, "use-after-poison");
    expect_seen(use_after_clear, "use-after-poison");
}

static void read_beyond_parsed_string(size_t beyond)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc;

    kvs_assert(kube_json_read(view_str("{\"a\":\"123\",\"b\":\"456\"}"), &limits, kube_json_heap(),
                              &doc, NULL) == 0);
    touch(kube_json_get_str(doc->root, "a").data, strlen("123") + beyond);
}

static void read_beyond_value(size_t beyond)
{
    struct arena a = {0};
    const yyjson_alc alc = kube_json_arena(&a);
    yyjson_mut_doc *doc = kube_json_new(&alc);
    const yyjson_mut_val *first = yyjson_mut_null(doc);

    kvs_assert(yyjson_mut_null(doc) != NULL);
    touch(first, sizeof *first - 1 + beyond);
}

TEST(the_strings_and_values_of_a_json_tree)
{
    expect_seen(read_beyond_parsed_string, "heap-buffer-overflow");
    expect_seen(read_beyond_value, "use-after-poison");
}

static void use_pooled_piece(size_t beyond)
{
    struct rpc_out out = {0};
    struct loop *l;
    struct rpc_piece *piece;

    kvs_assert(loop_new(&l) == 0);
    piece = rpc_out_push(&out, rpc_pool_new(l), 5, 0);
    if (beyond && size == 0) {
        rpc_out_clear(&out);
    }
    touch(piece->head, size > 0 ? 4 + beyond : 0);
}

TEST(a_piece_of_a_pool)
{
    for (size = 0; size <= 1; size++) {
        expect_seen(use_pooled_piece, "use-after-poison");
    }
}

/* With `size` 0 the fault is a use after the callback, otherwise a read beyond the data. */
static size_t reach;
static const void *received;

static void on_data(void *ctx, struct kvs_view data)
{
    (void)ctx;
    touch(data.data, data.len - 1 + (size > 0 ? reach : 0));
    received = data.data;
}

static void on_close(void *ctx, int err, const char *text)
{
    (void)ctx;
    (void)err;
    (void)text;
}

static const struct stream_ops ops = {.on_data = on_data, .on_close = on_close};

static void on_accept(void *ctx, struct stream *s)
{
    stream_set_ops(s, &ops, ctx);
    kvs_assert(stream_write(s, "hello", 5) == 0);
}

static void on_datagram(void *ctx, struct udp_message *m)
{
    on_data(ctx, view_make(m->data, m->len));
}

static void receive(struct loop *l, size_t beyond)
{
    reach = beyond;
    while (received == NULL) {
        (void)loop_turn(l, true);
    }
    if (beyond && size == 0) {
        touch(received, 0);
    }
}

static void read_from_stream(size_t beyond)
{
    struct net_addr addr = {.host = "127.0.0.1"};
    struct listener *listener;
    struct stream *s;
    struct loop *l;

    kvs_assert(loop_new(&l) == 0);
    kvs_assert(stream_listen(l, &addr, NULL, NULL, on_accept, NULL, &listener, NULL) == 0);
    addr.port = listener_port(listener);
    kvs_assert(stream_connect(l, &addr, NULL, NULL, &ops, NULL, &s) == 0);
    receive(l, beyond);
}

static void read_datagram(size_t beyond)
{
    struct net_addr addr = {.host = "127.0.0.1"};
    struct udp_socket *server;
    struct udp_socket *client;
    struct loop *l;

    kvs_assert(loop_new(&l) == 0);
    kvs_assert(udp_listen(l, &addr, on_datagram, NULL, &server, NULL) == 0);
    addr.port = udp_port(server);
    kvs_assert(udp_connect(l, &addr, on_datagram, NULL, &client) == 0);
    kvs_assert(udp_send(client, NULL, "hello", 5));
    receive(l, beyond);
}

TEST(the_buffers_that_sockets_are_read_into)
{
    for (size = 0; size <= 1; size++) {
        expect_seen(read_from_stream, "use-after-poison");
        expect_seen(read_datagram, "use-after-poison");
    }
}

static const struct rpc_call *answered;

static void on_request(void *ctx, struct rpc_call *call)
{
    (void)ctx;
    answered = call;
    rpc_http_reply(call, 204, NULL, NULL, 0, (struct kvs_blob){NULL, 0});
}

static void use_answered_call(size_t beyond)
{
    static const char request[] = "GET / HTTP/1.1\r\nHost: a\r\n\r\n";
    struct net_addr addr = {.host = "127.0.0.1"};
    struct rpc_server *server;
    struct stream *s;
    struct loop *l;

    kvs_assert(loop_new(&l) == 0);
    kvs_assert(rpc_server_new(l, &rpc_limits_for_pages, NULL, &server) == 0);
    rpc_http(server, on_request, NULL);
    kvs_assert(rpc_listen(server, &addr, NULL, RPC_LISTEN_HTTP, 0, &addr.port, NULL) == 0);
    kvs_assert(stream_connect(l, &addr, NULL, NULL, &ops, NULL, &s) == 0);
    kvs_assert(stream_write(s, request, sizeof request - 1) == 0);
    receive(l, 0);
    if (beyond) {
        touch(answered, 0);
    }
}

TEST(a_call_that_has_been_answered)
{
    expect_seen(use_answered_call, "heap-use-after-free");
}

static void seconds_to_milliseconds(size_t beyond)
{
    volatile int64_t seconds = INT64_MAX / 1000 + (int64_t)beyond;
    volatile uint64_t milliseconds = (uint64_t)(seconds * 1000);

    (void)milliseconds;
}

static void real_seconds_to_integer(size_t beyond)
{
    volatile double seconds = beyond ? 1e19 : 1e18;
    volatile int64_t whole = (int64_t)seconds;

    (void)whole;
}

TEST(a_duration_that_overflows)
{
    expect_seen(seconds_to_milliseconds, NULL);
    expect_seen(real_seconds_to_integer, NULL);
}
