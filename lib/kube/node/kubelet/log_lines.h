/* The log files that runtimes write for containers, turned into what the container has written:
 *
 *     2026-12-01T10:00:00.123456789Z stdout F a whole line
 *     2026-12-01T10:00:00.123456789Z stderr P the first part of a long one, without its end
 *     {"log":"Docker Engine's form\n","stream":"stdout","time":"2026-12-01T10:00:00.123456789Z"}
 *
 * Pure: bytes in, bytes out. */
#ifndef KUBE_KUBELET_LOG_LINES_H
#define KUBE_KUBELET_LOG_LINES_H

#include "base/buf.h"
#include "kube/object/text/timestamp.h"

struct kubelet_log_lines {
    bool timestamps;        /* in: each line begins with its time */
    bool plain;             /* in: the file has what was written and nothing else */
    struct kube_time since; /* in: what is older is left out; zero: all */
    int64_t left_bytes;     /* in: so many may still come out; negative: no limit */
    bool in_line;           /* the last part had no end */
    struct buf rest;        /* a line whose end has not been read yet */
};

/* All zero is the beginning, but for `left_bytes`. */
void kubelet_log_lines_fini(struct kubelet_log_lines *l);

/* Takes the next bytes of the file, and appends what the container has written. False: the limit
 * is reached. */
bool kubelet_log_lines_feed(struct kubelet_log_lines *l, struct kvs_view bytes, struct buf *to);

/* How many of the last lines begin in `bytes`, the end of a file or of what was not counted yet:
 * takes them from `*lines`. Returns where the first of the wanted lines begins, or -1 if that is
 * before `bytes`. `at_end`: the bytes are the last of the file. */
int64_t kubelet_log_lines_from_end(struct kvs_view bytes, bool at_end, int64_t *lines);

/* Appends what the last lines say, and of that the last bytes, at most `most`. `end`: the end of a
 * file, so much longer than `most` that a line which it cuts does not count. */
void kubelet_log_lines_last(struct kvs_view end, int64_t lines, size_t most, struct buf *to);

#endif
