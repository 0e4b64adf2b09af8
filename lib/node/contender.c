#include "node/contender.h"

#include <inttypes.h>

#include "base/view.h"

enum {
    CONTENDER_TTL_S = 60,              /* of a lease that nobody keeps alive */
    CONTENDER_CREDIT_BYTES = 64 * 1024 /* events of one key */
};

static struct node *node_of(const struct contender *c)
{
    return c->call->service->node;
}

static struct contender *contender_of(struct node_write *w)
{
    return container_of(w, struct service_call, u.write)->request;
}

static struct node_write *contender_write(struct contender *c, void (*cb)(struct node_write *w))
{
    struct node_write *w;

    c->call->u.write = (struct node_write){0};
    w = service_write(c->call);
    w->cb = cb;
    return w;
}

/* --- leaving ---------------------------------------------------------------------------------- */

static void contender_left_cb(struct node_write *w)
{
    service_fail(contender_of(w)->call,
                 KVS_E_CANCELED); /* whether it went or not: the lease ends */
}

/* The client has gone: nobody shall wait for its key. */
static void contender_leave(struct contender *c)
{
    const struct kvs_delete_req req = {.key = c->key};
    int err = node_delete(node_of(c), &req, contender_write(c, contender_left_cb));

    if (err != 0) {
        service_fail(c->call, KVS_E_CANCELED);
    }
}

/* --- waiting ---------------------------------------------------------------------------------- */

static void contender_stop_watching(struct contender *c)
{
    if (c->watches) {
        c->watches = false;
        list_remove(&c->link);
        node_watch_close(node_of(c), &c->watch);
    }
    loop_task_cancel(&c->look);
}

/* From within the hub: what follows comes later. */
static void contender_on_effect(struct node_watch *w, const struct watch_effect *effect)
{
    struct contender *c = container_of(w, struct contender, watch);

    if (effect->type != WATCH_EFFECT_CREATED || effect->reason != 0) {
        loop_task_post(c->call->service->loop, &c->look);
    }
}

static int contender_watch(struct contender *c, struct kvs_view key)
{
    const struct kvs_watch_create_req req = {
        .key = key, .start_revision = mvcc_revision(node_mvcc(node_of(c))) + 1};
    int err;

    c->watch = (struct node_watch){.send = contender_on_effect};
    err = node_watch_open(node_of(c), CONTENDER_CREDIT_BYTES, &c->watch);
    if (err != 0) {
        return err;
    }
    c->watches = true;
    list_push_back(&c->call->service->contenders, &c->link);
    return node_watch_create(node_of(c), &c->watch, &req);
}

/* The newest key that is older than ours. KVS_E_NOT_FOUND: it is our turn. */
static int contender_find_before(struct contender *c, struct kvs_view *ret_key)
{
    struct arena *arena = rpc_call_arena(c->call->rpc);
    struct kvs_view end = view_make(c->name.data, c->name.len);
    struct kvs_range_req req = {.key = c->name,
                                .limit = 1,
                                .sort_order = KVS_SORT_DESCEND,
                                .sort_target = KVS_SORT_CREATE,
                                .keys_only = true,
                                .max_create_revision = c->created - 1};
    struct kvs_range_resp resp;
    struct mvcc_read read;
    char *last;
    int err = arena_copy(arena, end, &end);

    if (err != 0) {
        return err;
    }
    last = (char *)(uintptr_t)end.data + end.len - 1; /* "name/" up to "name0" */
    *last = (char)(*last + 1);
    req.range_end = end;
    mvcc_read_begin(node_mvcc(node_of(c)), &read);
    err = mvcc_range(&read, &req, arena, &resp);
    if (err == 0) {
        err = resp.n_kvs == 0 ? KVS_E_NOT_FOUND : arena_copy(arena, resp.kvs[0].key, ret_key);
    }
    err = mvcc_confirm(node_mvcc(node_of(c)), err);
    mvcc_read_end(&read);
    return err;
}

/* 0: none; the lease may have ended since. */
static kvs_revision contender_created(const struct contender *c)
{
    struct mvcc_read read;
    struct kvs_kv kv;
    int err;

    mvcc_read_begin(node_mvcc(node_of(c)), &read);
    err = mvcc_get(&read, c->key, 0, &kv);
    mvcc_read_end(&read);
    return err == 0 ? kv.create_revision : 0;
}

static void contender_look(struct contender *c)
{
    struct kvs_view before;
    int err;

    if (c->canceled) {
        contender_leave(c);
        return;
    }
    err = contender_find_before(c, &before);
    if (err == 0) {
        err = contender_watch(c, before);
        if (err == 0) {
            return;
        }
        contender_stop_watching(c);
    }
    if (err != KVS_E_NOT_FOUND) {
        service_fail(c->call, err);
    } else if (contender_created(c) != c->created) {
        rpc_fail(c->call->rpc, RPC_UNKNOWN, "mutex: session is expired");
    } else {
        c->turn(c);
    }
}

static void contender_look_cb(struct loop_task *t)
{
    struct contender *c = container_of(t, struct contender, look);

    contender_stop_watching(c);
    contender_look(c);
}

/* --- joining ---------------------------------------------------------------------------------- */

static void contender_joined_cb(struct node_write *w)
{
    struct contender *c = contender_of(w);

    if (service_write_ok(c->call)) {
        rpc_call_set_writes(c->call->rpc, false); /* at the deadline its key is deleted */
        c->created = contender_created(c);
        contender_look(c);
    }
}

/* Who contends again with the same lease keeps its place, with its new value. */
static void contender_join(struct contender *c)
{
    struct kvs_compare absent = {.target = KVS_COMPARE_CREATE};
    struct kvs_op put = {.type = KVS_OP_PUT};
    struct kvs_txn_req req = {
        .compares = &absent, .n_compares = 1, .success = &put, .n_success = 1};
    BUF(key);
    int err;

    buf_append_view(&key, c->name);
    buf_printf(&key, "%" PRIx64, (uint64_t)c->lease);
    err = key.failed ? KVS_E_NOMEM
                     : arena_copy(rpc_call_arena(c->call->rpc), buf_view(&key), &c->key);
    absent.key = c->key;
    put.u.put = (struct kvs_put_req){.key = c->key, .value = c->value, .lease = c->lease};
    if (c->value.len > 0) {
        req.failure = &put;
        req.n_failure = 1;
    }
    if (err == 0) {
        err = node_txn(node_of(c), &req, contender_write(c, contender_joined_cb));
    }
    if (err != 0) {
        service_fail(c->call, err);
    }
}

static void contender_granted_cb(struct node_write *w)
{
    struct contender *c = contender_of(w);

    if (service_write_ok(c->call)) {
        c->lease = w->result.u.lease_grant.id;
        contender_join(c);
    }
}

static void contender_on_cancel(struct rpc_call *rpc)
{
    struct contender *c = rpc_call_user(rpc);

    c->canceled = true;
    if (c->watches) {
        contender_stop_watching(c);
        contender_leave(c);
    }
}

void contender_start(struct contender *c)
{
    const struct kvs_lease_grant_req grant = {.ttl_s = CONTENDER_TTL_S};
    struct buf prefix;
    int err;

    list_init(&c->link);
    loop_task_init(&c->look, contender_look_cb);
    c->call->request = c;
    buf_init(&prefix);
    buf_append_view(&prefix, c->name);
    buf_append_str(&prefix, "/");
    err = prefix.failed ? KVS_E_NOMEM
                        : arena_copy(rpc_call_arena(c->call->rpc), buf_view(&prefix), &c->name);
    buf_fini(&prefix);
    if (err != 0) {
        service_fail(c->call, err);
        return;
    }
    rpc_call_set_user(c->call->rpc, c);
    rpc_call_on_cancel(c->call->rpc, contender_on_cancel);
    if (c->lease != 0) {
        contender_join(c);
        return;
    }
    err = node_lease_grant(node_of(c), &grant, contender_write(c, contender_granted_cb));
    if (err != 0) {
        service_fail(c->call, err);
    }
}

void contenders_end(struct service *s, int err)
{
    LIST_FOREACH_SAFE(it, after, &s->contenders)
    {
        struct contender *c = list_entry(it, struct contender, link);

        contender_stop_watching(c);
        service_fail(c->call, err);
    }
}
