/* From etcd's files to a store that has applied all that they hold:
 *
 *   1. the database: history, then users and roles
 *   2. leases, as entries that grant them
 *   3. the log after the database, entry by entry, as etcd replays it (replay.h)
 *
 * Entries are numbered anew. A log's end that etcd may not have committed is applied as well: its
 * own leader would commit it after a restart, and clients may have been told that it is there. */
#include "base/error.h"
#include "etcd/import.h"

#include "apply/apply.h"
#include "base/assert.h"
#include "base/view.h"
#include "etcd/crc32c.h"
#include "etcd/auth.h"
#include "etcd/db.h"
#include "etcd/log_files.h"
#include "etcd/replay.h"
#include "etcd/source.h"

#define FLUSH_BYTES ((size_t)16 << 20)
#define TERM        1 /* of all entries: the log of the new cluster goes on after them */

struct import {
    const struct import_source *source;
    struct mvcc *mvcc;
    struct backend_inline *device;
    struct kvs_error *error;
    struct apply *apply;
    struct arena arena;
    struct buf entry;
    struct etcd_meta meta;
    kvs_revision bumped; /* by a record without a key; 0: never */
};

static int import_fail(const struct import *i, int err, const char *what)
{
    return error_set(i->error, err, "cannot import %s: %s: %s", i->source->path, what,
                     kvs_strerror(err));
}

static int import_store(struct import *i)
{
    mvcc_flush(i->mvcc);
    backend_inline_drain(i->device);
    if (mvcc_failure(i->mvcc) != 0) {
        return mvcc_failure(i->mvcc);
    }
    return mvcc_is_clean(i->mvcc) ? 0 : KVS_E_NOMEM; /* the only reason to put it off */
}

static int import_store_if_large(struct import *i)
{
    struct backend_size file;
    size_t bytes;

    mvcc_get_size(i->mvcc, &file, &bytes);
    return bytes < FLUSH_BYTES ? 0 : import_store(i);
}

/* ---- the database ---- */

static int import_changes(struct import *i, const struct bolt_bucket *bucket)
{
    struct bolt_cursor c;
    struct kvs_view key;
    struct kvs_view value;
    int err = bolt_begin(&i->source->bolt, bucket, &c);

    while (err == 0 && (err = bolt_next(&c, &key, &value, NULL)) == 0) {
        struct mvcc_change change;

        err = etcd_change_read(key, value, &change);
        if (err == 0 && change.kv.key.len == 0) {
            i->bumped = change.kv.mod_revision;
            continue;
        }
        if (err == 0 && change.kv.mod_revision > mvcc_revision(i->mvcc)) {
            err = import_store_if_large(i);
        }
        if (err == 0) {
            err = mvcc_load(i->mvcc, &change);
        }
    }
    return err == KVS_E_NOT_FOUND ? 0 : err;
}

/* Compaction may have taken the last change of all, and be the only one that remembers it. */
static int import_db(struct import *i)
{
    const struct bolt *b = &i->source->bolt;
    struct bolt_bucket keys;
    kvs_revision revision;
    int err = etcd_meta_read(b, &i->meta);

    if (err == 0) {
        err = bolt_find(b, "key", &keys) == 0 ? import_changes(i, &keys) : KVS_E_DAMAGED;
    }
    if (err != 0) {
        return err;
    }
    revision = mvcc_revision(i->mvcc);
    revision = revision > i->bumped ? revision : i->bumped;
    revision = revision > i->meta.compacted ? revision : i->meta.compacted;
    err = mvcc_load_end(i->mvcc, revision, i->meta.compacted);
    return err != 0 ? err : import_store(i);
}

/* ---- leases and log ---- */

static int import_apply(struct import *i, struct kvs_view entry, int *ret_status)
{
    const struct apply_input input = {.index = mvcc_applied_index(i->mvcc) + 1, .term = TERM};
    struct apply_result result;
    int err = apply_entry(i->apply, &input, entry, &result);

    if (err == 0 && ret_status != NULL) {
        *ret_status = result.status;
    }
    return err != 0 ? err : import_store_if_large(i);
}

static int import_own(struct import *i, const struct apply_entry *entry)
{
    int status = 0;
    int err;

    buf_clear(&i->entry);
    err = apply_encode(entry, &i->entry);
    if (err == 0) {
        err = import_apply(i, buf_view(&i->entry), &status);
    }
    return err != 0 ? err : status != 0 ? KVS_E_DAMAGED : 0;
}

static int import_lease(struct import *i, const struct etcd_lease *lease)
{
    struct lease_checkpoint checkpoint = {lease->id, lease->remaining_ttl_s};
    struct apply_entry grant = {.kind = APPLY_LEASE_GRANT,
                                .u.lease_grant = {.id = lease->id, .ttl_s = lease->ttl_s}};
    struct apply_entry rest = {.kind = APPLY_LEASE_CHECKPOINT,
                               .u.lease_checkpoint = {.items = &checkpoint, .n_items = 1}};
    int err = import_own(i, &grant);

    return err == 0 && lease->remaining_ttl_s > 0 ? import_own(i, &rest) : err;
}

static int import_leases(struct import *i)
{
    struct etcd_lease *leases;
    size_t n;
    int err = etcd_leases_read(&i->source->bolt, &i->arena, &leases, &n);

    for (size_t at = 0; at < n && err == 0; at++) {
        err = import_lease(i, &leases[at]);
    }
    return err;
}

/* A snapshot file needs no log, so this advice always works. */
static int import_needs_etcd(const struct import *i, const char *what)
{
    return error_set(i->error, KVS_E_INVALID,
                     "cannot determine how etcd would apply %s at the end of its log: start "
                     "etcd again, run `kvctl snapshot save FILE`, and restore from that file",
                     what);
}

static int
import_entry(struct import *i, struct etcd_replay *replay, const struct etcd_log_entry *e)
{
    int err;

    arena_reset(&i->arena);
    buf_clear(&i->entry);
    err = etcd_replay_entry(replay, e, &i->arena, &i->entry);
    if (err == KVS_E_UNSUPPORTED) {
        return import_needs_etcd(i, replay->undecided);
    }
    return err != 0 ? err : import_apply(i, buf_view(&i->entry), NULL);
}

static int import_log(struct import *i)
{
    struct etcd_log_files files;
    struct etcd_replay replay;
    int err = etcd_log_files_read(i->source, i->meta.index, &files, i->error);

    if (err == 0 && files.log.lacks_snapshot) {
        err = import_needs_etcd(i, "a snapshot from its leader");
    }
    if (err == 0 && files.log.n_entries > 0) {
        err = etcd_replay_init(&replay, &i->source->bolt, i->apply);
    }
    for (size_t at = 0; at < files.log.n_entries && err == 0; at++) {
        err = import_entry(i, &replay, &files.log.entries[at]);
    }
    etcd_log_files_fini(&files);
    return err;
}

static int import_entries(struct import *i)
{
    int err = apply_new(i->mvcc, 0, &i->apply);

    if (err == 0) {
        err = etcd_auth_import(&i->source->bolt, i->apply);
    }
    if (err == 0) {
        err = import_apply(i, (struct kvs_view){0}, NULL); /* there is at least one */
    }
    if (err == 0) {
        err = import_leases(i);
    }
    if (err == 0 && i->source->wal != NULL) {
        err = import_log(i);
    }
    if (err == 0) {
        err = import_store(i);
    }
    apply_free(i->apply);
    return err;
}

int import_run(const struct import_source *s,
               struct mvcc *to,
               struct backend_inline *device,
               struct kvs_error *ret_error)
{
    struct kvs_error error = {0};
    struct import i = {.source = s, .mvcc = to, .device = device, .error = &error};
    int err;

    kvs_assert(mvcc_applied_index(to) == 0 && mvcc_revision(to) == 1);
    arena_init(&i.arena, 0);
    buf_init(&i.entry);
    err = import_db(&i);
    if (err == 0) {
        err = import_entries(&i);
    }
    buf_fini(&i.entry);
    arena_fini(&i.arena);
    if (err != 0 && error.code == 0) {
        err = import_fail(&i, err, "its data is not in etcd's format");
    }
    if (err != 0 && ret_error != NULL) {
        *ret_error = error;
    }
    return err;
}

/* ---- what is in it ---- */

static int summarise_bucket(const struct import_source *s,
                            const struct bolt_bucket *bucket,
                            bool keys,
                            struct import_summary *summary)
{
    struct bolt_cursor c;
    struct kvs_view key;
    struct kvs_view value;
    int err = bolt_begin(&s->bolt, bucket, &c);

    while (err == 0 && (err = bolt_next(&c, &key, &value, NULL)) == 0) {
        struct mvcc_change change;

        summary->n_records++;
        summary->hash = crc32c(summary->hash, key.data, key.len);
        summary->hash = crc32c(summary->hash, value.data, value.len);
        if (keys && (err = etcd_change_read(key, value, &change)) == 0) {
            summary->revision = change.kv.mod_revision;
        }
    }
    return err == KVS_E_NOT_FOUND ? 0 : err;
}

int import_summarise(const struct import_source *s, struct import_summary *ret)
{
    struct import_summary summary = {.revision = 1,
                                     .size_bytes = s->bolt.n_pages * s->bolt.page_size};
    struct bolt_bucket bucket;
    struct bolt_cursor c;
    struct kvs_view name;
    struct kvs_view value;
    int err = bolt_begin(&s->bolt, &s->bolt.root, &c);

    while (err == 0 && (err = bolt_next(&c, &name, &value, &bucket)) == 0) {
        if (bucket.root != 0 || bucket.inlined.len > 0) {
            summary.hash = crc32c(summary.hash, name.data, name.len);
            err = summarise_bucket(s, &bucket, view_equal_str(name, "key"), &summary);
        }
    }
    *ret = summary;
    return err == KVS_E_NOT_FOUND ? 0 : err;
}
