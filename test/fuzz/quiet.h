/* For targets of lib/cluster, which prints its errors: calls `fuzz` with `stderr` going nowhere,
 * and frees the scratch memory. The sanitizers write to the descriptor, so their reports are seen.
 */
#ifndef TEST_FUZZ_QUIET_H
#define TEST_FUZZ_QUIET_H

#include <stdio.h>

#include "base/assert.h"
#include "cluster/script/scratch.h"

static inline ssize_t quiet_write(void *ctx, const char *text, size_t len)
{
    (void)ctx;
    /* A failed assertion must still say where it is. */
    if (memmem(text, len, "assert", 6) != NULL) {
        (void)dprintf(2, "%.*s", (int)len, text);
    }
    return (ssize_t)len;
}

static inline void quietly(void (*fuzz)(struct kvs_view input), struct kvs_view input)
{
    static FILE *quiet;
    FILE *errors = stderr;

    if (quiet == NULL) {
        quiet = fopencookie(NULL, "w", (cookie_io_functions_t){.write = quiet_write});
        kvs_assert(quiet != NULL && setvbuf(quiet, NULL, _IOLBF, BUFSIZ) == 0);
    }
    stderr = quiet;
    fuzz(input);
    stderr = errors;
    scratch_reset();
}

#endif
