/* Copies of the store, for another member or a backup: asked for -> stored up to index_min -> made
 * on a worker -> callback. */
#include "node/node_int.h"

/* A member whose log finds the disk full stops. A small store is not asked for more than its size.
 */
#define COPY_RESERVE_BYTES (UINT64_C(16) << 20)
#define COPY_WARN_MS       60000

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

int node_copy_check_room(struct node *n, uint64_t size_bytes)
{
    struct backend_size file;
    size_t overlay_bytes;
    uint64_t free_bytes;

    if (size_bytes == 0) {
        mvcc_get_size(n->mvcc, &file, &overlay_bytes);
        size_bytes = file.in_use_bytes + 2 * (uint64_t)overlay_bytes; /* stored, then copied */
    }
    size_bytes += size_bytes < COPY_RESERVE_BYTES ? size_bytes : COPY_RESERVE_BYTES;
    if (disk_posix()->free_bytes(disk_posix()->ctx, n->config.data_dir, &free_bytes) != 0 ||
        free_bytes >= size_bytes) {
        return 0;
    }
    if (node_now_ms(n) >= n->room_warn_ms) {
        n->room_warn_ms = node_now_ms(n) + COPY_WARN_MS;
        log_warn(n->env.log, "no disk space for a copy of the store",
                 LOG_STR("path", n->config.data_dir), LOG_U64("needed-bytes", size_bytes),
                 LOG_U64("free-bytes", free_bytes));
    }
    return KVS_E_FULL;
}
