/* What the files of this module share. Includes <uv.h>: not for others. */
#ifndef LOOP_LOOP_INT_H
#define LOOP_LOOP_INT_H

#include <pthread.h>
#include <uv.h>

#include "base/mbox.h"
#include "base/metrics_family.h"
#include "base/poison.h"
#include "loop/loop.h"
#include "loop/stream.h"

enum {
    WHEEL_BITS = 6,
    WHEEL_SLOTS = 1 << WHEEL_BITS,
    WHEEL_LEVELS = 6, /* 2^36 ms: two years; longer timers are cut to that */
    READ_BUFFER_BYTES = 64 * 1024,
};

/* Timers by expiry. A timer's level is the highest digit (base 64) in which its expiry differs
 * from `now`; its slot is that digit. So all timers of a level are due before those of the next,
 * and moving `now` forward re-sorts (cascades) one slot at a time. */
struct timer_wheel {
    uint64_t now_ms;
    uint64_t occupied[WHEEL_LEVELS]; /* bit per slot */
    struct list slots[WHEEL_LEVELS][WHEEL_SLOTS];
};

void timer_wheel_init(struct timer_wheel *w, uint64_t now_ms);

/* When to look again (not later than the earliest expiry); false if there are no timers. */
bool timer_wheel_next(const struct timer_wheel *w, uint64_t *ret_due_ms);

/* Moves the wheel to `now_ms` and runs what is due. */
void timer_wheel_advance(struct timer_wheel *w, uint64_t now_ms);

struct chunk; /* stream_queue.c */

struct loop_busy {
    uv_timer_t timer; /* active while the thread keeps spare blocks */
    bool is_wanted;   /* in loop_run: the caller of loop_turn may be another thread each time */
    uint64_t since_ms;
    unsigned n_freed; /* spares_n_freed at that time */
};

struct loop {
    uv_loop_t uv;
    pthread_t owner;
    bool running;
    bool stop;
    bool closes_in_forks;
    const struct clock *isolated_clock; /* isolated.h; NULL: it is not isolated */
    const struct clock *virtual_clock;  /* virtual.h; if set, libuv is not used */
    bool has_messages;                  /* a virtual loop's wake-up */

    uv_prepare_t turn_end; /* runs the hooks: after all callbacks, before sleeping */
    uv_idle_t again;       /* active: the next poll does not sleep */
    struct list hooks[LOOP_PHASE_COUNT];
    struct list *hook_at; /* the hook that runs; if it is removed, the one before it */
    struct list tasks;
    struct list jobs; /* struct loop_job.node */
    bool has_put_off_jobs;
    uint64_t jobs_put_off_ns;     /* since when they wait; 0: none does */
    struct loop_workers *workers; /* NULL: none */
    struct list dirty_streams;
    struct loop_busy busy;

    struct timer_wheel wheel;
    uv_timer_t wheel_timer;
    uint64_t wheel_due_ms; /* what wheel_timer is set to; 0: stopped */

    /* One for all mailboxes. Not uv_async_t: its receiver spins until the sender is back from its
     * system call, and here the sender is often the thread that the wake-up has just displaced. */
    uv_poll_t wake;
    int wake_fd; /* eventfd; written by any thread */
    struct list mboxes;
    struct list signals;

    uint8_t *read_buffer; /* only through loop_read_begin */
    struct chunk *free_chunks;
    uint64_t free_chunks_until_ms;
    unsigned n_free_chunks;
    unsigned n_streams;
    unsigned n_work;              /* submitted and not yet done */
    uint64_t handshakes_until_ns; /* when accepted handshakes will have had their share of time */
    uint64_t burst_until_ms;      /* a leaky bucket of accepted TLS connections */
    bool slows_handshakes;
    struct stream_totals totals;
    struct metrics_family requests;
    struct metrics_family request_times;
};

/* The parts of a loop and of a turn that do not depend on libuv. */
void loop_init_queues(struct loop *l);
void loop_end_turn(struct loop *l);
bool loop_has_more(const struct loop *l);

/* loop_work_submit on a virtual loop. */
KVS_MUST_USE int loop_virtual_submit(struct loop *l, struct loop_work *w);

/* Flushes every dirty stream: one write each. From the end of a turn. */
void loop_flush_streams(struct loop *l);

void loop_free_chunks(struct loop *l);

/* The buffer of READ_BUFFER_BYTES that all sockets of a loop read into. */
static inline uint8_t *loop_read_begin(struct loop *l)
{
    unpoison(l->read_buffer, READ_BUFFER_BYTES);
    return l->read_buffer;
}

/* Only its first `len` bytes are valid from now on; 0 when they have been handled. */
static inline void loop_read_limit(struct loop *l, size_t len)
{
    poison(l->read_buffer + len, READ_BUFFER_BYTES - len);
}

/* Hands waiting messages of all mailboxes to their callbacks. */
void loop_deliver_messages(struct loop *l);

/* Frees what loop_free owns. */
void loop_mboxes_fini(struct loop *l);
void loop_signals_fini(struct loop *l);
void loop_workers_fini(struct loop *l);

void loop_run_jobs(struct loop *l);

/* After each turn, and when loop_run returns. */
void loop_busy_look(struct loop *l);
void loop_busy_end(struct loop *l);

#endif
