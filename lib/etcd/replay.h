/* What etcd does with the end of its log when it starts again. The log holds every request that was
 * proposed; permissions and alarms are checked only when an entry is applied. The rules here are
 * etcd's (3.4 to 3.6), also where ours differ.
 *
 * The files name etcd's minor version at best. Where they do not determine the outcome of a
 * request, as when patch releases disagree, none is guessed. test/migrate/differential.py compares
 * all of this with a real etcd. */
#ifndef ETCD_REPLAY_H
#define ETCD_REPLAY_H

#include "apply/alarms.h"
#include "apply/apply.h"
#include "etcd/bolt.h"
#include "etcd/entry.h"
#include "etcd/log.h"

/* The checks that etcd runs on a request. */
struct etcd_checks {
    bool no_space;
    bool corrupt;
    bool permissions;
};

struct etcd_replay {
    struct apply *state; /* borrowed */
    unsigned version;    /* of the cluster, 305 for 3.5; 0: not in the database yet */
    struct alarm_table alarms;
    struct etcd_checks before_36; /* depend on the order in which alarms came and went */
    const char *undecided;        /* after KVS_E_UNSUPPORTED: what kind of request; static */
};

/* `state` holds what the database `b` has. KVS_E_DAMAGED. */
KVS_MUST_USE int etcd_replay_init(struct etcd_replay *r, const struct bolt *b, struct apply *state);

/* Appends to `to` the entry of ours that has the effect of `e`, or nothing. The caller applies
 * `to`, even if it is empty, before the next call. `arena` is scratch space. KVS_E_UNSUPPORTED: the
 * files do not determine the effect. KVS_E_NOMEM, or a fatal code of the store. */
KVS_MUST_USE int etcd_replay_entry(struct etcd_replay *r,
                                   const struct etcd_log_entry *e,
                                   struct arena *arena,
                                   struct buf *to);

/* replay_auth.c: turns a permitted change of users or roles, at log index `index`, into
 * request->entry, which may get kind 0. Errors as above. */
KVS_MUST_USE int etcd_replay_auth(struct etcd_replay *r,
                                  uint64_t index,
                                  struct etcd_request *request,
                                  struct arena *arena);

static inline int etcd_replay_undecided(struct etcd_replay *r, const char *what)
{
    r->undecided = what;
    return KVS_E_UNSUPPORTED;
}

#endif
