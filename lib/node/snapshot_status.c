/* What a snapshot file holds, without a node. */
#include "base/assert.h"
#include "base/error.h"
#include "etcd/auth_diff.h"
#include "etcd/choose.h"
#include "etcd/import.h"
#include "kvstore/node.h"
#include "mvcc/mvcc.h"
#include "node/kvs_node.h"

/* KVS_E_NOT_FOUND: it is not etcd's. */
static int
summary_of_etcd(const char *path, struct import_summary *ret_summary, struct kvs_error *ret_error)
{
    struct import_source *source;
    int err = import_open(path, &source, ret_error);

    if (err != 0) {
        return err;
    }
    err = import_summarise(source, ret_summary);
    import_close(source);
    return err != 0 ? error_set(ret_error, err, "%s: %s", path, kvs_strerror(err)) : 0;
}

int kvs_snapshot_etcd_hash(const char *path, uint32_t *ret_hash)
{
    struct import_summary summary;
    int err = summary_of_etcd(path, &summary, NULL);

    if (err == 0) {
        *ret_hash = summary.hash;
    }
    return err;
}

static int status_of_etcd(const char *path,
                          struct kvs_snapshot_status *ret_status,
                          struct kvs_error *ret_error)
{
    struct import_summary summary;
    int err = summary_of_etcd(path, &summary, ret_error);

    if (err != 0) {
        return err;
    }
    *ret_status = (struct kvs_snapshot_status){.size_bytes = summary.size_bytes,
                                               .revision = summary.revision,
                                               .n_records = summary.n_records};
    return 0;
}

int kvs_snapshot_status(const char *path,
                        struct kvs_snapshot_status *ret_status,
                        struct kvs_error *ret_error)
{
    struct mvcc_snapshot s;
    int err = status_of_etcd(path, ret_status, ret_error);

    if (err != KVS_E_NOT_FOUND) {
        return err;
    }
    err = mvcc_snapshot_verify(path, ret_error);
    if (err != 0) {
        return err;
    }
    err = mvcc_snapshot_inspect(path, &s);
    if (err != 0) {
        return error_set(ret_error, err, "%s: %s", path, kvs_strerror(err));
    }
    kvs_assert(s.revision > 0);
    *ret_status = (struct kvs_snapshot_status){
        .size_bytes = s.size_bytes, .revision = s.revision, .n_records = s.n_records};
    return 0;
}

int kvs_snapshot_choose(const char *const *paths,
                        size_t n_paths,
                        struct kvs_snapshot_choice *ret_choice,
                        struct kvs_error *ret_error)
{
    struct kvs_error error = {0};
    int err = etcd_choose(paths, n_paths, ret_choice, &error);

    return err == 0
               ? 0
               : error_set(ret_error, err, "%s", error.code != 0 ? error.msg : kvs_strerror(err));
}

int kvs_snapshot_auth_diff(const char *wanted_path,
                           const char *present_path,
                           kvs_auth_change_fn fn,
                           void *ctx,
                           struct kvs_error *ret_error)
{
    return etcd_auth_diff(wanted_path, present_path, fn, ctx, ret_error);
}
