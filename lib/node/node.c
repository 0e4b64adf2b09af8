/* The node's life: made, started, ticked, flushed, closed. */
#include "node/node_int.h"

#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "node/node_audit.h"

static int node_copy_config(struct node *n, const struct node_config *config)
{
    struct kvs_view *urls;

    n->config = *config;
    n->config.name = arena_strndup(&n->arena, config->name, strlen(config->name));
    n->config.data_dir = arena_strndup(&n->arena, config->data_dir, strlen(config->data_dir));
    n->config.cluster_token =
        arena_strndup(&n->arena, config->cluster_token, strlen(config->cluster_token));
    urls = arena_calloc(&n->arena, config->n_client_urls, sizeof *urls);
    if (n->config.name == NULL || n->config.data_dir == NULL || n->config.cluster_token == NULL ||
        urls == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < config->n_client_urls; i++) {
        if (arena_copy(&n->arena, config->client_urls[i], &urls[i]) != 0) {
            return KVS_E_NOMEM;
        }
    }
    n->config.client_urls = urls;
    return 0;
}

static int node_new_replica(struct node *n)
{
    struct replica_config config = {
        .cluster_id = n->config.cluster_id,
        .member_id = n->config.member_id,
        .tick_ms = n->config.tick_ms,
        .election_ticks = n->config.election_ms / n->config.tick_ms,
        .heartbeat_ticks = n->config.heartbeat_ms / n->config.tick_ms,
        .no_pre_vote = !n->config.pre_vote,
        .early_election = n->config.early_election,
        .clock = n->env.clock,
        .seed = rng_next(&n->rng),
        .log = n->env.log,
        .limits = n->config.limits,
    };

    config.limits.keep_entries = n->config.snapshot_count;
    return replica_new(&config, n->env.log_device, n->env.transport, &node_owner, n, &n->replica);
}

static void node_init_lists(struct node *n)
{
    list_init(&n->writes);
    list_init(&n->fresh);
    list_init(&n->flushing);
    list_init(&n->unsent);
    list_init(&n->physical);
    list_init(&n->answering);
    list_init(&n->shrinks);
    list_init(&n->refused);
    list_init(&n->reads);
    list_init(&n->reads_idle);
    list_init(&n->scans_running);
    list_init(&n->scans_waiting);
    list_init(&n->watches);
    list_init(&n->lease_ops);
    list_init(&n->changes);
    list_init(&n->changes_made);
    list_init(&n->copies);
    list_init(&n->works_refused);
    map_init(&n->writes_by_id);
    buf_init(&n->scratch);
    buf_init(&n->jwt_memory);
    arena_init(&n->arena, 0);
}

int node_new(const struct node_config *config,
             const struct node_env *env,
             struct mvcc *mvcc,
             struct node **ret_node)
{
    struct node *n = kvs_calloc(1, sizeof *n);
    int err;

    if (n == NULL) {
        mvcc_close(mvcc);
        return KVS_E_NOMEM;
    }
    node_init_lists(n);
    n->env = *env;
    n->mvcc = mvcc;
    n->compactor.removed = mvcc_physical_revision(mvcc);
    rng_init(&n->rng, env->seed);
    n->next_id = rng_next(&n->rng) | 1;
    err = node_copy_config(n, config);
    if (err == 0) {
        err = apply_new(mvcc, clock_ms(env->clock), &n->apply);
    }
    if (err == 0) {
        err = node_watch_init(n);
    }
    if (err == 0) {
        err = node_audit_init(n);
    }
    if (err == 0) {
        err = node_new_replica(n);
    }
    if (err != 0) {
        node_free(n);
        return err;
    }
    *ret_node = n;
    return 0;
}

/* What the store has applied, in the replica's terms. */
static int node_load_applied(struct node *n, struct core_snapshot *ret_applied)
{
    struct kvs_view conf = apply_raft_conf(n->apply);
    struct kvs_view context;

    *ret_applied = (struct core_snapshot){
        .index = mvcc_applied_index(n->mvcc),
        .term = mvcc_applied_term(n->mvcc),
    };
    if (conf.len == 0) {
        return ret_applied->index == 0 ? 0 : KVS_E_DAMAGED;
    }
    return core_conf_entry_decode(conf, &ret_applied->conf, &context) == 0 ? 0 : KVS_E_DAMAGED;
}

int node_start(struct node *n, struct replica_state *state)
{
    int err = node_load_applied(n, &state->applied);

    if (err == 0) {
        n->applied_term = state->applied.term;
        if (state->applied.index > 0) {
            node_conf_remember(n, state->applied.index, &state->applied.conf);
        }
        n->progress_due_ms = node_now_ms(n) + n->config.progress_notify_ms;
        node_audit_begin(n);
        err = replica_start(n->replica, state);
    }
    n->started = err == 0;
    if (n->started) {
        node_guests_update(n);
        node_quota_start(n);
        node_shrink_at_start(n);
    }
    return err;
}

/* Their callbacks may ask for more, which is refused: the node is closing. */
static void node_stop_requests(struct node *n, int err)
{
    node_writes_stop(n, err);
    node_reads_stop(n, err);
    node_scans_stop(n);
    node_lease_ops_stop(n, err);
    node_changes_stop(n, err);
    node_copies_stop(n, err);
    node_shrinks_progress(n, err);
}

static void node_works_refused_done(struct list *works)
{
    for (struct list *it = list_pop_front(works); it != NULL; it = list_pop_front(works)) {
        struct node_work *w = list_entry(it, struct node_work, link);

        w->done(w);
    }
}

static void node_replica_closed(void *ctx)
{
    struct node *n = ctx;

    n->replica_closed = true;
    n->replica = NULL;
    node_maybe_closed(n);
}

void node_close(struct node *n, void (*cb)(void *ctx), void *ctx)
{
    struct list refused;

    kvs_assert(!n->closing);
    n->closing = true;
    atomic_store(&n->abandon_work, true);
    node_stop_requests(n, KVS_E_STOPPED);
    n->close_cb = cb;
    n->close_ctx = ctx;
    list_init(&refused);
    list_splice_back(&refused, &n->works_refused);
    replica_close(n->replica, node_replica_closed, n); /* `n` may be gone, if none was refused */
    node_works_refused_done(&refused);
}

void node_store_progress(void *node)
{
    struct node *n = node;
    int err = mvcc_failure(n->mvcc);

    if (err != 0) {
        node_report(n, err,
                    err == KVS_E_DAMAGED ? mvcc_damage(n->mvcc) : "cannot write to the store");
    }
    if (n->closing) {
        node_maybe_closed(n);
        return;
    }
    if (!n->started || n->failed != 0) {
        return;
    }
    replica_stored(n->replica, mvcc_stored_index(n->mvcc));
    node_compactor_progress(n);
    node_writes_physical(n);
    node_shrinks_progress(n, 0);
    n->env.wake(n->env.ctx);
}

void node_tick(struct node *n)
{
    uint64_t now_ms = node_now_ms(n);

    if (n->closing || n->failed != 0 || !n->started) {
        return;
    }
    node_figures_tick(n, now_ms);
    replica_tick(n->replica);
    mvcc_tick(n->mvcc, now_ms);
    node_migrate_tick(n, now_ms);
    node_writes_tick(n, now_ms);
    node_reads_tick(n, now_ms);
    node_lease_tick(n, now_ms);
    node_member_tick(n, now_ms);
    node_guests_update(n);
    node_watch_tick(n, now_ms);
    node_compactor_tick(n, now_ms);
    node_quota_tick(n, now_ms);
    node_stall_tick(n);
    node_clock_tick(n, now_ms);
    node_audit_tick(n, now_ms);
    n->env.wake(n->env.ctx);
}

void node_store_tick(struct node *n)
{
    if (!n->closing && n->failed == 0 && n->started) {
        mvcc_tick(n->mvcc, node_now_ms(n));
    }
}

void node_flush(struct node *n)
{
    if (n->closing || n->failed != 0 || !n->started) {
        return;
    }
    if (replica_leader(n->replica) != 0) {
        if (!list_empty(&n->unsent) && !mvcc_is_busy(n->mvcc)) {
            node_writes_send_unsent(n);
        }
        node_reads_retry(n);
        node_catch_up(n);
        node_compactor_bound(n);
    }
    node_copies_progress(n);
    node_writes_flush_begin(n);
    replica_flush(n->replica);
    node_writes_flush_end(n);
    if (n->failed == 0) {
        node_watch_catch_up(n);
    }
}

int node_move_leader(struct node *n, uint64_t target, struct node_transfer *t)
{
    unsigned timeout_ms = 5 * n->config.election_ms;
    int err = n->failed != 0 || n->closing
                  ? KVS_E_STOPPED
                  : replica_transfer(n->replica, target, timeout_ms, &t->transfer);

    if (err == 0) {
        n->env.wake(n->env.ctx);
    }
    return err;
}
