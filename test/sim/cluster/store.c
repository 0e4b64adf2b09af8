#include "store.h"

#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/buf.h"
#include "base/view.h"
#include "kube/object/cache/keymap.h"
#include "kvstore/client.h"
#include "objects.h"
#include "sandbox.h"

SIM_REPLACES(kvs_client_open);
SIM_REPLACES(kvs_range);
SIM_REPLACES(kvs_txn);
SIM_REPLACES(kvs_status);
SIM_REPLACES(kvs_lease_grant);
SIM_REPLACES(kvs_resp_keep);
SIM_REPLACES(kvs_resp_free);
SIM_REPLACES(kvs_watch_open);
SIM_REPLACES(kvs_watch_progress);
SIM_REPLACES(kvs_watch_close);
SIM_REPLACES(kvs_watch_keep);
SIM_REPLACES(kvs_watch_release);

/* One write of one key. All are kept. */
struct version {
    struct kvs_event event;
    const struct version *previous; /* of this key */
    struct version *next;           /* of any key */
};

struct kvs_client {
    struct sim_process *process;
};

struct kvs_watch {
    struct list node;
    struct sim_process *process;
    struct buf key;
    struct buf end;
    kvs_watch_cb cb;
    void *ctx;
    uint64_t last_ms; /* when its latest response arrives */
    bool has_ended;
};

struct response {
    union {
        struct kvs_header header;
        struct kvs_range_resp range;
        struct kvs_txn_resp txn;
        struct kvs_status_resp status;
        struct kvs_lease_grant_resp grant;
        struct kvs_watch_resp watch;
    };
    union {
        kvs_range_cb range;
        kvs_txn_cb txn;
        kvs_status_cb status;
        kvs_lease_grant_cb grant;
    } cb;
    void *ctx;
    enum kvs_watch_what what;
    int error;
    unsigned refs;
    struct buf items;
};

static struct {
    kvs_revision revision;
    struct kube_keymap latest; /* struct version */
    struct version *first;
    struct version **end;
    struct list watches;
} store = {.revision = 1, .end = &store.first, .watches = {&store.watches, &store.watches}};

static const struct kvs_error no_error;

uint64_t store_revision(void)
{
    return (uint64_t)store.revision;
}

int __wrap_kvs_client_open(const struct kvs_client_options *options,
                           struct kvs_client **ret_client,
                           struct kvs_error *ret_error)
{
    (void)options;
    (void)ret_error;
    *ret_client = sim_alloc(sizeof **ret_client);
    (*ret_client)->process = sim_current();
    return 0;
}

/* --- responses -------------------------------------------------------------------------------- */

static struct response *response_new(void *ctx)
{
    struct response *r = sim_alloc(sizeof *r);

    r->header.revision = store.revision;
    r->ctx = ctx;
    r->refs = 1;
    return r;
}

void __wrap_kvs_resp_keep(const void *resp)
{
    ((struct response *)(uintptr_t)resp)->refs++;
}

void __wrap_kvs_resp_free(const void *resp)
{
    struct response *r = (struct response *)(uintptr_t)resp;

    if (r != NULL && --r->refs == 0) {
        buf_fini(&r->items);
        kvs_free(r);
    }
}

static int response_send(struct kvs_client *c, struct response *r, void (*deliver)(void *r))
{
    sim_after(c->process, rng_below(sim_rng(), 3), deliver, r);
    return 0;
}

static void response_seen(const struct response *r)
{
    uint64_t *seen = &sim_current()->link.seen[KUBE_RES_COUNT];

    *seen = (uint64_t)r->header.revision > *seen ? (uint64_t)r->header.revision : *seen;
}

/* --- watches ---------------------------------------------------------------------------------- */

static void watch_deliver(void *ctx)
{
    struct response *r = ctx;
    struct kvs_watch *w = r->ctx;

    if (!w->has_ended && r->what == KVS_WATCH_ENDED) {
        w->has_ended = true;
        w->cb(w->ctx, w, r->what, &(struct kvs_error){.code = r->error}, NULL);
    } else if (!w->has_ended) {
        response_seen(r);
        w->cb(w->ctx, w, r->what, &no_error, &r->watch);
    }
    __wrap_kvs_resp_free(r);
}

static void watch_send(struct kvs_watch *w, struct response *r, enum kvs_watch_what what)
{
    uint64_t due_ms = sim_now_ms() + rng_below(sim_rng(), 2) + w->process->link.lag_ms;

    r->what = what;
    w->last_ms = due_ms > w->last_ms ? due_ms : w->last_ms;
    sim_after(w->process, w->last_ms - sim_now_ms(), watch_deliver, r);
}

static void watch_send_from(struct kvs_watch *w, const struct version *first)
{
    struct response *r = NULL;

    for (const struct version *v = first; v != NULL; v = v->next) {
        if (view_in_range(v->event.kv.key, buf_view(&w->key), buf_view(&w->end))) {
            r = r != NULL ? r : response_new(w);
            buf_append(&r->items, &v->event, sizeof v->event);
            r->watch.n_events++;
        }
    }
    if (r != NULL) {
        r->watch.events = (struct kvs_event *)r->items.data;
        watch_send(w, r, KVS_WATCH_EVENTS);
    }
}

int __wrap_kvs_watch_open(struct kvs_client *client,
                          const struct kvs_watch_create_req *req,
                          kvs_watch_cb cb,
                          void *ctx,
                          struct kvs_watch **ret_watch)
{
    struct kvs_watch *w = sim_alloc(sizeof *w);
    const struct version *first = store.first;

    kvs_assert(!req->prev_kv && req->start_revision > 0);
    *w = (struct kvs_watch){.process = client->process, .cb = cb, .ctx = ctx};
    buf_append_view(&w->key, req->key);
    buf_append_view(&w->end, req->range_end);
    list_push_back(&store.watches, &w->node);
    while (first != NULL && first->event.kv.mod_revision < req->start_revision) {
        first = first->next;
    }
    watch_send(w, response_new(w), KVS_WATCH_STARTED);
    watch_send_from(w, first);
    *ret_watch = w;
    return 0;
}

void __wrap_kvs_watch_progress(struct kvs_watch *w)
{
    if (!list_empty(&w->node)) {
        watch_send(w, response_new(w), KVS_WATCH_PROGRESS);
    }
}

static void watch_end(struct kvs_watch *w, int error, uint64_t after_ms)
{
    struct response *r = response_new(w);

    list_remove(&w->node);
    r->what = KVS_WATCH_ENDED;
    r->error = error;
    sim_after(w->process, after_ms, watch_deliver, r);
}

void __wrap_kvs_watch_close(struct kvs_watch *w)
{
    watch_end(w, KVS_E_CANCELED, 0);
}

void __wrap_kvs_watch_keep(struct kvs_watch *w)
{
    kvs_assert(w->has_ended);
}

void __wrap_kvs_watch_release(struct kvs_watch *w)
{
    kvs_assert(w->has_ended);
}

void store_lose_watches(struct sim_process *p, uint64_t after_ms)
{
    LIST_FOREACH_SAFE(it, after, &store.watches)
    {
        if (list_entry(it, struct kvs_watch, node)->process == p) {
            watch_end(list_entry(it, struct kvs_watch, node), KVS_E_COMPACTED, after_ms);
        }
    }
}

/* --- reads ------------------------------------------------------------------------------------ */

static const struct kvs_kv *version_at(const struct version *v, kvs_revision revision)
{
    while (v != NULL && v->event.kv.mod_revision > revision) {
        v = v->previous;
    }
    return v != NULL && v->event.type == KVS_EVENT_PUT ? &v->event.kv : NULL;
}

static const struct kvs_kv *store_get(struct kvs_view key)
{
    return version_at(kube_keymap_get(&store.latest, key), store.revision);
}

static void range_deliver(void *ctx)
{
    struct response *r = ctx;

    response_seen(r);
    r->cb.range(r->ctx, &no_error, &r->range);
    __wrap_kvs_resp_free(r);
}

int __wrap_kvs_range(struct kvs_client *client,
                     const struct kvs_range_req *req,
                     const struct kvs_call_options *options,
                     kvs_range_cb cb,
                     void *ctx)
{
    struct kube_keymap_at at = kube_keymap_seek(&store.latest, req->key);
    struct response *r = response_new(ctx);
    const struct version *v;

    (void)options;
    while ((v = kube_keymap_next(&store.latest, &at, NULL)) != NULL &&
           view_in_range(v->event.kv.key, req->key, req->range_end)) {
        const struct kvs_kv *kv = version_at(v, req->revision > 0 ? req->revision : store.revision);

        r->range.count += kv != NULL;
        r->range.more = req->limit > 0 && r->range.count > req->limit;
        if (kv != NULL && !r->range.more && !req->count_only) {
            buf_append(&r->items, kv, sizeof *kv);
            r->range.n_kvs++;
        }
    }
    r->range.kvs = (struct kvs_kv *)r->items.data;
    r->cb.range = cb;
    return response_send(client, r, range_deliver);
}

static void status_deliver(void *ctx)
{
    struct response *r = ctx;

    r->cb.status(r->ctx, &no_error, &r->status);
    __wrap_kvs_resp_free(r);
}

int __wrap_kvs_status(struct kvs_client *client,
                      const struct kvs_status_req *req,
                      const struct kvs_call_options *options,
                      kvs_status_cb cb,
                      void *ctx)
{
    struct response *r = response_new(ctx);

    (void)req;
    (void)options;
    r->status.version = "3.5.16";
    r->cb.status = cb;
    return response_send(client, r, status_deliver);
}

/* --- writes ----------------------------------------------------------------------------------- */

static void store_write(const struct kvs_op *op)
{
    bool is_put = op->type == KVS_OP_PUT;
    struct kvs_view key = is_put ? op->u.put.key : op->u.del.key;
    struct kvs_view value = is_put ? op->u.put.value : view_str("");
    const struct kvs_kv *old = store_get(key);
    struct version *v;
    void *previous = NULL;

    if (!is_put && old == NULL) {
        return;
    }
    v = sim_alloc(sizeof *v + key.len + value.len);
    v->event.type = is_put ? KVS_EVENT_PUT : KVS_EVENT_DELETE;
    v->event.kv = (struct kvs_kv){
        .key = {memcpy(v + 1, key.data, key.len), key.len},
        .value = {memcpy((char *)(v + 1) + key.len, value.data, value.len), value.len},
        .create_revision = old != NULL ? old->create_revision : store.revision + 1,
        .mod_revision = store.revision + 1};
    kvs_assert(kube_keymap_put(&store.latest, v->event.kv.key, v, &previous) == 0);
    v->previous = previous;
    *store.end = v;
    store.end = &v->next;
}

static void store_commit(const struct kvs_txn_req *req)
{
    struct version **first = store.end;

    for (size_t i = 0; i < req->n_success; i++) {
        store_write(&req->success[i]);
    }
    store.revision += *first != NULL;
    for (const struct version *v = *first; v != NULL; v = v->next) {
        objects_apply(&v->event);
    }
    LIST_FOREACH(it, &store.watches)
    {
        if (!list_entry(it, struct kvs_watch, node)->process->is_dead) {
            watch_send_from(list_entry(it, struct kvs_watch, node), *first);
        }
    }
}

static void txn_deliver(void *ctx)
{
    static const struct kvs_error lost = {.code = KVS_E_UNAVAILABLE};
    struct response *r = ctx;

    if (rng_percent(sim_rng(), sim_current()->link.loss_percent)) {
        r->cb.txn(r->ctx, &lost, NULL);
    } else {
        r->cb.txn(r->ctx, &no_error, &r->txn);
    }
    __wrap_kvs_resp_free(r);
}

int __wrap_kvs_txn(struct kvs_client *client,
                   const struct kvs_txn_req *req,
                   const struct kvs_call_options *options,
                   kvs_txn_cb cb,
                   void *ctx)
{
    struct response *r;
    bool holds = true;

    (void)options;
    for (size_t i = 0; i < req->n_compares; i++) {
        const struct kvs_compare *c = &req->compares[i];
        const struct kvs_kv *kv = store_get(c->key);

        kvs_assert(c->target == KVS_COMPARE_MOD && c->result == KVS_COMPARE_EQUAL);
        holds = holds && c->number == (kv != NULL ? kv->mod_revision : 0);
    }
    if (holds) {
        store_commit(req);
    }
    r = response_new(ctx);
    for (size_t i = 0; !holds && i < req->n_failure; i++) {
        const struct kvs_kv *kv = store_get(req->failure[i].u.range.key);
        const struct kvs_op_resp found = {
            .type = KVS_OP_RANGE,
            .u.range = {.kvs = (struct kvs_kv *)(uintptr_t)kv, .n_kvs = kv != NULL}};

        buf_append(&r->items, &found, sizeof found);
        r->txn.n_responses++;
    }
    r->txn.succeeded = holds;
    r->txn.responses = (struct kvs_op_resp *)r->items.data;
    r->cb.txn = cb;
    return response_send(client, r, txn_deliver);
}

static void grant_deliver(void *ctx)
{
    struct response *r = ctx;

    r->cb.grant(r->ctx, &no_error, &r->grant);
    __wrap_kvs_resp_free(r);
}

int __wrap_kvs_lease_grant(struct kvs_client *client,
                           const struct kvs_lease_grant_req *req,
                           const struct kvs_call_options *options,
                           kvs_lease_grant_cb cb,
                           void *ctx)
{
    struct response *r = response_new(ctx);

    (void)options;
    r->grant.id = store.revision;
    r->grant.ttl_s = req->ttl_s;
    r->cb.grant = cb;
    return response_send(client, r, grant_deliver);
}
