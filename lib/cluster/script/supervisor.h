/* Runs the parts of a cluster as processes: starts each when what it needs is ready, starts it
 * again when it dies, stops all backwards.
 *
 *   WAITING --needed part is ready--> STARTING --READY=1--> READY
 *      ^                                  `--------ends--------'
 *      `--- after a pause, longer each time (0.1 s to 10 s) ---'
 *
 * Parts say that they are ready as services do it (sd_notify(3)). One thread, no other children in
 * the process. */
#ifndef KEELSON_SUPERVISOR_H
#define KEELSON_SUPERVISOR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "kvstore/err.h"

enum { PART_ARGS_MAX = 96, PARTS_MAX = 32 };

/* The exit status with which a part that is `apart` asks not to be tried again at the start. */
enum { PART_GIVES_UP = 3 };

enum part_state {
    PART_WAITING,
    PART_STARTING,
    PART_READY,
};

/* Set up `name`, `args`, `after` and what the part is; the rest is zero. */
struct part {
    const char *name;
    char *args[PART_ARGS_MAX + 1]; /* args[0]: the program, or its path; ended by NULL */
    int after;                     /* index of the part that has to be ready before; -1: none */
    bool once;  /* ready when it has ended with status 0, or if set up as PART_READY; a pause makes
                   it run again */
    bool apart; /* the first process of PID, mount, host name and IPC namespaces of its own; with
                   it, all that is in them ends */
    bool off;   /* not wanted at present: it is not started, and stopped if it runs */
    bool is_stateless; /* it is stopped with SIGKILL */
    enum part_state state;
    pid_t pid; /* 0: not running */
    unsigned failures;
    uint64_t start_at_ms; /* monotonic */
    unsigned starts;
    bool is_adopted; /* the child of an earlier supervisor */
    bool is_told_to_stop;
};

struct supervisor {
    struct part *parts; /* in order of starting */
    size_t n_parts;
    const char *log_dir;    /* NAME.log each; NULL: parts write to the output of this process */
    const char *state_dir;  /* NAME.pid each, while it runs; the socket for READY=1 */
    const char *socket_dir; /* a shorter path to `state_dir`; may be NULL */
    bool
        is_paused; /* all parts count as `off`; `reload` may change this, and `tick` may clear it */
    /* Parts outlive a killed supervisor, and the next one takes them over. They are started again
     * for ever, at most once a second. `tick` must reset the scratch memory. */
    bool is_lasting;
    /* No part is started again: the end of one ends all, with an error. If the supervisor is
     * killed, so are the parts. Required if there is no `log_dir`. */
    bool is_single_use;
    /* Runs once, when every part is ready for the first time. Not if `is_lasting`. */
    void (*ready)(void *ctx);
    void (*tick)(void *ctx); /* at least every five seconds; may be NULL */
    /* Runs after SIGUSR1, and may change which parts are `off`. May be NULL. */
    void (*reload)(void *ctx);
    void *ctx;
};

/* Blocks until SIGTERM or SIGINT, then stops all parts. Before everything was ready once, a part
 * that ends three times ends all, with the end of its log in `error`. KVS_E_IO, KVS_E_UNAVAILABLE.
 */
KVS_MUST_USE int supervisor_run(struct supervisor *s, struct kvs_error *error);

struct part_record {
    pid_t pid; /* 0: not running */
    bool is_ready;
    unsigned starts;
};

/* A part of a lasting supervisor, which need not be running. Uses scratch memory. */
struct part_record supervisor_record(const char *state_dir, const char *name);

#endif
