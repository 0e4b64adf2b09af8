/* Users and roles, and what they forbid. Whether an entry is allowed is decided here, on the state
 * that all members have when they apply it, not where it was proposed. */
#include "apply/apply_int.h"

#define KEY_ALONE ((struct kvs_view){0})

int apply_auth(struct apply *a,
               const struct apply_input *input,
               const struct apply_entry *entry,
               struct apply_result *ret)
{
    const struct auth_saver saver = persist_auth_saver(a);
    int err = auth_change(a->auth, &entry->caller, &entry->u.auth, &saver);

    ret->status = err;
    ret->u.auth = apply_header(a, input);
    return apply_is_result(err) ? 0 : err;
}

/* Somebody who attaches a key to a lease, renews or ends it, decides about all of its keys. */
int apply_permit_lease(struct apply *a, const struct auth_caller *caller, kvs_lease_id id)
{
    struct mvcc_read read;
    struct kvs_view *keys;
    size_t n_keys;
    ARENA(arena); /* renewals come between entries, when nothing empties the scratch arena */
    int err;

    if (!auth_state(a->auth)->enabled || id == 0 || auth_check_root(a->auth, caller) == 0) {
        return 0;
    }
    mvcc_read_begin(a->store, &read);
    err = mvcc_lease_keys(&read, id, &arena, &keys, &n_keys);
    for (size_t i = 0; err == 0 && i < n_keys; i++) {
        err = auth_check_write(a->auth, caller, keys[i], KEY_ALONE);
    }
    mvcc_read_end(&read);
    return err;
}

static int
permit_put(struct apply *a, const struct auth_caller *caller, const struct kvs_put_req *put)
{
    int err = auth_check_write(a->auth, caller, put->key, KEY_ALONE);

    if (err == 0) {
        err = apply_permit_lease(a, caller, put->lease);
    }
    if (err == 0 && put->prev_kv) {
        err = auth_check_read(a->auth, caller, put->key, KEY_ALONE);
    }
    return err;
}

static int
permit_delete(struct apply *a, const struct auth_caller *caller, const struct kvs_delete_req *del)
{
    int err = auth_check_write(a->auth, caller, del->key, del->range_end);

    if (err == 0 && del->prev_kv) {
        err = auth_check_read(a->auth, caller, del->key, del->range_end);
    }
    return err;
}

static int permit_ops(struct apply *a,
                      const struct auth_caller *caller,
                      const struct kvs_op *ops,
                      size_t n_ops)
{
    int err = 0;

    for (size_t i = 0; i < n_ops && err == 0; i++) {
        const struct kvs_op *op = &ops[i];

        switch (op->type) {
        case KVS_OP_RANGE:
            err = auth_check_read(a->auth, caller, op->u.range.key, op->u.range.range_end);
            break;
        case KVS_OP_PUT:
            err = permit_put(a, caller, &op->u.put);
            break;
        case KVS_OP_DELETE:
            err = permit_delete(a, caller, &op->u.del);
            break;
        case KVS_OP_TXN:
            err = apply_permit_txn(a, caller, op->u.txn);
            break;
        case KVS_OP_NONE:
            break;
        }
    }
    return err;
}

/* Both branches, whichever will be taken. Recursion is bounded by the codec's limit of depth. */
int apply_permit_txn(struct apply *a,
                     const struct auth_caller *caller,
                     const struct kvs_txn_req *txn)
{
    int err = auth_check_user(a->auth, caller);

    for (size_t i = 0; i < txn->n_compares && err == 0; i++) {
        err = auth_check_read(a->auth, caller, txn->compares[i].key, txn->compares[i].range_end);
    }
    if (err == 0) {
        err = permit_ops(a, caller, txn->success, txn->n_success);
    }
    return err != 0 ? err : permit_ops(a, caller, txn->failure, txn->n_failure);
}

int apply_permit(struct apply *a, const struct apply_entry *entry)
{
    const struct auth_caller *caller = &entry->caller;

    if (!auth_state(a->auth)->enabled || entry->request_id == 0) {
        return 0; /* Nobody asked for it: the members' own. */
    }
    switch (entry->kind) {
    case APPLY_PUT:
        return permit_put(a, caller, &entry->u.put);
    case APPLY_DELETE:
        return permit_delete(a, caller, &entry->u.del);
    case APPLY_TXN:
        return apply_permit_txn(a, caller, &entry->u.txn);
    case APPLY_COMPACT:
    case APPLY_ALARM:
    case APPLY_DOWNGRADE:
    case APPLY_LIMIT:
        return auth_check_root(a->auth, caller);
    case APPLY_LEASE_GRANT:
        return auth_check_user(a->auth, caller);
    case APPLY_LEASE_REVOKE: {
        int err = auth_check_user(a->auth, caller);

        return err != 0 ? err : apply_permit_lease(a, caller, entry->u.lease_revoke.id);
    }
    case APPLY_AUTH: /* auth_change looks at it. */
    case APPLY_LEASE_CHECKPOINT:
    case APPLY_MEMBER_ATTRIBUTES:
    case APPLY_MEMBER_CHANGE:
    case APPLY_KIND_COUNT:
        break;
    }
    return 0;
}

struct auth_store *apply_auth_store(struct apply *a)
{
    return a->auth;
}
