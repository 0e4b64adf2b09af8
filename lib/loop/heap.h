/* The C library keeps what is freed for later use: after a burst that is most of what a process
 * holds. When the burst is over, this gives it back to the system. For programs that have the
 * process to themselves. */
#ifndef LOOP_HEAP_H
#define LOOP_HEAP_H

#include "loop/loop.h"

struct heap_care {
    struct loop_timer timer;
    size_t free_bytes;  /* at the last look, if it was worth it */
    size_t given_bytes; /* free, and already given back */
    uint64_t cpu_us;    /* of the process, at the last look */
    uint64_t faults;    /* its page faults, at the last look when it was idle */
    bool is_idle;       /* since the look before that */
    char *begin;        /* of what the main heap has grown by since the start */
};

/* In the caller's storage, until it is stopped. This and the next call allow base/spares.h. */
void heap_care_start(struct heap_care *h, struct loop *l);
/* For a program without a loop of its own. Call it once; the thread ends with the process. */
void heap_care_start_thread(void);
/* Harmless if it was never started (all zero). */
void heap_care_stop(struct heap_care *h);

/* Lets OpenSSL use the spare blocks of busy threads (base/spares.h). For the start of a program: it
 * has no effect once OpenSSL has allocated anything. */
void heap_share_with_tls(void);

/* Makes all threads allocate from one arena, because only that one can shrink at its end. For a
 * program whose other threads are mostly idle; call it before they start. */
void heap_use_one_arena(void);

/* While any hold is on, free memory at the end of an arena is kept: a busy thread would fault it in
 * again at once. Ending a hold shrinks the caller's arena. In pairs; any thread. Calls that overlap
 * may keep memory until the next hold ends. */
void heap_hold(bool on);

/* While on, blocks of some megabytes are reused, and the heap grows in larger steps. For a bulk
 * load, which would otherwise spend a third of its time on page faults. In pairs. */
void heap_set_bulk(bool on);

/* One look: true if it is time to give memory back. What is free has to be much, and no less than
 * at the last look, since a burst that goes on would only fetch it again. An idle process gives
 * back smaller amounts, too. */
bool heap_care_is_due(struct heap_care *h, size_t used_bytes, size_t free_bytes);

/* Before each look, with the process's totals. A burst between two looks takes pages back and may
 * leave the same number of bytes free, so page faults count against what was given back. They
 * count once the process is idle, since a steady load would only fetch the pages again. */
void heap_care_count_faults(struct heap_care *h, uint64_t cpu_us, uint64_t faults);

/* From one look to the next: a heap in many pieces takes long to look at, and the loop waits. */
uint64_t heap_care_pause_ms(size_t free_pieces);

#endif
