/* What operators see of a node beside its answers: how many keys there are, and whether it is late
 * with what others wait for. */
#include "base/view.h"
#include "node/node_int.h"

/* Etcd's measure of a slow disk or a busy machine (--warning-apply-duration). */
#define FIGURES_SLOW_APPLY_MS 100

void node_figures_batch_begin(struct node *n)
{
    if (n->batch_began_ms == 0) {
        n->batch_began_ms = node_now_ms(n);
    }
}

void node_figures_batch_end(struct node *n, uint64_t now_ms)
{
    uint64_t took_ms = n->batch_began_ms == 0 ? 0 : now_ms - n->batch_began_ms;

    n->batch_began_ms = 0;
    if (took_ms > FIGURES_SLOW_APPLY_MS) {
        n->stats.slow_applies++;
        log_warn(n->env.log, "applying entries took too long",
                 LOG_DURATION("took", took_ms * 1000000));
    }
}

/* Whoever comes late to a tick has sent no heartbeat meanwhile. */
void node_figures_tick(struct node *n, uint64_t now_ms)
{
    uint64_t late_ms = n->ticked_ms == 0 ? 0 : now_ms - n->ticked_ms;

    n->ticked_ms = now_ms;
    if (late_ms > 2 * (uint64_t)n->config.heartbeat_ms && replica_is_leader(n->replica)) {
        n->stats.late_heartbeats++;
        log_warn(n->env.log,
                 "leader failed to send out heartbeat on time; the machine or its disk is "
                 "overloaded",
                 LOG_DURATION("exceeded-by", (late_ms - n->config.heartbeat_ms) * 1000000));
    }
}

static int census_run(struct node_scan *scan, struct mvcc_read *read)
{
    struct node_census *c = container_of(scan, struct node_census, scan);

    return mvcc_count(read, view_make("", 1), view_make("", 1), 0, &c->count);
}

/* A snapshot replaces the keys without saying how many it adds. */
static void census_take(struct node *n, struct node_census *c, int status)
{
    mvcc_read_end(&c->scan.read);
    if (status == 0 && !n->keys_known && c->n_snapshots == n->stats.snapshots_installed) {
        n->n_keys += c->count - c->before;
        n->keys_known = true;
    }
}

static void census_done_cb(struct node_scan *scan)
{
    struct node_census *c = container_of(scan, struct node_census, scan);

    census_take(scan->node, c, scan->status);
    c->cb(c);
}

bool node_census(struct node *n, struct node_census *c)
{
    int err;

    if (n->keys_known) {
        return false;
    }
    c->scan = (struct node_scan){.run = census_run, .cb = census_done_cb};
    c->before = n->n_keys;
    c->n_snapshots = n->stats.snapshots_installed;
    err = node_scan(n, &c->scan);
    if (err != KVS_E_AGAIN) {
        census_take(n, c, err);
    }
    return err == KVS_E_AGAIN;
}

int64_t node_key_count(const struct node *n)
{
    return n->keys_known ? n->n_keys : -1;
}
