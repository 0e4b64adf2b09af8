#include "mvcc/index.h"

#include "base/assert.h"
#include "base/view.h"
#include "mvcc/dbkey.h"

#define LEVEL_BITS 3 /* every eighth version is a level higher */

/* Only writers use it, and any other choice would be as correct. */
static unsigned level_of(struct rev rev)
{
    uint64_t mixed =
        ((uint64_t)rev.main + ((uint64_t)rev.sub << 32)) * UINT64_C(0x9e3779b97f4a7c15);

    mixed = (mixed ^ mixed >> 32) * UINT64_C(0xd6e8feb86659fd93);
    return (unsigned)__builtin_clzll(mixed | UINT64_C(1) << (63 - LEVEL_BITS * INDEX_SKIPS_MAX)) /
           LEVEL_BITS;
}

void index_advance(struct index_entry *e,
                   const struct record *r,
                   kvs_revision compact,
                   struct links *ret_links)
{
    struct rev kept[INDEX_SKIPS_MAX];
    struct rev head = e->newest.mod;
    unsigned level = level_of(r->mod);
    size_t n = 0;

    for (size_t i = 0; head.main != 0 && i <= e->n_skips && n < INDEX_SKIPS_MAX; i++) {
        struct rev earlier = i > 0 ? e->skips[i - 1] : head;

        if (earlier.main > compact && level_of(earlier) > level) {
            kept[n++] = earlier;
        }
    }
    *ret_links = (struct links){.parent = r->prev};
    if (r->prev.main == 0 && e->newest.tombstone) {
        *ret_links = (struct links){.parent = head, .parent_is_deletion = true};
    }
    if (n > 0 && !rev_equal(kept[0], ret_links->parent)) {
        ret_links->skip = kept[0];
    }
    memcpy(e->skips, kept, n * sizeof kept[0]);
    e->n_skips = n;
    e->newest = *r;
}

static int version_read_at(struct backend_txn *txn,
                           struct rev rev,
                           struct backend_place place,
                           struct record *ret_record,
                           struct links *ret_links)
{
    uint8_t key[RECORD_REV_BYTES];
    struct kvs_view value = {0};
    int err;

    record_rev_encode(rev, key);
    err = backend_get_at(txn, view_make(key, sizeof key), place, &value);
    if (err == 0) {
        err = version_decode(rev, value, ret_record, ret_links);
    }
    if (err == KVS_E_NOT_FOUND || err == KVS_E_DAMAGED) {
        (void)backend_damaged(txn, "a version is missing from the history");
        return KVS_E_DAMAGED;
    }
    return err;
}

int version_read(struct backend_txn *txn,
                 struct rev rev,
                 struct record *ret_record,
                 struct links *ret_links)
{
    return version_read_at(txn, rev, (struct backend_place){0}, ret_record, ret_links);
}

int index_rewind(struct backend_txn *txn, kvs_revision rev, struct record *record)
{
    struct rev at = record->mod;

    while (record->mod.main > rev) {
        struct links links;
        int err = version_read(txn, at, record, &links);

        if (err != 0 || at.main <= rev) {
            return err;
        }
        at = links.skip.main > rev ? links.skip : links.parent;
        if (at.main == 0 || (at.main <= rev && links.parent_is_deletion)) {
            return KVS_E_NOT_FOUND; /* compaction may have removed that deletion */
        }
    }
    return record->tombstone ? KVS_E_NOT_FOUND : 0;
}

int index_get(struct backend_txn *txn,
              struct kvs_view key,
              kvs_revision rev,
              struct record *ret_record)
{
    struct kvs_view value = {0};
    struct dbkey dbkey;
    int err;

    if ((err = dbkey_find(txn, key, &dbkey)) != 0 ||
        (err = backend_get(txn, BACKEND_CUR, dbkey.view, &value)) != 0 ||
        (err = index_decode_newest(dbkey.view, value, ret_record)) != 0) {
        return err;
    }
    return index_rewind(txn, rev, ret_record);
}

void records_locate(struct backend_txn *txn,
                    const struct record *records,
                    size_t n,
                    struct buf *scratch,
                    struct backend_place *ret_places)
{
    uint8_t bytes[BACKEND_LOCATE_MAX][RECORD_REV_BYTES];
    struct kvs_view keys[BACKEND_LOCATE_MAX];

    kvs_assert(n > 0 && n <= BACKEND_LOCATE_MAX);
    for (size_t i = 0; i < n; i++) {
        record_rev_encode(records[i].mod, bytes[i]);
        keys[i] = view_make(bytes[i], RECORD_REV_BYTES);
    }
    backend_locate(txn, keys, n, scratch, ret_places);
}

int record_fill(struct backend_txn *txn, struct record *record)
{
    return record_fill_at(txn, record, (struct backend_place){0});
}

int record_fill_at(struct backend_txn *txn, struct record *record, struct backend_place place)
{
    struct record whole;
    struct links links;
    int err;

    if (!record->bare) {
        return 0;
    }
    err = version_read_at(txn, record->mod, place, &whole, &links);
    if (err != 0) {
        return err;
    }
    if (whole.value.len != record->value.len || !view_equal(whole.key, record->key)) {
        return backend_damaged(txn, "the index does not match the history");
    }
    *record = whole;
    return 0;
}
