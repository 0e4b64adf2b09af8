#include "base/arena.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/poison.h"

/* Many arenas live long and hold one selector, so chunks begin small. */
#define ARENA_FIRST_BYTES 256
#define ARENA_CHUNK_BYTES 4096
/* Poisoned bytes after each object. They do not count towards the limit. */
#define ARENA_GAP_BYTES (KVS_POISONS ? 16 : 0)

struct arena_chunk {
    struct arena_chunk *older;
    size_t size; /* bytes after this header */
    size_t bulk; /* taken with kvs_bulk_alloc, header included; 0: from the heap */
    max_align_t data[];
};

static void arena_free_chunk(struct arena_chunk *chunk)
{
    if (chunk->bulk > 0) {
        unpoison(chunk->data, chunk->size);
        kvs_bulk_free(chunk, chunk->bulk);
    } else {
        kvs_free(chunk);
    }
}

void arena_init(struct arena *a, size_t max_bytes)
{
    *a = (struct arena){.max_bytes = max_bytes};
}

void arena_set_chunk(struct arena *a, size_t chunk_bytes)
{
    a->chunk_bytes = chunk_bytes;
}

void arena_fini(struct arena *a)
{
    struct arena_chunk *chunk = a->chunks;

    while (chunk != NULL) {
        struct arena_chunk *older = chunk->older;

        arena_free_chunk(chunk);
        chunk = older;
    }
    arena_init(a, a->max_bytes);
}

void arena_reset(struct arena *a)
{
    struct arena_chunk *keep = a->chunks;

    if (keep == NULL) {
        return;
    }
    a->chunks = keep->older;
    keep->older = NULL;
    for (struct arena_chunk *chunk = a->chunks; chunk != NULL;) {
        struct arena_chunk *older = chunk->older;

        arena_free_chunk(chunk);
        chunk = older;
    }
    a->chunks = keep;
    poison(keep->data, (size_t)(a->at - (char *)keep->data));
    /* A new object at an old address would hide the use of the old one. */
    if (!KVS_POISONS) {
        a->at = (char *)keep->data;
    }
    a->used_bytes = 0;
    a->was_full = false;
}

static size_t arena_next_chunk(const struct arena *a)
{
    if (a->chunk_bytes > 0) {
        return a->chunk_bytes;
    }
    if (a->chunks == NULL) {
        return ARENA_FIRST_BYTES;
    }
    return a->chunks->size < ARENA_CHUNK_BYTES / 4 ? 4 * a->chunks->size : ARENA_CHUNK_BYTES;
}

static bool arena_grow(struct arena *a, size_t size)
{
    size_t want = size > arena_next_chunk(a) ? size : arena_next_chunk(a);
    struct arena_chunk *chunk;
    size_t bulk = 0;

    if (want > SIZE_MAX / 4) {
        return false;
    }
    if (a->chunk_bytes >= KVS_BULK_BYTES) {
        bulk = (size + sizeof *chunk + a->chunk_bytes - 1) / KVS_BULK_BYTES * KVS_BULK_BYTES;
        want = bulk - sizeof *chunk;
        chunk = kvs_bulk_alloc(bulk);
    } else {
        chunk = kvs_malloc(sizeof *chunk + want);
    }
    if (chunk == NULL) {
        return false;
    }
    chunk->older = a->chunks;
    chunk->size = want;
    chunk->bulk = bulk;
    a->chunks = chunk;
    a->at = (char *)chunk->data;
    a->end = a->at + want;
    poison(a->at, want);
    return true;
}

void *arena_alloc(struct arena *a, size_t size)
{
    char *memory;
    size_t aligned;
    size_t step;

    if (size > SIZE_MAX - 15 - ARENA_GAP_BYTES) {
        return NULL;
    }
    aligned = size > 0 ? (size + 7) & ~(size_t)7 : 8; /* nothing, too, has an address of its own */
    step = aligned + ARENA_GAP_BYTES;
    if (a->max_bytes > 0 && aligned > a->max_bytes - a->used_bytes) {
        a->was_full = true;
        return NULL;
    }
    if ((size_t)(a->end - a->at) < step && !arena_grow(a, step)) {
        return NULL;
    }
    memory = a->at;
    a->at += step;
    a->used_bytes += aligned;
    unpoison(memory, size);
    return memory;
}

void *arena_calloc(struct arena *a, size_t count, size_t size)
{
    void *memory;

    if (size > 0 && count > SIZE_MAX / size) {
        return NULL;
    }
    memory = arena_alloc(a, count * size);
    if (memory != NULL) {
        memset(memory, 0, count * size);
    }
    return memory;
}

int arena_copy(struct arena *a, struct kvs_view from, struct kvs_view *ret_copy)
{
    void *memory = arena_alloc(a, from.len);

    if (memory == NULL) {
        return KVS_E_NOMEM;
    }
    if (from.len > 0) {
        memcpy(memory, from.data, from.len);
    }
    *ret_copy = (struct kvs_view){memory, from.len};
    return 0;
}

char *arena_strndup(struct arena *a, const char *text, size_t len)
{
    char *copy = arena_alloc(a, len + 1);

    if (copy != NULL) {
        if (len > 0) { /* an empty text may be NULL */
            memcpy(copy, text, len);
        }
        copy[len] = '\0';
    }
    return copy;
}

struct kvs_view arena_vprintf(struct arena *a, const char *format, va_list args)
{
    va_list again;
    char *text;
    int len;

    va_copy(again, args);
    len = vsnprintf(NULL, 0, format, again);
    va_end(again);
    text = len < 0 ? NULL : arena_alloc(a, (size_t)len + 1);
    if (text == NULL) {
        return (struct kvs_view){NULL, 0};
    }
    (void)vsnprintf(text, (size_t)len + 1, format, args);
    return (struct kvs_view){text, (size_t)len};
}

struct kvs_view arena_printf(struct arena *a, const char *format, ...)
{
    struct kvs_view text;
    va_list args;

    va_start(args, format);
    text = arena_vprintf(a, format, args);
    va_end(args);
    return text;
}
