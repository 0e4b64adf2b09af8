/* A read that another thread can use while the loop goes on applying.
 *
 * A view's frozen generation never changes, so it is shared. Its snapshot gets a second reader,
 * since a reader caches pages. Of a generation that still grows, the loop copies only the list of
 * versions, and the other thread builds its own index over them. */
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "mvcc/mvcc_int.h"

struct mvcc_detached {
    struct mvcc *store;
    struct mvcc_read read;
    struct mvcc_view view;
    struct snap snap;
    struct count_cache counts;
    struct gen *own; /* takes the place of the growing generation; NULL: there is none */
    struct gen_version **versions;
    size_t n_versions;
};

static int detach_growing(struct mvcc_detached *d, const struct gen *g)
{
    int err = 0;

    d->n_versions = gen_version_lower_bound(g, d->read.revision + 1);
    d->versions = kvs_calloc(d->n_versions + 1, sizeof(struct gen_version *));
    d->own = gen_new();
    if (d->versions == NULL || d->own == NULL) {
        return KVS_E_NOMEM;
    }
    if (d->n_versions > 0) {
        memcpy(d->versions, g->versions, d->n_versions * sizeof(struct gen_version *));
    }
    for (size_t i = 0; i < g->n_sweeps && err == 0; i++) {
        err = gen_add_sweep(d->own, g->sweeps[i]);
    }
    d->view.gens[0] = d->own;
    return err;
}

int mvcc_detach(const struct mvcc_read *r, struct mvcc_detached **ret_detached)
{
    struct mvcc_detached *d = kvs_calloc(1, sizeof *d);
    int err;

    if (d == NULL) {
        return KVS_E_NOMEM;
    }
    kvs_assert(r->view->n_gens < 2 || r->view->gens[1]->frozen);
    d->store = r->store;
    d->read = *r;
    d->read.view = &d->view;
    d->read.counts = &d->counts;
    d->view = *r->view;
    d->view.snap = &d->snap;
    d->snap = *r->view->snap;
    d->snap.txn = NULL;
    count_cache_merge(&d->counts, r->counts);
    err = backend_read_again(r->view->snap->txn, &d->snap.txn);
    if (err == 0 && !r->view->gens[0]->frozen) {
        err = detach_growing(d, r->view->gens[0]);
    }
    if (err != 0) {
        mvcc_detached_end(d);
        return err;
    }
    *ret_detached = d;
    return 0;
}

int view_share_versions(struct mvcc_view *v, struct gen_version *const *versions, size_t n_versions)
{
    for (size_t i = 0; i < n_versions; i++) {
        struct record record = versions[i]->record;
        struct gen_version *added;
        int err;

        record.value = (struct kvs_view){0}; /* it is shared, not copied */
        err = gen_add(v->gens[0], &record, view_hash(v, record.key), 0, NULL, &added);
        if (err != 0) {
            return err;
        }
        added->record.value = versions[i]->record.value;
    }
    return 0;
}

int mvcc_detached_read(struct mvcc_detached *d, struct mvcc_read **ret_read)
{
    int err = view_share_versions(&d->view, d->versions, d->n_versions);

    d->n_versions = 0;
    *ret_read = &d->read;
    return err;
}

void mvcc_detached_end(struct mvcc_detached *d)
{
    if (d == NULL) {
        return;
    }
    count_cache_merge(&d->store->counts, &d->counts);
    count_cache_fini(&d->counts);
    backend_end(d->snap.txn);
    gen_unref(d->own);
    kvs_free(d->versions);
    kvs_free(d);
}
