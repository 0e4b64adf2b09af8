/* Delays that double after each failure, up to a limit. The unit is the caller's. */
#ifndef BASE_BACKOFF_H
#define BASE_BACKOFF_H

#include <stdint.h>

/* The delay that follows `last`, which is 0 before the first failure. */
static inline uint32_t backoff_next(uint32_t last, uint32_t first, uint32_t most)
{
    uint64_t next = last == 0 ? first : 2 * (uint64_t)last;

    return next < most ? (uint32_t)next : most;
}

/* The delay after a failure that follows `earlier` others. */
static inline uint32_t backoff_after(uint64_t earlier, uint32_t first, uint32_t most)
{
    uint64_t delay = (uint64_t)first << (earlier < 32 ? earlier : 32);

    return delay < most ? (uint32_t)delay : most;
}

#endif
