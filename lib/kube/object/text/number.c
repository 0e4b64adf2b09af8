#include "kube/object/text/number.h"

#include <stddef.h>

bool number_parse(struct kvs_view text, int64_t *ret_number)
{
    const char *at = text.data;
    size_t first = text.len > 0 && (at[0] == '-' || at[0] == '+');
    bool negative = first == 1 && at[0] == '-';
    int64_t number = 0;

    for (size_t i = first; i < text.len; i++) {
        int digit = at[i] - '0';

        if (digit < 0 || digit > 9 || __builtin_mul_overflow(number, (int64_t)10, &number) ||
            __builtin_add_overflow(number, (int64_t)(negative ? -digit : digit), &number)) {
            return false;
        }
    }
    *ret_number = number;
    return text.len > first;
}
