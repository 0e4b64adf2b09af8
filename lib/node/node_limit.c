/* Limits on writes a second: decided by the member that takes the request, before it is proposed.
 *
 * Each limit has a time at which all that was taken would have come at its pace. A request moves it
 * on by one interval, and is refused when it is a second ahead: so many may come at once. */
#include "base/view.h"
#include "node/node_int.h"

#define RATE_BURST_NS UINT64_C(1000000000)

/* Whether the range, or the key alone, has something in common with the keys of the limit. */
static bool
range_touches(struct kvs_view key, struct kvs_view range_end, const struct kvs_limit *limit)
{
    if (limit_has_key(limit, key)) {
        return true;
    }
    return range_end.len > 0 && view_compare(key, limit->prefix) < 0 &&
           (view_is_open_end(range_end) || view_compare(range_end, limit->prefix) > 0);
}

static bool txn_touches(const struct kvs_txn_req *txn, const struct kvs_limit *limit);

static bool ops_touch(const struct kvs_op *ops, size_t n_ops, const struct kvs_limit *limit)
{
    for (size_t i = 0; i < n_ops; i++) {
        const struct kvs_op *op = &ops[i];

        if ((op->type == KVS_OP_PUT && limit_has_key(limit, op->u.put.key)) ||
            (op->type == KVS_OP_DELETE &&
             range_touches(op->u.del.key, op->u.del.range_end, limit)) ||
            (op->type == KVS_OP_TXN && txn_touches(op->u.txn, limit))) {
            return true;
        }
    }
    return false;
}

/* Both branches: which one is taken is not known yet. */
static bool txn_touches(const struct kvs_txn_req *txn, const struct kvs_limit *limit)
{
    return ops_touch(txn->success, txn->n_success, limit) ||
           ops_touch(txn->failure, txn->n_failure, limit);
}

static bool entry_touches(const struct apply_entry *entry, const struct kvs_limit *limit)
{
    switch ((int)entry->kind) {
    case APPLY_PUT:
        return limit_has_key(limit, entry->u.put.key);
    case APPLY_DELETE:
        return range_touches(entry->u.del.key, entry->u.del.range_end, limit);
    case APPLY_TXN:
        return txn_touches(&entry->u.txn, limit);
    default:
        return false;
    }
}

static bool rate_concerns(const struct kvs_limit *limit,
                          const struct apply_entry *entry,
                          const struct auth_caller *caller)
{
    if (limit->max_writes == 0 || !entry_touches(entry, limit)) {
        return false;
    }
    return limit->user.len == 0 || (caller != NULL && caller->kind == AUTH_CALLER_USER &&
                                    view_equal(caller->user, limit->user));
}

int node_limit_take(struct node *n, const struct apply_entry *entry, struct node_write *w)
{
    const struct limit_table *t = apply_limits(n->apply);
    uint64_t due_ns[LIMITS_MAX];
    uint64_t now_ns;

    if (t->n_items == 0) {
        return 0;
    }
    now_ns = clock_ns(n->env.clock);
    if (n->rates_round != t->round) { /* They may be others now: all begin anew. */
        memset(n->rates_ns, 0, sizeof n->rates_ns);
        n->rates_round = t->round;
    }
    for (size_t i = 0; i < t->n_items; i++) {
        const struct kvs_limit *limit = &t->items[i].is;

        due_ns[i] = n->rates_ns[i];
        if (!rate_concerns(limit, entry, w->caller)) {
            continue;
        }
        due_ns[i] = due_ns[i] > now_ns ? due_ns[i] : now_ns;
        due_ns[i] += RATE_BURST_NS / (uint64_t)limit->max_writes;
        if (due_ns[i] > now_ns + RATE_BURST_NS) {
            w->result.limit =
                w->arena != NULL ? limit_text(limit, LIMIT_OF_WRITES, w->arena) : NULL;
            return limit_error(LIMIT_OF_WRITES);
        }
    }
    memcpy(n->rates_ns, due_ns, t->n_items * sizeof due_ns[0]);
    return 0;
}

int node_limit(struct node *n, const struct kvs_limit *limit, struct node_write *w)
{
    struct apply_entry entry = {.kind = APPLY_LIMIT, .u.limit = *limit};

    w->physical = 0;
    return node_submit(n, &entry, w);
}
