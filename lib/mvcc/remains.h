/* What the records of a damaged file (backend/carve.h) say about the keys of one of its states.
 *
 * A version never changes, so any copy of it will do. What needs a proof is which one is a key's
 * newest: the index or the history gives it, if it matches its digest. The older ones follow from
 * their parents. All calls block; any one thread. Errors: KVS_E_NOMEM, KVS_E_VERSION, and
 * KVS_E_DAMAGED if the file changes meanwhile. */
#ifndef MVCC_REMAINS_H
#define MVCC_REMAINS_H

#include "backend/carve.h"
#include "mvcc/mvcc.h"
#include "mvcc/record.h"

struct remains_state {
    struct state_record is;
    const struct carved *record; /* NULL: the file does not have this state */
};

struct remains_key {
    struct kvs_view key;
    kvs_revision revision;
    size_t value_len;
};

struct remains {
    struct carve *carve;
    struct buf states;     /* of struct remains_state, newest first */
    kvs_revision revision; /* the highest that any record has */
    struct buf versions;
    struct arena keys;

    /* Set by remains_plan. */
    enum carve_proof proofs[BACKEND_TABLE_COUNT];
    bool has_all_keys;    /* no key is missing but those in `lost` */
    kvs_revision floor;   /* the history before it is incomplete; 0: it is not */
    struct buf lost;      /* of struct remains_key: the newest value is missing */
    struct buf uncertain; /* likewise: it may have been changed or deleted later */
    struct buf kept;
};

/* `r` is zero, and is freed by remains_fini in any case. Also the errors of carve_open. */
KVS_MUST_USE int remains_read(struct remains *r, const char *path);
void remains_fini(struct remains *r);

KVS_MUST_USE int remains_plan(struct remains *r, const struct remains_state *state);

/* Loads the last plan into an empty store. A lost value gets a stand-in of its length, so that
 * entries have the effect that they had. Also the store's errors. */
KVS_MUST_USE int remains_load(struct remains *r, struct mvcc *to, struct backend_inline *device);

/* Whether the lost key still has its stand-in at `rev` (0: now). Errors as mvcc_get. */
KVS_MUST_USE int
remains_is_lost(struct mvcc *m, const struct remains_key *lost, kvs_revision rev, bool *ret_lost);

/* Compacts up to `rev` without an entry. */
void remains_compact(struct mvcc *m, kvs_revision rev);

/* Stores what is applied: `always`, or if it is much. The store's errors. */
KVS_MUST_USE int remains_store(struct mvcc *m, struct backend_inline *device, bool always);

#endif
