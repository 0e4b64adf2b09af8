#include "etcd/replay.h"

#include <stdlib.h>
#include <string.h>

#include "auth/ranges.h"
#include "base/view.h"
#include "etcd/db.h"

#define KEY_ALONE      ((struct kvs_view){0})
#define VERSION_NEWEST 306

/* Verdicts are 0 (etcd applies the request), REFUSED, or an error code. */
enum { REFUSED = 1 };

/* Counts through both branches. */
static const struct kvs_op *op_at(const struct kvs_txn_req *txn, size_t i)
{
    return i < txn->n_success ? &txn->success[i] : &txn->failure[i - txn->n_success];
}

/* ---- alarms ---- */

static struct etcd_checks checks_of_alarms(const struct alarm_table *alarms)
{
    return (struct etcd_checks){.no_space = alarms_has_type(alarms, KVS_ALARM_NOSPACE),
                                .corrupt = alarms_has_type(alarms, KVS_ALARM_CORRUPT),
                                .permissions = true};
}

/* Before 3.6, the first alarm of a type replaces all other checks, those of permissions included,
 * and the end of the last one lifts the other type's check too. */
static int alarm_apply(struct etcd_replay *r, const struct apply_alarm *change)
{
    const struct kvs_alarm alarm = {.member_id = change->member_id, .type = change->type};
    bool was_set = alarms_has_type(&r->alarms, alarm.type);

    if (change->activate && alarms_add(&r->alarms, &alarm) != 0) {
        return etcd_replay_undecided(r, "this many alarms");
    }
    if (change->activate && !was_set) {
        r->before_36 = (struct etcd_checks){.no_space = alarm.type == KVS_ALARM_NOSPACE,
                                            .corrupt = alarm.type == KVS_ALARM_CORRUPT};
    }
    if (!change->activate && alarms_remove(&r->alarms, &alarm) &&
        !alarms_has_type(&r->alarms, alarm.type)) {
        r->before_36 = (struct etcd_checks){.permissions = true};
    }
    return 0;
}

/* Recursion is bounded by the decoder's limit of depth. */
static bool has_put(const struct kvs_txn_req *txn, bool nested)
{
    for (size_t i = 0; i < txn->n_success + txn->n_failure; i++) {
        const struct kvs_op *op = op_at(txn, i);

        if (op->type == KVS_OP_PUT ||
            (nested && op->type == KVS_OP_TXN && has_put(op->u.txn, true))) {
            return true;
        }
    }
    return false;
}

static int space_verdict(struct etcd_replay *r, const struct apply_entry *e)
{
    if (e->kind == APPLY_PUT || e->kind == APPLY_LEASE_GRANT ||
        (e->kind == APPLY_TXN && has_put(&e->u.txn, false))) {
        return REFUSED;
    }
    /* 3.5.16 overlooks nested puts, 3.5.33 does not. */
    return e->kind == APPLY_TXN && has_put(&e->u.txn, true)
               ? etcd_replay_undecided(r, "a nested transaction under the alarm NOSPACE")
               : 0;
}

/* ---- permissions ---- */

static int verdict_of(int err)
{
    return err <= KVS_E_EMPTY_KEY ? REFUSED : err;
}

static int delete_check(struct auth_store *s,
                        const struct auth_caller *caller,
                        const struct kvs_delete_req *del)
{
    int err = auth_check_write(s, caller, del->key, del->range_end);

    return err == 0 && del->prev_kv ? auth_check_read(s, caller, del->key, del->range_end) : err;
}

static int
put_check(struct apply *state, const struct auth_caller *caller, const struct kvs_put_req *put)
{
    struct auth_store *s = apply_auth_store(state);
    int err = auth_check_write(s, caller, put->key, KEY_ALONE);

    if (err == 0) {
        err = apply_permit_lease(state, caller, put->lease);
    }
    return err == 0 && put->prev_kv ? auth_check_read(s, caller, put->key, KEY_ALONE) : err;
}

/* What every release checks. Nested transactions are checked since 3.4.42 and 3.5.28, the lease and
 * prev_kv of a put since 3.4.44 and 3.5.30. */
static int txn_check_least(struct auth_store *s,
                           const struct auth_caller *caller,
                           const struct kvs_txn_req *txn)
{
    int err = 0;

    for (size_t i = 0; i < txn->n_compares && err == 0; i++) {
        err = auth_check_read(s, caller, txn->compares[i].key, txn->compares[i].range_end);
    }
    for (size_t i = 0; i < txn->n_success + txn->n_failure && err == 0; i++) {
        const struct kvs_op *op = op_at(txn, i);

        if (op->type == KVS_OP_PUT) {
            err = auth_check_write(s, caller, op->u.put.key, KEY_ALONE);
        } else if (op->type == KVS_OP_DELETE) {
            err = delete_check(s, caller, &op->u.del);
        }
    }
    return err;
}

static bool has_empty_range(const struct kvs_txn_req *txn)
{
    bool found = false;

    for (size_t i = 0; i < txn->n_compares && !found; i++) {
        found = !auth_range_is_valid(txn->compares[i].key, txn->compares[i].range_end);
    }
    for (size_t i = 0; i < txn->n_success + txn->n_failure && !found; i++) {
        const struct kvs_op *op = op_at(txn, i);

        found = (op->type == KVS_OP_DELETE &&
                 !auth_range_is_valid(op->u.del.key, op->u.del.range_end)) ||
                (op->type == KVS_OP_RANGE &&
                 !auth_range_is_valid(op->u.range.key, op->u.range.range_end)) ||
                (op->type == KVS_OP_TXN && has_empty_range(op->u.txn));
    }
    return found;
}

static int
txn_verdict(struct etcd_replay *r, const struct auth_caller *caller, const struct kvs_txn_req *txn)
{
    int verdict = verdict_of(apply_permit_txn(r->state, caller, txn));

    /* Whether etcd finds the permission for such a range depends on the shape of its search tree.
     */
    if (verdict == 0 && auth_check_root(apply_auth_store(r->state), caller) != 0 &&
        has_empty_range(txn)) {
        return etcd_replay_undecided(r, "a transaction with a range that ends before it begins");
    }
    if (verdict != REFUSED) {
        return verdict;
    }
    verdict = verdict_of(txn_check_least(apply_auth_store(r->state), caller, txn));
    return verdict != 0 ? verdict
                        : etcd_replay_undecided(r, "a transaction beyond its user's permissions");
}

/* Root with an outdated login may revoke a lease that has keys since 3.4.27 and 3.5.10. */
static int revoke_verdict(struct etcd_replay *r, const struct auth_caller *caller, kvs_lease_id id)
{
    const struct auth_store *s = apply_auth_store(r->state);

    if (auth_check_root(s, caller) == 0 && auth_check_user(s, caller) != 0 &&
        lease_get(apply_leases(r->state), id, NULL)) {
        return etcd_replay_undecided(r, "the revocation of a lease with an outdated login");
    }
    return verdict_of(apply_permit_lease(r->state, caller, id));
}

/* Compactions and new leases are not checked once they are in the log. */
static int permission_verdict(struct etcd_replay *r, const struct etcd_request *request)
{
    const struct auth_caller *caller = &request->caller;
    const struct apply_entry *e = &request->entry;

    switch ((int)e->kind) {
    case APPLY_PUT:
        return verdict_of(put_check(r->state, caller, &e->u.put));
    case APPLY_DELETE:
        return verdict_of(delete_check(apply_auth_store(r->state), caller, &e->u.del));
    case APPLY_TXN:
        return txn_verdict(r, caller, &e->u.txn);
    case APPLY_LEASE_REVOKE:
        return revoke_verdict(r, caller, e->u.lease_revoke.id);
    case APPLY_AUTH:
        return verdict_of(auth_check_root(apply_auth_store(r->state), caller));
    default:
        return 0;
    }
}

/* ---- entries ---- */

static int
verdict_under(struct etcd_replay *r, struct etcd_checks checks, const struct etcd_request *request)
{
    enum apply_kind kind = request->entry.kind;
    int space = checks.no_space ? space_verdict(r, &request->entry) : 0;
    int permission;

    if (space == REFUSED || (checks.corrupt && kind >= APPLY_PUT && kind <= APPLY_LEASE_REVOKE)) {
        return REFUSED;
    }
    permission = checks.permissions ? permission_verdict(r, request) : 0;
    return permission != 0 ? permission : space;
}

static int request_verdict(struct etcd_replay *r, const struct etcd_request *request)
{
    int verdict;

    if (r->version > VERSION_NEWEST) {
        return etcd_replay_undecided(r, "a request from a release after 3.6");
    }
    verdict =
        verdict_under(r, r->version == 306 ? checks_of_alarms(&r->alarms) : r->before_36, request);
    if (r->version == 0 && verdict >= 0 &&
        verdict != verdict_under(r, checks_of_alarms(&r->alarms), request)) {
        return etcd_replay_undecided(r, "a request after an alarm");
    }
    return verdict;
}

int etcd_replay_entry(struct etcd_replay *r,
                      const struct etcd_log_entry *e,
                      struct arena *arena,
                      struct buf *to)
{
    struct etcd_request request = {0};
    int err = e->configuration ? 0 : etcd_entry_read(e->data, arena, &request);

    if (err == 0 && request.entry.kind == APPLY_ALARM) {
        return alarm_apply(r, &request.entry.u.alarm);
    }
    if (err == 0 && request.entry.kind != 0) {
        err = request_verdict(r, &request);
    }
    if (err == 0 && request.entry.kind == APPLY_AUTH) {
        err = etcd_replay_auth(r, e->index, &request, arena);
    }
    if (err == 0 && request.entry.kind != 0) {
        err = apply_encode(&request.entry, to);
    }
    if (err == KVS_E_DAMAGED || err == KVS_E_INVALID || err == KVS_E_TOO_LONG) {
        return etcd_replay_undecided(r, "a request that kvstored does not accept");
    }
    return err == REFUSED ? 0 : err;
}

/* ---- the database ---- */

static int version_read(void *ctx, struct kvs_view key, struct kvs_view value)
{
    struct etcd_replay *r = ctx;
    char text[16] = "";
    unsigned long major;
    char *end;

    if (!view_equal_str(key, "clusterVersion") || value.len == 0) {
        return 0;
    }
    memcpy(text, value.data, value.len < sizeof text ? value.len : sizeof text - 1);
    major = strtoul(text, &end, 10);
    if (*end != '.') {
        return KVS_E_DAMAGED;
    }
    r->version = (unsigned)(major * 100 + strtoul(end + 1, NULL, 10));
    return 0;
}

/* The key is an etcdserverpb.AlarmMember: member, type. */
static int alarm_read(void *ctx, struct kvs_view key, struct kvs_view value)
{
    struct etcd_replay *r = ctx;
    uint64_t numbers[4] = {0};
    struct kvs_alarm alarm;

    if (!etcd_fields_read(key, 0, numbers, &value)) {
        return KVS_E_DAMAGED;
    }
    alarm = (struct kvs_alarm){.member_id = numbers[1], .type = (int)numbers[2]};
    return alarms_add(&r->alarms, &alarm) == 0 ? 0 : KVS_E_DAMAGED;
}

int etcd_replay_init(struct etcd_replay *r, const struct bolt *b, struct apply *state)
{
    int err;

    *r = (struct etcd_replay){.state = state};
    err = etcd_bucket_scan(b, "cluster", version_read, r);
    if (err == 0) {
        err = etcd_bucket_scan(b, "alarm", alarm_read, r);
    }
    r->before_36 = checks_of_alarms(&r->alarms);
    return err;
}
