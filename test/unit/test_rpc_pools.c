/* The buffers that a burst of messages leaves for reuse are freed after a while. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/view.h"
#include "counted_heap.h"
#include "loop/stream_int.h"
#include "loop/virtual.h"
#include "rpc/rpc_queue.h"

enum { BURST = 100 };

static uint64_t now_ms;
static struct loop *loop;

static uint64_t now_ns(void *ctx)
{
    (void)ctx;
    return now_ms * 1000000;
}

static void pass(uint64_t ms)
{
    now_ms += ms;
    assert_true(loop_virtual_turn(loop));
}

static int set_up(void **state)
{
    static const struct clock clock = {now_ns, now_ns, NULL};

    (void)state;
    return loop_virtual_new(&clock, &loop);
}

static int tear_down(void **state)
{
    (void)state;
    assert_int_equal(loop_virtual_due_ms(loop), UINT64_MAX);
    loop_free_chunks(loop);
    loop_virtual_free(loop);
    assert_int_equal(alloc_blocks, 0);
    return 0;
}

static void send_messages(struct rpc_pool *pool)
{
    struct rpc_out out = {0};

    for (int i = 0; i < BURST; i++) {
        assert_int_equal(rpc_out_message(&out, pool, view_str("m"), NULL), 0);
    }
    rpc_out_clear(&out);
}

static void test_pieces(void **state)
{
    struct rpc_pool *pool = rpc_pool_new(loop);
    size_t idle = alloc_blocks;

    (void)state;
    for (int round = 0; round < 2; round++) {
        send_messages(pool);
        pass(RPC_POOL_MS / 2);
        assert_int_equal(alloc_blocks, idle + BURST);
        pass(RPC_POOL_MS);
        assert_int_equal(alloc_blocks, idle);
    }
    send_messages(pool);
    rpc_pool_unref(pool);
}

static void write_chunks(int n)
{
    static const uint8_t bytes[CHUNK_BYTES];
    struct stream_queue queue = {0};

    while (n-- > 0) {
        assert_int_equal(stream_queue_copy(&queue, loop, bytes, sizeof bytes), 0);
    }
    stream_queue_fini(&queue);
}

static void test_chunks(void **state)
{
    size_t idle = alloc_blocks;

    (void)state;
    write_chunks(BURST);
    pass(FREE_CHUNKS_MS / 2);
    write_chunks(1);
    assert_int_equal(alloc_blocks, idle + BURST);
    pass(FREE_CHUNKS_MS);
    write_chunks(1);
    assert_int_equal(alloc_blocks, idle + 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_pieces, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_chunks, set_up, tear_down),
    };

    counted_heap_use();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
