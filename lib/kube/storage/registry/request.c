/* One request, from its body to its answer.
 *
 *   create:  build -> WRITING -> ANSWERED
 *   others:  (READING ->) build -> WRITING -> ANSWERED     get: WAITING (-> READING) -> ANSWERED
 *                           ^         |
 *                           `---------'  somebody was faster: built again from what is there
 *
 *   build -> REFRESH -> from the start: a cache would have it refused, but may be behind.
 *   build -> WAITING -> from the start: a lease, a turn, a controller or a budget comes first.
 *
 * An apply of what is not there goes on like a create. Building is in request_build.c;
 * what it and every other step returns is carried out in request_proceed. */
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/object/custom/custom.h"
#include "kube/object/kinds/convert.h"
#include "kube/object/kinds/operation.h"
#include "kube/storage/registry/registry_int.h"

/* Of N clients that patch one object, each wins about one try in N. */
enum { TRIES_MAX = 2000, NAMES_TRIED = 8 };

#define TO(s) (1u << (s))
#define TO_ANY                                                                                     \
    (TO(REQUEST_REFRESH) | TO(REQUEST_READING) | TO(REQUEST_WRITING) | TO(REQUEST_WAITING) |       \
     TO(REQUEST_ANSWERED))

/* What may follow what. */
static const unsigned request_table[REQUEST_OUTCOME_COUNT] = {
    [REQUEST_NEW] = TO_ANY,
    [REQUEST_REFRESH] = TO_ANY & ~TO(REQUEST_REFRESH),
    [REQUEST_READING] = TO_ANY & ~TO(REQUEST_READING),
    [REQUEST_WRITING] = TO_ANY,
    [REQUEST_WAITING] = TO_ANY,
    [REQUEST_ANSWERED] = 0,
};

/* Nothing is in progress that would call back into the request. */
static bool request_is_idle(const struct kube_request *q)
{
    return (q->state == REQUEST_NEW || q->state == REQUEST_ANSWERED) && !q->has_turn;
}

void kube_request_init(struct kube_request *q)
{
    *q = (struct kube_request){0};
    kube_status_init(&q->status);
    buf_init(&q->json);
    buf_init(&q->warnings);
    buf_init(&q->value);
}

void kube_request_fini(struct kube_request *q)
{
    kvs_assert(request_is_idle(q));
    yyjson_mut_doc_free(q->doc);
    kube_custom_copy_free(q->pace.defined);
    kube_item_unref(q->source);
    kube_store_draft_fini(&q->draft);
    request_across_forget(q);
    kube_status_fini(&q->status);
    buf_fini(&q->json);
    buf_fini(&q->warnings);
    buf_fini(&q->value);
}

static void request_move(struct kube_request *q, enum request_outcome to)
{
    kvs_assert((request_table[q->state] & TO(to)) != 0);
    q->state = to;
}

/* --- the end ---------------------------------------------------------------------------------- */

static void request_task(struct loop_task *t)
{
    struct kube_request *q = container_of(t, struct kube_request, task);

    kvs_assert(q->state == REQUEST_ANSWERED);
    q->cb(q);
}

/* `err` 0: as q->code and q->json say. Not from inside the submit: in the next turn then. */
void request_end(struct kube_request *q, int err)
{
    bool is_new = q->state == REQUEST_NEW;

    err = request_explain_memory(q, err);
    if (err == KVS_E_NOMEM || q->json.failed) {
        kube_status_internal(&q->status, "out of memory");
    } else if (err != 0 && q->status.code == 0) {
        kube_status_store(&q->status, err);
    }
    request_leave_turn(q);
    request_move(q, REQUEST_ANSWERED);
    if (is_new) {
        loop_task_init(&q->task, request_task);
        loop_task_post(q->registry->loop, &q->task);
    } else {
        q->cb(q);
    }
}

/* --- fresh caches ----------------------------------------------------------------------------- */

static void request_start(struct kube_request *q);

int request_check_loaded(struct kube_request *q)
{
    if (q->load == kube_registry_n_loads(q->registry)) {
        return 0;
    }
    kube_status_loading(&q->status);
    return KVS_E_INVALID;
}

static void request_waited(struct kube_cache_wait *w)
{
    struct kube_request *q = container_of(w, struct kube_request, wait);

    kvs_assert(q->state == REQUEST_REFRESH);
    q->is_fresh = true;
    request_start(q);
}

static void request_wait_for(struct kube_request *q, uint64_t revision)
{
    if (q->registry->namespaces->sealed) {
        request_end(q, KVS_E_PERMISSION); /* that cache does not advance */
        return;
    }
    q->wait.cb = request_waited;
    kube_registry_wait(q->registry, q->registry->namespaces, &q->wait, revision);
}

static void request_told(struct kube_store_barrier *b)
{
    struct kube_request *q = container_of(b, struct kube_request, barrier);

    kvs_assert(q->state == REQUEST_REFRESH);
    if (b->status != 0) {
        request_end(q, b->status);
        return;
    }
    request_wait_for(q, b->revision);
}

void request_refresh(struct kube_request *q)
{
    uint64_t seen = q->seen;

    request_move(q, REQUEST_REFRESH);
    q->seen = 0;
    if (seen > 0) {
        request_wait_for(q, seen);
        return;
    }
    q->barrier.cb = request_told;
    kube_store_barrier(q->registry->store, &q->barrier);
}

/* --- after a step ----------------------------------------------------------------------------- */

/* All that can follow a step. */
void request_proceed(struct kube_request *q, int outcome)
{
    switch (outcome) {
    case REQUEST_READING:
    case REQUEST_WRITING:
    case REQUEST_WAITING:
        request_move(q, (enum request_outcome)outcome); /* a callback goes on */
        break;
    case REQUEST_REFRESH:
        request_refresh(q);
        break;
    case REQUEST_ANSWERED:
        request_end(q, 0);
        break;
    default:
        kvs_assert(outcome < 0);
        if (q->across.is_wanted) {
            request_proceed(q, request_across_ask(q));
        } else {
            request_end(q, outcome);
        }
        break;
    }
}

void kube_request_go_on(struct kube_request *q, int err)
{
    struct kube_pacer *p = request_clock_start(q);

    kvs_assert(q->state == REQUEST_WAITING);
    request_proceed(q, err != 0 ? err : request_go_on(q));
    request_clock_stop(p);
}

/* Others have been faster too often. */
static int request_give_up(struct kube_request *q)
{
    kube_status_modified(&q->status, q->route->resource, q->route->name);
    return KVS_E_INVALID;
}

void request_restart(struct kube_request *q, int err)
{
    kvs_assert(q->state == REQUEST_WAITING || q->state == REQUEST_WRITING);
    if (err == 0 && ++q->tries >= TRIES_MAX) {
        err = request_give_up(q);
    }
    if (err != 0) {
        request_end(q, err);
    } else {
        request_start(q);
    }
}

/* A name that was made up may be made up again. */
static bool request_may_rename(const struct kube_request *q)
{
    yyjson_mut_val *metadata = kube_json_get(q->object, "metadata");

    return q->tries < NAMES_TRIED && kube_json_get_str(metadata, "generateName").len > 0;
}

bool kube_request_may_create(const struct kube_request *q)
{
    const struct kube_operation_rule *rule = kube_operation_rule(q->route);

    return rule != NULL && rule->creates &&
           (q->route->action != KUBE_ACTION_PATCH || q->media == KUBE_MEDIA_APPLY_PATCH);
}

static bool request_creates(const struct kube_request *q)
{
    return q->route->action == KUBE_ACTION_CREATE && q->route->sub == KUBE_SUB_NONE;
}

int request_not_found(struct kube_request *q)
{
    if (q->route->sub == KUBE_SUB_SCALE) {
        request_scale_not_found(q);
    } else {
        kube_status_not_found(&q->status, q->route->resource, q->route->name);
    }
    return KVS_E_INVALID;
}

/* Somebody who replaces an object wants to know that the old one is only waiting for its end. */
static int request_exists(struct kube_request *q, const struct kube_store_write *w)
{
    struct kvs_view name = kube_json_get_str(kube_json_get(q->object, "metadata"), "name");
    yyjson_mut_val *there;
    bool is_ending = false;

    if (w->current_revision > 0) {
        int err =
            request_decode_stored(q, q->route->resource, w->current, w->current_revision, &there);

        if (err == KVS_E_NOMEM) {
            return err;
        }
        is_ending = err == 0 &&
                    kube_json_get(kube_json_get(there, "metadata"), "deletionTimestamp") != NULL;
    }
    kube_status_already_exists(&q->status, q->route->resource, name, is_ending);
    return KVS_E_INVALID;
}

static int request_lost(struct kube_request *q, const struct kube_store_write *w)
{
    bool is_there = w->current_revision > 0;

    q->tries++;
    if (request_creates(q)) {
        return request_may_rename(q) ? request_create(q) : request_exists(q, w);
    }
    if (!is_there && (!kube_request_may_create(q) || q->tries >= TRIES_MAX)) {
        return request_missing(q);
    }
    if (q->tries >= TRIES_MAX) {
        return request_give_up(q);
    }
    q->base_revision = w->current_revision;
    q->stale = w->current_stale;
    return is_there ? request_change(q, w->current) : request_create(q);
}

/* Somebody else has written the object, or one of the keys beside it. */
static int request_beaten(struct kube_request *q, const struct kube_store_write *w)
{
    bool object_is_same = w->current_revision == q->base_revision;
    int err = object_is_same || request_creates(q) ? request_check_taken(q) : 0;

    if (err == 0 && (object_is_same || request_creates(q))) {
        err = request_restore_doc(q); /* for the name */
    }
    if (err != 0) {
        return err;
    }
    return object_is_same ? request_parts_lost(q) : request_lost(q, w);
}

int request_sealed(struct kube_request *q)
{
    kube_status_sealed(&q->status, q->key);
    return KVS_E_INVALID;
}

static int request_written(struct kube_request *q, const struct kube_store_write *w)
{
    if (w->status == KVS_E_PERMISSION && w->current_revision > 0) {
        return request_sealed(q);
    }
    if (w->status != 0) {
        return w->status;
    }
    return w->done ? request_answer_write(q, q->dry_run ? q->base_revision : w->revision)
                   : request_beaten(q, w);
}

void request_write_cb(struct kube_store_write *w)
{
    struct kube_request *q = container_of(w, struct kube_request, write);
    struct kube_pacer *p = request_clock_start(q);

    kvs_assert(q->state == REQUEST_WRITING);
    q->is_cached = false;
    if (w->status == KVS_E_LEASE_NOT_FOUND) {
        q->registry->expiry.until_ns = 0; /* the store is another one now: with a new lease */
        request_restart(q, 0);
    } else {
        request_proceed(q, request_written(q, w));
    }
    request_clock_stop(p);
}

/* --- the start -------------------------------------------------------------------------------- */

static int request_discard_sealed(struct kube_request *q, uint64_t revision)
{
    int err = request_fresh(q);

    q->base_revision = revision;
    q->unreadable = KVS_E_PERMISSION;
    return err != 0 ? err : request_discard(q);
}

static int request_found(struct kube_request *q, const struct kube_store_read *r)
{
    bool is_confirmed = q->is_unconfirmed && r->status == 0 && r->found && !r->stale &&
                        r->mod_revision == q->base_revision;

    q->is_unconfirmed = false;
    if (is_confirmed) {
        return REQUEST_ANSWERED;
    }
    q->base_revision = 0;
    buf_clear(&q->json);
    if (r->status == KVS_E_PERMISSION && r->found) {
        return request_may_be_unsafe(q) ? request_discard_sealed(q, r->mod_revision)
                                        : request_sealed(q);
    }
    if (r->status != 0) {
        return r->status;
    }
    if (!r->found) {
        return kube_request_may_create(q) ? request_create(q) : request_missing(q);
    }
    if (q->route->action == KUBE_ACTION_GET) {
        return request_show(q, r->value, r->mod_revision);
    }
    q->base_revision = r->mod_revision;
    q->stale = r->stale;
    return request_change(q, r->value);
}

static void request_read_cb(struct kube_store_read *r)
{
    struct kube_request *q = container_of(r, struct kube_request, read);
    struct kube_pacer *p = request_clock_start(q);

    kvs_assert(q->state == REQUEST_READING);
    request_proceed(q, request_found(q, r));
    request_clock_stop(p);
}

static int request_read(struct kube_request *q)
{
    int err;

    q->read.cb = request_read_cb;
    err = kube_store_read(q->registry->store, q->key, &q->read);
    return err == 0 ? REQUEST_READING : err;
}

/* The cache has the object as it is now if it has seen what was acknowledged before the question:
 * all who ask in a turn of the loop share that one. A cache that is behind is not waited for. */
static void request_get_told(struct kube_store_barrier *b)
{
    struct kube_request *q = container_of(b, struct kube_request, barrier);
    const struct kube_cache *cache = kube_registry_cache(q->registry, q->route->resource);
    struct kube_pacer *p = request_clock_start(q);
    int outcome = b->status;

    kvs_assert(q->state == REQUEST_WAITING);
    if (outcome == 0) {
        outcome = cache->loaded && cache->revision >= b->revision ? request_show_cached(q, cache)
                                                                  : request_read(q);
    }
    request_proceed(q, outcome);
    request_clock_stop(p);
}

static int request_get(struct kube_request *q)
{
    if (kube_registry_cache(q->registry, q->route->resource) == NULL) {
        return request_read(q);
    }
    q->barrier.cb = request_get_told;
    kube_store_barrier(q->registry->store, &q->barrier);
    return REQUEST_WAITING;
}

static void request_confirm_told(struct kube_store_barrier *b)
{
    struct kube_request *q = container_of(b, struct kube_request, barrier);
    const struct kube_cache *cache = kube_registry_cache(q->registry, q->route->resource);
    bool is_current =
        b->status == 0 && cache != NULL && cache->loaded && cache->revision >= b->revision;
    const struct kube_item *item = is_current ? request_cached(q, cache) : NULL;

    request_proceed(q, b->status != 0                                       ? b->status
                       : item != NULL && item->revision == q->base_revision ? REQUEST_ANSWERED
                                                                            : request_read(q));
}

int request_confirm(struct kube_request *q, int outcome)
{
    if (!q->is_cached || q->across.is_wanted || outcome == KVS_E_NOMEM ||
        (outcome > 0 && outcome != REQUEST_ANSWERED)) {
        return outcome;
    }
    q->is_cached = false;
    kube_status_fini(&q->status);
    kube_status_init(&q->status);
    q->is_unconfirmed = outcome == REQUEST_ANSWERED;
    /* As for a get; but only the store knows whether a value has to be encrypted again. */
    if (q->is_unconfirmed && kube_store_sealer(q->registry->store) == NULL) {
        q->barrier.cb = request_confirm_told;
        kube_store_barrier(q->registry->store, &q->barrier);
        return REQUEST_WAITING;
    }
    return request_read(q);
}

/* A change begins with what the cache shows, which saves a read: the write is on the condition that
 * it is still so. Whatever else comes of it (a refusal, nothing to change) only counts if it comes
 * of what the store has: that is read then, and at once if others are asked about it, or if a
 * second try would be expensive. */
static int request_change_cached(struct kube_request *q)
{
    const struct kube_cache *cache = kube_registry_cache(q->registry, q->route->resource);
    struct kube_item *item = NULL;

    if (cache != NULL && cache->loaded && q->hook == NULL && q->route->sub != KUBE_SUB_EVICTION) {
        item = request_cached(q, cache);
        if (item == NULL && q->body.len < KUBE_LARGE_BYTES && kube_request_may_create(q) &&
            !kube_convert_by_webhook(q->route->resource)) {
            q->is_cached = true;
            return request_confirm(q, request_create(q));
        }
    }
    if (item == NULL || !request_is_converted(q, item) ||
        item->json.len + q->body.len >= KUBE_LARGE_BYTES) {
        return request_read(q);
    }
    q->base_revision = item->revision;
    q->is_normal = item->is_normal;
    q->stale = false; /* nothing to change: that is looked at again */
    q->is_cached = true;
    return request_confirm(q, request_change(q, kube_item_json(item)));
}

static int request_begin(struct kube_request *q)
{
    int err;

    if (request_creates(q)) {
        return request_create(q);
    }
    if (q->route->action == KUBE_ACTION_DELETECOLLECTION) {
        return request_delete_collection(q);
    }
    err = request_set_key(q, q->route->name);
    if (err != 0) {
        return err;
    }
    return q->route->action == KUBE_ACTION_GET ? request_get(q) : request_change_cached(q);
}

static void request_start(struct kube_request *q)
{
    struct kube_pacer *p = request_clock_start(q);

    q->base_revision = 0;
    q->is_cached = false;
    request_proceed(q, request_begin(q));
    request_clock_stop(p);
}

/* Subresources that somebody else serves: tokens and streams. */
#define SUBS_ELSEWHERE                                                                             \
    ((unsigned)KUBE_SUB_TOKEN | KUBE_SUB_LOG | KUBE_SUB_EXEC | KUBE_SUB_ATTACH |                   \
     KUBE_SUB_PORTFORWARD | KUBE_SUB_PROXY)

static int request_check_verb(struct kube_request *q)
{
    const struct kube_route *route = q->route;

    if (route->resource->storage == NULL || kube_operation_rule(route) == NULL ||
        (route->sub & SUBS_ELSEWHERE) != 0 || route->action == KUBE_ACTION_LIST ||
        route->action == KUBE_ACTION_WATCH) {
        kube_status_no_method(&q->status, NULL, "");
        return KVS_E_INVALID;
    }
    return 0;
}

static void request_enter(struct kube_registry *r, struct kube_request *q)
{
    enum kube_loaded needed =
        kube_is_admitted_early(q->route->resource) ? KUBE_LOADED_EARLY : KUBE_LOADED_ALL;

    kvs_assert(request_is_idle(q));
    q->registry = r;
    q->state = REQUEST_NEW;
    q->load = kube_registry_loaded(r) >= needed ? kube_registry_n_loads(r) : 0;
}

void kube_registry_connect(struct kube_registry *r, struct kube_request *q)
{
    request_enter(r, q);
    request_proceed(q, request_connect(q));
}

void kube_registry_ask(struct kube_registry *r, struct kube_request *q, enum kube_hook_stage stage)
{
    request_enter(r, q);
    q->dry_run = q->query->dry_run;
    request_proceed(q, request_ask_at(q, stage));
}

int kube_registry_submit(struct kube_registry *r, struct kube_request *q)
{
    int err;

    kvs_assert(q->route->kind == KUBE_ROUTE_RESOURCE);
    request_enter(r, q);
    q->dry_run = q->query->dry_run;
    err = request_check_size(q);
    if (err == 0) {
        err = request_redirect(q);
    }
    if (err == 0) {
        err = request_check_verb(q);
    }
    if (err == 0) {
        err = request_check_options(q);
    }
    if (err == 0) {
        request_start(q);
    } else {
        request_end(q, err);
    }
    return 0;
}
