/* Sends packets to many addresses at once, and repeats them until they are answered. */
#ifndef CLUSTER_DOCTOR_PROBE_H
#define CLUSTER_DOCTOR_PROBE_H

#include "cluster/script/scratch.h"

enum probe_kind {
    PROBE_CONNECT, /* a TCP connection is accepted */
    PROBE_REACH,   /* or reset, which needs no program there; firewalls often let only ping pass */
    PROBE_DNS,     /* the name in `query` exists */
    PROBE_SIZE,    /* pings of `size` bytes return, if small ones do */
};

enum { PROBE_ADDRESSES_MAX = 2 };

struct probe {
    struct probe *next;
    enum probe_kind kind;
    const char *addresses[PROBE_ADDRESSES_MAX]; /* one answer is enough; unused ones are NULL */
    unsigned port;
    const char *query;
    unsigned size;     /* of the IP packet */
    bool needs_answer; /* it fails also if no small ping returns */

    /* Results: */
    const char *error; /* NULL: it has passed */
    bool was_answered; /* although perhaps wrongly */
    unsigned largest;  /* ping that has returned */
};

/* Returns true as soon as all in the list have passed. */
bool probe_run(struct probe *first, unsigned timeout_ms);

#endif
