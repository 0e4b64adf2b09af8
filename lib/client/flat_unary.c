/* The calls of the flat API that have one response. */
#include "base/alloc.h"
#include "base/view.h"
#include "client/flat_int.h"

int flat_range(struct kvs_view *key, struct kvs_view *end, void **ret_memory)
{
    if (end->len == KVS_PREFIX) {
        *ret_memory = kvs_malloc(key->len + 1);
        if (*ret_memory == NULL) {
            return KVS_E_NOMEM;
        }
        *end = view_make(*ret_memory, kvs_prefix_end(*key, *ret_memory));
    }
    if (key->len == 0 && end->len > 0) {
        *key = VIEW_LITERAL("\0"); /* the least key */
    }
    return 0;
}

/* Describes a response in `batch`, and returns the outcome. */
static int unary_take(ptrdiff_t method, const void *resp, struct flat_batch *batch)
{
    const struct kvs_range_resp *range = resp;

    batch->resp = resp;
    batch->header = *(const struct kvs_header *)resp; /* every response begins with it */
    switch (method) {
    case CLIENT_RANGE:
        batch->kvs = range->kvs;
        batch->n_rows = range->n_kvs;
        batch->count = range->count;
        return KVS_DONE;
    case CLIENT_DELETE:
        batch->count = ((const struct kvs_delete_resp *)resp)->deleted;
        return KVS_DONE;
    case CLIENT_TXN:
        return ((const struct kvs_txn_resp *)resp)->succeeded ? KVS_DONE : KVS_CONFLICT;
    case CLIENT_LEASE_GRANT:
        batch->kv.lease = ((const struct kvs_lease_grant_resp *)resp)->id;
        batch->n_rows = 1;
        return KVS_DONE;
    case CLIENT_LEASE_KEEPALIVE:
        return ((const struct kvs_lease_keepalive_resp *)resp)->ttl_s > 0 ? KVS_DONE
                                                                          : KVS_E_LEASE_NOT_FOUND;
    case CLIENT_STATUS:
        batch->leader = ((const struct kvs_status_resp *)resp)->leader;
        batch->n_rows = 1;
        return KVS_DONE;
    default:
        return KVS_DONE;
    }
}

static void unary_finish(struct client_call *done, const struct kvs_error *error, const void *resp)
{
    struct kvs_call *call = done->ctx;
    ptrdiff_t method = done->method - client_method(CLIENT_RANGE); /* the first of the table */

    if (resp != NULL) {
        flat_end(call, unary_take(method, resp, &call->last), NULL);
    } else {
        flat_end(call, error->code, error->msg);
    }
    flat_unref(call);
}

struct kvs_call *flat_unary(struct kvs_db *db, enum client_method_id method, const void *req)
{
    struct kvs_call *call = flat_call_new(db, sizeof *call);

    if (flat_begin(call)) {
        flat_begun(call,
                   client_call_start(db->client, method, req, NULL, unary_finish, NULL, call));
    }
    return call;
}

/* `key` and `end` are in `req`. */
static struct kvs_call *unary_start_range(struct kvs_db *db,
                                          enum client_method_id method,
                                          void *req,
                                          struct kvs_view *key,
                                          struct kvs_view *end)
{
    void *memory = NULL;
    struct kvs_call *call = flat_range(key, end, &memory) == 0 ? flat_unary(db, method, req) : NULL;

    kvs_free(memory);
    return call;
}

struct kvs_call *kvs_db_get(struct kvs_db *db, const void *key, size_t key_len)
{
    return kvs_db_range(db, key, key_len, NULL, 0, 0, 0);
}

struct kvs_call *kvs_db_range(struct kvs_db *db,
                              const void *key,
                              size_t key_len,
                              const void *end,
                              size_t end_len,
                              int64_t limit,
                              int64_t revision)
{
    struct kvs_range_req req = {
        .key = {key, key_len}, .range_end = {end, end_len}, .limit = limit, .revision = revision};

    return unary_start_range(db, CLIENT_RANGE, &req, &req.key, &req.range_end);
}

struct kvs_call *kvs_db_put(struct kvs_db *db,
                            const void *key,
                            size_t key_len,
                            const void *value,
                            size_t value_len,
                            int64_t lease)
{
    struct kvs_put_req req = {.key = {key, key_len}, .value = {value, value_len}, .lease = lease};

    return flat_unary(db, CLIENT_PUT, &req);
}

struct kvs_call *
kvs_db_delete(struct kvs_db *db, const void *key, size_t key_len, const void *end, size_t end_len)
{
    struct kvs_delete_req req = {.key = {key, key_len}, .range_end = {end, end_len}};

    return unary_start_range(db, CLIENT_DELETE, &req, &req.key, &req.range_end);
}

static struct kvs_call *
unary_swap(struct kvs_db *db, struct kvs_compare *equal, struct kvs_view value, int64_t lease)
{
    struct kvs_op put = {KVS_OP_PUT, .u.put = {.key = equal->key, .value = value, .lease = lease}};
    struct kvs_op del = {KVS_OP_DELETE, .u.del = {.key = equal->key}};
    struct kvs_txn_req req = {.compares = equal,
                              .n_compares = 1,
                              .success = value.len == KVS_ABSENT ? &del : &put,
                              .n_success = 1};

    return flat_unary(db, CLIENT_TXN, &req);
}

struct kvs_call *kvs_db_swap(struct kvs_db *db,
                             const void *key,
                             size_t key_len,
                             const void *old,
                             size_t old_len,
                             const void *value,
                             size_t value_len,
                             int64_t lease)
{
    struct kvs_compare equal = {
        .target = KVS_COMPARE_VALUE, .key = {key, key_len}, .value = {old, old_len}};

    return old_len == KVS_ABSENT ? kvs_db_swap_at(db, key, key_len, 0, value, value_len, lease)
                                 : unary_swap(db, &equal, view_make(value, value_len), lease);
}

struct kvs_call *kvs_db_swap_at(struct kvs_db *db,
                                const void *key,
                                size_t key_len,
                                int64_t mod_revision,
                                const void *value,
                                size_t value_len,
                                int64_t lease)
{
    struct kvs_compare equal = {
        .target = KVS_COMPARE_MOD, .key = {key, key_len}, .number = mod_revision};

    return unary_swap(db, &equal, view_make(value, value_len), lease);
}

struct kvs_call *kvs_db_lease_grant(struct kvs_db *db, int64_t ttl_s)
{
    return flat_unary(db, CLIENT_LEASE_GRANT, &(struct kvs_lease_grant_req){.ttl_s = ttl_s});
}

struct kvs_call *kvs_db_lease_renew(struct kvs_db *db, int64_t lease)
{
    return flat_unary(db, CLIENT_LEASE_KEEPALIVE, &(struct kvs_lease_keepalive_req){lease});
}

struct kvs_call *kvs_db_lease_revoke(struct kvs_db *db, int64_t lease)
{
    return flat_unary(db, CLIENT_LEASE_REVOKE, &(struct kvs_lease_revoke_req){lease});
}

struct kvs_call *kvs_db_status(struct kvs_db *db)
{
    return flat_unary(db, CLIENT_STATUS, &(struct kvs_status_req){0});
}

struct kvs_call *kvs_db_compact(struct kvs_db *db, int64_t revision)
{
    return flat_unary(db, CLIENT_COMPACT,
                      &(struct kvs_compact_req){.revision = revision, .physical = true});
}
