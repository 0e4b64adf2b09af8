/* Compaction by itself, as etcd's --auto-compaction-mode and --auto-compaction-retention: only the
 * leader proposes, the others keep the record so that a new leader can go on.
 *
 *   periodic   the revision is noted every tenth of the period; each period (at most an hour) the
 *              store is compacted to the revision noted one retention ago; if that fails, it is
 *              tried again a tenth later
 *   revision   every five minutes to the present revision minus the retention
 *
 * Neither bounds the history of fast writers. history_revisions does, since it is checked in each
 * turn of the loop. */
#include "base/assert.h"
#include "node/node_int.h"

#define COMPACTOR_PERIOD_MAX_MS   (UINT64_C(60) * 60 * 1000)
#define COMPACTOR_REVISION_MS     (UINT64_C(5) * 60 * 1000)
#define COMPACTOR_RETRY_MS        1000
#define COMPACTOR_NOTES_PER_ROUND 10

static uint64_t compactor_period_ms(const struct node *n)
{
    uint64_t retention_ms = n->config.compaction_retention;

    return retention_ms < COMPACTOR_PERIOD_MAX_MS ? retention_ms : COMPACTOR_PERIOD_MAX_MS;
}

static bool compactor_submit(struct node *n, kvs_revision revision)
{
    struct apply_entry entry = {.kind = APPLY_COMPACT, .u.compact = {.revision = revision}};

    return replica_is_leader(n->replica) && revision > 0 &&
           revision > mvcc_compact_revision(n->mvcc) && node_submit_quiet(n, &entry) == 0;
}

void node_compactor_bound(struct node *n)
{
    struct node_compactor *c = &n->compactor;
    uint64_t keep = n->config.history_revisions;
    kvs_revision compacted = mvcc_compact_revision(n->mvcc);
    uint64_t has = (uint64_t)(mvcc_revision(n->mvcc) - compacted);

    if (keep == 0 || has <= keep || has - keep <= keep / 4 ||
        (c->bounded > compacted && node_now_ms(n) < c->bound_retry_ms)) {
        return;
    }
    if (compactor_submit(n, mvcc_revision(n->mvcc) - (kvs_revision)keep)) {
        c->bounded = mvcc_revision(n->mvcc) - (kvs_revision)keep;
        c->bound_retry_ms = node_now_ms(n) + COMPACTOR_RETRY_MS;
    }
}

static bool compactor_propose(struct node *n, kvs_revision revision)
{
    if (!compactor_submit(n, revision)) {
        return false;
    }
    log_info(n->env.log, "automatic compaction", LOG_I64("revision", revision));
    return true;
}

/* Notes are far enough apart for the ring to span the retention, however long that is. */
static void compactor_note(struct node *n, uint64_t now_ms)
{
    struct node_compactor *c = &n->compactor;

    if (now_ms < c->note_ms) {
        return;
    }
    c->note_ms = now_ms + n->config.compaction_retention / NODE_COMPACTOR_NOTES + 1;
    kvs_assert(c->n_notes < NODE_COMPACTOR_NOTES);
    c->notes[(c->first + c->n_notes++) % NODE_COMPACTOR_NOTES] =
        (struct node_compactor_note){now_ms, mvcc_revision(n->mvcc)};
}

/* The latest revision noted at least one retention ago; 0: none. Forgets what is older. */
static kvs_revision compactor_due_revision(struct node *n, uint64_t now_ms)
{
    struct node_compactor *c = &n->compactor;
    kvs_revision revision = 0;

    while (c->n_notes > 0 && c->notes[c->first].at_ms + n->config.compaction_retention <= now_ms) {
        revision = c->notes[c->first].revision;
        c->first = (c->first + 1) % NODE_COMPACTOR_NOTES;
        c->n_notes--;
    }
    return revision;
}

static void compactor_tick_periodic(struct node *n, uint64_t now_ms)
{
    struct node_compactor *c = &n->compactor;
    kvs_revision revision = compactor_due_revision(n, now_ms);
    bool last_failed = c->proposed > mvcc_compact_revision(n->mvcc); /* lost, or refused */

    c->due_ms = now_ms + compactor_period_ms(n) / COMPACTOR_NOTES_PER_ROUND + 1;
    compactor_note(n, now_ms);
    if (revision > 0) {
        c->expired = revision;
    }
    if ((now_ms >= c->round_ms || last_failed) && compactor_propose(n, c->expired)) {
        c->round_ms = now_ms + compactor_period_ms(n);
        c->proposed = c->expired;
    }
}

void node_compactor_tick(struct node *n, uint64_t now_ms)
{
    if (n->config.compaction_mode == NODE_COMPACT_OFF || now_ms < n->compactor.due_ms) {
        return;
    }
    if (n->config.compaction_mode == NODE_COMPACT_PERIODIC) {
        compactor_tick_periodic(n, now_ms);
        return;
    }
    if (n->compactor.due_ms != 0) {
        (void)compactor_propose(n,
                                mvcc_revision(n->mvcc) - (int64_t)n->config.compaction_retention);
    }
    n->compactor.due_ms = now_ms + COMPACTOR_REVISION_MS;
}

void node_compactor_progress(struct node *n)
{
    kvs_revision removed = mvcc_physical_revision(n->mvcc);
    struct mvcc_data_size size;

    if (removed <= n->compactor.removed || removed < mvcc_compact_revision(n->mvcc)) {
        return;
    }
    n->compactor.removed = removed;
    mvcc_get_data_size(n->mvcc, &size);
    if (n->config.history_revisions != 0) {
        return; /* many times a second */
    }
    log_info(n->env.log, "finished scheduled compaction", LOG_I64("compact-revision", removed),
             LOG_U64("current-db-size-bytes", size.total_bytes),
             LOG_U64("current-db-size-in-use-bytes", size.in_use_bytes));
}
