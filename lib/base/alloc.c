#include "base/alloc.h"

#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/spares.h"

static void *alloc_libc_realloc(void *ctx, void *old, size_t size)
{
    (void)ctx;
    return old == NULL ? spares_malloc(size) : realloc(old, size);
}

static void alloc_libc_free(void *ctx, void *memory)
{
    (void)ctx;
    spares_free(memory);
}

static const struct kvs_allocator alloc_libc = {alloc_libc_realloc, alloc_libc_free, NULL};

/* Process-wide by design: replaced only before anything is allocated. */
static struct kvs_allocator alloc_current = {alloc_libc_realloc, alloc_libc_free, NULL};
static bool alloc_exits;

void kvs_alloc_set(const struct kvs_allocator *allocator)
{
    alloc_current = allocator != NULL ? *allocator : alloc_libc;
}

void kvs_alloc_exit_on_failure(void)
{
    alloc_exits = true;
}

static void *alloc_failed(size_t size)
{
    if (alloc_exits) {
        /* The log needs memory, and stderr has no buffer. */
        (void)fprintf(stderr, "%s: out of memory: cannot allocate %zu bytes\n",
                      program_invocation_short_name, size);
        _exit(1);
    }
    return NULL;
}

void *kvs_malloc(size_t size)
{
    return kvs_realloc(NULL, size);
}

void *kvs_calloc(size_t count, size_t size)
{
    void *memory;

    if (size > 0 && count > SIZE_MAX / size) {
        return alloc_failed(SIZE_MAX);
    }
    memory = kvs_malloc(count * size);
    if (memory != NULL) {
        memset(memory, 0, count * size);
    }
    return memory;
}

void *kvs_realloc(void *old, size_t size)
{
    void *memory = alloc_current.realloc(alloc_current.ctx, old, size > 0 ? size : 1);

    return memory != NULL ? memory : alloc_failed(size);
}

char *kvs_strndup(const char *text, size_t len)
{
    char *copy = kvs_malloc(len + 1);

    if (copy != NULL) {
        memcpy(copy, text, len);
        copy[len] = '\0';
    }
    return copy;
}

char *kvs_strdup(const char *text)
{
    return kvs_strndup(text, strlen(text));
}

void kvs_free(void *memory)
{
    if (memory != NULL) {
        alloc_current.free(alloc_current.ctx, memory);
    }
}

/* Tests count and fail all allocations. */
static bool alloc_is_replaced(void)
{
    return alloc_current.realloc != alloc_libc_realloc;
}

void *kvs_bulk_alloc(size_t size)
{
    char *mapping;
    size_t before;

    kvs_assert(size > 0 && size % KVS_BULK_BYTES == 0 && size <= SIZE_MAX / 2);
    if (alloc_is_replaced()) {
        return kvs_malloc(size);
    }
    mapping = mmap(NULL, size + KVS_BULK_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS,
                   -1, 0);
    if (mapping == MAP_FAILED) {
        return alloc_failed(size);
    }
    /* A huge page begins at a multiple of its size. */
    before = -(uintptr_t)mapping % KVS_BULK_BYTES;
    if (before > 0) {
        (void)munmap(mapping, before);
    }
    (void)munmap(mapping + before + size, KVS_BULK_BYTES - before);
    (void)madvise(mapping + before, size, MADV_HUGEPAGE); /* advice: small ones serve, too */
    return mapping + before;
}

void kvs_bulk_free(void *memory, size_t size)
{
    if (alloc_is_replaced()) {
        kvs_free(memory);
    } else if (memory != NULL) {
        (void)munmap(memory, size);
    }
}
