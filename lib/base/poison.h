/* AddressSanitizer knows only the blocks of malloc. Code that divides a block, or keeps it for
 * reuse, tells it here which bytes are out of bounds. In other builds these calls do nothing.
 *
 * The sanitizer tracks groups of 8 aligned bytes, of which only the end can be poisoned. The leak
 * check does not follow pointers in poisoned memory, so the links of a free list must stay open. */
#ifndef BASE_POISON_H
#define BASE_POISON_H

#include <stddef.h>

#if defined(__SANITIZE_ADDRESS__)
#define KVS_POISONS 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define KVS_POISONS 1
#endif
#endif

#ifdef KVS_POISONS
#include <sanitizer/asan_interface.h>

/* Any access to these bytes is an error from now on. free() and realloc() accept them as they are,
 * but they must be unpoisoned before munmap(). */
static inline void poison(const void *memory, size_t len)
{
    __asan_poison_memory_region(memory, len);
}

static inline void unpoison(const void *memory, size_t len)
{
    __asan_unpoison_memory_region(memory, len);
}

/* As poison, where only a part at the beginning can be open. The cost is that of this part. */
static inline void poison_open_part(void *memory, size_t len)
{
    const char *first = __asan_region_is_poisoned(memory, len);

    poison(memory, first != NULL ? (size_t)(first - (const char *)memory) : len);
}

#else
#define KVS_POISONS 0

static inline void poison(const void *memory, size_t len)
{
    (void)memory;
    (void)len;
}

static inline void unpoison(const void *memory, size_t len)
{
    (void)memory;
    (void)len;
}

static inline void poison_open_part(void *memory, size_t len)
{
    (void)memory;
    (void)len;
}
#endif

/* Poisons a struct in a free list from `member` to its end. */
#define POISON_FROM(object, member) \
    poison(&(object)->member,       \
           (size_t)((const char *)((object) + 1) - (const char *)&(object)->member))

#endif
