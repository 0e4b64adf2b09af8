/* etcd's Range on a view. The rules that surprise:
 * - count is that of the whole range, whatever limit and filters say;
 * - a limit is applied after order and filters; but without a filter, an order by something else
 * than the key that comes from the target alone (order NONE) sorts only what the limit let through.
 */
#include "base/assert.h"
#include "base/view.h"
#include "mvcc/count_cache.h"
#include "mvcc/mvcc_int.h"
#include "mvcc/range_pick.h"

int mvcc_range_check(const struct kvs_range_req *req)
{
    if (req->key.len == 0) {
        return KVS_E_EMPTY_KEY;
    }
    if (req->sort_order < KVS_SORT_NONE || req->sort_order > KVS_SORT_DESCEND ||
        req->sort_target < KVS_SORT_KEY || req->sort_target > KVS_SORT_VALUE) {
        return KVS_E_INVALID_SORT;
    }
    return 0;
}

int mvcc_count(struct mvcc_read *r,
               struct kvs_view key,
               struct kvs_view range_end,
               kvs_revision rev,
               int64_t *ret_count)
{
    const struct kvs_range_req req = {
        .key = key, .range_end = range_end, .revision = rev, .count_only = true};
    struct kvs_range_resp resp;
    int err = mvcc_range(r, &req, NULL, &resp); /* needs no memory for keys */

    if (err == 0) {
        *ret_count = resp.count;
    }
    return err;
}

static int range_fetch_one(const struct mvcc_read *r,
                           const struct kvs_range_req *req,
                           kvs_revision rev,
                           struct range_pick *out,
                           int64_t *ret_count)
{
    struct record record;
    int err = view_get(r->view, req->key, view_hash(r->view, req->key), rev,
                       !req->keys_only && !req->count_only, &record);

    if (err == KVS_E_NOT_FOUND) {
        *ret_count = 0;
        return 0;
    }
    if (err != 0) {
        return err;
    }
    *ret_count = 1;
    if (req->count_only) {
        return 0;
    }
    err = arena_copy(out->arena, record.key, &record.key);
    return err != 0 ? err : range_pick_offer(out, &record);
}

/* The revision of an open transaction is still changing: its counts are not kept. */
static struct count_cache *range_cache(const struct mvcc_read *r, kvs_revision rev)
{
    return r->counts != &r->store->counts || rev <= r->store->state.revision ? r->counts : NULL;
}

/* A client may read its pages from the members in turn, so only the keys since the last page that
 * it read here are counted. */
static int range_count_after(const struct mvcc_read *r,
                             const struct count_entry *before,
                             struct kvs_view key,
                             int64_t *ret_count)
{
    struct mvcc_iter it;
    int64_t between = 0;
    int err = iter_init_read(&it, r, view_make(before->bytes, before->key_len), key, before->rev);

    if (err == 0) {
        err = iter_count(&it, &between);
        iter_fini(&it);
    }
    *ret_count = before->count - between;
    return err;
}

/* All keys of the range, `fetched` of which `it` has passed. */
static int range_count(const struct mvcc_read *r,
                       const struct kvs_range_req *req,
                       kvs_revision rev,
                       struct mvcc_iter *it,
                       int64_t fetched,
                       int64_t *ret_count)
{
    struct count_cache *cache = range_cache(r, rev);
    const struct count_entry *before;
    int64_t rest;
    int err;

    if (cache != NULL && count_cache_get(cache, req->key, req->range_end, rev, ret_count)) {
        return 0;
    }
    /* With a fetched key, the range begins before its end. */
    before = cache != NULL && fetched > 0 ? count_cache_before(cache, req->key, req->range_end, rev)
                                          : NULL;
    if (before != NULL) {
        return range_count_after(r, before, req->key, ret_count);
    }
    err = iter_count(it, &rest);
    if (err != 0) {
        return err;
    }
    *ret_count = fetched + rest;
    if (cache != NULL && rest > r->store->options.count_keep_min) {
        count_cache_put(cache, req->key, req->range_end, rev, *ret_count);
    }
    return 0;
}

/* Where most keys are dropped again, only the values of the chosen ones are read. */
static bool range_defers_values(const struct kvs_range_req *req)
{
    return req->sort_target != KVS_SORT_VALUE &&
           (range_has_filter(req) || (req->limit > 0 && !range_is_in_key_order(req)));
}

static int range_fill_values(const struct mvcc_read *r, kvs_revision rev, struct range_pick *out)
{
    int err = 0;

    for (struct kvs_kv *kv = out->kvs; err == 0 && kv != NULL && kv < out->kvs + out->n; kv++) {
        struct record record;

        if ((err = budget_spend(r->budget, 4 + kv->value.len / 512)) == 0 &&
            (err = view_get(r->view, kv->key, view_hash(r->view, kv->key), rev, true, &record)) ==
                0) {
            kv->value = record.value;
        }
    }
    return err == KVS_E_NOT_FOUND ? read_result(r->view->snap->txn, KVS_E_DAMAGED) : err;
}

/* No key that the walk has yet to offer can be part of the answer. Without an order and a filter,
 * one more than the limit is fetched, to sort as etcd does. */
static bool range_has_enough(const struct kvs_range_req *req, const struct range_pick *out)
{
    bool is_cut =
        range_is_in_key_order(req) || (req->sort_order == KVS_SORT_NONE && !range_has_filter(req));

    return req->count_only ||
           (is_cut && req->limit > 0 && (out->more || out->n > (uint64_t)req->limit));
}

/* Offers the keys from `begin` on. `ret_count` may be NULL unless that is the whole range. */
static int range_walk(const struct mvcc_read *r,
                      struct kvs_view begin,
                      kvs_revision rev,
                      struct range_pick *out,
                      int64_t *ret_count)
{
    const struct kvs_range_req *req = out->req;
    struct mvcc_iter it;
    struct record record;
    int64_t fetched = 0;
    int err = iter_init_read(&it, r, begin, req->range_end, rev);

    if (err != 0) {
        return err;
    }
    if (range_defers_values(req) || (req->keys_only && req->sort_target != KVS_SORT_VALUE)) {
        mvcc_iter_skip_values(&it);
    }
    while (err == 0 && !range_has_enough(req, out) && (err = iter_next(&it, &record)) == 0) {
        fetched++;
        err = range_pick_offer(out, &record);
    }
    if (err == 0 && ret_count != NULL) {
        err = range_count(r, req, rev, &it, fetched, ret_count);
    } else if (err == KVS_E_NOT_FOUND && ret_count != NULL) {
        *ret_count = fetched;
    }
    iter_fini(&it);
    return err == KVS_E_NOT_FOUND ? 0 : err;
}

/* For the last keys of a range: walks ever longer ends of it, until one has more than the limit. */
static int range_walk_end(const struct mvcc_read *r,
                          kvs_revision rev,
                          struct range_pick *out,
                          int64_t *ret_count)
{
    const struct kvs_range_req *req = out->req;
    const struct kvs_range_req counting = {
        .key = req->key, .range_end = req->range_end, .count_only = true};
    struct kvs_view end = view_is_open_end(req->range_end) ? (struct kvs_view){0} : req->range_end;

    for (uint64_t n = (uint64_t)req->limit + 1; !out->more;
         n = n < UINT64_MAX / 8 ? 8 * n : UINT64_MAX) {
        struct kvs_view begin = {0};
        int err = budget_spend(r->budget, n < INT32_MAX ? n / 64 : INT32_MAX);

        err = err != 0 ? err : scan_step_back(r->view->snap, end, n, &begin);
        out->n = 0;
        if (err == KVS_E_NOT_FOUND || (err == 0 && view_compare(begin, req->key) <= 0)) {
            return range_walk(r, req->key, rev, out, ret_count);
        }
        if (err != 0 || (err = range_walk(r, begin, rev, out, NULL)) != 0) {
            return err;
        }
        range_pick_settle(out);
    }
    return range_walk(r, req->key, rev, &(struct range_pick){.req = &counting}, ret_count);
}

static int range_fetch_many(const struct mvcc_read *r,
                            const struct kvs_range_req *req,
                            kvs_revision rev,
                            struct range_pick *out,
                            int64_t *ret_count)
{
    bool wants_last = req->sort_target == KVS_SORT_KEY && req->sort_order == KVS_SORT_DESCEND &&
                      req->limit > 0 && !req->count_only;
    int err = wants_last ? range_walk_end(r, rev, out, ret_count)
                         : range_walk(r, req->key, rev, out, ret_count);

    if (err == 0) {
        range_pick_settle(out);
    }
    return err == 0 && range_defers_values(req) && !req->keys_only ? range_fill_values(r, rev, out)
                                                                   : err;
}

/* What the request for the next page will want to know. */
static void range_expect_next_page(const struct mvcc_read *r,
                                   const struct kvs_range_req *req,
                                   kvs_revision rev,
                                   const struct kvs_range_resp *resp)
{
    struct count_cache *cache = range_cache(r, rev);
    int64_t left = resp->count - (int64_t)resp->n_kvs;

    if (cache != NULL && resp->more && req->sort_order == KVS_SORT_NONE &&
        req->sort_target == KVS_SORT_KEY && !range_has_filter(req) &&
        left > r->store->options.count_keep_min) {
        count_cache_put_after(cache, resp->kvs[resp->n_kvs - 1].key, req->range_end, rev, left);
    }
}

int mvcc_count_page(struct mvcc_read *r,
                    const struct kvs_range_req *req,
                    struct mvcc_iter *it,
                    struct kvs_view last,
                    int64_t *ret_count)
{
    kvs_revision rev;
    int err = read_revision(r, req->revision, &rev);

    if (err == 0) {
        err = range_count(r, req, rev, it, req->limit, ret_count);
    }
    if (err == 0 && range_cache(r, rev) != NULL &&
        *ret_count - req->limit > r->store->options.count_keep_min) {
        count_cache_put_after(range_cache(r, rev), last, req->range_end, rev,
                              *ret_count - req->limit);
    }
    return err;
}

static void range_finish(const struct kvs_range_req *req,
                         struct range_pick *out,
                         struct kvs_range_resp *ret_resp)
{
    ret_resp->more = out->more;
    for (size_t i = 0; req->keys_only && i < out->n; i++) {
        out->kvs[i].value = (struct kvs_view){0};
    }
    ret_resp->kvs = out->kvs;
    ret_resp->n_kvs = out->n;
}

int mvcc_range(struct mvcc_read *r,
               const struct kvs_range_req *req,
               struct arena *arena,
               struct kvs_range_resp *ret_resp)
{
    struct range_pick out = {.req = req, .arena = arena};
    struct kvs_range_resp resp = {.header.revision = r->revision};
    kvs_revision rev;
    int err = read_revision(r, req->revision, &rev);

    if (err != 0) {
        return err;
    }
    if (req->range_end.len == 0) {
        err = range_fetch_one(r, req, rev, &out, &resp.count);
    } else {
        err = range_fetch_many(r, req, rev, &out, &resp.count);
    }
    if (err != 0) {
        return err;
    }
    range_finish(req, &out, &resp);
    range_expect_next_page(r, req, rev, &resp);
    *ret_resp = resp;
    return 0;
}
