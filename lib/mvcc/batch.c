/* The index goes first, in key order, so that each of its pages is written once; it tells the links
 * of the versions, which are then appended to the history. */
#include "mvcc/batch.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "mvcc/dbkey.h"
#include "mvcc/mvcc_int.h"

/* A key's record in the index while it is changed. */
struct slot {
    struct dbkey dbkey;
    struct index_entry entry; /* zero: there is none */
    kvs_lease_id stored_lease;
};

/* The versions [begin, end) of a generation, between two sweeps. */
struct run {
    const struct gen *gen;
    size_t begin;
    size_t end;
    struct links *links; /* of each */
    uint32_t *chain;     /* room for the positions of one key's versions */
};

int batch_begin(struct batch *b)
{
    buf_init(&b->scratch);
    return backend_write_begin(b->backend, &b->txn);
}

int batch_end(struct batch *b, int err)
{
    buf_fini(&b->scratch);
    if (err != 0) {
        backend_end(b->txn);
        return err;
    }
    return backend_commit(b->txn);
}

int batch_step(struct batch *b)
{
    int err = backend_commit(b->txn);

    b->txn = NULL;
    backend_release_map(b->backend);
    return err != 0 ? err : backend_write_begin(b->backend, &b->txn);
}

static bool slot_is_live(const struct slot *s)
{
    return s->entry.newest.mod.main != 0 && !s->entry.newest.tombstone;
}

static int slot_load(struct batch *b, struct kvs_view key, struct slot *s)
{
    struct kvs_view value = {0};
    int err = dbkey_assign(b->txn, key, &s->dbkey);

    s->entry.newest = (struct record){0};
    s->entry.n_skips = 0;
    if (err == 0 && (err = backend_get(b->txn, BACKEND_CUR, s->dbkey.view, &value)) == 0) {
        err = index_decode(s->dbkey.view, value, &s->entry);
    }
    s->stored_lease = s->entry.newest.lease;
    b->n_live -= slot_is_live(s);
    return err == KVS_E_NOT_FOUND ? 0 : err;
}

static int slot_advance(struct batch *b, struct slot *s, const struct record *r, struct links *ret)
{
    struct rev live = slot_is_live(s) ? s->entry.newest.mod : (struct rev){0};

    if (!b->migrates && !rev_equal(live, r->prev)) {
        return backend_damaged(b->txn, "the index has changed since it was read");
    }
    index_advance(&s->entry, r, b->compact, ret);
    return 0;
}

static int slot_store(struct batch *b, const struct slot *s)
{
    int err;

    if (s->entry.newest.mod.main == 0) {
        err = backend_delete(b->txn, BACKEND_CUR, s->dbkey.view);
    } else {
        buf_clear(&b->scratch);
        index_encode(&s->entry, s->dbkey.view, &b->scratch);
        err = b->scratch.failed
                  ? KVS_E_NOMEM
                  : backend_put(b->txn, BACKEND_CUR, s->dbkey.view, buf_view(&b->scratch));
    }
    b->n_live += slot_is_live(s);
    return err != 0
               ? err
               : lease_keys_move(b->txn, s->dbkey.view, s->stored_lease, s->entry.newest.lease);
}

static int version_append(struct batch *b, const struct record *r, const struct links *links)
{
    uint8_t key[RECORD_REV_BYTES];

    buf_clear(&b->scratch);
    version_encode(r, links, &b->scratch);
    record_rev_encode(r->mod, key);
    return b->scratch.failed ? KVS_E_NOMEM
                             : backend_append(b->txn, BACKEND_HIST, view_make(key, sizeof key),
                                              buf_view(&b->scratch));
}

/* ---- versions ---- */

enum { RUN_PREFETCH_BYTES = 320 };

static int run_key(struct batch *b, const struct run *run, const struct gen_key *k)
{
    struct slot slot;
    size_t n = 0;
    int err;

    for (const struct gen_version *v = k->newest; v != NULL && v->at >= run->begin; v = v->older) {
        if (v->at < run->end) {
            run->chain[n++] = (uint32_t)(v->at - run->begin);
        }
    }
    if (n == 0) {
        return 0;
    }
    err = slot_load(b, k->key, &slot);
    while (err == 0 && n-- > 0) {
        err = slot_advance(b, &slot, &run->gen->versions[run->begin + run->chain[n]]->record,
                           &run->links[run->chain[n]]);
    }
    return err != 0 ? err : slot_store(b, &slot);
}

/* Another thread has written the generation, in another order. A key's bytes and its first version
 * follow it in memory. GCC drops calls of a function that only prefetches. */
__attribute__((always_inline)) static inline void run_prefetch(const void *from, size_t len)
{
    for (size_t at = 0; from != NULL && at < len && at < RUN_PREFETCH_BYTES; at += 64) {
        __builtin_prefetch((const char *)from + at);
    }
}

static int run_write(struct batch *b, const struct gen *g, size_t begin, size_t end)
{
    struct run run = {g, begin, end, NULL, NULL};
    int err;

    if (begin == end) {
        return 0;
    }
    run.links = kvs_calloc(end - begin, sizeof *run.links);
    run.chain = kvs_malloc((end - begin) * sizeof *run.chain);
    err = run.links != NULL && run.chain != NULL ? 0 : KVS_E_NOMEM;
    for (const struct gen_key *k = g->head[0]; err == 0 && k != NULL; k = k->next[0]) {
        run_prefetch(k->next[0], RUN_PREFETCH_BYTES);
        err = run_key(b, &run, k);
    }
    for (size_t i = begin; err == 0 && i < end; i++) {
        if (i + 1 < end) {
            run_prefetch(g->versions[i + 1]->record.value.data,
                         g->versions[i + 1]->record.value.len);
        }
        err = version_append(b, &g->versions[i]->record, &run.links[i - begin]);
    }
    kvs_free(run.chain);
    kvs_free(run.links);
    return err;
}

/* ---- sweeps ---- */

/* The next live keys of the range. They are copied: writes move them. */
static int sweep_gather(struct batch *b,
                        const struct gen_sweep *s,
                        struct kvs_view begin,
                        struct arena *arena,
                        struct kvs_view *keys,
                        size_t *ret_n)
{
    const struct snap newest = {.txn = b->txn, .state.revision = INT64_MAX};
    struct record record;
    struct scan scan;
    int err = scan_open(&scan, &newest, INT64_MAX, begin, s->end);

    *ret_n = 0;
    if (err != 0) {
        return err;
    }
    while (err == 0 && *ret_n < b->step_keys && arena->used_bytes < b->step_keys * 32 &&
           (err = scan_next(&scan, &record)) == 0) {
        if (s->lease == 0 || record.lease == s->lease) {
            err = arena_copy(arena, record.key, &keys[(*ret_n)++]);
        }
    }
    scan_close(&scan);
    return err == KVS_E_NOT_FOUND ? 0 : err;
}

static int sweep_key(struct batch *b, struct kvs_view key, struct rev rev)
{
    struct record r = {.key = key, .mod = rev, .tombstone = true};
    struct links links;
    struct slot slot;
    int err = slot_load(b, key, &slot);

    r.prev = slot.entry.newest.mod;
    if (err != 0 || (err = slot_advance(b, &slot, &r, &links)) != 0 ||
        (err = slot_store(b, &slot)) != 0) {
        return err;
    }
    return version_append(b, &r, &links);
}

static int sweep_steps(struct batch *b, const struct gen_sweep *s, struct kvs_view *keys)
{
    struct kvs_view begin = s->begin;
    struct arena arena;
    BUF(last);
    uint64_t done = 0;
    size_t n = 0;
    int err;

    arena_init(&arena, 0);
    while ((err = sweep_gather(b, s, begin, &arena, keys, &n)) == 0 && n > 0) {
        for (size_t i = 0; err == 0 && i < n; i++, done++) {
            err = sweep_key(b, keys[i], (struct rev){s->first.main, s->first.sub + (uint32_t)done});
        }
        buf_clear(&last);
        buf_append_view(&last, keys[n - 1]);
        begin = buf_view(&last);
        arena_fini(&arena);
        err = err == 0 && last.failed ? KVS_E_NOMEM : err;
        if (err != 0 || (done < s->count && (err = batch_step(b)) != 0)) {
            break;
        }
    }
    arena_fini(&arena);
    return err != 0 || done == s->count
               ? err
               : backend_damaged(b->txn, "the index has changed since it was read");
}

static int sweep_write(struct batch *b, const struct gen_sweep *s)
{
    struct kvs_view *keys = kvs_malloc(b->step_keys * sizeof *keys);
    int err = keys != NULL ? sweep_steps(b, s, keys) : KVS_E_NOMEM;

    kvs_free(keys);
    return err;
}

int batch_write(struct batch *b, const struct gen *g)
{
    size_t at = 0;
    int err = 0;

    kvs_assert(g->pending == NULL && g->n_versions <= UINT32_MAX);
    for (size_t i = 0; err == 0 && i < g->n_sweeps; i++) {
        err = run_write(b, g, at, g->sweeps[i].at);
        at = g->sweeps[i].at;
        if (err == 0) {
            err = sweep_write(b, &g->sweeps[i]);
        }
    }
    return err != 0 ? err : run_write(b, g, at, g->n_versions);
}

/* ---- after a crash between two steps ---- */

/* The last version of the history, if it is above `revision`; else KVS_E_NOT_FOUND. */
static int undo_find(struct batch *b, kvs_revision revision, struct record *r, struct links *links)
{
    struct backend_cursor *c;
    struct kvs_view key = {0};
    struct kvs_view value = {0};
    struct rev rev;
    int err = backend_cursor_open(b->txn, BACKEND_HIST, &c);

    if (err != 0) {
        return err;
    }
    err = backend_last(c, &key, &value);
    backend_cursor_close(c);
    if (err != 0 || (err = record_rev_decode(key, &rev)) != 0) {
        return err;
    }
    return rev.main > revision ? version_decode(rev, value, r, links) : KVS_E_NOT_FOUND;
}

/* The history is changed last: until then the views into it hold. */
static int undo_version(struct batch *b, const struct record *r, const struct links *links)
{
    uint8_t key[RECORD_REV_BYTES];
    struct links unused;
    struct slot slot;
    int err = slot_load(b, r->key, &slot);

    if (err == 0 && !rev_equal(slot.entry.newest.mod, r->mod)) {
        err = backend_damaged(b->txn, "the index does not match the history");
    }
    slot.entry.n_skips = 0;
    slot.entry.newest = (struct record){0};
    if (err == 0 && links->parent.main != 0) {
        err = version_read(b->txn, links->parent, &slot.entry.newest, &unused);
    }
    if (err == 0) {
        err = slot_store(b, &slot);
    }
    record_rev_encode(r->mod, key);
    return err != 0 ? err : backend_delete(b->txn, BACKEND_HIST, view_make(key, sizeof key));
}

int batch_roll_back(struct batch *b, kvs_revision revision)
{
    struct links links;
    struct record r;
    int err;

    for (size_t n = 1; (err = undo_find(b, revision, &r, &links)) == 0; n++) {
        if ((err = undo_version(b, &r, &links)) != 0 ||
            (n % b->step_keys == 0 && (err = batch_step(b)) != 0)) {
            return err;
        }
    }
    return err == KVS_E_NOT_FOUND ? 0 : err;
}
