/* The standard input, output and error of one process, or its terminal.
 *
 *   streams_prepare -> runc starts the process -> streams_start -> streams_drain -> streams_fini
 *
 * The process gets pipes, and never containerd's FIFOs or the log files themselves. */
#ifndef SHIM_STREAMS_H
#define SHIM_STREAMS_H

#include <sys/un.h>

#include "copy.h"
#include "logger.h"
#include "runc.h"

enum { STREAM_IN, STREAM_OUT, STREAM_ERRORS, STREAM_COUNT };

struct streams {
    char *paths[STREAM_COUNT]; /* as containerd names them; "": none */
    bool has_terminal;
    int theirs[STREAM_COUNT]; /* for runc */
    int ours[STREAM_COUNT];   /* until they are copied */
    int own_writer;           /* keeps the input's FIFO open while containerd restarts */
    int console;              /* the socket on which runc hands over the terminal */
    char *console_path;
    struct copy copies[STREAM_COUNT];
    bool is_fifo[STREAM_COUNT];
    uint64_t at_exit[STREAM_COUNT]; /* the bytes that the process has written */
    struct logger logger;
    struct timer patience;
    void (*drained)(struct streams *s);
};

void streams_init(struct streams *s, const struct kvs_view paths[STREAM_COUNT], bool has_terminal);
/* After streams_drain, or if streams_start was not called. */
void streams_fini(struct streams *s);

/* Makes the pipes, or the socket at `console_path`. False with errno. */
KVS_MUST_USE bool
streams_prepare(struct streams *s, const struct runc *options, const char *console_path);

/* Begins to copy. `id` names the process to a logger. False with errno. */
KVS_MUST_USE bool streams_start(struct streams *s, const char *namespace, const char *id);

/* The input ends once containerd has closed it too. */
void streams_close_input(struct streams *s);
/* Does nothing without a terminal. False with errno. */
KVS_MUST_USE bool streams_resize(struct streams *s, unsigned width, unsigned height);
/* The process has ended. */
void streams_see_exit(struct streams *s);
/* Afterwards: how much of its output the readers of FIFOs have not taken yet. */
uint64_t streams_undelivered(const struct streams *s);

/* Waits for the end of the output, at most for `patience_ms`, and closes everything. `drained` runs
 * later, and may free `s`. */
void streams_drain(struct streams *s, uint64_t patience_ms, void (*drained)(struct streams *s));

#endif
