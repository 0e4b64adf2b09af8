/* What every part of the node asks it or tells it: what it is made of, that it has failed, work
 * that is done elsewhere. Nothing here calls a part. */
#include "base/alloc.h"
#include "base/assert.h"
#include "node/node_int.h"

/* --- what it is made of --- */

struct mvcc *node_mvcc(struct node *n)
{
    return n->mvcc;
}

struct apply *node_apply(struct node *n)
{
    return n->apply;
}

struct replica *node_replica(struct node *n)
{
    return n->replica;
}

const struct node_config *node_config(const struct node *n)
{
    return &n->config;
}

struct watch_hub *node_watch_hub(struct node *n)
{
    return n->hub;
}

struct lease_table *node_leases(struct node *n)
{
    return apply_leases(n->apply);
}

bool node_is_learner(const struct node *n)
{
    /* A member that has not yet heard of its own place is none of the voters either. */
    return !core_conf_is_voter(replica_conf(n->replica), n->config.member_id);
}

bool node_is_ready(const struct node *n)
{
    return n->started && n->failed == 0 && !n->closing && replica_leader(n->replica) != 0 &&
           replica_term(n->replica) == n->applied_term;
}

uint64_t node_deadline_ms(const struct node *n)
{
    return node_now_ms(n) + NODE_REQUEST_BASE_MS + 2 * (uint64_t)n->config.election_ms;
}

void node_send(struct node *n, uint64_t to, struct kvs_view data)
{
    if (replica_send_app(n->replica, to, data) != 0) {
        log_debug(n->env.log, "dropped a message to a member", LOG_HEX("to", to));
    }
}

/* --- failure, work elsewhere, the end --- */

void node_report(struct node *n, int code, const char *text)
{
    if (n->failed != 0) {
        return;
    }
    n->failed = code;
    if (code != KVS_E_MEMBER_NOT_FOUND) {
        log_error(n->env.log, text, LOG_STR("error", kvs_strerror(code)));
    }
    n->env.stopped(n->env.ctx, code, text);
}

void node_fail(struct node *n, int code, const char *text)
{
    if (!n->closing) {
        node_report(n, code, text);
    }
}

int node_work_submit(struct node *n, struct node_work *w)
{
    int err = n->env.submit_work(n->env.ctx, w);

    if (err == 0) {
        n->n_working++;
    }
    return err;
}

void node_work_submit_must(struct node *n, struct node_work *w)
{
    if (node_work_submit(n, w) != 0) {
        n->n_working++;
        list_push_back(&n->works_refused, &w->link);
        node_fail(n, KVS_E_NOMEM, "out of memory during a snapshot transfer");
    }
}

void node_free(struct node *n)
{
    if (n->hub != NULL) {
        watch_effects_fini(&n->effects);
        watch_effects_fini(&n->effects_spare);
        watch_hub_free(n->hub);
    }
    node_rehearsal_free(n->rehearsal);
    apply_free(n->apply);
    mvcc_close(n->mvcc);
    for (size_t i = 0; i < ARRAY_LEN(n->hints); i++) {
        kvs_free(n->hints[i].url);
    }
    kvs_free(n->levels);
    kvs_free(n->audit);
    map_fini(&n->writes_by_id);
    buf_fini(&n->scratch);
    buf_fini(&n->jwt_memory);
    arena_fini(&n->arena);
    kvs_free(n);
}

void node_work_done(struct node *n)
{
    kvs_assert(n->n_working > 0);
    n->n_working--;
    node_maybe_closed(n);
}

void node_maybe_closed(struct node *n)
{
    void (*cb)(void *ctx) = n->close_cb;
    void *ctx = n->close_ctx;

    if (!n->closing || !n->replica_closed || n->n_working > 0 || cb == NULL) {
        return;
    }
    /* What was never started has nothing worth keeping: half of a new cluster, for instance. */
    if (n->started && mvcc_failure(n->mvcc) == 0 && !mvcc_is_clean(n->mvcc)) {
        mvcc_flush(n->mvcc); /* without memory it does nothing: the log has it all */
    }
    if (mvcc_is_storing(n->mvcc)) {
        return; /* node_store_progress comes back here */
    }
    n->close_cb = NULL; /* once, even if re-entered */
    node_free(n);
    cb(ctx); /* last: the owner may free what the node was made of */
}
