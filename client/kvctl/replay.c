#include "replay.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/view.h"
#include "large_revision.h"

enum {
    IN_FLIGHT_MAX = 256,
    ONE_FRAME_BYTES = 8192, /* of keys and values; later requests overtake one of several frames */
};

struct flight {
    struct replay *replay;
    kvs_revision revision;
};

void replay_init(struct replay *r, struct kvs_client *to, struct lease_copies *leases)
{
    *r = (struct replay){.to = to, .leases = leases};
    (void)pthread_mutex_init(&r->lock, NULL);
    (void)pthread_cond_init(&r->changed, NULL);
}

void replay_fini(struct replay *r)
{
    ctl_free(r->guard);
    (void)pthread_cond_destroy(&r->changed);
    (void)pthread_mutex_destroy(&r->lock);
}

void replay_begin(struct replay *r, const char *endpoint, kvs_revision revision)
{
    r->endpoint = endpoint;
    ctl_free(r->guard);
    r->guard = NULL;
    r->sent = revision;
    r->done = revision;
    r->awaited = revision;
    r->error = (struct kvs_error){0};
}

/* Where nothing can be known about the cause any more, the first one is kept. */
static bool replay_fail(struct replay *r, const struct kvs_error *error)
{
    (void)pthread_mutex_lock(&r->lock);
    if (r->error.code == 0) {
        r->error = *error;
    }
    (void)pthread_mutex_unlock(&r->lock);
    return false;
}

static bool replay_diverged(struct replay *r, kvs_revision revision)
{
    struct kvs_error error = {.code = KVS_E_CORRUPT};

    (void)snprintf(
        error.msg, sizeof error.msg,
        "the target is not a copy of the source: revision %" PRId64
        " differs. No other client may write to the target; start over from a new snapshot",
        revision);
    return replay_fail(r, &error);
}

int replay_wait(struct replay *r, struct kvs_error *ret_error)
{
    (void)pthread_mutex_lock(&r->lock);
    while (r->in_flight > 0) {
        (void)pthread_cond_wait(&r->changed, &r->lock);
    }
    *ret_error = r->error;
    (void)pthread_mutex_unlock(&r->lock);
    return ret_error->code;
}

bool replay_failed(struct replay *r)
{
    bool failed;

    (void)pthread_mutex_lock(&r->lock);
    failed = r->error.code != 0;
    (void)pthread_mutex_unlock(&r->lock);
    return failed;
}

kvs_revision replay_done(struct replay *r)
{
    kvs_revision done;

    (void)pthread_mutex_lock(&r->lock);
    done = r->done;
    (void)pthread_mutex_unlock(&r->lock);
    return done;
}

/* ---- sending ---- */

static void answered_cb(void *ctx, const struct kvs_error *error, const struct kvs_txn_resp *resp)
{
    struct flight *f = ctx;
    struct replay *r = f->replay;
    struct kvs_error found = *error;

    if (error->code == 0 && !resp->succeeded) {
        found = (struct kvs_error){KVS_E_AGAIN, "the target is not at the previous revision"};
    } else if (error->code == 0 && resp->header.revision != f->revision) {
        (void)replay_diverged(r, f->revision);
    }
    if (found.code != 0) {
        (void)replay_fail(r, &found);
    }
    (void)pthread_mutex_lock(&r->lock);
    if (r->error.code == 0 && f->revision > r->done) {
        r->done = f->revision;
    }
    r->in_flight--;
    (void)pthread_cond_signal(&r->changed);
    (void)pthread_mutex_unlock(&r->lock);
    ctl_free(f);
}

/* Room for one more on its way; false after an error. */
static bool replay_enter(struct replay *r)
{
    bool ok;

    (void)pthread_mutex_lock(&r->lock);
    while (r->error.code == 0 && (r->in_flight == IN_FLIGHT_MAX || r->done < r->awaited)) {
        (void)pthread_cond_wait(&r->changed, &r->lock);
    }
    ok = r->error.code == 0;
    r->in_flight += ok;
    (void)pthread_mutex_unlock(&r->lock);
    return ok;
}

static bool replay_send(struct replay *r, const struct kvs_txn_req *req, kvs_revision revision)
{
    const struct kvs_call_options options = {.size = sizeof options, .endpoint = r->endpoint};
    struct flight *f;
    int err;

    if (!replay_enter(r)) {
        return false;
    }
    f = ctl_alloc(sizeof *f);
    *f = (struct flight){r, revision};
    err = kvs_txn(r->to, req, &options, answered_cb, f);
    if (err != 0) {
        struct kvs_error error = {.code = err};

        (void)snprintf(error.msg, sizeof error.msg, "cannot send a change: %s", kvs_strerror(err));
        ctl_free(f);
        (void)replay_fail(r, &error);
        (void)pthread_mutex_lock(&r->lock);
        r->in_flight--;
        (void)pthread_mutex_unlock(&r->lock);
    }
    return err == 0;
}

/* ---- conditions ---- */

/* That the revision before has happened. */
static size_t compare_guard(const struct replay *r, struct kvs_compare *ret)
{
    if (r->guard == NULL) {
        return 0;
    }
    *ret = (struct kvs_compare){.result = KVS_COMPARE_EQUAL,
                                .target = KVS_COMPARE_MOD,
                                .key = {r->guard, r->guard_len},
                                .number = r->guard_deleted ? 0 : r->sent};
    return 1;
}

/* That this one has not. What a key was before is unknown if it is compacted. */
static void compare_own(const struct kvs_event *e, struct kvs_compare *ret)
{
    struct kvs_compare c = {
        .result = KVS_COMPARE_EQUAL, .target = KVS_COMPARE_MOD, .key = e->kv.key};

    if (e->has_prev) {
        c.number = e->prev_kv.mod_revision;
    } else if (e->type == KVS_EVENT_DELETE) {
        c.target = KVS_COMPARE_VERSION;
        c.result = KVS_COMPARE_GREATER;
    } else {
        c.target = KVS_COMPARE_VERSION;
        c.number = e->kv.version - 1;
    }
    *ret = c;
}

/* That a key is missing proves its deletion only if the target is known to have created it. */
static kvs_revision guard_needs(const struct kvs_event *e)
{
    if (e->type != KVS_EVENT_DELETE) {
        return 0;
    }
    return e->has_prev ? e->prev_kv.create_revision : e->kv.mod_revision;
}

static void replay_remember(struct replay *r, const struct kvs_event *events, size_t n)
{
    const struct kvs_event *last = &events[n - 1];
    size_t bytes = 0;

    for (size_t i = 0; i < n; i++) {
        bytes += events[i].kv.key.len + events[i].kv.value.len;
    }
    r->awaited = bytes > ONE_FRAME_BYTES ? last->kv.mod_revision : guard_needs(last);
    ctl_free(r->guard);
    r->guard = ctl_alloc(last->kv.key.len);
    memcpy(r->guard, last->kv.key.data, last->kv.key.len);
    r->guard_len = last->kv.key.len;
    r->guard_deleted = last->type == KVS_EVENT_DELETE;
    r->sent = last->kv.mod_revision;
}

/* ---- operations ---- */

/* Keys of a lease lie anywhere and in any number: only revoking it deletes them in one revision. */
static bool replay_revoke(struct replay *r, kvs_lease_id lease, kvs_revision revision)
{
    struct kvs_error error;
    kvs_revision reached;

    if (lease_copies_revoke(r->leases, lease, &reached, &error) != 0) {
        return replay_fail(r, &error);
    }
    if (reached != revision) {
        return replay_diverged(r, revision);
    }
    (void)pthread_mutex_lock(&r->lock);
    r->done = revision;
    (void)pthread_mutex_unlock(&r->lock);
    return true;
}

static bool replay_large(struct replay *r, const struct kvs_event *events, size_t n)
{
    struct large_revision large;
    struct kvs_compare compares[2];
    struct kvs_txn_req req = {.compares = compares};
    struct kvs_error error;
    bool ok;

    if (replay_wait(r, &error) != 0) {
        return false;
    }
    if (large_revision_plan(&large, r->to, events, n, &error) != 0) {
        ok = replay_fail(r, &error);
    } else if (large.lease != 0) {
        ok = replay_revoke(r, large.lease, events[0].kv.mod_revision);
    } else {
        req.success = large.ops;
        req.n_success = large.n_ops;
        req.n_compares = compare_guard(r, compares);
        compare_own(&events[0], &compares[req.n_compares++]);
        ok = replay_send(r, &req, events[0].kv.mod_revision);
    }
    large_revision_fini(&large);
    return ok;
}

static bool replay_small(struct replay *r, const struct kvs_event *events, size_t n)
{
    struct kvs_op ops[TXN_OPS_MAX];
    struct kvs_compare compares[2];
    struct kvs_txn_req req = {.compares = compares, .success = ops, .n_success = n};

    for (size_t i = 0; i < n; i++) {
        ops[i] = event_op(&events[i]);
    }
    req.n_compares = compare_guard(r, compares);
    compare_own(&events[0], &compares[req.n_compares++]);
    return replay_send(r, &req, events[0].kv.mod_revision);
}

/* ---- revisions ---- */

/* What the target is said to have: a wrong cluster must not be written to. */
static bool replay_check(struct replay *r, const struct kvs_event *e)
{
    const struct kvs_range_req req = {.key = e->kv.key, .revision = r->sent};
    const struct kvs_range_resp *resp;
    struct kvs_error error;
    bool same;

    if (kvs_range_sync(r->to, &req, NULL, &resp, &error) != 0) {
        return replay_fail(r, &error);
    }
    if (e->type == KVS_EVENT_DELETE) {
        same = resp->n_kvs == 0;
    } else {
        same = resp->n_kvs == 1 && resp->kvs[0].mod_revision == e->kv.mod_revision &&
               resp->kvs[0].create_revision == e->kv.create_revision &&
               view_equal(resp->kvs[0].value, e->kv.value);
    }
    kvs_resp_free(resp);
    return same || replay_diverged(r, r->sent);
}

static bool replay_leases(struct replay *r, const struct kvs_event *events, size_t n)
{
    struct kvs_error error;

    for (size_t i = 0; i < n; i++) {
        if (events[i].kv.lease != 0 &&
            lease_copies_need(r->leases, events[i].kv.lease, &error) != 0) {
            return replay_fail(r, &error);
        }
    }
    return true;
}

bool replay_revision(struct replay *r, const struct kvs_event *events, size_t n)
{
    kvs_revision revision = events[0].kv.mod_revision;

    if (revision == r->sent && r->guard == NULL) {
        if (!replay_check(r, &events[n - 1])) {
            return false;
        }
        replay_remember(r, events, n);
        return true;
    }
    if (revision != r->sent + 1) {
        return replay_diverged(r, r->sent + 1);
    }
    if (!replay_leases(r, events, n) ||
        !(n <= TXN_OPS_MAX ? replay_small(r, events, n) : replay_large(r, events, n))) {
        return false;
    }
    replay_remember(r, events, n);
    return true;
}
