/* How to repeat, as one revision, more changes than a transaction has operations. Such a revision
 * comes from deleting ranges, from the end of a lease, from nested transactions, or from a store
 * with a larger --max-txn-ops. */
#ifndef KVCTL_LARGE_REVISION_H
#define KVCTL_LARGE_REVISION_H

#include "ctl.h"

enum { TXN_OPS_MAX = 128 }; /* the default of --max-txn-ops */

struct large_revision {
    kvs_lease_id lease; /* not 0: revoking it makes the revision, and there are no operations */
    struct kvs_op *ops; /* of one transaction; they borrow from the events */
    size_t n_ops;
    void **owned;
    size_t n_owned;
};

/* `to` is at the revision before `events`, with no change in flight. Call large_revision_fini after
 * an error too. 0 or a code; KVS_E_AGAIN: `to` lacks a key that the revision deletes. */
int large_revision_plan(struct large_revision *l,
                        struct kvs_client *to,
                        const struct kvs_event *events,
                        size_t n,
                        struct kvs_error *ret_error);
void large_revision_fini(struct large_revision *l);

/* The put or delete that makes this event. */
struct kvs_op event_op(const struct kvs_event *e);

#endif
