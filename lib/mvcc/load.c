/* Filling an empty store with another one's history: changes come with the revisions that they
 * have there, and go the way of all writes, through the active generation. */
#include "base/assert.h"
#include "mvcc/mvcc_int.h"

/* Revisions and versions need room to count on. mvcc_skip stops at half the range, and no store
 * gets this far from there, so a larger number is damage. */
#define LOAD_COUNT_MAX (INT64_MAX / 4 * 3)

static bool load_plausible(const struct mvcc *m, const struct mvcc_change *c)
{
    const struct gen *g = mvcc_active(m);
    struct rev last = g->n_versions > 0 ? g->versions[g->n_versions - 1]->record.mod
                                        : (struct rev){m->stored.revision, UINT32_MAX};
    const struct kvs_kv *kv = &c->kv;

    return kv->key.len > 0 && kv->key.len <= UINT32_MAX && kv->value.len <= UINT32_MAX &&
           rev_compare((struct rev){kv->mod_revision, c->sub}, last) > 0 &&
           kv->mod_revision <= LOAD_COUNT_MAX && kv->version <= LOAD_COUNT_MAX &&
           (c->deleted || (kv->version > 0 && kv->create_revision > 0 &&
                           kv->create_revision <= kv->mod_revision));
}

int mvcc_load(struct mvcc *m, const struct mvcc_change *c)
{
    const struct kvs_kv *kv = &c->kv;
    uint64_t hash = view_hash(m->view, kv->key);
    struct record r = {.key = kv->key, .mod = {kv->mod_revision, c->sub}, .tombstone = c->deleted};
    struct record old = {0};
    struct gen_version *v;
    int err;

    kvs_assert(!m->apply.open && m->state.index == 0);
    if (!load_plausible(m, c)) {
        return KVS_E_DAMAGED;
    }
    if (!c->deleted) {
        r.value = kv->value;
        r.create = kv->create_revision;
        r.version = kv->version;
        r.lease = kv->lease;
    }
    err = view_get(m->view, kv->key, hash, kv->mod_revision, false, &old);
    if (err != 0 && err != KVS_E_NOT_FOUND) {
        return mvcc_fail(m, err);
    }
    if (err == KVS_E_NOT_FOUND) {
        old = (struct record){0}; /* not a deletion that was found there */
    }
    r.prev = old.mod;
    err = gen_add(mvcc_active(m), &r, hash, old.lease, NULL, &v);
    if (err == 0) {
        m->state.revision = r.mod.main;
        mvcc_active(m)->dirty = true;
    }
    return mvcc_fail(m, err);
}

int mvcc_load_end(struct mvcc *m, kvs_revision revision, kvs_revision compact_revision)
{
    kvs_assert(!m->apply.open && m->state.index == 0);
    if (revision < m->state.revision || revision > LOAD_COUNT_MAX || compact_revision > revision) {
        return KVS_E_DAMAGED;
    }
    m->state.revision = revision;
    m->state.compact = compact_revision > 0 ? compact_revision : -1;
    mvcc_active(m)->dirty = true;
    return 0;
}

int mvcc_skip(struct mvcc *m, kvs_revision amount)
{
    kvs_assert(!m->apply.open && amount >= 0);
    if (amount > INT64_MAX / 2 - m->state.revision) {
        return KVS_E_INVALID;
    }
    m->state.revision += amount;
    m->state.compact = m->state.revision;
    mvcc_active(m)->dirty = true;
    return 0;
}
