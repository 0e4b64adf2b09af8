#include "large_revision.h"

#include <stdlib.h>
#include <string.h>

#include "base/view.h"

struct plan {
    struct large_revision *l;
    struct kvs_client *to;
    struct kvs_error *error;
    struct kvs_view *puts; /* keys, ascending */
    size_t n_puts;
};

static void *plan_alloc(struct plan *p, size_t size)
{
    struct large_revision *l = p->l;

    if ((l->n_owned & (l->n_owned + 1)) == 0) { /* doubles at 0, 1, 3, 7, ... */
        l->owned = ctl_realloc(l->owned, 2 * (l->n_owned + 1) * sizeof *l->owned);
    }
    l->owned[l->n_owned] = ctl_alloc(size);
    return l->owned[l->n_owned++];
}

void large_revision_fini(struct large_revision *l)
{
    for (size_t i = 0; i < l->n_owned; i++) {
        ctl_free(l->owned[i]);
    }
    ctl_free(l->owned);
}

struct kvs_op event_op(const struct kvs_event *e)
{
    if (e->type == KVS_EVENT_DELETE) {
        return (struct kvs_op){.type = KVS_OP_DELETE, .u.del.key = e->kv.key};
    }
    return (struct kvs_op){.type = KVS_OP_PUT,
                           .u.put = {.key = e->kv.key, .value = e->kv.value, .lease = e->kv.lease}};
}

static int key_order(const void *a, const void *b)
{
    return view_compare(*(const struct kvs_view *)a, *(const struct kvs_view *)b);
}

/* How many events from the first on delete ascending keys. */
static size_t deletions(const struct kvs_event *events, size_t n)
{
    size_t run = 0;

    while (run < n && events[run].type == KVS_EVENT_DELETE &&
           (run == 0 || view_compare(events[run - 1].kv.key, events[run].kv.key) < 0)) {
        run++;
    }
    return run;
}

/* ---- the end of a lease ---- */

/* Sets the lease whose keys are exactly those that `events` delete, if there is one. */
static int lease_find(struct plan *p, const struct kvs_event *events, size_t n)
{
    const struct kvs_range_req first = {.key = events[0].kv.key, .keys_only = true};
    struct kvs_lease_ttl_req ask = {.keys = true};
    const struct kvs_range_resp *found;
    const struct kvs_lease_ttl_resp *lease;
    bool same;
    int err = kvs_range_sync(p->to, &first, NULL, &found, p->error);

    if (err != 0) {
        return err;
    }
    ask.id = found->n_kvs == 1 ? found->kvs[0].lease : 0;
    kvs_resp_free(found);
    if (ask.id == 0 || (err = kvs_lease_ttl_sync(p->to, &ask, NULL, &lease, p->error)) != 0) {
        return err;
    }
    same = lease->n_keys == n;
    if (same) {
        struct kvs_view *keys = plan_alloc(p, n * sizeof *keys);

        memcpy(keys, lease->keys, n * sizeof *keys);
        qsort(keys, n, sizeof *keys, key_order);
        for (size_t i = 0; i < n && same; i++) {
            same = view_equal(keys[i], events[i].kv.key);
        }
    }
    kvs_resp_free(lease);
    p->l->lease = same ? ask.id : 0;
    return 0;
}

/* ---- ranges ---- */

/* The key and a zero: what follows it next. */
static struct kvs_view key_after(struct plan *p, struct kvs_view key)
{
    char *copy = plan_alloc(p, key.len + 1);

    memcpy(copy, key.data, key.len);
    return (struct kvs_view){copy, key.len + 1};
}

/* How many of the revision's puts are of keys before this one. */
static size_t puts_before(const struct plan *p, struct kvs_view key)
{
    size_t low = 0;
    size_t high = p->n_puts;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (view_compare(p->puts[middle], key) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* Deletes `events`, ascending, as few ranges. A range must not cover a key that stays, nor one that
 * the same revision puts. */
static int merge_deletions(struct plan *p, const struct kvs_event *events, size_t n)
{
    const struct kvs_range_req req = {.key = events[0].kv.key,
                                      .range_end = key_after(p, events[n - 1].kv.key),
                                      .keys_only = true};
    struct large_revision *l = p->l;
    const struct kvs_range_resp *resp;
    size_t at = 0;
    int err = kvs_range_sync(p->to, &req, NULL, &resp, p->error);

    if (err != 0) {
        return err;
    }
    for (size_t i = 0; i < resp->n_kvs && at < n;) {
        size_t first = at;

        while (i < resp->n_kvs && at < n && view_equal(resp->kvs[i].key, events[at].kv.key) &&
               puts_before(p, events[at].kv.key) == puts_before(p, events[first].kv.key)) {
            i++;
            at++;
        }
        if (at == first) {
            i++;
            continue;
        }
        l->ops[l->n_ops] = event_op(&events[first]);
        if (at - first > 1) {
            l->ops[l->n_ops].u.del.range_end = key_after(p, events[at - 1].kv.key);
        }
        l->n_ops++;
    }
    kvs_resp_free(resp);
    if (at < n) {
        *p->error = (struct kvs_error){KVS_E_AGAIN, "the target lacks a key that is to be deleted"};
        return KVS_E_AGAIN;
    }
    return 0;
}

/* ---- nesting ---- */

/* The limit is on the sum of the levels' widths: two levels hold 64 * 64 operations. */
static void ops_nest(struct plan *p)
{
    struct large_revision *l = p->l;
    size_t half = TXN_OPS_MAX / 2;
    size_t width = l->n_ops <= half * half ? half : TXN_OPS_MAX / 3;

    while (l->n_ops > width) {
        size_t n = (l->n_ops + width - 1) / width;
        struct kvs_txn_req *txns = plan_alloc(p, n * sizeof *txns);
        struct kvs_op *ops = plan_alloc(p, n * sizeof *ops);

        for (size_t i = 0; i < n; i++) {
            txns[i] = (struct kvs_txn_req){.success = &l->ops[i * width],
                                           .n_success = i + 1 < n ? width : l->n_ops - i * width};
            ops[i] = (struct kvs_op){.type = KVS_OP_TXN, .u.txn = &txns[i]};
        }
        l->ops = ops;
        l->n_ops = n;
    }
}

int large_revision_plan(struct large_revision *l,
                        struct kvs_client *to,
                        const struct kvs_event *events,
                        size_t n,
                        struct kvs_error *ret_error)
{
    struct plan p = {.l = l, .to = to, .error = ret_error};
    int err = 0;

    *l = (struct large_revision){0};
    if (deletions(events, n) == n && ((err = lease_find(&p, events, n)) != 0 || l->lease != 0)) {
        return err;
    }
    l->ops = plan_alloc(&p, n * sizeof *l->ops);
    p.puts = plan_alloc(&p, n * sizeof *p.puts);
    for (size_t i = 0; i < n; i++) {
        if (events[i].type == KVS_EVENT_PUT) {
            p.puts[p.n_puts++] = events[i].kv.key;
        }
    }
    qsort(p.puts, p.n_puts, sizeof *p.puts, key_order);
    for (size_t at = 0; err == 0 && at < n;) {
        size_t run = deletions(&events[at], n - at);

        if (run > 1) {
            err = merge_deletions(&p, &events[at], run);
            at += run;
        } else {
            l->ops[l->n_ops++] = event_op(&events[at++]);
        }
    }
    if (err == 0 && l->n_ops > TXN_OPS_MAX) {
        ops_nest(&p);
    }
    return err;
}
