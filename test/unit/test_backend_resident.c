/* The heap of the backend's thread after large batches. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <malloc.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "backend/resident.h"

enum { MIB = 1 << 20, BLOCK_BYTES = 4096, BATCH_MIB_MAX = 25 };

struct resident {
    size_t before;
    size_t after;
};

static void need_glibc_heap(void)
{
    void *volatile block = malloc(BLOCK_BYTES);
    bool is_replaced = malloc_usable_size(block) == BLOCK_BYTES; /* glibc rounds this size up */

    free(block);
    if (is_replaced) {
        skip(); /* by a sanitizer, or by valgrind */
    }
}

static size_t resident_bytes(struct backend_heap h)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE);
    size_t bytes = 0;

    for (uintptr_t at = h.begin - h.begin % page; at < h.end; at += page) {
        unsigned char state;

        if (mincore((void *)at, page, &state) == 0 && (state & 1) != 0) { /* NOLINT: of the heap */
            bytes += page;
        }
    }
    return bytes;
}

static void *write_batches(void *ctx)
{
    static void *volatile blocks[BATCH_MIB_MAX * (MIB / BLOCK_BYTES)];
    struct resident *r = ctx;
    struct backend_heap heap = {0};
    struct backend_heap range;

    for (int mib = BATCH_MIB_MAX; mib > 0; mib -= 4) {
        backend_prepare_heap(&heap);
        for (int i = 0; i < mib * (MIB / BLOCK_BYTES); i++) {
            blocks[i] = malloc(BLOCK_BYTES);
        }
        for (int i = 0; i < mib * (MIB / BLOCK_BYTES); i++) {
            free(blocks[i]);
        }
        backend_release_heap(&heap);
    }
    range = heap;
    r->before = resident_bytes(range);
    backend_shed_heap(&heap);
    r->after = resident_bytes(range);
    return NULL;
}

static void test_nothing_stays_beyond_the_heap(void **state)
{
    struct resident r;
    pthread_t thread;

    (void)state;
    need_glibc_heap();
    assert_int_equal(pthread_create(&thread, NULL, write_batches, &r), 0);
    assert_int_equal(pthread_join(thread, NULL), 0);
    if (r.before <= MIB) {
        skip(); /* there were no huge pages */
    }
    assert_in_range(r.after, 0, MIB);
}

static void test_reopening_leaves_a_gap_empty(void **state)
{
    static void *volatile blocks[8 * (MIB / BLOCK_BYTES)];
    const size_t last = ARRAY_LEN(blocks) - 1;
    char dir[] = "/tmp/resident.XXXXXX";
    char path[sizeof dir + 16];
    struct backend_heap gap;
    struct backend *b;

    (void)state;
    need_glibc_heap();
    (void)mallopt(M_MMAP_THRESHOLD, 128 * 1024); /* as in our servers */
    assert_int_equal(backend_open(&(struct backend_options){.dir = mkdtemp(dir)}, &b, NULL), 0);
    for (size_t i = 0; i <= last; i++) {
        blocks[i] = malloc(BLOCK_BYTES);
    }
    gap = (struct backend_heap){(uintptr_t)blocks[last / 16], (uintptr_t)blocks[last]};
    for (size_t i = 0; i < last; i++) {
        free(blocks[i]);
    }
    assert_int_equal(backend_reopen(b, dir), 0);
    backend_release_heap(&gap);
    assert_in_range(resident_bytes(gap), 0, MIB / 2);
    free(blocks[last]);
    backend_unref(b);
    (void)snprintf(path, sizeof path, "%s/data.mdb", dir);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(rmdir(dir), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_nothing_stays_beyond_the_heap),
        cmocka_unit_test(test_reopening_leaves_a_gap_empty),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
