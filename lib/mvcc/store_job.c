/* Writing a frozen generation, on the backend's thread. Its last transaction, which is the only one
 * unless it has a sweep, holds the applied index and the other modules' records.
 *
 * Format 2 is written by batch.c. In format 1, order matters twice: hist goes first, since a long
 * key is recognised by its records there (dbkey.c); keys go in order, so that neighbours share
 * pages and each page is written once. */
#include "backend/resident.h"
#include "base/assert.h"
#include "base/view.h"
#include "mvcc/batch.h"
#include "mvcc/dbkey.h"
#include "mvcc/mvcc_int.h"

#define STORE_LARGE_BYTES ((size_t)4 << 20)

const struct kvs_view meta_key_compacted = {"compacted", 9};

static int put_hist(struct backend_txn *txn, const struct gen *g, struct buf *scratch)
{
    for (size_t i = 0; i < g->n_versions; i++) {
        const struct record *r = &g->versions[i]->record;
        uint8_t key[RECORD_REV_BYTES];
        int err;

        buf_clear(scratch);
        record_hist_encode(r, scratch);
        if (scratch->failed) {
            return KVS_E_NOMEM;
        }
        record_rev_encode(r->mod, key);
        err = backend_append(txn, BACKEND_HIST, view_make(key, sizeof key), buf_view(scratch));
        if (err != 0) {
            return err;
        }
    }
    return 0;
}

static int put_idx(struct backend_txn *txn, struct kvs_view dbkey, const struct gen_version *v)
{
    for (; v != NULL; v = v->older) {
        uint8_t value[RECORD_IDX_BYTES];
        int err;

        record_idx_encode(v->record.mod, v->record.tombstone, value);
        err = backend_put(txn, BACKEND_IDX, dbkey, view_make(value, sizeof value));
        if (err != 0) {
            return err;
        }
    }
    return 0;
}

static int
put_cur(struct backend_txn *txn, struct kvs_view dbkey, const struct record *r, struct buf *scratch)
{
    if (r->tombstone) {
        int err = backend_delete(txn, BACKEND_CUR, dbkey);

        return err == KVS_E_NOT_FOUND ? 0 : err; /* it came and went within the generation */
    }
    buf_clear(scratch);
    record_cur_encode(r, dbkey, scratch);
    return scratch->failed ? KVS_E_NOMEM : backend_put(txn, BACKEND_CUR, dbkey, buf_view(scratch));
}

static int put_key(struct backend_txn *txn, const struct gen_key *k, struct buf *scratch)
{
    const struct gen_version *oldest = k->newest;
    const struct record *newest = &k->newest->record;
    struct dbkey dbkey;
    int err = dbkey_assign(txn, k->key, &dbkey);

    while (oldest->older != NULL) {
        oldest = oldest->older;
    }
    if (err == 0) {
        err = put_idx(txn, dbkey.view, k->newest);
    }
    if (err == 0) {
        err = put_cur(txn, dbkey.view, newest, scratch);
    }
    if (err == 0) {
        err = lease_keys_move(txn, dbkey.view, oldest->replaced_lease, newest->lease);
    }
    return err;
}

static int put_metas(struct backend_txn *txn, const struct gen *g)
{
    for (const struct gen_meta *meta = g->metas; meta != NULL; meta = meta->next) {
        int err = meta->deleted ? backend_delete(txn, meta->table, meta->key)
                                : backend_put(txn, meta->table, meta->key, meta->value);

        if (err != 0 && !(meta->deleted && err == KVS_E_NOT_FOUND)) {
            return err;
        }
    }
    return 0;
}

static int put_state(struct backend_txn *txn, const struct state_record *state)
{
    uint8_t value[STATE_BYTES];

    state_encode(state, value);
    return backend_put(txn, BACKEND_META, meta_key_state(txn), view_make(value, sizeof value));
}

static int put_old_format(struct backend_txn *txn, const struct gen *g, struct buf *scratch)
{
    int err = put_hist(txn, g, scratch);

    kvs_assert(g->n_sweeps == 0);
    for (const struct gen_key *k = g->head[0]; err == 0 && k != NULL; k = k->next[0]) {
        err = put_key(txn, k, scratch);
    }
    return err;
}

static int put_generation(struct batch *b, const struct gen *g)
{
    int err = backend_has_sums(b->txn) ? batch_write(b, g) : put_old_format(b->txn, g, &b->scratch);

    if (err == 0) {
        err = put_metas(b->txn, g);
    }
    return err != 0 ? err : put_state(b->txn, &g->state);
}

/* A node that hardly writes never needs it. */
static void store_job_prepare(struct store_job *j)
{
    if (j->gen_bytes >= STORE_LARGE_BYTES) {
        backend_prepare_heap(&j->m->heap);
    } else if (j->gen_bytes < STORE_LARGE_BYTES / 16) {
        backend_shed_heap(&j->m->heap);
    }
}

int store_job_write(struct store_job *j)
{
    struct batch b = {.backend = j->backend,
                      .compact = j->compact_target,
                      .step_keys = j->m->options.sweep_step_keys};
    uint64_t begun_ns;
    int err;

    kvs_assert(j->gen->frozen && j->gen->pending == NULL);
    store_job_prepare(j);
    err = batch_begin(&b);
    if (err != 0) {
        return err;
    }
    err = put_generation(&b, j->gen);
    begun_ns = j->clock != NULL ? clock_ns(j->clock) : 0;
    err = batch_end(&b, err);
    j->commit_ns = j->clock != NULL ? clock_ns(j->clock) - begun_ns : 0;
    backend_release_map(j->backend); /* the pages that were read have just been replaced */
    return err;
}
