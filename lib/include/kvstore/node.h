/* A store node inside this process: one member of a cluster, or a whole store of its own.
 *
 * kvstored is a command line around these calls. A program that embeds the store opens a node
 * without client URLs and talks to it through kvstore/client.h (kvs_client_open_node). */
#ifndef KVSTORE_NODE_H
#define KVSTORE_NODE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kvstore/err.h"
#include "kvstore/types.h"

#ifdef __cplusplus
extern "C" {
#endif

struct kvs_node;

/* Files in PEM. All NULL: no TLS. Read again when they change. */
struct kvs_tls_files {
    const char *cert_file;
    const char *key_file;
    const char *trusted_ca_file; /* given: refuse who has no certificate that this CA signed */
    bool client_cert_auth;       /* refuse likewise; without a file the system's CAs count */
};

/* Which of these certificates are good. */
struct kvs_tls_access {
    const char *crl_file; /* revocation lists, PEM or DER */
    /* With commas between them: of these the other side's certificate has to have one as its common
     * name, resp. has to be good for one as a host. NULL: any. */
    const char *allowed_cn;
    const char *allowed_hostname;
    bool skip_client_san_verification; /* members only: a certificate is good at any address */
};

/* How TLS is spoken, with clients and members. All NULL: 1.2 and 1.3, with the usual suites. */
struct kvs_tls_limits {
    const char *cipher_suites; /* IANA's names with commas between them; no others are used */
    const char *min_version;   /* "TLS1.2", "TLS1.3" */
    const char *max_version;
};

/* Certificates that sign themselves, kept in the data directory. For clients or members whose
 * certificate is not given. */
struct kvs_tls_auto {
    bool client;
    bool peer;
    unsigned years; /* how long one is good; 0: 1 */
};

enum kvs_log_level {
    KVS_LOG_DEBUG,
    KVS_LOG_INFO,
    KVS_LOG_WARN,
    KVS_LOG_ERROR,
};

/* One formatted log line with its newline. Called from any of the node's threads, one at a time. */
typedef void (*kvs_log_fn)(void *ctx, const char *line, size_t len);

/* Later releases may add events: ignore those that you do not know. */
enum kvs_node_event {
    KVS_NODE_EVENT_LEADING = 1,   /* this member has become the leader */
    KVS_NODE_EVENT_FOLLOWING = 2, /* another member has */
    KVS_NODE_EVENT_NO_LEADER = 3, /* none is known any more; also when the node goes down */
    /* This member is in touch with a majority, for the first time or again. */
    KVS_NODE_EVENT_QUORUM_GAINED = 4,
    /* It has known no leader for three election timeouts, or goes down. */
    KVS_NODE_EVENT_QUORUM_LOST = 5,
    KVS_NODE_EVENT_REPAIR_STARTED = 6,  /* its files are damaged; it does not serve meanwhile */
    KVS_NODE_EVENT_REPAIR_FINISHED = 7, /* they are replaced, and it starts again */
    KVS_NODE_EVENT_STOPPED = 8,         /* the last event; kvs_node_wait tells why */
};

/* `leader_id` is the member id of the leader, or 0 if none is known. Called in order on the node's
 * thread, possibly before kvs_node_open returns, and never if that fails. It must not block or
 * wait for the store; kvs_node_stop is allowed. A leader that is cut off learns of it late, so use
 * a lock, not these events, for mutual exclusion. */
typedef void (*kvs_node_event_fn)(void *ctx, enum kvs_node_event event, uint64_t leader_id);

enum { KVS_NODE_SECRET_BYTES_MIN = 16 };

/* The greatest max_request_bytes: an entry has to fit into a message between members. */
enum { KVS_NODE_REQUEST_BYTES_MAX = 32 * 1024 * 1024 };

/* Initialise with kvs_node_options_init, then change. Strings are borrowed until kvs_node_open
 * returns. Meaning and defaults are those of etcd's flags of the same name. */
struct kvs_node_options {
    size_t size; /* sizeof this struct, set by kvs_node_options_init */

    const char *name;
    const char *data_dir;
    const char *wal_dir; /* NULL: inside data_dir */

    /* Comma-separated URLs. listen_client_urls NULL: no client port (embedded).
     * listen_peer_urls NULL: no peer port (a store of one member that stays alone). */
    const char *listen_client_urls;
    const char *listen_peer_urls;
    const char *listen_metrics_urls;
    const char *advertise_client_urls;
    const char *initial_advertise_peer_urls;

    const char *initial_cluster; /* "a=http://h1:2380,b=http://h2:2380"; NULL: this member alone */
    const char *initial_cluster_token;
    bool initial_cluster_existing; /* join a running cluster */
    bool force_new_cluster;        /* with data: go on as the only member */
    bool strict_reconfig_check;

    unsigned heartbeat_ms;
    unsigned election_ms;
    uint64_t snapshot_count;     /* entries kept for slow followers before they get a snapshot */
    int64_t quota_backend_bytes; /* 0: 2 GiB */
    uint32_t max_request_bytes;  /* at most KVS_NODE_REQUEST_BYTES_MAX */
    uint32_t max_txn_ops;
    uint32_t max_concurrent_streams;
    uint32_t max_learners;
    uint32_t watch_progress_notify_ms;
    uint32_t grpc_keepalive_min_ms;
    uint32_t grpc_keepalive_interval_ms;
    uint32_t grpc_keepalive_timeout_ms;
    bool pre_vote;
    bool enable_grpc_gateway;           /* etcd's JSON gateway: POST /v3/... */
    bool initial_election_tick_advance; /* no whole election timeout at the start; with pre_vote */

    /* "periodic" ("1h", "30m"; a bare number is hours) or "revision" (how many to keep).
     * Retention NULL, "" or "0": off. */
    const char *auto_compaction_mode;
    const char *auto_compaction_retention;

    struct kvs_tls_files client_tls;
    struct kvs_tls_files peer_tls;

    enum kvs_log_level log_level;
    bool log_console;  /* text instead of JSON */
    kvs_log_fn log_fn; /* NULL: standard error */
    void *log_ctx;

    struct kvs_tls_access client_access;
    struct kvs_tls_access peer_access;

    struct kvs_tls_limits tls_limits;
    struct kvs_tls_auto auto_tls;
    const char *peer_client_cert_file; /* shown to other members; NULL: peer_tls.cert_file */
    const char *peer_client_key_file;

    const char
        *listen_client_http_urls; /* HTTP has these ports, and listen_client_urls gRPC only */
    bool socket_reuse_port;       /* SO_REUSEPORT on all ports */
    const char *cors;           /* origins of web pages that may use the gateway; NULL, "*": all */
    const char *host_whitelist; /* of requests without TLS; NULL, "*": all */

    bool extensive_metrics; /* /metrics has how long calls take, too */

    const char *auth_token;    /* what users get when they log in: "simple"; NULL: the same */
    unsigned bcrypt_cost;      /* of new passwords: each step doubles the time of a login; 0: 10 */
    unsigned auth_token_ttl_s; /* of a login that is not used; 0: 300 */

    bool initial_corrupt_check; /* verify the file, and compare it with the others', at the start */
    uint32_t corrupt_check_ms;  /* how often the leader compares all members' data; 0: never */

    /* Levels for parts of the log: "raft=DEBUG,etcdserver=WARNING". Parts are etcd's packages, or
     * folders as the log's lines name them. What is none is left out, with a warning. */
    const char *log_package_levels;

    uint32_t
        bootstrap_defrag_mb; /* rewrite the file at the start if so much of it is free; 0: no */
    uint32_t reserved;       /* padding in older programs: never looked at */

    uint32_t scrub_interval_ms; /* between background checks of the whole file; a day; 0: none */
    uint32_t reserved2;         /* padding in older programs: never looked at */

    /* Peer addresses of one or more members, with commas between them, through which a node without
     * data joins their cluster. A name stands for all its addresses. If they include its own, and
     * `voters` (or three) nodes without data answer and nothing else is there, they found one
     * together. NULL, or only its own address: it founds a cluster alone, also after losing its
     * data. A node with data uses them only to find members that have moved.
     *
     * If the node cannot join at once, kvs_node_open succeeds, and the node keeps trying and is not
     * ready. A wrong secret is KVS_E_PERMISSION, from kvs_node_open or else from kvs_node_wait. */
    const char *join_urls;
    /* The same random text on all members, of at least KVS_NODE_SECRET_BYTES_MIN bytes. Members
     * speak TLS with a key that is derived from it, and refuse everybody else. It needs
     * listen_peer_urls, and excludes initial_cluster and other peer certificates. With a secret,
     * peer addresses are "host:port" or "https://host:port", initial_advertise_peer_urls defaults
     * to listen_peer_urls (for 0.0.0.0 or [::], to the address on the route to join_urls), and the
     * name "default" becomes the member's address. */
    const char *join_secret;
    /* 3 or 5, the same on all members: the leader keeps so many voters. Further members are
     * learners that serve reads and writes all the same, and one of them replaces a voter that has
     * been away for ten election timeouts. 0: every member votes. */
    uint32_t voters;
    /* For tests: the data lives in /dev/shm and is gone when the node stops. What a killed process
     * leaves there is removed by the user's next such node. Excludes data_dir and wal_dir. */
    bool in_memory;
    kvs_node_event_fn event_fn; /* NULL: none */
    void *event_ctx;            /* borrowed until kvs_node_close returns */

    /* The leader compacts continuously, so that the history has this many revisions, and at times a
     * quarter more. Give all members the same value. 0: only auto_compaction_* compacts. */
    uint64_t history_revisions;

    /* The leader removes a member that has not answered for so long: at least three election
     * timeouts, and the same on all members. 0: never. With this or leave_on_stop, a node that has
     * join_urls and learns at its start that it was removed joins again, as a new member. */
    uint32_t remove_absent_ms;
    /* kvs_node_stop removes this member, unless fewer than `voters` (or three) would stay. Needs
     * join_urls. */
    bool leave_on_stop;
    bool reserved3[3]; /* zero */
};

/* Fills in etcd's defaults. A program that was compiled with an older, shorter struct keeps it. */
KVS_API void kvs_node_options_init_sized(struct kvs_node_options *options, size_t size);
#define kvs_node_options_init(options) kvs_node_options_init_sized((options), sizeof *(options))

/* Opens or creates the data directory, recovers, and starts the node's threads; returns when the
 * ports are open. The node may not have a leader yet (kvs_node_wait_ready). A member of a cluster
 * whose files are damaged returns at once, and opens its ports when it has repaired itself from the
 * others; during a repair, now or later, it is not ready and its clients get KVS_E_UNAVAILABLE.
 * `ret_error` says in words what went wrong; it may be NULL. Any thread; blocks for the recovery.
 * KVS_E_INVALID (options), KVS_E_LOCKED, KVS_E_DAMAGED, KVS_E_VERSION, KVS_E_IO, KVS_E_ADDRESS,
 * KVS_E_NOMEM. */
KVS_API KVS_MUST_USE int kvs_node_open(const struct kvs_node_options *options,
                                       struct kvs_node **ret_node,
                                       struct kvs_error *ret_error);

/* Blocks until the node knows a leader and serves, or `timeout_ms` has passed (KVS_E_TIMEOUT), or
 * it has stopped (KVS_E_STOPPED). Any thread but the node's own. */
KVS_API KVS_MUST_USE int kvs_node_wait_ready(struct kvs_node *node, unsigned timeout_ms);

/* Asks the node to stop: leadership and vote are handed over, clients get GOAWAY, the store is
 * written out. Returns at once; async-signal-safe. */
KVS_API void kvs_node_stop(struct kvs_node *node);

/* True while the calling thread runs code that trusts the pages of a store's file. If a fatal
 * signal arrives then, the file is probably damaged: a handler can create the empty file
 * `store/verify` in the data directory, which has all of it verified at the next start.
 * Async-signal-safe. */
KVS_API bool kvs_node_is_in_store(void);

/* Blocks until the node has stopped, for whatever reason. 0 after kvs_node_stop;
 * KVS_E_MEMBER_NOT_FOUND when it was removed from the cluster; a fatal code otherwise, with
 * words in `ret_error` (may be NULL). */
KVS_API int kvs_node_wait(struct kvs_node *node, struct kvs_error *ret_error);

/* Stops if needed, waits, and frees. NULL is allowed. Clients of kvs_client_open_node are closed
 * before; one that is not finds every call answered with KVS_E_STOPPED. Not from a callback. */
KVS_API void kvs_node_close(struct kvs_node *node);

struct kvs_snapshot_status {
    uint64_t size_bytes;   /* of the file */
    kvs_revision revision; /* of the last change in it */
    uint64_t n_records;    /* keys, their history, leases, members and the rest, all together */
};

/* Looks into a file that was filled by kvs_snapshot, here or by an etcd, or into a stopped etcd's
 * data directory. The checksum at its end may be there or not and is not looked at. Any thread;
 * blocks.
 * KVS_E_IO, KVS_E_DAMAGED (not a snapshot of a store), KVS_E_VERSION, KVS_E_NOMEM; `ret_error` (may
 * be NULL) says it in words. */
KVS_API KVS_MUST_USE int kvs_snapshot_status(const char *path,
                                             struct kvs_snapshot_status *ret_status,
                                             struct kvs_error *ret_error);

/* The hash that etcdctl shows for an etcd's snapshot file or database. KVS_E_NOT_FOUND: `path` is
 * none. Further as kvs_snapshot_status. */
KVS_API KVS_MUST_USE int kvs_snapshot_etcd_hash(const char *path, uint32_t *ret_hash);

struct kvs_snapshot_choice {
    size_t newest; /* index into `paths` */
    uint64_t term; /* of the last entry in its log */
    uint64_t index;
    size_t n_voters;       /* of its cluster; 0: the only path is no etcd's data directory */
    size_t n_voters_given; /* unless these are a majority, a member not given may have more */
};

/* Finds the newest of the data directories of a stopped etcd cluster; the order of `paths` does not
 * matter. A single path may also be anything else that kvs_snapshot_restore takes. Any thread;
 * blocks. KVS_E_INVALID (not directories of one cluster), KVS_E_LOCKED, KVS_E_DAMAGED,
 * KVS_E_NOT_FOUND (no log), KVS_E_VERSION, KVS_E_PERMISSION, KVS_E_IO, KVS_E_NOMEM; `ret_error`
 * (may be NULL) says it in words. */
KVS_API KVS_MUST_USE int kvs_snapshot_choose(const char *const *paths,
                                             size_t n_paths,
                                             struct kvs_snapshot_choice *ret_choice,
                                             struct kvs_error *ret_error);

struct kvs_auth_req;
typedef int (*kvs_auth_change_fn)(void *ctx, const struct kvs_auth_req *req);

/* Compares users, roles, password hashes and whether authentication is on in two snapshot files of
 * etcd's format. Calls `fn` with each request that the store of `present_path` needs to become like
 * that of `wanted_path`, in the order to send them; `req` is borrowed. Any thread; blocks. Returns
 * the first error of `fn`, leaving `ret_error` (may be NULL) alone; or, with words there,
 * KVS_E_NOT_FOUND or KVS_E_INVALID (no such snapshot), KVS_E_DAMAGED, KVS_E_TOO_LONG (a name),
 * KVS_E_PERMISSION, KVS_E_IO, KVS_E_NOMEM. */
KVS_API KVS_MUST_USE int kvs_snapshot_auth_diff(const char *wanted_path,
                                                const char *present_path,
                                                kvs_auth_change_fn fn,
                                                void *ctx,
                                                struct kvs_error *ret_error);

/* Makes the data directory of a member of a new cluster from a file that was filled by
 * kvs_snapshot, here or by an etcd, or from the data directory of an etcd that is stopped (its
 * `member` folder: database and log): kvs_node_open with the same options starts it. Each member of
 * initial_cluster is made of the same file, with its own name, in a directory of its own. Keys,
 * revisions and leases are those of the snapshot; cluster and members are new, with the ids of a
 * cluster that is founded with these options.
 *
 * Takes name, data_dir (empty or not there yet), initial_cluster, initial_cluster_token and
 * initial_advertise_peer_urls from `options`, and wal_dir (empty or not there yet). With a
 * join_secret it makes the only member of a cluster that others can join.
 * `skip_hash_check`: the checksum at the end of the file may be wrong or missing, as in the copy of
 * a stopped node's file. After a failure or a crash there is no directory that a node would start
 * with. Any thread; blocks. KVS_E_INVALID (options, or the directory is not empty), KVS_E_DAMAGED
 * (not a whole snapshot of a store), KVS_E_VERSION, KVS_E_LOCKED, KVS_E_NOT_FOUND,
 * KVS_E_PERMISSION, KVS_E_IO, KVS_E_FULL, KVS_E_NOMEM; `ret_error` (may be NULL) says it in words.
 */
KVS_API KVS_MUST_USE int kvs_snapshot_restore(const char *path,
                                              const struct kvs_node_options *options,
                                              bool skip_hash_check,
                                              struct kvs_error *ret_error);

struct kvs_restore_options {
    size_t size; /* of this struct: sizeof options */
    bool skip_hash_check;
    /* The whole history is compacted, and the revision goes on `bump_revision` later: programs that
     * remember revisions from after the snapshot then find them gone, not changed. Equal on all
     * members. `bump_revision` > 0 requires `mark_compacted`. */
    bool mark_compacted;
    kvs_revision bump_revision;
};

/* As kvs_snapshot_restore, with more to choose. Borrows `how`. */
KVS_API KVS_MUST_USE int kvs_snapshot_restore_as(const char *path,
                                                 const struct kvs_node_options *options,
                                                 const struct kvs_restore_options *how,
                                                 struct kvs_error *ret_error);

/* Version of this library, e.g. "3.6.0": clients of etcd choose features by it. Static storage. */
KVS_API const char *kvs_version(void);

/* The Raft engine that this library was built with: "own" or "libraft". Static storage; any thread.
 */
KVS_API const char *kvs_raft_engine(void);

#ifdef __cplusplus
}
#endif

#endif
