/* A program that takes a process' output in place of containerd: "binary:///PATH?NAME=VALUE".
 * Kubernetes does not use that, but ctr and nerdctl do. */
#ifndef SHIM_LOGGER_H
#define SHIM_LOGGER_H

#include "children.h"

struct logger {
    struct child child;
    struct timer timer;
    bool is_told; /* to end */
    void (*ended)(struct logger *l);
};

/* Appends the words of a URI without its scheme, each with a NUL: the path, then the names and
 * values of the query. Returns their number, or 0 if an escape is invalid. Pure. */
size_t logger_words(const char *uri, struct buf *to);

/* Starts the program, and returns the non-blocking pipes to it. False with errno. */
KVS_MUST_USE bool logger_start(
    struct logger *l, const char *uri, const char *namespace, const char *id, int ret_pipes[2]);

/* Call it once the pipes are closed. Makes a running program end; `l->ended` runs then. */
void logger_stop(struct logger *l);

#endif
