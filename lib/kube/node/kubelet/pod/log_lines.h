/* Converts a runtime's container log files to the container's output:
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
    bool plain;             /* in: the file has only the raw output */
    struct kube_time since; /* in: older lines are skipped; zero: none are */
    int64_t left_bytes;     /* in: remaining output limit; negative: no limit */
    bool in_line;           /* the last entry was a partial line */
    struct buf rest;        /* a line whose end has not been read yet */
};

/* The initial state is all zero, except for `left_bytes`. */
void kubelet_log_lines_fini(struct kubelet_log_lines *l);

/* Takes the next bytes of the file, and appends what the container has written. False: the limit
 * is reached. */
bool kubelet_log_lines_feed(struct kubelet_log_lines *l, struct kvs_view bytes, struct buf *to);

/* Scans a file backwards for its last `*lines` lines. `bytes` is the end of the part not scanned
 * yet; the lines that start in it are subtracted from `*lines`. Returns the offset of the first
 * wanted line, or -1 if it starts before `bytes`. `at_end`: `bytes` is the end of the file. */
int64_t kubelet_log_lines_from_end(struct kvs_view bytes, bool at_end, int64_t *lines);

/* Appends the output in the last `lines` lines, cut to its last `most` bytes. `end` is the tail of
 * a file; it must be long enough that a truncated first line falls outside `most`. */
void kubelet_log_lines_last(struct kvs_view end, int64_t lines, size_t most, struct buf *to);

#endif
