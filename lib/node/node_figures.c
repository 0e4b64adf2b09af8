/* What operators see of a node beside its answers: how many keys there are, and whether it is late
 * with what others wait for. */
#include "base/view.h"
#include "node/node_int.h"

/* Etcd's measure of a slow disk or a busy machine (--warning-apply-duration). */
#define FIGURES_SLOW_APPLY_MS 100

void node_figures_events(struct node *n, const struct kvs_event *events, size_t n_events)
{
    for (size_t i = 0; i < n_events; i++) {
        if (events[i].type == KVS_EVENT_DELETE) {
            n->n_keys--;
        } else if (events[i].kv.version == 1) {
            n->n_keys++;
        }
    }
}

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

/* Counted when somebody asks for the first time, then kept. */
int64_t node_key_count(struct node *n)
{
    struct mvcc_read read;
    int64_t count;

    if (!n->keys_known) {
        mvcc_read_begin(n->mvcc, &read);
        n->keys_known = mvcc_count(&read, view_make("", 1), view_make("", 1), 0, &count) == 0;
        mvcc_read_end(&read);
        n->n_keys = n->keys_known ? count : 0;
    }
    return n->n_keys;
}
