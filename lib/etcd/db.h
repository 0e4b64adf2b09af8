/* What etcd's database says, bucket by bucket. Borrows all it is given. */
#ifndef ETCD_DB_H
#define ETCD_DB_H

#include "base/arena.h"
#include "etcd/bolt.h"
#include "mvcc/mvcc.h"

struct etcd_lease {
    kvs_lease_id id;
    int64_t ttl_s;
    int64_t remaining_ttl_s; /* of a checkpoint; 0: none */
};

struct etcd_meta {
    uint64_t index;         /* last entry of the log that is in the database; 0: unknown */
    uint64_t term;          /* its term; 0: unknown, before etcd 3.5 */
    kvs_revision compacted; /* 0: never */
};

/* A revision as etcd writes it: main u64 BE, '_', sub u64 BE. In bucket `key`, a 't' after it marks
 * a deletion. */
#define ETCD_REVISION_BYTES 17
#define ETCD_DELETION_BYTES 18

void etcd_revision_write(kvs_revision main, uint32_t sub, uint8_t to[ETCD_REVISION_BYTES]);

/* One record of bucket `key`. Without a key it is no change, but a revision to go on from: etcdutl
 * leaves that for `snapshot restore --bump-revision`. KVS_E_DAMAGED. */
KVS_MUST_USE int
etcd_change_read(struct kvs_view key, struct kvs_view value, struct mvcc_change *ret_change);

KVS_MUST_USE int etcd_meta_read(const struct bolt *b, struct etcd_meta *ret_meta);

/* Calls `fn` for each record of the bucket `name`, if there is one, until it returns an error.
 * KVS_E_DAMAGED. */
typedef int (*etcd_record_fn)(void *ctx, struct kvs_view key, struct kvs_view value);
KVS_MUST_USE int
etcd_bucket_scan(const struct bolt *b, const char *name, etcd_record_fn fn, void *ctx);

/* All leases, in order of their ids, in `arena`. KVS_E_DAMAGED, KVS_E_NOMEM. */
KVS_MUST_USE int etcd_leases_read(const struct bolt *b,
                                  struct arena *arena,
                                  struct etcd_lease **ret_leases,
                                  size_t *ret_n);

#endif
