/* A store's changes, written to another one revision for revision.
 *
 * Each revision becomes one transaction, or revokes a lease. Many are on their way at a time, so
 * each is on the condition that the one before has happened and that it has not happened itself:
 * whatever gets lost, late or double, the target is at some revision of the source, and
 * replay_begin resumes from there. */
#ifndef KVCTL_REPLAY_H
#define KVCTL_REPLAY_H

#include <pthread.h>

#include "ctl.h"
#include "lease_copies.h"

struct replay {
    struct kvs_client *to;
    struct lease_copies *leases;
    const char *endpoint; /* one for all, which keeps them in order */
    kvs_revision sent;    /* revision of the last change that was sent */
    char *guard;          /* a key that it changed; NULL: not known */
    size_t guard_len;
    bool guard_deleted;
    kvs_revision awaited; /* has to be done before the next change is sent */

    pthread_mutex_t lock; /* what follows belongs to both threads */
    pthread_cond_t changed;
    unsigned in_flight;
    kvs_revision done;
    struct kvs_error error; /* the first since replay_begin; KVS_E_AGAIN: begin again */
};

void replay_init(struct replay *r, struct kvs_client *to, struct lease_copies *leases);
void replay_fini(struct replay *r);

/* From `revision` on, which the target has. Nothing is on its way. Borrows `endpoint`. */
void replay_begin(struct replay *r, const char *endpoint, kvs_revision revision);

/* Sends all events of the next revision; the first call may be the one that the target already has:
 * then it is compared. Waits while too many are on their way. False: see replay_wait. */
bool replay_revision(struct replay *r, const struct kvs_event *events, size_t n);

/* Until nothing is on its way. 0 or the error's code. */
int replay_wait(struct replay *r, struct kvs_error *ret_error);

/* Whether a change has failed since replay_begin. Does not wait. */
bool replay_failed(struct replay *r);

kvs_revision replay_done(struct replay *r);

#endif
