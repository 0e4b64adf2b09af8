/* A kept lease of the flat API, and a lock on such a lease.
 *
 *   grant -> first renewal -> (a lock: wait in line) -> row
 *   cancelled or failed, once granted: stop renewing, leave the line, revoke
 *
 * A failure ends the call at once, because another program may get the lock. A cancelled call ends
 * when the lease is revoked. */
#include <errno.h>
#include <string.h>
#include <time.h>

#include "base/view.h"
#include "client/flat_int.h"
#include "client/lock_int.h"

enum { HOLD_SUFFIX_MAX = 17 }; /* '/' and the lease in hex */
enum { HOLD_LEAVE_S = 2 };

enum hold_kind { HOLD_LEASE, HOLD_LOCK, HOLD_LOCK_IF_FREE };

struct hold {
    struct kvs_call call;
    struct list link;                /* in db->holds */
    kvs_lease_id lease;              /* 0: not granted yet */
    struct kvs_lease_keeper *keeper; /* NULL: none runs */
    struct lock_try *attempt;        /* likewise */
    enum hold_kind kind;
    struct kvs_view value; /* behind `key` */
    bool renewed;
    bool is_owner;
    bool releasing;
    size_t name_len;
    char key[]; /* the lock's name, and then the owner's key */
};

static void holds_maybe_left(struct kvs_db *db)
{
    if (db->is_leaving && db->n_revoking == 0) {
        (void)sem_post(&db->has_left);
    }
}

static void
hold_revoked_cb(void *ctx, const struct kvs_error *error, const struct kvs_lease_revoke_resp *resp)
{
    struct kvs_call *call = ctx;

    (void)resp;
    call->db->n_revoking--;
    holds_maybe_left(call->db);
    flat_end(call, error->code, error->msg);
    flat_unref(call);
}

static void hold_attend(struct kvs_call *call)
{
    struct hold *h = container_of(call, struct hold, call);
    const struct kvs_lease_revoke_req req = {h->lease};

    if (h->lease == 0 || h->releasing || !(call->ended || atomic_load(&call->canceled))) {
        return;
    }
    h->releasing = true;
    list_remove(&h->link);
    if (h->keeper != NULL) {
        kvs_lease_keeper_stop(h->keeper);
    }
    if (h->attempt != NULL) {
        lock_try_cancel(h->attempt);
    }
    if (flat_begin(call)) {
        int err = kvs_lease_revoke(call->db->client, &req, NULL, hold_revoked_cb, call);

        call->db->n_revoking += err == 0;
        flat_begun(call, err);
    }
}

static void holds_leave_task(struct client_task *task)
{
    struct kvs_db *db = container_of(task, struct kvs_db, leave_task);
    struct list all;

    list_init(&all);
    list_splice_back(&all, &db->holds);
    while (!list_empty(&all)) {
        struct hold *h = list_entry(list_pop_front(&all), struct hold, link);

        list_push_back(&db->holds, &h->link);
        if (h->kind != HOLD_LEASE && !h->is_owner) {
            flat_end(&h->call, KVS_E_CANCELED, NULL);
        }
        hold_attend(&h->call);
    }
    db->is_leaving = true;
    holds_maybe_left(db);
}

void flat_holds_leave(struct kvs_db *db)
{
    struct timespec until;

    (void)clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += HOLD_LEAVE_S;
    db->leave_task.run = holds_leave_task;
    mbox_post(db->inbox, &db->leave_task.node);
    while (sem_timedwait(&db->has_left, &until) != 0 && errno == EINTR) {
    }
}

/* After the last callback of a grant, a keeper, an attempt or kvs_lock_on_lost. */
static void hold_part_ended(struct hold *h, const struct kvs_error *error)
{
    if (error->code != 0 && !h->releasing) {
        flat_end(&h->call, error->code == KVS_E_BUSY ? KVS_CONFLICT : error->code, error->msg);
    }
    hold_attend(&h->call);
    flat_unref(&h->call);
}

/* One code stands for every loss, whether the keeper or the watch notices it first. */
static void hold_lost_cb(void *ctx, const struct kvs_error *error)
{
    struct kvs_error lost = *error;

    lost.code = error->code == KVS_E_SESSION_EXPIRED ? KVS_E_LEASE_NOT_FOUND : error->code;
    hold_part_ended(ctx, &lost);
}

static void hold_locked_cb(void *ctx, const struct kvs_error *error, struct kvs_lock *lock)
{
    struct hold *h = ctx;

    h->attempt = NULL;
    if (lock != NULL) {
        const struct kvs_kv kv = {.key = {h->key, lock->key.len},
                                  .value = h->value,
                                  .create_revision = lock->revision,
                                  .lease = h->lease};

        if (!h->releasing && flat_begin(&h->call)) {
            flat_begun(&h->call, kvs_lock_on_lost(lock, hold_lost_cb, h));
        }
        h->is_owner = true;
        memcpy(h->key, lock->key.data, lock->key.len);
        flat_push(&h->call, &(struct flat_batch){.n_rows = 1, .kv = kv, .header = lock->header});
        kvs_lock_forget(lock);
    }
    hold_part_ended(h, error);
}

/* The keeper reports a loss in time only once it knows the TTL, so the row waits for that. */
static void hold_renewed_cb(void *ctx,
                            const struct kvs_error *error,
                            const struct kvs_lease_keepalive_resp *resp)
{
    struct hold *h = ctx;
    struct kvs_call *call = &h->call;

    if (error->code != 0) {
        h->keeper = NULL;
        hold_part_ended(h, error);
        return;
    }
    if (h->renewed || h->releasing) {
        return;
    }
    h->renewed = true;
    if (h->kind == HOLD_LEASE) {
        flat_push(call,
                  &(struct flat_batch){.n_rows = 1, .kv.lease = h->lease, .header = resp->header});
    } else if (flat_begin(call)) {
        flat_begun(call, lock_try_start(call->db->client, view_make(h->key, h->name_len), h->lease,
                                        h->value, h->kind == HOLD_LOCK, NULL, hold_locked_cb, h,
                                        &h->attempt));
    }
    hold_attend(call);
}

static void
hold_granted_cb(void *ctx, const struct kvs_error *error, const struct kvs_lease_grant_resp *resp)
{
    struct hold *h = ctx;

    if (h->call.db->is_leaving) {
        flat_end(&h->call, KVS_E_CANCELED, NULL); /* its lease has no key, and expires */
    } else if (resp != NULL && flat_begin(&h->call)) {
        struct kvs_lease_keeper *keeper = NULL;
        int err = kvs_lease_keep(h->call.db->client, resp->id, hold_renewed_cb, h, &keeper);

        h->lease = resp->id;
        list_push_back(&h->call.db->holds, &h->link);
        h->keeper = err == 0 ? keeper : NULL;
        flat_begun(&h->call, err);
    }
    hold_part_ended(h, error);
}

static struct kvs_call *hold_start(struct kvs_db *db,
                                   enum hold_kind kind,
                                   struct kvs_view name,
                                   struct kvs_view value,
                                   int64_t ttl_s)
{
    const struct kvs_lease_grant_req req = {.ttl_s = ttl_s};
    struct kvs_call *call =
        flat_call_new(db, sizeof(struct hold) + name.len + HOLD_SUFFIX_MAX + value.len);

    if (flat_begin(call)) {
        struct hold *h = container_of(call, struct hold, call);
        char *value_at = h->key + name.len + HOLD_SUFFIX_MAX;

        h->kind = kind;
        h->value = view_make(value.len > 0 ? memcpy(value_at, value.data, value.len) : value_at,
                             value.len);
        h->name_len = name.len;
        if (name.len > 0) {
            memcpy(h->key, name.data, name.len);
        }
        call->attend = hold_attend;
        flat_begun(call, kvs_lease_grant(db->client, &req, NULL, hold_granted_cb, h));
    }
    return call;
}

struct kvs_call *kvs_db_lease_keep(struct kvs_db *db, int64_t ttl_s)
{
    return hold_start(db, HOLD_LEASE, VIEW_LITERAL(""), VIEW_LITERAL(""), ttl_s);
}

struct kvs_call *kvs_db_lock(struct kvs_db *db, const void *name, size_t name_len, int64_t ttl_s)
{
    return kvs_db_campaign(db, name, name_len, "", 0, ttl_s);
}

struct kvs_call *
kvs_db_try_lock(struct kvs_db *db, const void *name, size_t name_len, int64_t ttl_s)
{
    return hold_start(db, HOLD_LOCK_IF_FREE, view_make(name, name_len), VIEW_LITERAL(""), ttl_s);
}

struct kvs_call *kvs_db_campaign(struct kvs_db *db,
                                 const void *name,
                                 size_t name_len,
                                 const void *value,
                                 size_t value_len,
                                 int64_t ttl_s)
{
    return hold_start(db, HOLD_LOCK, view_make(name, name_len), view_make(value, value_len), ttl_s);
}
