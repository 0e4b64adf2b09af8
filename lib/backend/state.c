/* Snapshots see the last commit that was verified, which may be one before LMDB's last. */
#include "backend/backend_int.h"
#include "base/alloc.h"

struct backend_state *backend_state_ref(struct backend *b)
{
    struct backend_state *state;

    (void)pthread_mutex_lock(&b->lock);
    state = b->state;
    state->refs++;
    (void)pthread_mutex_unlock(&b->lock);
    return state;
}

void backend_state_unref(struct backend_state *state)
{
    if (state != NULL && --state->refs == 0) {
        mdb_txn_abort(state->pin);
        kvs_free(state);
    }
}

int backend_publish(struct backend *b)
{
    const struct pages *p = &b->file.pages;
    struct backend_state *state = kvs_malloc(sizeof *state);
    struct backend_state *old = b->state;
    int rc;

    if (state == NULL) {
        return KVS_E_NOMEM;
    }
    *state = (struct backend_state){.refs = 1, .n_pages = p->n_pages, .n_free = p->n_claimed};
    memcpy(state->meta, p->meta, sizeof state->meta);
    memcpy(state->trees, b->file.trees, sizeof state->trees);
    rc = b->env != NULL ? mdb_txn_begin(b->env, NULL, MDB_RDONLY, &state->pin) : 0;
    if (rc != 0) {
        kvs_free(state);
        return backend_translate(b, rc);
    }
    (void)pthread_mutex_lock(&b->lock);
    b->state = state;
    (void)pthread_mutex_unlock(&b->lock);
    backend_state_unref(old);
    if (b->sums_path != NULL && p->n_file * p->page_bytes >= b->options.large_bytes) {
        page_sums_save(&b->file.sums, p, b->sums_path);
    }
    return 0;
}

int backend_verified(struct backend *b, int err)
{
    if (err == 0 || err == KVS_E_NOMEM || err == KVS_E_AGAIN) {
        return err;
    }
    if (b->found[0] == '\0') {
        memcpy(b->found, b->file.pages.fault, sizeof b->found);
    }
    return backend_set_damaged(b, b->found);
}

int backend_scrub_step(struct backend *b, uint64_t bytes)
{
    return backend_verified(b, verify_again(&b->file, bytes));
}

int backend_get_size(struct backend *b, struct backend_size *ret_size)
{
    struct backend_state *state;

    if (b->failure != 0) {
        return b->failure;
    }
    state = backend_state_ref(b);
    ret_size->file_bytes = state->n_pages << b->page_shift;
    ret_size->in_use_bytes = (state->n_pages - state->n_free) << b->page_shift;
    for (size_t i = 0; i < BACKEND_TABLE_COUNT; i++) {
        ret_size->table_bytes[i] = state->trees[i].n_pages << b->page_shift;
    }
    backend_state_unref(state);
    return 0;
}
