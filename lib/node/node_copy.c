/* Copies of the store, for another member or a backup: asked for -> stored up to index_min -> made
 * on a worker -> callback. */
#include "node/node_int.h"

static void copy_run(struct node_work *w)
{
    struct node_copy *c = container_of(w, struct node_copy, work);

    c->status = c->make != NULL
                    ? c->make(c)
                    : mvcc_snapshot_take(c->backend, c->node->config.data_dir, &c->snapshot);
}

static void copy_done(struct node_work *w)
{
    struct node_copy *c = container_of(w, struct node_copy, work);
    struct node *n = c->node;

    backend_unref(c->backend);
    c->cb(c);
    node_work_done(n);
}

static void copy_start(struct node *n, struct node_copy *c)
{
    c->backend = mvcc_backend_ref(n->mvcc);
    c->work = (struct node_work){.run = copy_run, .done = copy_done};
    if (node_work_submit(n, &c->work) != 0) {
        backend_unref(c->backend);
        c->status = KVS_E_NOMEM;
        c->cb(c);
    }
}

void node_copies_progress(struct node *n)
{
    struct list ready;

    list_init(&ready);
    LIST_FOREACH_SAFE(it, after, &n->copies)
    {
        struct node_copy *c = list_entry(it, struct node_copy, link);

        if (mvcc_stored_index(n->mvcc) >= c->index_min) {
            list_remove(&c->link);
            list_push_back(&ready, &c->link);
        } else {
            mvcc_flush(n->mvcc);
        }
    }
    for (struct list *it = list_pop_front(&ready); it != NULL; it = list_pop_front(&ready)) {
        copy_start(n, list_entry(it, struct node_copy, link));
    }
}

void node_copies_stop(struct node *n, int err)
{
    for (struct list *it = list_pop_front(&n->copies); it != NULL;
         it = list_pop_front(&n->copies)) {
        struct node_copy *c = list_entry(it, struct node_copy, link);

        c->status = err;
        c->cb(c);
    }
}

int node_copy_store(struct node *n, uint64_t index_min, struct node_copy *c)
{
    if (n->closing || n->failed != 0) {
        return KVS_E_STOPPED;
    }
    c->node = n;
    c->index_min = index_min != 0 ? index_min : mvcc_applied_index(n->mvcc);
    list_push_back(&n->copies, &c->link);
    if (mvcc_stored_index(n->mvcc) < c->index_min) {
        mvcc_flush(n->mvcc);
    }
    n->env.wake(n->env.ctx); /* node_flush starts it: not from inside */
    return 0;
}
