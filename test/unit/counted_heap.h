/* An allocator that counts its blocks, and fails when told to. */
#ifndef TEST_COUNTED_HEAP_H
#define TEST_COUNTED_HEAP_H

#include <stdatomic.h>
#include <stdlib.h>

#include "base/alloc.h"

static atomic_size_t alloc_blocks;
static size_t alloc_countdown; /* 1: the next allocation fails; 0: none does */

static inline void *countdown_realloc(void *ctx, void *old, size_t size)
{
    (void)ctx;
    if (alloc_countdown > 0 && --alloc_countdown == 0) {
        return NULL;
    }
    alloc_blocks += old == NULL;
    return realloc(old, size);
}

static inline void countdown_free(void *ctx, void *memory)
{
    (void)ctx;
    alloc_blocks -= memory != NULL;
    free(memory);
}

static inline void counted_heap_use(void)
{
    static const struct kvs_allocator allocator = {countdown_realloc, countdown_free, NULL};

    kvs_alloc_set(&allocator);
}

#endif
