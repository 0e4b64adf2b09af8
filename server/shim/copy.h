/* Copies one stream between a process and containerd. It reads only while it can write, and keeps
 * at most one piece, so a container cannot make the shim grow. */
#ifndef SHIM_COPY_H
#define SHIM_COPY_H

#include "base/buf.h"
#include "poller.h"

struct copy {
    struct watch from;
    struct watch to;
    struct buf unwritten;
    struct timer timer;
    const char *fifo; /* `to` is opened once this has a reader; borrowed */
    uint64_t pause_ms;
    int own_reader; /* keeps the FIFO's data while containerd restarts */
    bool ends_when_empty;
    bool is_hurried; /* it ends with its source, even if the FIFO has not been read */
    uint64_t n_read;
    void (*ended)(struct copy *c); /* at the end of the source; both are closed by then */
    void *owner;
};

void copy_init(struct copy *c, void (*ended)(struct copy *c), void *owner);

/* Both take over non-blocking descriptors. Once `to` has no reader any more, the data is dropped,
 * so that the writer does not wait for ever. */
void copy_start(struct copy *c, int from, int to);
void copy_start_to_fifo(struct copy *c, int from, const char *fifo);

/* For a terminal, which never reports an end: ends the copy once nothing is left to read. */
void copy_finish(struct copy *c);
/* Ends it at once, without the callback. */
void copy_stop(struct copy *c);

/* How many bytes the source has produced so far, whether they are read or not. */
uint64_t copy_produced(const struct copy *c);
/* How many of them are no longer on their way to the reader of `fifo`, also after the end. */
uint64_t copy_delivered(const struct copy *c, const char *fifo);

static inline bool copy_runs(const struct copy *c)
{
    return watch_is_open(&c->from);
}

#endif
