/* What the replica tells: entries to apply, leaders, configurations; and what follows from each. */
#include "base/assert.h"
#include "base/view.h"
#include "node/node_audit.h"
#include "node/node_int.h"

static void node_wake(void *ctx)
{
    struct node *n = ctx;

    n->env.wake(n->env.ctx);
}

static void node_count_applied(struct node *n, const struct apply_result *result)
{
    switch (result->kind) {
    case APPLY_PUT:
        n->stats.puts++;
        break;
    case APPLY_DELETE:
        n->stats.deletes++;
        break;
    case APPLY_TXN:
        n->stats.txns++;
        break;
    case APPLY_LEASE_GRANT:
        n->stats.leases_granted++;
        break;
    case APPLY_LEASE_REVOKE:
        n->stats.leases_revoked++;
        break;
    case APPLY_AUTH:
    case APPLY_DOWNGRADE:
    case APPLY_LIMIT:
    case APPLY_COMPACT:
    case APPLY_LEASE_CHECKPOINT:
    case APPLY_ALARM:
    case APPLY_MEMBER_ATTRIBUTES:
    case APPLY_MEMBER_CHANGE:
    case APPLY_KIND_COUNT:
    default:
        break;
    }
}

static void node_applied(struct node *n, const struct apply_result *result)
{
    node_count_applied(n, result);
    node_audit_applied(n, result);
    n->n_keys += result->keys_added;
    if (result->swept) {
        watch_on_sweep(n->hub, result->revision, result->swept_key, result->swept_end);
        node_watch_catch_up(n); /* before a compaction can overtake them */
    } else if (result->n_events > 0) {
        watch_on_commit(n->hub, result->revision, result->events, result->n_events, &n->effects);
        node_watch_drain(n);
    }
    if ((result->changed & APPLY_CHANGED_COMPACTION) != 0) {
        watch_on_compact(n->hub, result->compact_revision, &n->effects);
        node_watch_drain(n);
    }
    if ((result->changed & APPLY_CHANGED_ALARMS) != 0) {
        node_alarm_settle(n);
        node_refused_answer(n);
    }
}

/* Whether a reply has to be made must be known before the entry is applied. */
static struct node_write *node_write_of(struct node *n, struct kvs_view entry)
{
    uint64_t id = apply_entry_request_id(entry);

    return id != 0 ? map_get(&n->writes_by_id, id) : NULL;
}

static void node_apply_data(struct node *n, uint64_t index, const struct core_entry *entry)
{
    struct node_write *w = node_write_of(n, entry->data);
    struct apply_input input = {
        .index = index,
        .term = entry->term,
        .now_ms = node_now_ms(n),
        .reply = w != NULL ? w->arena : NULL,
        .owner = entry->owner,
    };
    struct node_applying applied;
    int err;

    mvcc_want_prev_values(n->mvcc, watch_wants_prev(n->hub));
    err = node_apply_entry(n, &input, entry->data, &applied);
    if (err == 0) {
        node_applied(n, &applied.result);
    } else if (err != KVS_E_AGAIN) {
        node_fail(n, err, "cannot apply a log entry");
    }
    if (applied.rehearsal != NULL) {
        node_rehearsal_end(n, &applied, err == 0 ? w : NULL);
    } else if (err == 0 && w != NULL) {
        node_write_applied(n, w, &applied.result);
    }
}

static void node_apply_conf(struct node *n, uint64_t index, const struct core_entry *entry)
{
    const struct apply_input input = {
        .index = index, .term = entry->term, .now_ms = node_now_ms(n)};
    struct apply_result result;
    struct rcbuf *conf = NULL;
    int err = core_conf_entry_encode(&n->applying_conf, (struct kvs_view){0}, &conf);

    kvs_assert(n->applying_conf_index == index);
    if (err == 0) {
        err = apply_conf(n->apply, &input, rcbuf_view(conf), n->applying_context, &result);
    }
    rcbuf_unref(conf);
    if (err != 0) {
        node_fail(n, err, "cannot apply a membership change");
        return;
    }
    node_conf_remember(n, index, &n->applying_conf);
    node_applied(n, &result);
    node_peers_update(n);
    if ((result.changed & APPLY_CHANGED_MEMBERS) != 0) {
        log_info(n->env.log, "applied a membership change", LOG_U64("index", index));
    }
}

static void node_on_apply(void *ctx, uint64_t index, const struct core_entry *entry)
{
    struct node *n = ctx;

    if (n->failed != 0) {
        return;
    }
    node_figures_batch_begin(n);
    if (entry->term > n->applied_term) {
        n->applied_term = entry->term;
        node_writes_new_term(n, entry->term);
    }
    if (entry->type == CORE_ENTRY_CONFIG) {
        node_apply_conf(n, index, entry);
    } else {
        node_apply_data(n, index, entry);
    }
}

static void node_on_apply_batch_end(void *ctx)
{
    struct node *n = ctx;
    uint64_t now_ms = node_now_ms(n);

    node_figures_batch_end(n, now_ms);
    node_changes_applied(n);
    mvcc_tick(n->mvcc, now_ms);
}

static void node_on_leader_changed(void *ctx, uint64_t leader, uint64_t term, bool we_lead)
{
    struct node *n = ctx;

    log_info(n->env.log, we_lead ? "became leader" : "leader changed",
             LOG_HEX("local-member-id", n->config.member_id), LOG_HEX("leader", leader),
             LOG_U64("term", term));
    node_lease_leader_changed(n, we_lead);
    node_alarm_settle(n); /* one that was proposed may be lost with the old leader */
    n->env.wake(n->env.ctx);
}

static void node_on_proposal_dropped(void *ctx, uint64_t batch, int reason)
{
    struct node *n = ctx;

    n->stats.proposals_failed++;
    node_writes_dropped(n, batch, reason);
    node_alarm_settle(n);
    log_debug(n->env.log, "proposals dropped", LOG_STR("reason", kvs_strerror(reason)));
}

static void node_on_conf_applied(void *ctx,
                                 uint64_t index,
                                 const struct core_conf *conf,
                                 struct kvs_view context)
{
    struct node *n = ctx;

    /* Kept for the apply call of the same index, which follows at once. */
    n->applying_conf = *conf;
    n->applying_conf_index = index;
    n->applying_context = context;
}

static void node_on_removed(void *ctx)
{
    struct node *n = ctx;

    log_warn(n->env.log, "the member has been permanently removed from the cluster",
             LOG_HEX("member-id", n->config.member_id));
    node_fail(n, KVS_E_MEMBER_NOT_FOUND, "removed from the cluster");
}

static void node_on_fatal(void *ctx, int code, const char *text)
{
    node_fail(ctx, code, text);
}

static void node_on_app_message(void *ctx, uint64_t from, struct kvs_view data, struct rcbuf *frame)
{
    struct node *n = ctx;

    (void)frame; /* nothing of it is kept */
    if (n->failed == 0 && n->started && !node_audit_message(n, from, data) &&
        !node_clock_message(n, from, data) && !node_voters_message(n, from, data)) {
        node_lease_message(n, from, data);
    }
}

const struct replica_owner node_owner = {
    .wake = node_wake,
    .apply = node_on_apply,
    .apply_batch_end = node_on_apply_batch_end,
    .leader_changed = node_on_leader_changed,
    .proposal_dropped = node_on_proposal_dropped,
    .conf_policy = node_conf_policy,
    .conf_appended = node_conf_appended,
    .conf_applied = node_on_conf_applied,
    .removed = node_on_removed,
    .fatal = node_on_fatal,
    .app_message = node_on_app_message,
    .snapshot_open = node_snapshot_open,
    .snapshot_begin = node_snapshot_begin,
    .snapshot_installed = node_snapshot_installed,
};
