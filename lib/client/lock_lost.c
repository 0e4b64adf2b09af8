/* Tells the owner of a lock when its key is gone.
 *
 *   watch the key -- deleted --> lost
 *     ^     | the history is compacted
 *     |     v
 *   read the key -- it is not ours --> lost */
#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "client/lock_int.h"

struct guard {
    struct kvs_client *client;
    kvs_lock_lost_cb cb;
    void *ctx;
    kvs_revision revision; /* that created the key */
    bool is_deleted;
    size_t key_len;
    char key[];
};

static int guard_watch(struct guard *g, kvs_revision after);

static void guard_end(struct guard *g, int code, const char *text)
{
    struct kvs_error error;

    (void)client_error_set(&error, code, text);
    g->cb(g->ctx, &error);
    kvs_free(g);
}

static void guard_end_deleted(struct guard *g)
{
    guard_end(g, KVS_E_SESSION_EXPIRED,
              "the lock is lost: its key was deleted, or its lease has ended");
}

static void
guard_read_cb(void *ctx, const struct kvs_error *error, const struct kvs_range_resp *resp)
{
    struct guard *g = ctx;
    int err;

    if (error->code != 0) {
        guard_end(g, error->code, error->msg);
    } else if (resp->n_kvs == 0 || resp->kvs[0].create_revision != g->revision) {
        guard_end_deleted(g);
    } else if ((err = guard_watch(g, resp->header.revision)) != 0) {
        guard_end(g, err, NULL);
    }
}

static void guard_watch_cb(void *ctx,
                           struct kvs_watch *watch,
                           enum kvs_watch_what what,
                           const struct kvs_error *error,
                           const struct kvs_watch_resp *resp)
{
    struct guard *g = ctx;
    const struct kvs_range_req req = {.key = view_make(g->key, g->key_len), .keys_only = true};
    int err;

    (void)resp;
    if (what == KVS_WATCH_EVENTS) {
        g->is_deleted = true;
        kvs_watch_close(watch);
    }
    if (what != KVS_WATCH_ENDED) {
        return;
    }
    if (g->is_deleted) {
        guard_end_deleted(g);
    } else if (error->code != KVS_E_COMPACTED) {
        guard_end(g, error->code, error->msg);
    } else if ((err = kvs_range(g->client, &req, NULL, guard_read_cb, g)) != 0) {
        guard_end(g, err, NULL);
    }
}

static int guard_watch(struct guard *g, kvs_revision after)
{
    const struct kvs_watch_create_req req = {.key = view_make(g->key, g->key_len),
                                             .start_revision = after + 1,
                                             .filters = KVS_WATCH_NO_PUT};
    struct kvs_watch *watch;

    return kvs_watch_open(g->client, &req, guard_watch_cb, g, &watch);
}

int kvs_lock_on_lost(const struct kvs_lock *lock, kvs_lock_lost_cb cb, void *ctx)
{
    struct guard *g = kvs_malloc(sizeof *g + lock->key.len);
    int err;

    if (g == NULL) {
        return KVS_E_NOMEM;
    }
    *g = (struct guard){.client = lock->client,
                        .cb = cb,
                        .ctx = ctx,
                        .revision = lock->revision,
                        .key_len = lock->key.len};
    memcpy(g->key, lock->key.data, lock->key.len);
    err = guard_watch(g, lock->header.revision);
    if (err != 0) {
        kvs_free(g);
    }
    return err;
}
