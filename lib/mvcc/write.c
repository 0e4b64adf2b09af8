/* Applying: single operations of the open transaction.
 *
 * Changes go straight into the active generation under the next revision, which no reader looks at
 * before mvcc_txn_end; there is no undo, so whatever can be refused is refused before the first
 * change. Running out of memory or a damaged record half-way is the store's failure: the process
 * has to stop, and the log replays the entry. */
#include "base/alloc.h"
#include "base/assert.h"
#include "base/checksum.h"
#include "base/view.h"
#include "mvcc/index.h"
#include "mvcc/mvcc_int.h"
#include "mvcc/outcome.h"
#include "mvcc/range.h"

#define APPLY_KEEP_EVENTS 4096
#define APPLY_KEEP_BYTES  ((size_t)1 << 20)
#define SWEEP_LEASE_SHARE 32

int mvcc_put_check(const struct kvs_put_req *req)
{
    if (req->key.len == 0) {
        return KVS_E_EMPTY_KEY;
    }
    if (req->ignore_value && req->value.len > 0) {
        return KVS_E_VALUE_PROVIDED;
    }
    if (req->ignore_lease && req->lease != 0) {
        return KVS_E_LEASE_PROVIDED;
    }
    return 0;
}

int mvcc_delete_check(const struct kvs_delete_req *req)
{
    return req->key.len == 0 ? KVS_E_EMPTY_KEY : 0;
}

/* One huge entry shall not hold on to its memory. */
static void apply_trim(struct apply *a)
{
    if (a->events_capacity > APPLY_KEEP_EVENTS) {
        kvs_free(a->events);
        a->events = NULL;
        a->events_capacity = 0;
    }
    if (a->scratch.used_bytes > APPLY_KEEP_BYTES) {
        arena_fini(&a->scratch);
    } else {
        arena_reset(&a->scratch);
    }
}

void mvcc_txn_begin(struct mvcc *m, uint64_t index, uint64_t term)
{
    kvs_assert(!m->apply.open && index > m->state.index && term >= m->state.term);
    m->apply.open = true;
    m->apply.index = index;
    m->apply.term = term;
    m->apply.n_changes = 0;
    m->apply.keys_added = 0;
    m->apply.outcome = 0;
    m->apply.swept = false;
    m->apply.owner = NULL;
    apply_trim(&m->apply);
}

void mvcc_txn_lend(struct mvcc *m, struct rcbuf *owner)
{
    kvs_assert(m->apply.open);
    m->apply.owner = owner;
}

void mvcc_want_prev_values(struct mvcc *m, bool wanted)
{
    m->apply.prev_values = wanted;
}

static void commit_bound_sweep(const struct mvcc *m, struct mvcc_commit *commit)
{
    const struct gen *g = mvcc_active(m);
    const struct gen_sweep *last = &g->sweeps[g->n_sweeps - 1];
    bool is_all = last->count == m->apply.n_changes;

    commit->swept_key = is_all ? last->begin : view_make("", 1);
    commit->swept_end = is_all && last->end.len > 0 ? last->end : view_make("", 1);
}

void mvcc_txn_end(struct mvcc *m, struct mvcc_commit *ret_commit)
{
    kvs_assert(m->apply.open);
    m->apply.open = false;
    if (m->apply.n_changes > 0) {
        m->state.revision++;
    }
    *ret_commit = (struct mvcc_commit){
        .revision = m->state.revision,
        .events = m->apply.events,
        .n_events = m->apply.swept ? 0 : m->apply.n_changes,
        .swept = m->apply.swept,
        .n_changes = m->apply.n_changes,
        .outcome = m->apply.outcome,
        .keys_added = m->apply.keys_added,
    };
    if (m->apply.swept) {
        commit_bound_sweep(m, ret_commit);
    }
    mvcc_set_applied(m, m->apply.index, m->apply.term);
}

void mvcc_set_applied(struct mvcc *m, uint64_t index, uint64_t term)
{
    kvs_assert(!m->apply.open && index > m->state.index && term >= m->state.term);
    m->state.index = index;
    m->state.term = term;
    mvcc_active(m)->dirty = true;
}

static int meta_add(struct mvcc *m,
                    enum backend_table table,
                    struct kvs_view key,
                    struct kvs_view value,
                    bool deleted)
{
    kvs_assert(table >= BACKEND_LEASES && table < BACKEND_TABLE_COUNT);
    kvs_assert(key.len > 0 && key.len <= BACKEND_KEY_MAX);
    return mvcc_fail(m, gen_add_meta(mvcc_active(m), table, key, value, deleted));
}

int mvcc_meta_put(struct mvcc *m,
                  enum backend_table table,
                  struct kvs_view key,
                  struct kvs_view value)
{
    return meta_add(m, table, key, value, false);
}

int mvcc_meta_delete(struct mvcc *m, enum backend_table table, struct kvs_view key)
{
    return meta_add(m, table, key, (struct kvs_view){0}, true);
}

/* The revision of the open transaction's changes; reads at it see them. */
static kvs_revision apply_revision(const struct mvcc *m)
{
    return m->state.revision + 1;
}

/* What a header shows: the new revision as soon as there is a change. */
static kvs_revision apply_header_revision(const struct mvcc *m)
{
    return m->state.revision + (m->apply.n_changes > 0 ? 1 : 0);
}

/* The entry and the record that it replaces determine the new one. The revision of a record stands
 * for its key, and the bytes of its value are not always read. */
static void apply_note_replaced(struct apply *a, const struct record *old)
{
    uint64_t outcome = outcome_add(a->outcome, (uint64_t)old->mod.main);

    outcome = outcome_add(outcome, (uint64_t)old->mod.sub << 32 | old->value.len);
    outcome = outcome_add(outcome, (uint64_t)old->create);
    outcome = outcome_add(outcome, (uint64_t)old->version);
    a->outcome = outcome_add(outcome, (uint64_t)old->lease);
}

static int apply_reserve_event(struct apply *a)
{
    size_t capacity = a->events_capacity > 0 ? a->events_capacity * 2 : 16;
    struct kvs_event *events;

    if (a->swept || a->n_changes < a->events_capacity) {
        return 0;
    }
    events = kvs_realloc(a->events, capacity * sizeof *events);
    if (events == NULL) {
        return KVS_E_NOMEM;
    }
    a->events = events;
    a->events_capacity = capacity;
    return 0;
}

/* Adds the change `r` of a key that was `old` before (NULL: absent). */
static int apply_change(struct mvcc *m, struct record *r, uint64_t hash, const struct record *old)
{
    struct gen_version *v;
    struct kvs_event *event;
    int err = apply_reserve_event(&m->apply);

    if (err != 0) {
        return err;
    }
    r->mod = (struct rev){apply_revision(m), m->apply.n_changes};
    r->prev = old != NULL ? old->mod : (struct rev){0};
    err = gen_add(mvcc_active(m), r, hash, old != NULL ? old->lease : 0, m->apply.owner, &v);
    if (err != 0) {
        return err;
    }
    m->apply.n_changes++;
    m->apply.keys_added += r->tombstone ? -1 : old == NULL;
    if (m->apply.swept) {
        return 0;
    }
    event = &m->apply.events[m->apply.n_changes - 1];
    *event = (struct kvs_event){.type = r->tombstone ? KVS_EVENT_DELETE : KVS_EVENT_PUT,
                                .has_prev = old != NULL};
    record_to_kv(&v->record, &event->kv);
    if (old != NULL) {
        record_to_kv(old, &event->prev_kv);
        event->prev_kv.key = v->record.key;
    }
    return 0;
}

/* Reads as the transaction sees the key. `*ret_old` is NULL or `buffer`. */
static int apply_lookup(struct mvcc *m,
                        struct kvs_view key,
                        uint64_t hash,
                        bool with_value,
                        struct record *buffer,
                        const struct record **ret_old)
{
    int err = view_get(m->view, key, hash, apply_revision(m), with_value, buffer);

    if (err != 0 && err != KVS_E_NOT_FOUND) {
        return err;
    }
    *ret_old = err == 0 ? buffer : NULL;
    return 0;
}

static int write_apply_put(struct mvcc *m,
                           const struct kvs_put_req *req,
                           bool answers,
                           const struct record **ret_old,
                           struct record *buffer)
{
    uint64_t hash = view_hash(m->view, req->key);
    struct record r = {.key = req->key, .value = req->value, .lease = req->lease};
    const struct record *old;
    bool with_value = m->apply.prev_values || req->ignore_value || (answers && req->prev_kv);
    int err = apply_lookup(m, req->key, hash, with_value, buffer, &old);

    if (err != 0) {
        return err;
    }
    if ((req->ignore_value || req->ignore_lease) && old == NULL) {
        return KVS_E_KEY_NOT_FOUND;
    }
    if (old != NULL) {
        apply_note_replaced(&m->apply, old);
    }
    if (req->ignore_value) {
        r.value = old->value;
        m->apply.outcome = checksum64(r.value.data, r.value.len, m->apply.outcome);
    }
    if (req->ignore_lease) {
        r.lease = old->lease;
    }
    r.create = old != NULL ? old->create : apply_revision(m);
    r.version = old != NULL ? old->version + 1 : 1;
    *ret_old = old;
    return apply_change(m, &r, hash, old);
}

/* An answer that exceeds the limit of its arena is given up, and arena.was_full says so. The write
 * goes on, as on members that answer nobody. */
static bool answer_is_too_large(const struct arena *arena, int err)
{
    return err == KVS_E_NOMEM && arena->was_full;
}

int mvcc_txn_put(struct mvcc *m,
                 const struct kvs_put_req *req,
                 struct arena *arena,
                 struct kvs_put_resp *ret_resp)
{
    struct kvs_put_resp resp = {0};
    const struct record *old;
    struct record buffer;
    int err;

    kvs_assert(m->apply.open && req->key.len > 0);
    if (m->failure != 0) {
        return m->failure;
    }
    err = write_apply_put(m, req, ret_resp != NULL, &old, &buffer);
    if (err == 0 && ret_resp != NULL) {
        resp.header.revision = apply_revision(m);
        resp.has_prev = req->prev_kv && old != NULL;
        if (resp.has_prev) {
            record_to_kv(old, &resp.prev_kv);
            err = range_copy_kv(arena, &resp.prev_kv);
        }
        if (answer_is_too_large(arena, err)) {
            resp = (struct kvs_put_resp){0};
            err = 0;
        }
        *ret_resp = resp;
    }
    return mvcc_fail(m, err);
}

/* The live records that a delete names, in key order, in the scratch arena. */
struct victims {
    struct record *records;
    size_t n;
    size_t capacity;
    uint64_t n_all; /* more than n: too many to be kept, they are swept */
};

static int victims_add(struct arena *arena, struct victims *v, const struct record *r)
{
    if (v->n == v->capacity) {
        size_t capacity = v->capacity > 0 ? v->capacity * 2 : 16;
        struct record *records = arena_calloc(arena, capacity, sizeof *records);

        if (records == NULL) {
            return KVS_E_NOMEM;
        }
        if (v->n > 0) {
            memcpy(records, v->records, v->n * sizeof *records);
        }
        v->records = records;
        v->capacity = capacity;
    }
    v->records[v->n++] = *r;
    v->n_all++;
    return 0;
}

static int victims_record(struct mvcc *m, const struct victims *v)
{
    struct mvcc_walk walk = {.kind = WALK_DELETE, .count = v->n_all, .outcome = m->apply.outcome};
    struct arena *arena = &m->apply.records->arena;
    int err = 0;

    if (v->n == v->n_all) {
        walk.keys = arena_calloc(arena, v->n, sizeof *walk.keys);
        err = walk.keys == NULL ? KVS_E_NOMEM : 0;
    }
    for (size_t i = 0; walk.keys != NULL && i < v->n && err == 0; i++) {
        err = arena_copy(arena, v->records[i].key, &walk.keys[i]);
    }
    return err != 0 ? err : walk_record(m, &walk);
}

static int victims_recall(struct mvcc *m, const struct mvcc_walk *walk, struct victims *v)
{
    int err = 0;

    for (size_t i = 0; walk->keys != NULL && i < walk->count && err == 0; i++) {
        struct kvs_view key;
        struct record record;

        /* Events may refer to it after the rehearsal is gone. */
        err = arena_copy(&m->apply.scratch, walk->keys[i], &key);
        if (err == 0) {
            err =
                view_get(m->view, key, view_hash(m->view, key), apply_revision(m), false, &record);
        }
        if (err == 0) {
            err = victims_add(&m->apply.scratch, v, &record);
        }
    }
    v->n_all = walk->count;
    m->apply.outcome = walk->outcome;
    return err == KVS_E_NOT_FOUND ? read_result(m->view->snap->txn, KVS_E_DAMAGED) : err;
}

static int apply_find_victims(struct mvcc *m, const struct kvs_delete_req *req, struct victims *v)
{
    const struct mvcc_walk *known = req->range_end.len > 0 ? walk_recall(m, WALK_DELETE) : NULL;
    size_t max = m->format == MVCC_FORMAT_FIRST ? SIZE_MAX : m->options.sweep_min_keys;
    struct mvcc_iter it;
    struct record record;
    int err;

    if (known != NULL) {
        return victims_recall(m, known, v);
    }
    if (req->range_end.len == 0) {
        err = view_get(m->view, req->key, view_hash(m->view, req->key), apply_revision(m), false,
                       &record);
        if (err == 0) {
            apply_note_replaced(&m->apply, &record);
            return victims_add(&m->apply.scratch, v, &record);
        }
        return err == KVS_E_NOT_FOUND ? 0 : err;
    }
    err = iter_init(&it, m->view, req->key, req->range_end, apply_revision(m));
    if (err != 0) {
        return err;
    }
    mvcc_iter_skip_values(&it);
    it.releases_map = true;
    it.scan.budget = m->apply.budget;
    while (err == 0 && (err = iter_next(&it, &record)) == 0) {
        apply_note_replaced(&m->apply, &record);
        if (v->n < max) {
            err = victims_add(&m->apply.scratch, v, &record);
        } else {
            v->n_all++;
        }
    }
    iter_fini(&it);
    if (err != KVS_E_NOT_FOUND) {
        return err;
    }
    return m->apply.records != NULL ? victims_record(m, v) : 0;
}

static int write_apply_delete(struct mvcc *m, struct victims *v)
{
    for (size_t i = 0; i < v->n; i++) {
        struct record *old = &v->records[i];
        struct record r = {.key = old->key, .tombstone = true};
        int err = m->apply.prev_values ? record_fill(m->view->snap->txn, old) : 0;

        if (err != 0 || (err = apply_change(m, &r, view_hash(m->view, old->key), old)) != 0) {
            return err;
        }
    }
    return 0;
}

static int write_apply_sweep(struct mvcc *m, const struct gen_sweep *sweep)
{
    int err = sweep->count <= UINT32_MAX - m->apply.n_changes
                  ? gen_add_sweep(mvcc_active(m), *sweep)
                  : KVS_E_TOO_LONG;

    if (err == 0) {
        m->apply.n_changes += (uint32_t)sweep->count;
        m->apply.keys_added -= (int64_t)sweep->count;
        m->apply.swept = true;
        m->flush = true; /* until it is stored, ranges walk over all of its keys */
    }
    return err;
}

static int write_sweep_range(struct mvcc *m, const struct kvs_delete_req *req, uint64_t count)
{
    const struct gen_sweep sweep = {
        .begin = req->key,
        .end = view_is_open_end(req->range_end) ? (struct kvs_view){0} : req->range_end,
        .first = {apply_revision(m), m->apply.n_changes},
        .count = count,
    };

    return write_apply_sweep(m, &sweep);
}

/* It walks over all keys, so the lease must have a good share of them. Otherwise the count stays 0.
 */
static int lease_count_swept(struct mvcc *m, struct gen_sweep *sweep)
{
    struct mvcc_iter it;
    int64_t count = 0;
    uint64_t stored;
    int err = lease_keys_estimate(m->view, sweep->lease, m->apply.budget, &stored);

    if (err != 0 || stored <= m->options.sweep_min_keys ||
        stored < backend_count(m->view->snap->txn, BACKEND_CUR) / SWEEP_LEASE_SHARE) {
        return err;
    }
    err = iter_init_swept(&it, m->view, sweep);
    if (err != 0) {
        return err;
    }
    it.scan.budget = m->apply.budget;
    err = iter_count(&it, &count);
    iter_fini(&it);
    sweep->count = (uint64_t)count;
    return err;
}

static int write_sweep_lease(struct mvcc *m, kvs_lease_id lease)
{
    const struct mvcc_walk *known = walk_recall(m, WALK_LEASE);
    struct gen_sweep sweep = {.begin = view_make("", 1),
                              .lease = lease,
                              .first = {apply_revision(m), m->apply.n_changes},
                              .count = known != NULL ? known->count : 0};
    int err = known != NULL ? 0 : lease_count_swept(m, &sweep);

    if (err == 0) {
        err = walk_record(m, &(struct mvcc_walk){.kind = WALK_LEASE, .count = sweep.count});
    }
    return err != 0 || sweep.count == 0 ? err : write_apply_sweep(m, &sweep);
}

int mvcc_txn_sweep_lease(struct mvcc *m, kvs_lease_id lease, bool *ret_swept)
{
    int err = m->failure;

    kvs_assert(m->apply.open && m->apply.n_changes == 0 && lease != 0);
    if (err == 0 && m->format != MVCC_FORMAT_FIRST) {
        err = mvcc_fail(m, write_sweep_lease(m, lease));
    }
    *ret_swept = m->apply.swept;
    return err;
}

/* Before the keys are deleted. */
static int delete_respond(struct mvcc *m,
                          const struct kvs_delete_req *req,
                          struct arena *arena,
                          struct kvs_delete_resp *resp)
{
    const struct kvs_range_req range = {.key = req->key, .range_end = req->range_end};
    struct mvcc_read read = read_internal(m, apply_header_revision(m));
    struct kvs_range_resp found;
    int err = mvcc_range(&read, &range, arena, &found);

    if (err == 0 && (err = range_copy_bytes(arena, &found)) == 0) {
        resp->prev_kvs = found.kvs;
        resp->n_prev_kvs = found.n_kvs;
    }
    return err;
}

int mvcc_txn_delete(struct mvcc *m,
                    const struct kvs_delete_req *req,
                    struct arena *arena,
                    struct kvs_delete_resp *ret_resp)
{
    struct kvs_delete_resp resp = {0};
    struct victims victims = {0};
    bool too_large = false;
    int err;

    kvs_assert(m->apply.open && req->key.len > 0);
    if (m->failure != 0) {
        return m->failure;
    }
    err = apply_find_victims(m, req, &victims);
    if (err == 0 && ret_resp != NULL && req->prev_kv && victims.n_all > 0) {
        err = delete_respond(m, req, arena, &resp);
        too_large = answer_is_too_large(arena, err);
    }
    if (err == 0 || too_large) {
        err = victims.n_all > victims.n ? write_sweep_range(m, req, victims.n_all)
                                        : write_apply_delete(m, &victims);
    }
    if (err == 0 && ret_resp != NULL) {
        resp.header.revision = apply_header_revision(m);
        resp.deleted = (int64_t)victims.n_all;
        *ret_resp = too_large ? (struct kvs_delete_resp){0} : resp;
    }
    return mvcc_fail(m, err);
}

int mvcc_txn_range(struct mvcc *m,
                   const struct kvs_range_req *req,
                   struct arena *arena,
                   struct kvs_range_resp *ret_resp)
{
    struct mvcc_read read = read_internal(m, apply_header_revision(m));
    int err;

    kvs_assert(m->apply.open);
    if (m->failure != 0) {
        return m->failure;
    }
    err = mvcc_range(&read, req, arena, ret_resp);
    if (err == 0) {
        err = range_copy_bytes(arena, ret_resp);
    }
    if (answer_is_too_large(arena, err)) {
        *ret_resp = (struct kvs_range_resp){0};
        err = 0;
    }
    return mvcc_fail(m, err);
}
