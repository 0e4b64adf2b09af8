/* Defragment: who waits for a smaller file. And --bootstrap-defrag-threshold-megabytes. */
#include "node/node_int.h"

void node_shrink(struct node *n, struct node_shrink *s)
{
    list_push_back(&n->shrinks, &s->link);
    s->ticket = mvcc_shrink(n->mvcc);
}

bool node_is_shrinking(const struct node *n)
{
    return !list_empty(&n->shrinks);
}

void node_shrinks_progress(struct node *n, int err)
{
    struct list done;

    list_init(&done);
    LIST_FOREACH_SAFE(it, after, &n->shrinks)
    {
        struct node_shrink *s = list_entry(it, struct node_shrink, link);

        if (mvcc_has_shrunk(n->mvcc, s->ticket, &s->status) || err != 0) {
            s->status = err != 0 ? err : s->status;
            list_remove(&s->link);
            list_push_back(&done, &s->link);
        }
    }
    for (struct list *it = list_pop_front(&done); it != NULL; it = list_pop_front(&done)) {
        struct node_shrink *s = list_entry(it, struct node_shrink, link);

        s->cb(s);
    }
}

static void first_shrink_done(struct node_shrink *s)
{
    struct node *n = container_of(s, struct node, first_shrink);
    struct mvcc_data_size size;

    if (s->status != 0) {
        log_warn(n->env.log, "failed to defragment at startup",
                 LOG_STR("error", kvs_strerror(s->status)));
        return;
    }
    mvcc_get_data_size(n->mvcc, &size);
    log_info(n->env.log, "finished defragmenting",
             LOG_U64("current-db-size-bytes", size.total_bytes));
}

void node_shrink_at_start(struct node *n)
{
    struct mvcc_data_size size;
    bool skips;

    if (n->config.shrink_free_bytes == 0) {
        return;
    }
    mvcc_get_data_size(n->mvcc, &size);
    skips = size.total_bytes - size.in_use_bytes < n->config.shrink_free_bytes;
    log_info(n->env.log, skips ? "Skipping defragmentation" : "defragmenting",
             LOG_U64("current-db-size-bytes", size.total_bytes),
             LOG_U64("current-db-size-in-use-bytes", size.in_use_bytes),
             LOG_U64("bootstrap-defrag-threshold-bytes", n->config.shrink_free_bytes));
    if (!skips) {
        n->first_shrink.cb = first_shrink_done;
        node_shrink(n, &n->first_shrink);
    }
}
