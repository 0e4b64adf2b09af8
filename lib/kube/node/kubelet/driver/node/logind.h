/* systemd-logind, over the system's message bus. While we hold its lock the machine does not go
 * down, for some time at most; when it is about to, we are told.
 *
 *   socket --> AUTH --> Hello --> AddMatch --> what is the most time? --too little--> write it,
 * reload |                                   |
 *                                                      `---------> Inhibit: the lock <-----'
 *                                                                     |
 *                                              PrepareForShutdown --> told (true, or false: not
 * after all)
 *
 * Anything that fails is told once in the log and tried again later. */
#ifndef KUBELET_LOGIND_H
#define KUBELET_LOGIND_H

#include "base/log.h"
#include "loop/loop.h"

struct logind;

struct logind_options {
    struct loop *loop;
    struct log *log;
    uint32_t delay_ms; /* for which the lock has to hold */
    void (*told)(void *ctx, bool goes_down);
    void *ctx;
};

/* KVS_E_NOMEM. */
KVS_MUST_USE int logind_open(const struct logind_options *options, struct logind **ret_logind);

/* Lets the machine go down. */
void logind_release(struct logind *l);

/* NULL is allowed. */
void logind_close(struct logind *l);

#endif
