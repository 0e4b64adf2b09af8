#include "mvcc/range_pick.h"

#include <stdlib.h>
#include <string.h>

#include "base/view.h"

bool range_has_filter(const struct kvs_range_req *req)
{
    return req->min_mod_revision != 0 || req->max_mod_revision != 0 ||
           req->min_create_revision != 0 || req->max_create_revision != 0;
}

static bool range_passes(const struct kvs_range_req *req, const struct record *r)
{
    return (req->max_mod_revision == 0 || r->mod.main <= req->max_mod_revision) &&
           (req->min_mod_revision == 0 || r->mod.main >= req->min_mod_revision) &&
           (req->max_create_revision == 0 || r->create <= req->max_create_revision) &&
           (req->min_create_revision == 0 || r->create >= req->min_create_revision);
}

/* Grows by doubling inside the arena: what is left behind is less than the result. */
static int range_add(struct range_pick *out, const struct kvs_kv *kv)
{
    if (out->n == out->capacity) {
        size_t capacity = out->capacity > 0 ? out->capacity * 2 : 16;
        struct kvs_kv *kvs = arena_calloc(out->arena, capacity, sizeof *kvs);

        if (kvs == NULL) {
            return KVS_E_NOMEM;
        }
        if (out->n > 0) {
            memcpy(kvs, out->kvs, out->n * sizeof *kvs);
        }
        out->kvs = kvs;
        out->capacity = capacity;
    }
    out->kvs[out->n++] = *kv;
    return 0;
}

static int range_compare_ints(int64_t a, int64_t b)
{
    return a < b ? -1 : a > b;
}

struct range_order {
    int target;
    bool descend;
};

static int range_compare(const void *a, const void *b, void *ctx)
{
    const struct range_order *order = ctx;
    const struct kvs_kv *x = a;
    const struct kvs_kv *y = b;
    int result = 0;

    switch (order->target) {
    case KVS_SORT_VERSION:
        result = range_compare_ints(x->version, y->version);
        break;
    case KVS_SORT_CREATE:
        result = range_compare_ints(x->create_revision, y->create_revision);
        break;
    case KVS_SORT_MOD:
        result = range_compare_ints(x->mod_revision, y->mod_revision);
        break;
    case KVS_SORT_VALUE:
        result = view_compare(x->value, y->value);
        break;
    default:
        result = view_compare(x->key, y->key);
        break;
    }
    /* Equal ones stay in the order of their keys, as in etcd's answers when they are few. */
    if (result == 0 && order->target != KVS_SORT_KEY) {
        return view_compare(x->key, y->key);
    }
    return order->descend ? -result : result;
}

bool range_is_in_key_order(const struct kvs_range_req *req)
{
    return req->sort_target == KVS_SORT_KEY && req->sort_order != KVS_SORT_DESCEND;
}

void range_pick_settle(struct range_pick *pick)
{
    const struct kvs_range_req *req = pick->req;
    struct range_order order = {req->sort_target, req->sort_order == KVS_SORT_DESCEND};

    if (pick->n > 1 && !range_is_in_key_order(req)) {
        qsort_r(pick->kvs, pick->n, sizeof *pick->kvs, range_compare, &order);
    }
    if (req->limit > 0 && pick->n > (uint64_t)req->limit) {
        pick->n = (size_t)req->limit;
        pick->more = true;
    }
}

int range_pick_offer(struct range_pick *pick, const struct record *r)
{
    const struct kvs_range_req *req = pick->req;
    struct range_order order = {req->sort_target, req->sort_order == KVS_SORT_DESCEND};
    struct kvs_kv kv;

    if (!range_passes(req, r)) {
        return 0;
    }
    record_to_kv(r, &kv);
    if (req->limit > 0 && pick->n / 2 >= (uint64_t)req->limit) {
        range_pick_settle(pick);
    }
    if (pick->more && range_compare(&kv, &pick->kvs[req->limit - 1], &order) > 0) {
        return 0;
    }
    return range_add(pick, &kv);
}
