/* Applies the intact entries after the salvaged state. They have the effect that they had until one
 * depends on something that is lost. From then on, every key that an entry may write is in doubt.
 */
#include "base/view.h"
#include "node/salvage.h"

static int check_compare(struct salvage *s, const struct kvs_compare *c)
{
    const struct remains_key *lost = (void *)s->file.lost.data;
    size_t n = c->target == KVS_COMPARE_VALUE ? s->file.lost.len / sizeof *lost : 0;
    int err = 0;

    for (size_t i = 0; err == 0 && !s->diverged && i < n; i++) {
        if (view_in_range(lost[i].key, c->key, c->range_end)) {
            err = remains_is_lost(s->store, &lost[i], 0, &s->diverged);
        }
    }
    return err;
}

static int check_txn(struct salvage *s, const struct kvs_txn_req *txn)
{
    int err = 0;

    for (size_t i = 0; err == 0 && i < txn->n_compares; i++) {
        err = check_compare(s, &txn->compares[i]);
    }
    for (size_t i = 0; err == 0 && i < txn->n_success + txn->n_failure; i++) {
        const struct kvs_op *op =
            i < txn->n_success ? &txn->success[i] : &txn->failure[i - txn->n_success];

        if (op->type == KVS_OP_TXN) {
            err = check_txn(s, op->u.txn);
        } else if (s->diverged && op->type == KVS_OP_PUT) {
            salvage_doubt(s, op->u.put.key, (struct kvs_view){0});
        } else if (s->diverged && op->type == KVS_OP_DELETE) {
            salvage_doubt(s, op->u.del.key, op->u.del.range_end);
        }
    }
    return err;
}

static int doubt_lease(struct salvage *s, kvs_lease_id id)
{
    struct mvcc_read read;
    struct kvs_view *keys;
    size_t n = 0;
    int err;

    mvcc_read_begin(s->store, &read);
    err = id != 0 ? mvcc_lease_keys(&read, id, &s->scratch, &keys, &n) : 0;
    for (size_t i = 0; err == 0 && i < n; i++) {
        salvage_doubt(s, keys[i], (struct kvs_view){0});
    }
    mvcc_read_end(&read);
    return err;
}

static int check_entry(struct salvage *s, struct kvs_view bytes)
{
    struct apply_entry e;
    int err;

    arena_reset(&s->scratch);
    err = apply_decode(bytes, &s->scratch, &e);
    if (err == 0 && e.kind == APPLY_TXN && !s->diverged) {
        err = check_txn(s, &e.u.txn);
    }
    if (err != 0 || !s->diverged) {
        return err;
    }
    s->needs_auth = s->needs_auth || e.caller.kind == AUTH_CALLER_USER ||
                    (e.kind == APPLY_AUTH && e.u.auth.op == KVS_AUTH_ENABLE);
    if (e.kind == APPLY_PUT) {
        salvage_doubt(s, e.u.put.key, (struct kvs_view){0});
    } else if (e.kind == APPLY_DELETE) {
        salvage_doubt(s, e.u.del.key, e.u.del.range_end);
    } else if (e.kind == APPLY_TXN) {
        err = check_txn(s, &e.u.txn);
    } else if (e.kind != APPLY_MEMBER_ATTRIBUTES) {
        salvage_unknown(s, "Entries that change leases, users or settings were applied to an "
                           "incomplete state, and may have had another effect.");
    }
    return e.kind == APPLY_LEASE_REVOKE ? doubt_lease(s, e.u.lease_revoke.id) : err;
}

static void skip_to(struct salvage *s, uint64_t index)
{
    uint64_t applied = mvcc_applied_index(s->store);

    if (index > applied) {
        salvage_lose(s, (struct kvs_loss){.kind = KVS_LOSS_ENTRIES,
                                          .first = (int64_t)applied + 1,
                                          .last = (int64_t)index});
        salvage_doubt_all(s, "The lost entries may have changed any key, lease, user or role.");
        mvcc_set_applied(s->store, index, mvcc_applied_term(s->store));
    }
}

static void check_match(struct salvage *s, bool matches)
{
    if (!matches && !s->diverged) {
        salvage_doubt_all(s, "The log does not lead to the state that the store had.");
    }
}

static int replay_entry(void *ctx, const struct wal_entry *e)
{
    struct salvage *s = ctx;
    uint64_t term = mvcc_applied_term(s->store);
    const struct core_entry entry = {
        .term = e->term > term ? e->term : term, .type = e->type, .data = e->data};
    int err = 0;

    skip_to(s, e->index - 1);
    check_match(s, e->term >= term);
    if ((s->diverged || s->file.lost.len > 0) && e->type == CORE_ENTRY_DATA && e->data.len > 0) {
        err = check_entry(s, e->data);
    }
    if (err != 0 || (err = alone_apply_one(s->apply, e->index, &entry, 0)) != 0) {
        return err;
    }
    check_match(s,
                e->index != s->newest.is.index || mvcc_revision(s->store) == s->newest.is.revision);
    return remains_store(s->store, &s->device, false);
}

int salvage_replay(struct salvage *s)
{
    uint64_t last = s->log.last_index;
    int err = wal_remains_deliver(&s->log, s->base.is.index, replay_entry, s);

    if (err != 0) {
        return err;
    }
    skip_to(s, last);
    if (s->log.open_end || last < s->newest.is.index || last < s->job->applied_index) {
        salvage_doubt_all(s, "The end of the log is lost. It may have had later changes to any "
                             "key, lease, user or role.");
    }
    check_match(s, mvcc_revision(s->store) >= s->file.revision);
    return 0;
}
