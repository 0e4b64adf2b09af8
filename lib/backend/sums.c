/* Checksums of records and digests of tables (docs/internals/format.md). LMDB has neither. */
#include "backend/backend_int.h"
#include "base/bytes.h"
#include "base/checksum.h"
#include "base/view.h"

#define DIGESTS_VERSION 1

const struct kvs_view backend_key_format = {"format", 6};
const struct kvs_view backend_key_digests = {"digests", 7};

uint32_t backend_sum(enum backend_table table, struct kvs_view key, struct kvs_view value)
{
    return (uint32_t)(checksum64(key.data, key.len, (uint64_t)table + 1) ^
                      checksum64(value.data, value.len, 0));
}

bool backend_is_bare(enum backend_table table, struct kvs_view key)
{
    return table == BACKEND_META && view_equal(key, backend_key_format);
}

bool backend_is_digested(enum backend_table table, struct kvs_view key)
{
    return table != BACKEND_META ||
           !(view_equal(key, backend_key_format) || view_equal(key, backend_key_digests));
}

bool backend_unwrap(enum backend_table table, struct kvs_view key, struct kvs_view *value)
{
    const uint8_t *at = value->data;

    if (backend_is_bare(table, key)) {
        return true;
    }
    if (value->len < BACKEND_SUM_BYTES) {
        return false;
    }
    *value = view_make(at + BACKEND_SUM_BYTES, value->len - BACKEND_SUM_BYTES);
    return load_le32(at) == backend_sum(table, key, *value);
}

void backend_digests_encode(const struct backend_digest digests[BACKEND_TABLE_COUNT],
                            uint8_t to[BACKEND_DIGESTS_BYTES])
{
    to[0] = DIGESTS_VERSION;
    for (size_t i = 0; i < BACKEND_TABLE_COUNT; i++) {
        store_le64(to + 1 + i * 16, digests[i].sum);
        store_le64(to + 9 + i * 16, digests[i].count);
    }
}

int backend_digests_decode(struct kvs_view from,
                           struct backend_digest ret_digests[BACKEND_TABLE_COUNT])
{
    const uint8_t *at = from.data;

    if (from.len > 0 && at[0] != DIGESTS_VERSION) {
        return KVS_E_VERSION;
    }
    if (from.len != BACKEND_DIGESTS_BYTES) {
        return KVS_E_DAMAGED;
    }
    for (size_t i = 0; i < BACKEND_TABLE_COUNT; i++) {
        ret_digests[i].sum = load_le64(at + 1 + i * 16);
        ret_digests[i].count = load_le64(at + 9 + i * 16);
    }
    return 0;
}

/* False if the bytes begin in the map and do not end in the file. Pages that a write transaction
 * has changed are on the heap, or were added to the file after it began. */
static bool sums_is_inside(const struct backend_txn *txn, MDB_val bytes)
{
    const struct backend_map *map = &txn->backend->map;
    uintptr_t at = (uintptr_t)bytes.mv_data - (uintptr_t)map->base;

    if (map->base == NULL || at >= map->bytes || (txn->writes && at >= txn->file_bytes)) {
        return true;
    }
    return at + bytes.mv_size <= txn->file_bytes;
}

/* A page begins with its own number, which LMDB does not look at. */
static bool sums_is_in_place(const struct backend_txn *txn, MDB_val key)
{
    const struct backend *b = txn->backend;
    uintptr_t at = (uintptr_t)key.mv_data - (uintptr_t)b->map.base;
    uintptr_t page = at >> b->page_shift;

    return b->map.base == NULL || at >= txn->file_bytes ||
           load_le64((const uint8_t *)b->map.base + (page << b->page_shift)) == page;
}

int backend_check_record(struct backend_txn *txn,
                         enum backend_table table,
                         MDB_val key,
                         MDB_val value,
                         struct kvs_view *ret_value)
{
    struct kvs_view inner = backend_view(value);

    if (!sums_is_inside(txn, key) || !sums_is_inside(txn, value) || !sums_is_in_place(txn, key)) {
        return backend_damaged(txn, "a page is malformed or in the wrong place");
    }
    if (!backend_unwrap(table, backend_view(key), &inner)) {
        return backend_damaged(txn, "a record has a wrong checksum");
    }
    *ret_value = inner;
    return 0;
}

int backend_check_gap(struct backend_txn *txn,
                      enum backend_table table,
                      MDB_cursor *cursor,
                      struct kvs_view key,
                      const MDB_val *next_key)
{
    struct kvs_view unused;
    MDB_val k;
    MDB_val v;
    int rc = backend_move_cursor(cursor, &k, &v, next_key != NULL ? MDB_PREV : MDB_LAST);
    int err;

    if (rc != 0 && rc != MDB_NOTFOUND) {
        return backend_translate(txn->backend, rc);
    }
    if (rc == 0 && (err = backend_check_record(txn, table, k, v, &unused)) != 0) {
        return err;
    }
    if ((rc == 0 && view_compare(backend_view(k), key) >= 0) ||
        (next_key != NULL && view_compare(backend_view(*next_key), key) <= 0)) {
        return backend_damaged(txn, "keys are out of order");
    }
    if (rc != 0 && next_key == NULL && txn->digests[table].count > 0) {
        return backend_damaged(txn, "a table has lost its records");
    }
    return 0;
}
