/* The shim's only thread waits here for descriptors and timers. lib/loop is not used: libuv reaps
 * only its own children, and a shim has to reap the containers' processes too. */
#ifndef SHIM_POLLER_H
#define SHIM_POLLER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"

/* A zeroed one is closed. */
struct watch {
    void (*ready)(struct watch *w); /* NULL: closed */
    int fd;
};

struct timer {
    struct list node;
    uint64_t due_ms;
    void (*due)(struct timer *t); /* NULL: stopped, as a zeroed one is */
};

void poller_open(void);
/* Runs callbacks until `*is_done`. */
void poller_run(const bool *is_done);

/* Takes over the non-blocking `fd`. `ready` runs after each change of its state, so it has to read
 * or write until EAGAIN. A regular file is always ready, and never reported. */
void watch_open(struct watch *w, int fd, void (*ready)(struct watch *w));
void watch_close(struct watch *w);

static inline bool watch_is_open(const struct watch *w)
{
    return w->ready != NULL;
}

/* Replaces an earlier start. */
void timer_start(struct timer *t, uint64_t after_ms, void (*due)(struct timer *t));
void timer_stop(struct timer *t);

uint64_t poller_now_ms(void);

#endif
