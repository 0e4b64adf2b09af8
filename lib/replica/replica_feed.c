/* Serves a follower from the log's files when the entries that it needs have left memory.
 *
 * The core has asked for a snapshot and sends this follower nothing but heartbeats. The feed sends
 * ordinary APPENDs of committed entries instead, so the follower sees no difference. The core reads
 * the replies too, and takes over when the follower has reached what is in memory. If the files
 * cannot serve the follower, it gets the snapshot after all.
 *
 * Events only record; every step is taken by replica_feeds_step() in the flush. */
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "replica/replica_int.h"

enum {
    FEED_WINDOW = 4,      /* unacknowledged messages */
    FEED_ENTRIES = 16384, /* in one message */
};

struct feed {
    struct list node;
    struct replica *r;
    uint64_t peer;
    uint64_t term;
    uint64_t agreed; /* the follower has acknowledged this; at first it may be the core's guess */
    uint64_t sent;
    uint64_t sent_term;
    uint64_t sent_tick;
    uint64_t flights[FEED_WINDOW]; /* last index of each unacknowledged message, oldest first */
    size_t n_flights;
    bool probing; /* one message at a time, until one is accepted */
    bool refused; /* the follower's log does not match at `agreed` */
    bool over;    /* freed when idle */

    /* The log device's while `busy`. */
    bool busy;
    struct log_job job;
    struct wal_read read;
    struct replica_state batch;
};

static struct feed *feed_find(const struct replica *r, uint64_t peer, uint64_t term)
{
    LIST_FOREACH(it, &r->feeds)
    {
        struct feed *f = list_entry(it, struct feed, node);

        if (f->peer == peer && f->term == term && !f->over) {
            return f;
        }
    }
    return NULL;
}

static void feed_free(struct feed *f)
{
    kvs_assert(!f->busy);
    list_remove(&f->node);
    replica_state_fini(&f->batch);
    kvs_free(f);
}

bool replica_feed_start(struct replica *r, uint64_t peer)
{
    struct core_peer_status status;
    struct feed *f;
    uint64_t has;

    if (feed_find(r, peer, r->status.term) != NULL) {
        return true;
    }
    if (core_peer_status(r->core, peer, &status) != 0) {
        return false;
    }
    has = status.match > 0 && status.match >= r->held.base ? status.match : status.next - 1;
    if (has == 0 || has < r->held.base || (f = kvs_calloc(1, sizeof *f)) == NULL) {
        return false;
    }
    *f = (struct feed){
        .r = r, .peer = peer, .term = r->status.term, .agreed = has, .sent = has, .probing = true};
    list_push_back(&r->feeds, &f->node);
    log_debug(r->log, "serving a follower from the log's files", LOG_HEX("to", peer),
              LOG_U64("index", has + 1));
    replica_wake(r);
    return true;
}

static void feed_accepted(struct feed *f, uint64_t index)
{
    if (index <= f->agreed) {
        return;
    }
    f->agreed = index;
    f->sent = index > f->sent ? index : f->sent; /* The core's last messages are answered, too. */
    f->probing = false;
    while (f->n_flights > 0 && f->flights[0] <= index) {
        memmove(f->flights, f->flights + 1, --f->n_flights * sizeof *f->flights);
    }
}

static void feed_rejected(struct feed *f, uint64_t index)
{
    if (index == f->agreed) {
        f->refused = true;
    } else if (index > f->agreed && (f->probing ? index == f->sent : index <= f->sent)) {
        f->sent = f->agreed; /* A message was lost. */
        f->n_flights = 0;
        f->probing = true;
    }
}

void replica_feed_reply(struct replica *r, const struct core_msg *m)
{
    struct feed *f = feed_find(r, m->from, m->term);

    if (f != NULL && m->reject) {
        feed_rejected(f, m->index);
    } else if (f != NULL) {
        feed_accepted(f, m->index);
    }
}

/* Sends the batch, which may be empty, as what follows `f->sent`. */
static void feed_send(struct feed *f, const struct replica_state *batch, uint64_t prev_term)
{
    struct replica *r = f->r;
    const struct core_msg m = {
        .type = CORE_MSG_APPEND,
        .from = r->config.member_id,
        .to = f->peer,
        .term = f->term,
        .index = f->sent,
        .log_term = prev_term,
        .commit = r->status.commit,
        .n_entries = batch->n_entries,
        .entries = batch->entries,
    };
    struct rcbuf *frame = peer_msg_encode(&m);

    if (frame != NULL) { /* Else as if the network had lost it. */
        transport_send(r->transport, f->peer, TRANSPORT_RAFT, frame);
    }
    f->sent_tick = r->ticks;
    if (m.n_entries > 0) {
        kvs_assert(f->n_flights < FEED_WINDOW);
        f->sent += m.n_entries;
        f->sent_term = m.entries[m.n_entries - 1].term;
        f->flights[f->n_flights++] = f->sent;
        r->entries_fed += m.n_entries;
    }
}

static void feed_read_cb(struct log_job *job)
{
    struct feed *f = container_of(job, struct feed, job);
    struct replica *r = f->r;

    f->busy = false;
    r->n_async--;
    if (r->closing) {
        feed_free(f);
        replica_maybe_closed(r);
        return;
    }
    replica_wake(r);
}

static void feed_read(struct feed *f)
{
    struct replica *r = f->r;
    const struct replica_limits *l = &r->config.limits;

    if (f->read.from != f->sent + 1) {
        f->read = (struct wal_read){
            .from = f->sent + 1,
            .bytes = (uint64_t)l->snapshot_chunk_bytes * l->snapshot_window,
            .on_entry = replica_state_entry,
            .ctx = &f->batch,
        };
        f->read.bytes = f->read.bytes < REPLICA_APPLY_BYTES ? f->read.bytes : REPLICA_APPLY_BYTES;
    }
    f->read.to = r->stored - f->sent < FEED_ENTRIES ? r->stored : f->sent + FEED_ENTRIES;
    f->job = (struct log_job){.type = LOG_READ, .read = &f->read, .done_cb = feed_read_cb};
    f->busy = true;
    r->n_async++;
    log_submit(r->log_device, &f->job);
}

static void feed_advance(struct feed *f)
{
    struct replica *r = f->r;

    if (!f->busy && f->batch.n_entries > 0) {
        if (f->batch.first_index == f->sent + 1) {
            feed_send(f, &f->batch, f->read.prev_term);
        }
        replica_state_fini(&f->batch);
    }
    if (f->n_flights > 0 && r->ticks - f->sent_tick > r->config.heartbeat_ticks) {
        /* Its answer tells whether a message or a reply was lost. */
        feed_send(f, &(struct replica_state){0}, f->sent_term);
    }
    if (!f->busy && f->sent < r->stored && f->n_flights < (f->probing ? 1 : FEED_WINDOW)) {
        feed_read(f);
    }
}

/* False if the feed is over. */
static bool feed_step(struct feed *f)
{
    struct replica *r = f->r;
    struct core_peer_status peer;
    struct core_status now;
    bool failed = !f->busy && f->job.status != 0;
    bool arrived;

    core_status(r->core, &now);
    if (now.term != f->term || core_peer_status(r->core, f->peer, &peer) != 0 ||
        peer.state != CORE_PEER_SNAPSHOT) {
        return false;
    }
    arrived = !f->probing && f->agreed + 1 >= now.first_index;
    if (arrived || !peer.responsive) {
        core_snapshot_sent(r->core, f->peer, arrived,
                           f->agreed < r->applied ? f->agreed : r->applied);
        r->dirty = true;
        return false;
    }
    if (failed && f->job.status != KVS_E_NOT_FOUND) {
        log_warn(r->log, "cannot read the write-ahead log for a follower", LOG_HEX("to", f->peer),
                 LOG_STR("error", kvs_strerror(f->job.status)));
    }
    if (failed || f->refused || f->agreed < r->held.base) {
        replica_send_start(r, f->peer);
        return false;
    }
    feed_advance(f);
    return true;
}

void replica_feeds_step(struct replica *r)
{
    LIST_FOREACH_SAFE(it, after, &r->feeds)
    {
        struct feed *f = list_entry(it, struct feed, node);

        f->over = f->over || !feed_step(f);
        if (f->over && !f->busy) {
            feed_free(f);
        }
    }
}

uint64_t replica_feeds_hold(const struct replica *r)
{
    uint64_t hold = UINT64_MAX;

    LIST_FOREACH(it, &r->feeds)
    {
        const struct feed *f = list_entry(it, struct feed, node);

        hold = !f->over && f->agreed < hold ? f->agreed : hold;
    }
    return hold;
}

void replica_feeds_stop(struct replica *r)
{
    LIST_FOREACH_SAFE(it, after, &r->feeds)
    {
        struct feed *f = list_entry(it, struct feed, node);

        if (!f->busy) {
            feed_free(f);
        }
    }
}
