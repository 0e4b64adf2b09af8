/* Runs a program of the system with a text as its input. Blocking; any thread. */
#ifndef BASE_PROGRAM_H
#define BASE_PROGRAM_H

#include <sys/types.h>

#include "base/buf.h"
#include "kvstore/err.h"

/* `argv[0]` is looked for in PATH; the list ends with NULL. `output` (may be NULL) gets what the
 * program prints, from its beginning. KVS_E_NOT_FOUND: there is no such program; KVS_E_INTERNAL: it
 * has failed, with its own words in `error`; KVS_E_NOMEM. */
KVS_MUST_USE int program_run(const char *const *argv,
                             struct kvs_view input,
                             struct buf *output,
                             struct kvs_error *error);

/* --- the same in steps, for callers that must not block --------------------------------------- */

enum { PROGRAM_END_COUNT = 3 };

struct program {
    pid_t pid;
    int ends[PROGRAM_END_COUNT]; /* standard input, output and error */
    bool joins_output;
};

struct program_options {
    const char *const *argv;
    const char *const *environment; /* "NAME=value", ends with NULL; NULL: this process's */
    struct kvs_view input;
    bool own_group;    /* a new process group, whose ID is `pid` */
    bool joins_output; /* the output includes standard error, and is returned after a failure too */
    bool resets_signals;              /* none is blocked, and SIGPIPE is not ignored */
    bool inherits[PROGRAM_END_COUNT]; /* these of the three stay those of this process */
};

/* Does not block. After success, call program_finish once. Errors as program_run. */
KVS_MUST_USE int
program_start(struct program *p, const struct program_options *options, struct kvs_error *error);

/* True if program_finish will not block. */
bool program_has_ended(const struct program *p);

/* Bytes that it has written to standard output and error so far. They are held in memory. */
uint64_t program_written(const struct program *p);

/* Waits for the end. `name` is for the message. Output and errors as program_run. */
KVS_MUST_USE int
program_finish(struct program *p, const char *name, struct buf *output, struct kvs_error *error);

#endif
