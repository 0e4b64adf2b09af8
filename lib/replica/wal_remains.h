/* The entries of a log that may be damaged anywhere. Nothing is written or locked, so the files may
 * be read-only. One segment is in memory at a time. All calls block; any one thread. */
#ifndef REPLICA_WAL_REMAINS_H
#define REPLICA_WAL_REMAINS_H

#include "base/buf.h"
#include "replica/wal.h"

struct wal_remains {
    uint64_t cluster_id; /* both 0: no header is intact */
    uint64_t member_id;
    uint64_t reset_index; /* of the last reset that was found */
    uint64_t last_index;  /* of the last entry that is known, intact or not */
    bool open_end;        /* later ones may have been synced */
    bool founded;         /* the store was empty before entry 2 */

    /* private */
    const char *dir;
    struct buf runs;
    struct buf segment;
    size_t unreadable_end; /* of the last sector of `segment` that could not be read */
};

/* `r` is zero, and is freed by wal_remains_fini in any case. Borrows `dir`; a missing one is a log
 * with an open end. KVS_E_IO, KVS_E_PERMISSION, KVS_E_VERSION, KVS_E_NOMEM. */
KVS_MUST_USE int wal_remains_read(struct wal_remains *r, const char *dir);
void wal_remains_fini(struct wal_remains *r);

/* True if all entries in (after, last] are intact. */
bool wal_remains_has(const struct wal_remains *r, uint64_t after, uint64_t last);

/* Delivers the intact entries above `after`, in order. Errors as above, KVS_E_DAMAGED if a file has
 * changed, or what `fn` returns. */
KVS_MUST_USE int
wal_remains_deliver(struct wal_remains *r, uint64_t after, wal_entry_fn fn, void *ctx);

#endif
