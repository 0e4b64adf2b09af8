/* The one allocator of the project. Tests replace it to fail the n-th allocation. */
#ifndef BASE_ALLOC_H
#define BASE_ALLOC_H

#include <stddef.h>

#include "base/attr.h"

struct kvs_allocator {
    void *(*realloc)(void *ctx, void *old, size_t size); /* old NULL: allocate */
    void (*free)(void *ctx, void *memory);
    void *ctx;
};

/* Replaces the allocator. Before any other call of the project, or in tests while nothing is
 * allocated. NULL restores the C library's. */
void kvs_alloc_set(const struct kvs_allocator *allocator);

/* From now on no allocation returns NULL: the process prints the size to stderr and exits with
 * status 1 instead. For programs that are built to be restarted at any moment, before they start
 * threads. An arena with a limit still refuses what exceeds it. */
void kvs_alloc_exit_on_failure(void);

/* NULL when there is no memory (or `size` overflows). `size` 0 is treated as 1. Any thread. */
KVS_MUST_USE void *kvs_malloc(size_t size);
KVS_MUST_USE void *kvs_calloc(size_t count, size_t size);
KVS_MUST_USE void *kvs_realloc(void *old, size_t size);
/* NUL-terminated copies; strndup copies exactly `len` bytes, which `text` must have. */
KVS_MUST_USE char *kvs_strdup(const char *text);
KVS_MUST_USE char *kvs_strndup(const char *text, size_t len);
void kvs_free(void *memory);

/* For megabytes that are written at once and freed as a whole: huge pages where the system has
 * them, since the first touch of each page is a fault. `size` is a multiple of KVS_BULK_BYTES. NULL
 * if out of memory. Any thread. */
#define KVS_BULK_BYTES ((size_t)2 << 20)
KVS_MUST_USE void *kvs_bulk_alloc(size_t size);
void kvs_bulk_free(void *memory, size_t size);

#endif
