#include "mvcc/remains.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/view.h"
#include "mvcc/index.h"
#include "mvcc/mvcc_int.h"

/* Not text. A later value that equals its stand-in would count as lost, which is the safe error. */
#define STAND_IN 0xf7

/* A record of the history or of the index. */
struct version {
    struct kvs_view key;
    struct rev mod;
    struct rev parent;
    const struct carved *record;
    uint32_t value_len;
    bool tombstone;
    bool parent_is_deletion;
};

/* The versions of one key, newest first. */
struct versions {
    const struct version *begin;
    const struct version *end;
};

struct kept {
    struct rev mod;
    const struct carved *record;
};

static void items_sort(struct buf *items, size_t size, int (*compare)(const void *, const void *))
{
    if (items->len > size) {
        qsort(items->data, items->len / size, size, compare);
    }
}

/* ---- reading ---- */

static int
record_decode(struct remains *r, const struct carved *c, struct record *ret, struct links *links)
{
    struct kvs_view value;
    struct rev rev;
    int err = carve_value(r->carve, c, &value);

    if (err != 0) {
        return err;
    }
    if (c->table == BACKEND_CUR) {
        return index_decode_newest(c->key, value, ret);
    }
    err = record_rev_decode(c->key, &rev);
    return err != 0 ? err : version_decode(rev, value, ret, links);
}

static int versions_read(struct remains *r, enum backend_table table)
{
    size_t n;
    const struct carved *all = carve_table(r->carve, table, &n);

    for (size_t i = 0; i < n; i++) {
        struct links links = {0};
        struct record record;
        struct version v;
        int err;

        if (all[i].broken) {
            continue;
        }
        err = record_decode(r, &all[i], &record, &links);
        if (err != 0) {
            return err;
        }
        v = (struct version){.key = record.key,
                             .mod = record.mod,
                             .parent = links.parent,
                             .record = &all[i],
                             .value_len = (uint32_t)record.value.len,
                             .tombstone = record.tombstone,
                             .parent_is_deletion = links.parent_is_deletion};
        if (v.key.data != all[i].key.data && arena_copy(&r->keys, record.key, &v.key) != 0) {
            return KVS_E_NOMEM;
        }
        buf_append(&r->versions, &v, sizeof v);
        r->revision = v.mod.main > r->revision ? v.mod.main : r->revision;
    }
    return r->versions.failed ? KVS_E_NOMEM : 0;
}

static int version_compare(const void *left, const void *right)
{
    const struct version *a = left;
    const struct version *b = right;
    int order = view_compare(a->key, b->key);

    return order != 0 ? order : rev_compare(b->mod, a->mod);
}

static int states_read(struct remains *r)
{
    size_t n;
    const struct carved *all = carve_table(r->carve, BACKEND_META, &n);

    for (size_t i = 0; i < n; i++) {
        struct remains_state state = {.record = &all[i]};
        struct kvs_view value;
        int err;

        if (all[i].broken || !view_equal_str(all[i].key, "applied")) {
            continue;
        }
        if ((err = carve_value(r->carve, &all[i], &value)) != 0 ||
            (err = state_decode(value, &state.is)) != 0) {
            return err;
        }
        if (state.is.index > 0) { /* else it was still being loaded */
            buf_append(&r->states, &state, sizeof state);
        }
    }
    return r->states.failed ? KVS_E_NOMEM : 0;
}

static int state_compare(const void *left, const void *right)
{
    const struct remains_state *a = left;
    const struct remains_state *b = right;

    if (a->is.index != b->is.index) {
        return a->is.index < b->is.index ? 1 : -1;
    }
    if (a->is.revision != b->is.revision) {
        return a->is.revision < b->is.revision ? 1 : -1;
    }
    return b->record->live - a->record->live;
}

int remains_read(struct remains *r, const char *path)
{
    int err;

    if ((err = carve_open(path, &r->carve)) != 0 || (err = states_read(r)) != 0 ||
        (err = versions_read(r, BACKEND_HIST)) != 0 || (err = versions_read(r, BACKEND_CUR)) != 0) {
        return err;
    }
    items_sort(&r->states, sizeof(struct remains_state), state_compare);
    items_sort(&r->versions, sizeof(struct version), version_compare);
    return 0;
}

void remains_fini(struct remains *r)
{
    carve_close(r->carve);
    buf_fini(&r->states);
    buf_fini(&r->versions);
    buf_fini(&r->lost);
    buf_fini(&r->uncertain);
    buf_fini(&r->kept);
    arena_fini(&r->keys);
}

/* ---- planning ---- */

static const struct version *
newest_live(struct versions of, enum backend_table table, kvs_revision until)
{
    for (const struct version *v = of.begin; v < of.end; v++) {
        if (v->record->live && v->record->table == table && v->mod.main <= until) {
            return v;
        }
    }
    return NULL;
}

/* Moves `of` on to that record of the history. */
static const struct version *history_find(struct versions *of, struct rev rev, bool tombstone)
{
    for (; of->begin < of->end && rev_compare(of->begin->mod, rev) >= 0; of->begin++) {
        const struct version *v = of->begin;

        if (v->record->table == BACKEND_HIST && rev_equal(v->mod, rev) &&
            v->tombstone == tombstone) {
            return v;
        }
    }
    return NULL;
}

static void note_key(struct buf *to, const struct version *v)
{
    const struct remains_key key = {v->key, v->mod.main, v->value_len};

    buf_append(to, &key, sizeof key);
}

/* NULL: the state has no such key, as far as is known. */
static const struct version *
plan_newest(struct remains *r, struct versions of, const struct state_record *state)
{
    const struct version *v = newest_live(of, BACKEND_CUR, INT64_MAX);
    const struct version *in_history = newest_live(of, BACKEND_HIST, state->revision);
    bool is_live = v != NULL || in_history != NULL;

    if (r->proofs[BACKEND_HIST] == CARVE_WHOLE) {
        return in_history;
    }
    if (v == NULL ? r->proofs[BACKEND_CUR] == CARVE_WHOLE
                  : r->proofs[BACKEND_CUR] != CARVE_UNPROVEN && v->mod.main <= state->revision) {
        return v;
    }
    r->has_all_keys = false;
    for (v = of.begin; v < of.end && v->mod.main > state->revision;) {
        v++;
    }
    if (v == of.end || (!is_live && v->mod.main < state->compact)) {
        return NULL; /* what compaction has left on free pages */
    }
    if (!v->tombstone) {
        note_key(&r->uncertain, v);
    }
    return v;
}

/* Keeps what a compaction to state->compact keeps, back to the first version that is missing. */
static void plan_key(struct remains *r, struct versions of, const struct state_record *state)
{
    const struct version *v = plan_newest(r, of, state);
    const struct version *next;

    if (v == NULL || (v->tombstone && v->mod.main < state->compact)) {
        return;
    }
    next = history_find(&of, v->mod, v->tombstone);
    if (next == NULL) { /* the index has everything but the value and the parent */
        buf_append(&r->kept, &(struct kept){v->mod, v->record}, sizeof(struct kept));
        if (v->value_len > 0) {
            note_key(&r->lost, v);
        }
    }
    for (; next != NULL; next = history_find(&of, v->parent, v->parent_is_deletion)) {
        v = next;
        buf_append(&r->kept, &(struct kept){v->mod, v->record}, sizeof(struct kept));
        if (v->parent.main == 0 || (v->parent.main < state->compact &&
                                    (v->mod.main <= state->compact || v->parent_is_deletion))) {
            return;
        }
    }
    if (v->mod.main > r->floor && v->mod.main > state->compact) {
        r->floor = v->mod.main;
    }
}

int remains_plan(struct remains *r, const struct remains_state *state)
{
    const struct version *all = (void *)r->versions.data;
    size_t n = r->versions.len / sizeof *all;
    int err = carve_prove(r->carve, state->record, r->proofs);

    r->has_all_keys =
        r->proofs[BACKEND_HIST] == CARVE_WHOLE || r->proofs[BACKEND_CUR] == CARVE_WHOLE;
    r->floor = 0;
    buf_clear(&r->lost);
    buf_clear(&r->uncertain);
    buf_clear(&r->kept);
    for (size_t begin = 0, end = 0; err == 0 && begin < n; begin = end) {
        while (end < n && view_equal(all[end].key, all[begin].key)) {
            end++;
        }
        plan_key(r, (struct versions){all + begin, all + end}, &state->is);
    }
    return r->lost.failed || r->uncertain.failed || r->kept.failed ? KVS_E_NOMEM : err;
}

/* ---- loading ---- */

int remains_store(struct mvcc *m, struct backend_inline *device, bool always)
{
    if (!always && gen_bytes(mvcc_active(m)) < m->options.freeze_bytes) {
        return 0;
    }
    mvcc_flush(m);
    backend_inline_drain(device);
    return mvcc_failure(m) != 0 || mvcc_is_clean(m) ? mvcc_failure(m) : KVS_E_NOMEM;
}

static int kept_compare(const void *left, const void *right)
{
    return rev_compare(((const struct kept *)left)->mod, ((const struct kept *)right)->mod);
}

static int load_version(struct remains *r, const struct carved *c, struct mvcc *to)
{
    struct mvcc_change change;
    struct record record;
    struct links links;
    BUF(stand_in);
    int err = record_decode(r, c, &record, &links);

    if (err != 0) {
        return err;
    }
    if (record.bare) {
        if (buf_reserve(&stand_in, record.value.len + 1) == NULL) {
            return KVS_E_NOMEM;
        }
        record.value.data = memset(stand_in.data, STAND_IN, record.value.len);
    }
    change = (struct mvcc_change){.sub = record.mod.sub, .deleted = record.tombstone};
    record_to_kv(&record, &change.kv);
    return mvcc_load(to, &change);
}

int remains_load(struct remains *r, struct mvcc *to, struct backend_inline *device)
{
    const struct kept *all = (void *)r->kept.data;
    int err = 0;

    items_sort(&r->kept, sizeof *all, kept_compare);
    for (size_t i = 0; err == 0 && i < r->kept.len / sizeof *all; i++) {
        err = all[i].mod.main > mvcc_revision(to) ? remains_store(to, device, false) : 0;
        if (err == 0) {
            err = load_version(r, all[i].record, to);
        }
    }
    return err;
}

int remains_is_lost(struct mvcc *m,
                    const struct remains_key *lost,
                    kvs_revision rev,
                    bool *ret_lost)
{
    struct mvcc_read read;
    struct kvs_kv kv;
    int err;

    mvcc_read_begin(m, &read);
    err = mvcc_get(&read, lost->key, rev, &kv);
    *ret_lost = err == 0 && kv.value.len == lost->value_len;
    for (size_t i = 0; *ret_lost && i < kv.value.len; i++) {
        *ret_lost = ((const uint8_t *)kv.value.data)[i] == STAND_IN;
    }
    mvcc_read_end(&read);
    return err == KVS_E_NOT_FOUND ? 0 : err;
}

void remains_compact(struct mvcc *m, kvs_revision rev)
{
    kvs_assert(rev > m->state.compact && rev <= m->state.revision);
    m->state.compact = rev;
    mvcc_active(m)->dirty = true;
}
