/* For code that runs only in programs that call kvs_alloc_exit_on_failure, where it uses functions
 * that also serve other programs. Any thread. */
#ifndef BASE_MUST_H
#define BASE_MUST_H

#include "base/arena.h"
#include "base/assert.h"

/* Takes the result of a function that fails only when an allocation does. */
static inline void must(int err)
{
    kvs_assert(err == 0);
}

/* Returns a copy of `from`. The arena must not have a limit. */
static inline struct kvs_view arena_dup(struct arena *a, struct kvs_view from)
{
    struct kvs_view copy;

    must(arena_copy(a, from, &copy));
    return copy;
}

#endif
