/* Inside lib/mvcc only: writes changes into the tables of format 2, on the backend's thread. */
#ifndef MVCC_BATCH_H
#define MVCC_BATCH_H

#include "mvcc/gen.h"
#include "mvcc/index.h"

struct batch {
    struct backend *backend; /* borrowed */
    struct backend_txn *txn; /* NULL after a step has failed */
    kvs_revision compact;    /* no read goes below it */
    bool migrates;           /* the parents of versions may have been compacted away */
    size_t step_keys;        /* of a sweep, between two commits */
    int64_t n_live;          /* keys added, less those deleted */
    struct buf scratch;
};

/* Begins the write transaction. The caller has set the options in `b`, and the rest is zero. */
KVS_MUST_USE int batch_begin(struct batch *b);

/* Commits if `err` is 0, and frees in any case. Returns the first error. */
KVS_MUST_USE int batch_end(struct batch *b, int err);

/* Commits and begins again. What this leaves beyond the stored revision cannot be read, and is
 * undone by batch_roll_back after a crash. */
KVS_MUST_USE int batch_step(struct batch *b);

/* Writes the versions and sweeps of `g`, all of whose keys are linked; sweeps in steps. */
KVS_MUST_USE int batch_write(struct batch *b, const struct gen *g);

/* Removes the versions above `revision`, in steps. */
KVS_MUST_USE int batch_roll_back(struct batch *b, kvs_revision revision);

/* Moves a key from one lease to another in table lease_keys; 0 is none. In both formats. */
KVS_MUST_USE int lease_keys_move(struct backend_txn *txn,
                                 struct kvs_view dbkey,
                                 kvs_lease_id before,
                                 kvs_lease_id now);

#endif
