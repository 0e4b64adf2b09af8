#include "mvcc/rehearsal.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "mvcc/mvcc_int.h"

/* --- probes --- */

struct mvcc_budget mvcc_probe_budget(const struct mvcc *m)
{
    return (struct mvcc_budget){.left =
                                    m->format == MVCC_FORMAT_FIRST ? 0 : m->options.sweep_min_keys};
}

static int probe_walk(struct mvcc *m,
                      struct kvs_view key,
                      struct kvs_view range_end,
                      struct kvs_view prefix,
                      struct mvcc_budget *budget)
{
    struct mvcc_read read = read_internal(m, m->state.revision);
    struct mvcc_iter it;
    struct record record;
    int err;

    read.budget = budget;
    err = iter_init_read(&it, &read, key, range_end, read.revision);
    if (err != 0) {
        return mvcc_fail(m, err);
    }
    mvcc_iter_skip_values(&it);
    do {
        err = iter_next(&it, &record);
    } while (err == 0 && view_has_prefix(record.key, prefix));
    iter_fini(&it);
    return err == KVS_E_NOT_FOUND ? 0 : mvcc_fail(m, err);
}

int mvcc_probe_range(struct mvcc *m,
                     struct kvs_view key,
                     struct kvs_view range_end,
                     struct mvcc_budget *budget)
{
    return range_end.len == 0 ? 0 : probe_walk(m, key, range_end, (struct kvs_view){0}, budget);
}

int mvcc_probe_prefix(struct mvcc *m, struct kvs_view prefix, struct mvcc_budget *budget)
{
    const struct kvs_view unbounded = view_make("", 1);

    return probe_walk(m, prefix.len > 0 ? prefix : unbounded, unbounded, prefix, budget);
}

int mvcc_probe_lease(struct mvcc *m, kvs_lease_id lease, struct mvcc_budget *budget)
{
    uint64_t n_keys;

    return mvcc_fail(m, lease_keys_estimate(m->view, lease, budget, &n_keys));
}

/* --- the stand-in --- */

struct stand_in {
    struct mvcc store;
    struct mvcc_view view; /* owns only its first generation */
};

/* A generation that is shared may have gone on beyond the read's revision. */
static int stand_in_copy(struct mvcc_view *view, const struct gen *from, kvs_revision revision)
{
    int err = 0;

    for (size_t i = 0; i < from->n_sweeps && err == 0; i++) {
        if (from->sweeps[i].first.main <= revision) {
            err = gen_add_sweep(view->gens[0], from->sweeps[i]);
        }
    }
    if (err != 0) {
        return err;
    }
    return view_share_versions(view, from->versions, gen_version_lower_bound(from, revision + 1));
}

int mvcc_stand_in_open(const struct mvcc_read *r, struct mvcc_walks *walks, struct mvcc **ret_store)
{
    struct stand_in *s = kvs_calloc(1, sizeof *s);
    struct mvcc *m;
    int err = KVS_E_NOMEM;

    if (s == NULL) {
        return err;
    }
    m = &s->store;
    m->options = r->store->options;
    m->format = backend_has_sums(r->view->snap->txn) ? MVCC_FORMAT_OWN : MVCC_FORMAT_FIRST;
    m->state.revision = r->revision;
    m->state.compact = r->compact_revision;
    m->view = &s->view;
    m->apply.budget = r->budget;
    m->apply.records = walks;
    s->view = *r->view;
    s->view.gens[0] = gen_new();
    if (s->view.gens[0] != NULL) {
        err = stand_in_copy(&s->view, r->view->gens[0], r->revision);
    }
    if (err != 0) {
        mvcc_stand_in_close(m);
        return err;
    }
    *ret_store = m;
    return 0;
}

void mvcc_stand_in_close(struct mvcc *m)
{
    kvs_assert(m->apply.records != NULL);
    gen_unref(mvcc_active(m));
    count_cache_fini(&m->counts);
    arena_fini(&m->apply.scratch);
    kvs_free(m->apply.events);
    kvs_free(container_of(m, struct stand_in, store));
}

/* --- results of walks --- */

void mvcc_recall_walks(struct mvcc *m, const struct mvcc_walks *walks)
{
    m->apply.recalls = walks != NULL ? walks->first : NULL;
}

int walk_record(struct mvcc *m, const struct mvcc_walk *walk)
{
    struct mvcc_walks *walks = m->apply.records;
    struct mvcc_walk *kept;

    if (walks == NULL) {
        return 0;
    }
    kept = arena_alloc(&walks->arena, sizeof *kept);
    if (kept == NULL) {
        return KVS_E_NOMEM;
    }
    *kept = *walk;
    if (walks->last == NULL) {
        walks->first = kept;
    } else {
        walks->last->next = kept;
    }
    walks->last = kept;
    return 0;
}

const struct mvcc_walk *walk_recall(struct mvcc *m, enum walk_kind kind)
{
    const struct mvcc_walk *walk = m->apply.recalls;

    if (walk != NULL) {
        kvs_assert(walk->kind == kind);
        m->apply.recalls = walk->next;
    }
    return walk;
}
