/* A call of the flat API: a queue of rows from the client's thread to the program's. */
#include "base/alloc.h"
#include "client/flat_int.h"
#include "base/fork.h"

static void call_drop_batch(struct kvs_call *call)
{
    if (call->batch != NULL) {
        kvs_resp_free(call->batch->resp);
    }
    if (call->batch != &call->last) {
        kvs_free(call->batch);
    }
    call->batch = NULL;
}

static void call_take_batch(struct kvs_call *call)
{
    call->batch = list_entry(list_pop_front(&call->batches), struct flat_batch, node);
    call->n_read = 0;
}

static void call_ref(struct kvs_call *call)
{
    (void)atomic_fetch_add(&call->refs, 1);
}

void flat_unref(struct kvs_call *call)
{
    if (atomic_fetch_sub(&call->refs, 1) > 1) {
        return;
    }
    call_drop_batch(call);
    (void)mbox_take(call->mbox, &call->batches);
    while (!list_empty(&call->batches)) {
        call_take_batch(call);
        call_drop_batch(call);
    }
    mbox_free(call->mbox);
    flat_db_unref(call->db);
    kvs_free(call);
}

/* Puts the call into a mailbox of the store, unless it is there. The caller has a reference. */
static void
call_enqueue(struct kvs_call *call, struct mbox *to, struct list *node, atomic_bool *is_there)
{
    if (atomic_exchange(is_there, true)) {
        return;
    }
    call_ref(call);
    if (!mbox_offer(to, node)) {
        (void)atomic_fetch_sub(&call->refs, 1);
    }
}

static void call_announce(struct kvs_call *call)
{
    if (atomic_load(&call->tag) != 0) {
        call_enqueue(call, call->db->ready, &call->ready_node, &call->is_ready);
    }
}

bool flat_is_inherited(const struct kvs_db *db)
{
    return db->fork_generation != fork_generation();
}

void flat_ask_attention(struct kvs_call *call)
{
    if (call->attend != NULL && !flat_is_inherited(call->db)) {
        call_enqueue(call, call->db->inbox, &call->attend_task.node, &call->attend_posted);
    }
}

static void call_attend_task(struct client_task *task)
{
    struct kvs_call *call = container_of(task, struct kvs_call, attend_task);

    atomic_store(&call->attend_posted, false);
    if (!call->ended) {
        call->attend(call);
    }
    flat_unref(call);
}

struct kvs_call *flat_call_new(struct kvs_db *db, size_t size)
{
    struct kvs_call *call = db != NULL ? kvs_calloc(1, size) : NULL;

    if (call == NULL || (call->mbox = mbox_new(NULL, NULL)) == NULL) {
        kvs_free(call);
        return NULL;
    }
    (void)atomic_fetch_add(&db->refs, 1);
    call->db = db;
    atomic_init(&call->refs, 1);
    call->attend_task.run = call_attend_task;
    list_init(&call->batches);
    return call;
}

bool flat_begin(struct kvs_call *call)
{
    if (call == NULL) {
        return false;
    }
    if (call->db->client == NULL || flat_is_inherited(call->db)) {
        flat_end(call, KVS_E_CLOSED,
                 call->db->client == NULL ? "the store is not open"
                                          : "the store belongs to the parent process");
        return false;
    }
    call_ref(call);
    return true;
}

void flat_begun(struct kvs_call *call, int err)
{
    if (err != 0) {
        flat_end(call, err, NULL);
        (void)atomic_fetch_sub(&call->refs, 1); /* the caller has another */
    }
}

static void call_post(struct kvs_call *call, struct flat_batch *batch)
{
    if (batch->resp != NULL) {
        kvs_resp_keep(batch->resp);
    }
    (void)atomic_fetch_add(&call->n_batches, 1);
    mbox_post(call->mbox, &batch->node);
    call_announce(call);
}

void flat_end(struct kvs_call *call, int code, const char *text)
{
    if (!call->ended) {
        call->ended = true;
        call->outcome.code = code < 0 ? client_error_set(&call->outcome, code, text) : code;
        call_post(call, &call->last);
    }
}

void flat_push(struct kvs_call *call, const struct flat_batch *batch)
{
    struct flat_batch *copy = call->ended ? NULL : kvs_malloc(sizeof *copy);

    if (copy == NULL) {
        flat_end(call, KVS_E_NOMEM, NULL);
        return;
    }
    *copy = *batch;
    call_post(call, copy);
}

/* ---- the program's side ---- */

static bool call_wait(struct kvs_call *call, int timeout_ms)
{
    if (timeout_ms == 0) {
        return mbox_take(call->mbox, &call->batches);
    }
    return timeout_ms < 0 ? mbox_wait(call->mbox, &call->batches)
                          : mbox_wait_timeout(call->mbox, &call->batches, (unsigned)timeout_ms);
}

int kvs_call_step(struct kvs_call *call, int timeout_ms)
{
    if (call == NULL) {
        return KVS_E_NOMEM;
    }
    call->row = NULL;
    while (call->batch == NULL || call->n_read == call->batch->n_rows) {
        if (call->batch == &call->last) {
            return call->outcome.code;
        }
        call_drop_batch(call);
        if (list_empty(&call->batches) && !call_wait(call, timeout_ms)) {
            return KVS_PENDING;
        }
        call_take_batch(call);
        if (atomic_fetch_sub(&call->n_batches, 1) == FLAT_WATCH_BATCHES_MAX / 2) {
            flat_ask_attention(call);
        }
    }
    if (call->batch->events != NULL) {
        call->row = &call->batch->events[call->n_read].kv;
        call->batch->type = (int)call->batch->events[call->n_read].type;
    } else {
        call->row = call->batch->kvs != NULL ? &call->batch->kvs[call->n_read] : &call->batch->kv;
    }
    call->n_read++;
    return KVS_ROW;
}

static const struct flat_batch no_batch;

static const struct kvs_kv *call_row(const struct kvs_call *call)
{
    return call != NULL && call->row != NULL ? call->row : &no_batch.kv;
}

const char *kvs_call_key(const struct kvs_call *call)
{
    return kvs_call_key_len(call) > 0 ? call_row(call)->key.data : "";
}

size_t kvs_call_key_len(const struct kvs_call *call)
{
    return call_row(call)->key.len;
}

const char *kvs_call_value(const struct kvs_call *call)
{
    return kvs_call_value_len(call) > 0 ? call_row(call)->value.data : "";
}

size_t kvs_call_value_len(const struct kvs_call *call)
{
    return call_row(call)->value.len;
}

int64_t kvs_call_int(const struct kvs_call *call, int field)
{
    const struct flat_batch *batch = call != NULL && call->batch != NULL ? call->batch : &no_batch;
    const struct kvs_kv *row = call_row(call);
    const int64_t fields[] = {
        [KVS_FIELD_REVISION] = batch->header.revision,
        [KVS_FIELD_COUNT] = batch->count,
        [KVS_FIELD_TYPE] = batch->type,
        [KVS_FIELD_CREATE_REVISION] = row->create_revision,
        [KVS_FIELD_MOD_REVISION] = row->mod_revision,
        [KVS_FIELD_VERSION] = row->version,
        [KVS_FIELD_LEASE] = row->lease,
        [KVS_FIELD_MEMBER] = (int64_t)batch->header.member_id,
        [KVS_FIELD_LEADER] = (int64_t)batch->leader,
    };

    return (size_t)field < ARRAY_LEN(fields) ? fields[field] : 0;
}

const char *kvs_call_error(const struct kvs_call *call)
{
    if (call == NULL) {
        return kvs_strerror(KVS_E_NOMEM);
    }
    return call->batch == &call->last ? call->outcome.msg : "";
}

void kvs_call_notify(struct kvs_call *call, uint64_t tag)
{
    if (call != NULL) {
        atomic_store(&call->tag, tag);
        if (call->batch != NULL || atomic_load(&call->n_batches) > 0) {
            call_announce(call);
        }
    }
}

void kvs_call_cancel(struct kvs_call *call)
{
    if (call != NULL && !atomic_exchange(&call->canceled, true)) {
        flat_ask_attention(call);
    }
}

void kvs_call_free(struct kvs_call *call)
{
    if (call != NULL) {
        atomic_store(&call->tag, 0);
        kvs_call_cancel(call);
        flat_unref(call);
    }
}

int kvs_call_finish(struct kvs_call *call)
{
    int outcome;

    kvs_call_cancel(call);
    do {
        outcome = kvs_call_step(call, KVS_FOREVER);
    } while (outcome == KVS_ROW);
    kvs_call_free(call);
    return outcome;
}
