/* The node's own types; see node.h for the picture. One file per concern:
 *   node.c          life, tick, flush
 *   node_applied.c  what the replica tells
 *   node_state.c    what all of them need: what the node is made of, its failure, work elsewhere
 *   node_write.c    proposals and their answers
 *   node_read.c     read index
 *   node_scan.c     reads of many keys
 *   node_rehearse.c entries that walk many keys
 *   node_resign.c   before an orderly stop
 *   node_watch.c    watch streams and the hub's effects
 *   node_lease.c    keep-alive, time-to-live, expiry, checkpoints; messages between members
 *   node_member.c   membership: policy, publication of our attributes
 *   node_admit.c    adds a process without data
 *   node_locate.c   members that have moved
 *   node_voters.c   who votes
 *   node_auth.c     users and roles: passwords, logins
 *   node_peers.c    who can be reached, who may come in
 *   node_compactor.c compaction by itself
 *   node_copy.c     copies of the store
 *   node_snapshot.c snapshots to and from other members
 *   node_status.c   status and figures */
#ifndef NODE_NODE_INT_H
#define NODE_NODE_INT_H

#include <stdatomic.h>

#include "base/map.h"
#include "base/rand.h"
#include "node/node.h"
#include "node/voters.h"

/* etcd's request time-out: 5 s for the disk's sake, and two elections. */
#define NODE_REQUEST_BASE_MS 5000

/* Proposals in flight above which new ones are refused (etcd: 5,000 entries not yet applied). */
#define NODE_WRITES_MAX 16384
#define NODE_READS_MAX  65536

/* Of the entries of those writes; as many as the replica takes. */
#define NODE_WRITE_BYTES_MAX ((size_t)64 << 20)

/* A slice of history for watches that are behind, per turn. */
#define NODE_CATCH_UP_BYTES (1024 * 1024)

#define NODE_PUBLISH_RETRY_MS 2000

/* The term of a write of which no later term tells that it was lost. */
#define NODE_TERM_NEVER_LOST UINT64_MAX

/* A configuration and where it came into force, for snapshots of a state a little back. */
struct node_conf {
    uint64_t index;
    struct core_conf conf;
};

#define NODE_CONFS 4

/* Revisions noted over time, in a ring. An hour of retention is ten notes an hour. */
#define NODE_COMPACTOR_NOTES 1024

struct node_compactor_note {
    uint64_t at_ms;
    kvs_revision revision;
};

struct node_compactor {
    uint64_t due_ms;         /* next note, or next compaction by revision */
    uint64_t round_ms;       /* not before: next compaction by time */
    uint64_t note_ms;        /* not before: next note */
    kvs_revision expired;    /* the latest one that is older than the retention */
    kvs_revision proposed;   /* by this member, last */
    kvs_revision removed;    /* up to here the store has let go of history, and the log says so */
    kvs_revision bounded;    /* proposed last for history_revisions */
    uint64_t bound_retry_ms; /* then it counts as lost */
    size_t first;
    size_t n_notes;
    struct node_compactor_note notes[NODE_COMPACTOR_NOTES];
};

/* The first byte of a message between nodes; 1 to 3 are those of node_lease.c. */
enum {
    NODE_MSG_ASK_DIGEST = 4,
    NODE_MSG_DIGEST = 5,
    NODE_MSG_ASK_TIME = 6,
    NODE_MSG_TIME = 7,
    NODE_MSG_RESIGN = 8,
    NODE_MSG_LEAVE = 9,
};

enum node_resign_step { NODE_RESIGN_NONE, NODE_RESIGN_VOTE, NODE_RESIGN_LEAVE, NODE_RESIGN_DONE };

struct node_resign {
    enum node_resign_step step;
    uint64_t deadline_ms;
    bool leaves;
};

struct node_hint {
    uint64_t id; /* 0: the place is free */
    char *url;
};

/* Of a connected member. */
struct node_clock {
    uint64_t id; /* 0: the place is free */
    bool known;
    int64_t epoch_ms; /* its wall time less this member's monotonic time */
    uint64_t ask_ms;  /* not before */
    uint64_t warn_ms; /* likewise */
};

struct node {
    struct node_config config; /* strings in `arena` */
    struct node_env env;
    struct arena arena;
    struct mvcc *mvcc;
    struct apply *apply;
    struct replica *replica;
    struct watch_hub *hub;
    struct rng rng;

    bool started;
    bool closing;
    int failed;                /* KVS_E_*: nothing is accepted any more */
    unsigned n_working;        /* jobs at submit_work, and those below */
    struct list works_refused; /* no memory: completed, with an error, when the node closes */
    atomic_bool abandon_work;  /* long work off the loop looks at it: the node is closing */
    void (*close_cb)(void *ctx);
    void *close_ctx;
    bool replica_closed;

    /* Writes: by id, and in order of deadline. */
    struct map writes_by_id;
    size_t write_bytes; /* of their entries */
    struct list writes;
    struct list fresh;     /* proposed in this turn */
    struct list flushing;  /* being handed to the core */
    struct list unsent;    /* wait for a leader, or for the store */
    struct list physical;  /* compactions that wait for their space */
    struct list answering; /* applied; a rehearsal makes their answer */
    struct list refused;   /* for lack of space; wait for the alarm */
    uint64_t next_id;
    uint64_t applied_term; /* of the last entry */
    struct buf scratch;    /* encoding of one entry */

    struct list reads;      /* in the replica */
    struct list reads_idle; /* no leader to ask */
    bool is_current;
    bool catching_up; /* `catch_up` is in the replica */
    struct replica_read catch_up;

    struct list scans_running;
    struct list scans_waiting; /* only while others run */
    size_t n_scans_running;
    size_t n_scans_waiting;
    struct node_rehearsal *rehearsal; /* for which the log is held, or was until now */

    struct list watches;
    struct watch_effects effects;
    struct watch_effects effects_spare; /* empty; its memory is used again */
    bool draining_effects;
    uint64_t progress_due_ms;

    struct list lease_ops;
    uint64_t lease_scan_due_ms;
    struct replica_read lease_confirm; /* before leases are expired */
    bool lease_confirming;

    struct list changes;
    struct list changes_made; /* committed; answered at the end of the batch */
    /* The leader's change of who votes (node_voters.c). */
    struct replica_conf_change promotion;
    bool promoting;
    uint64_t promotion_deadline_ms;
    struct voters_member observed[CORE_PEERS_MAX + 1]; /* at the last tick */
    size_t n_observed;
    bool has_settled; /* once; a later failure of a voter does not make this member unready */
    struct node_change eviction; /* of a member that leaves or stays away */
    bool evicting;
    uint64_t evict_at_ms; /* not before */
    struct node_resign resign;
    struct node_hint hints[APPLY_MEMBERS_MAX];
    uint64_t publish_due_ms;
    bool is_published;                  /* said so in the log */
    struct node_conf confs[NODE_CONFS]; /* newest first */
    size_t n_confs;
    bool admits_guests;         /* what the transport was told */
    struct node_levels *levels; /* NULL: see node_level.h */
    /* The configuration that the entry being applied carries. */
    struct core_conf applying_conf;
    uint64_t applying_conf_index;
    struct kvs_view applying_context;

    struct node_audit *audit;
    struct node_clock clocks[APPLY_MEMBERS_MAX];
    int64_t clock_shift_ms; /* from this member's wall time to the cluster's */
    uint64_t room_warn_ms;  /* not before: the next warning of node_copy_check_room */

    unsigned n_passwords;  /* being worked on */
    struct buf jwt_memory; /* of the token that was read last */

    struct list copies;  /* that wait for the store */
    struct list shrinks; /* likewise, of struct node_shrink */
    struct node_shrink first_shrink;
    uint64_t migration;     /* the store's ticket; 0: none is under way */
    uint64_t migrate_at_ms; /* not before; 0: not planned */
    struct node_copy snapshot_copy;
    struct replica_snapshot_open *snapshot_request; /* NULL: none is being made */
    bool alarm_raised;                              /* NOSPACE proposed and not yet applied */
    uint64_t clear_below_bytes; /* our alarm goes below that; 0: it is not ours to clear */
    uint64_t clear_due_ms;      /* 0: not below yet */

    struct node_compactor compactor;
    struct node_stats stats;
    int64_t n_keys; /* unless keys_known, only its changes are right */
    bool keys_known;
    uint64_t batch_began_ms; /* of the entries that are being applied; 0: none */
    uint64_t ticked_ms;
    uint64_t rates_round;          /* of the limits that ... */
    uint64_t rates_ns[LIMITS_MAX]; /* ... these belong to; see node_limit.c */
    uint64_t stall_index;          /* stored at the last tick */
    unsigned stall_ticks;          /* that writes have waited for more to be stored */
};

/* node_shrink.c. Answers those that are done; with `err` all of them. */
void node_shrinks_progress(struct node *n, int err);
/* If the configuration wants it, and there is enough to gain. */
void node_shrink_at_start(struct node *n);

/* node_clock.c. Milliseconds since 1970, on which the members agree. */
uint64_t node_cluster_time_ms(const struct node *n);
/* A member has connected and shown its level. */
void node_clock_follow(struct node *n, uint64_t id);
void node_clock_tick(struct node *n, uint64_t now_ms);
/* False: the message is of another kind. */
bool node_clock_message(struct node *n, uint64_t from, struct kvs_view data);

/* node_migrate.c */
void node_migrate_tick(struct node *n, uint64_t now_ms);

/* node_limit.c. KVS_E_TOO_MANY_REQUESTS: a second; w->result.limit says whose. */
KVS_MUST_USE int
node_limit_take(struct node *n, const struct apply_entry *entry, struct node_write *w);

/* node_stall.c */
void node_stall_tick(struct node *n);

/* node_figures.c */
void node_figures_batch_begin(struct node *n);
void node_figures_batch_end(struct node *n, uint64_t now_ms);
void node_figures_tick(struct node *n, uint64_t now_ms);

static inline uint64_t node_now_ms(const struct node *n)
{
    return clock_ms(n->env.clock);
}

uint64_t node_deadline_ms(const struct node *n);

/* node_state.c. Stops everything with a fatal code. Safe to call more than once. */
void node_fail(struct node *n, int code, const char *text);
/* The same for a node that is closing: its process still wants to know. */
void node_report(struct node *n, int code, const char *text);
/* Runs `w` at the environment and keeps count, so that close waits for it. */
KVS_MUST_USE int node_work_submit(struct node *n, struct node_work *w);
/* For work that somebody waits for and that cannot be refused any more. Out of memory stops the
 * node, and `done` runs when it closes without `run` having run: set a status beforehand. */
void node_work_submit_must(struct node *n, struct node_work *w);
/* First thing in every done callback. */
void node_work_done(struct node *n);
/* Ends a closing node when nothing of it is under way any more: it may be gone afterwards. */
void node_maybe_closed(struct node *n);
void node_free(struct node *n);
/* For questions that are repeated, and their answers: the message may be lost. */
void node_send(struct node *n, uint64_t to, struct kvs_view data);

/* node_applied.c */
extern const struct replica_owner node_owner;

/* node_write.c */
KVS_MUST_USE int node_submit(struct node *n, const struct apply_entry *entry, struct node_write *w);
/* A write of the node's own: nobody waits for the answer. */
KVS_MUST_USE int node_submit_quiet(struct node *n, struct apply_entry *entry);
void node_write_finish(struct node *n, struct node_write *w, int status);
void node_write_applied(struct node *n, struct node_write *w, const struct apply_result *result);
void node_writes_flush_begin(struct node *n);
void node_writes_flush_end(struct node *n);
void node_writes_dropped(struct node *n, uint64_t batch, int reason);
void node_writes_snapshot(struct node *n);
void node_writes_new_term(struct node *n, uint64_t term);
void node_writes_send_unsent(struct node *n);
void node_writes_tick(struct node *n, uint64_t now_ms);
void node_writes_physical(struct node *n);
void node_writes_stop(struct node *n, int err);
/* Callbacks may cancel any other write: nothing but the front of the list is held on to. */
void node_writes_finish_all(struct node *n, struct list *writes, int status);
/* Moves those whose deadline has passed to `ret_due`. */
void node_writes_take_due(struct list *writes, uint64_t now_ms, struct list *ret_due);

/* node_quota.c */
bool node_has_space(struct node *n, size_t cost_bytes);
/* 0: answered with KVS_E_NO_SPACE when the alarm is set. KVS_E_NO_SPACE: it is. */
KVS_MUST_USE int node_refuse(struct node *n, struct node_write *w);
/* The alarm may be set now: answers what waits for it. */
void node_refused_answer(struct node *n);
void node_refused_tick(struct node *n, uint64_t now_ms);
void node_alarm_settle(struct node *n);
void node_quota_start(struct node *n);
void node_quota_tick(struct node *n, uint64_t now_ms);

/* node_read.c */
void node_reads_tick(struct node *n, uint64_t now_ms);
void node_reads_retry(struct node *n);
/* While there is a leader: asks for its commit index, unless the state is current. */
void node_catch_up(struct node *n);
void node_reads_stop(struct node *n, int err);

/* node_scan.c */
void node_scans_stop(struct node *n);
/* For a scan whose read has begun: it runs only on a worker, in its turn or at once. Unless they
 * fail, `cb` follows. KVS_E_STOPPED, KVS_E_NOMEM. */
KVS_MUST_USE int node_scan_later(struct node *n, struct node_scan *s);
KVS_MUST_USE int node_scan_urgently(struct node *n, struct node_scan *s);

/* node_rehearse.c */
struct node_applying {
    struct apply_result result;
    struct node_rehearsal *rehearsal; /* not NULL: node_rehearsal_end has to follow */
};
/* As apply_entry. KVS_E_AGAIN: the log is held, and the entry comes again. */
KVS_MUST_USE int node_apply_entry(struct node *n,
                                  struct apply_input *input,
                                  struct kvs_view entry,
                                  struct node_applying *ret);
/* Answers `w`, which may be NULL, now or later. */
void node_rehearsal_end(struct node *n, struct node_applying *applied, struct node_write *w);
void node_rehearsal_free(struct node_rehearsal *r); /* NULL is allowed */

/* node_watch.c */
KVS_MUST_USE int node_watch_init(struct node *n);
void node_watch_drain(struct node *n);
void node_watch_catch_up(struct node *n);
void node_watch_tick(struct node *n, uint64_t now_ms);

/* node_lease.c */
void node_lease_leader_changed(struct node *n, bool we_lead);
void node_lease_tick(struct node *n, uint64_t now_ms);
void node_lease_message(struct node *n, uint64_t from, struct kvs_view data);
void node_lease_ops_stop(struct node *n, int err);

/* node_member.c */
int node_conf_policy(void *ctx,
                     const struct core_conf *conf,
                     const struct core_change *changes,
                     size_t n_changes,
                     struct kvs_view context);
void node_conf_remember(struct node *n, uint64_t index, const struct core_conf *conf);
/* NULL if it is not known any more. */
const struct core_conf *node_conf_at(const struct node *n, uint64_t index);
void node_member_tick(struct node *n, uint64_t now_ms);
void node_changes_applied(struct node *n);
void node_changes_stop(struct node *n, int err);

/* node_voters.c */
/* Whether the cluster would keep enough members if one left. */
bool node_can_spare_member(const struct node *n);
void node_voters_tick(struct node *n, uint64_t now_ms);
/* False: the message is of another kind. */
bool node_voters_message(struct node *n, uint64_t from, struct kvs_view data);

/* node_resign.c */
void node_resign_tick(struct node *n, uint64_t now_ms);

static inline bool node_has_standbys(const struct node *n)
{
    return n->config.has_secret || n->config.voters != 0;
}

/* node_peers.c */
bool node_peer_is_connected(const struct node *n, uint64_t id);
/* Members or configuration have changed: tells the transport. */
void node_peers_update(struct node *n);
void node_conf_appended(void *ctx, const struct core_conf *conf);
/* Whether this member knows the others may have changed. */
void node_guests_update(struct node *n);

/* node_compactor.c */
void node_compactor_tick(struct node *n, uint64_t now_ms);
void node_compactor_bound(struct node *n);
/* The store's progress: reports compactions of any origin at their end. */
void node_compactor_progress(struct node *n);

/* node_snapshot.c */
int node_snapshot_open(void *ctx, struct replica_snapshot_open *request);
int node_snapshot_begin(void *ctx, const struct snapshot_meta *meta, struct snapshot_sink **ret);
void node_snapshot_installed(void *ctx, const struct snapshot_meta *meta);

/* node_copy.c */
void node_copies_progress(struct node *n);
void node_copies_stop(struct node *n, int err);

#endif
