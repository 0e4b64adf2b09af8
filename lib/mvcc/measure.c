/* Sizes of what is there now. Values are not read, only their lengths. */
#include "base/view.h"
#include "mvcc/mvcc_int.h"

int mvcc_measure(struct mvcc *m, struct kvs_view prefix, int64_t *ret_keys, int64_t *ret_bytes)
{
    struct mvcc_read read = read_internal(m, m->state.revision);
    const struct mvcc_walk *known = walk_recall(m, WALK_MEASURE);
    struct mvcc_iter it;
    struct record record;
    int err;

    *ret_keys = known != NULL ? (int64_t)known->count : 0;
    *ret_bytes = known != NULL ? known->bytes : 0;
    if (known != NULL) {
        return 0;
    }
    err = iter_init_read(&it, &read, prefix.len > 0 ? prefix : view_make("", 1), view_make("", 1),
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
    if (err == 0 || err == KVS_E_NOT_FOUND) {
        err = walk_record(m, &(struct mvcc_walk){.kind = WALK_MEASURE,
                                                 .count = (uint64_t)*ret_keys,
                                                 .bytes = *ret_bytes});
    }
    return mvcc_fail(m, err);
}

int mvcc_value_bytes(struct mvcc *m, struct kvs_view key, int64_t *ret_bytes)
{
    struct mvcc_read read = read_internal(m, m->state.revision);
    struct record record;
    int err = view_get(read.view, key, view_hash(read.view, key), read.revision, false, &record);

    *ret_bytes = err == 0 ? (int64_t)record.value.len : -1;
    return err == KVS_E_NOT_FOUND ? 0 : mvcc_fail(m, err);
}
