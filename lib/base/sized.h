/* Public structs that begin with their size, so that a program and the library may be of different
 * releases. A new field goes behind the old size, and zero has to mean the old behaviour. In a
 * struct that programs initialise themselves it must leave no padding. Pure; any thread. */
#ifndef BASE_SIZED_H
#define BASE_SIZED_H

#include <stdbool.h>
#include <string.h>

#include "base/error.h"

enum { SIZED_BYTES_MAX = 4096 };

/* False for a size that no release has or will have. */
static inline bool sized_is_plausible(size_t size, size_t first_size)
{
    return size >= first_size && size <= SIZED_BYTES_MAX && size % sizeof size == 0;
}

/* Copies the fields that both sides know. */
static inline void sized_copy(void *to, size_t to_size, const void *from, size_t from_size)
{
    memcpy(to, from, from_size < to_size ? from_size : to_size);
}

/* KVS_E_UNSUPPORTED if `given`, a struct `name`, sets anything behind `known_size`. */
static inline int
sized_check(const void *given, size_t known_size, const char *name, struct kvs_error *ret_error)
{
    size_t size = *(const size_t *)given;

    if (size > SIZED_BYTES_MAX) {
        return error_set(ret_error, KVS_E_INVALID, "the size in struct %s is not set", name);
    }
    for (size_t at = known_size; at < size; at++) {
        if (((const char *)given)[at] != 0) {
            return error_set(ret_error, KVS_E_UNSUPPORTED,
                             "the option at byte %zu of struct %s needs a newer libkvstore", at,
                             name);
        }
    }
    return 0;
}

#endif
