/* Merging: the snapshot's scan and the generations' skip lists, in key order. For a key that is in
 * several sources the newest one with a version at or below the revision decides. */
#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "mvcc/index.h"
#include "mvcc/mvcc_int.h"

#define ITER_RELEASE_KEYS    65536
#define ITER_BYTES_AS_RECORD 512

/* From `k` on, the first key inside the range with a version that the iterator may see. */
static void iter_gen_settle(const struct mvcc_iter *it, struct iter_gen *g, struct gen_key *k)
{
    const struct gen_version *version = NULL;

    while (k != NULL && (version = gen_version_before(k, it->until)) == NULL) {
        k = k->next[0];
    }
    if (k != NULL && it->end.len > 0 && view_compare(k->key, it->end) >= 0) {
        k = NULL;
    }
    *g = (struct iter_gen){k, version};
}

static int iter_init_until(struct mvcc_iter *it,
                           const struct mvcc_view *view,
                           struct kvs_view begin,
                           struct kvs_view end,
                           struct rev until)
{
    kvs_revision snap_rev = view->snap->state.revision;

    *it = (struct mvcc_iter){.view = view, .until = until, .end = end};
    for (unsigned i = 0; i < view->n_gens; i++) {
        struct gen *g = view->gens[i];

        /* A generation that is newer than the revision as a whole has nothing to say. */
        if (g->n_versions > 0 && rev_compare(g->versions[0]->record.mod, until) < 0) {
            gen_link(g);
            iter_gen_settle(it, &it->gens[i], gen_seek(g, begin));
        }
        it->has_sweeps = it->has_sweeps || g->n_sweeps > 0;
    }
    return scan_open(&it->scan, view->snap, until.main <= snap_rev ? until.main - 1 : snap_rev,
                     begin, end);
}

int iter_init(struct mvcc_iter *it,
              const struct mvcc_view *view,
              struct kvs_view begin,
              struct kvs_view range_end,
              kvs_revision rev)
{
    kvs_assert(range_end.len > 0);
    return iter_init_until(it, view, begin,
                           view_is_open_end(range_end) ? (struct kvs_view){0} : range_end,
                           (struct rev){rev + 1, 0});
}

int iter_init_read(struct mvcc_iter *it,
                   const struct mvcc_read *r,
                   struct kvs_view begin,
                   struct kvs_view range_end,
                   kvs_revision rev)
{
    int err = iter_init(it, r->view, begin, range_end, rev);

    it->scan.budget = r->budget;
    it->releases_map = r->budget != NULL && r->budget->abandon != NULL;
    return err;
}

int iter_init_swept(struct mvcc_iter *it,
                    const struct mvcc_view *view,
                    const struct gen_sweep *sweep)
{
    int err = iter_init_until(it, view, sweep->begin, sweep->end, sweep->first);

    it->scan.with_values = false;
    it->releases_map = true;
    it->lease = sweep->lease;
    return err;
}

void mvcc_iter_skip_values(struct mvcc_iter *it)
{
    it->scan.with_values = !it->scan.indexed; /* format 1 has one checksum for key and value */
}

void mvcc_iter_use_scratch(struct mvcc_iter *it, struct buf *scratch)
{
    it->scratch = scratch;
}

uint64_t mvcc_iter_spent(const struct mvcc_iter *it)
{
    return it->scan.budget != NULL ? it->scan.budget->spent : 0;
}

void iter_fini(struct mvcc_iter *it)
{
    scan_close(&it->scan);
    kvs_free(it->owned);
    it->owned = NULL;
}

static int iter_fill_scan(struct mvcc_iter *it)
{
    int err;

    if (it->scan_valid || it->scan_ended) {
        return 0;
    }
    if (it->releases_map && ++it->n_scanned % ITER_RELEASE_KEYS == 0) {
        backend_release_map(it->view->snap->backend);
    }
    err = scan_next(&it->scan, &it->scan_record);
    it->scan_valid = err == 0;
    it->scan_ended = err == KVS_E_NOT_FOUND;
    return it->scan_ended ? 0 : err;
}

/* Least key of the generations; -1 if they are exhausted. Of equal keys the newest source's. */
static int iter_least_gen(const struct mvcc_iter *it)
{
    int least = -1;

    for (unsigned i = 0; i < it->view->n_gens; i++) {
        if (it->gens[i].key != NULL &&
            (least < 0 || view_compare(it->gens[i].key->key, it->gens[least].key->key) < 0)) {
            least = (int)i;
        }
    }
    return least;
}

/* Takes the least generation's key, and drops it from the sources that it hides. */
static void iter_take_gen(struct mvcc_iter *it, int least, int scan_order)
{
    struct kvs_view key = it->gens[least].key->key;

    if (scan_order == 0) {
        it->scan_valid = false;
    }
    for (unsigned i = 0; i < it->view->n_gens; i++) {
        struct iter_gen *g = &it->gens[i];

        if (g->key != NULL && view_equal(g->key->key, key)) {
            iter_gen_settle(it, g, g->key->next[0]);
        }
    }
}

static int iter_merge(struct mvcc_iter *it, struct record *ret_record)
{
    for (;;) {
        int least = iter_least_gen(it);
        int err = iter_fill_scan(it);
        int scan_order; /* of the generation's key against the scan's */

        if (err != 0) {
            return err;
        }
        if (least < 0) {
            if (!it->scan_valid) {
                return KVS_E_NOT_FOUND;
            }
            scan_order = 1;
        } else {
            scan_order =
                it->scan_valid ? view_compare(it->gens[least].key->key, it->scan_record.key) : -1;
        }
        if (scan_order > 0) {
            *ret_record = it->scan_record;
            it->scan_valid = false;
            return 0;
        }
        if ((err = budget_spend(it->scan.budget, 1)) != 0) {
            return err;
        }
        *ret_record = it->gens[least].version->record;
        iter_take_gen(it, least, scan_order);
        if (!ret_record->tombstone) {
            return 0;
        }
    }
}

static int iter_live(struct mvcc_iter *it, struct record *ret_record)
{
    int err;

    do {
        err = iter_merge(it, ret_record);
    } while (err == 0 && ((it->lease != 0 && ret_record->lease != it->lease) ||
                          (it->has_sweeps && view_swept(it->view, ret_record, it->until))));
    return err;
}

/* Few at first: many ranges have a small limit. */
static int iter_look_ahead(struct mvcc_iter *it)
{
    size_t want = it->n_ahead < BACKEND_LOCATE_MAX / 2 ? 2 * it->n_ahead + 2 : BACKEND_LOCATE_MAX;
    int err = 0;

    it->ahead_at = 0;
    it->n_ahead = 0;
    while (it->n_ahead < want && (err = iter_live(it, &it->ahead[it->n_ahead])) == 0) {
        it->n_ahead++;
    }
    if (it->n_ahead > 0) {
        records_locate(it->view->snap->txn, it->ahead, it->n_ahead, it->scratch, it->places);
    }
    return err == KVS_E_NOT_FOUND && it->n_ahead > 0 ? 0 : err;
}

int iter_next(struct mvcc_iter *it, struct record *ret_record)
{
    struct backend_txn *txn = it->view->snap->txn;
    bool fills = it->scan.indexed && it->scan.with_values && !it->scan.count_only;
    int err;

    if (it->ahead_at == it->n_ahead) {
        err = fills ? iter_look_ahead(it) : iter_live(it, ret_record);
        if (err != 0 || !fills) {
            return err == 0 ? 0 : read_result(txn, err);
        }
    }
    *ret_record = it->ahead[it->ahead_at++];
    if (!fills ||
        (err = budget_spend(it->scan.budget, ret_record->value.len / ITER_BYTES_AS_RECORD)) != 0) {
        return fills ? err : 0;
    }
    return record_fill_at(txn, ret_record, it->places[it->ahead_at - 1]);
}

int iter_count(struct mvcc_iter *it, int64_t *ret_count)
{
    struct record record;
    int64_t count = 0;
    int err;

    it->scan.count_only = true;
    it->releases_map = true;
    while ((err = iter_next(it, &record)) == 0) {
        count++;
    }
    if (err != KVS_E_NOT_FOUND) {
        return err;
    }
    *ret_count = count;
    return 0;
}

/* A range that names one key, as one with an end: [key, key + '\0'). */
static int iter_copy_range(struct mvcc_iter *it,
                           struct kvs_view key,
                           struct kvs_view range_end,
                           struct kvs_view *ret_begin,
                           struct kvs_view *ret_end)
{
    size_t end_len = range_end.len > 0 ? range_end.len : key.len + 1;
    char *copy = kvs_malloc(key.len + end_len);

    if (copy == NULL) {
        return KVS_E_NOMEM;
    }
    memcpy(copy, key.data, key.len);
    if (range_end.len > 0) {
        memcpy(copy + key.len, range_end.data, range_end.len);
    } else {
        memcpy(copy + key.len, key.data, key.len);
        copy[key.len + key.len] = '\0';
    }
    it->owned = copy;
    *ret_begin = view_make(copy, key.len);
    *ret_end = view_make(copy + key.len, end_len);
    return 0;
}

int mvcc_iter_open(struct mvcc_read *r,
                   struct kvs_view key,
                   struct kvs_view range_end,
                   kvs_revision rev,
                   struct mvcc_iter **ret_iter)
{
    struct mvcc_iter *it;
    struct mvcc_iter copied = {0};
    struct kvs_view begin;
    struct kvs_view end;
    kvs_revision at;
    int err = read_revision(r, rev, &at);

    if (err != 0) {
        return err;
    }
    it = kvs_malloc(sizeof *it);
    if (it == NULL) {
        return KVS_E_NOMEM;
    }
    err = iter_copy_range(&copied, key, range_end, &begin, &end);
    if (err == 0) {
        err = iter_init_read(it, r, begin, end, at);
    }
    if (err != 0) {
        kvs_free(copied.owned);
        kvs_free(it);
        return err;
    }
    it->owned = copied.owned;
    *ret_iter = it;
    return 0;
}

int mvcc_iter_next(struct mvcc_iter *it, struct kvs_kv *ret_kv)
{
    struct record record;
    int err = iter_next(it, &record);

    if (err == 0) {
        record_to_kv(&record, ret_kv);
    }
    return err;
}

void mvcc_iter_close(struct mvcc_iter *it)
{
    if (it != NULL) {
        iter_fini(it);
        kvs_free(it);
    }
}
