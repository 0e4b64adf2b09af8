#include "etcd/db.h"

#include "base/bytes.h"
#include "base/pb_wire.h"
#include "base/view.h"

void etcd_revision_write(kvs_revision main, uint32_t sub, uint8_t to[ETCD_REVISION_BYTES])
{
    store_be64(to, (uint64_t)main);
    to[8] = '_';
    store_be64(to + 9, sub);
}

static int revision_read(struct kvs_view from, kvs_revision *ret_main, uint32_t *ret_sub)
{
    const uint8_t *at = from.data;
    uint64_t main;
    uint64_t sub;

    if (from.len < ETCD_REVISION_BYTES || at[8] != '_') {
        return KVS_E_DAMAGED;
    }
    main = load_be64(at);
    sub = load_be64(at + 9);
    if (main > INT64_MAX || sub > UINT32_MAX) {
        return KVS_E_DAMAGED;
    }
    *ret_main = (kvs_revision)main;
    *ret_sub = (uint32_t)sub;
    return 0;
}

/* mvccpb.KeyValue */
static bool kv_read(struct kvs_view from, struct kvs_kv *ret_kv)
{
    struct pb_reader r = pb_reader_make(from);
    uint64_t numbers[7] = {0};
    struct kvs_kv kv = {0};
    uint32_t field;
    unsigned type;

    while (r.at < r.end) {
        bool ok = pb_read_tag(&r, &field, &type);

        if (ok && (field == 1 || field == 5)) {
            ok = type == PB_WIRE_LEN && pb_read_bytes(&r, field == 1 ? &kv.key : &kv.value);
        } else if (ok && field < 7) {
            ok = type == PB_WIRE_VARINT && pb_read_varint(&r, &numbers[field]);
        } else if (ok) {
            ok = pb_skip(&r, type);
        }
        if (!ok) {
            return false;
        }
    }
    kv.create_revision = (kvs_revision)numbers[2];
    kv.mod_revision = (kvs_revision)numbers[3];
    kv.version = (int64_t)numbers[4];
    kv.lease = (kvs_lease_id)numbers[6];
    *ret_kv = kv;
    return true;
}

int etcd_change_read(struct kvs_view key, struct kvs_view value, struct mvcc_change *ret_change)
{
    struct mvcc_change c = {.deleted = key.len == ETCD_DELETION_BYTES};
    kvs_revision main;
    int err = revision_read(key, &main, &c.sub);

    if (err != 0 || main == 0 || (key.len != ETCD_REVISION_BYTES && !c.deleted) ||
        (c.deleted && ((const uint8_t *)key.data)[ETCD_REVISION_BYTES] != 't') ||
        !kv_read(value, &c.kv) || (!c.deleted && value.len > 0 && c.kv.mod_revision != main)) {
        return KVS_E_DAMAGED;
    }
    c.kv.mod_revision = main;
    *ret_change = c;
    return 0;
}

int etcd_meta_read(const struct bolt *b, struct etcd_meta *ret_meta)
{
    struct etcd_meta meta = {0};
    struct bolt_bucket bucket;
    struct bolt_cursor c;
    struct kvs_view key;
    struct kvs_view value;
    int err = bolt_find(b, "meta", &bucket);

    if (err != 0) {
        return KVS_E_DAMAGED; /* every etcd has it */
    }
    err = bolt_begin(b, &bucket, &c);
    while (err == 0 && (err = bolt_next(&c, &key, &value, NULL)) == 0) {
        uint32_t sub;

        if (view_equal_str(key, "consistent_index") && value.len == 8) {
            meta.index = load_be64(value.data);
        } else if (view_equal_str(key, "term") && value.len == 8) {
            meta.term = load_be64(value.data);
        } else if (view_equal_str(key, "scheduledCompactRev")) {
            err = revision_read(value, &meta.compacted, &sub);
        }
    }
    *ret_meta = meta;
    return err == KVS_E_NOT_FOUND ? 0 : err;
}

int etcd_bucket_scan(const struct bolt *b, const char *name, etcd_record_fn fn, void *ctx)
{
    struct bolt_bucket bucket;
    struct bolt_cursor c;
    struct kvs_view key;
    struct kvs_view value;
    int err = bolt_find(b, name, &bucket);

    if (err == 0) {
        err = bolt_begin(b, &bucket, &c);
    }
    while (err == 0 && (err = bolt_next(&c, &key, &value, NULL)) == 0) {
        err = fn(ctx, key, value);
    }
    return err == KVS_E_NOT_FOUND ? 0 : err == KVS_E_MALFORMED ? KVS_E_DAMAGED : err;
}

/* leasepb.Lease: id, TTL, remaining TTL */
static int lease_read(struct kvs_view from, struct etcd_lease *ret_lease)
{
    struct pb_reader r = pb_reader_make(from);
    uint64_t numbers[4] = {0};
    uint32_t field;
    unsigned type;

    while (r.at < r.end) {
        if (!pb_read_tag(&r, &field, &type) ||
            !(field < 4 && type == PB_WIRE_VARINT ? pb_read_varint(&r, &numbers[field])
                                                  : pb_skip(&r, type))) {
            return KVS_E_DAMAGED;
        }
    }
    *ret_lease =
        (struct etcd_lease){(kvs_lease_id)numbers[1], (int64_t)numbers[2], (int64_t)numbers[3]};
    return 0;
}

static int count(const struct bolt *b, const struct bolt_bucket *bucket, size_t *ret_n)
{
    struct bolt_cursor c;
    struct kvs_view key;
    struct kvs_view value;
    size_t n = 0;
    int err = bolt_begin(b, bucket, &c);

    while (err == 0 && (err = bolt_next(&c, &key, &value, NULL)) == 0) {
        n++;
    }
    *ret_n = n;
    return err == KVS_E_NOT_FOUND ? 0 : err;
}

int etcd_leases_read(const struct bolt *b,
                     struct arena *arena,
                     struct etcd_lease **ret_leases,
                     size_t *ret_n)
{
    struct bolt_bucket bucket;
    struct bolt_cursor c;
    struct kvs_view key;
    struct kvs_view value;
    size_t n = 0;
    int err = bolt_find(b, "lease", &bucket);

    *ret_leases = NULL;
    *ret_n = 0;
    if (err != 0) {
        return err == KVS_E_NOT_FOUND ? 0 : err;
    }
    err = count(b, &bucket, &n);
    if (err != 0 || n == 0) {
        return err;
    }
    *ret_leases = arena_calloc(arena, n, sizeof **ret_leases);
    if (*ret_leases == NULL) {
        return KVS_E_NOMEM;
    }
    err = bolt_begin(b, &bucket, &c);
    while (err == 0 && (err = bolt_next(&c, &key, &value, NULL)) == 0) {
        err = lease_read(value, &(*ret_leases)[*ret_n]);
        *ret_n += 1;
    }
    return err == KVS_E_NOT_FOUND ? 0 : err;
}
