/* Numbers in texts. */
#ifndef BASE_NUMBER_H
#define BASE_NUMBER_H

#include <stdint.h>

#include "base/short_view.h"

enum { NUMBER_DIGITS_MAX = 20 };

/* Without its fraction; the nearest int64 for what is beyond those. C leaves that undefined. */
static inline int64_t number_to_int(double number)
{
    if (number >= (double)INT64_MAX) {
        return INT64_MAX;
    }
    return number > (double)INT64_MIN ? (int64_t)number : INT64_MIN;
}

/* Writes up to NUMBER_DIGITS_MAX digits without a terminator, and returns their end. */
static inline char *number_put(char *to, uint64_t number)
{
    char digits[NUMBER_DIGITS_MAX];
    size_t at = sizeof digits;

    do {
        digits[--at] = (char)('0' + number % 10);
        number /= 10;
    } while (number > 0);
    return short_copy(to, view_make(digits + at, sizeof digits - at));
}

#endif
