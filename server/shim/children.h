/* The shim's children. It forks for whatever can block, and it inherits the processes of
 * containers when runc exits. */
#ifndef SHIM_CHILDREN_H
#define SHIM_CHILDREN_H

#include <sys/types.h>

#include "base/buf.h"
#include "poller.h"

/* A zeroed one does not run. */
struct child {
    struct list node;
    pid_t pid;
    int output; /* a file in memory for its messages */
    struct timer deadline;
    /* `status` is the exit code, or 128 plus the signal. The child may be freed or used again. */
    void (*ended)(struct child *c, unsigned status, const char *output);
};

/* Makes this process the reaper of its descendants. `inherited` gets the exits of those that it has
 * not forked, and may be NULL. SIGTERM and SIGINT set `*is_done`, or are ignored if that is NULL.
 */
void children_open(void (*inherited)(pid_t pid, unsigned status), bool *is_done);

/* Returns true in the child, which is killed at `deadline_ms` (0: never) or when the shim ends. Its
 * standard output and error go to `c->output`. `ended` runs later, even if the fork has failed. */
KVS_MUST_USE bool child_fork(struct child *c,
                             uint64_t deadline_ms,
                             void (*ended)(struct child *c, unsigned status, const char *output));

/* Replaces the deadline of a child, if it runs. */
void child_limit(struct child *c, uint64_t deadline_ms);

static inline bool child_runs(const struct child *c)
{
    return c->ended != NULL;
}

/* In a child: makes `fds[i]` its descriptor i, unless that is -1, and closes all others. */
void child_keep(const int *fds, int n_fds);
/* In a child: reports the message with the text of errno, and exits. */
KVS_NORETURN void child_fail(const char *format, ...) KVS_PRINTF(1, 2);

#endif
