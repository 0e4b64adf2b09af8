/* Node: one member of a store, without sockets, files' names or threads. It glues replica, apply,
 * mvcc, leases and watches together and offers one request struct per kind of RPC; the services
 * (gRPC), the embedded client and the simulator all call the same functions.
 *
 *   request -> validated -> entry --replica--> apply -> reply        (node_write)
 *   request -> read index --replica--> read from mvcc -> reply       (node_read)
 *   commit  -> watch hub -> effects -> node_watch.send               (node_watch)
 *   keep-alive, member change -> leader, forwarded if need be        (node_lease_op, node_change)
 *
 * Contract of every request struct: caller-allocated; a submit function returns an error and the
 * callback never runs, or 0 and it runs exactly once, later, never from inside the submit; the
 * callback is the node's last use of the struct. Everything belongs to the loop thread. */
#ifndef NODE_NODE_H
#define NODE_NODE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "apply/apply.h"
#include "auth/jwt.h"
#include "auth/token.h"
#include "backend/device.h"
#include "base/arena.h"
#include "base/buf.h"
#include "base/clock.h"
#include "base/log.h"
#include "kvstore/requests.h"
#include "kvstore/types.h"
#include "lease/lease.h"
#include "mvcc/mvcc.h"
#include "replica/disk.h"
#include "replica/log_device.h"
#include "replica/replica.h"
#include "replica/transport.h"
#include "watch/watch.h"

struct export_file;
struct node;

/* Blocking work that must not run on the loop (copying a file, hashing the store). */
struct node_work {
    struct list link;                  /* the environment's */
    void (*run)(struct node_work *w);  /* elsewhere; touches only what it was given */
    void (*done)(struct node_work *w); /* on the loop, later; the last use of `w` */
};

/* What the node needs from outside; a vtable so that the simulator can own it. */
struct node_env {
    const struct clock *clock;
    uint64_t seed; /* election timeouts, request ids */
    struct log *log;
    struct backend_device *backend_device;
    struct log_device *log_device;
    struct transport *transport;
    /* Runs w->run off the loop, then w->done on it. KVS_E_NOMEM. */
    int (*submit_work)(void *ctx, struct node_work *w);
    /* Something happened that node_flush has to act on before the loop sleeps. */
    void (*wake)(void *ctx);
    /* The node has failed, was removed (KVS_E_MEMBER_NOT_FOUND), and does nothing any more.
     * Once. */
    void (*stopped)(void *ctx, int code, const char *text);
    void *ctx;
};

enum node_compaction {
    NODE_COMPACT_OFF = 0,
    NODE_COMPACT_PERIODIC = 1,
    NODE_COMPACT_REVISION = 2,
};

struct node_config {
    uint64_t cluster_id;
    uint64_t member_id;
    const char *name;                   /* published to the cluster; "" publishes nothing */
    const struct kvs_view *client_urls; /* likewise */
    size_t n_client_urls;
    const char *data_dir; /* of the store's file and of snapshots in transit */
    const char *cluster_token;
    unsigned tick_ms;
    unsigned heartbeat_ms;
    unsigned election_ms;
    bool pre_vote;
    bool early_election; /* see struct replica_config */
    uint64_t snapshot_count;
    struct replica_limits limits; /* zeros: the replica's own; keep_entries is snapshot_count */
    int64_t quota_bytes;
    uint32_t max_request_bytes;
    uint32_t max_txn_ops;
    uint32_t max_learners;
    uint32_t progress_notify_ms;
    bool strict_reconfig;
    bool has_secret; /* members join by a secret */
    uint32_t voters; /* that the leader keeps; 0: all members */
    unsigned bcrypt_cost;
    uint64_t token_ttl_ms;      /* of a login that is not used */
    const struct auth_jwt *jwt; /* what logins get instead of simple tokens; borrowed, or NULL */
    bool client_cert_auth;      /* the name in a client's certificate is that of a user */
    bool json_gateway;          /* HTTP requests under /v3/ */
    uint64_t shrink_free_bytes; /* at the start, rewrite a file with so much unused; 0: no */
    enum node_compaction compaction_mode;
    uint64_t remove_absent_ms;     /* the leader removes who has been away so long; 0: nobody */
    uint64_t history_revisions;    /* 0: no bound */
    uint64_t compaction_retention; /* milliseconds, or revisions */
    size_t store_batch_bytes;      /* a store job starts at this size ... */
    unsigned store_batch_delay_ms; /* ... or at this age */
};

/* Takes over `mvcc` (in any case). `config` strings are copied. KVS_E_NOMEM, KVS_E_DAMAGED. */
KVS_MUST_USE int node_new(const struct node_config *config,
                          const struct node_env *env,
                          struct mvcc *mvcc,
                          struct node **ret_node);

/* Joins in with what was found on disk (`state->applied` is filled in here, from the store).
 * Borrows `state`. KVS_E_DAMAGED if log and store do not fit together, KVS_E_NOMEM. */
KVS_MUST_USE int node_start(struct node *n, struct replica_state *state);

/* Fails what waits with KVS_E_STOPPED, writes the store out, frees; then `cb`, later. */
void node_close(struct node *n, void (*cb)(void *ctx), void *ctx);

/* The backend device has completed something: mvcc_options.progress, with the node as its context
 * from node_new on. */
void node_store_progress(void *node);

/* Each config.tick_ms. */
void node_tick(struct node *n);

/* At mvcc_deadline_ms, if that comes before the next tick. */
void node_store_tick(struct node *n);

/* Once at the end of each loop turn: proposals and reads of the turn go out as one batch, watch
 * events to their streams. */
void node_flush(struct node *n);

/* --- state ---------------------------------------------------------------------------------- */

struct mvcc *node_mvcc(struct node *n);
struct apply *node_apply(struct node *n);
struct replica *node_replica(struct node *n);
const struct node_config *node_config(const struct node *n);
struct watch_hub *node_watch_hub(struct node *n);
struct lease_table *node_leases(struct node *n);
bool node_is_learner(const struct node *n);
/* It takes writes and linearizable reads: a voter or a standby (node_voters.c). */
bool node_serves(const struct node *n);
/* False while the cluster waits for the vote of this standby to outlast a failure. */
bool node_has_settled(const struct node *n);
/* The members for clients, to whom standbys are learners. Views as those of apply_members. */
size_t node_list_members(const struct node *n, struct kvs_member ret_members[APPLY_MEMBERS_MAX]);
/* False for a peer URL that would bypass the join secret. */
bool node_url_is_allowed(const struct node *n, struct kvs_view url);

/* A header as of now. */
struct kvs_header node_header(const struct node *n);

/* What is wrong with a disk that does not answer, or NULL. Nothing new is applied here until it
 * does. */
const char *node_stalled(const struct node *n);

/* A leader is known and this member has caught up with what was committed when it started. */
bool node_is_ready(const struct node *n);

/* The state is not older than any that this member has had before it started. The store is written
 * later than entries are applied, so after a crash that is only known once the leader's commit
 * index has been reached. Until then, nothing may be answered from the state without a node_read.
 */
bool node_is_current(const struct node *n);
/* Before node_start, if the member was current when it stopped, and has stored all its entries. */
void node_set_current(struct node *n);

/* --- the file ------------------------------------------------------------------------------- */

/* Rewrites the store's file without its free pages, for Defragment. Caller's storage; `cb` runs
 * once, later: `status` is 0, or why the file is as it was. */
struct node_shrink {
    struct list link;
    uint64_t ticket;
    int status;
    void (*cb)(struct node_shrink *s);
};
void node_shrink(struct node *n, struct node_shrink *s);
bool node_is_shrinking(const struct node *n);

/* --- writes --------------------------------------------------------------------------------- */

struct node_write {
    void (*cb)(struct node_write *w); /* in */
    struct arena *arena;              /* in: where the response goes; outlives the callback */
    const struct auth_caller *caller; /* in, for the submit only; NULL: this process itself */
    int status; /* out: 0, or KVS_E_*: nothing (NO_SPACE among others) or an unknown outcome */
    struct apply_result result; /* out, when status is 0 */
    struct list link;           /* the node's, from here on */
    struct rcbuf *entry;        /* until it is applied: proposed again by a new leader */
    uint64_t id;
    uint64_t batch; /* of the replica */
    uint64_t term;  /* not before that in which it was proposed; 0: not known yet */
    uint64_t deadline_ms;
    bool waits;            /* for a leader or the store: it is in nobody's log, or surely lost */
    bool urgent;           /* small, and not kept waiting for the store */
    kvs_revision physical; /* compaction: answered when the space is given back; 0: at once */
};

/* Errors of all: what the request deserves (etcd's texts), KVS_E_REQUEST_TOO_LARGE,
 * KVS_E_TOO_MANY_REQUESTS, KVS_E_NO_SPACE, KVS_E_NO_LEADER, KVS_E_NOT_SUPPORTED_FOR_LEARNER,
 * KVS_E_CORRUPT, KVS_E_STOPPED, KVS_E_NOMEM. A limit is named by w->result.limit (NULL it before).
 * Requests are encoded before the return: nothing of them is kept. The first KVS_E_NO_SPACE comes
 * as a status, when the alarm is set (node_quota.c). */
KVS_MUST_USE int node_put(struct node *n, const struct kvs_put_req *req, struct node_write *w);
KVS_MUST_USE int
node_delete(struct node *n, const struct kvs_delete_req *req, struct node_write *w);
KVS_MUST_USE int node_txn(struct node *n, const struct kvs_txn_req *req, struct node_write *w);
KVS_MUST_USE int
node_compact(struct node *n, const struct kvs_compact_req *req, struct node_write *w);
KVS_MUST_USE int
node_lease_grant(struct node *n, const struct kvs_lease_grant_req *req, struct node_write *w);
KVS_MUST_USE int node_lease_revoke(struct node *n, kvs_lease_id id, struct node_write *w);
/* Announces that the cluster is to go back to a version; empty: calls it off. */
KVS_MUST_USE int node_downgrade(struct node *n, struct kvs_view target, struct node_write *w);
/* Sets or ends it. */
KVS_MUST_USE int node_limit(struct node *n, const struct kvs_limit *limit, struct node_write *w);
KVS_MUST_USE int node_alarm(struct node *n, const struct kvs_alarm_req *req, struct node_write *w);

/* Forgets a write whose caller is gone: its callback will not run, the write may still happen. */
void node_write_cancel(struct node *n, struct node_write *w);

/* As node_write_cancel if the write is sure not to happen then; else false, and it goes on. */
bool node_write_withdraw(struct node *n, struct node_write *w);

/* --- reads ---------------------------------------------------------------------------------- */

struct node_read {
    void (*cb)(struct node_read *r); /* in */
    int status;                      /* out: 0: read from node_mvcc now */
    struct list link;                /* the node's, from here on */
    struct replica_read barrier;
    struct node *node;
    uint64_t deadline_ms;
    bool waiting; /* in the replica; else for a leader */
};

/* Waits until what is read now is linearizable. Serializable reads need no waiting if
 * node_is_current: read at once after node_read_check. */
KVS_MUST_USE int node_read(struct node *n, struct node_read *r);
/* The same for members, users and the like, which are also served under the alarm CORRUPT: the
 * operator needs them to replace the member. */
KVS_MUST_USE int node_read_cluster(struct node *n, struct node_read *r);
/* Waits until node_is_current, also on a learner. */
KVS_MUST_USE int node_await_current(struct node *n, struct node_read *r);
void node_read_cancel(struct node *n, struct node_read *r);

/* 0, or why this member may not answer a read: KVS_E_NOT_SUPPORTED_FOR_LEARNER (linearizable ones),
 * KVS_E_CORRUPT, KVS_E_STOPPED. */
KVS_MUST_USE int node_read_check(const struct node *n, bool serializable);

/* The same without KVS_E_CORRUPT, for requests that return no stored values. */
KVS_MUST_USE int node_serve_check(const struct node *n, bool serializable);

/* A read that may have to look at many keys. Caller's storage. */
struct node_scan {
    /* in: does the work, within the read's budget. If that fails with KVS_E_AGAIN, it runs once
     * more, on a worker, so it may only touch what belongs to this scan. What it keeps must be
     * copied. */
    int (*run)(struct node_scan *s, struct mvcc_read *read);
    void (*cb)(struct node_scan *s); /* in */
    int status;                      /* out, for `cb` */
    struct mvcc_read read;           /* out: the caller ends it, after any outcome */
    struct list link;                /* the node's, from here on */
    struct node *node;
    struct mvcc_detached *detached;
    struct node_work work;
    atomic_bool abandon;
};

/* KVS_E_AGAIN: `cb` follows. Otherwise it is over: the result of `run`, KVS_E_DAMAGED,
 * KVS_E_TOO_MANY_REQUESTS, KVS_E_STOPPED or KVS_E_NOMEM. */
KVS_MUST_USE int node_scan(struct node *n, struct node_scan *s);
/* Nobody needs the result: `cb` comes sooner, probably with KVS_E_CANCELED. */
void node_scan_abandon(struct node_scan *s);

/* --- watches -------------------------------------------------------------------------------- */

/* One stream of watches; embedded in whoever carries its responses to the client. */
struct node_watch {
    /* One response to send. Called from node_flush and from the calls below. */
    void (*send)(struct node_watch *w, const struct watch_effect *effect);
    struct watch_stream *stream; /* the hub's */
    struct list link;            /* the node's */
    struct list dirty;           /* the node's */
};

/* `credit_bytes`: responses queued at the stream above which its watches fall behind. */
KVS_MUST_USE int node_watch_open(struct node *n, size_t credit_bytes, struct node_watch *w);
void node_watch_close(struct node *n, struct node_watch *w);

KVS_MUST_USE int
node_watch_create(struct node *n, struct node_watch *w, const struct kvs_watch_create_req *req);
KVS_MUST_USE int node_watch_cancel(struct node *n, struct node_watch *w, int64_t watch_id);
KVS_MUST_USE int node_watch_progress(struct node *n, struct node_watch *w);

/* `bytes` of what `send` was given (effect->cost_bytes) have left the stream's queue. */
void node_watch_drained(struct node *n, struct node_watch *w, size_t bytes);

/* --- leases --------------------------------------------------------------------------------- */

/* Keep-alive and time-to-live: answered by the leader, forwarded to it from other members. */
struct node_lease_op {
    void (*cb)(struct node_lease_op *op); /* in */
    kvs_lease_id id;                      /* in */
    int status; /* out: 0, KVS_E_LEASE_NOT_FOUND, or KVS_E_* why nobody could say */
    int64_t ttl_s;
    int64_t granted_ttl_s;
    struct list link; /* the node's, from here on */
    struct node *node;
    struct replica_read barrier;
    struct node_write clear; /* of a checkpoint, before the renewal is answered */
    int64_t renewed_ttl_s;
    uint64_t forward_id;
    uint64_t sent_ms;
    uint64_t deadline_ms;
    int state; /* enum lease_op_state */
    bool renew;
};

KVS_MUST_USE int node_lease_keepalive(struct node *n, struct node_lease_op *op);
KVS_MUST_USE int node_lease_ttl(struct node *n, struct node_lease_op *op);
void node_lease_op_cancel(struct node *n, struct node_lease_op *op);

/* --- cluster -------------------------------------------------------------------------------- */

enum node_change_type {
    NODE_CHANGE_ADD = 0,
    NODE_CHANGE_ADD_LEARNER = 1,
    NODE_CHANGE_REMOVE = 2,
    NODE_CHANGE_UPDATE = 3,
    NODE_CHANGE_PROMOTE = 4,
    NODE_CHANGE_JOIN = 5, /* as ADD, with the given member_id */
};

/* A change of the members: decided by the leader, wherever it is asked for; complete when it is
 * applied here. While another change runs it waits, up to its deadline (KVS_E_TIMEOUT). */
struct node_change {
    void (*cb)(struct node_change *c); /* in */
    enum node_change_type type;        /* in */
    uint64_t member_id;                /* in; ADD: out */
    struct kvs_view *peer_urls;        /* in: ADD, UPDATE; sorted in place; for the submit only */
    size_t n_peer_urls;
    int status;       /* out */
    struct list link; /* the node's, from here on */
    struct node *node;
    struct replica_conf_change conf;
    struct buf entry;
    bool is_waiting; /* to be proposed again; it is not in any log */
    uint64_t unhealthy_until_ms;
    uint64_t deadline_ms;
};

KVS_MUST_USE int node_change_members(struct node *n, struct node_change *c);
void node_change_cancel(struct node *n, struct node_change *c);

/* Adds a process without data as a member, in place of any former member at its address. */
struct node_admission {
    void (*cb)(struct node_admission *a);         /* in */
    bool (*is_awaited)(struct node_admission *a); /* in: the process still waits for the answer */
    uint64_t id;                                  /* in */
    struct kvs_view url;                          /* in; outlives the callback */
    int status;                                   /* out */
    struct node *node;                            /* the node's, from here on */
    struct node_read read;
    struct node_change change;
};

KVS_MUST_USE int node_admit(struct node *n, struct node_admission *a);

/* Before an orderly stop, once leadership is handed over: exchanges the vote with a standby if
 * there is one, and if it `leaves`, has this member removed unless too few would stay. Poll
 * node_has_resigned, which turns true within a few election timeouts whatever happens. */
void node_resign(struct node *n, bool leaves);
bool node_has_resigned(const struct node *n);
bool node_has_left(const struct node *n);

/* The member `id` was found at `url` (copied), which is dialled from now on before the addresses of
 * the member table. It is ignored if it would be less protected than those. With this member's own
 * id, it is what others are told who do not know it. */
void node_peer_hint(struct node *n, uint64_t id, struct kvs_view url);

/* Leader only; see replica.h. `cb` is the transfer's own. */
struct node_transfer {
    struct replica_transfer transfer;
};

/* Leader only. `target` 0: the member that has most of the log. */
KVS_MUST_USE int node_move_leader(struct node *n, uint64_t target, struct node_transfer *t);

/* --- users ---------------------------------------------------------------------------------- */

/* A call of etcd's Auth service. */
struct node_auth {
    void (*cb)(struct node_auth *a); /* in */
    struct kvs_auth_req req;         /* in; its bytes outlive the callback */
    struct arena *arena;             /* in: where the response goes; likewise */
    int status;                      /* out */
    struct kvs_auth_resp resp;       /* out, when status is 0 */
    struct node *node;               /* the node's, from here on */
    struct auth_caller caller;
    union {
        struct node_read read;
        struct node_write write;
        struct node_work work;
    };
    int work_status;
    unsigned cost;
    struct buf hash;
    uint64_t checked;
    char secret[AUTH_SECRET_LEN];
};

KVS_MUST_USE int node_auth(struct node *n, const struct auth_caller *caller, struct node_auth *a);

/* True for operations that change users, roles or whether authentication is on. */
bool node_auth_is_change(enum kvs_auth_op op);

/* Who has the web token; `ret_caller` borrows until the next call. False: nobody, or it is over. */
bool node_jwt_user(struct node *n, struct kvs_view token, struct auth_caller *ret_caller);

/* Whose login the secret is; using it makes it last longer. `ret_caller` borrows until the next
 * entry is applied. False: nobody's, or it is over. */
bool node_token_user(struct node *n, struct kvs_view secret, struct auth_caller *ret_caller);

/* --- maintenance ---------------------------------------------------------------------------- */

/* Strings and arrays live in `arena` or are static. KVS_E_NOMEM. */
KVS_MUST_USE int node_status(struct node *n, struct arena *arena, struct kvs_status_resp *ret_resp);

/* A copy of the store as of an entry at or after `index_min` (0: all that is applied now), for a
 * backup or another member. */
struct node_copy {
    void (*cb)(struct node_copy *c);  /* in */
    int (*make)(struct node_copy *c); /* in: instead of a copy of the file, on a worker; or NULL */
    int status;                       /* out */
    struct mvcc_snapshot snapshot;    /* out, when status is 0; the receiver closes its fd */
    struct export_file *etcd;         /* out, instead: backup_make_etcd */
    struct list link;                 /* the node's, from here on */
    struct node *node;
    struct node_work work;
    struct backend *backend;
    uint64_t index_min;
};

KVS_MUST_USE int node_copy_store(struct node *n, uint64_t index_min, struct node_copy *c);

/* Before a copy that would be retried: KVS_E_FULL, and a warning once a minute, unless the store's
 * disk has room for `size_bytes` (0: the store's size) and for the member's own writes. */
KVS_MUST_USE int node_copy_check_room(struct node *n, uint64_t size_bytes);

/* The hash of the kept state as of `revision` (0: now). */
struct node_hash {
    void (*cb)(struct node_hash *h); /* in */
    int status;                      /* out */
    struct mvcc_hash_result result;  /* out */
    struct node *node;               /* the node's, from here on */
    struct node_work work;
    struct mvcc_hash *hash;
};

/* Also while the alarm CORRUPT is set: the hashes tell who has to go. */
KVS_MUST_USE int node_hash(struct node *n, kvs_revision revision, struct node_hash *h);

/* Logs that a member's data differs at `revision`, and proposes the alarm CORRUPT for it. */
void node_accuse(struct node *n, uint64_t member_id, kvs_revision revision);

struct node_stats {
    uint64_t puts, deletes, ranges, txns; /* applied or answered here */
    uint64_t proposals_failed;
    uint64_t proposals_pending;
    uint64_t read_indexes_failed;
    uint64_t leases_granted, leases_revoked, leases_renewed, leases_expired;
    uint64_t snapshots_sent, snapshots_installed;
    uint64_t health_success, health_failures;
    uint64_t slow_applies;    /* batches of entries */
    uint64_t late_heartbeats; /* as leader */
};

struct node_stats *node_stats(struct node *n);

/* Counts the keys, unless their number is known. Caller's storage. */
struct node_census {
    void (*cb)(struct node_census *c); /* in */
    struct node_scan scan;             /* the node's, from here on */
    int64_t count;
    int64_t before;
    uint64_t n_snapshots;
};

/* True: it takes a while, and `cb` follows. */
bool node_census(struct node *n, struct node_census *c);
/* Keys in the store; -1 unless a census has succeeded since the start or the last snapshot. */
int64_t node_key_count(const struct node *n);
size_t node_pending_writes(const struct node *n);
const struct log_stats *node_log_stats(const struct node *n);

#endif
