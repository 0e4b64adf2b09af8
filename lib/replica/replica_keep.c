/* How much of the log is kept behind the durable state, so that a follower that lags a little is
 * served from memory and not by a snapshot.
 *
 *   held.base       kept_first            stored      applied      last
 *       |-- disk only --|---- kept_bytes ----|-----------|-----------|
 *                       forgotten from here while there are too many
 *
 * Nothing above what the backend has stored is ever forgotten, nothing that the log has not
 * synced either. The disk keeps what memory keeps and, up to a limit, what a follower still needs
 * (replica_feed.c), rounded up to whole segments.
 *
 * So a backend that is slower than the log would fill the memory. When too much waits for it,
 * nothing more is taken: APPENDs are dropped as if lost, and the leader stops when its window is
 * full; other members' proposals are refused. Heartbeats go on, and with them everything else once
 * there is room. */
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/sabotage.h"
#include "replica/replica_int.h"

static size_t keep_cost(const struct core_entry *e)
{
    return e->data.len + REPLICA_ENTRY_OVERHEAD;
}

/* At the start and after a snapshot: whatever the core has in memory. */
void replica_keep_start(struct replica *r)
{
    struct core_status status;

    core_status(r->core, &status);
    r->kept_first = status.first_index;
    r->held = (struct held){.base = r->kept_first - 1};
    r->kept_bytes = 0;
    r->unstored_bytes = 0;
    kvs_assert(r->kept_first <= r->applied + 1 && r->stored == r->applied);
    for (uint64_t i = r->kept_first; i <= r->applied; i++) {
        const struct core_entry *e = core_entry(r->core, i);

        kvs_assert(e != NULL);
        r->kept_bytes += keep_cost(e);
    }
    r->keep_due = true;
}

void replica_keep_applied(struct replica *r, const struct core_entry *entry)
{
    r->kept_bytes += keep_cost(entry);
    r->unstored_bytes += keep_cost(entry);
}

void replica_keep_stored(struct replica *r, uint64_t index)
{
    kvs_assert(index <= r->applied);
    while (r->stored < index) {
        const struct core_entry *e = core_entry(r->core, ++r->stored);

        kvs_assert(e != NULL && r->unstored_bytes >= keep_cost(e));
        r->unstored_bytes -= keep_cost(e);
    }
    r->keep_due = true;
}

/* ---- too much that is not stored ---- */

static void keep_refuse(struct replica *r, const struct core_msg *m)
{
    const struct core_msg reply = {
        .type = CORE_MSG_PROPOSE_DROPPED,
        .from = r->config.member_id,
        .to = m->from,
        .term = r->status.term,
        .context = m->context,
        .status = KVS_E_TOO_MANY_REQUESTS,
    };
    struct rcbuf *frame = peer_msg_encode(&reply);

    if (frame != NULL) { /* Else it runs into its time-out. */
        transport_send(r->transport, m->from, TRANSPORT_RAFT, frame);
    }
}

bool replica_puts_off(struct replica *r, const struct core_msg *m)
{
    bool behind = r->unstored_bytes > r->config.limits.unstored_bytes_max;

    if (behind != r->puts_off) {
        r->puts_off = behind;
        log_info(r->log,
                 behind ? "the store is behind the log: accepting no entries until it catches up"
                        : "the store has caught up with the log");
    }
    if (behind && m->type == CORE_MSG_FORWARD_PROPOSE && m->n_entries > 0 &&
        m->entries[0].type == CORE_ENTRY_DATA) {
        keep_refuse(r, m);
        return true;
    }
    return behind && m->type == CORE_MSG_APPEND;
}

/* What followers that are there, and receivers of snapshots, still need begins after this. */
static uint64_t keep_hold(const struct replica *r)
{
    uint64_t sends = replica_sends_hold(r);
    uint64_t feeds = replica_feeds_hold(r);
    uint64_t hold = sends < feeds ? sends : feeds;
    const struct core_conf *conf = core_conf(r->core);
    const struct core_set *sets[] = {&conf->voters, &conf->outgoing, &conf->learners};

    for (size_t s = 0; s < ARRAY_LEN(sets); s++) {
        for (uint32_t i = 0; i < sets[s]->n; i++) {
            struct core_peer_status peer;
            uint64_t has;

            if (core_peer_status(r->core, sets[s]->ids[i], &peer) != 0 || !peer.responsive ||
                sets[s]->ids[i] == r->config.member_id) {
                continue;
            }
            has = peer.match;
            if (has < r->held.base && peer.state == CORE_PEER_PROBE) {
                has = peer.next - 1; /* it got a snapshot, and its answer is not here yet */
            }
            if (has >= r->held.base && has < hold) {
                hold = has;
            }
        }
    }
    return hold;
}

static bool keep_alone(const struct replica *r)
{
    const struct core_conf *conf = core_conf(r->core);

    return conf->voters.n + conf->outgoing.n + conf->learners.n + conf->learners_next.n <= 1;
}

static bool keep_too_many(const struct replica *r, bool alone)
{
    const struct replica_limits *l = &r->config.limits;
    uint64_t n = r->applied + 1 - r->kept_first;
    uint64_t factor = n <= l->keep_entries ? 4 : 1;

    if (alone) {
        return n > REPLICA_SOLE_KEEP;
    }
    return n > l->keep_entries_max || r->kept_bytes > l->keep_bytes_max * factor;
}

/* Entries up to `last`, of this size, have left memory. */
static void held_add(struct held *h, uint64_t last, size_t bytes, size_t bytes_max)
{
    if (h->n_runs == 0 ||
        (h->n_runs < HELD_RUNS && h->runs[h->n_runs - 1].bytes > bytes_max / HELD_RUNS)) {
        h->runs[h->n_runs++].bytes = 0;
    }
    h->runs[h->n_runs - 1].last = last;
    h->runs[h->n_runs - 1].bytes += bytes;
    h->bytes += bytes;
}

/* Releases entries up to `index`, and more if the rest is too large. */
static void held_release(struct held *h, uint64_t index, size_t bytes_max)
{
    while (h->n_runs > 0 && (h->runs[0].last <= index || h->bytes > bytes_max)) {
        index = h->runs[0].last > index ? h->runs[0].last : index;
        h->bytes -= h->runs[0].bytes;
        memmove(h->runs, h->runs + 1, --h->n_runs * sizeof *h->runs);
    }
    h->base = index > h->base ? index : h->base;
}

static void keep_trim_cb(struct log_job *log_job)
{
    struct replica_job *job = container_of(log_job, struct replica_job, job);
    struct replica *r = job->r;
    int status = log_job->status;

    kvs_free(job);
    r->trimming = false;
    r->n_async--;
    if (r->closing) {
        replica_maybe_closed(r);
    } else if (status != 0) {
        replica_fail(r, status, "cannot trim the write-ahead log");
    }
}

static void keep_trim(struct replica *r, uint64_t index)
{
    struct replica_job *job;

    if (index <= r->trimmed || r->trimming) {
        return;
    }
    job = kvs_calloc(1, sizeof *job);
    if (job == NULL) {
        return; /* Next time: the disk keeps a little more. */
    }
    job->r = r;
    job->job.type = LOG_TRIM;
    job->job.index = index;
    job->job.done_cb = keep_trim_cb;
    r->trimming = true;
    r->trimmed = index;
    r->n_async++;
    log_submit(r->log_device, &job->job);
}

void replica_keep(struct replica *r)
{
    size_t hold_bytes_max = r->config.limits.hold_bytes_max;
    size_t bytes = r->kept_bytes;
    uint64_t base = r->held.base;
    bool alone = keep_alone(r);
    uint64_t hold = keep_hold(r);
    uint64_t durable = sabotaged(SABOTAGE_TRIM_BEYOND_STORED) ? r->applied : r->stored;

    r->keep_due = false;
    while (r->kept_first <= durable && r->kept_first <= r->status.persisted &&
           keep_too_many(r, alone)) {
        const struct core_entry *e = core_entry(r->core, r->kept_first);

        kvs_assert(e != NULL && r->kept_bytes >= keep_cost(e));
        r->kept_bytes -= keep_cost(e);
        r->kept_first++;
    }
    if (r->kept_bytes < bytes) {
        core_compact(r->core, r->kept_first - 1);
        held_add(&r->held, r->kept_first - 1, bytes - r->kept_bytes, hold_bytes_max);
        r->dirty = true; /* A follower may need what was forgotten. */
    }
    held_release(&r->held, hold < r->kept_first ? hold : r->kept_first - 1, hold_bytes_max);
    if (r->held.base > base) {
        keep_trim(r, r->held.base);
    }
}
