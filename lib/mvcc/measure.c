/* Sizes of what is there now. Values are not read, only their lengths. */
#include "base/view.h"
#include "mvcc/mvcc_int.h"

int mvcc_measure(struct mvcc *m, struct kvs_view prefix, int64_t *ret_keys, int64_t *ret_bytes)
{
    struct mvcc_read read = read_internal(m, m->state.revision);
    struct mvcc_iter it;
    struct record record;
    int err;

    *ret_keys = *ret_bytes = 0;
    err = iter_init(&it, read.view, prefix.len > 0 ? prefix : view_make("", 1), view_make("", 1),
                    read.revision);
    if (err != 0) {
        return mvcc_fail(m, err);
    }
    it.scan.with_values = false;
    it.releases_map = true;
    while ((err = iter_next(&it, &record)) == 0 && view_has_prefix(record.key, prefix)) {
        (*ret_keys)++;
        *ret_bytes += (int64_t)(record.key.len + record.value.len);
    }
    iter_fini(&it);
    return err == KVS_E_NOT_FOUND ? 0 : mvcc_fail(m, err);
}

int mvcc_value_bytes(struct mvcc *m, struct kvs_view key, int64_t *ret_bytes)
{
    struct mvcc_read read = read_internal(m, m->state.revision);
    struct record record;
    int err = view_get(read.view, key, view_hash(read.view, key), read.revision, false, &record);

    *ret_bytes = err == 0 ? (int64_t)record.value.len : -1;
    return err == KVS_E_NOT_FOUND ? 0 : mvcc_fail(m, err);
}
