/* Reads whose cost grows with the data. Most ranges are short, so each is tried on the loop first,
 * with a budget. One that exceeds it starts again on a worker, with the same view.
 *
 * Few run at a time, because the workers also copy the store, hash passwords and resolve names. */
#include "node/node_int.h"

enum {
    SCAN_LOOP_RECORDS = 8192, /* about two milliseconds */
    SCAN_RUNNING_MAX = 2,
    SCAN_WAITING_MAX = 4096,
};

static void scans_start(struct node *n);

static void scan_run(struct node_work *w)
{
    struct node_scan *s = container_of(w, struct node_scan, work);
    struct mvcc_budget budget = {.abandon = &s->abandon};
    struct mvcc_read *read;

    s->status = mvcc_detached_read(s->detached, &read);
    if (s->status == 0) {
        read->budget = &budget;
        s->status = s->run(s, read);
    }
}

static void scan_finish(struct node *n, struct node_scan *s, int status)
{
    list_remove(&s->link);
    mvcc_detached_end(s->detached);
    s->detached = NULL;
    s->status = n->closing ? KVS_E_STOPPED : mvcc_confirm(n->mvcc, status);
    s->cb(s);
}

static void scan_done(struct node_work *w)
{
    struct node_scan *s = container_of(w, struct node_scan, work);
    struct node *n = s->node;

    n->n_scans_running--;
    scan_finish(n, s, s->status);
    scans_start(n);
    node_work_done(n);
}

static int scan_submit(struct node *n, struct node_scan *s)
{
    int err = atomic_load(&s->abandon) ? KVS_E_CANCELED : mvcc_detach(&s->read, &s->detached);

    s->work = (struct node_work){.run = scan_run, .done = scan_done};
    err = err != 0 ? err : node_work_submit(n, &s->work);
    if (err == 0) {
        n->n_scans_running++;
        list_push_back(&n->scans_running, &s->link);
    }
    return err;
}

static void scans_start(struct node *n)
{
    while (n->n_scans_running < SCAN_RUNNING_MAX && !list_empty(&n->scans_waiting)) {
        struct node_scan *s = list_entry(list_pop_front(&n->scans_waiting), struct node_scan, link);
        int err = n->closing ? KVS_E_STOPPED : scan_submit(n, s);

        n->n_scans_waiting--;
        if (err != 0) {
            scan_finish(n, s, err);
        }
    }
}

static int scan_queue(struct node *n, struct node_scan *s, bool waits)
{
    s->node = n;
    s->detached = NULL;
    atomic_init(&s->abandon, false);
    list_init(&s->link);
    if (n->closing) {
        return KVS_E_STOPPED;
    }
    if (waits) {
        n->n_scans_waiting++;
        list_push_back(&n->scans_waiting, &s->link);
    } else if (scan_submit(n, s) != 0) {
        mvcc_detached_end(s->detached);
        return KVS_E_NOMEM;
    }
    return 0;
}

int node_scan_later(struct node *n, struct node_scan *s)
{
    return scan_queue(n, s, n->n_scans_running >= SCAN_RUNNING_MAX || n->n_scans_waiting > 0);
}

int node_scan_urgently(struct node *n, struct node_scan *s)
{
    return scan_queue(n, s, false);
}

int node_scan(struct node *n, struct node_scan *s)
{
    struct mvcc_budget budget = {.left = SCAN_LOOP_RECORDS};
    int err;

    mvcc_read_begin(n->mvcc, &s->read);
    s->read.budget = &budget;
    err = mvcc_confirm(n->mvcc, s->run(s, &s->read));
    s->read.budget = NULL;
    if (err != KVS_E_AGAIN) {
        return err;
    }
    if (!n->closing && n->n_scans_waiting >= SCAN_WAITING_MAX) {
        return KVS_E_TOO_MANY_REQUESTS;
    }
    err = node_scan_later(n, s);
    return err == 0 ? KVS_E_AGAIN : err;
}

void node_scan_abandon(struct node_scan *s)
{
    atomic_store(&s->abandon, true);
}

/* Those that wait fail when the running ones have ended. */
void node_scans_stop(struct node *n)
{
    LIST_FOREACH(it, &n->scans_running)
    {
        node_scan_abandon(list_entry(it, struct node_scan, link));
    }
}
