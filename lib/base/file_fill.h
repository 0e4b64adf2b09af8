/* Writes a whole text, however little the kernel takes at a time. Blocking; any thread. */
#ifndef BASE_FILE_FILL_H
#define BASE_FILE_FILL_H

#include <errno.h>
#include <unistd.h>

#include "kvstore/types.h"

/* 0, or errno. */
static inline int file_fill(int fd, struct kvs_view text)
{
    const char *at = text.data;
    size_t left = text.len;

    while (left > 0) {
        ssize_t n = write(fd, at, left);

        if (n < 0 && errno != EINTR) {
            return errno;
        }
        at += n > 0 ? n : 0;
        left -= n > 0 ? (size_t)n : 0;
    }
    return 0;
}

#endif
