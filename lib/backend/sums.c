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

int backend_check_record(struct backend_txn *txn,
                         enum backend_table table,
                         struct kvs_view key,
                         struct kvs_view value,
                         struct kvs_view *ret_value)
{
    if (txn->backend->sums && !backend_unwrap(table, key, &value)) {
        return backend_damaged(txn, "a record has a wrong checksum");
    }
    *ret_value = value;
    return 0;
}
