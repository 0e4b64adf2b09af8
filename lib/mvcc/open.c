/* Opening and closing a store. */
#include <stdio.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "mvcc/batch.h"
#include "mvcc/mvcc_int.h"

struct backend_options store_backend_options(const struct mvcc *m)
{
    return (struct backend_options){.dir = m->dir,
                                    .map_bytes = m->options.map_bytes,
                                    .sums = m->options.new_format != MVCC_FORMAT_FIRST,
                                    .check = verify_old_record,
                                    .large_bytes = m->options.verify_max_bytes + 1};
}

/* A crash, or a copy, may have come between the steps of a batch. */
static int open_roll_back(struct mvcc *m)
{
    struct batch b = {.backend = m->backend, .step_keys = m->options.sweep_step_keys};
    struct state_record state;
    int err = batch_begin(&b);

    if (err != 0) {
        return err;
    }
    if ((err = format_load(b.txn)) == 0 && backend_has_sums(b.txn) &&
        (err = state_load(b.txn, &state)) == 0) {
        err = batch_roll_back(&b, state.revision);
    }
    return batch_end(&b, err);
}

static int open_state(struct mvcc *m)
{
    struct mvcc_view *view;
    struct gen *active = gen_new();
    int err;

    if (active == NULL) {
        return KVS_E_NOMEM;
    }
    view = store_view_new(m, active);
    gen_unref(active);
    if (view == NULL) {
        return KVS_E_NOMEM;
    }
    if ((err = snap_open(m->backend, &view->snap)) != 0 ||
        (err = compacted_load(view->snap->txn, &m->compacted)) != 0 ||
        (err = backend_get_size(m->backend, &m->size)) != 0) {
        view_unref(view);
        return err;
    }
    m->state = view->snap->state;
    m->stored = m->state;
    m->format = backend_has_sums(view->snap->txn) ? MVCC_FORMAT_OWN : MVCC_FORMAT_FIRST;
    store_set_view(m, view);
    return 0;
}

int store_load(struct mvcc *m, struct kvs_error *ret_error)
{
    char path[STORE_PATH_MAX];
    int err = verify_open(m, ret_error);

    if (err != 0) {
        return err;
    }
    if (store_path(m->dir, STORE_MIGRATE_PART, path) == 0) {
        (void)unlink(path); /* left by a crash */
    }
    if ((err = format_init(m->backend)) != 0 || (err = open_roll_back(m)) != 0 ||
        (err = open_state(m)) != 0) {
        (void)store_path(m->dir, STORE_FILE, path);
        (void)verify_describe(ret_error, err, path, "cannot read the state");
    }
    return err;
}

int mvcc_open(const struct mvcc_options *options,
              struct mvcc **ret_store,
              struct kvs_error *ret_error)
{
    struct mvcc *m = kvs_calloc(1, sizeof *m);
    int err = KVS_E_NOMEM;

    kvs_assert(options->dir != NULL && options->device != NULL && options->compact_step > 1);
    kvs_assert(options->sweep_step_keys > 0);
    if (m == NULL) {
        return KVS_E_NOMEM;
    }
    m->options = *options;
    m->n_turns = 1;
    m->apply.prev_values = true;
    arena_init(&m->apply.scratch, 0);
    m->dir = kvs_strdup(options->dir);
    if (m->dir != NULL) {
        err = store_load(m, ret_error);
    }
    if (err != 0) {
        m->failure = err;
        mvcc_close(m);
        return err;
    }
    m->options.dir = m->dir;
    *ret_store = m;
    return 0;
}

void mvcc_close(struct mvcc *m)
{
    if (m == NULL) {
        return;
    }
    kvs_assert(!m->storing && m->n_reads == 0);
    if (mvcc_failure(m) == KVS_E_DAMAGED) {
        verify_at_next_start(m->dir);
    }
    compact_window_close(&m->window);
    view_unref(m->view);
    backend_unref(m->backend);
    arena_fini(&m->apply.scratch);
    count_cache_fini(&m->counts);
    kvs_free(m->apply.events);
    kvs_free(m->dir);
    kvs_free(m);
}
