/* The stored history as compaction leaves it, read in order of revisions. While one is at work, the
 * file still has versions that it has condemned: the index tells them. */
#include "base/alloc.h"
#include "base/view.h"
#include "mvcc/dbkey.h"
#include "mvcc/index.h"
#include "mvcc/mvcc_int.h"

struct mvcc_dump {
    struct backend_txn *txn; /* borrowed */
    struct backend_cursor *hist;
    struct backend_cursor *idx;
    kvs_revision condemned; /* changes below it may be; 0: none */
    kvs_revision revision;  /* changes above it are of an unfinished batch */
    bool started;
};

static int dump_init(struct mvcc_dump *d)
{
    struct compacted_record compacted;
    struct state_record state;
    int err;

    if ((err = format_load(d->txn)) != 0 || (err = state_load(d->txn, &state)) != 0 ||
        (err = compacted_load(d->txn, &compacted)) != 0 ||
        (err = backend_cursor_open(d->txn, BACKEND_HIST, &d->hist)) != 0) {
        return err;
    }
    d->revision = state.revision;
    d->condemned = state.compact > compacted.finished ? state.compact : 0;
    return backend_cursor_open(d->txn, BACKEND_IDX, &d->idx);
}

int mvcc_dump_open(struct backend_txn *txn, struct mvcc_dump **ret_dump)
{
    struct mvcc_dump *d = kvs_calloc(1, sizeof *d);
    int err;

    if (d == NULL) {
        return KVS_E_NOMEM;
    }
    d->txn = txn;
    err = dump_init(d);
    if (err != 0) {
        mvcc_dump_close(d);
        return err;
    }
    *ret_dump = d;
    return 0;
}

void mvcc_dump_close(struct mvcc_dump *d)
{
    if (d != NULL) {
        backend_cursor_close(d->idx);
        backend_cursor_close(d->hist);
        kvs_free(d);
    }
}

/* Kept below the compacted revision is what was there at it: no deletion, and no later version of
 * the key up to there. */
static int dump_keeps(struct mvcc_dump *d, const struct record *r, bool *ret_keeps)
{
    uint8_t from[RECORD_IDX_BYTES];
    struct kvs_view entry;
    struct dbkey dbkey;
    struct rev newest = {0};
    bool tombstone;
    int err = 0;

    if (r->mod.main < d->condemned && !r->tombstone && backend_has_sums(d->txn)) {
        struct record live;

        err = index_get(d->txn, r->key, d->condemned, &live);
        newest = err == 0 ? live.mod : newest;
    } else if (r->mod.main < d->condemned && !r->tombstone) {
        err = dbkey_find(d->txn, r->key, &dbkey);
        if (err == 0) {
            record_idx_encode((struct rev){d->condemned, UINT32_MAX}, false, from);
            err = backend_seek_dup(d->idx, dbkey.view, view_make(from, sizeof from), &entry);
        }
        if (err == 0) {
            err = record_idx_decode(entry, &newest, &tombstone);
        }
    }
    *ret_keeps =
        r->mod.main <= d->revision && (r->mod.main >= d->condemned || rev_equal(newest, r->mod));
    return err == KVS_E_NOT_FOUND ? 0 : err;
}

static int dump_read(struct mvcc_dump *d, bool verify, struct record *ret_record)
{
    struct kvs_view key = {0};
    struct kvs_view value = {0};
    struct rev rev;
    int err = d->started ? backend_next(d->hist, &key, &value)
                         : backend_seek(d->hist, (struct kvs_view){0}, &key, &value);

    d->started = true;
    if (err == 0) {
        err = record_rev_decode(key, &rev);
    }
    return err != 0 ? err : txn_decode_version(d->txn, rev, value, verify, ret_record);
}

int mvcc_dump_next(struct mvcc_dump *d, bool verify, struct mvcc_change *ret_change)
{
    struct record r;
    bool keeps = false;
    int err = 0;

    while (err == 0 && !keeps) {
        err = dump_read(d, verify, &r);
        if (err == 0) {
            err = dump_keeps(d, &r, &keeps);
        }
    }
    if (err != 0) {
        return err;
    }
    *ret_change = (struct mvcc_change){.sub = r.mod.sub, .deleted = r.tombstone};
    record_to_kv(&r, &ret_change->kv);
    return 0;
}
