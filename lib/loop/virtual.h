/* A loop on a clock that its owner moves, for simulators. It has timers, tasks, hooks, jobs and
 * mailboxes, but no sockets, signals or threads, and it makes no system calls. Blocking work runs
 * inside a later turn. One thread does everything, and also posts to the mailboxes. */
#ifndef LOOP_VIRTUAL_H
#define LOOP_VIRTUAL_H

#include "loop/loop.h"

/* Borrows `clock`. Do not pass the loop to loop_run, loop_turn or loop_free. KVS_E_NOMEM. */
KVS_MUST_USE int loop_virtual_new(const struct clock *clock, struct loop **ret_loop);

/* Everything made on the loop has been closed before. */
void loop_virtual_free(struct loop *l);

/* Runs one turn at the clock's time. False once loop_stop has been called. */
bool loop_virtual_turn(struct loop *l);

/* When the next turn is due, in milliseconds of the monotonic clock; UINT64_MAX: never. */
uint64_t loop_virtual_due_ms(const struct loop *l);

#endif
