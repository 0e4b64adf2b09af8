/* A client of systemd-logind on the system D-Bus. It holds an inhibitor lock that delays a shutdown
 * for a limited time, and reports when a shutdown begins.
 *
 *   connect --> AUTH --> Hello --> AddMatch --> read the maximum delay --> Inhibit: the lock
 *                                                `--> too short: raise it, reload logind --'
 *
 *   PrepareForShutdown --> told(true), or told(false) if the shutdown is canceled
 *
 * A failure is logged once and retried later. */
#ifndef KUBELET_LOGIND_H
#define KUBELET_LOGIND_H

#include "base/log.h"
#include "loop/loop.h"

struct logind;

struct logind_options {
    struct loop *loop;
    struct log *log;
    uint32_t delay_ms; /* how long the lock must delay a shutdown */
    void (*told)(void *ctx, bool goes_down);
    void *ctx;
};

struct logind *logind_open(const struct logind_options *options);

/* Releases the lock, so that the shutdown proceeds. */
void logind_release(struct logind *l);

/* NULL is allowed. */
void logind_close(struct logind *l);

#endif
