/* A node with everything it needs in a process: a loop on a thread of its own, log and backend
 * threads, sockets. The struct behind kvstore/node.h.
 *
 *   kvs_node.c           options, thread, waiting; the public calls
 *   kvs_node_config.c    what the options say, as the parts want to hear it
 *   kvs_node_identity.c  who we are: what the log says, and what founds a cluster
 *   kvs_node_first.c     what the first members of a cluster know without asking
 *   kvs_node_join.c      what a newcomer asks, and a member answers
 *   kvs_node_secret.c    the options of a cluster with a join secret
 *   kvs_node_enter.c     a newcomer with the secret asks to be added
 *   kvs_node_admit.c     a member adds it
 *   kvs_node_events.c    calls options.event_fn
 *   kvs_node_compare.c   members compare their data
 *   kvs_node_probe.c     members ask for each other's level
 *   kvs_node_alone.c     a member that goes on without the others
 *   kvs_node_members.c   keeps the members' addresses outside the store
 *   kvs_node_donor.c     gives a copy of the store to a member that repairs itself
 *   kvs_node_repair.c    replaces a damaged store or log (kvs_node_repair.h)
 *   kvs_node_diverged.c  remembers that the store differs from the majority's
 *   kvs_node_locate.c    carries the questions of node_locate.c
 *   kvs_node_forget.c    removes the files of a failed start, or of a former member
 *   kvs_node_stopped.c   remembers that the store was complete when the member stopped
 *   kvs_node_standin.c   answers health probes during a repair
 *   kvs_node_open.c      what is started in which order
 *   kvs_node_live.c      ticks, turns, wakes: what the parts call while the node lives
 *   kvs_node_stop.c      the way down: leadership, clients, node, log, transport, loop
 *   local.c              the door for clients in this process */
#ifndef NODE_KVS_NODE_H
#define NODE_KVS_NODE_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/mbox.h"
#include "kvstore/node.h"
#include "loop/loop.h"
#include "loop/tls.h"
#include "node/ident.h"
#include "node/memory_dir.h"
#include "node/node.h"
#include "node/service.h"
#include "replica/peer_transport.h"
#include "replica/wal.h"

#define KVS_NODE_LISTENERS_MAX 16
#define KVS_NODE_PATH_MAX      4096

/* In the data directory: what snapshot_restore.c has not finished. */
#define KVS_NODE_RESTORE_PART "restore.part"
/* The store of the member that this directory had before it left or was removed. */
#define KVS_NODE_FORMER_STORE  "store.removed"
#define KVS_NODE_LEAVING_STORE "store.removing" /* until its log is gone too */
/* What etcd's tools have restored, once it has been taken over. */
#define KVS_NODE_TAKEN_OVER "member.restored"

enum kvs_node_state {
    KVS_NODE_STARTING,
    KVS_NODE_READY,
    KVS_NODE_STOPPED,
};

struct kvs_node_paths {
    char store[KVS_NODE_PATH_MAX];
    char wal[KVS_NODE_PATH_MAX];
};

/* The file `members` in the log's directory. */
struct kvs_node_members {
    struct buf bytes; /* what it holds or is about to; empty: not known */
    struct buf last;  /* what has changed since, at a clean stop */
    uint64_t index;   /* applied when the members were last looked at */
    struct loop_work work;
    bool saving; /* the worker reads `bytes` */
    int error;   /* of that work: errno */
};

/* What options.event_fn has been told. */
struct kvs_node_told {
    kvs_node_event_fn fn; /* NULL until the node's thread runs */
    uint64_t leader;
    uint64_t leaderless_since_ms;
    bool quorum;
};

struct kvs_node {
    struct kvs_node_options options; /* strings in `arena` */
    struct arena arena;
    struct log *log;
    struct disk_lock *lock; /* of the data directory */
    struct kvs_node_paths paths;
    struct memory_dir memory; /* of options.in_memory */
    uint64_t seed;
    unsigned fork_generation;

    /* Other threads look at these. */
    atomic_bool stop_requested;
    atomic_bool ends; /* the node has failed or stops, and will not come up again */
    _Atomic enum kvs_node_state state;
    struct mbox *news;      /* to whoever waits: posted when `state` changes */
    struct list news_ready; /* the two messages */
    struct list news_stopped;
    struct mbox *tasks; /* of clients in this process; stopped when the loop ends */
    atomic_uint refs;   /* the opener, and each of those clients */
    pthread_t thread;
    bool thread_runs; /* not joined yet; the opener's side */

    /* The loop's side. */
    struct loop *loop;
    struct loop_timer tick;
    struct loop_timer store_due;   /* when the store has something to do between two ticks */
    struct loop_timer compare_due; /* the next comparison of data, if this member leads then */
    struct compare *compare;       /* under way; NULL: none */
    void (*compare_ended)(struct kvs_node *k); /* who waits for its end */
    struct list probes;                        /* questions for a member's level */
    void (*probes_ended)(struct kvs_node *k);
    struct loop_hook flush;
    struct loop_mbox *wakes; /* from the log and backend threads */
    struct list wake_log;
    struct list wake_backend;
    struct list wake_local;
    struct list local_streams; /* of struct local_stream */
    bool local_closed;         /* tasks find no node any more */
    struct backend_thread *backend;
    struct log_device *log_device;
    struct peer_transport *transport;
    struct mvcc *store; /* until the node has it */
    struct node *node;
    struct rpc_server *rpc;
    struct service service;
    struct auth_jwt *jwt; /* NULL: simple tokens */
    struct tls_context *client_tls;
    struct tls_context *peer_server_tls;
    struct tls_context *peer_client_tls;
    struct kvs_node_told told;
    uint64_t closed_at_index; /* applied when the node began to close; 0: it was not current */

    /* Who we are. */
    uint64_t cluster_id;
    uint64_t member_id;
    struct ident_cluster cluster; /* new or joined cluster; empty on a restart */
    struct kvs_view *advertised;  /* client URLs */
    size_t n_advertised;
    uint16_t client_port;      /* of the first listener */
    uint64_t join_attempts;    /* that have failed; not 0: the node is down and will try again */
    struct newcomer *newcomer; /* meanwhile */
    bool has_moved;            /* since its store was written */
    struct locator *locator;   /* NULL: the node is down, or has no peer port */
    uint64_t n_identities;     /* that this handle has given up */
    struct {
        bool data_dir;
        bool wal_dir;
        bool store;
    } made; /* what was not there before this handle */

    /* Repair. */
    struct kvs_node_members members;
    bool donating;           /* a copy for another member is being made or sent */
    struct kvs_error damage; /* code 0: none was found since the last repair */
    struct repair *repair;   /* planned; the node is down */
    uint64_t n_repairs;
    uint64_t repaired_ms;     /* the end of the last one */
    unsigned repair_pause_ms; /* from then until the next one may begin */
    struct core_set majority; /* from which the store has diverged; empty: any source will do */
    struct standin *standin;  /* holds the ports; NULL: `rpc` does, or nobody */

    /* The way down. */
    bool stopping;
    bool transferring; /* its callback starts the next step */
    bool resigning;    /* a tick starts the next step */
    bool has_left;
    bool draining; /* clients get their last answers */
    uint64_t drain_until_ms;
    size_t drain_writes; /* that waited at the last look */
    bool down;           /* the last step of stopping is done */
    int failed;          /* the node's word that it cannot go on */
    struct node_transfer transfer;
    struct loop_task stop_next;
    int exit_code;
    char exit_text[256];
};

/* kvs_node_first.c. The member's name in it. */
#define KVS_NODE_NOT_FOUND_TEXT                                                                    \
    "couldn't find local name \"%s\" in the initial cluster configuration"

/* The peer URLs to advertise: those of the options, or a default. Never NULL or empty. */
const char *kvs_node_peer_urls(const struct kvs_node_options *o);

/* The initial cluster of the options, or this member alone; strings live in the options or in
 * `arena`. NULL: out of memory. */
const char *kvs_node_initial_cluster(const struct kvs_node_options *o, struct arena *arena);

/* Who the members of a new cluster are, and which of them has the options' name (and peer URLs, if
 * they are given). KVS_E_INVALID, KVS_E_NOMEM. */
KVS_MUST_USE int kvs_node_first_members(const struct kvs_node_options *o,
                                        struct arena *arena,
                                        struct ident_cluster *ret_cluster,
                                        uint64_t *ret_member_id,
                                        struct kvs_error *ret_error);

/* If an etcd's `snapshot restore` has made the data directory, and no etcd has run on it: makes it
 * that of the same member here. What was there stays, as `member.restored`. Errors as
 * kvs_snapshot_restore. */
KVS_MUST_USE int kvs_node_take_over(const struct kvs_node_options *options,
                                    struct log *log,
                                    struct kvs_error *ret_error);

/* Raft's configuration with all of them as voters, as bytes with one reference. KVS_E_NOMEM,
 * KVS_E_INVALID. */
KVS_MUST_USE int kvs_node_first_conf(const struct ident_cluster *cluster, struct rcbuf **ret_conf);

/* The empty log of one of `n_members` that all go on after the entry (index, term), synced. Errors
 * as wal_reset. */
KVS_MUST_USE int
kvs_node_begin_log(struct wal *wal, uint64_t index, uint64_t term, size_t n_members);

/* kvs_node_join.c. Asks the members named in the options, ourselves left out, until one answers.
 * KVS_E_CONNECT and others; KVS_E_MEMBER_EXISTS: this member was there before, with data. */
KVS_MUST_USE int kvs_node_identify_joining(struct kvs_node *k, struct kvs_error *ret_error);
/* Tells the transport of those members. KVS_E_NOMEM. */
KVS_MUST_USE int kvs_node_join_peers(struct kvs_node *k);
/* For peer_transport_options; `ctx` is the node. */
void kvs_node_describe(void *ctx, struct peer_question *question);

/* kvs_node_secret.c. Checks and completes the options. KVS_E_INVALID, KVS_E_ADDRESS, KVS_E_NOMEM.
 */
KVS_MUST_USE int kvs_node_secret_options(struct kvs_node_options *o,
                                         struct arena *arena,
                                         struct kvs_error *ret_error);
/* KVS_E_INVALID: a stored member would be reached without the secret. */
KVS_MUST_USE int kvs_node_secret_check_members(struct kvs_node *k, struct kvs_error *ret_error);

/* kvs_node_enter.c. With the store open: asks each of options.join_urls once, unless there is a
 * log. KVS_E_AGAIN sets `join_attempts`; KVS_E_PERMISSION and other errors are final. */
KVS_MUST_USE int kvs_node_enter(struct kvs_node *k, struct kvs_error *ret_error);
/* Turns the loop until the next attempt is due. KVS_E_CANCELED: kvs_node_stop. */
KVS_MUST_USE int kvs_node_enter_pause(struct kvs_node *k);
/* Gives the attempts up, if there are any. Turns the loop. */
void kvs_node_enter_end(struct kvs_node *k);

/* kvs_node_forget.c. Whether a node that ends with `code` joins again as a new member. */
bool kvs_node_may_rejoin(const struct kvs_node *k, int code);
/* Each of these needs the lock of the directory, with neither log nor store open. Removes
 * the log. KVS_E_IO. */
KVS_MUST_USE int kvs_node_forget_log(struct kvs_node *k, struct kvs_error *ret_error);
/* Sets the store aside too. */
KVS_MUST_USE int kvs_node_forget_member(struct kvs_node *k, struct kvs_error *ret_error);
/* Completes that, if a crash has interrupted it. */
KVS_MUST_USE int kvs_node_forget_rest(struct kvs_node *k, struct kvs_error *ret_error);
/* Removes what this handle has made, unless it has become a member. */
void kvs_node_forget_start(struct kvs_node *k);

/* kvs_node_locate.c. Before the node starts; may turn the loop. KVS_E_MEMBER_EXISTS: this is a
 * copy. KVS_E_MEMBER_NOT_FOUND: it was removed. KVS_E_NOMEM. */
KVS_MUST_USE int kvs_node_locate_begin(struct kvs_node *k, struct kvs_error *ret_error);
/* Each tick, with the same errors. */
KVS_MUST_USE int kvs_node_locate_tick(struct kvs_node *k, struct kvs_error *ret_error);
/* After the node has closed: calls `then` when no question is left, which may be at once. */
void kvs_node_locate_end(struct kvs_node *k, void (*then)(struct kvs_node *k));
/* For peer_transport_options; `ctx` is the node. */
void kvs_node_tell_place(void *ctx,
                         struct peer_question *question,
                         uint64_t from,
                         struct kvs_view url);

/* kvs_node_admit.c. For peer_transport_options; `ctx` is the node. */
void kvs_node_admit(void *ctx, struct peer_question *question, uint64_t id, struct kvs_view url);

/* kvs_node_events.c */
void kvs_node_tell(struct kvs_node *k, enum kvs_node_event event);
/* Of leader and quorum: after each turn, and when the node has gone down. */
void kvs_node_tell_changes(struct kvs_node *k);

/* kvs_node_compare.c. For peer_transport_options; `ctx` is the node. */
void kvs_node_tell_hash(void *ctx,
                        struct peer_question *question,
                        uint64_t from,
                        kvs_revision revision);
/* Before the node starts: blocks until the others have answered. KVS_E_CORRUPT: they have other
 * data. KVS_E_DAMAGED, KVS_E_NOMEM. */
KVS_MUST_USE int kvs_node_compare_first(struct kvs_node *k, struct kvs_error *ret_error);
/* Begins to compare if this member leads; what comes of it is an alarm. */
void kvs_node_compare(struct kvs_node *k);
/* Calls `then` when no comparison is under way, which may be at once. The node has closed. */
void kvs_node_end_compare(struct kvs_node *k, void (*then)(struct kvs_node *k));

/* kvs_node_probe.c. A question for the hash at this revision asks for the member's level. */
#define KVS_NODE_PROBE_REVISION INT64_MAX
void kvs_node_tell_levels(struct kvs_node *k, struct peer_question *question);
/* For peer_transport_options; `ctx` is the node. */
void kvs_node_peer_link(void *ctx, uint64_t id, const struct net_addr *addr);
/* After the transport has closed: calls `then` when no question is left, which may be at once. */
void kvs_node_end_probes(struct kvs_node *k, void (*then)(struct kvs_node *k));

struct repair_members;

/* kvs_node_members.c. Each tick: rewrites the file, on a worker, if the members have changed. */
void kvs_node_members_tick(struct kvs_node *k);
/* A change after the last tick is noted before the node closes, and written when workers have
 * ended. */
void kvs_node_members_stop(struct kvs_node *k);
void kvs_node_members_fini(struct kvs_node *k);
/* What was saved last; strings live in `arena`. KVS_E_NOT_FOUND, KVS_E_DAMAGED, KVS_E_NOMEM. */
KVS_MUST_USE int
kvs_node_members_load(const struct kvs_node *k, struct arena *arena, struct repair_members *ret);

/* kvs_node_diverged.c. The node has failed with KVS_E_CORRUPT: sets `majority`, and saves it. */
void kvs_node_save_diverged(struct kvs_node *k);
/* Before the store is opened: loads `majority`. KVS_E_DAMAGED: the store has diverged. */
KVS_MUST_USE int kvs_node_check_diverged(struct kvs_node *k, struct kvs_error *ret_error);

/* kvs_node_stopped.c. The node has closed, and had been current. */
void kvs_node_save_stopped(struct kvs_node *k, uint64_t applied_index);
/* Before the node starts: tells it whether it is current. KVS_E_IO. */
KVS_MUST_USE int kvs_node_take_stopped(struct kvs_node *k, struct kvs_error *ret_error);

/* kvs_node_standin.c. Each may be repeated, and a failure is only logged. If `damage` is set, takes
 * the ports that `rpc` has closed; connections wait in the kernel's queue. */
void kvs_node_standin_listen(struct kvs_node *k);
/* The same once `rpc` is freed, and begins to answer. */
void kvs_node_standin_serve(struct kvs_node *k);
void kvs_node_standin_close(struct kvs_node *k);

/* kvs_node_donor.c. For peer_transport_options; `ctx` is the node. */
void kvs_node_donate(void *ctx, struct peer_question *question, uint64_t from, uint64_t index_min);

/* kvs_node_repair.c. With `damage` set and the node down: sets `repair`, or says why this member
 * cannot repair itself. Touches no network. KVS_E_DAMAGED, KVS_E_NOMEM, errors of wal_open. */
KVS_MUST_USE int kvs_node_plan_repair(struct kvs_node *k, struct kvs_error *ret_error);
/* Turns the loop until the files are replaced, however long that takes, and frees `repair`.
 * KVS_E_CANCELED: kvs_node_stop. KVS_E_MEMBER_NOT_FOUND: this member was removed. */
KVS_MUST_USE int kvs_node_repair(struct kvs_node *k, struct kvs_error *ret_error);
/* Frees `repair`, if there is one. */
void kvs_node_drop_repair(struct kvs_node *k);

/* kvs_node_log.c. What options.log_package_levels says (may be NULL), before anybody logs. */
void kvs_node_set_log_levels(struct log *log, const char *list);

/* kvs_node_identity.c. A log as it was found, and what of it the node has not applied. */
struct kvs_node_log {
    struct wal *wal; /* NULL: the log thread's */
    struct wal_recovered found;
    struct replica_state state;
};

/* Before the log is opened: who we are if there is none. KVS_E_INVALID, KVS_E_NOMEM, and those of
 * kvs_node_identify_joining. */
KVS_MUST_USE int
kvs_node_identify(struct kvs_node *k, const char *wal_dir, struct kvs_error *ret_error);
/* Odd, and the same until the handle gives an identity up. */
uint64_t kvs_node_random_id(const struct kvs_node *k);
/* As one of those who found a cluster. */
KVS_MUST_USE int kvs_node_identify_new(struct kvs_node *k, struct kvs_error *ret_error);
/* Recovers the log from where the store ends, and takes its identity. `log` is the caller's to
 * clean up, also after an error. */
KVS_MUST_USE int kvs_node_open_log(struct kvs_node *k,
                                   const char *dir,
                                   struct kvs_node_log *log,
                                   struct kvs_error *ret_error);
/* kvs_node_alone.c. The members besides this one are gone from store and log, which is opened anew.
 * Errors as kvs_node_open_log, and those of apply.h. */
KVS_MUST_USE int kvs_node_go_alone(struct kvs_node *k,
                                   const char *wal_dir,
                                   struct kvs_node_log *log,
                                   struct kvs_error *ret_error);
/* What each founder of a cluster writes to log and store before anything is started. */
KVS_MUST_USE int kvs_node_found_log(struct kvs_node_log *log, size_t n_members);
KVS_MUST_USE int kvs_node_found_store(struct kvs_node *k);

/* kvs_node_config.c. KVS_E_INVALID, KVS_E_ADDRESS, KVS_E_NOMEM. */
KVS_MUST_USE int kvs_node_load_tls(struct kvs_node *k, struct kvs_error *ret_error);
KVS_MUST_USE int kvs_node_load_jwt(struct kvs_node *k, struct kvs_error *ret_error);
KVS_MUST_USE int kvs_node_advertised(struct kvs_node *k, struct kvs_error *ret_error);
/* A comma-separated list of URLs; `addresses` has room for KVS_NODE_LISTENERS_MAX. */
KVS_MUST_USE int kvs_node_addresses(const char *urls,
                                    struct net_addr *addresses,
                                    size_t *ret_n,
                                    struct kvs_error *ret_error);
KVS_MUST_USE int kvs_node_config(const struct kvs_node *k,
                                 const char *store_dir,
                                 struct node_config *ret_config,
                                 struct kvs_error *ret_error);

/* kvs_node_live.c. The loop, and the threads that wake it. */
KVS_MUST_USE int kvs_node_new_loop(struct kvs_node *k);
/* For the log thread and the store; `ctx` is the node. */
void kvs_node_wake_log(void *ctx);
void kvs_node_store_progress(void *ctx);
/* Sets the members of `env` through which the node speaks to its process. */
void kvs_node_env(struct kvs_node *k, struct node_env *env);
/* The node is flushed in each turn from now on, and ticks. */
void kvs_node_begin_turns(struct kvs_node *k);
void kvs_node_begin_ticks(struct kvs_node *k);

/* kvs_node_open.c: from options to a started node, or to a planned repair (`repair` is set) or a
 * postponed join (`join_attempts`), after which it is called again. On failure the node is down,
 * and kvs_node_tear_down is left to do. */
KVS_MUST_USE int kvs_node_bring_up(struct kvs_node *k, struct kvs_error *ret_error);
/* Whether there are client or metrics ports. */
bool kvs_node_has_ports(const struct kvs_node_options *o);
/* Opens them for the node's `rpc`, or for the stand-in's. KVS_E_INVALID, errors of rpc_listen. */
KVS_MUST_USE int
kvs_node_listen(struct kvs_node *k, struct rpc_server *rpc, struct kvs_error *ret_error);

/* kvs_node_stop.c. Loop thread; `code` 0: on request. When already stopping, a failure hastens it.
 */
void kvs_node_begin_stop(struct kvs_node *k, int code);
/* Each tick: writes under way get their time. */
void kvs_node_stop_tick(struct kvs_node *k);
/* The node is down: closes what is left of it, so that it can be brought up again. The loop, the
 * lock of the data directory and the certificates stay. */
void kvs_node_reset(struct kvs_node *k);
/* After loop_run has returned, or when bring_up failed: frees what is left. */
void kvs_node_tear_down(struct kvs_node *k);

/* local.c. From now on tasks are refused; those that were posted before run without a node. The
 * node's thread, after its loop. */
void kvs_node_shut_door(struct kvs_node *k);
void kvs_node_run_tasks(struct kvs_node *k);
void kvs_node_end_local_streams(struct kvs_node *k);

/* Options may be those of an older or a newer program. KVS_E_INVALID, KVS_E_UNSUPPORTED. */
int kvs_node_options_check_size(const struct kvs_node_options *o, struct kvs_error *ret_error);

#endif
