/* Format 2 (docs/internals/format.md): values are in the history only. Table cur is the index, with
 * one small record for each key that has any version there: the newest, without its value.
 *
 * Older versions are found through the history, where each names its parent. To keep that short for
 * a key that changes often, versions form a skip list: each has a level that is drawn from its
 * revision, and names the latest earlier version of a higher level. The index keeps the candidates
 * for that, so that a write never has to read the history. */
#ifndef MVCC_INDEX_H
#define MVCC_INDEX_H

#include "backend/backend.h"
#include "mvcc/record.h"

#define INDEX_SKIPS_MAX 15

struct index_entry {
    struct record newest; /* bare; without `prev` */
    size_t n_skips;
    struct rev skips[INDEX_SKIPS_MAX]; /* earlier versions, ever older and of ever higher levels */
};

/* Where a version of the history leads. */
struct links {
    struct rev parent; /* the key's version before it; main 0: none */
    struct rev skip;   /* an earlier one, or none */
    bool parent_is_deletion;
};

/* ---- codec.c: the backend has verified the bytes, so errors (KVS_E_DAMAGED) are unlikely ---- */

/* Appends the index record under `dbkey`. */
void index_encode(const struct index_entry *e, struct kvs_view dbkey, struct buf *to);

/* The results borrow from both views. */
KVS_MUST_USE int index_decode(struct kvs_view dbkey, struct kvs_view from, struct index_entry *ret);
KVS_MUST_USE int
index_decode_newest(struct kvs_view dbkey, struct kvs_view from, struct record *ret_record);

/* Appends a record of the history; r->prev is given by `links`. */
void version_encode(const struct record *r, const struct links *links, struct buf *to);
KVS_MUST_USE int version_decode(struct rev rev,
                                struct kvs_view from,
                                struct record *ret_record,
                                struct links *ret_links);

/* ---- index.c ---- */

/* Makes `r` the newest version of `e`, which is zero for a new key. No read goes below `compact`.
 */
void index_advance(struct index_entry *e,
                   const struct record *r,
                   kvs_revision compact,
                   struct links *ret_links);

/* The version `rev`, which has to be there. KVS_E_DAMAGED. */
KVS_MUST_USE int version_read(struct backend_txn *txn,
                              struct rev rev,
                              struct record *ret_record,
                              struct links *ret_links);

/* Turns a key's newest version into the one that was live at `rev`, which is not compacted.
 * KVS_E_NOT_FOUND, KVS_E_DAMAGED. */
KVS_MUST_USE int index_rewind(struct backend_txn *txn, kvs_revision rev, struct record *record);

/* The version of `key` that was live at `rev`; it may be bare. Errors likewise, and KVS_E_NOMEM. */
KVS_MUST_USE int index_get(struct backend_txn *txn,
                           struct kvs_view key,
                           kvs_revision rev,
                           struct record *ret_record);

/* Reads the value of a bare record from the history; nothing happens to others. KVS_E_DAMAGED. */
KVS_MUST_USE int record_fill(struct backend_txn *txn, struct record *record);

/* The same for up to BACKEND_LOCATE_MAX records: first their places, then each with its own.
 * `scratch` as in backend_locate. */
void records_locate(struct backend_txn *txn,
                    const struct record *records,
                    size_t n,
                    struct buf *scratch,
                    struct backend_place *ret_places);
KVS_MUST_USE int
record_fill_at(struct backend_txn *txn, struct record *record, struct backend_place place);

#endif
