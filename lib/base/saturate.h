/* Arithmetic on numbers that users choose. A result that does not fit is the nearest one that does,
 * so that a very long time or a very large amount stays one. */
#ifndef BASE_SATURATE_H
#define BASE_SATURATE_H

#include <stdint.h>

static inline int64_t saturate_add(int64_t a, int64_t b)
{
    int64_t sum;

    if (__builtin_add_overflow(a, b, &sum)) {
        return a > 0 ? INT64_MAX : INT64_MIN;
    }
    return sum;
}

static inline int64_t saturate_sub(int64_t a, int64_t b)
{
    int64_t rest;

    if (__builtin_sub_overflow(a, b, &rest)) {
        return b < 0 ? INT64_MAX : INT64_MIN;
    }
    return rest;
}

static inline int64_t saturate_mul(int64_t a, int64_t b)
{
    int64_t product;

    if (__builtin_mul_overflow(a, b, &product)) {
        return (a > 0) == (b > 0) ? INT64_MAX : INT64_MIN;
    }
    return product;
}

/* For a field of 32 bits. */
static inline int32_t saturate_int32(int64_t number)
{
    if (number > INT32_MAX) {
        return INT32_MAX;
    }
    return number < INT32_MIN ? INT32_MIN : (int32_t)number;
}

/* Seconds in the units of timers and clocks: 0 if negative, and at most INT64_MAX, which leaves
 * room to add the present time. */
static inline uint64_t saturate_ms(int64_t seconds)
{
    return seconds < 0 ? 0 : (uint64_t)saturate_mul(seconds, 1000);
}

static inline uint64_t saturate_ns(int64_t seconds)
{
    return seconds < 0 ? 0 : (uint64_t)saturate_mul(seconds, 1000000000);
}

#endif
