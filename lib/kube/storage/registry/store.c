#include "kube/storage/registry/store.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/buf.h"
#include "base/view.h"
#include "base/unzeroed.h"
#include "kube/storage/registry/store_metrics.h"
#include "kube/object/cache/item.h"
#include "kube/object/cache/version_text.h"

struct kube_store {
    struct loop *loop;
    struct kvs_client *client;
    struct kube_sealer *sealer; /* NULL: nothing is encrypted */
    struct kube_store_meter *meter;
    struct loop_mbox *unwoken; /* the client's, with the turn's writes */
    struct loop_mbox *mbox;
    struct loop_hook hook; /* sends the turn's writes, and its barriers as one read */
    struct list barriers;  /* struct kube_store_barrier.node: wait for the hook */
    struct list drafted;   /* struct kube_store_write.drafted, oldest first */
    unsigned n_rounds;     /* under way */
    struct kube_store_barrier probe;
    bool is_probing;
    struct loop_timer probe_timer;
    unsigned probe_ticks; /* for how long it has been under way */
};

enum { ROUNDS_MAX = 2, PROBE_TICK_MS = 100, PROBE_TICKS = 20, DRAFTS_SEARCHED = 64 };

/* The barriers of one turn, or of several. */
struct store_round {
    struct kube_store_message message;
    struct kube_store *store;
    struct list barriers;
    int status;
    uint64_t revision;
};

static void store_deliver(void *ctx, struct list *node)
{
    struct kube_store_message *m = container_of(node, struct kube_store_message, node);

    (void)ctx;
    m->deliver(m);
}

void kube_store_post(struct kube_store *s, struct kube_store_message *m)
{
    loop_mbox_post(s->mbox, &m->node);
}

static void store_flush(struct loop_hook *h);

int kube_store_new(struct loop *l, struct kvs_client *client, struct kube_store **ret_store)
{
    struct kube_store *s = kvs_calloc(1, sizeof *s);
    struct kube_store_meter *meter = kube_store_meter_new();

    if (s == NULL || meter == NULL || loop_mbox_new(l, store_deliver, s, &s->mbox) != 0) {
        kube_store_meter_free(meter);
        kvs_free(s);
        kvs_client_close(client);
        return KVS_E_NOMEM;
    }
    s->loop = l;
    s->client = client;
    s->meter = meter;
    list_init(&s->barriers);
    list_init(&s->drafted);
    loop_hook_init(l, &s->hook, LOOP_PHASE_WORK, store_flush);
    *ret_store = s;
    return 0;
}

struct kvs_client *kube_store_client(struct kube_store *s)
{
    return s->client;
}

struct kube_store_meter *kube_store_meter(struct kube_store *s)
{
    return s->meter;
}

/* --- encrypted values ------------------------------------------------------------------------- */

void kube_store_set_sealer(struct kube_store *s, struct kube_sealer *sealer)
{
    s->sealer = sealer;
}

struct kube_sealer *kube_store_sealer(struct kube_store *s)
{
    return s->sealer;
}

static void store_deliver_again(struct kube_seal_wait *w)
{
    struct kube_store_message *m = container_of(w, struct kube_store_message, wait);

    m->deliver(m);
}

bool kube_store_has_key(struct kube_store *s, const struct kvs_kv *kv)
{
    return kube_sealer_has_key(s->sealer, kv->key, kv->value);
}

void kube_store_wait(struct kube_store *s, struct kube_store_message *m)
{
    m->wait.cb = store_deliver_again;
    kube_sealer_wait(s->sealer, &m->wait);
}

bool kube_store_can_open(struct kube_store *s,
                         struct kube_store_message *m,
                         const struct kvs_kv *kvs,
                         size_t n)
{
    bool can = true;

    for (size_t i = 0; i < n; i++) { /* all of them: their keys are asked for at once */
        can = kube_store_has_key(s, &kvs[i]) && can;
    }
    if (!can) {
        kube_store_wait(s, m);
    }
    return can;
}

int kube_store_open(struct kube_store *s,
                    const struct kvs_kv *kv,
                    struct buf *to,
                    struct kvs_view *ret_value)
{
    bool stale;

    buf_clear(to);
    return kube_unseal(s->sealer, kv->key, kv->value, to, ret_value, &stale);
}

/* --- reads ------------------------------------------------------------------------------------ */

static void store_read_deliver(struct kube_store_message *m)
{
    struct kube_store_read *r = container_of(m, struct kube_store_read, message);
    const struct kvs_range_resp *resp = r->resp;
    struct buf plain;

    if (resp != NULL && !kube_store_can_open(r->store, m, resp->kvs, resp->n_kvs)) {
        return;
    }
    buf_init(&plain);
    if (resp != NULL) {
        r->revision = (uint64_t)resp->header.revision;
        r->found = resp->n_kvs > 0;
        if (r->found) {
            r->status = kube_unseal(r->store->sealer, resp->kvs[0].key, resp->kvs[0].value, &plain,
                                    &r->value, &r->stale);
            r->mod_revision = (uint64_t)resp->kvs[0].mod_revision;
        }
    }
    r->cb(r);
    buf_fini(&plain);
    kvs_resp_free(resp);
}

/* On the client's thread. */
static void
store_read_cb(void *ctx, const struct kvs_error *error, const struct kvs_range_resp *resp)
{
    struct kube_store_read *r = ctx;

    r->status = error->code;
    if (resp != NULL) {
        kvs_resp_keep(resp);
        r->resp = resp;
    }
    kube_store_post(r->store, &r->message);
}

int kube_store_read(struct kube_store *s, struct kvs_view key, struct kube_store_read *r)
{
    struct kvs_range_req req = {.key = key};

    *r = (struct kube_store_read){
        .cb = r->cb, .store = s, .message = {.deliver = store_read_deliver}};
    return kube_store_range(s, &req, store_read_cb, r);
}

/* --- lists, leases ---------------------------------------------------------------------------- */

static void store_list_deliver(struct kube_store_message *m)
{
    struct kube_store_list *l = container_of(m, struct kube_store_list, message);
    const struct kvs_range_resp *resp = l->resp;

    if (resp != NULL) {
        l->revision = (uint64_t)resp->header.revision;
        l->kvs = resp->kvs;
        l->n = resp->n_kvs;
    }
    l->cb(l);
    kvs_resp_free(resp);
}

/* On the client's thread. */
static void
store_list_cb(void *ctx, const struct kvs_error *error, const struct kvs_range_resp *resp)
{
    struct kube_store_list *l = ctx;

    l->status = error->code;
    if (resp != NULL) {
        kvs_resp_keep(resp);
        l->resp = resp;
    }
    kube_store_post(l->store, &l->message);
}

int kube_store_list(struct kube_store *s, struct kvs_view prefix, struct kube_store_list *l)
{
    struct kvs_range_req req = {.key = prefix};
    struct buf end;
    int err = KVS_E_NOMEM;

    kvs_assert(prefix.len > 0 && ((const uint8_t *)prefix.data)[prefix.len - 1] < UINT8_MAX);
    *l = (struct kube_store_list){
        .cb = l->cb, .store = s, .message = {.deliver = store_list_deliver}};
    buf_init(&end);
    buf_append_view(&end, prefix);
    if (!end.failed) {
        end.data[end.len - 1]++;
        req.range_end = buf_view(&end);
        err = kube_store_range(s, &req, store_list_cb, l);
    }
    buf_fini(&end);
    return err;
}

static void store_grant_deliver(struct kube_store_message *m)
{
    struct kube_store_grant *g = container_of(m, struct kube_store_grant, message);

    g->cb(g);
}

/* On the client's thread. */
static void
store_grant_cb(void *ctx, const struct kvs_error *error, const struct kvs_lease_grant_resp *resp)
{
    struct kube_store_grant *g = ctx;

    g->status = error->code;
    g->lease = resp == NULL ? 0 : resp->id;
    kube_store_post(g->store, &g->message);
}

int kube_store_grant(struct kube_store *s, struct kube_store_grant *g)
{
    const struct kvs_lease_grant_req req = {.ttl_s = g->ttl_s};

    g->store = s;
    g->message.deliver = store_grant_deliver;
    return kvs_lease_grant(s->client, &req, KUBE_STORE_WRITE_OPTIONS, store_grant_cb, g);
}

/* --- barriers --------------------------------------------------------------------------------- */

static void store_round_deliver(struct kube_store_message *m)
{
    struct store_round *round = container_of(m, struct store_round, message);
    struct kube_store *s = round->store;

    while (!list_empty(&round->barriers)) {
        struct list *node = list_pop_front(&round->barriers);
        struct kube_store_barrier *b = container_of(node, struct kube_store_barrier, node);

        b->status = round->status;
        b->revision = round->revision;
        b->cb(b);
    }
    s->n_rounds--;
    if (!list_empty(&s->barriers)) {
        loop_hook_mark(&s->hook);
    }
    kvs_free(round);
}

/* On the client's thread. */
static void
store_round_cb(void *ctx, const struct kvs_error *error, const struct kvs_range_resp *resp)
{
    struct store_round *round = ctx;

    round->status = error->code;
    round->revision = resp == NULL ? 0 : (uint64_t)resp->header.revision;
    kube_store_post(round->store, &round->message);
}

static void store_fail_barriers(struct kube_store *s, int status)
{
    struct list failed;

    list_init(&failed);
    list_splice_back(&failed, &s->barriers);
    while (!list_empty(&failed)) {
        struct list *node = list_pop_front(&failed);
        struct kube_store_barrier *b = container_of(node, struct kube_store_barrier, node);

        b->status = status;
        b->cb(b);
    }
}

static void store_flush(struct loop_hook *h)
{
    struct kube_store *s = container_of(h, struct kube_store, hook);
    struct kvs_range_req req = {.key = view_str("/"), .count_only = true};
    struct store_round *round;
    int err = KVS_E_NOMEM;

    loop_mbox_flush(&s->unwoken);
    if (list_empty(&s->barriers)) {
        return;
    }
    if (s->n_rounds == ROUNDS_MAX) {
        return; /* the next to end takes them along: the busier, the more share a question */
    }
    round = kvs_calloc(1, sizeof *round);
    if (round != NULL) {
        round->store = s;
        round->message.deliver = store_round_deliver;
        list_init(&round->barriers);
        list_splice_back(&round->barriers, &s->barriers);
        err = kube_store_range(s, &req, store_round_cb, round);
        if (err != 0) {
            list_splice_back(&s->barriers, &round->barriers);
            kvs_free(round);
        } else {
            s->n_rounds++;
        }
    }
    if (err != 0) {
        store_fail_barriers(s, err);
    }
}

void kube_store_barrier(struct kube_store *s, struct kube_store_barrier *b)
{
    list_push_back(&s->barriers, &b->node);
    loop_hook_mark(&s->hook);
}

static void store_probed(struct kube_store_barrier *b)
{
    struct kube_store *s = container_of(b, struct kube_store, probe);

    s->is_probing = false;
    s->probe_ticks = 0;
    loop_timer_stop(&s->probe_timer);
}

/* Ticks, not the clock: while the loop is held up, an answer cannot be seen. */
static void store_probe_tick(struct loop_timer *t)
{
    container_of(t, struct kube_store, probe_timer)->probe_ticks++;
}

bool kube_store_answers(struct kube_store *s)
{
    if (!s->is_probing) {
        s->is_probing = true;
        s->probe.cb = store_probed;
        loop_timer_init(s->loop, &s->probe_timer, store_probe_tick);
        loop_timer_start_repeat(&s->probe_timer, PROBE_TICK_MS, PROBE_TICK_MS);
        kube_store_barrier(s, &s->probe);
    }
    return s->probe.status == 0 && s->probe_ticks < PROBE_TICKS;
}

/* --- writes ----------------------------------------------------------------------------------- */

/* The first key of a range's answer; NULL if it is empty. */
static const struct kvs_kv *store_found(const struct kvs_txn_resp *resp, size_t i)
{
    if (i >= resp->n_responses || resp->responses[i].type != KVS_OP_RANGE ||
        resp->responses[i].u.range.n_kvs == 0) {
        return NULL;
    }
    return &resp->responses[i].u.range.kvs[0];
}

/* The transaction looked at every key instead of writing. */
static void
store_read_current(struct kube_store_write *w, const struct kvs_txn_resp *resp, struct buf *plain)
{
    const struct kvs_kv *kv = store_found(resp, 0);

    if (kv != NULL) {
        w->status = kube_unseal(w->store->sealer, kv->key, kv->value, plain, &w->current,
                                &w->current_stale);
        w->current_revision = (uint64_t)kv->mod_revision;
    }
    for (size_t i = 0; i < w->n_parts; i++) {
        uint64_t expected = w->parts[i].expected;

        kv = store_found(resp, i + 1);
        w->parts[i].held =
            expected == KUBE_STORE_ANY || expected == (kv == NULL ? 0 : (uint64_t)kv->mod_revision);
    }
}

static void store_write_deliver(struct kube_store_message *m)
{
    struct kube_store_write *w = container_of(m, struct kube_store_write, message);
    const struct kvs_txn_resp *resp = w->resp;
    const struct kvs_kv *kv = resp == NULL || resp->succeeded ? NULL : store_found(resp, 0);
    struct buf plain;

    if (kv != NULL && !kube_store_can_open(w->store, m, kv, 1)) {
        return;
    }
    buf_init(&plain);
    if (resp != NULL) {
        w->done = resp->succeeded;
        w->revision = (uint64_t)resp->header.revision;
        if (!w->done) {
            store_read_current(w, resp, &plain);
        }
    }
    list_remove(&w->drafted);
    w->cb(w);
    buf_fini(&plain);
    kvs_resp_free(resp);
}

/* On the client's thread. */
static void
store_write_cb(void *ctx, const struct kvs_error *error, const struct kvs_txn_resp *resp)
{
    struct kube_store_write *w = ctx;

    w->status = error->code;
    if (resp != NULL) {
        kvs_resp_keep(resp);
        w->resp = resp;
    }
    kube_store_post(w->store, &w->message);
}

/* A transaction while it is put together. */
struct store_txn {
    struct kvs_compare compares[KUBE_STORE_PARTS_MAX + 1];
    struct kvs_op success[KUBE_STORE_PARTS_MAX + 1];
    struct kvs_op failure[KUBE_STORE_PARTS_MAX + 1];
    struct buf sealed[KUBE_STORE_PARTS_MAX + 1];
    size_t n_sealed;
    struct kvs_txn_req req;
};

static int store_txn_add(struct kube_store *s,
                         struct store_txn *t,
                         const struct kube_store_part *part,
                         kvs_lease_id lease)
{
    struct kvs_txn_req *req = &t->req;
    struct kvs_view value;
    int err = 0;

    if (part->expected != KUBE_STORE_ANY) {
        t->compares[req->n_compares++] = (struct kvs_compare){.result = KVS_COMPARE_EQUAL,
                                                              .target = KVS_COMPARE_MOD,
                                                              .key = part->key,
                                                              .number = (int64_t)part->expected};
    }
    if (part->op == KUBE_STORE_PUT) {
        buf_init(&t->sealed[t->n_sealed]);
        err = kube_seal(s->sealer, part->key, part->value, &t->sealed[t->n_sealed++], &value);
        t->success[req->n_success++] = (struct kvs_op){
            .type = KVS_OP_PUT, .u.put = {.key = part->key, .value = value, .lease = lease}};
    } else if (part->op == KUBE_STORE_DELETE) {
        t->success[req->n_success++] =
            (struct kvs_op){.type = KVS_OP_DELETE, .u.del = {.key = part->key}};
    }
    /* Of the first key the value is wanted, too. */
    t->failure[req->n_failure] = (struct kvs_op){
        .type = KVS_OP_RANGE, .u.range = {.key = part->key, .keys_only = req->n_failure > 0}};
    req->n_failure++;
    return err;
}

static const char *store_operation(const struct kube_store_write *w)
{
    if (w->op == KUBE_STORE_PUT) {
        return w->expected == 0 ? "create" : "update";
    }
    return w->op == KUBE_STORE_DELETE ? "delete" : "get";
}

int kube_store_write(struct kube_store *s, struct kube_store_write *w)
{
    const struct kube_store_part first = {
        .op = w->op, .key = w->key, .value = w->value, .expected = w->expected};
    KVS_UNZEROED struct store_txn t;
    int err;

    if (w->n_parts > KUBE_STORE_PARTS_MAX) {
        return KVS_E_TOO_LONG;
    }
    t.n_sealed = 0;
    t.req =
        (struct kvs_txn_req){.compares = t.compares, .success = t.success, .failure = t.failure};
    err = store_txn_add(s, &t, &first, w->lease);
    for (size_t i = 0; err == 0 && i < w->n_parts; i++) {
        w->parts[i].held = true;
        err = store_txn_add(s, &t, &w->parts[i], 0);
    }
    w->status = 0;
    w->done = false;
    w->revision = 0;
    w->current = view_make(NULL, 0);
    w->current_revision = 0;
    w->current_stale = false;
    w->resp = NULL;
    w->store = s;
    w->message.deliver = store_write_deliver;
    if (err == 0) {
        loop_mbox_defer_wake(&s->unwoken);
        err = kube_store_txn(s, store_operation(w), w->key, &t.req, store_write_cb, w);
        loop_mbox_defer_wake(NULL);
        loop_hook_mark(&s->hook);
    }
    list_init(&w->drafted);
    if (err == 0 && w->draft != NULL && w->draft->item != NULL) {
        list_push_back(&s->drafted, &w->drafted);
    }

    for (size_t i = 0; i < t.n_sealed; i++) {
        buf_fini(&t.sealed[i]);
    }
    return err;
}

void kube_store_draft_fini(struct kube_store_draft *d)
{
    kube_item_unref(d->item);
    buf_fini(&d->text);
    *d = (struct kube_store_draft){0};
}

/* Events come in about the order of the writes. */
struct kube_store_write *kube_store_claim_draft(struct kube_store *s, const struct kvs_kv *kv)
{
    struct list *at = s->drafted.next;

    for (int i = 0; i < DRAFTS_SEARCHED && at != &s->drafted; i++, at = at->next) {
        struct kube_store_write *w = container_of(at, struct kube_store_write, drafted);

        if (w->value.len == kv->value.len && view_equal(w->key, kv->key)) {
            list_remove(&w->drafted);
            return w;
        }
    }
    return NULL;
}

struct kube_item *kube_store_finish_draft(struct kube_store_write *w, const struct kvs_kv *kv)
{
    struct kube_store_draft *d = w->draft;
    struct kube_item *item = d->item;
    uint64_t revision = (uint64_t)kv->mod_revision;
    struct rcbuf *json = view_equal(w->value, kv->value)
                             ? kube_version_splice(w->value, d->version_at, d->version_at, revision)
                             : NULL;

    if (json == NULL) {
        return NULL;
    }
    if (d->wants_text) {
        buf_clear(&d->text);
        kube_version_append(&d->text, w->value, d->version_at, revision);
        d->text_revision = d->text.failed ? 0 : revision;
    }
    d->item = NULL;
    item->json = kube_packed_make(json);
    item->revision = revision;
    return item;
}

/* --- the end ---------------------------------------------------------------------------------- */

void kube_store_free(struct kube_store *s)
{
    if (s == NULL) {
        return;
    }
    s->sealer = NULL;            /* nobody waits for keys any more */
    kvs_client_close(s->client); /* posts every completion */
    loop_mbox_free(s->mbox);     /* delivers them */
    store_fail_barriers(s, KVS_E_CANCELED);
    loop_timer_stop(&s->probe_timer);
    loop_hook_fini(&s->hook);
    kube_store_meter_free(s->meter);
    kvs_free(s);
}
